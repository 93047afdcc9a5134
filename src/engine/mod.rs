//! Runs the steps of a plan. Reports progress as a stream of [`Event`]s, and changes the cluster only with a
//! [`Confirmed`], which needs the approval of an [`Operator`].

pub mod approval;
mod blockers;
mod changes;
pub mod confirm;
mod edit;
pub mod event;
mod failure;
mod ledger;
mod markdown;
pub mod phase;
pub mod plan;
pub mod questions;
pub mod report;
pub mod run;
pub mod run_log;
pub mod step;
pub mod texts;
pub mod undo;

pub use blockers::blockers_at_start;
pub use changes::changes;
pub use confirm::{Confirmed, Operator};
pub use edit::Edit;
pub use event::{Ending, Event, Outcome};
pub use ledger::ledger;
pub use phase::{Phase, PhasedStep};
pub use plan::{Plan, PlanView};
pub use run::{Advisor, CompleteAfter, Engine, Mark};
pub use run_log::RunLog;
pub use step::{About, EtcdNeed, Probe, Risk, SharedStep, Step, StepId};

//! Applies a [`Rollout`](crate::change::Rollout): writes its files, restarts their readers, resumes and rolls back. Every
//! feature that replaces files under running components uses it.

mod batches;
pub mod earlier;
pub mod faults;
mod probation;
mod progress;
pub(super) mod readers;
mod restarts;
mod show;
mod step;
mod undo;
mod write;

pub(super) use batches::restart_in_batches;
pub use progress::Progress;
pub(super) use progress::changed_since;
pub use restarts::HostRestarts;
pub(super) use restarts::{Kubelet, Restarts};
pub(super) use show::compare;
pub use step::{Apply, Planner};
pub(super) use undo::undo_restarts;

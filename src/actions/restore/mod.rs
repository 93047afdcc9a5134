//! The actions of a restore.

mod data;
pub(super) mod processes;
mod register;
mod undo;
mod waits;

pub use data::{CheckQuota, Measured, RaiseRevision, SendSnapshot, SnapshotOfData};
pub use processes::{Halt, Launch, Part, Starter};
pub use register::{InitialSettings, RegisterEarly, RegisterMaster};
pub use undo::{StopUnreadyApi, Unrestore};
pub use waits::{AwaitKubelets, KubeletsReport, RestoredRuns, TestWrite};

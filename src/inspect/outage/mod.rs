//! Finds the components that a host should run and does not, and in their logs the line with the cause. No log is read while
//! everything runs.

mod api;
mod cause;
mod failures;
mod format;
mod line;
mod model;
mod pods;
mod quote;
mod read;
mod secrets;
mod units;

pub(super) use api::ApiState;
pub use cause::Cause;
pub use failures::{FailedStart, Restarter, Subject};
pub use format::{Level, level_of};
pub use line::LogLine;
pub use model::{Outage, Part, State};
pub use quote::last_error;
pub(super) use read::add_to;
pub use secrets::hide as hide_secrets;

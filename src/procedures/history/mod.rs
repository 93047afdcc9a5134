//! What the run logs tell about earlier runs: which one to continue, and what an undo reverses.

mod activity;
mod choice;
mod fetch;
mod live;
mod outdated;
mod report;
mod runs;
mod summary;
#[cfg(test)]
mod tests;
mod undoable;

pub use activity::add_findings;
pub(super) use activity::run_id;
pub use fetch::{Fetched, fetch};
pub use live::History;
pub use report::FullReport;
pub(super) use runs::Continued;
pub use runs::Runs;
pub use summary::{Stopped, Summary, cluster_file, summary};
pub use undoable::begun;

//! What the run logs tell about earlier runs: which one to continue, and what an undo reverses.

mod choice;
mod live;
mod outdated;
mod report;
mod runs;
mod summary;
#[cfg(test)]
mod tests;
mod undoable;

pub use live::History;
pub use report::FullReport;
pub(super) use runs::Continued;
pub use runs::Runs;
pub use summary::{Stopped, Summary, cluster_file, summary};
pub use undoable::begun;

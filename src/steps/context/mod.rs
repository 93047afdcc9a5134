//! [`Ctx`]: the data of a run, and what several kinds of steps derive from it, by subject.

mod api;
mod backups;
mod balancers;
mod certificates;
mod daemons;
mod data;
mod files;
mod masters;
mod members;
mod node_index;

pub use data::Ctx;
pub(super) use files::cannot_edit;
pub(super) use members::no_members;
pub use node_index::NodeIndex;

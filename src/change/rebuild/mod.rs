//! All masters are gone: how an empty host becomes one of those in a backup, and what blocks that.

mod balancers;
mod certificates;
mod examine;
mod files;
mod limits;
mod model;
mod names;
mod owners;

pub use examine::{examine, find_empty_host, for_undo};
pub use model::{File, ID, NewMaster, cas_file, read_cas};

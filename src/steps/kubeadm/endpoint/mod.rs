//! Gives all nodes a new endpoint of the API, or brings back the one of a dead master.

mod certificates;
mod files;
mod leftovers;
pub(in crate::steps) mod maps;
mod nodes;
pub mod own;
pub mod proxy;
pub mod same_address;
mod set;

pub(in crate::steps) use leftovers::{check_nodes_without_login, other_objects};
pub use set::{ABOUT, SetEndpoint, is_pending};

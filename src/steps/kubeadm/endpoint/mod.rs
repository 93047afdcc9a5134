//! Gives all nodes a new endpoint of the API, or brings back the one of a dead master.

mod certificates;
mod files;
mod leftovers;
mod maps;
mod nodes;
pub mod proxy;
pub mod same_address;
mod set;

pub(in crate::steps) use leftovers::check_nodes_without_login;
pub use set::{ABOUT, SetEndpoint, is_pending};

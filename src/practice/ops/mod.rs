//! Simulates every operation of [`crate::remote::op`], with the output and exit status of its shell script.

mod balancer;
mod components;
pub mod container;
mod databases;
mod dispatch;
mod done;
mod files;
mod firewall;
mod history;
mod holders;
pub mod lock;
pub mod look;
mod node_setup;
mod package;
mod pods;
mod restore;
mod test_start;
pub mod timer;
mod tree;
pub mod upkeep;
pub(super) mod users;

pub use dispatch::{run, takes, takes_input};
use done::check_depth;
pub use done::{Done, complain, sh};

//! Takes nodes out of service and brings them back, for reboots and for upgrades, and reboots them.

pub mod reboot;
pub mod round;
mod schedule;
mod turn;

pub use schedule::Schedule;
pub(super) use turn::{Turn, Work, check_other_apiserver, held_nodes, take_turns};

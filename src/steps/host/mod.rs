//! A host as a whole: prepared before it becomes a master, and cleaned when it leaves.

mod firewall;
pub mod names;
pub mod ports;
pub mod prepare;
pub mod retire;
pub(super) mod users;

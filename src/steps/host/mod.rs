//! A host as a whole: prepared before it becomes a master, and cleaned when it leaves.

pub mod accounts;
mod firewall;
pub mod inputs;
mod keys;
pub mod lookups;
pub mod names;
pub mod ports;
pub mod prepare;
pub mod retire;
pub mod wipe;

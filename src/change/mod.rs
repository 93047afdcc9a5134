//! Decides what to change, from what `inspect` has found. It can read more, and it signs certificates in memory, but it changes
//! nothing on a host.

pub mod rebuild;
pub mod repair;

//! The Node object of a master.

pub mod drain;
pub mod mark;

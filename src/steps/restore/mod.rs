//! Restores etcd on one master, and starts the cluster from there.

pub mod fence;
mod later;
mod parts;
pub mod prepare;
pub mod rejoin;
pub mod replace;
pub mod start;
pub mod verify;

pub use later::after_api;

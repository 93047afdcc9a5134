//! Restores etcd on one master, and starts the cluster from there.

pub mod external;
pub mod fence;
pub mod kubeadm;
mod later;
pub mod nodes;
pub(super) mod parts;
pub mod prepare;
pub mod rejoin;
pub mod replace;
mod roles;
pub mod start;
pub(super) mod trial;
pub mod verify;

pub use later::after_api;

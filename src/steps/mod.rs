//! The steps of all procedures, grouped by what they change.

mod api;
pub mod backup;
pub mod calico;
mod catalog;
pub mod certs;
pub mod clients;
mod context;
pub mod control_plane;
pub mod copy;
mod daemons;
pub mod etcd;
pub mod host;
pub mod kubeadm;
pub mod node;
mod prelude;
mod safety;
pub mod stamp;
pub mod step;
pub mod verify;

pub use catalog::{KINDS, about, begun, last_removal};
pub use context::Ctx;

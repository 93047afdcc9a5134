//! The steps of all procedures, grouped by what they change.

pub mod addresses;
pub mod backup;
pub mod balancers;
pub mod ca;
pub mod calico;
pub mod canary;
pub mod certs;
pub mod clients;
mod context;
pub mod control_plane;
pub mod copy;
pub mod defrag;
pub mod encryption;
pub mod etcd;
pub mod host;
pub mod kubeadm;
pub mod node;
mod prelude;
pub mod rebuild;
pub mod recover;
pub mod repair;
pub mod restore;
pub mod rollout;
mod safety;
pub mod sans;
pub mod settings;
pub mod step;
pub mod transition;
pub mod upgrade;
pub mod upkeep;
pub mod verify;

pub use context::{Ctx, NodeIndex};

//! Client for the Kubernetes API. Connects from the host of each apiserver ([`Remote::dial`](super::Remote::dial)), so
//! it needs no `kubectl` and no open port between the jump host and the cluster. Answers may contain secrets and
//! control characters: keep them in [`SecretBytes`](super::SecretBytes), and clean them before you show them.

mod client;
mod config;
mod error;
mod evictable;
mod health;
mod objects;
mod pages;
#[cfg(test)]
mod tests;

pub use client::{ApiAt, Body, KubeApi, KubeLook};
pub use config::read_kubeconfig;
pub use error::KubeError;
pub use evictable::Evictable;
pub use health::Health;
pub use objects::{DaemonSet, LastChange, Node, Pod, Secret, Taint};
pub(crate) use objects::{bytes, changed_at, encoded};
pub use pages::Listing;

pub use super::Route;

//! Client for the Kubernetes API. Connects from the host of each apiserver ([`Remote::dial`](super::Remote::dial)), so
//! it needs no `kubectl` and no open port between the jump host and the cluster. Answers may contain secrets and
//! control characters: keep them in [`SecretBytes`](super::SecretBytes), and clean them before you show them.

mod app_pod;
mod budget;
mod client;
mod config;
mod definition;
mod error;
mod health;
mod name;
mod objects;
mod pages;
mod placement;
mod review;
mod rollout;
mod schema;
mod selector;
mod stored;
#[cfg(test)]
mod tests;

pub use app_pod::{AppPod, PodName, PodState, Volume};
pub use budget::Budget;
pub use client::{ApiAt, Body, KubeApi, KubeLook};
pub use config::read_kubeconfig;
pub use definition::{Definition, PodSet};
pub use error::KubeError;
pub use health::Health;
pub use name::Object;
pub use objects::{DaemonSet, LastChange, Node, Pod, Secret, Taint};
pub(crate) use objects::{bytes, changed_at, encoded, list};
pub use pages::Listing;
pub use placement::{HOSTNAME, Placement};
pub use rollout::Rollout;
pub use selector::{Labels, Selector};
pub use stored::StoredObject;

pub use super::Route;
pub use review::Review;

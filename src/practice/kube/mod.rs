//! Simulated Kubernetes: kubelets, apiservers, Calico agents and the proxies of the workers.
//!
//! Kubelets of workers watch for static pods only if they start with one: no step puts manifests there, and
//! 1000 directories would be slow to watch.

pub mod api;
pub mod apiserver;
pub mod applications;
mod audit;
pub mod calico;
mod canary;
mod changed_cas;
mod complaints;
mod controllers;
pub mod docker;
pub mod encryption;
pub mod endpoint;
mod evictions;
mod external;
pub mod kube_proxy;
pub mod kubeadm;
pub mod kubelet;
pub mod layout;
mod leases;
pub mod nginx;
pub mod objects;
mod oidc;
pub mod options;
pub mod packages;
pub(super) mod pki;
mod plain;
pub mod process;
pub mod proxy;
mod reach;
pub mod readiness;
pub(super) mod registry;
mod resources;
pub mod server;
pub mod serving;
pub mod shutdown;
mod state;
mod token_controller;
pub mod tokens;
mod volumes;

pub use state::{Kube, listener, powered_off, settle, started, stopped, wake};

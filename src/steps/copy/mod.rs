//! Installs Kubernetes on a new master with copies of the source master's files. [`trees`] leaves out files that mention the
//! source master, and [`addresses`], [`services`] and [`kubelet`] write them for the new master. So a kubelet that is started too early
//! cannot run another master's manifests.

pub mod addresses;
pub mod copied;
mod derived_file;
pub(super) mod directories;
mod host_checks;
mod identity;
mod inputs;
pub mod kubelet;
pub mod packages;
pub mod pki;
pub(super) mod programs;
pub mod proxy;
pub mod services;
pub mod start;
mod start_checks;
pub mod trees;
pub(super) mod units;

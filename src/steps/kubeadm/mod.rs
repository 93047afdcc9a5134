//! Joins new masters to a cluster of kubeadm. kubeadm runs only the phases that every version has: it creates the
//! certificates and kubeconfigs, and starts kubelet. The rest follows a master that runs.

pub(super) mod carried;
pub mod endpoint;
mod expired;
pub mod files;
pub mod images;
pub mod join;
pub mod kubelet;
pub mod kubelet_access;
pub mod lists;
pub mod member;
pub mod pods;
pub mod programs;
pub mod ready;
pub(super) mod role;
mod sans;
pub mod settings;
pub mod status;

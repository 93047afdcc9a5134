//! Joins new masters to a cluster of kubeadm. kubeadm runs only the phases that every version has: it creates the
//! certificates and kubeconfigs, and starts kubelet. The rest follows a master that runs.

pub mod endpoint;
pub mod files;
pub mod images;
pub mod join;
pub mod kubelet;
pub mod member;
pub mod ready;
mod role;
mod same;
pub mod status;

//! Joins new masters with kubeadm, phase by phase. kubeadm does its own part; banister adds the files that kubeadm leaves
//! out, the safety checks, the verification and the undo.

pub mod endpoint;
pub mod files;
pub mod join;
pub mod kubelet;
pub mod member;
pub mod ready;
mod same;

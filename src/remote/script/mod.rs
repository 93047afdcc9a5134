//! The shell script of each operation, with the parser of its output.

pub mod accounts;
pub mod balancer;
pub mod container;
pub mod databases;
pub mod etcd_version;
pub mod facts;
pub mod files;
pub mod firewall;
pub mod holders;
pub mod kubeadm;
pub mod lock;
pub mod node_setup;
pub mod package;
pub mod pod_log;
pub mod processes;
pub mod proxy;
pub mod restore;
pub mod shell;
pub mod stat;
pub mod stored_hosts;
#[cfg(test)]
pub(crate) mod testing;
pub mod tree;
pub mod unit;

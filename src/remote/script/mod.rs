//! The shell script of each operation, with the parser of its output. A script of more than two lines is a file in
//! `assets/scripts`.

pub mod accounts;
pub mod balancer;
pub mod boot;
mod builder;
pub mod container;
pub mod databases;
pub mod disk_usage;
pub mod etcd_version;
pub mod facts;
pub mod files;
pub mod filter;
pub mod firewall;
pub mod history;
pub mod holders;
pub mod kubeadm;
pub mod lock;
pub mod node_setup;
pub mod package;
pub mod pod_log;
pub mod probation;
pub mod processes;
pub mod proxy;
pub mod redirect;
pub mod resources;
pub mod restore;
#[cfg(test)]
pub(super) mod samples;
pub mod shell;
mod snapshot;
pub mod stat;
pub mod stored_hosts;
#[cfg(test)]
pub(crate) mod testing;
pub mod traffic;
pub mod tree;
pub mod unit;
pub mod upgrade;

use builder::as_words;
pub(super) use builder::{Script, script};

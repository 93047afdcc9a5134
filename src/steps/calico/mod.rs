//! Calico's connection to etcd: its list of members, its client certificate, and the pods that use them.

pub mod controllers;
pub mod endpoints;
pub mod pods;
pub mod reach;
pub mod secret;

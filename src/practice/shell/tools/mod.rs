//! The simulated commands. To add one, write its function and list it in the `TOOLS` of its file.

mod builtins;
mod catalog;
mod containers;
mod curl;
mod etcd_client;
mod etcd_members;
mod etcd_snapshots;
mod etcdctl;
mod files;
mod filters;
mod jq;
mod kube_client;
mod kubeadm;
mod kubectl;
mod kubectl_events;
mod kubectl_get;
mod listing;
mod machine;
mod network;
mod openssl;
mod patterns;
mod signing;
mod systemd;
mod x509_text;

pub use catalog::{Tool, find, names};

//! Paths and names on the hosts. Each host has its own: the preflight check finds them, and [`Keys`] can override them.

mod etcd;
mod hosts;
mod keys;
mod kube;
mod ports;

pub use etcd::{EtcdFiles, EtcdLayout, EtcdPair, EtcdRuns, KeyPair};
pub use hosts::{Layout, Layouts, is_named_after, renamed};
pub use keys::{EtcdKeys, Keys, KubeKeys, is_shared_dir};
pub use kube::{CalicoLayout, Installed, KubeLayout, KubeUnits};
pub use ports::Ports;

//! The ports of the control plane.

/// Those of most masters, which lists of masters and new masters get.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ports {
    pub etcd_client: u16,
    pub etcd_peer: u16,
    pub api: u16,
}

impl Default for Ports {
    fn default() -> Self {
        Self { etcd_client: 2379, etcd_peer: 2380, api: 6443 }
    }
}

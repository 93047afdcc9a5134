//! Hosts that an update of the clients leaves out.

use std::net::IpAddr;

/// Hosts that are known to be off, although their Nodes can still be Ready, as they are right after a restore.
#[derive(Debug, Clone, Default)]
pub struct Offline {
    pub addresses: Vec<IpAddr>,
    /// Whether one of them keeps its Node. A rollout would wait for the pod there forever.
    pub have_nodes: bool,
}

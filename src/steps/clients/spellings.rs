//! How the lists of clients name a master.

use crate::steps::prelude::*;

/// Forms in which a list can name a port of a node.
pub fn spellings(cluster: &Cluster, node: &Node, port: u16) -> [String; 3] {
    let address = std::net::SocketAddr::new(node.address, port).to_string();
    [address, format!("{}:{port}", node.name.plain()), format!("{}:{port}", cluster.node_name(node))]
}

/// [`spellings`] that must go from the lists of masters. While masters are added, none does: see [`lists`](super::lists).
pub fn stale_spellings(cluster: &Cluster, port: u16) -> Vec<String> {
    let masters = &cluster.masters;
    let used: Vec<_> = masters.keep.iter().flat_map(|node| spellings(cluster, node, port)).collect();
    let old = masters.remove.iter().flat_map(|node| spellings(cluster, node, port));
    old.filter(|name| masters.add.is_empty() && !used.contains(name)).collect()
}

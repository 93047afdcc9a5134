//! Finds the Nodes that hosts have left behind when they registered again under another name.

use std::collections::HashMap;

use super::{NodeSeen, Observed, Ready};
use crate::cluster::{Cluster, Role};

/// Marks these Nodes and lists them last, so that a search by address finds the current Node of a host.
pub(super) fn mark(cluster: &Cluster, observed: &mut Observed) {
    let mut successors = successors(cluster, observed);
    let Ok(seen) = &mut observed.nodes else { return };
    for node in &mut seen.nodes {
        node.superseded_by = successors.remove(&node.name);
    }
    seen.nodes.sort_by_key(|node| node.superseded_by.is_some());
}

/// The current names of the hosts' Nodes, by their former names.
fn successors(cluster: &Cluster, observed: &Observed) -> HashMap<String, String> {
    let mut by_address = HashMap::<_, Vec<&NodeSeen>>::new();
    for node in observed.nodes.iter().flat_map(|seen| &seen.nodes) {
        by_address.entry(node.address).or_default().push(node);
    }
    let is_silent = |node: &NodeSeen| matches!(node.ready, Ready::Unknown(_));
    let mut successors = HashMap::new();
    // Only the addresses in the cluster file count: behind NAT, different machines can register with the same one.
    for host in cluster.hosts() {
        let Some(nodes) = by_address.get(&Some(host.address)).filter(|nodes| nodes.len() > 1) else { continue };
        let current = if let Some(seen) = observed.host(&host.name) {
            let reporting = nodes.iter().find(|node| !is_silent(node));
            reporting.or_else(|| nodes.iter().find(|node| seen.kubelet.as_ref() == Some(&node.name)))
        } else if host.role == Role::Removed && nodes.iter().all(|node| is_silent(node) && node.is_control_plane()) {
            // A dead master cannot tell its name, but its removal deletes all of these Nodes anyway.
            nodes.iter().max_by_key(|node| (node.name == cluster.node_name(host), node.created))
        } else {
            None
        };
        let Some(current) = current else { continue };
        for old in nodes.iter().filter(|node| node.name != current.name && is_silent(node)) {
            if cluster.hosts().all(|other| other == host || cluster.node_name(other) != old.name) {
                successors.insert(old.name.clone(), current.name.clone());
            }
        }
    }
    successors
}

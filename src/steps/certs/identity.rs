//! Decides whose certificates may be renewed. Kubernetes cannot revoke a certificate, so its expiry is the only end of a
//! stolen or withdrawn one. That the CA once signed it is not enough.

use std::collections::BTreeSet;

use crate::{
    change::signing::is_short_lived,
    cluster::Role,
    inspect::{
        HostSeen,
        users::{OwnCertificates, is_of_control_plane},
    },
    pki::{CertInfo, San},
    remote::script::processes::Program,
    steps::prelude::*,
};

/// Groups that give a node no more than its own rights.
const NODE_GROUPS: [&str; 2] = ["system:nodes", "system:node-proxier"];

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Refusal {
    /// A worker has it, but it is not that of its node.
    NotOfNode,
    /// It was meant to expire soon, and does not belong to the control plane.
    ShortLived,
    /// It belongs to a user other than the administrator.
    OfUser,
}

/// A certificate on a master or an etcd host.
struct Trusted<'a> {
    path: &'a Path,
    cert: &'a CertInfo,
    is_of_control_plane: bool,
}

/// The certificates that the cluster itself has on its masters and etcd hosts.
pub struct Identities<'a> {
    trusted: Vec<Trusted<'a>>,
    own: OwnCertificates<'a>,
}

impl<'a> Identities<'a> {
    pub fn of(cx: &'a Ctx, hosts: &'a [(&'a Node, HostSeen)]) -> Self {
        let mut found = Vec::new();
        for (node, seen) in hosts.iter().filter(|(node, _)| node.role != Role::Worker) {
            for (path, cert) in seen.readable_certificates() {
                let is_of_control_plane = is_of_control_plane(&cx.cluster, node, seen, path, cert);
                found.push(Trusted { path, cert, is_of_control_plane });
            }
        }
        let own = OwnCertificates::of(&cx.cluster, &cx.observed, hosts.iter().map(|(node, seen)| (*node, seen)));
        Self { trusted: found, own }
    }

    /// Why a certificate on a host must not be renewed.
    pub fn refusal(&self, cx: &Ctx, node: &Node, seen: &HostSeen, path: &Path, cert: &CertInfo) -> Option<Refusal> {
        if is_of_node(cert, node, &node_names(cx, node, seen)) {
            return None;
        }
        let mut copies = self.trusted.iter().filter(|trusted| trusted.cert.has_identity_of(cert));
        // Installers put the same file on all hosts, and some let all kubelets share a certificate of the masters.
        let is_shared = copies.clone().any(|trusted| trusted.path == path || seen.uses(path));
        if node.role == Role::Worker && !is_shared {
            return Some(Refusal::NotOfNode);
        }
        if is_short_lived(cert) && !copies.any(|trusted| trusted.is_of_control_plane) {
            return Some(Refusal::ShortLived);
        }
        self.own.is_of_user(node, seen, path, cert).then_some(Refusal::OfUser)
    }
}

pub(super) fn is_of_other_host(cx: &Ctx, node: &Node, name: &str) -> bool {
    let is_its = |host: &Node| host.name.as_str() == name || cx.cluster.node_name(host) == name;
    !is_its(node) && cx.cluster.hosts().any(is_its)
}

/// The names that a host can have as a node. It chooses some of them itself, so those of other hosts do not count.
fn node_names(cx: &Ctx, node: &Node, seen: &HostSeen) -> BTreeSet<String> {
    let registered = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
    let registered = registered.filter(|n| n.address == Some(node.address)).map(|n| n.name.clone());
    let kubelets = seen.components.running().filter(|c| c.program == Program::Kubelet);
    let chosen = kubelets.filter_map(|c| c.flags.get("hostname-override")).chain([&seen.facts.hostname]);
    let own = [node.name.to_string(), cx.cluster.node_name(node)];
    let others =
        registered.chain(chosen.map(|name| name.to_lowercase())).filter(|name| !is_of_other_host(cx, node, name));
    others.chain(own).collect()
}

/// Whether a certificate is for the kubelet or kube-proxy of this node, or only for a server with its names and address.
fn is_of_node(cert: &CertInfo, node: &Node, names: &BTreeSet<String>) -> bool {
    let is_own_san = |san: &San| match san {
        San::Ip(address) => *address == node.address || address.is_loopback(),
        San::Dns(name) => name == "localhost" || names.contains(name),
        San::Other(_) => false,
    };
    if cert.usages == ["serverAuth"] && !cert.sans.is_empty() && cert.sans.iter().all(is_own_san) {
        return true;
    }
    let is_own_user = |user: &str| {
        user == "system:kube-proxy" || user.strip_prefix("system:node:").is_some_and(|name| names.contains(name))
    };
    matches!(cert.subject_values("CN")[..], [user] if is_own_user(user))
        && cert.subject_values("O").iter().all(|group| NODE_GROUPS.contains(group))
}

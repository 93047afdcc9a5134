//! What a run may replace, beyond what the cluster file says. The guard still checks each change against the hosts.

use std::collections::{BTreeMap, BTreeSet};

use crate::{cluster::HostName, inspect::restore::ObsoleteNodes};

/// The default allows nothing special.
#[derive(Debug, Clone, Default)]
pub struct Mandate {
    pub cas: Cas,
    /// The etcd cluster, if the run replaces it with one that has another ID.
    pub etcd: Option<EtcdToReplace>,
    /// The Nodes that the run may delete, although the cluster file does not remove their hosts.
    pub nodes: ObsoleteNodes,
    /// The apiservers that the run moves to a different port, with their new ports.
    pub api_ports: BTreeMap<HostName, u16>,
    /// The Nodes that the run may drain and cordon, each with the address by which it was matched to its host.
    pub drained: BTreeMap<String, std::net::IpAddr>,
}

/// The CAs by which the guard recognizes the cluster, as fingerprints of their keys. The run log records all of them.
#[derive(Debug, Clone, Default)]
pub enum Cas {
    #[default]
    OfMasters,
    /// Those of the masters, and these, which an earlier run has installed or this one will.
    Also(BTreeSet<String>),
    /// Only these, because the hosts are about to get the files of a backup.
    Only(BTreeSet<String>),
}

#[derive(Debug, Clone)]
pub struct EtcdToReplace {
    /// Whether it has no quorum. Each question about what works would then wait for its deadline.
    pub is_down: bool,
    /// The members that accept connections, but have not responded.
    pub unresponsive: Vec<HostName>,
}

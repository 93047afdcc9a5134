//! Data of the live panels: the last result of each check, its time, and a short history.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use crate::{
    cluster::HostName,
    inspect::{HostObserved, NodesSeen, Ready},
    remote::etcd::{Membership, Vitals},
    ui::comparison::Matrix,
    watch::{Port, PortSeen},
};

#[derive(Debug, Clone, Default)]
pub(in crate::ui) struct Etcd {
    /// Last successful check and its time.
    pub last: Option<(Membership, Duration)>,
    /// Error of the latest check, if it failed.
    pub error: Option<String>,
    /// Last checks, oldest first.
    pub history: VecDeque<Beat>,
    /// The last readings of the metrics on each host with their times, oldest first. They are all of one process.
    pub vitals: BTreeMap<HostName, VecDeque<(Vitals, Duration)>>,
}

/// Check of etcd, as kept in the history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::ui) struct Beat {
    pub at: Duration,
    /// Newest revision of all members.
    pub revision: i64,
    pub answers: Vec<Answered>,
}

/// Answer of one member, as kept in the history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::ui) struct Answered {
    pub member: u64,
    pub voter: bool,
    /// `None` if the member did not answer.
    pub latency: Option<Duration>,
}

/// Live data about the masters. Each host and each port is checked independently of the others.
#[derive(Debug, Clone, Default)]
pub(in crate::ui) struct Masters {
    /// In the order of the cluster file, with the time of each check.
    pub hosts: Vec<(HostObserved, Duration)>,
    /// Comparison of `hosts`.
    pub matrix: Matrix,
    /// Certificates that the ports serve.
    pub served: BTreeMap<(HostName, Port), PortSeen>,
}

impl Masters {
    /// Time of the oldest check in `hosts`.
    pub fn oldest(&self) -> Option<Duration> {
        self.hosts.iter().map(|(_, at)| *at).min()
    }

    pub fn host(&self, name: &HostName) -> Option<&(HostObserved, Duration)> {
        self.hosts.iter().find(|(h, _)| &h.name == name)
    }

    pub fn port(&self, host: &HostName, port: Port) -> Option<&PortSeen> {
        self.served.get(&(host.clone(), port))
    }
}

#[derive(Debug, Clone, Default)]
pub(in crate::ui) struct Nodes {
    /// Last successful check and its time.
    pub last: Option<(NodesSeen, Duration)>,
    /// Masters that did not answer the latest check, and their errors.
    pub tried: Vec<(HostName, String)>,
}

impl Nodes {
    /// Number of nodes that are Ready.
    pub fn ready(&self) -> usize {
        self.last.iter().flat_map(|(seen, _)| &seen.nodes).filter(|node| node.ready == Ready::Yes).count()
    }
}

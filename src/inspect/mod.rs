//! The preflight check: reads all hosts in parallel into one [`Observed`], and changes nothing. [`collect`] asks the
//! hosts, [`findings`] derives the findings, and [`show`] and [`json`]
//! format them.

use std::iter;

use crate::{
    cluster::{Cluster, HostName, Node},
    remote::etcd::{Member, Membership},
};

mod check;
pub mod discover;
mod entries;
pub mod findings;
mod host;
pub mod joining;
pub mod json;
pub mod kubeadm;
mod layouts;
pub mod nodes;
mod owner;
mod preflight;
mod roles;
pub mod show;

pub use check::{Checked, check, check_with};
pub use discover::{Discovered, NotDiscovered, discover, provisional};
pub use findings::{Code, differing_lists, findings};
pub use host::{
    CertOnDisk, Component, Components, EtcdOnHost, FlagSource, HostModel, HostObserved, HostSeen, KubeOnHost,
    Manifests, POD_PROGRAMS, Running, Runs, Shared, SharedFlag, StaticPod, UnitSettings, certificates_of, drop_ins,
    inspect_host, inspect_kube, is_rotated,
    kubelet::{self, ApiOfNode, api_in},
    read_running,
};
pub use nodes::{NodeSeen, NodesLook, NodesSeen, Ready, api_at, apiservers, read_nodes};
pub use owner::{Leaving, NodeOf};
use owner::{member_of, owner};
pub use preflight::{SIDE_BY_SIDE, inspect_hosts, preflight};
pub use show::show;

/// A certificate with fewer days left causes a warning, and is due for renewal.
pub const SOON_DAYS: i64 = 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Severity {
    Info,
    /// Needs attention, but does not stop the run.
    Warn,
    /// Stops the run, because continuing would be unsafe.
    Block,
}

/// A problem or a note from the preflight check or a safety check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub code: Code,
    pub severity: Severity,
    /// `None` if it concerns the whole cluster.
    pub host: Option<HostName>,
    /// Short description.
    pub what: String,
    /// Reason or consequence.
    pub why: String,
    /// Advice on how to fix it.
    pub fix: String,
    /// Findings that this one explains: fix this one, and they are gone.
    pub causes: Vec<Finding>,
}

impl Finding {
    /// For the safety check of a step.
    pub fn block(
        host: Option<&HostName>,
        what: impl Into<String>,
        why: impl Into<String>,
        fix: impl Into<String>,
    ) -> Self {
        let what = what.into();
        let why = why.into();
        let fix = fix.into();
        let code = Code::StepUnsafe;
        let severity = Severity::Block;
        let causes = Vec::new();
        Self { code, severity, host: host.cloned(), what, why, fix, causes }
    }

    /// Host and description, in one clean line.
    pub fn headline(&self) -> String {
        let host = self.host.as_ref().map(|host| format!("{host}: ")).unwrap_or_default();
        crate::remote::clean::line(&format!("{host}{}", self.what))
    }

    /// This finding, then those that it explains.
    pub fn with_causes(&self) -> impl Iterator<Item = &Self> {
        iter::once(self).chain(&self.causes)
    }

    /// The findings that this one explains, in one line. Empty if there are none.
    pub fn consequences(&self) -> String {
        // After a colon comes the reason, and that is this finding.
        let brief = |f: &Self| f.what.split([':', '：']).next().unwrap_or_default().to_owned();
        let one = |f: &Self| match &f.host {
            Some(host) if self.host.is_none() => format!("{host}: {}", brief(f)),
            _ => brief(f),
        };
        self.causes.iter().map(one).collect::<Vec<_>>().join("; ")
    }
}

/// Result of the preflight check.
#[derive(Debug, Clone, PartialEq)]
pub struct Observed {
    /// All hosts, in the order of the cluster file.
    pub hosts: Vec<HostObserved>,
    /// Member list and health, or the reason why no existing master answered.
    pub etcd: Result<Membership, String>,
    /// Nodes of Kubernetes.
    pub nodes: NodesLook,
    pub joining: joining::Joining,
    /// The worst first, and causes before consequences.
    pub findings: Vec<Finding>,
}

impl Observed {
    /// State of a host; `None` if it could not be reached.
    pub fn host(&self, name: &HostName) -> Option<&HostSeen> {
        self.hosts.iter().find(|h| &h.name == name).and_then(|h| h.seen.as_ref().ok())
    }

    /// The member of a host at the time of the preflight check.
    pub fn member(&self, cluster: &Cluster, node: &Node) -> Option<&Member> {
        member_of(cluster, self.etcd.as_ref().ok()?, node)
    }

    /// The host that a member of a later list runs on. A known member keeps its host, even if it no longer answers.
    pub fn owner<'c>(&self, cluster: &'c Cluster, member: &Member) -> Option<&'c Node> {
        match self.etcd.iter().flat_map(|seen| &seen.members).find(|known| known.id == member.id) {
            Some(known) => owner(cluster, known),
            None => owner(cluster, member).map(|node| cluster.takes_address(node).unwrap_or(node)),
        }
    }

    /// Whether a worker needs a proxy for the API. `true` if that is unknown.
    pub fn has_proxy(&self, worker: &HostName) -> bool {
        self.host(worker).is_none_or(|seen| seen.proxy != Some(false))
    }

    pub fn blocking(&self) -> Vec<Finding> {
        self.findings.iter().filter(|f| f.severity == Severity::Block).cloned().collect()
    }
}

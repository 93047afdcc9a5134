//! The preflight check: reads all hosts in parallel into one [`Observed`], and changes nothing. [`collect`] asks the
//! hosts, [`findings`] derives the findings, and [`show`] and [`json`]
//! format them.

use std::{collections::BTreeMap, iter, path::PathBuf};

use crate::{
    cluster::{Cluster, EtcdLayout, HostName, Node, Role},
    pki::CertInfo,
    remote::{
        Facts, FileState, RemoteError, UnitState,
        etcd::{Member, Membership},
    },
};

mod certificates;
mod check;
pub mod collect;
pub mod components;
pub mod discover;
mod entries;
pub mod findings;
pub mod joining;
pub mod json;
pub mod kube;
pub mod kubeadm;
pub mod kubelet;
pub mod nodes;
mod owner;
pub mod show;

pub(crate) use certificates::{Client, certificates_of, client_in, is_rotated};
pub use check::{Checked, check, check_with};
pub use collect::{inspect_host, inspect_hosts, preflight};
pub use components::{Component, Runs, read_components};
pub use discover::{Discovered, NotDiscovered, discover, provisional};
pub use findings::{Code, differing_lists, findings};
pub use kube::{KubeOnHost, Shared, StaticPod, fingerprint, inspect_kube};
pub use kubelet::{ApiOfNode, api_in};
pub use nodes::{NodeSeen, NodesLook, NodesSeen, Ready, apiservers, read_nodes};
pub use owner::{Leaving, NodeOf};
use owner::{member_of, owner};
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

/// A certificate file on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertOnDisk {
    pub path: PathBuf,
    /// Parsed content, or the reason why it could not be read.
    pub cert: Result<CertInfo, String>,
    /// Whether the key next to it matches; `None` if the key is missing or unreadable.
    pub key_matches: Option<bool>,
    /// Whether the CA certificate on the same host signed it; `None` if one of them could not be read.
    pub issued_by_ca: Option<bool>,
}

/// Files and unit of etcd on one host.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct EtcdOnHost {
    /// Paths on this host: those of the cluster, or others if etcd runs with other files there.
    pub layout: EtcdLayout,
    /// Version of the binary on disk, such as `3.4.23`; `None` if there is none.
    pub version: Option<String>,
    pub unit: UnitState,
    /// Text of the configuration file, exactly as on the host: remove control characters before you show it.
    pub config: Option<String>,
    /// Text of the unit file, exactly as on the host: remove control characters before you show it.
    pub unit_text: Option<String>,
    /// Number of entries in the data directory; `None` if it does not exist.
    pub data_entries: Option<usize>,
    pub ca: Option<CertOnDisk>,
    /// `None` if there is no CA key, `Some(false)` if it does not match the CA certificate or cannot be read.
    pub ca_key: Option<bool>,
    /// Server, peer and client certificates that exist.
    pub certs: BTreeMap<crate::cluster::EtcdPair, CertOnDisk>,
    /// All files below the configuration directory and the certificate directory.
    pub files: Vec<FileState>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct HostObserved {
    pub name: HostName,
    pub role: Role,
    pub seen: Result<HostSeen, RemoteError>,
}

/// State of a host that could be reached.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct HostSeen {
    pub facts: Facts,
    /// `None` for workers.
    pub etcd: Option<EtcdOnHost>,
    /// `None` unless [`inspect_kube`] has found Kubernetes.
    pub kube: Option<KubeOnHost>,
    /// Running components of Kubernetes and etcd. Not read on new masters.
    pub components: Vec<Component>,
    /// Why they could not be read.
    pub unread: Option<RemoteError>,
    /// Certificates that they use.
    pub certificates: Vec<CertOnDisk>,
    /// Certificates beside them that no running component names, such as that of the administrator's kubeconfig.
    pub other_certificates: Vec<CertOnDisk>,
    /// How kubelet reaches the API. Not read on new masters.
    pub api: Option<ApiOfNode>,
    /// Node name of the kubelet. Only read on existing and removed masters.
    pub kubelet: Option<String>,
    /// Content of Calico's file with the node name. Only read on existing masters.
    pub calico_name: Option<String>,
    /// Keys of CAs that the components trust. Not read on new masters.
    pub ca_keys: Vec<PathBuf>,
    /// Whether a proxy for the API is on this host: kubelet connects to a local address, or nginx's file is there. Only
    /// read on workers. `None` if unknown.
    pub proxy: Option<bool>,
    /// Whether it runs with another file than that on the host. Only read if the node is not Ready.
    pub proxy_is_stale: bool,
    /// Whether it has etcd's data or files of an apiserver. Only read on removed masters, which can be workers by now.
    pub has_master_files: bool,
}

impl HostSeen {
    /// Whether a running component uses the certificate in this file.
    pub fn uses(&self, path: &std::path::Path) -> bool {
        self.certificates.iter().any(|used| used.path == path)
    }

    pub fn readable_certificates(&self) -> impl Iterator<Item = (&PathBuf, &CertInfo)> {
        let all = self.certificates.iter().chain(&self.other_certificates);
        all.filter_map(|on_disk| Some((&on_disk.path, on_disk.cert.as_ref().ok()?)))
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

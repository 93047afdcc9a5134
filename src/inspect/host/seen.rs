//! What the preflight check has read on one host.

use std::{collections::BTreeMap, path::PathBuf};

use super::{Components, EtcdOnHost, KubeOnHost, kubelet::ApiOfNode};
use crate::{
    cluster::{HostName, Role},
    inspect::outage::{LogLine, Outage},
    pki::CertInfo,
    remote::{Facts, RemoteError, script::processes::Program},
};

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
    /// `None` unless [`inspect_kube`](super::inspect_kube) has found Kubernetes.
    pub kube: Option<KubeOnHost>,
    /// Not read on new masters. On workers, only those that run.
    pub components: Components,
    /// Why they could not be read.
    pub unread: Option<RemoteError>,
    /// Those that should run and do not work. Not read on new and removed masters.
    pub outages: Vec<Outage>,
    /// The last error of an etcd or a kubelet that runs, if its member or its node is not healthy.
    pub complaints: BTreeMap<Program, LogLine>,
    /// Certificates that the running ones use.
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

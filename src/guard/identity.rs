//! Rule 1: tells this cluster from others with the same names or addresses.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    path::PathBuf,
};

use futures::future::join_all;
use serde::{Deserialize, Serialize};

use super::{Cas, Mandate, Rule, Site};
use crate::{
    cluster::{Cluster, HostName, Installed},
    inspect::{CertOnDisk, Finding, Observed, read_running},
    pki::{CertInfo, pem_to_der},
    remote::{Reader, RemoteError, etcd::Member, script::processes::Program},
};

/// A host of any other cluster most likely has its CA here.
const KUBEADM_CA: &str = "/etc/kubernetes/pki/ca.crt";

/// Fingerprints of the public keys of CAs. They stay the same when a CA's certificate is renewed.
type Keys = BTreeSet<String>;

/// The cluster that a run changes, as its run log records it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Identity {
    /// CAs of Kubernetes and etcd.
    pub ca: Keys,
    /// etcd's cluster ID in hex. `None` if etcd did not answer.
    pub etcd: Option<String>,
    pub hosts: BTreeMap<String, IpAddr>,
}

fn ca_files(cluster: &Cluster, host: &HostName) -> [PathBuf; 3] {
    let layout = cluster.layout(host);
    [layout.kube.ca(), layout.etcd.ca(), KUBEADM_CA.into()]
}

/// The keys in each file. A missing file has none.
async fn read_keys(remote: &Reader, host: &HostName, files: &[PathBuf; 3]) -> Result<Vec<Keys>, RemoteError> {
    let remote = remote.cached();
    remote.on(host).prepare_files(files.to_vec()).await;
    let mut all = Vec::new();
    for path in files {
        let pem = remote.on(host).bytes(path).await?.unwrap_or_default();
        let certs = pem_to_der(&pem).unwrap_or_default();
        all.push(certs.iter().filter_map(|der| Some(CertInfo::from_der(der).ok()?.key_fingerprint)).collect());
    }
    Ok(all)
}

/// The first one wins a tie.
fn most_common<'k>(files: &[&'k Keys]) -> Option<&'k Keys> {
    files.iter().rev().max_by_key(|keys| files.iter().filter(|other| !other.is_disjoint(keys)).count()).copied()
}

impl Identity {
    /// Of each CA file, the content that most masters have counts.
    pub async fn read(cluster: &Cluster, observed: &Observed, remote: &Reader) -> Self {
        let members = observed.etcd.as_ref().ok();
        let mut hosts: Vec<_> =
            cluster.masters.keep.iter().chain(&cluster.etcd_hosts.keep).map(|node| &node.name).collect();
        hosts.retain(|host| observed.host(host).is_some());
        hosts.sort_by_key(|host| !members.and_then(|seen| seen.on(host)).is_some_and(Member::in_quorum));
        let reads = hosts.iter().map(|host| async { read_keys(remote, host, &ca_files(cluster, host)).await });
        let found: Vec<_> = join_all(reads).await.into_iter().flatten().collect();
        let mut ca = Keys::new();
        for file in 0..found.first().map_or(0, Vec::len) {
            let copies: Vec<_> = found.iter().map(|keys| &keys[file]).filter(|keys| !keys.is_empty()).collect();
            ca.extend(most_common(&copies).into_iter().flatten().cloned());
        }
        Self {
            ca,
            etcd: members.map(|seen| format!("{:x}", seen.cluster_id)),
            hosts: cluster.hosts().map(|node| (node.name.to_string(), node.address)).collect(),
        }
    }

    /// The identity that fits the cluster both before and after a run with this mandate.
    pub async fn of_run(cluster: &Cluster, observed: &Observed, remote: &Reader, mandate: &Mandate) -> Self {
        let mut identity = Self::read(cluster, observed, remote).await;
        match &mandate.cas {
            Cas::OfMasters => {}
            Cas::Also(keys) => identity.ca.extend(keys.iter().cloned()),
            Cas::Only(keys) => identity.ca.clone_from(keys),
        }
        identity.etcd.take_if(|_| mandate.etcd.is_some());
        identity
    }

    pub fn has_same_ca(&self, other: &Self) -> bool {
        !self.ca.is_disjoint(&other.ca)
    }

    /// Why a run log with this identity is not one of the cluster `now`.
    pub fn difference(&self, now: &Self) -> Option<String> {
        if !self.has_same_ca(now) {
            return Some(trs!("the run log belongs to a cluster with a different CA").into());
        }
        let (then, now) = self.etcd.as_ref().zip(now.etcd.as_ref()).filter(|(then, now)| then != now)?;
        Some(tr!("the run log belongs to the etcd cluster {then}, but this one is {now}", then, now))
    }
}

/// Refusal of a run log that is of another cluster.
pub(super) fn foreign_log(found: &str) -> Finding {
    let fix = trs!("roll back with that cluster's file, and give each cluster its own `cluster:` name");
    Rule::RightCluster.broken(None, found, fix)
}

impl Site {
    /// Refuses a host that is not the one that had this name in the run log.
    pub(super) fn check_address(&self, host: &HostName, then: &BTreeMap<String, IpAddr>) -> Option<Finding> {
        let then = then.get(host.as_str())?;
        let found = match self.cluster.node(host) {
            Some(node) if node.address == *then => return None,
            Some(node) => {
                tr!("the run log has the address {then} for {host}, not {now}", then, host, now = node.address)
            }
            None => tr!("the run log records changes to {host} ({then}), which is not in the cluster file", then, host),
        };
        let fix = trs!("use the cluster file of that run, with the same names and addresses");
        Some(Rule::RightCluster.broken(Some(host), &found, fix))
    }

    /// Refuses a host with another cluster's CA.
    pub(super) async fn check_ca(&self, host: &HostName) -> Result<Option<Finding>, RemoteError> {
        let files = ca_files(&self.cluster, host);
        let keys = read_keys(&self.remote, host, &files).await?;
        let is_foreign = |keys: &Keys| !keys.is_empty() && keys.is_disjoint(&self.identity.ca);
        let mut foreign: Vec<_> =
            files.iter().zip(&keys).filter(|(_, keys)| is_foreign(keys)).map(|(path, _)| path).collect();
        if keys.iter().all(Keys::is_empty) {
            foreign.extend(self.foreign_ca_in_use(host));
        }
        if foreign == [&self.cluster.layout(host).kube.ca()] && self.has_unused_ca(host).await? {
            return Ok(None);
        }
        Ok(foreign.first().map(|path| {
            let path = path.display();
            Rule::RightCluster.broken(
                Some(host),
                &tr!("{path} on {host} is the CA of another cluster", path, host),
                tr!(
                    "check the address of {host}; if it is right and the host is not in use, move {path} away",
                    host,
                    path
                ),
            )
        }))
    }

    /// A host can have its CA anywhere. Then its components tell where.
    fn foreign_ca_in_use(&self, host: &HostName) -> Option<&PathBuf> {
        let files = &self.observed.host(host)?.certificates;
        let cas: Vec<_> = files.iter().filter(|file| file.cert.as_ref().is_ok_and(|cert| cert.is_ca)).collect();
        let is_ours =
            |file: &&CertOnDisk| file.cert.as_ref().is_ok_and(|ca| self.identity.ca.contains(&ca.key_fingerprint));
        if cas.iter().any(is_ours) { None } else { cas.first().map(|file| &file.path) }
    }

    /// Whether the CA was created on this host, as the runbook says for a first master, and has no cluster. The steps for a
    /// hand-built master replace it, and keep a backup.
    async fn has_unused_ca(&self, host: &HostName) -> Result<bool, RemoteError> {
        if self.cluster.installed() == Installed::Kubeadm {
            return Ok(false);
        }
        let keys = self.read_files(host, self.cluster.layout(host).kube.ca_keys().into()).await?;
        let components = read_running(&self.remote, host).await?;
        let is_used = components.iter().any(|c| [Program::Kubelet, Program::Apiserver].contains(&c.program));
        Ok(!is_used && keys.values().any(|key| key.sum.is_some()))
    }
}

//! Finds the backups of a cluster on this machine, and reads the history of the data that etcd serves.

use std::{cmp::Reverse, collections::BTreeSet, net::IpAddr, path::Path};

use super::{
    Code, Finding, Observed, api_at,
    restore::{LocalSnapshot, kube_system_in, kube_system_of_json},
};
use crate::{
    backups::{self, Backup, History, KubeSystem, Listed, Live, Point},
    cluster::{Cluster, HostName},
    remote::{
        Reader,
        etcd::{EtcdLook, Membership},
        kube::KubeLook,
        script::processes::Program,
    },
};

/// The key of the namespace `kube-system` in etcd.
pub fn kube_system_key(observed: &Observed) -> String {
    let mut hosts = observed.hosts.iter().flat_map(|host| &host.seen);
    let prefix = hosts.find_map(|seen| seen.components.get(Program::Apiserver)?.flag("etcd-prefix"));
    kube_system_key_below(prefix)
}

/// `prefix` is the apiserver's `--etcd-prefix`.
pub(super) fn kube_system_key_below(prefix: Option<&str>) -> String {
    Path::new("/").join(prefix.unwrap_or("registry")).join("namespaces/kube-system").display().to_string()
}

/// The search for backups that `backup`, `check` and `restore` share. A cluster has one name in its file and another for each
/// address that was used to reach it, so its CAs identify it.
pub struct BackupSearch<'a> {
    pub cluster: &'a Cluster,
    pub observed: &'a Observed,
    /// The directory for the name that is in use now.
    pub dir: &'a Path,
    /// The file with the key of encrypted backups.
    pub identity: Option<&'a Path>,
}

impl BackupSearch<'_> {
    /// The backups that have one of these CAs or one that a rotation has replaced, the newest first.
    pub fn with_ca(&self, ca: &BTreeSet<String>) -> Vec<Listed> {
        let mut all = self.under_any_name();
        let ca = ca | &self.observed.transitions().rotated_keys();
        all.retain(|listed| !listed.summary.ca.is_disjoint(&ca));
        let key = kube_system_key(self.observed);
        for old in all.iter_mut().filter(|listed| listed.summary.lineage.is_none()) {
            let file = LocalSnapshot { path: old.path.clone(), identity: self.identity.map(Path::to_owned) };
            old.history.kube_system = file.kube_system(&key);
        }
        all
    }

    /// The backups that have a CA of the reachable hosts, the newest first.
    pub fn find(&self) -> Vec<Listed> {
        let ca = self.observed.ca_keys();
        self.with_ca(&if ca.is_empty() { self.remembered_ca().unwrap_or_default() } else { ca })
    }

    /// Like [`Self::find`], without the backups from the test of a restore, or from a cluster that shares a CA with this one.
    pub fn of_own_masters(&self) -> Vec<Listed> {
        let mut all = self.find();
        all.retain(|listed| {
            listed.summary.cluster == self.cluster.name || self.has_listed_master(listed) != Some(false)
        });
        all
    }

    /// If no host has a CA, the name identifies the cluster, or else the addresses of its masters do.
    fn remembered_ca(&self) -> Option<BTreeSet<String>> {
        if let Some(named) = backups::list(self.dir).into_iter().next() {
            return Some(named.summary.ca);
        }
        let mut all = self.under_any_name();
        all.retain(|listed| {
            !listed.summary.cluster.starts_with("practice-") && self.has_listed_master(listed) == Some(true)
        });
        let ca = &all.first()?.summary.ca;
        // Clusters in separate networks can use the same addresses.
        all.iter().all(|listed| !listed.summary.ca.is_disjoint(ca)).then(|| ca.clone())
    }

    /// Whether the cluster file has one of the masters in a backup. `None` if they are unknown.
    pub fn has_listed_master(&self, listed: &Listed) -> Option<bool> {
        let masters: BTreeSet<IpAddr> = match &listed.summary.lineage {
            Some(lineage) => lineage.masters.clone(),
            None => match Backup::open(&listed.path, self.identity) {
                Ok(backup) => backup.masters.iter().map(|master| master.address).collect(),
                Err(_) => [listed.summary.cluster.parse().ok()?].into(),
            },
        };
        Some(self.cluster.masters.all().any(|node| masters.contains(&node.address)))
    }

    fn under_any_name(&self) -> Vec<Listed> {
        let entries = self.dir.parent().into_iter().flat_map(std::fs::read_dir).flatten().flatten();
        let mut all: Vec<_> = entries.flat_map(|entry| backups::list(&entry.path())).collect();
        let mut seen = BTreeSet::new();
        all.retain(|listed| seen.insert(listed.path.clone()));
        all.sort_by_key(|listed| {
            Reverse((listed.summary.lineage.as_ref().map(|lineage| lineage.sequence), listed.summary.taken))
        });
        all
    }
}

/// Reads the history of a running etcd.
pub struct LiveReader<'a> {
    pub cluster: &'a Cluster,
    pub observed: &'a Observed,
    pub remote: &'a Reader,
    pub etcd: &'a EtcdLook,
}

impl LiveReader<'_> {
    /// Reads from the member on `host`.
    pub async fn read(&self, members: &Membership, host: &HostName) -> Live {
        let statuses = members.members.iter().flat_map(|member| &member.status);
        let revision = statuses.map(|status| status.revision).max().unwrap_or(0);
        let history = History::new(self.kube_system(host).await, Some(members.cluster_id));
        let point = Point { history, revision, time: jiff::Timestamp::now() };
        let record = self.observed.last_restore.as_ref().map(|last| &last.record);
        let mut findings = self.observed.findings.iter().flat_map(Finding::with_causes);
        Live {
            restored: record.filter(|record| record.has_led_to(&point)).map(|record| record.revision),
            hashes_differ: findings.any(|finding| finding.code == Code::EtcdHashesDiffer),
            point,
        }
    }

    async fn kube_system(&self, host: &HostName) -> KubeSystem {
        match self.etcd.own_value(host, &kube_system_key(self.observed)).await {
            Ok(None) => KubeSystem::Absent,
            stored => match stored.ok().flatten().as_deref().and_then(kube_system_in) {
                Some(found) => found,
                None => Box::pin(self.ask_api()).await.unwrap_or_default(),
            },
        }
    }

    /// Only an apiserver can read a namespace that is encrypted at rest.
    async fn ask_api(&self) -> Option<KubeSystem> {
        for master in self.cluster.masters.keep.iter().filter(|node| self.observed.host(&node.name).is_some()) {
            if let Ok(api) = KubeLook::open(self.remote, &api_at(self.cluster, master)).await
                && let Ok(namespace) = api.get("/api/v1/namespaces/kube-system").await
            {
                return kube_system_of_json(&namespace);
            }
        }
        None
    }
}

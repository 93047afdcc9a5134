//! Checks that etcd's data is intact, and that it belongs to this cluster's history.

use futures::future::join_all;

use super::{
    Checked, Code, Finding, HostSeen, Observed, Remedy, Severity,
    history::{LiveReader, kube_system_key},
    outage::{Outage, State},
    restore::{find_damage, find_short_log, read_origin},
};
use crate::{
    backups::KubeSystem,
    cluster::{Cluster, HostName, Installed, Node, Role},
    remote::{Program, Reader},
};

/// Why etcd cannot start with its data. Each variant holds the evidence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DataDamage {
    Database(String),
    /// The write-ahead log is damaged, missing or does not fit the database, from which a restore is still possible.
    Log(String),
}

impl DataDamage {
    pub fn evidence(&self) -> &str {
        let (Self::Database(evidence) | Self::Log(evidence)) = self;
        evidence
    }
}

/// What etcd logs before it exits because of damaged pages, which the scan of a large database can miss.
const FATAL_IN_DATABASE: &str = "failed to get all reachable pages";
/// What etcd logs before it exits because of its other data, in lower case. The database file does not show these faults.
const FATAL_IN_LOG: [&str; 13] = [
    "failed to update; member unknown",
    "snapshot file doesn't exist",
    "crc mismatch",
    "wal: file not found",
    "wal: snapshot not found",
    "wal: max entry size",
    "wal: slice bounds",
    "failed to read wal",
    "read wal error",
    "failed to find database snapshot file",
    "failed to recover v3 backend",
    "raft log corrupted",
    "has already been bootstrapped",
];
/// The seconds for which a new cluster beside the data of an older one is taken for an accident.
const YOUNG: i64 = 24 * 3600;
/// The number of databases on a host that are compared with the live data.
const COMPARED: usize = 5;

impl Observed {
    /// Whether the check has found that the etcd member of a host has lost its data, or cannot start with it.
    pub fn has_unusable_data(&self, host: &HostName) -> bool {
        self.all_findings().any(|one| one.is_about_unusable_data() && one.host.as_ref() == Some(host))
    }
}

impl Finding {
    pub fn is_about_unusable_data(&self) -> bool {
        matches!(self.code, Code::EtcdDataMissing | Code::EtcdDataDamaged)
    }
}

/// Reads the data of each member that does not respond. The database of a running one changes while it is read, so only its
/// write-ahead log is judged; hashes compare those databases.
pub(super) async fn add_damage(observed: &mut Observed, cluster: &Cluster, remote: &Reader) {
    let responds = |node: &Node| observed.member(cluster, node).is_some_and(|member| member.status.is_ok());
    let silent: Vec<_> = cluster.hosts().map(|node| !responds(node) && observed.nodes.is_err()).collect();
    let hosts = cluster.hosts().zip(&mut observed.hosts).zip(silent);
    let members = hosts.filter(|((node, _), _)| matches!(node.role, Role::Existing | Role::Etcd));
    let reads = members.filter_map(|((node, host), is_silent)| Some((node, host.seen.as_mut().ok()?, is_silent)));
    join_all(reads.map(|(node, seen, is_silent)| async move {
        seen.data_damage = Box::pin(damage_on(remote, &node.name, seen, is_silent)).await;
    }))
    .await;
}

async fn damage_on(remote: &Reader, host: &HostName, seen: &HostSeen, is_silent: bool) -> Option<DataDamage> {
    let outage = seen.outages.iter().find(|outage| outage.is(Program::Etcd));
    let etcd = seen.etcd.as_ref().filter(|etcd| etcd.data_entries > Some(0) && (is_silent || outage.is_some()))?;
    let member = etcd.layout.data.join("member");
    let wal = etcd.layout.wal.clone().unwrap_or_else(|| member.join("wal"));
    if let Some(outage) = outage {
        if let Some(why) = Box::pin(find_damage(remote, host, &member)).await {
            return Some(DataDamage::Database(format!("member/snap/db: {why}")));
        }
        if etcd.stored.is_none()
            && !seen.components.runs(Program::Etcd)
            && remote.on(host).names(&wal).await.ok()?.is_empty()
        {
            return Some(DataDamage::Log(tr!("{data} is empty or missing", data = wal.display())));
        }
        if let Some(damage) = damage_in_last_words(outage) {
            return Some(damage);
        }
    }
    Box::pin(find_short_log(remote, host, &member, &wal)).await.map(DataDamage::Log)
}

fn damage_in_last_words(outage: &Outage) -> Option<DataDamage> {
    let line = outage.line.as_ref().filter(|_| outage.state != State::NotReady)?;
    let text = line.text.to_lowercase();
    if text.contains(FATAL_IN_DATABASE) {
        return Some(DataDamage::Database(line.text.clone()));
    }
    FATAL_IN_LOG.iter().any(|words| text.contains(words)).then(|| DataDamage::Log(line.text.clone()))
}

/// Adds a blocker if etcd has formed a new, empty cluster after its data was lost.
pub(super) async fn check_history(checked: &mut Checked, remote: &Reader) {
    let Some(mut finding) = started_empty(checked, remote).await else { return };
    let findings = &mut std::sync::Arc::make_mut(&mut checked.observed).findings;
    let follows = |other: &mut Finding| {
        let area = other.code.word().split('.').next().unwrap_or_default();
        other.severity > Severity::Info && ["api", "node", "kubeadm", "scheduler", "controller-manager"].contains(&area)
    };
    findings.extract_if(.., follows).for_each(|effect| finding.explain(effect));
    findings.insert(0, finding);
}

async fn started_empty(checked: &Checked, remote: &Reader) -> Option<Finding> {
    let Checked { cluster, observed, etcd } = checked;
    let etcd = etcd.as_ref()?;
    let members = observed.etcd.as_ref().ok()?;
    let host = members.members.iter().filter(|one| one.in_quorum()).find_map(|one| one.host.as_ref())?;
    let lacks_nodes =
        !observed.nodes.as_ref().is_ok_and(|seen| seen.nodes.iter().any(super::NodeSeen::is_control_plane));
    let has_kubernetes = observed.hosts.iter().flat_map(|host| &host.seen).any(|seen| seen.kube.is_some());
    let now = jiff::Timestamp::now().as_second() + observed.median_clock_offset();
    let has_old_node = observed.nodes.iter().flat_map(|seen| &seen.nodes).any(|node| node.created < Some(now - YOUNG));
    if !has_kubernetes || !lacks_nodes || has_old_node {
        return None;
    }
    let live = LiveReader { cluster, observed, remote, etcd }.read(members, host).await;
    let created = live.point.history.created().unwrap_or(now);
    if live.restored.is_some() || live.point.history.kube_system == KubeSystem::Unknown || now - created > YOUNG {
        return None;
    }
    let searches = cluster.members().map(|node| older_data(checked, remote, node, created));
    let older = join_all(searches).await.into_iter().flatten().next();
    let key = kube_system_key(observed).replace("namespaces/kube-system", "configmaps/kube-system/kubeadm-config");
    let what = match older {
        Some(place) => tr!("etcd has started empty; the earlier data is in {place}", place),
        None if cluster.installed() == Installed::Kubeadm
            && live.point.history.created().is_some()
            && etcd.own_value(host, &key).await.ok()?.is_none() =>
        {
            tr!("etcd has started empty: it lacks the objects that kubeadm created")
        }
        None => return None,
    };
    let why = trs!("All objects are gone from the API, and kubelets stop the pods that it no longer lists.");
    let fix = tr!(
        "Run `banister restore {target}`. If you wanted a new cluster, move the earlier data off the masters.",
        target = cluster.argument()
    );
    Some(Finding {
        code: Code::EtcdStartedEmpty,
        remedy: Some(Remedy::Restore),
        ..Finding::block(None, what, why, fix)
    })
}

/// A data directory or snapshot with one of this cluster's CAs, whose `kube-system` was created `before` that time.
async fn older_data(checked: &Checked, remote: &Reader, node: &Node, before: i64) -> Option<String> {
    let Checked { cluster, observed, .. } = checked;
    observed.host(&node.name)?;
    let data = &cluster.layout(node).etcd.data;
    let found = remote.on(&node.name).databases(data, &cluster.backup_dir, Vec::new()).await.ok()?;
    let files = observed.hosts.iter().flat_map(|host| &host.seen).flat_map(HostSeen::all_certificates);
    let cas: Vec<_> = files.flat_map(super::CertOnDisk::cas).map(|ca| &ca.key_fingerprint).collect();
    for file in found.files.iter().take(COMPARED) {
        let Ok(origin) = read_origin(remote, &node.name, &file.path, &kube_system_key(observed)).await else {
            continue;
        };
        let is_older = matches!(origin.kube_system, KubeSystem::Present { created, .. } if created < before);
        if is_older && origin.ca.iter().any(|ca| cas.contains(&ca)) {
            return Some(format!("{}:{}", node.name, file.path.to_string_lossy().trim_end_matches("/snap/db")));
        }
    }
    None
}

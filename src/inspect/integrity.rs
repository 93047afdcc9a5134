//! Checks that etcd's data is intact, and that it belongs to this cluster's history.

use futures::future::join_all;

use super::{
    Checked, Code, Finding, HostSeen, Observed, Remedy, Severity,
    history::{LiveReader, kube_system_key},
    restore::{find_damage, read_origin},
};
use crate::{
    backups::KubeSystem,
    cluster::{Cluster, HostName, Installed, Node, Role},
    remote::{Program, Reader},
};

/// What etcd logs before it exits because of its data, in lower case. The database file does not show these faults.
const FATAL: [&str; 14] = [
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
    "failed to get all reachable pages",
    "has already been bootstrapped",
];
/// The seconds for which a new cluster beside the data of an older one is taken for an accident.
const YOUNG: i64 = 24 * 3600;
/// The number of databases on a host that are compared with the live data.
const COMPARED: usize = 5;

/// Reads the database of each member that is down. That of a running member changes while it is read; hashes compare those.
pub(super) async fn add_damage(observed: &mut Observed, cluster: &Cluster, remote: &Reader) {
    let hosts =
        cluster.hosts().zip(&mut observed.hosts).filter(|(node, _)| matches!(node.role, Role::Existing | Role::Etcd));
    let reads = hosts.filter_map(|(node, host)| Some((node, host.seen.as_mut().ok()?)));
    join_all(reads.map(|(node, seen)| async move { seen.data_damage = damage_on(remote, &node.name, seen).await }))
        .await;
}

async fn damage_on(remote: &Reader, host: &HostName, seen: &HostSeen) -> Option<String> {
    let outage = seen.outages.iter().find(|outage| outage.is(Program::Etcd))?;
    let etcd = seen.etcd.as_ref().filter(|etcd| etcd.data_entries > Some(0))?;
    if let Some(why) = Box::pin(find_damage(remote, host, &etcd.layout.data.join("member"))).await {
        return Some(format!("member/snap/db: {why}"));
    }
    let wal = etcd.layout.wal.clone().unwrap_or_else(|| etcd.layout.data.join("member/wal"));
    if etcd.stored.is_none()
        && !seen.components.runs(Program::Etcd)
        && remote.on(host).names(&wal).await.ok()?.is_empty()
    {
        return Some(tr!("{data} is empty or missing", data = wal.display()));
    }
    let line = outage.line.as_ref().filter(|_| outage.state != super::outage::State::NotReady)?;
    let text = line.text.to_lowercase();
    FATAL.iter().any(|words| text.contains(words)).then(|| line.text.clone())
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

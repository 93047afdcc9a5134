//! What blocks the removal of a master that still answers. Its steps come last, so the preflight check says it first.

use std::{collections::BTreeSet, path::PathBuf};

use super::{Code, Finding, Observed};
use crate::{
    cluster::{Cluster, EtcdRuns, HostName, Node},
    remote::{FileKind, Reader, RemoteError},
};

/// Keys in the certificate directory that cannot be made again.
const KEYS: [&str; 4] = ["ca.key", "front-proxy-ca.key", "etcd/ca.key", "sa.key"];

/// The steps check all of it again, and report what cannot be read now.
pub(super) async fn check(cluster: &Cluster, remote: &Reader, observed: &Observed) -> Vec<Finding> {
    let members: Vec<_> = cluster.removed_hosts().filter(|old| observed.is_part(cluster, old)).collect();
    let mut findings = Vec::new();
    if cluster.restart_etcd && cluster.etcd_runs() == EtcdRuns::StaticPod && !members.is_empty() {
        findings.extend(check_restart(cluster, None));
    }
    for host in members {
        if observed.host(&host.name).is_some() {
            findings.extend(check_keys(cluster, remote, observed, host).await.unwrap_or_default());
        }
    }
    findings
}

/// The keys on a master that sign for the whole cluster.
pub fn key_paths(cluster: &Cluster, observed: &Observed, node: &Node) -> Vec<PathBuf> {
    let layout = cluster.layout(node);
    let found =
        cluster.masters.all().filter_map(|node| observed.host(&node.name)).flat_map(|seen| seen.ca_keys.clone());
    let usual = KEYS.iter().map(|name| layout.kube.pki.join(name)).chain([layout.etcd.ca_key()]);
    usual.chain(found).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Blocks for each key that only this master has.
pub async fn check_keys(
    cluster: &Cluster,
    remote: &Reader,
    observed: &Observed,
    node: &Node,
) -> Result<Vec<Finding>, RemoteError> {
    let mut only_here = remote.on(&node.name).stat_all(key_paths(cluster, observed, node)).await?;
    only_here.retain(|key| key.kind == FileKind::File);
    let staying: Vec<_> = cluster
        .masters
        .keep
        .iter()
        .chain(&cluster.etcd_hosts.keep)
        .filter(|master| observed.host(&master.name).is_some())
        .collect();
    // Other findings say that none stays, or that none answers.
    if staying.is_empty() {
        return Ok(Vec::new());
    }
    for master in staying {
        let there = remote.on(&master.name).stat_all(key_paths(cluster, observed, master)).await?;
        only_here.retain(|key| there.iter().all(|other| other.sha256 != key.sha256));
    }
    let finding = |path: &PathBuf| {
        let finding = Finding::block(
            Some(&node.name),
            tr!("no remaining master has the same {path}", path = path.display()),
            trs!("removing this master deletes the key, which may be the only copy"),
            trs!("check that this host belongs to the cluster, copy the key to a remaining master, then run again"),
        );
        Finding { code: Code::MasterOnlyKey, ..finding }
    };
    Ok(only_here.iter().map(|key| finding(&key.path)).collect())
}

/// Blocks if the masters that stay are too few for `restart_etcd`.
pub fn check_restart(cluster: &Cluster, host: Option<&HostName>) -> Option<Finding> {
    let finding = Finding::block(
        host,
        trs!("restarting etcd requires at least three masters"),
        trs!("with fewer masters, etcd loses quorum during the restart"),
        trs!("remove `restart_etcd` from the cluster file, or add a master"),
    );
    (cluster.etcd().target().count() < 3).then_some(Finding { code: Code::EtcdTooFew, ..finding })
}

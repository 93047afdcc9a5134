//! Compares the cluster file with the live cluster, then reads all hosts.

use std::{cmp::Reverse, collections::BTreeSet, sync::Arc};

use futures::{
    StreamExt as _,
    future::{join_all, join4},
    stream,
};

use super::{
    Finding, Observed,
    collect::{preflight, usual_looks},
    discover::read_layout,
    entries,
    owner::{member_of, owner},
};
use crate::{
    cluster::{Cluster, EtcdLayout, EtcdPair, HostName, KubeLayout, Node, backup_name},
    pki::CertInfo,
    remote::{
        Io, Look, Reader,
        etcd::{EtcdAccess, EtcdLook, Membership, client_of},
        script::unit,
    },
};

/// Result of the preflight check.
#[derive(Clone)]
pub struct Checked {
    /// The cluster file, with the masters that the cluster does not have yet as new ones.
    pub cluster: Arc<Cluster>,
    pub observed: Arc<Observed>,
    /// `None` if no existing master has a usable etcd client certificate.
    pub etcd: Option<EtcdLook>,
}

/// Reads all hosts and etcd in parallel, and changes nothing. Never fails: a host that cannot be read is a finding.
pub async fn check(file: &Cluster, remote: &Reader) -> Checked {
    check_with(file, remote, &|_| ()).await
}

/// Like [`check`], and calls `progress` for each host that was read.
pub async fn check_with(file: &Cluster, remote: &Reader, progress: &(dyn Fn(&HostName) + Sync)) -> Checked {
    let (replaced, others): (Vec<_>, Vec<_>) =
        file.masters.remove.iter().partition(|old| file.takes_address(old).is_some());
    let once = &remote.cached_without(replaced.into_iter().map(entries::gone).collect());
    // The wait for a dead host runs beside all the rest.
    let early = join_all(others.iter().map(|node| once.prepare(&node.name, usual_looks(file, node))));
    tokio::join!(early, Box::pin(compare(file, remote, once, progress))).1
}

async fn compare(file: &Cluster, remote: &Reader, once: &Reader, progress: &(dyn Fn(&HostName) + Sync)) -> Checked {
    prepare(file, once).await;
    let (mut identity, mut members) = members(file, once).await;
    let mut file = file.clone();
    // No client certificate where the file says: how the components run tells the paths.
    if identity.is_none()
        && let Some((etcd, kube)) = layout(&file, once).await
    {
        file = Cluster { etcd, kube, ..file };
        prepare(&file, once).await;
        (identity, members) = self::members(&file, once).await;
    }
    let mut remarks = Vec::new();
    for old in file.masters.remove.clone() {
        let Some(new) = file.takes_address(&old) else { continue };
        // Unless an empty machine has the address, the member there can be the new one, which must stay.
        let part = part(&file, once, new).await;
        if !part.is_empty {
            remarks.extend(part.reached.then(|| entries::in_use(&old, new)));
            file.masters.remove.retain(|node| *node != old);
        }
    }
    remarks.extend(drop_unconfirmed(&mut file, once, members.as_ref().ok()).await);
    let unlisted = entries::unlisted(&file, once, members.as_ref().ok()).await;
    if !unlisted.is_empty() {
        for node in unlisted {
            remote.add_host(&node);
            remarks.push(entries::stays(&node));
            file.masters.keep.push(node);
        }
        (identity, members) = self::members(&file, once).await;
    }
    let cluster = Arc::new(with_roles(file, once, members.as_ref().ok()).await);
    let unfinished = cluster.masters.keep.iter().filter(|node| cluster.unfinished.contains(&node.name));
    remarks.extend(unfinished.map(entries::unfinished));
    let mut etcd = None;
    let members = async {
        let Some(access) = identity else { return members };
        let (access, members) = final_members(&cluster, remote, once, access, members).await;
        etcd = Some(EtcdLook::new(remote, access));
        members
    };
    let mut observed = Box::pin(preflight(&cluster, once, members, progress)).await;
    observed.findings.splice(0..0, remarks);
    observed.findings.sort_by_key(|finding| Reverse(finding.severity));
    Checked { cluster, observed: Arc::new(observed), etcd }
}

/// The access for the steps, and the member list with it. The `first` list counts hosts that are not part of the cluster yet,
/// and has not asked the removed masters on their own hosts.
async fn final_members(
    cluster: &Cluster,
    remote: &Reader,
    once: &Reader,
    mut access: EtcdAccess,
    first: Result<Membership, String>,
) -> (EtcdAccess, Result<Membership, String>) {
    let dead = |members: &Result<Membership, String>, hosts: &[&Node]| -> Vec<u64> {
        let own = members.iter().flat_map(|seen| hosts.iter().filter_map(|host| member_of(cluster, seen, host)));
        own.filter(|member| member.status.is_err()).map(|member| member.id).collect()
    };
    let removed: Vec<_> = cluster.masters.remove.iter().collect();
    // The preparation waits for the login that has already begun.
    join_all(removed.iter().map(|node| once.prepare(&node.name, usual_looks(cluster, node)))).await;
    let parts = join_all(removed.iter().map(|node| part(cluster, once, node))).await;
    let is_reached = |node: &&Node| parts.iter().any(|part| part.reached && part.name == node.name);
    let (reached, silent): (Vec<_>, Vec<_>) = removed.iter().copied().partition(is_reached);
    access.existing = cluster.members().map(|node| node.name.clone()).collect();
    access.dead = dead(&first, &silent);
    for node in reached.iter().filter(|_| cluster.etcd_hosts.is_empty()) {
        access.addresses.insert(node.name.clone(), node.address);
        access.leaving.push(node.name.clone());
    }
    let members = if first.is_ok() && !(cluster.masters.add.is_empty() && reached.is_empty()) {
        EtcdLook::new(remote, access.clone()).look().await.map_err(|e| e.to_string())
    } else {
        first
    };
    access.dead = dead(&members, &removed);
    (access, members)
}

/// Takes the unconfirmed masters out of the cluster, unless etcd lists them or their hosts have its data and its CA.
async fn drop_unconfirmed(file: &mut Cluster, remote: &Reader, members: Option<&Membership>) -> Vec<Finding> {
    let ca = async |node: &Node| {
        let out = remote.ok(&node.name, &Look::ReadFile { path: file.kube.ca() }).await.ok()?;
        Some(CertInfo::from_pem(&out.stdout).ok()?.key_fingerprint)
    };
    let (unconfirmed, known): (Vec<_>, Vec<_>) =
        file.masters.keep.iter().partition(|node| file.unconfirmed.contains(&node.name));
    let mut dropped = Vec::new();
    for node in unconfirmed {
        if members.is_some_and(|seen| member_of(file, seen, node).is_some()) {
            continue;
        }
        let part = part(file, remote, node).await;
        let is_master = part.reached && if file.etcd_hosts.is_empty() { part.etcd_data } else { !part.is_empty };
        let (theirs, ours) = tokio::join!(ca(node), join_all(known.iter().map(|node| ca(node))));
        if !(is_master && theirs.is_some() && ours.contains(&theirs)) {
            dropped.push(node.clone());
        }
    }
    file.masters.keep.retain(|node| !dropped.contains(node));
    dropped.iter().map(entries::unconfirmed).collect()
}

/// Reads what is needed from each master in any case.
async fn prepare(file: &Cluster, remote: &Reader) {
    join_all(file.masters.target().map(|node| remote.prepare(&node.name, usual_looks(file, node)))).await;
}

/// Layouts of the first master on which the control plane runs.
async fn layout(file: &Cluster, remote: &Reader) -> Option<(EtcdLayout, KubeLayout)> {
    let found = join_all(file.masters.target().map(|node| read_layout(remote, &node.name))).await;
    found.into_iter().find_map(|layout| layout.ok().flatten())
}

/// Reads the member list with the client certificates of the masters in turn. A host can still run the etcd of another
/// cluster, so the list with most of these masters counts. Also returns the access with it, or else with any valid
/// certificate.
async fn members(file: &Cluster, remote: &Reader) -> (Option<EtcdAccess>, Result<Membership, String>) {
    let masters: Vec<&Node> = file.masters.target().collect();
    let members: Vec<&Node> = file.members().collect();
    let clients: Vec<_> =
        masters.iter().map(|m| async move { (m, client_of(file, remote, m, EtcdPair::Client).await) }).collect();
    let mut clients = stream::iter(clients).buffered(masters.len().max(1));
    let mut first = None;
    let mut reasons = Vec::new();
    let mut best: Option<(usize, EtcdAccess, Membership)> = None;
    while let Some((master, client)) = clients.next().await {
        let Some(tls) = client.map_err(|e| reasons.push(e.to_string())).ok() else { continue };
        let access = EtcdAccess {
            tls,
            client_port: file.etcd.client_port,
            existing: members.iter().map(|m| m.name.clone()).collect(),
            addresses: members.iter().map(|m| (m.name.clone(), m.address)).collect(),
            from: (!file.etcd_hosts.is_empty()).then(|| master.name.clone()),
            dead: Vec::new(),
            leaving: Vec::new(),
        };
        match EtcdLook::new(remote, access.clone()).look().await {
            Ok(seen) => {
                let known = seen.members.iter().filter(|m| owner(file, m).is_some()).count();
                if best.as_ref().is_none_or(|(most, ..)| known > *most) {
                    best = Some((known, access.clone(), seen));
                }
                if known > members.len() / 2 {
                    break;
                }
            }
            Err(e) => reasons.push(e.to_string()),
        }
        first = first.or(Some(access));
    }
    reasons.dedup();
    match best {
        Some((_, access, seen)) => (Some(access), Ok(seen)),
        None => (first, Err(reasons.join("; "))),
    }
}

/// State of a master that tells whether it is part of the cluster.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Part {
    name: HostName,
    reached: bool,
    /// Entries of the backup directory.
    backups: Vec<String>,
    /// Whether it has the apiserver's manifest, or kubelet starts at boot. `true` if that is unknown.
    kubernetes: bool,
    /// Whether it is known to have both. Its processes do not tell, because expired certificates can stop them.
    is_started: bool,
    etcd_data: bool,
    /// Whether it is known to have neither data of etcd nor the manifest of an apiserver.
    is_empty: bool,
}

/// Tells the existing masters from the new ones. Existing are the voters of etcd, or without a member list the masters with
/// etcd's data. In doubt, a master counts as existing, because the steps for new masters replace files. But one that a
/// procedure is still adding, by banister or by hand, stays new until its control plane is started.
async fn with_roles(file: Cluster, remote: &Reader, members: Option<&Membership>) -> Cluster {
    let parts = join_all(file.masters.target().map(|node| part(&file, remote, node))).await;
    let backups: BTreeSet<String> = parts.iter().flat_map(|p| &p.backups).cloned().collect();
    let adding = |host: &HostName| backup_name::is_adding(&backups, host, &file);
    let any_kubernetes = parts.iter().any(|p| p.reached && p.kubernetes);
    // A member whose host has another address in the cluster file.
    let misplaced = members.is_some_and(|seen| seen.members.iter().any(|m| m.started() && owner(&file, m).is_none()));
    let is_part = |(node, p): &(&Node, &Part)| {
        let votes = |seen| member_of(&file, seen, node).is_some_and(|m| m.started() && !m.learner);
        let member = members.map_or(!p.reached || p.etcd_data, votes);
        let member = member || (misplaced && p.etcd_data && p.kubernetes) || !file.etcd_hosts.is_empty();
        member && (p.is_started || !adding(&p.name)) && (p.kubernetes || !any_kubernetes)
    };
    let existing: Vec<_> = file.masters.target().zip(&parts).filter(is_part).map(|(_, p)| &p.name).collect();
    let mut unfinished: Vec<_> = existing.iter().copied().filter(|host| adding(host)).cloned().collect();
    // The remaining steps compare them with a master from before.
    if unfinished.len() == existing.len() {
        unfinished.clear();
    }
    Cluster { unfinished, ..file.adding(|node| !existing.contains(&&node.name)) }
}

async fn part(file: &Cluster, remote: &Reader, node: &Node) -> Part {
    let names = async |dir| {
        let out = remote.run(&node.name, &Look::ListDir { dir }, Io::default()).await.ok()?;
        Some(out.text().lines().map(str::to_owned).collect::<Vec<_>>())
    };
    let kubelet = Look::UnitState { unit: file.kube.kubelet_unit() };
    let (backups, manifests, data, kubelet) = join4(
        names(file.backup_dir.clone()),
        names(file.kube.manifests.clone()),
        names(file.etcd.data.clone()),
        remote.run(&node.name, &kubelet, Io::default()),
    )
    .await;
    let starts = kubelet.is_ok_and(|out| unit::parse(&out.text()).enabled == "enabled");
    let is_listed = manifests.is_some();
    let apiserver = manifests.is_none_or(|all| all.iter().any(|n| n.contains("apiserver")));
    let etcd_data = data.map(|all| all.iter().any(|n| n == "member"));
    Part {
        name: node.name.clone(),
        reached: backups.is_some(),
        backups: backups.unwrap_or_default(),
        kubernetes: starts || apiserver,
        is_started: starts && apiserver && is_listed,
        etcd_data: etcd_data == Some(true),
        is_empty: !apiserver && etcd_data == Some(false),
    }
}

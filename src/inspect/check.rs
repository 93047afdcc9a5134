//! Compares the cluster file with the live cluster, then reads all hosts.

use std::{collections::BTreeSet, sync::Arc};

use futures::{
    StreamExt as _,
    future::{join_all, join4},
    stream,
};

use super::{
    Observed,
    collect::{preflight, usual_looks},
    discover::read_layout,
    entries,
    findings::owner,
    parse,
};
use crate::{
    cluster::{Cluster, EtcdLayout, EtcdPair, HostName, KubeLayout, Node, Role, stamp},
    remote::{
        Io, Look, Looking,
        etcd::{EtcdAccess, EtcdLook, Member, Membership, client_of},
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
pub async fn check(file: &Cluster, remote: &Looking) -> Checked {
    check_with(file, remote, &|_| ()).await
}

/// Like [`check`], and calls `progress` for each host that was read.
pub async fn check_with(file: &Cluster, remote: &Looking, progress: &(dyn Fn(&HostName) + Sync)) -> Checked {
    let (replaced, others): (Vec<_>, Vec<_>) =
        file.masters.remove.iter().partition(|old| file.takes_address(old).is_some());
    let once = &remote.once_without(replaced.into_iter().map(entries::gone).collect());
    // The wait for a dead host runs beside all the rest.
    let early = join_all(others.iter().map(|node| once.prepare(&node.name, usual_looks(file, node))));
    tokio::join!(early, Box::pin(compare(file, remote, once, progress))).1
}

async fn compare(file: &Cluster, remote: &Looking, once: &Looking, progress: &(dyn Fn(&HostName) + Sync)) -> Checked {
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
    let unlisted = entries::unlisted(&file, once, members.as_ref().ok()).await;
    if !unlisted.is_empty() {
        for node in unlisted {
            remote.add_host(&node);
            remarks.push(entries::stays(&node));
            file.masters.keep.push(node);
        }
        (identity, members) = self::members(&file, once).await;
    }
    let file = &file;
    let existing = existing(file, once, members.as_ref().ok()).await;
    let cluster = Arc::new(file.clone().adding(|node| !existing.contains(&node.name)));
    let etcd = identity.map(|tls| {
        let existing = cluster.members().map(|m| m.name.clone()).collect();
        let all = members.iter().flat_map(|seen| &seen.members);
        let leaving = all.filter(|member| owner(&cluster, member).is_some_and(|node| node.role == Role::Removed));
        let dead = leaving.filter(|member| member.status.is_err()).map(|member| member.id).collect();
        EtcdLook::new(remote, EtcdAccess { existing, dead, ..tls })
    });
    let members = async {
        match (&etcd, members) {
            // The first list also counts hosts that are not part of the cluster yet.
            (Some(etcd), Ok(_)) if !cluster.masters.add.is_empty() => etcd.look().await.map_err(|e| e.to_string()),
            (_, members) => members,
        }
    };
    let mut observed = Box::pin(preflight(&cluster, once, members, progress)).await;
    let after_blockers = observed.blocking().len();
    observed.findings.splice(after_blockers..after_blockers, remarks);
    Checked { cluster, observed: Arc::new(observed), etcd }
}

/// Reads what is needed from each master in any case.
async fn prepare(file: &Cluster, remote: &Looking) {
    join_all(file.masters.target().map(|node| remote.prepare(&node.name, usual_looks(file, node)))).await;
}

/// Layouts of the first master on which the control plane runs.
async fn layout(file: &Cluster, remote: &Looking) -> Option<(EtcdLayout, KubeLayout)> {
    let found = join_all(file.masters.target().map(|node| read_layout(remote, &node.name))).await;
    found.into_iter().find_map(|layout| layout.ok().flatten())
}

/// Reads the member list with the client certificates of the masters in turn. A host can still run the etcd of another
/// cluster, so the list with most of these masters counts. Also returns the access with it, or else with any valid
/// certificate.
async fn members(file: &Cluster, remote: &Looking) -> (Option<EtcdAccess>, Result<Membership, String>) {
    let masters: Vec<&Node> = file.masters.target().collect();
    let members: Vec<&Node> = file.members().collect();
    let clients: Vec<_> =
        masters.iter().map(|m| async move { (m, client_of(file, remote, m, EtcdPair::Client).await) }).collect();
    let mut clients = stream::iter(clients).buffered(masters.len().max(1));
    let (mut first, mut reasons) = (None, Vec::new());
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
    etcd_data: bool,
    /// Whether it is known to have neither data of etcd nor the manifest of an apiserver.
    is_empty: bool,
}

/// The masters that are part of the cluster: voters of etcd, but not those that a procedure is still adding, by banister
/// or by hand. In doubt, a master counts as existing, because the steps for new masters replace files. Without a member
/// list, these are the masters with etcd's data.
async fn existing(file: &Cluster, remote: &Looking, members: Option<&Membership>) -> BTreeSet<HostName> {
    let parts = join_all(file.masters.target().map(|node| part(file, remote, node))).await;
    let backups: BTreeSet<String> = parts.iter().flat_map(|p| &p.backups).cloned().collect();
    let adding =
        |host: &HostName| stamp::latest(&backups, host).is_some_and(|(s, done)| s.procedure == stamp::ADD && !done);
    let any_kubernetes = parts.iter().any(|p| p.reached && p.kubernetes);
    // A member whose host has another address in the cluster file.
    let misplaced = members.is_some_and(|seen| seen.members.iter().any(|m| m.started() && owner(file, m).is_none()));
    let is_part = |p: &&Part| {
        let votes = |m: &Member| m.started() && !m.learner && owner(file, m).is_some_and(|n| n.name == p.name);
        let member = members.map_or(!p.reached || p.etcd_data, |seen| seen.members.iter().any(votes));
        let member = member || (misplaced && p.etcd_data && p.kubernetes) || !file.etcd_hosts.is_empty();
        member && !adding(&p.name) && (p.kubernetes || !any_kubernetes)
    };
    parts.iter().filter(is_part).map(|p| p.name.clone()).collect()
}

async fn part(file: &Cluster, remote: &Looking, node: &Node) -> Part {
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
    let starts = kubelet.is_ok_and(|out| parse::unit_state(&out.text()).enabled == "enabled");
    let apiserver = manifests.is_none_or(|all| all.iter().any(|n| n.contains("apiserver")));
    let etcd_data = data.map(|all| all.iter().any(|n| n == "member"));
    Part {
        name: node.name.clone(),
        reached: backups.is_some(),
        backups: backups.unwrap_or_default(),
        kubernetes: starts || apiserver,
        etcd_data: etcd_data == Some(true),
        is_empty: !apiserver && etcd_data == Some(false),
    }
}

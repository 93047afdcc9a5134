//! Sorts the masters by what is left of them. The roles of the preflight check need a member list, which is lost.

use std::{net::IpAddr, sync::Arc};

use futures::future::join_all;

use super::{contents::OldMember, startable::is_half_installed};
use crate::{
    cluster::{Change, Cluster, HostName, Node, Role, SshSettings},
    formats::flags,
    inspect::{CONTROL_PLANE, Checked, Component, Components, HostModel, POD_PROGRAMS, Runs, preflight},
    remote::{
        Reader, RemoteError,
        etcd::{EtcdAccess, EtcdLook, OwnStatus},
        script::processes::Program,
    },
};

/// A master that answers, and has the settings of etcd.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Survivor {
    pub node: Node,
    /// Its role in the preflight check. A restore also keeps masters that are being added or removed.
    pub checked_as: Role,
    pub etcd: Component,
    pub components: Components,
    /// ID of the cluster in its data directory.
    pub stored: Option<u64>,
    /// `None` if its etcd does not answer.
    pub status: Option<OwnStatus>,
}

/// A master or a member that does not answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lost {
    pub name: HostName,
    pub address: Option<IpAddr>,
}

impl Survivor {
    pub fn host(&self) -> &HostName {
        &self.node.name
    }

    pub fn member_name(&self) -> &str {
        self.etcd.flag("name").unwrap_or("default")
    }

    pub fn peer_urls(&self) -> Vec<String> {
        let list = self.etcd.flag("initial-advertise-peer-urls").unwrap_or("http://localhost:2380");
        list.split(',').map(|url| url.trim().to_owned()).collect()
    }

    /// `false` for a master that is half added or half removed.
    pub fn has_apiserver(&self) -> bool {
        self.components.get(Program::Apiserver).is_some()
    }

    pub(super) fn runs_all(&self) -> bool {
        POD_PROGRAMS.into_iter().filter_map(|program| self.components.get(program)).all(Component::is_running)
    }

    pub(super) fn has_leader(&self) -> bool {
        self.status.is_some_and(|status| status.has_leader)
    }

    pub(super) fn is(&self, member: &OldMember) -> bool {
        self.peer_urls().iter().any(|url| member.peer_urls.contains(url))
    }
}

/// Makes the survivors the existing masters of `checked`, and all others removed ones.
pub(super) async fn find_survivors(checked: &mut Checked, remote: &Reader) -> Result<Vec<Survivor>, RemoteError> {
    let once = &remote.cached();
    let mut cluster = (*checked.cluster).clone();
    let reached: Vec<_> =
        checked.cluster.masters.all().filter(|node| checked.observed.host(&node.name).is_some()).collect();
    let models = join_all(reached.iter().map(|node| HostModel::read(&checked.cluster, once, &node.name))).await;
    let mut survivors = Vec::new();
    for (node, model) in reached.into_iter().zip(models) {
        let HostModel { mut components, layout, etcd: Some(etcd) } = model? else { continue };
        let data = once.on(&node.name).etcd_data(&layout.etcd).await?;
        // A retired master can still have its units, but no manifests.
        let can_serve = components
            .get(Program::Apiserver)
            .is_some_and(|one| one.is_running() || matches!(one.runs, Runs::StaticPod(_)));
        if node.role == Role::Removed && data.is_none() && !etcd.is_running() && !can_serve {
            continue;
        }
        if is_half_installed(once, &node.name, &etcd, &components).await? {
            components.forget(&CONTROL_PLANE);
        }
        // That of an etcd host was read with the knowledge that it has no apiserver.
        if checked.observed.hosts.named(&node.name).is_none_or(|host| host.role != Role::Etcd) {
            cluster.layouts.set(&node.name, layout);
        }
        let stored = data.and_then(|data| Some(data.member?.cluster));
        survivors.push(Survivor {
            node: Node { role: Role::Existing, ..node.clone() },
            checked_as: node.role,
            etcd,
            components,
            stored,
            status: None,
        });
    }
    cluster.masters = Change::none(survivors.iter().map(|survivor| survivor.node.clone()).collect());
    cluster.unfinished.clear();
    // Of a new or removed master, the check has read too little.
    if cluster.masters.keep.iter().any(|node| !checked.cluster.masters.keep.contains(node)) {
        let etcd = std::future::ready(checked.observed.etcd.clone());
        let mut observed = Box::pin(preflight(&cluster, once, etcd, &|_| ())).await;
        observed.hosts.extend(checked.observed.hosts.iter().filter(|host| cluster.node(&host.name).is_none()).cloned());
        observed.last_restore.clone_from(&checked.observed.last_restore);
        checked.observed = Arc::new(observed);
    }
    let others = checked.cluster.masters.all().filter(|node| cluster.node(&node.name).is_none());
    cluster.masters.remove = others.map(|node| Node { role: Role::Removed, ..node.clone() }).collect();
    checked.cluster = Arc::new(cluster);
    checked.etcd = checked.etcd.as_ref().map(|etcd| through_first(etcd, remote, &survivors));
    if let Some(etcd) = &checked.etcd {
        let running = survivors.iter_mut().filter(|survivor| survivor.etcd.is_listening());
        join_all(running.map(|one| async { one.status = etcd.own_status(&one.node.name).await.ok() })).await;
    }
    Ok(survivors)
}

/// A client that reaches all survivors, and takes the member list only from the first: the others can have the old one.
pub(super) fn through_first(etcd: &EtcdLook, remote: &Reader, survivors: &[Survivor]) -> EtcdLook {
    let access = EtcdAccess {
        existing: survivors.iter().take(1).map(|first| first.host().clone()).collect(),
        addresses: survivors.iter().map(|one| (one.host().clone(), one.node.address)).collect(),
        leaving: Vec::new(),
        ..etcd.access().clone()
    };
    EtcdLook::new(remote, access)
}

fn address_of(cluster: &Cluster, member: &OldMember) -> Option<IpAddr> {
    let resolve = |name: &str| {
        let is_named = |node: &&Node| {
            cluster.names_of(node).iter().any(|own| own == name) || name.split('.').next() == Some(node.name.plain())
        };
        cluster.masters.all().find(is_named).map(|node| node.address)
    };
    flags::urls_with(&member.peer_urls.join(","), resolve).first().map(|url| url.address)
}

/// The address of a member. The host `via` resolves a DNS name that the cluster file does not know.
pub(super) async fn find_address(
    cluster: &Cluster,
    remote: &Reader,
    via: &HostName,
    member: &OldMember,
) -> Option<IpAddr> {
    if let Some(address) = address_of(cluster, member) {
        return Some(address);
    }
    let url: hyper::Uri = member.peer_urls.first()?.parse().ok()?;
    remote
        .on(via)
        .resolve(url.host().filter(|name| !name.starts_with('-'))?)
        .await
        .ok()?
        .into_iter()
        .find(|address| !address.is_loopback())
}

/// The masters of the cluster `file` that do not answer, and the members that it does not list.
pub(super) async fn find_lost(
    file: &Checked,
    remote: &Reader,
    survivors: &[Survivor],
    members: &[OldMember],
) -> Vec<Lost> {
    let cluster = &file.cluster;
    let answers =
        |address| cluster.masters.all().any(|node| node.address == address && file.observed.host(&node.name).is_some());
    let was_member = |node: &Node| members.iter().any(|member| address_of(cluster, member) == Some(node.address));
    let silent =
        cluster.masters.all().filter(|node| !answers(node.address) && (node.role != Role::Removed || was_member(node)));
    let mut lost: Vec<_> = silent.map(|node| Lost { name: node.name.clone(), address: Some(node.address) }).collect();
    for member in members.iter().filter(|member| survivors.iter().all(|survivor| !survivor.is(member))) {
        let address = find_address(cluster, remote, survivors[0].host(), member).await;
        if cluster.masters.all().all(|node| Some(node.address) != address) {
            let unnamed = || address.map_or_else(|| member.peer_urls.join(","), |address| address.to_string());
            lost.push(Lost {
                name: HostName::new(if member.name.is_empty() { unnamed() } else { member.name.clone() }),
                address,
            });
        }
    }
    lost
}

/// Addresses of the members whose hosts answer, and have no etcd any more.
pub(super) fn find_emptied(checked: &Checked, members: &[OldMember]) -> Vec<IpAddr> {
    let cluster = &checked.cluster;
    let reached = cluster.masters.remove.iter().filter(|node| checked.observed.host(&node.name).is_some());
    reached
        .map(|node| node.address)
        .filter(|address| members.iter().any(|member| address_of(cluster, member) == Some(*address)))
        .collect()
}

/// Adds the lost and departed masters that the cluster file lacks as removed ones, so that they leave all lists.
pub(super) fn add_unlisted(cluster: &mut Cluster, recovery: &super::Recovery) {
    for address in recovery.record.lost.iter().copied().chain(recovery.departed().filter_map(|old| old.address)) {
        if cluster.masters.all().all(|node| node.address != address) {
            let known =
                recovery.lost.iter().find(|lost| lost.address == Some(address) && cluster.node(&lost.name).is_none());
            let name = known.map_or_else(|| HostName::new(address.to_string()), |lost| lost.name.clone());
            cluster.masters.remove.push(Node {
                name,
                address,
                role: Role::Removed,
                comment: None,
                ssh: SshSettings::default(),
            });
        }
    }
}

/// The cluster, including the lost masters that its file omits. An address that another host has taken over is not lost.
pub(super) fn with_lost(checked: &Checked, recovery: &super::Recovery) -> Cluster {
    let mut cluster = (*checked.cluster).clone();
    add_unlisted(&mut cluster, recovery);
    let reached = checked.observed.hosts.iter().flat_map(|host| &host.seen);
    let in_use: Vec<_> = reached.flat_map(|seen| &seen.facts.addresses).collect();
    cluster.masters.remove.retain(|node| {
        let is_lost = recovery.record.lost.contains(&node.address) && !in_use.contains(&&node.address);
        is_lost || checked.cluster.masters.remove.contains(node)
    });
    cluster
}

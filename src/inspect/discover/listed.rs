//! Builds a [`Cluster`] from the hosts of an inventory. The live cluster tells their names and addresses: an inventory can
//! have only those for SSH.

use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
};

use futures::StreamExt as _;

use super::{Discovered, discover, hosts::Names, provisional};
use crate::{
    cluster::{
        Change, Cluster, HostName, Node, Role, SshSettings,
        inventory::{Listed, Remark},
    },
    inspect::side_by_side,
    remote::Reader,
};

/// A cluster that is good enough to log in to these hosts. `None` without hosts.
pub fn for_logins(name: &str, hosts: &[Listed]) -> Option<Cluster> {
    let mut taken = BTreeSet::new();
    let node = |(at, host): (usize, &Listed)| {
        let name = &host.node_name;
        let name = if taken.insert(name.clone()) { HostName::new(name) } else { HostName::new(format!("{name}.{at}")) };
        let address = host.addresses.first().copied().unwrap_or(Ipv4Addr::UNSPECIFIED.into());
        Node { name, address, role: host.role, comment: None, ssh: host.ssh.clone() }
    };
    let mut nodes: Vec<_> = hosts.iter().enumerate().map(node).collect();
    let ssh = SshSettings {
        user: take_common(&mut nodes, |ssh| &mut ssh.user),
        port: take_common(&mut nodes, |ssh| &mut ssh.port),
        identity: take_common(&mut nodes, |ssh| &mut ssh.identity),
        known_hosts: take_common(&mut nodes, |ssh| &mut ssh.known_hosts),
        jump: take_common(&mut nodes, |ssh| &mut ssh.jump),
        // For root, sudo is ignored.
        sudo: Some(true),
        ..SshSettings::default()
    };
    Some(with_hosts(provisional(name, nodes.first()?.clone(), ssh), &nodes))
}

/// Makes the value of the first master that of the cluster, which bastions and new masters get, too. Not if a host has none.
fn take_common<T: Clone + PartialEq>(nodes: &mut [Node], field: fn(&mut SshSettings) -> &mut Option<T>) -> Option<T> {
    let all: Vec<T> = nodes.iter_mut().map(|node| field(&mut node.ssh).clone()).collect::<Option<_>>()?;
    let common = all.into_iter().next()?;
    for node in nodes {
        field(&mut node.ssh).take_if(|own| *own == common);
    }
    Some(common)
}

fn with_hosts(cluster: Cluster, nodes: &[Node]) -> Cluster {
    let of = |role| nodes.iter().filter(|node| node.role == role).cloned().collect();
    Cluster {
        masters: Change::none(of(Role::Existing)),
        etcd_hosts: Change::none(of(Role::Etcd)),
        workers: of(Role::Worker).into(),
        ..cluster
    }
}

/// Gives each host its name and address in the live cluster, or else those of the inventory. `start` is from [`for_logins`].
pub async fn identify(start: &Cluster, hosts: &[Listed], remote: &Reader) -> Result<Cluster, Remark> {
    let remote = &remote.cached();
    let found = discover_from_any(start, remote).await;
    let (live, registered) = found.map(|found| (found.cluster, found.node_addresses)).unwrap_or_default();
    let reads = start.hosts().zip(hosts).map(|(node, host)| find_address(node, host, &live, remote));
    let addresses: Vec<_> = side_by_side(reads).collect().await;
    let mut names = Names::default();
    let mut unresolved = Vec::new();
    let mut nodes: Vec<Node> = Vec::new();
    for ((node, host), address) in start.hosts().zip(hosts).zip(addresses) {
        let name = &node.name;
        if address.is_none() && node.role == Role::Worker {
            unresolved.push(name.clone());
            continue;
        }
        let fix = trs!("set `ip` for each host to its own address in the cluster network");
        let connect = trs!("check this machine's DNS, VPN and bastion, or set the host's `ip`");
        let unknown = || host.place.remark(tr!("{name} is unreachable, and its IP address is unknown", name), connect);
        let address = address.ok_or_else(unknown)?;
        if let Some(other) = nodes.iter().find(|other| other.address == address) {
            return Err(host
                .place
                .remark(tr!("{name} has the same address as {other}", name, other = other.name), fix));
        }
        // Discovery knows a host without a node only by the name of its member.
        let known = live.hosts().find(|known| known.address == address && registered.contains_key(&address));
        let name = names.choose(known.map_or(&host.node_name, |known| known.name.as_str()), address);
        let mut ssh = node.ssh.clone();
        ssh.host.take_if(|host| host.parse() == Ok(address));
        nodes.push(Node { name, address, ssh, ..node.clone() });
    }
    Ok(with_hosts(Cluster { domain: live.domain, unresolved, ..start.clone() }, &nodes))
}

/// `None` if no master tells. The check then says why.
async fn discover_from_any(start: &Cluster, remote: &Reader) -> Option<Discovered> {
    for master in &start.masters.keep {
        let from = provisional(&start.name, master.clone(), start.ssh.clone());
        if let Ok(found) = Box::pin(discover(&from, remote)).await {
            return Some(found);
        }
    }
    None
}

async fn find_address(node: &Node, host: &Listed, live: &Cluster, remote: &Reader) -> Option<IpAddr> {
    let in_cluster = |all: &[IpAddr]| all.iter().copied().find(|at| live.hosts().any(|known| known.address == *at));
    let first = host.addresses.first().copied();
    if let Some(address) = in_cluster(&host.addresses).or(first.filter(|_| host.has_ip)) {
        return Some(address);
    }
    match remote.on(&node.name).facts(&[], Vec::new()).await {
        Ok(facts) => {
            let own = &facts.addresses;
            in_cluster(own).or(first.filter(|first| own.contains(first))).or(own.first().copied())
        }
        Err(_) => {
            let has_name = |known: &&Node| host.node_name.split('.').next() == Some(known.name.as_str());
            live.hosts().find(has_name).map(|known| known.address).or(first)
        }
    }
}

//! Finds the DNS names by which a cluster knows the members of etcd. Only the hosts can resolve them.

use std::net::IpAddr;

use super::{HostModel, kubelet::host_in};
use crate::{
    cluster::{DnsNames, HostName},
    remote::Reader,
};

/// Maximum number of names that are taken from one list.
const MOST: usize = 16;

/// The DNS names in a list of URLs, which can have the form of `--initial-cluster`.
pub fn names_in(list: &str) -> impl Iterator<Item = String> {
    let hosts = list.split(',').map(|item| host_in(item.rsplit('=').next().unwrap_or(item).trim()).to_lowercase());
    hosts.filter(|host| !host.is_empty() && host != "localhost" && host.parse::<IpAddr>().is_err()).take(MOST)
}

/// Adds the names that the etcd of a host gives itself. On that host, they can lead to a loopback address.
pub(super) fn add_own(names: &mut DnsNames, model: &HostModel, address: IpAddr) {
    let flags = ["advertise-client-urls", "initial-advertise-peer-urls"];
    for name in flags.iter().filter_map(|flag| model.etcd.as_ref()?.flag(flag)).flat_map(names_in) {
        names.add(address, name);
    }
}

/// Adds the names that a host has for the other members.
pub(super) async fn add_listed(names: &mut DnsNames, remote: &Reader, host: &HostName, model: &HostModel) {
    let members = model.etcd.as_ref().and_then(|etcd| etcd.flag("initial-cluster"));
    let servers = model.apiserver().and_then(|apiserver| apiserver.flag("etcd-servers"));
    for list in members.into_iter().chain(servers) {
        resolve(names, remote, host, list).await;
    }
}

/// Adds the unknown names in a list of URLs. One with several addresses, or with none, is not that of a single member.
pub(super) async fn resolve(names: &mut DnsNames, remote: &Reader, host: &HostName, list: &str) {
    for name in names_in(list).collect::<Vec<_>>() {
        if names.address_of(&name).is_some() {
            continue;
        }
        let addresses = remote.on(host).resolve(&name).await.unwrap_or_default();
        let (v4, v6): (Vec<_>, Vec<_>) =
            addresses.into_iter().filter(|at| !at.is_loopback()).partition(IpAddr::is_ipv4);
        if v4.len() <= 1 && v6.len() <= 1 {
            v4.into_iter().chain(v6).for_each(|address| names.add(address, name.clone()));
        }
    }
}

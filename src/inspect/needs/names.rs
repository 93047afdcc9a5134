//! The names and addresses that a server certificate must have, because a client connects to them.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    path::Path,
};

use super::{Channel, HostNeeds};
use crate::{
    cluster::Cluster,
    inspect::kubelet::host_in,
    pki::{CertInfo, San},
    remote::Program,
};

fn san(host: &str) -> San {
    host.parse().map_or_else(|_| San::Dns(host.to_ascii_lowercase()), San::Ip)
}

pub(super) fn covers(cert: &CertInfo, wanted: &San) -> bool {
    wanted.is_covered_by(&cert.sans)
}

/// The SANs that the certificate in `path` needs, for all of its purposes.
pub fn required_names(cluster: &Cluster, hosts: &[HostNeeds<'_>], host: HostNeeds<'_>, path: &Path) -> Vec<San> {
    let in_flag = |program, flag| -> Vec<San> {
        let urls = host.needs.component(program).and_then(|one| one.flag(flag)).unwrap_or_default().split(',');
        let urls = urls.map(str::trim).filter(|url| url.starts_with("https://") && !url.contains(['$', '%']));
        // A member can advertise a DNS name that no client uses.
        urls.map(|url| san(&host_in(url))).filter(|name| matches!(name, San::Ip(_)) || flag == "etcd-servers").collect()
    };
    let is_loopback = |name: &San| *name == san("localhost") || matches!(name, San::Ip(ip) if ip.is_loopback());
    let mut names = Vec::new();
    for pair in host.needs.pairs.iter().filter(|pair| pair.cert == path) {
        match pair.channel {
            Channel::EtcdPeer => names.extend(in_flag(Program::Etcd, "initial-advertise-peer-urls")),
            Channel::EtcdServer => {
                names.extend(
                    in_flag(Program::Etcd, "advertise-client-urls").into_iter().filter(|name| !is_loopback(name)),
                );
                names.extend(in_flag(Program::Apiserver, "etcd-servers").into_iter().filter(is_loopback));
            }
            Channel::ApiServer => names.extend(of_apiserver(cluster, hosts, host)),
            _ => {}
        }
    }
    names.retain(|name| !matches!(name, San::Ip(ip) if ip.is_unspecified()));
    names.sort();
    names.dedup();
    names
}

fn of_apiserver(cluster: &Cluster, hosts: &[HostNeeds<'_>], host: HostNeeds<'_>) -> Vec<San> {
    let apiserver = host.needs.component(Program::Apiserver);
    let mut names = Vec::from_iter(apiserver.and_then(|one| service_address(one.flag("service-cluster-ip-range")?)));
    for client in hosts.iter().filter(|client| client.is_witness()) {
        for (path, server) in &client.needs.servers {
            let addresses = &server.api.addresses;
            let is_shared = cluster.masters.all().all(|master| !addresses.contains(&master.address));
            let arrives_here = if server.api.is_on(client.node.address) {
                client.node == host.node
            } else {
                is_shared || addresses.contains(&host.node.address)
            };
            if arrives_here && !server.is_closed && !client.needs.files[path].parsed.overrides_name {
                names.push(san(&host_in(&server.api.url)));
            }
        }
    }
    names
}

/// The address of the Service `kubernetes`, through which pods reach the API.
fn service_address(ranges: &str) -> Option<San> {
    let (address, prefix) = ranges.split(',').next()?.split_once('/')?;
    let prefix: u32 = prefix.parse().ok()?;
    Some(San::Ip(match address.parse().ok()? {
        IpAddr::V4(ip) => Ipv4Addr::from(ip.to_bits() & !u32::MAX.checked_shr(prefix)? | 1).into(),
        IpAddr::V6(ip) => Ipv6Addr::from(ip.to_bits() & !u128::MAX.checked_shr(prefix)? | 1).into(),
    }))
}

//! Connections between etcd members, which depend on addresses, firewalls and certificates.

use std::{net::IpAddr, time::Duration};

use super::{
    model::{self, Process, pair},
    words::log,
};
use crate::{
    pki::{CertInfo, San},
    practice::{memo, world::World},
};

/// Time between two attempts to connect.
const AGAIN: Duration = Duration::from_secs(1);

/// Connection between two members, or the attempts to open it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Link {
    /// Time since which it is open; `None` if it is closed.
    pub since: Option<Duration>,
    /// Time of the next attempt.
    pub again: Duration,
}

/// Opens the connections that are possible now, and removes those of ended processes.
pub fn settle(world: &mut World, id: u64) {
    let now = world.clock.now();
    let running = model::running(world, id);
    let Some(cluster) = world.etcd.clusters.get_mut(&id) else { return };
    let known = |m: &u64| cluster.members.contains_key(m);
    let running: Vec<u64> = running.into_iter().filter(known).collect();
    cluster.links.retain(|(a, b), _| running.contains(a) && running.contains(b));
    let open = cluster.links.values().filter(|link| link.since.is_some()).count();
    if 2 * open == running.len() * running.len().saturating_sub(1) {
        return;
    }
    let due: Vec<(u64, u64)> = running
        .iter()
        .flat_map(|a| running.iter().map(|b| pair(*a, *b)))
        .filter(|(a, b)| a < b)
        .filter(|ab| cluster.links.get(ab).is_none_or(|l| l.since.is_none() && l.again <= now))
        .collect();
    for (a, b) in due {
        let open = reach(world, id, a, b) && reach(world, id, b, a);
        if let Some(cluster) = world.etcd.clusters.get_mut(&id) {
            cluster.links.insert(pair(a, b), Link { since: open.then_some(now), again: now + AGAIN });
        }
    }
}

/// Address and port of a peer URL. A DNS name resolves to the host of the member with this URL.
pub fn resolved(world: &World, url: &str) -> Option<(IpAddr, u16)> {
    let (host, port) = url.split_once("://")?.1.rsplit_once(':')?;
    let named = || {
        let members = world.etcd.clusters.values().flat_map(|c| c.members.values().map(|m| (c.id, m)));
        let mut named = members.filter(|(_, m)| m.peer_urls.iter().any(|u| u == url));
        let process = named.find_map(|(cluster, member)| world.etcd.of_member(cluster, member.id))?;
        Some(world.hosts.get(&process.host)?.address)
    };
    Some((host.trim_matches(['[', ']']).parse().ok().or_else(named)?, port.parse().ok()?))
}

/// Whether one member can connect to another. Logs errors in the journals of both.
fn reach(world: &mut World, cluster: u64, from: u64, to: u64) -> bool {
    let ends = [from, to].map(|member| world.etcd.of_member(cluster, member).cloned());
    let [Some(from), Some(to)] = ends else { return false };
    let Some(failure) = failure(world, &from, &to) else { return true };
    let bad_certificate = "remote error: tls: bad certificate".to_owned();
    let (at_from, at_to) = match failure {
        Failure::NoWay(why) => (why, None),
        Failure::Server(why) => (why, Some(bad_certificate)),
        Failure::Client(why) => (bad_certificate, Some(why)),
    };
    log(world, &from, |words| words.unreachable(to.member, &at_from));
    if let (Some(why), Some(address)) = (at_to, world.hosts.get(&from.host).map(|h| h.address)) {
        log(world, &to, |words| words.rejected(address, &why));
    }
    false
}

enum Failure {
    /// No TCP connection.
    NoWay(String),
    /// The client rejects the certificate of the server.
    Server(String),
    /// The server rejects the certificate of the client.
    Client(String),
}

fn failure(world: &World, from: &Process, to: &Process) -> Option<Failure> {
    let member = world.etcd.clusters.get(&to.cluster)?.members.get(&to.member)?;
    let Some((address, port)) = member.peer_urls.first().and_then(|url| resolved(world, url)) else {
        return Some(Failure::NoWay("no peer URL".into()));
    };
    let client = world.hosts.get(&from.host)?;
    let server = world.hosts.get(&to.host)?;
    let no_way = |why: &str| Some(Failure::NoWay(format!("dial tcp {address}:{port}: connect: {why}")));
    let redirect = client.redirects.iter().find(|rule| rule.old == address && rule.port == port);
    if (server.address != redirect.map_or(address, |rule| rule.new) && !address.is_loopback()) || !server.lets_in(port)
    {
        return no_way("no route to host");
    }
    if !world.etcd.listener(&to.host, port).is_some_and(|(p, peer)| peer && p.member == to.member) {
        return no_way("connection refused");
    }
    let served = server.files.read(&to.config.peer.cert).ok();
    let why = refused(served.as_deref(), from.config.peer.ca.as_deref(), "serverAuth", client.epoch_ms() / 1000)
        .or_else(|| wrong_name(served.as_deref()?, address, false));
    if why.is_some() || (!to.config.peer.auth && to.config.peer.ca.is_none()) {
        return why.map(Failure::Server);
    }
    let shown = client.files.read(&from.config.peer.cert).ok();
    refused(shown.as_deref(), to.config.peer.ca.as_deref(), "clientAuth", server.epoch_ms() / 1000)
        .map(|why| format!("tls: failed to verify client's certificate: {why}"))
        .or_else(|| wrong_name(shown.as_deref()?, client.address, true))
        .map(Failure::Client)
}

/// Reason why a certificate is rejected, in the wording of Go.
pub fn refused(pem: Option<&[u8]>, ca: Option<&[u8]>, usage: &str, now: i64) -> Option<String> {
    let Some(pem) = pem else { return Some("tls: client didn't provide a certificate".into()) };
    let info = memo::cert_info(pem)?;
    if !info.valid_at(now) {
        return Some(expired(&info, now));
    }
    if !ca.is_some_and(|ca| memo::is_signed_by(pem, ca)) {
        return Some("x509: certificate signed by unknown authority".into());
    }
    let usable = info.usages.is_empty() || info.usages.iter().any(|u| u == usage || u == "any");
    (!usable).then(|| "x509: certificate specifies an incompatible key usage".into())
}

/// Error of Go for a certificate that is not valid at this time.
fn expired(info: &CertInfo, now: i64) -> String {
    let time = |t: i64| jiff::Timestamp::from_second(t).unwrap_or_default().strftime("%Y-%m-%dT%H:%M:%SZ");
    let (order, limit) = if now > info.not_after { ("after", info.not_after) } else { ("before", info.not_before) };
    let now = time(now);
    let limit = time(limit);
    format!("x509: certificate has expired or is not yet valid: current time {now} is {order} {limit}")
}

/// Error of Go for a certificate (PEM) that lacks an address. A client certificate may have no SANs at all.
pub fn wrong_name(pem: &[u8], address: IpAddr, caller: bool) -> Option<String> {
    lacks(&*memo::cert_info(pem)?, address, caller)
}

/// Same as [`wrong_name`], for a parsed certificate.
pub fn lacks(info: &CertInfo, address: IpAddr, caller: bool) -> Option<String> {
    if info.sans.contains(&San::Ip(address)) || (caller && info.sans.is_empty()) {
        return None;
    }
    let ips = info.sans.iter().filter_map(|san| if let San::Ip(ip) = san { Some(ip.to_string()) } else { None });
    let names = ips.collect::<Vec<_>>().join(", ");
    Some(if names.is_empty() {
        format!("x509: cannot validate certificate for {address} because it doesn't contain any IP SANs")
    } else {
        format!("x509: certificate is valid for {names}, not {address}")
    })
}

//! etcd's version, and the addresses that its certificates and lists of members need.

use crate::{
    actions::handshake::check_served,
    cluster::EtcdPair,
    engine::Joining,
    pki::{San, with_added},
    remote::{
        Target,
        etcd::{Membership, Version, client_of},
    },
    steps::{clients::lists::spellings, prelude::*},
};

/// Lowest etcd version of all members, from the preflight check.
pub fn version(cx: &Ctx) -> Option<Version> {
    cx.observed.etcd.as_ref().ok().and_then(Membership::lowest_version)
}

/// Whether every member supports learners. An unknown version counts as no, because etcd 3.3 adds a voter instead
/// without an error.
pub fn learners(cx: &Ctx) -> bool {
    version(cx).is_some_and(Version::has_learners)
}

/// A new master or a new etcd host, as it joins these members.
pub(crate) fn joining<'a>(cx: &Ctx, members: &'a Membership, node: &'a Node) -> Joining<'a> {
    Joining {
        members,
        host: &node.name,
        peer_url: cx.peer_url(members, node),
        has_learners: learners(cx),
        etcdctl: cx.etcdctl(),
    }
}

/// The new members that the first configuration of `node` lists. A forecast includes those that join before it.
pub fn joined_with<'a>(cx: &'a Ctx, seen: &Membership, node: &'a Node, plan: &Plan) -> Vec<&'a Node> {
    let expects_others = plan.is_forecast && cx.member(seen, node).is_none();
    let earlier = cx.cluster.etcd().add.iter().take_while(|other| expects_others && other.name != node.name);
    earlier.chain([node]).collect()
}

/// SANs that a certificate must have: its current ones and the address of every master. If it contains host names of
/// existing masters, the new masters' names are added in the same form.
pub fn required_sans(cluster: &Cluster, old: &[San]) -> Vec<San> {
    let mut add: Vec<San> = cluster.masters.target().map(|n| San::Ip(n.address)).collect();
    let has = |name: String| old.contains(&San::Dns(name));
    if cluster.masters.keep.iter().any(|m| has(m.name.to_string())) {
        add.extend(cluster.masters.add.iter().map(|n| San::Dns(n.name.to_string())));
    }
    if cluster.masters.keep.iter().any(|m| has(cluster.node_name(m))) {
        add.extend(cluster.masters.add.iter().map(|n| San::Dns(cluster.node_name(n))));
    }
    with_added(old, &add)
}

/// [`required_sans`] for one of etcd's certificates. A client certificate without SANs needs none, because no connection
/// is made to a client.
pub(in crate::steps) fn pair_sans(cluster: &Cluster, pair: EtcdPair, old: &[San]) -> Vec<San> {
    if pair == EtcdPair::Client && old.is_empty() { Vec::new() } else { required_sans(cluster, old) }
}

/// Checks that both ports of a node's etcd serve the certificates in its files.
pub(super) async fn verify_served(cx: &Ctx, node: &Node) -> Result<Vec<String>> {
    let etcd = &cx.layout(node).etcd;
    let name = &node.name;
    let ports = [
        (cx.cluster.ports.etcd_client, etcd.cert(EtcdPair::Server), EtcdPair::Client),
        (cx.cluster.ports.etcd_peer, etcd.cert(EtcdPair::Peer), EtcdPair::Peer),
    ];
    let mut results = Vec::new();
    for (port, file, client) in ports {
        let client = client_of(&cx.cluster, &cx.remote, node, client).await?;
        let target = Target { address: node.address, port };
        match check_served(&cx.remote, &client, name, target, Some(&file)).await {
            Ok(cert) => results.push(tr!(
                "{name}: the certificate on port {port} has all {sans} SANs",
                name,
                port,
                sans = cert.sans.len()
            )),
            Err(why) => return fail(tr!("{name}: port {port}: {why_not}", name, port, why_not = why)),
        }
    }
    Ok(results)
}

/// `--initial-cluster` after `joining` have joined. Members keep their names, and new ones are named like them.
/// Sorted as in the cluster file, because etcd sorts by ID.
pub fn initial_cluster<'a>(
    cx: &Ctx,
    seen: &Membership,
    joining: impl IntoIterator<Item = &'a Node>,
) -> Vec<(String, String)> {
    let mut members = seen.initial_cluster();
    for node in joining {
        let url = cx.peer_url(seen, node);
        if !members.iter().any(|(_, known)| *known == url) {
            members.push((super::name::of_new_member(cx, seen, node), url));
        }
    }
    let order: Vec<_> = cx.cluster.etcd().target().map(|n| cx.peer_url(seen, n)).collect();
    members.sort_by_key(|(_, url)| order.iter().position(|known| known == url));
    members
}

/// Each form that the client URL of a node's member can have.
pub fn client_urls(cluster: &Cluster, node: &Node) -> Vec<String> {
    spellings(cluster, node, cluster.ports.etcd_client).iter().map(|name| format!("https://{name}")).collect()
}

pub fn stale_urls(cluster: &Cluster, masters: &MasterList) -> Vec<String> {
    masters
        .members()
        .stale_spellings(cluster, cluster.ports.etcd_client)
        .iter()
        .map(|name| format!("https://{name}"))
        .collect()
}

/// A text with [`with_all_members`] in place of each list that has the client URL of a member.
pub fn with_member_lists(cluster: &Cluster, masters: &MasterList, text: &str) -> String {
    let known: Vec<_> = cluster.etcd().all().flat_map(|node| client_urls(cluster, node)).collect();
    let ends = |c: char| c.is_whitespace() || "\"'\\=".contains(c);
    let edit = |piece: &str| {
        let list = piece.trim_end_matches(ends);
        let is_list = list.split(',').all(|url| url.contains("://"))
            && list.split(',').any(|url| known.iter().any(|own| own == url));
        if is_list { with_all_members(cluster, masters, list) + &piece[list.len()..] } else { piece.to_owned() }
    };
    text.split_inclusive(ends).map(edit).collect()
}

/// Whether a list of client URLs has only the member on the client's own host.
pub fn is_only_local(list: &str) -> bool {
    list.split(',').all(|url| ["//127.0.0.1:", "//[::1]:", "//localhost:"].iter().any(|local| url.contains(local)))
}

/// A list of etcd's client URLs without the stale ones, plus the missing masters. A new master gets its address, which needs
/// no DNS. The certificate of another one can lack that, so it gets the form of the list. A list with only the local etcd stays.
pub fn with_all_members(cluster: &Cluster, masters: &MasterList, list: &str) -> String {
    let listed: Vec<&str> = list.split(',').map(|s| s.trim().trim_end_matches('/')).collect();
    // An external etcd can be behind a load balancer.
    let is_named = |node| client_urls(cluster, node).iter().any(|url| listed.contains(&url.as_str()));
    let is_unaffected =
        cluster.has_external_etcd() && (cluster.etcd_hosts.is_none() || !cluster.etcd_hosts.all().any(is_named));
    if is_only_local(list) || is_unaffected {
        return list.to_owned();
    }
    let masters = &masters.members();
    let spelled = |n: &Node| client_urls(cluster, n);
    let form = |n: &Node| spelled(n).iter().position(|s| listed.contains(&s.as_str()));
    let usual = masters.serving.iter().find_map(form).unwrap_or(0);
    let url = |n: &Node| spelled(n).into_iter().nth(usual).filter(|_| !masters.new.contains(n));
    let missing =
        masters.listed().filter(|n| form(n).is_none()).map(|n| url(n).unwrap_or_else(|| cluster.client_url(n)));
    let stale = stale_urls(cluster, masters);
    let stays = |url: &&str| !url.is_empty() && stale.iter().all(|old| old != url.trim().trim_end_matches('/'));
    list.trim().split(',').filter(stays).map(str::to_owned).chain(missing).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_added_in_the_form_of_those_that_are_listed() {
        let text = "cluster: c\ndomain: x.y\nmasters: [{name: m1, address: 10.0.0.1}, {name: m2, address: 10.0.0.2}, {name: m3, address: 10.0.0.3}]\n";
        let cluster = crate::cluster::file::parse(text, Path::new("c.yaml"), None).unwrap();
        let a = "https://10.0.0.1:2379";
        let b = "https://10.0.0.2:2379";
        let c = "https://10.0.0.3:2379";
        for (list, all) in [
            (format!("{b},{a}"), format!("{b},{a},{c}")),
            (format!("{a},{b},{c}"), format!("{a},{b},{c}")),
            (format!("https://x:2379, {b}/"), format!("https://x:2379, {b}/,{a},{c}")),
            (a.into(), format!("{a},{b},{c}")),
            (String::new(), format!("{a},{b},{c}")),
            ("https://m1:2379,https://m2:2379".into(), "https://m1:2379,https://m2:2379,https://m3:2379".into()),
            ("https://127.0.0.1:2379".into(), "https://127.0.0.1:2379".into()),
        ] {
            assert_eq!(with_all_members(&cluster, &MasterList::of(&cluster), &list), all);
        }
    }

    #[test]
    fn new_masters_are_named_the_way_the_existing_ones_are() {
        let text = "cluster: c\ndomain: example.com\nmasters: [{name: m1, address: 10.0.0.1}, {name: m2, address: 10.0.0.2}]\n";
        let cluster = crate::cluster::file::parse(text, Path::new("c.yaml"), None).unwrap();
        let cluster = cluster.adding(|n| n.name.as_str() == "m2");
        let ip = |s: &str| San::Ip(s.parse().unwrap());
        let dns = |s: &str| San::Dns(s.to_owned());
        assert_eq!(
            required_sans(&cluster, &[ip("10.0.0.1"), ip("127.0.0.1")]),
            [ip("10.0.0.1"), ip("127.0.0.1"), ip("10.0.0.2")]
        );
        assert_eq!(
            required_sans(&cluster, &[dns("m1"), dns("m1.example.com")]),
            [dns("m1"), dns("m1.example.com"), ip("10.0.0.1"), ip("10.0.0.2"), dns("m2"), dns("m2.example.com")]
        );
    }
}

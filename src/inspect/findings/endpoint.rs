//! Findings about the endpoint of the API: one that depends on a single master, and a new one in the cluster file.

use std::{collections::BTreeMap, net::IpAddr};

use super::{Code, View, names};
use crate::{
    cluster::{ApiEndpoint, HostName, Installed, Role},
    inspect::{
        ApiOfNode, Finding, Observed, Ready, Severity,
        endpoint::{ApiMap, Reached, SingleEndpoint},
    },
};

/// Comes after the findings about nodes and new masters, because a lost endpoint explains some of them.
pub(super) fn check(view: &View<'_>, observed: &Observed) {
    let lost = SingleEndpoint::lost(view.cluster, observed);
    let returns = lost.as_ref().is_some_and(|lost| lost.returns(view.cluster));
    check_maps(view, observed);
    if let Some(wanted) = view.cluster.endpoint.as_ref().filter(|_| !returns) {
        check_wanted(view, wanted, &observed.endpoints.wanted);
    }
    check_single_master(view, lost.as_ref().map(|lost| lost.address));
    // A virtual IP on the masters has its own finding.
    let is_explained = view.found.borrow().iter().any(|finding| finding.code == Code::VirtualIpLost);
    if let Some(lost) = lost.as_ref().filter(|lost| lost.master.is_some() || !is_explained) {
        report_lost(view, observed, lost);
    }
}

fn check_maps(view: &View<'_>, observed: &Observed) {
    let cluster = view.cluster;
    if view.found.borrow().iter().any(|finding| finding.code == Code::KubeadmSettings) {
        return;
    }
    match &observed.endpoints.maps {
        Some(Err(why)) if cluster.endpoint.is_some() || !cluster.masters.remove.is_empty() => {
            view.on(None).in_brief(tr!("the ConfigMaps with the API endpoint cannot be read")).block(
                Code::KubeadmSettings,
                tr!("the ConfigMaps with the API endpoint cannot be read: {why}", why),
                trs!("It is unknown how kube-proxy and new nodes reach the API."),
                trs!("Fix the API first, then run again."),
            );
        }
        Some(Ok(maps)) if cluster.endpoint.is_some() && ApiMap::SETTINGS.among(maps).is_none() => view.on(None).block(
            Code::KubeadmSettings,
            trs!("this cluster has no kubeadm-config ConfigMap"),
            trs!("banister can only set an endpoint in a kubeadm cluster."),
            trs!("Remove `endpoint` from the cluster file."),
        ),
        _ => {}
    }
}

/// Blocks an endpoint that does not lead each node to a master that stays.
fn check_wanted(view: &View<'_>, endpoint: &ApiEndpoint, reached: &[Reached]) {
    let leaves = |address: &IpAddr| view.cluster.masters.remove.iter().any(|old| old.address == *address);
    let wrong = reached.iter().filter(|one| one.addresses.iter().all(leaves));
    let (nowhere, leaving): (Vec<_>, Vec<_>) = wrong.partition(|one| one.addresses.is_empty());
    let from = |hosts: &[&Reached]| names(hosts.iter().map(|one| &one.from));
    let what = match (&nowhere[..], &leaving[..]) {
        ([], []) => return check_logins(view, endpoint, reached),
        ([], hosts) => {
            tr!("on {host}, {endpoint} points only to a master that is being removed", host = from(hosts), endpoint)
        }
        (hosts, _) => {
            tr!("from {host}, {endpoint} does not reach any apiserver of this cluster", host = from(hosts), endpoint)
        }
    };
    view.on(None).block(
        Code::ApiEndpointUnreachable,
        what,
        trs!("These nodes would lose access to the API with the `endpoint` that the cluster file sets."),
        trs!(
            "Point it to a healthy master that will remain, by setting up the DNS name, /etc/hosts, \
             virtual IP or load balancer first. Alternatively, use the address and port of such a master."
        ),
    );
}

/// Warns of the nodes that cannot get a new endpoint from banister.
fn check_logins(view: &View<'_>, endpoint: &ApiEndpoint, reached: &[Reached]) {
    if reached.is_empty() {
        return;
    }
    let nodes = view.nodes.iter().flat_map(|seen| &seen.nodes).filter(|node| !node.is_control_plane());
    let without_login = nodes.filter(|node| !view.seen.iter().any(|(host, seen)| node.is_of(view.cluster, host, seen)));
    let nodes = without_login.map(|node| node.name.as_str()).collect::<Vec<_>>().join(", ");
    if !nodes.is_empty() {
        view.on(None).warn(
            Code::ApiEndpointByHand,
            tr!("banister cannot set the new endpoint on these nodes: {nodes}", nodes),
            trs!("banister cannot log in to these nodes, so their kubelets keep using the old endpoint."),
            tr!("Once the endpoint is set, run this on each of these nodes: `{command}`", command = by_hand(endpoint)),
        );
    }
}

/// The command that gives a worker another endpoint.
pub fn by_hand(endpoint: &ApiEndpoint) -> String {
    format!(
        "sed -i 's,server: .*,server: {},' /etc/kubernetes/kubelet.conf && systemctl restart kubelet",
        endpoint.url()
    )
}

/// Reports nodes that use the API of one master, although there are others.
fn check_single_master(view: &View<'_>, except: Option<IpAddr>) {
    let masters = &view.cluster.masters;
    if masters.keep.len() + masters.remove.len() < 2 {
        return;
    }
    let mut users: BTreeMap<(&ApiOfNode, &HostName), Vec<&HostName>> = BTreeMap::new();
    for (node, seen) in view.seen.iter().filter(|(node, _)| node.role != Role::New) {
        let Some(api) = seen.api.as_ref().filter(|api| !api.is_on(node.address)) else { continue };
        if let Some(master) = masters.keep.iter().find(|m| api.addresses == [m.address] && except != Some(m.address)) {
            users.entry((api, &master.name)).or_default().push(&node.name);
        }
    }
    for ((api, master), nodes) in users {
        view.on(None).warn(
            Code::ApiOneMaster,
            tr!("nodes that reach the API only through {master}: {nodes}", master, nodes = names(nodes)),
            tr!(
                "Their kubelets connect to {url}. If {master} fails, they lose access to the API, even if \
                 other masters are running.",
                url = api.url,
                master
            ),
            trs!(
                "Put a load balancer or a virtual IP address in front of all masters, and point this name to \
                 it. In a kubeadm cluster, you can switch to a different name with `endpoint` in the cluster \
                 file."
            ),
        );
    }
}

/// One finding, which blocks until the cluster file chooses a way out.
fn report_lost(view: &View<'_>, observed: &Observed, lost: &SingleEndpoint<'_>) {
    let cluster = view.cluster;
    let endpoint = &lost.endpoint;
    let what = match lost.master.map(|master| master.name.plain()) {
        Some(master) if lost.answers => {
            tr!("the API endpoint {endpoint} points only to {master}, which is being removed", endpoint, master)
        }
        Some(master) => tr!("the API endpoint {endpoint} points only to {master}, which is down", endpoint, master),
        None => tr!("the API endpoint {endpoint} does not point to a healthy master", endpoint),
    };
    let kubelets = lost.nodes.iter().map(|node| format!("kubelet ({node})"));
    let users = lost.maps.iter().map(|map| format!("ConfigMap {map}")).chain(kubelets).collect::<Vec<_>>();
    let users = shortened(&users);
    let why = if lost.moves_by_itself {
        tr!(
            "The nodes do not need it, but kubeadm cannot join or upgrade a node without it. It is used \
             by: {users}.",
            users
        )
    } else {
        tr!(
            "Without it, nodes become NotReady, Services are not updated, and no node can join. It is used \
             by: {users}.",
            users
        )
    };
    let is_leaving = lost.master.is_none_or(|master| master.role == Role::Removed);
    let lacks_setting = view.found.borrow().iter().any(|finding| finding.code == Code::KubeadmEndpoint);
    let chosen = match (lost.successor, &cluster.endpoint) {
        (Some(new), _) if lost.returns(cluster) && !lacks_setting => {
            Some(tr!("Apply the cluster file: {host} will take over this address.", host = new.name))
        }
        (_, Some(wanted)) if lost.is_replaced(cluster) && is_leaving => {
            Some(tr!("Apply the cluster file: it sets the endpoint {endpoint} first.", endpoint = wanted))
        }
        _ if lost.moves_by_itself => {
            Some(tr!("When banister removes this master, it switches the endpoint to another master. To use a load \
             balancer, add `endpoint` to the cluster file."))
        }
        _ => None,
    };
    let severity = if chosen.is_some() { Severity::Warn } else { Severity::Block };
    let code = if lost.answers { Code::ApiOneMaster } else { Code::ApiEndpointLost };
    let fix = chosen.unwrap_or_else(|| ways_out(view, observed, lost).join("\n"));

    let is_effect = |finding: &Finding| match (finding.code, &finding.host) {
        (Code::NodeNotReady, Some(host)) => !lost.answers && is_cut_off(view, lost, host),
        (Code::KubeadmEndpoint, _) => severity == Severity::Block,
        _ => false,
    };
    let (causes, mut others): (Vec<_>, Vec<_>) = view.found.take().into_iter().partition(is_effect);
    others.push(Finding { code, severity, causes, ..Finding::block(None, what, why, fix) });
    view.found.replace(others);
}

/// A cluster can have hundreds of workers.
fn shortened(users: &[String]) -> String {
    const MOST: usize = 6;
    let first = users[..users.len().min(MOST)].join(", ");
    if users.len() > MOST { format!("{first}, …") } else { first }
}

/// Whether a node is silent, and uses the endpoint as far as that is known.
fn is_cut_off(view: &View<'_>, lost: &SingleEndpoint<'_>, name: &HostName) -> bool {
    let Some(host) = view.cluster.node(name) else { return false };
    let is_unread = host.role == Role::Worker && view.seen.iter().all(|(node, _)| node.name != *name);
    let mut nodes = view.nodes.iter().flat_map(|seen| &seen.nodes);
    let reports = nodes.any(|node| node.has_address(host.address) && matches!(node.ready, Ready::No(_)));
    !reports && (is_unread || lost.nodes.contains(&name))
}

/// The ways out, each with its lines of the cluster file.
fn ways_out(view: &View<'_>, observed: &Observed, lost: &SingleEndpoint<'_>) -> Vec<String> {
    let cluster = view.cluster;
    let is_kubeadm = cluster.installed() == Installed::Kubeadm;
    let name = lost.master.map_or("NAME", |master| master.name.plain());
    let entry = format!("name: {name}, address: \"{}\"", lost.address);
    let mut ways = vec![match lost.master {
        Some(master) if master.role == Role::Existing => tr!(
            "Start {master} again. Or mark it in the cluster file with `{line}`, choose one of these \
             options, and apply the file.",
            master = name,
            line = format_args!("- {{ {entry}, remove: true }}")
        ),
        Some(_) => tr!("Choose one of these options, then apply the cluster file."),
        None => tr!("If it is a load balancer or virtual IP, fix that. Or choose one of these options, then apply \
             the cluster file."),
    }];
    if lost.can_return(cluster) {
        let mut lines = vec![format!("`- {{ {entry} }}`")];
        if is_kubeadm && observed.endpoints.configured().is_none() {
            lines.push(format!("`endpoint: {}`", lost.endpoint));
        }
        ways.push(tr!(
            "Same address: assign {address} to an empty machine, and add {lines}. The workers need no changes.",
            address = lost.address,
            lines = lines.join(", ")
        ));
    }
    if is_kubeadm {
        let other = lost.other(cluster, observed).map_or_else(|| "NAME:6443".to_owned(), |other| other.to_string());
        ways.push(tr!(
            "New endpoint: add `endpoint: {other}`, or preferably a DNS name or virtual IP for the \
             masters. banister sets it on all nodes.",
            other
        ));
    } else {
        ways.push(tr!("New endpoint: point the kubeconfigs of these kubelets to a load balancer or another master, \
             and restart the kubelets."));
    }
    if lost.endpoint.address().is_none() {
        ways.push(tr!(
            "Same name: point {name} to a remaining master, in DNS or in /etc/hosts on all nodes. That \
             resolves this finding.",
            name = lost.endpoint.host
        ));
    }
    ways
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::findings::fixture::Base;

    #[test]
    fn nodes_that_depend_on_one_master_are_noticed() {
        let with = |url: &str, addresses: &[[u8; 4]]| {
            let api = ApiOfNode { url: url.into(), addresses: addresses.iter().map(|a| IpAddr::from(*a)).collect() };
            Base::with(|b| b.seen("node01").api = Some(api))
        };
        let one = with("https://api.example.com:6443", &[[10, 10, 33, 37]]);
        one.assert_found(Severity::Warn, "only through master01: node01", "load balancer");
        with("https://127.0.0.1:6443", &[[127, 0, 0, 1]]).assert_quiet();
        with("https://api.example.com:6443", &[[10, 10, 33, 99]]).assert_quiet();
        with("https://api.example.com:6443", &[[10, 10, 33, 37], [10, 10, 33, 38]]).assert_quiet();
    }
}

//! Gives each host of a cluster its layout, and the cluster its ports.

use futures::future::join_all;

use super::{
    Observed,
    host::{Component, HostModel},
    names,
    owner::member_of,
};
use crate::{
    cluster::{Cluster, HostName, Node, Ports},
    remote::{
        Reader,
        etcd::{Member, Membership},
    },
};

/// Reads the layouts of the masters after the change. The first one with a control plane gives the usual layout, which
/// fills the gaps of the others.
pub(super) async fn read_masters(cluster: &mut Cluster, remote: &Reader) {
    let masters: Vec<_> = cluster.masters.target().map(|node| node.name.clone()).collect();
    let models = read_models(cluster, remote, &masters).await;
    let confirmed = models.iter().filter(|(host, _)| !cluster.unconfirmed.contains(host));
    let confirmed: Vec<_> = confirmed.map(|(_, model)| model).collect();
    cluster.ports = ports_of(cluster, &confirmed);
    let is_master = |model: &HostModel| gaps(model) < 2 || model.layout.kube.installed != cluster.installed();
    if let Some(model) = confirmed.iter().filter(|model| is_master(model)).min_by_key(|model| gaps(model)) {
        cluster.layouts.set_usual(model.layout.clone());
    }
    read_names(cluster, remote, &models).await;
    let mut incomplete = Vec::new();
    for (host, model) in models {
        note_port(cluster, &host, &model);
        if gaps(&model) == 0 {
            cluster.layouts.set(&host, model.layout);
        } else {
            incomplete.push(host);
        }
    }
    read_hosts(cluster, remote, &incomplete).await;
}

async fn read_names(cluster: &mut Cluster, remote: &Reader, models: &[(HostName, HostModel)]) {
    let confirmed: Vec<_> = models.iter().filter(|(host, _)| !cluster.unconfirmed.contains(host)).collect();
    for (host, model) in &confirmed {
        if let Some(address) = cluster.node(host).map(|node| node.address) {
            names::add_own(&mut cluster.dns_names, model, address);
        }
    }
    for (host, model) in confirmed {
        names::add_listed(&mut cluster.dns_names, remote, host, model).await;
    }
}

/// Adds the layouts of the removed masters and of the etcd hosts. A cached reader has all answers from the check of these hosts.
pub(super) async fn read_others(cluster: &mut Cluster, remote: &Reader, observed: &Observed) {
    let others = cluster.removed_hosts().chain(&cluster.etcd_hosts.keep).map(|node| node.name.clone());
    let others: Vec<_> = others.filter(|host| observed.host(host).is_some() && !cluster.layouts.knows(host)).collect();
    read_hosts(cluster, remote, &others).await;
}

/// Reads the layouts of these hosts. One that cannot be read keeps the usual layout.
async fn read_hosts(cluster: &mut Cluster, remote: &Reader, hosts: &[HostName]) {
    for (host, model) in read_models(cluster, remote, hosts).await {
        note_port(cluster, &host, &model);
        cluster.layouts.set(&host, model.layout);
    }
}

/// Keeps the port of an apiserver that differs from the others.
fn note_port(cluster: &mut Cluster, host: &HostName, model: &HostModel) {
    let own = ports_of(cluster, &[model]).api;
    if own != cluster.ports.api {
        cluster.api_ports.insert(host.clone(), own);
    }
}

async fn read_models(cluster: &Cluster, remote: &Reader, hosts: &[HostName]) -> Vec<(HostName, HostModel)> {
    let models = join_all(hosts.iter().map(|host| HostModel::read(cluster, remote, host))).await;
    hosts.iter().zip(models).filter_map(|(host, model)| Some((host.clone(), model.ok()?))).collect()
}

/// How many of etcd and the apiserver a host lacks.
fn gaps(model: &HostModel) -> usize {
    usize::from(model.etcd.is_none()) + usize::from(model.apiserver().is_none())
}

/// Makes the layout of the source master the usual one, and gives it to the new masters. The source is the first existing
/// master with a healthy member.
pub(super) fn follow_source(cluster: &mut Cluster, members: Option<&Membership>) {
    let member = |node: &Node| member_of(cluster, members?, node);
    let existing = cluster.masters.keep.iter().filter(|node| !cluster.unfinished.contains(&node.name));
    let is_external = cluster.has_external_etcd();
    let can_be_source = |node: &&Node| {
        if is_external { cluster.layouts.knows(&node.name) } else { member(node).is_some_and(Member::healthy) }
    };
    let Some(source) = existing.clone().find(can_be_source) else { return };
    let existing: Vec<_> = existing.map(|node| &node.name).collect();
    let mut layouts = cluster.layouts.clone();
    layouts.set_usual(cluster.layout(source).clone());
    for new in &cluster.masters.add {
        let mut layout = layouts.for_new_master(&source.name, &new.name, &existing);
        // An earlier run can have had another source. The files of a member stay where they are.
        if member(new).is_some_and(Member::started) {
            layout.etcd = cluster.layout(new).etcd.clone();
        } else if is_external {
            layout.etcd = cluster.layout(source).etcd.clone();
        }
        layouts.set(&new.name, layout);
    }
    cluster.layouts = layouts;
}

/// Gives the new hosts of an external etcd the layout of the first one with a healthy member.
pub(super) async fn follow_etcd_source(cluster: &mut Cluster, remote: &Reader, members: Option<&Membership>) {
    let Some(members) = members.filter(|_| !cluster.etcd_hosts.add.is_empty()) else { return };
    let healthy = cluster.members().filter(|node| member_of(cluster, members, node).is_some_and(Member::healthy));
    let healthy: Vec<_> = healthy.map(|node| node.name.clone()).collect();
    read_hosts(cluster, remote, &healthy).await;
    let existing: Vec<_> = healthy.iter().filter(|host| cluster.layouts.knows(host)).collect();
    let Some(source) = existing.first() else { return };
    for new in &cluster.etcd_hosts.add {
        let layout = cluster.layouts.for_new_master(source, &new.name, &existing);
        cluster.layouts.set(&new.name, layout);
    }
}

/// The ports in the cluster file, or else those that most of these masters have.
pub(super) fn ports_of(cluster: &Cluster, masters: &[&HostModel]) -> Ports {
    let most = |likely: u16, port_of: fn(&HostModel) -> Option<u16>| {
        let all: Vec<_> = masters.iter().filter_map(|model| port_of(model)).collect();
        let votes = |port: &u16| (all.iter().filter(|other| *other == port).count(), *port == likely);
        all.iter().copied().max_by_key(votes).unwrap_or(likely)
    };
    cluster.layouts.keys().ports(Ports {
        etcd_client: most(cluster.ports.etcd_client, |model| match &model.etcd {
            Some(etcd) => port_in(etcd, &["advertise-client-urls", "listen-client-urls"]),
            None => port_in(model.apiserver()?, &["etcd-servers"]),
        }),
        etcd_peer: most(cluster.ports.etcd_peer, |model| {
            port_in(model.etcd.as_ref()?, &["initial-advertise-peer-urls", "listen-peer-urls"])
        }),
        api: most(cluster.ports.api, |model| model.apiserver()?.flag("secure-port")?.parse().ok()),
    })
}

fn port_in(component: &Component, flags: &[&str]) -> Option<u16> {
    flags.iter().find_map(|flag| component.urls(flag).first().map(|url| url.port))
}

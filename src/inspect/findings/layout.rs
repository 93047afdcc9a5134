//! Layouts that the check can read, but the steps cannot change.

use std::{net::IpAddr, path::Path};

use super::{Code, View};
use crate::{
    cluster::{Cluster, EtcdFiles, Installed, Layout, Node},
    inspect::{HostSeen, balancers::Balancers},
    remote::script::processes::Program,
};

pub(super) fn check(view: &View<'_>, balancers: &Balancers) {
    let masters = &view.cluster.masters;
    if masters.add.is_empty() && masters.remove.is_empty() {
        return;
    }
    let Some(why) = view.current().find_map(|(node, seen)| obstacle(view.cluster, balancers, node, seen)) else {
        return;
    };
    view.on(None).block(
        Code::ClusterLayout,
        tr!("banister cannot change the masters of this cluster yet: {why}", why),
        trs!("The steps would leave a part of a master out."),
        trs!("Use the tool that created the cluster. `banister check` works with it."),
    );
}

fn obstacle(cluster: &Cluster, balancers: &Balancers, node: &Node, seen: &HostSeen) -> Option<String> {
    let layout = cluster.layout(node);
    let etcd = seen.etcd.as_ref()?;
    let is_copied = layout.kube.installed == Installed::Copies;
    // kubeadm's steps also create etcd.
    let can_add = is_copied || layout.etcd.is_pod();
    if !can_change_members(cluster, layout) || !(can_add || cluster.masters.add.is_empty()) {
        return Some(tr!("its etcd runs from {file}", file = etcd.layout.flags_file().display()));
    }
    let wal = etcd.flags.as_ref().and_then(|flags| flags.get("wal-dir")).filter(|dir| dir.starts_with('/'));
    if let Some(dir) = wal.filter(|dir| is_copied && !Path::new(dir).starts_with(&layout.etcd.data)) {
        return Some(tr!("etcd's log is in {dir}, outside of its data directory", dir));
    }
    let has_own_proxy = layout.kube.units.apiserver.is_some() && uses_local_proxy(cluster, node, seen);
    (has_own_proxy && !balancers.runs_on(&node.name, Program::Haproxy))
        .then(|| tr!("kubelet on {host} uses a proxy on that master, which is not haproxy", host = node.name))
}

/// Whether a master's kubelet connects to its own host, but not to the apiserver there.
fn uses_local_proxy(cluster: &Cluster, node: &Node, seen: &HostSeen) -> bool {
    let Some(api) = seen.api.as_ref().filter(|api| api.is_on(node.address)) else { return false };
    let bound = seen.components.get(Program::Apiserver).and_then(|apiserver| apiserver.flag("bind-address"));
    let bound = bound.and_then(|address| address.parse::<IpAddr>().ok()).filter(|address| !address.is_unspecified());
    api.port() != cluster.api_port(node) || bound.is_some_and(|address| !api.addresses.contains(&address))
}

/// Whether the steps can add and remove members of this etcd. It must run on the masters. With kubeadm, it must be a static
/// pod with flags, or a unit with an environment file and certificates with their usual names.
pub fn can_change_members(cluster: &Cluster, Layout { etcd, kube }: &Layout) -> bool {
    let is_usual_unit = etcd.config != etcd.unit_file && etcd.files == EtcdFiles::usual(&etcd.pki);
    let fits_kubeadm = etcd.config_file.is_none() && (etcd.is_pod() || is_usual_unit);
    cluster.etcd_hosts.is_empty() && (kube.installed == Installed::Copies || fits_kubeadm)
}

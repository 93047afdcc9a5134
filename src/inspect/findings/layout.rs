//! Layouts that the check can read, but the steps cannot change.

use super::{Code, View};
use crate::cluster::{Cluster, EtcdFiles, EtcdLayout, Installed, Node};

pub(super) fn check(view: &View<'_>) {
    let cluster = view.cluster;
    let masters = &cluster.masters;
    let can_change = |node: &Node| {
        let layout = cluster.layout(node);
        // kubeadm's steps also create etcd.
        let can_add = layout.kube.installed == Installed::Copies || layout.etcd.is_pod();
        can_change_members(cluster, &layout.etcd) && (can_add || masters.add.is_empty())
    };
    let mut others = view.current().filter(|(node, _)| !can_change(node));
    let Some(etcd) = others.find_map(|(_, seen)| seen.etcd.as_ref()) else { return };
    if !masters.add.is_empty() || !masters.remove.is_empty() {
        view.on(None).block(
            Code::ClusterLayout,
            tr!("banister cannot change the masters of this cluster yet: its etcd runs from {file}", file = etcd.layout.flags_file().display()),
            trs!("The steps need an etcd in a static pod, or one that is a systemd unit with an environment file and certificates with their usual names."),
            trs!("Use the tool that created the cluster. `banister check` works with it."),
        );
    }
}

/// Whether the steps can add and remove members of this etcd: it runs on the masters, in a static pod or as a unit with an
/// environment file and certificates with their usual names.
pub fn can_change_members(cluster: &Cluster, etcd: &EtcdLayout) -> bool {
    let is_usual_unit = etcd.config != etcd.unit_file && etcd.files == EtcdFiles::usual(&etcd.pki);
    cluster.etcd_hosts.is_empty() && etcd.config_file.is_none() && (etcd.is_pod() || is_usual_unit)
}

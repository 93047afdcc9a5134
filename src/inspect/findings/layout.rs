//! Layouts that the check can read, but the steps cannot change.

use std::path::Path;

use super::{Code, View};
use crate::{
    cluster::{Cluster, Layout, Node},
    inspect::HostSeen,
};

pub(super) fn check(view: &View<'_>) {
    if view.cluster.etcd().is_none() {
        return;
    }
    let Some(why) = view.current().find_map(|(node, seen)| obstacle(view.cluster, node, seen)) else { return };
    view.on(None).block(
        Code::ClusterLayout,
        tr!("banister cannot change the masters of this cluster yet: {why}", why),
        trs!("The steps would not cover every part of a master in this layout."),
        trs!("Use the tool that created the cluster. You can still use `banister check`."),
    );
}

fn obstacle(cluster: &Cluster, node: &Node, seen: &HostSeen) -> Option<String> {
    let layout = cluster.layout(node);
    let etcd = seen.etcd.as_ref()?;
    if !can_change_members(layout) {
        return Some(tr!("its etcd is configured in {file}", file = etcd.layout.flags_file().display()));
    }
    let wal = etcd.flags.as_ref()?.get("wal-dir").filter(|dir| dir.starts_with('/'));
    let dir = wal.filter(|dir| !layout.etcd.is_pod() && !Path::new(dir).starts_with(&layout.etcd.data))?;
    Some(tr!("etcd's write-ahead log is in {dir}, outside of its data directory", dir))
}

/// Whether the steps can add and remove members of this etcd. A static pod must have its settings as flags.
pub fn can_change_members(Layout { etcd, .. }: &Layout) -> bool {
    !etcd.is_pod() || etcd.config_file.is_none()
}

//! Compares the masters in the data to restore with the masters that exist now.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::{Survivor, contents::OldMember, masters::find_address};
use crate::{
    cluster::Cluster,
    remote::{Reader, clean},
};

/// How the masters have changed since the restored data was written. It is part of the restore record, because the
/// restored etcd no longer has the old member list.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct MasterChanges {
    /// The addresses of the masters that were added later.
    pub joined: Vec<IpAddr>,
    /// The masters that have left for good. A lost master that the cluster file still lists may return, so it is not here.
    pub departed: Vec<Departed>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Departed {
    /// The name of its etcd member, or its name in the cluster file.
    pub name: String,
    /// `None` if its DNS name no longer resolves.
    pub address: Option<IpAddr>,
}

impl MasterChanges {
    /// `file` has the masters of the cluster file, and `members` are those in the data to restore.
    pub(super) async fn find(file: &Cluster, remote: &Reader, survivors: &[Survivor], members: &[OldMember]) -> Self {
        let mut departed = Vec::new();
        for member in members.iter().filter(|member| survivors.iter().all(|one| !one.is(member))) {
            let address = find_address(file, remote, survivors[0].host(), member).await;
            departed.push(Departed { name: clean::line(&member.name), address });
        }
        // The data can still have the Node of a master whose member had already been removed.
        for node in &file.masters.remove {
            if departed.iter().all(|old| old.address != Some(node.address)) {
                departed.push(Departed { name: node.name.plain().to_owned(), address: Some(node.address) });
            }
        }
        let current: Vec<_> = file.masters.target().chain(survivors.iter().map(|one| &one.node)).collect();
        departed.retain(|old| current.iter().all(|node| Some(node.address) != old.address));
        let is_new = |one: &&Survivor| !members.is_empty() && !members.iter().any(|member| one.is(member));
        Self { joined: survivors.iter().filter(is_new).map(|one| one.node.address).collect(), departed }
    }

    pub fn is_empty(&self) -> bool {
        self.joined.is_empty() && self.departed.is_empty()
    }
}

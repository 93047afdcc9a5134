//! The cluster as the guard reads it. Nothing here can change it.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use super::{Identity, Impact};
use crate::{
    cluster::{BackupName, Cluster, HostName, Node},
    inspect::{Observed, transition::Vault},
    remote::{Reader, etcd::EtcdLook, op::Effect},
};

pub struct Site {
    pub cluster: Arc<Cluster>,
    /// Only for facts that no step changes, such as paths and clocks.
    pub observed: Arc<Observed>,
    pub remote: Reader,
    pub etcd: EtcdLook,
    pub identity: Identity,
    pub mandate: super::Mandate,
    /// The file in which a host lists the checksums of the files that kubeadm has generated there for this change.
    pub generated: PathBuf,
}

impl Site {
    /// The masters after the change that have answered the preflight check.
    pub(super) fn masters(&self) -> impl Iterator<Item = &Node> {
        self.cluster.masters.target().filter(|node| self.observed.host(&node.name).is_some())
    }

    /// Converts a time of a host to this machine's clock. Both are seconds since the epoch.
    pub(super) fn own_time(&self, host: &HostName, time: i64) -> i64 {
        time.saturating_sub(self.observed.host(host).map_or(0, |seen| seen.facts.clock_offset_ms / 1000))
    }

    /// Whether a path is one of banister's own copies: in one of its backup directories, or the vault of a rotation.
    pub(super) fn is_scratch(&self, path: &Path) -> bool {
        let dir = path.strip_prefix(&self.cluster.backup_dir).ok().and_then(|below| below.iter().next());
        path == Path::new(Vault::PATH) || dir.is_some_and(|name| BackupName::parse(&name.to_string_lossy()).is_some())
    }

    /// Whether an impact needs a review beyond rule 1.
    pub(super) fn matters(&self, impact: &Impact) -> bool {
        match impact {
            Impact::OnHost(_, Effect::Adds) => false,
            Impact::OnHost(_, effect) => !effect.path().is_some_and(|path| self.is_scratch(path)),
            _ => true,
        }
    }
}

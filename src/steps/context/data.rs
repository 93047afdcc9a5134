//! The data of a run, which all steps share.

use std::sync::Arc;

use crate::{
    actions::{Observer, wait::Condition},
    cluster::Layout,
    engine::SharedReads,
    guard::{Identity, Mandate, Site},
    inspect::Observed,
    remote::{HostReader, Reader, etcd::EtcdLook, op::JoinPhase},
    steps::prelude::*,
};

/// Context that all steps share. It has no way to change a host or the cluster: only the actions of an approved plan do
/// that.
#[derive(Clone)]
pub struct Ctx {
    pub cluster: Arc<Cluster>,
    pub remote: Reader,
    pub etcd: EtcdLook,
    /// Result of the preflight check at the start of this run. Use it only for data that no step changes.
    pub observed: Arc<Observed>,
    /// The index of the Nodes in `observed`.
    pub node_index: Arc<super::NodeIndex>,
    /// Name of the backup directory of this procedure, below [`Cluster::backup_dir`] and below `local_dir`.
    pub backup_name: String,
    /// Directory for fetched backups on the operator's machine.
    pub local_dir: PathBuf,
    /// After [`Self::after_adding`]: the masters that count as existing, but are not yet when the run starts.
    pub added: Vec<HostName>,
    /// Whether a step of this run has changed something, or one of an interrupted run whose canary has not passed.
    pub has_changed: Arc<std::sync::atomic::AtomicBool>,
}

impl Ctx {
    /// Reads from a host.
    pub fn on<'a>(&'a self, host: &'a HostName) -> HostReader<'a> {
        self.remote.on(host)
    }

    /// The same context, which asks the masters and etcd hosts each question only once.
    pub(in crate::steps) fn sharing(&self, reads: &SharedReads) -> Self {
        let remote = reads.reader(|| self.remote.cached_except_workers(self.cluster.clone()));
        Self { remote, ..self.clone() }
    }

    /// Paths and names on a host.
    pub fn layout(&self, host: &impl AsRef<HostName>) -> &Layout {
        self.cluster.layout(host)
    }

    /// The same cluster for the guard.
    pub fn site(&self, identity: Identity, mandate: Mandate) -> Site {
        let cluster = self.cluster.clone();
        let observed = self.observed.clone();
        let generated = JoinPhase::generated_list(&self.join_dir());
        Site { cluster, observed, remote: self.remote.clone(), etcd: self.etcd.clone(), identity, mandate, generated }
    }

    /// The directory on a new master that has the configuration of `kubeadm join` while that runs.
    pub fn join_dir(&self) -> PathBuf {
        self.backup_dir().join("join")
    }

    /// Checks a condition once, and lists everything that does not hold.
    pub async fn missing(&self, condition: &impl Condition) -> Result<Vec<String>> {
        Observer::silent(&self.remote, &self.etcd).missing(condition).await
    }
}

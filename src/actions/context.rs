//! Everything that an action can use. The hosts are private to this file, so no action reaches one past the guard.

use std::{fmt, sync::Arc};

use serde_json::Value;
use tokio::sync::mpsc::{self, UnboundedSender};

use super::{ActionError, ActionProgress, Lease, wait::Condition};
use crate::{
    cluster::{Cluster, HostName, MaxUnavailable},
    guard::{Admit, Intended},
    remote::{
        Io, Op, Output, Reader, RemoteError, SecretBytes, SharedRemote,
        etcd::{EtcdApi, EtcdLook},
        kube::{ApiAt, KubeApi, KubeError},
    },
};

#[derive(Clone)]
pub struct ActionContext {
    remote: SharedRemote,
    guard: Arc<dyn Admit>,
    pub etcd: Arc<EtcdApi>,
    pub progress: UnboundedSender<ActionProgress>,
    /// Cluster lock. Checked before a change and after a wait.
    pub lock: Lease,
    /// For the pods that an undo restarts: its run log has no limit.
    pub max_unavailable: MaxUnavailable,
    /// Tells a wait where each host has its units and manifests.
    pub cluster: Arc<Cluster>,
    /// See [`Observed::clock_spread`](crate::inspect::Observed::clock_spread).
    pub clock_spread: i64,
    /// Text before each line: the name of the host, if several hosts work in parallel.
    prefix: String,
}

impl ActionContext {
    pub fn new(
        remote: SharedRemote,
        guard: Arc<dyn Admit>,
        etcd: Arc<EtcdApi>,
        lock: Lease,
        progress: UnboundedSender<ActionProgress>,
    ) -> Self {
        Self {
            remote,
            guard,
            etcd,
            progress,
            lock,
            max_unavailable: MaxUnavailable::default(),
            cluster: Arc::default(),
            clock_spread: 0,
            prefix: String::new(),
        }
    }

    /// Runs an operation, if the guard admits it. A non-zero exit status is not an error.
    pub async fn run(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, ActionError> {
        self.guard.admit(host, op).await?;
        Ok(self.remote.run(host, op, io).await?)
    }

    /// Like [`Self::run`], but fails if the status is not 0.
    pub async fn run_ok(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, ActionError> {
        Ok(self.run(host, op, io).await?.checked(host, op)?)
    }

    /// A client for the changes in [`Action::impacts`](super::Action::impacts).
    pub async fn api(&self, at: &ApiAt) -> Result<KubeApi, KubeError> {
        KubeApi::open(&self.remote, at).await
    }

    /// Sends a merge patch for a ConfigMap or a Secret, after announcing the data that results from it.
    pub async fn merge_data(&self, api: &KubeApi, path: &str, patch: &SecretBytes) -> Result<Value, ActionError> {
        let fields: Value = serde_json::from_slice(patch.expose()).unwrap_or_default();
        if fields["data"].is_object()
            && let Some(object) = api.find(path).await?
        {
            self.guard.announce(vec![Intended::patched(path, &object, &fields)]).await?;
        }
        Ok(api.merge(path, patch).await?)
    }

    #[must_use]
    pub fn guarded_by(self, guard: Arc<dyn Admit>) -> Self {
        Self { guard, ..self }
    }

    /// See [`Remote::allow_login`](crate::remote::Remote::allow_login).
    pub fn allow_login(&self, host: &HostName) {
        self.remote.allow_login(host);
    }

    /// The hosts, for functions that only read.
    pub fn reader(&self) -> Reader {
        Reader::new(self.remote.clone())
    }

    /// The same context for one of several hosts that work in parallel. Each line then starts with its name.
    #[must_use]
    pub fn naming(&self, host: &HostName) -> Self {
        Self { prefix: format!("{host}: "), ..self.clone() }
    }

    /// The same context without any progress.
    #[must_use]
    pub fn quiet(&self) -> Self {
        Self { progress: mpsc::unbounded_channel().0, ..self.clone() }
    }

    /// The part of this context that only reads and reports.
    pub fn observer(&self) -> Observer {
        Observer {
            remote: self.reader(),
            etcd: EtcdLook::from(self.etcd.clone()),
            progress: self.progress.clone(),
            prefix: self.prefix.clone(),
        }
    }

    /// Sends a remark.
    pub fn say(&self, line: impl fmt::Display) {
        self.observer().say(line);
    }
}

/// Everything that a [`Condition`] can use: it reads and reports, but changes nothing.
pub struct Observer {
    pub remote: Reader,
    pub etcd: EtcdLook,
    progress: UnboundedSender<ActionProgress>,
    prefix: String,
}

impl Observer {
    /// An observer for probes. It reports nothing.
    pub fn silent(remote: &Reader, etcd: &EtcdLook) -> Self {
        let progress = mpsc::unbounded_channel().0;
        Self { remote: remote.clone(), etcd: etcd.clone(), progress, prefix: String::new() }
    }

    /// Checks a condition once, and lists everything that does not hold.
    pub async fn missing<C: Condition>(&self, condition: &C) -> Result<Vec<String>, ActionError> {
        condition.check(self, &mut C::Memory::default()).await
    }

    /// Sends a remark. Ignores a closed channel.
    pub fn say(&self, line: impl fmt::Display) {
        let _ = self.progress.send(ActionProgress::Line(format!("{}{line}", self.prefix)));
    }

    /// Shows the last lines of a log. Ignores an error: the log only helps to find a cause.
    pub fn show_log(&self, log: Result<String, RemoteError>) {
        for line in log.unwrap_or_default().lines() {
            self.say(line);
        }
    }
}

//! Verifies an etcd snapshot: reads its status, and restores it with the cluster's own etcd tools.

use std::path::PathBuf;

use serde::Deserialize;

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, fail};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::restore::read_snapshot_revision,
    remote::{Do, Io, Look, Op},
};

/// Restores a snapshot into a scratch directory and compares the revisions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifySnapshot {
    pub host: HostName,
    /// Directory of the etcd tools.
    pub bin: PathBuf,
    pub path: PathBuf,
    pub scratch: PathBuf,
    /// Revision of etcd before the snapshot was taken. The snapshot can't be older.
    pub at_least: i64,
}

/// Output of `snapshot status -w json`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    hash: u64,
    revision: i64,
    total_key: u64,
    total_size: u64,
}

impl VerifySnapshot {
    fn ops(&self) -> [Op; 2] {
        let bin = self.bin.clone();
        let path = self.path.clone();
        [
            Look::SnapshotStatus { bin: bin.clone(), path: path.clone() }.into(),
            Do::SnapshotTrial { bin, path, scratch: self.scratch.clone() }.into(),
        ]
    }

    async fn status(&self, cx: &ActionContext, op: &Op) -> Result<Status, ActionError> {
        let out = cx.run_ok(&self.host, op, Io::default()).await?;
        // etcdctl 3.3 may print warnings before and after the JSON.
        if let Some(status) = out.text().lines().find_map(|line| serde_json::from_str(line.trim()).ok()) {
            return Ok(status);
        }
        fail(tr!(
            "{host}: {summary} returned no status; run again to take a new snapshot",
            host = self.host,
            summary = op.summary()
        ))
    }
}

impl Action for VerifySnapshot {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, self.ops())
    }

    fn shown(&self) -> Shown {
        Shown {
            host: Some(self.host.clone()),
            title: tr!(
                "verify {path}: read its status, and restore it to a temporary directory",
                path = self.path.display()
            ),
            commands: self.ops().map(|op| op.script()).join("\n\n"),
            short: ShortCommand::of(&self.host, self.ops()),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        self.verify(cx).await.map(drop)
    }
}

impl VerifySnapshot {
    /// Returns the revision of the snapshot.
    pub(super) async fn verify(&self, cx: &ActionContext) -> Result<i64, ActionError> {
        let [status, trial] = self.ops();
        let taken = self.status(cx, &status).await?;
        cx.say(tr!(
            "snapshot: hash {hash}, revision {revision}, {keys} keys, {size} bytes",
            hash = format_args!("{:08x}", taken.hash),
            revision = taken.revision,
            keys = taken.total_key,
            size = taken.total_size
        ));
        let restored = self.status(cx, &trial).await?;
        cx.say(tr!(
            "restored: revision {revision}, {keys} keys",
            revision = restored.revision,
            keys = restored.total_key
        ));
        let mut revision = taken.revision;
        // Until the first write after a restore, only the last compaction has the current revision.
        if revision < self.at_least {
            revision = read_snapshot_revision(&cx.reader(), &self.host, &self.path).await.unwrap_or(revision);
        }
        let why = if revision < self.at_least {
            tr!("is at revision {revision}, but etcd was already at {at_least}", revision, at_least = self.at_least)
        } else if restored.revision != taken.revision {
            tr!("restores to revision {revision}, not {wanted}", revision = restored.revision, wanted = taken.revision)
        } else {
            return Ok(revision);
        };
        fail(tr!("{host}: the snapshot {why}; run again to take a new one", host = self.host, why))
    }
}

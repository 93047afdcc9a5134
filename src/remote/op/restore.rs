//! The operations of a restore. Each `data` is etcd's data directory, and each `bin` has its programs.
//! A `wal` is the directory of `--wal-dir`. Each directory `member` that is not in use has its log inside.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{Do, Effect, Op, Owner, Service};
use crate::remote::{etcd::wal_end::CommitRecord, script::processes::Program};

/// Seconds that banister waits for an operation with a temporary etcd.
pub const TRIAL_DEADLINE: u64 = 1800;

/// Where the restored data waits. It is on etcd's own disk, so that a rename moves it into place.
pub fn staged(data: &Path) -> PathBuf {
    data.join(".banister-restore")
}

/// The only member of a restored cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstMember {
    pub name: String,
    pub peer_urls: Vec<String>,
    pub token: String,
    /// Higher than each one that a client has seen.
    pub revision: i64,
    /// Of its files.
    pub owner: Owner,
}

/// The names of variants and fields are part of the run log's format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RestoreOp {
    /// Copies etcd's programs out of its image, or else out of the container with this process.
    CopyTools {
        image: String,
        pid: Option<u32>,
        bin: PathBuf,
    },
    /// Saves a snapshot from a copy of a directory `member`. A temporary etcd adds what only the write-ahead log has.
    SnapshotOfData {
        bin: PathBuf,
        member: PathBuf,
        wal: Option<PathBuf>,
        path: PathBuf,
        /// Appended to the log of the copy, so that etcd also applies its last entries.
        commit: Option<CommitRecord>,
        /// Whether the log is known to be unusable, so that only the database is saved.
        #[serde(default)]
        skips_log: bool,
    },
    /// Restores a snapshot to [`staged`], with the member's revision if the tool can raise it. A temporary etcd then clears
    /// the alarms of the old members, and compacts. Deletes the file `count` of an earlier [`Self::TestStaged`].
    Stage {
        bin: PathBuf,
        snapshot: PathBuf,
        data: PathBuf,
        member: FirstMember,
        count: PathBuf,
        /// The smallest quota of the members, in bytes. A database that uses more than half of it is defragmented.
        quota: Option<u64>,
        /// Whether the operator has accepted a CORRUPT alarm. If not, the operation fails on one.
        #[serde(default)]
        clears_corrupt: bool,
    },
    /// Starts a temporary etcd on the final [`staged`] data, and writes its number of keys to the file `count`.
    TestStaged {
        bin: PathBuf,
        data: PathBuf,
        member: FirstMember,
        count: PathBuf,
    },
    /// Writes a revision as 8 bytes into the [`staged`] database.
    WriteRevision {
        data: PathBuf,
        offset: u64,
        revision: i64,
    },
    DropStaged {
        data: PathBuf,
    },
    /// Renames the directory `member` to `kept`, and moves the [`staged`] one into its place.
    Place {
        data: PathBuf,
        wal: Option<PathBuf>,
        kept: PathBuf,
    },
    /// The reverse of [`Self::Place`].
    Unplace {
        data: PathBuf,
        wal: Option<PathBuf>,
        kept: PathBuf,
    },
    /// Ends a process of a static pod, unless its ID has another `start` by now. Only etcd gets time for that.
    EndProcess {
        program: Program,
        pid: u32,
        start: u64,
    },
    /// Disables a unit, and ends it at once. Without etcd, an apiserver would wait a minute for its requests.
    KillUnit {
        unit: String,
    },
    /// Starts a unit, and does not wait: etcd reports its start only when it has quorum.
    LaunchUnit {
        unit: String,
    },
}

impl From<RestoreOp> for Do {
    fn from(part: RestoreOp) -> Self {
        Self::Restore { part: Box::new(part) }
    }
}

impl From<RestoreOp> for Op {
    fn from(part: RestoreOp) -> Self {
        Self::Do(part.into())
    }
}

impl RestoreOp {
    /// In seconds.
    pub(super) fn deadline(&self) -> u64 {
        if matches!(self, Self::SnapshotOfData { .. } | Self::Stage { .. } | Self::TestStaged { .. }) {
            TRIAL_DEADLINE
        } else {
            180
        }
    }

    pub(super) fn effect(&self) -> Effect {
        match self {
            Self::Place { data, .. } | Self::Unplace { data, .. } => Effect::Moves(data.join("member")),
            Self::EndProcess { program, .. } => Effect::Stops(Service::Pod(*program)),
            Self::KillUnit { unit } => Effect::Stops(Service::Unit(unit.clone())),
            Self::SnapshotOfData { path, .. } => Effect::writes(path, None),
            // The staged data is a copy that no client has used.
            Self::Stage { .. }
            | Self::TestStaged { .. }
            | Self::WriteRevision { .. }
            | Self::DropStaged { .. }
            | Self::CopyTools { .. }
            | Self::LaunchUnit { .. } => Effect::Adds,
        }
    }

    pub(super) fn summary(&self) -> String {
        match self {
            Self::CopyTools { .. } => tr!("copy the etcd binaries from the image"),
            Self::SnapshotOfData { member, .. } => {
                tr!("save a snapshot from a copy of {path}", path = member.display())
            }
            Self::Stage { data, .. } => {
                tr!("restore the snapshot to {path}", path = staged(data).display())
            }
            Self::TestStaged { .. } => tr!("test that etcd starts on the restored data"),
            Self::WriteRevision { .. } => tr!("raise the revision, if this etcd's tools cannot"),
            Self::DropStaged { data } => tr!("remove {path} and its contents", path = staged(data).display()),
            Self::Place { data, .. } => {
                tr!("switch to the restored data, and keep the old data in {path}", path = data.display())
            }
            Self::Unplace { data, .. } => tr!("switch back to the old data in {path}", path = data.display()),
            Self::EndProcess { program, .. } => tr!("stop {name}", name = program.name()),
            Self::KillUnit { unit } => format!("systemctl disable {unit}.service, systemctl kill {unit}.service"),
            Self::LaunchUnit { unit } => format!("systemctl start {unit}.service"),
        }
    }
}

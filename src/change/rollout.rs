//! What a planner decides. `steps::rollout` writes it, restarts its readers, resumes it and rolls it back.

use super::{FileChange, Proof};
use crate::cluster::HostName;

#[derive(Clone, Default)]
pub struct Rollout {
    /// The files of each host are next to each other, and are written in this order.
    pub files: Vec<FileChange>,
    pub order: Order,
    pub way_back: WayBack,
    /// The masters whose apiserver serves nobody, although it may run. They need not take turns.
    pub idle: Vec<HostName>,
    /// What must hold on each host before [`Order::OnProbation`] confirms its change.
    pub proofs: Vec<Proof>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Order {
    /// For files that old and new processes both accept. A later step restarts their readers.
    #[default]
    WriteAllThenRestart,
    /// Each host is written, restarted and verified before the next one, so that a bad setting stops at the first host.
    /// Workers follow in batches.
    HostByHost,
    /// The same, with a timer on each host that rolls the change back unless its proofs pass, even if banister has been killed.
    OnProbation,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum WayBack {
    /// `banister undo` restores each file, unless its old certificate has expired by then.
    #[default]
    Undo,
    /// The same, but only until this time in seconds since the epoch.
    UndoUntil(i64),
    /// Another rollout leads back. The number keeps the rollback copies of each attempt apart, because they can hold
    /// different keys.
    Forward { attempt: u64 },
}

impl WayBack {
    /// The time until which an undo restores the files. `None` if it never does.
    pub fn until(&self) -> Option<i64> {
        match self {
            Self::Undo => Some(i64::MAX),
            Self::UndoUntil(time) => Some(*time),
            Self::Forward { .. } => None,
        }
    }
}

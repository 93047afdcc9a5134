//! What a procedure finds out beyond the preflight check.

use std::sync::Arc;

use super::{Goal, Steps};
use crate::{
    cluster::{BackupName, HostName},
    guard::Mandate,
    inspect::Finding,
    steps::Ctx,
};

/// The result of [`Procedure::examine`](super::Procedure::examine). The default is that of a procedure that needs only the
/// preflight check.
#[derive(Clone, Default)]
pub struct Examination {
    pub(super) mandate: Mandate,
    pub(super) decision: Option<Arc<dyn Decision>>,
    /// The name of the backup directory, if the hosts determine it.
    pub(super) backup_name: Option<BackupName>,
    /// The problems that no stage solves, and that the command will end with.
    pub(super) unsolved: Vec<Finding>,
    /// The unreachable hosts that the operator must have powered off.
    pub must_be_off: Vec<HostName>,
    /// The procedure that follows a successful run, after a new preflight check.
    pub(super) then: Option<Goal>,
    /// Whether the delegate prepares a restore. Like the restore, it then cannot require a majority for the cluster lock.
    pub(super) precedes_restore: bool,
    /// The summary of a last round, which only verifies what earlier rounds have changed.
    pub(super) conclusion: Option<String>,
    /// The procedure that runs on behalf of the examined one, with its own run log and undo.
    pub(super) delegate: Option<Goal>,
}

/// A procedure's own type for what it has decided, from which its steps follow.
pub(super) trait Decision: Send + Sync {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps);
}

//! Tests the directory on this machine that a run writes to, before the first change.

use super::catalog;
use crate::{
    backups::{self, BackupError, Problem},
    engine::PhasedStep,
    inspect::Finding,
    steps::Ctx,
};

/// Space for a kubeconfig or the record of a backup, in bytes.
const SMALL_FILES: u64 = 1 << 20;

/// The run log needs no test, because it is created before the first change.
pub(super) fn blocker(cx: &Ctx, steps: &[PhasedStep]) -> Option<Finding> {
    steps.iter().find(|step| catalog::saves_locally(step.about()))?;
    let why = match backups::free_space(&cx.local_dir.join(&cx.backup_name)) {
        Ok(SMALL_FILES..) => return None,
        Ok(_) => tr!("the disk is full"),
        Err(BackupError { problem: Problem::Unwritable(why), .. }) => why,
        Err(error) => error.to_string(),
    };
    Some(Finding::block(
        None,
        tr!("cannot write to {dir} on this machine: {why}", dir = cx.local_dir.display(), why),
        trs!("The run saves a snapshot, a kubeconfig or the record of a backup there."),
        trs!("Make that directory writable and free up space in it, or set XDG_DATA_HOME to a different directory."),
    ))
}

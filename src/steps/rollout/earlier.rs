//! Finds the outdated processes of a rollout that keeps no record on the hosts, so that it also works with a full disk or an
//! unreachable master. It remembers which processes ran before its restarts began. Any other one has read the current files.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use tokio::time::{Instant, sleep_until};

use crate::{
    inspect::{HostSeen, Modified, is_rotated, transition::ProcessId},
    remote::locked,
    steps::prelude::*,
};

/// A process that starts this long after a write is newer than the file beyond doubt, so that the next run leaves it alone.
const UNAMBIGUOUS: Duration = Duration::from_secs(2);

/// The two lists of processes that a rollout reads from a host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::steps) enum Listing {
    Components,
    Holders,
}

#[derive(Default)]
struct Memory {
    written_at: Option<Instant>,
    first: BTreeMap<(HostName, Listing), Vec<ProcessId>>,
}

/// All steps of a run share it.
#[derive(Clone, Default)]
pub struct FirstListings(Arc<Mutex<Memory>>);

/// The processes of one host that were in its first listing.
pub(in crate::steps) struct Earlier<'a> {
    seen: &'a HostSeen,
    has_written: bool,
    processes: Vec<ProcessId>,
}

impl FirstListings {
    /// Begins again after the run has written files, because a process can have started just before the write.
    pub(in crate::steps) fn note_write(&self) {
        *locked(&self.0) = Memory { written_at: Some(Instant::now()), ..Memory::default() };
    }

    /// Waits until the written files are old enough for the restarts to begin.
    pub(in crate::steps) async fn let_files_age(&self) {
        let written_at = locked(&self.0).written_at;
        if let Some(time) = written_at {
            sleep_until(time + UNAMBIGUOUS).await;
        }
    }

    /// Returns the first listing of a host, and remembers `running` if there is none yet.
    pub(in crate::steps) fn earlier<'a>(
        &self,
        node: &Node,
        seen: &'a HostSeen,
        listing: Listing,
        running: impl Iterator<Item = ProcessId>,
    ) -> Earlier<'a> {
        let mut memory = locked(&self.0);
        let processes = memory.first.entry((node.name.clone(), listing)).or_insert_with(|| running.collect()).clone();
        Earlier { seen, has_written: memory.written_at.is_some(), processes }
    }

    pub(in crate::steps) fn components<'a>(&self, node: &Node, seen: &'a HostSeen) -> Earlier<'a> {
        self.earlier(node, seen, Listing::Components, seen.components.running().filter_map(ProcessId::of))
    }
}

impl<'a> Earlier<'a> {
    /// The processes that the preflight check has found on a host.
    pub(super) fn of_check(seen: &'a HostSeen) -> Self {
        Self { seen, has_written: false, processes: seen.components.running().filter_map(ProcessId::of).collect() }
    }

    /// Whether a process may have read an earlier version of a file. `is_written` means that this procedure has replaced it.
    pub(in crate::steps) fn predates(&self, process: ProcessId, file: &FileState, is_written: bool) -> bool {
        let modified = if is_written && self.has_written {
            Modified::Unsure
        } else {
            self.seen.modified_since(file, process.start)
        };
        modified.needs_restart(self.processes.contains(&process))
    }
}

/// States of the files, each with whether this kind of step has replaced it: then it differs from its rollback copy.
pub(in crate::steps) async fn stat_written(
    cx: &Ctx,
    step: &About,
    host: &HostName,
    paths: Vec<PathBuf>,
) -> Result<Vec<(FileState, bool)>> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let backup = |path: &Path| cx.backup_path(step.kind, path);
    // The mark of a backup whose file did not exist. Only kubelet's own is issued then.
    let absent = |path: &Path| backup(path).with_added_extension("absent");
    let marks = paths.iter().filter(|path| is_rotated(path)).map(|path| absent(path));
    let all = paths.iter().cloned().chain(paths.iter().map(|path| backup(path))).chain(marks).collect();
    let mut files = cx.remote.on(host).stat_any_mode(all).await?;
    let backups = files.split_off(paths.len().min(files.len()));
    let with_flag = |(file, old): (FileState, &FileState)| {
        let was_missing = backups.iter().any(|mark| mark.kind == FileKind::File && mark.path == absent(&file.path));
        let is_written = was_missing || (old.kind == FileKind::File && old.sha256 != file.sha256);
        (file, is_written)
    };
    Ok(files.into_iter().zip(&backups).map(with_flag).collect())
}

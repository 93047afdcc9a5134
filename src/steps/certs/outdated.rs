//! Remembers which processes ran before the restarts of a renewal began. Any other process has read the current files.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use tokio::time::{Instant, sleep_until};

use crate::{
    inspect::{HostSeen, Modified, transition::ProcessId},
    remote::locked,
    steps::prelude::*,
};

/// A process that starts this long after a write is newer than the file beyond doubt, so that the next run leaves it alone.
const UNAMBIGUOUS: Duration = Duration::from_secs(2);

/// The two lists of processes that a renewal reads from a host.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Listing {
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
pub struct Outdated(Arc<Mutex<Memory>>);

/// The processes of one host that were in its first listing.
pub(super) struct Earlier<'a> {
    seen: &'a HostSeen,
    has_written: bool,
    processes: Vec<ProcessId>,
}

impl Outdated {
    /// Begins again after the run has written certificates, because a process can have started just before the write.
    pub(super) fn note_write(&self) {
        *locked(&self.0) = Memory { written_at: Some(Instant::now()), ..Memory::default() };
    }

    /// Waits until the written files are old enough for the restarts to begin.
    pub(super) async fn let_files_age(&self) {
        let written_at = locked(&self.0).written_at;
        if let Some(time) = written_at {
            sleep_until(time + UNAMBIGUOUS).await;
        }
    }

    /// Returns the first listing of a host, and remembers `running` if there is none yet.
    pub(super) fn earlier<'a>(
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

    pub(super) fn components<'a>(&self, node: &Node, seen: &'a HostSeen) -> Earlier<'a> {
        self.earlier(node, seen, Listing::Components, seen.components.running().filter_map(ProcessId::of))
    }
}

impl Earlier<'_> {
    /// Whether a process may have read an earlier version of a file. `is_renewed` means that this procedure has replaced it.
    pub(super) fn predates(&self, process: ProcessId, file: &FileState, is_renewed: bool) -> bool {
        let modified = if is_renewed && self.has_written {
            Modified::Unsure
        } else {
            self.seen.modified_since(file, process.start)
        };
        modified.needs_restart(self.processes.contains(&process))
    }
}

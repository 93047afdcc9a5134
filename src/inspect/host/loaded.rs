//! The only comparison of a file's time with the start of a process. Both are times of the same host.
//!
//! It is meant for files that another tool or an interrupted run has changed. For its own changes, a run compares the
//! identities of processes.

use super::{Component, HostSeen};
use crate::remote::{FileKind, FileState};

/// Linux has 100 clock ticks per second on all platforms of Kubernetes.
const TICKS: i64 = 100;

/// Whether a file was modified after a process started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Modified {
    Yes,
    No,
    /// The times are too close, or one of them is unknown or wrong.
    Unsure,
}

impl Modified {
    /// Whether a run must restart the process. If unsure, it does so only for one that `ran_before` its restarts began, so
    /// that its own restart settles the doubt.
    pub fn needs_restart(self, ran_before: bool) -> bool {
        self == Self::Yes || (self == Self::Unsure && ran_before)
    }
}

impl HostSeen {
    /// Compares a file with a `start` in clock ticks since the boot.
    pub fn modified_since(&self, file: &FileState, start: u64) -> Modified {
        if file.kind != FileKind::File {
            return Modified::No;
        }
        // A file from the future means that the clock has been set back. The offset of a clock has an error, too.
        let latest = self.now().saturating_add_unsigned(self.facts.clock_error_ms / 1000 + 1);
        if self.facts.boot == 0 || file.changed > latest {
            return Modified::Unsure;
        }
        // The times of the boot and of the file are both rounded down to whole seconds.
        let started = self.facts.boot.saturating_mul(TICKS).saturating_add_unsigned(start);
        match file.changed.saturating_mul(TICKS).saturating_sub(started) {
            later if later > TICKS => Modified::Yes,
            later if later <= -TICKS => Modified::No,
            _ => Modified::Unsure,
        }
    }

    /// Compares a file with the process of a component. One without a process will read the current file.
    pub fn modified_since_start(&self, file: &FileState, component: &Component) -> Modified {
        component.process.as_ref().map_or(Modified::No, |process| self.modified_since(file, process.start))
    }
}

//! Finds the earlier changes whose snapshots and rollback copies are no longer needed.

use super::Runs;
use crate::{
    actions::UndoAction,
    change::rebuild,
    cluster::{BackupName, backup_name},
    engine::run_log::Record,
    inspect::restore,
    steps::backup::outdated::Outdated,
};

/// The number of changes whose copies are always kept, including the current one.
pub(super) const KEPT: usize = 3;

/// How far the latest run of a change has come.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
enum Progress {
    #[default]
    Unfinished,
    Complete,
    /// A release that promised never to delete its copies has taken part.
    OfEarlierRelease,
}

/// What the run logs of a change tell about the need for its copies.
#[derive(Default)]
pub(super) struct Retention {
    progress: Progress,
    /// Whether the run that is being read was to go through its last phase.
    has_all_phases: bool,
    /// When the last certificate expires that an undo restores, in seconds since the epoch.
    certs_expire: Option<i64>,
}

impl Retention {
    pub fn restores_expired_certs(&self) -> bool {
        self.certs_expire.is_some_and(|at| at <= jiff::Timestamp::now().as_second())
    }

    pub fn add(&mut self, record: &Record) {
        match record {
            _ if self.progress == Progress::OfEarlierRelease => {}
            Record::Run { has_all_phases: None, .. } => self.progress = Progress::OfEarlierRelease,
            Record::Run { has_all_phases: Some(all), .. } => self.has_all_phases = *all,
            Record::Intent { undo, .. } => {
                self.progress = Progress::Unfinished;
                for action in undo {
                    if let UndoAction::RestoreCert { until, .. } = action {
                        self.certs_expire = self.certs_expire.max(Some(*until));
                    }
                }
            }
            Record::End { code: 0, .. } if self.has_all_phases => self.progress = Progress::Complete,
            _ => {}
        }
    }
}

/// Whether no undo can go back past these runs.
fn is_barrier(runs: &Runs, name: &BackupName) -> bool {
    runs.has_permanent_change
        || (runs.undoable > 0 && [backup_name::ROTATE, backup_name::MOVE].contains(&name.procedure.as_str()))
}

/// `all` has the oldest change first. The latest `kept` ones are never outdated.
pub(super) fn find<'a>(all: impl DoubleEndedIterator<Item = &'a Runs>, kept: usize) -> Vec<Outdated> {
    let now = jiff::Timestamp::now().as_second();
    let earlier = all.rev().filter(|runs| runs.has_approval);
    let mut found = Vec::new();
    let mut is_cut_off = false;
    for (later, runs) in earlier.enumerate() {
        let Some(name) = BackupName::parse(&runs.backup_name) else { continue };
        let has_expired = name.procedure != backup_name::ADD && runs.retention.certs_expire.is_some_and(|at| at < now);
        let can_roll_back = runs.undoable > 0 && !is_cut_off && !has_expired;
        is_cut_off |= is_barrier(runs, &name);
        let has_records = [restore::ID, rebuild::ID].contains(&name.procedure.as_str());
        let is_complete = runs.retention.progress == Progress::Complete && runs.damage().is_none();
        if later >= kept && is_complete && !has_records {
            found.push(Outdated { name, can_roll_back });
        }
    }
    found
}

//! Gives the guard the earlier runs of a procedure.

use super::{
    run_log::{Line, Record},
    undo::undone,
};
use crate::guard::Ledger;

/// First format with checksums.
const WITH_CHECKSUMS: u32 = 4;

/// Adds the records of the next run of a procedure.
pub fn extend_ledger(ledger: &mut Ledger, lines: &[Line]) {
    // Time of the line before, and start of a step in an older format.
    let mut last = 0;
    let mut old_step = None;
    let mut cluster = None;
    for line in lines {
        let at = line.at.parse::<jiff::Timestamp>().map_or(last, jiff::Timestamp::as_second);
        match &line.record {
            Record::Run { .. } | Record::End { .. } => interrupt(ledger, old_step.take(), last),
            Record::Cluster(then) => cluster = Some(then),
            Record::Before { found, intended, .. } if found.is_empty() => ledger.announces(intended),
            Record::Before { found, intended, .. } => ledger.begins(at, found, intended),
            Record::After { changed, .. } => ledger.ends(at, changed),
            Record::Intent { step, .. } if line.v < WITH_CHECKSUMS && undone(step).is_none() => old_step = Some(at),
            Record::Intent { undo, .. } => {
                if let Some(cluster) = cluster {
                    for action in undo {
                        ledger.changes(&action.host(), cluster);
                    }
                }
            }
            Record::Outcome { .. } => {
                if let Some(from) = old_step.take() {
                    ledger.without_checksums(from, at);
                }
                ledger.ends_unseen(at);
            }
            _ => {}
        }
        last = at;
    }
    interrupt(ledger, old_step, last);
}

/// A run ends, perhaps in the middle of a step.
fn interrupt(ledger: &mut Ledger, old_step: Option<i64>, at: i64) {
    ledger.ends_unseen(at);
    if let Some(from) = old_step {
        ledger.without_checksums(from, at);
    }
}

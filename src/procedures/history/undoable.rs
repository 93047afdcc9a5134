//! Finds the steps of a change that an undo reverses.

use crate::{
    engine::{
        run_log::{Line, Record},
        undo::{Begun, update_begun},
    },
    procedures::catalog,
    steps::{clients, etcd, host, restore},
};

/// The steps that an undo reverses, latest first. `lines` are the records of all runs of one change.
pub fn begun(lines: &[Line]) -> Vec<Begun> {
    let mut undoable = Undoable::default();
    undoable.add(lines);
    undoable.into_steps()
}

/// Collects the steps of [`begun`] from one run log after another.
#[derive(Default)]
pub(super) struct Undoable {
    /// Oldest first.
    pub steps: Vec<Begun>,
    pub has_removal: bool,
    can_stop_api: bool,
}

impl Undoable {
    pub fn add(&mut self, lines: &[Line]) {
        let removal = self.last_removal(lines);
        if removal.is_some() {
            self.has_removal = true;
            self.steps.clear();
        }
        update_begun(&mut self.steps, &lines[removal.unwrap_or(0)..]);
        self.steps.retain(|begun| catalog::undo_phase(kind_of(&begun.step)).is_some());
        if self.has_removal {
            self.steps.retain(|begun| !begun.step.starts_with(clients::lists::PREFIX));
        }
    }

    /// Returns the steps, latest first.
    pub fn into_steps(mut self) -> Vec<Begun> {
        self.steps.reverse();
        self.steps
    }

    /// The line at which the removal of a member began, or at which the API became ready on restored data. An undo cannot go back
    /// further, because the older files name a master that is gone.
    fn last_removal(&mut self, lines: &[Line]) -> Option<usize> {
        let starts_api = |step: &str| kind_of(step) == restore::start::API.kind;
        let mut last = None;
        for (at, line) in lines.iter().enumerate() {
            let is_final = match &line.record {
                // In the run logs of 36ba000f, this step has no undo.
                Record::Intent { step, undo, .. } if starts_api(step) => {
                    self.can_stop_api = !undo.is_empty();
                    false
                }
                Record::ActionIntent { step, .. } if starts_api(step) => !self.can_stop_api,
                Record::ActionIntent { step, .. } => {
                    [etcd::remove::ABOUT.kind, host::retire::ABOUT.kind].contains(&kind_of(step))
                }
                Record::Outcome { step, error: None, .. } | Record::Found { step, .. } => {
                    starts_api(step) && self.can_stop_api
                }
                _ => false,
            };
            if is_final {
                last = Some(at);
            }
        }
        last
    }
}

fn kind_of(step: &str) -> &str {
    step.split('@').next().unwrap_or_default()
}

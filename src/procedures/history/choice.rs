//! Chooses the change that an undo reverses. That is the latest one of any kind, unless the operator names an earlier one.

use std::collections::BTreeSet;

use super::runs::Runs;
use crate::{
    cluster::Cluster,
    engine::{
        Risk,
        run_log::{Line, Record},
        undo::undone,
    },
    inspect::Finding,
    procedures::{Goal, catalog},
    remote::clean,
};

/// What the runs of one change have done to the cluster, whether or not it has a rollback.
#[derive(Default)]
pub(super) struct Effects {
    /// The steps that have changed the cluster and were not rolled back.
    steps: BTreeSet<String>,
    /// The position, among all run logs, of the last one that has changed or rolled back something.
    position: usize,
}

impl Effects {
    pub fn add(&mut self, position: usize, lines: &[Line], is_damaged: bool) {
        if is_damaged {
            self.position = position;
        }
        for line in lines {
            match &line.record {
                // Once the operator has rolled a change back, its restarts and tests no longer count.
                Record::Intent { step, confirmed_by, .. } if undone(step).is_some() => {
                    self.steps.retain(|own| confirmed_by == "undo" && undone(step) != Some(own.as_str()));
                    self.position = position;
                }
                Record::Intent { step, risk, .. } if *risk > Risk::ReadOnly && !catalog::only_prepares(step) => {
                    self.steps.insert(step.clone());
                    self.position = position;
                }
                Record::Undone { step, error: None } => self.steps.retain(|own| own != step),
                _ => {}
            }
        }
    }
}

impl Runs {
    pub(super) fn has_rollback(&self) -> bool {
        self.undoable > 0 && self.damage().is_none()
    }

    /// Whether the cluster still has something of this change, or may have.
    pub(super) fn is_in_effect(&self) -> bool {
        self.has_changes() || !self.effects.steps.is_empty() || self.damage().is_some()
    }

    fn describe(&self) -> String {
        let name = clean::line(&self.backup_name);
        match Goal::of_known_backup(&self.backup_name) {
            Some(goal) => format!("{name} ({})", goal.title()),
            None => name,
        }
    }
}

/// The changes of one cluster, as an undo sees them.
pub(in crate::procedures) struct Choice<'h> {
    /// The latest change that is still in effect.
    last: Option<&'h Runs>,
    /// The only change that can be rolled back: those after it have no rollback, and do not prevent its own.
    reversible: Option<&'h Runs>,
}

impl<'h> Choice<'h> {
    pub(super) fn among(all: &'h [Runs]) -> Self {
        let decisive = all.iter().rfind(|runs| runs.has_rollback() || runs.has_permanent_change);
        let lasting = all.iter().filter(|runs| runs.is_in_effect() && !runs.has_rollback());
        Self {
            last: lasting.chain(decisive).max_by_key(|runs| runs.effects.position).or(all.last()),
            reversible: decisive.filter(|runs| runs.has_rollback()),
        }
    }

    /// The runs that an undo is about. `named` is the value of `--change`.
    pub fn runs(&self, named: Option<&str>) -> Option<&'h Runs> {
        match named {
            Some(name) => self.reversible.filter(|runs| runs.backup_name == name),
            None => self.last,
        }
    }

    /// Why an undo must not run.
    pub fn objection(&self, named: Option<&str>, cluster: &Cluster) -> Option<Finding> {
        let last = self.runs(named);
        if last.is_some_and(|runs| runs.has_rollback() || !runs.is_in_effect()) {
            return None;
        }
        let report = format!("banister report {}", cluster.argument());
        let fix = match self.reversible {
            Some(earlier) => tr!(
                "To roll back the earlier change {change}, run `{command}`.",
                change = earlier.describe(),
                command = format!(
                    "banister undo {} --change {}",
                    cluster.argument(),
                    shell_words::quote(&earlier.backup_name)
                )
            ),
            None => tr!("No earlier change can be rolled back. `{report}` shows what each run did.", report),
        };
        if let Some(name) = named {
            let what = tr!("{name} is not a change that can be rolled back now", name = clean::line(name));
            let why = trs!("Changes are rolled back in reverse order, and never past a removal or a restore.");
            return Some(Finding::block(None, what, why, fix));
        }
        let change = last?.describe();
        Some(match last?.damage() {
            Some(damage) => Finding::block(
                None,
                tr!("the last change cannot be rolled back: {damage}", damage),
                tr!("A rollback of {change} would miss the steps that cannot be read.", change),
                tr!(
                    "Restore that file from a copy, or roll back manually with the help of `{report}`. {fix}",
                    report,
                    fix
                ),
            ),
            None => Finding::block(
                None,
                tr!("the last change has no rollback: {change}", change),
                trs!("Its remaining steps are permanent, so nothing was rolled back."),
                fix,
            ),
        })
    }
}

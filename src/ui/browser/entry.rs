//! The entries of a plan: each is one step, or the same step on several hosts.

use super::{Audience, Work};
use crate::{
    cluster::HostName,
    engine::{
        PlanView, Risk,
        event::StepState,
        texts::{self, StepText},
    },
    lang::ranges,
    ui::{brief::distinct, steps::StepRow},
};

#[derive(Debug, Clone)]
pub struct Entry<'r> {
    /// The indexes of its steps in the run. There is at least one.
    pub indexes: Vec<usize>,
    pub steps: Vec<&'r StepRow>,
}

/// Merges the steps with these indexes, in their order.
pub fn entries(all: &[StepRow], indexes: impl IntoIterator<Item = usize>) -> Vec<Entry<'_>> {
    let mut entries: Vec<Entry<'_>> = Vec::new();
    for index in indexes {
        let step = &all[index];
        let nearest = entries.iter_mut().rev().find(|entry| entry.repeats_as(step) || !entry.is_independent_of(step));
        match nearest.filter(|entry| entry.repeats_as(step)) {
            Some(entry) => {
                entry.indexes.push(index);
                entry.steps.push(step);
            }
            None => entries.push(Entry { indexes: vec![index], steps: vec![step] }),
        }
    }
    entries
}

/// What a step is for, in one sentence.
pub fn purpose(step: &StepRow) -> String {
    let text = texts::text(step.info.id.kind);
    if step.info.is_undo {
        return tr!("Rolls back this step: {how}.", how = text.undo.short);
    }
    let sentence = text.what.split_inclusive(". ").flat_map(|part| part.split_inclusive('。')).next();
    sentence.unwrap_or_default().trim_end().to_owned()
}

impl<'r> Entry<'r> {
    fn repeats_as(&self, step: &StepRow) -> bool {
        let traits = |step: &StepRow| {
            let had_nothing_to_do = matches!(step.state, StepState::AlreadyDone(_));
            (step.info.id.kind, step.info.phase, step.risk(), had_nothing_to_do, step.plan.is_some())
        };
        step.risk() < Risk::Quorum && traits(step) == traits(self.first())
    }

    /// Whether a later step may be shown before this entry: both are harmless, and they change different hosts.
    fn is_independent_of(&self, later: &StepRow) -> bool {
        let is_local = |step: &StepRow| step.info.id.host.is_some() && step.risk() <= Risk::Reversible;
        is_local(later) && self.steps.iter().all(|own| is_local(own) && own.info.id.host != later.info.id.host)
    }

    pub fn first(&self) -> &'r StepRow {
        self.steps[0]
    }

    pub fn first_index(&self) -> usize {
        self.indexes[0]
    }

    /// The step whose state stands for the entry.
    pub fn leading(&self) -> &'r StepRow {
        self.steps.iter().copied().find(|step| !step.is_done()).unwrap_or(self.first())
    }

    pub fn text(&self) -> &'static StepText {
        texts::text(self.first().info.id.kind)
    }

    /// The numbers of its steps, such as `7–9` or `3, 5`.
    pub fn numbers(&self) -> String {
        let range = |indexes: &[usize]| match indexes {
            [first, .., last] => format!("{}–{}", first + 1, last + 1),
            _ => (indexes[0] + 1).to_string(),
        };
        self.indexes.chunk_by(|a, b| a + 1 == *b).map(range).collect::<Vec<_>>().join(", ")
    }

    pub fn hosts(&self) -> String {
        ranges(self.steps.iter().filter_map(|step| step.info.id.host.as_ref()).map(HostName::as_str))
    }

    pub fn title(&self) -> String {
        self.first().title_for(&self.hosts())
    }

    pub fn plans(&self) -> impl Iterator<Item = &'r PlanView> {
        self.steps.iter().filter_map(|step| step.view())
    }

    /// What the operator must know about its order, or about a plan that is still missing.
    pub fn remark(&self) -> Option<&'static str> {
        let first = self.first();
        match first.risk() {
            Risk::ReadOnly => None,
            _ if first.plan.is_none() => {
                Some(trs!("Its commands depend on earlier steps. banister shows them before it asks for approval."))
            }
            Risk::Disruptive if self.steps.len() > 1 => Some(trs!("Each host is verified before the next one starts.")),
            _ => None,
        }
    }

    pub fn undo(&self) -> String {
        match distinct(self.plans().map(|plan| plan.undo.short.as_str())) {
            planned if planned.is_empty() => self.text().undo.short.clone(),
            planned => planned.join(trs!("; ")),
        }
    }

    /// Whether its title, commands and diffs contain all of these words, which are in lower case.
    pub fn mentions(&self, words: &[String]) -> bool {
        let work = Work::of(&self.steps, Audience::Operator);
        let mut parts = vec![purpose(self.first()), work.console(), work.diff()];
        parts.extend(self.steps.iter().map(|step| step.info.title.clone()));
        let text = parts.join("\n").to_lowercase();
        words.iter().all(|word| text.contains(word))
    }
}

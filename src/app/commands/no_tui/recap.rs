//! The last lines of a non-interactive run: its result, and what to do next.

use std::sync::Arc;

use crate::{
    app::paths,
    cluster::{Cluster, Node},
    engine::{Event, Outcome, StepId, event::StepState},
    procedures::{Listing, Nature, Prepared, Task},
};

pub(super) struct Recap {
    task: Task,
    cluster: Arc<Cluster>,
    /// Whether another round of the same procedure follows, which then says what to do next.
    is_continued: bool,
    /// Whether this is the last round, after others have changed the cluster.
    concludes: bool,
    is_simulated: bool,
    started: Vec<StepId>,
    results: Vec<String>,
    tasks: Vec<String>,
}

impl Recap {
    pub fn new(task: Task, prepared: &Prepared, is_simulated: bool) -> Self {
        let is_continued = prepared.then.as_ref().is_some_and(|next| next.id() == task.goal.id());
        Self {
            task,
            cluster: prepared.cx.cluster.clone(),
            is_continued,
            concludes: prepared.conclusion.is_some(),
            is_simulated,
            started: Vec::new(),
            results: Vec::new(),
            tasks: Vec::new(),
        }
    }

    pub fn observe(&mut self, event: &Event) {
        let tells_result = |step: &StepId| self.task.goal.result_steps().iter().any(|about| about.kind == step.kind);
        match event {
            Event::State(step, StepState::Running) => self.started.push(step.clone()),
            Event::State(step, StepState::AlreadyDone(seen)) if tells_result(step) => self.results.push(seen.clone()),
            Event::Verified(step, results) if tells_result(step) => self.results.extend_from_slice(results),
            Event::Task(text) => self.tasks.push(text.clone()),
            _ => {}
        }
    }

    pub fn has_started(&self) -> bool {
        !self.started.is_empty()
    }

    pub fn lines(&self, outcome: Outcome) -> Vec<String> {
        let as_next = |text: &String| format!("[next] {text}");
        // A part of another command leaves the conclusion to that command.
        if !(self.has_started() || self.concludes) || self.task.goal.profile().listing == Listing::Never {
            return self.tasks.iter().map(as_next).collect();
        }
        let results = self.results.iter().filter(|_| outcome == Outcome::Done);
        let results = results.flat_map(|text| text.split("; ")).map(|text| format!("[result] {text}"));
        results.chain(self.tasks.iter().chain(&self.next_steps(outcome)).map(as_next)).collect()
    }

    fn next_steps(&self, outcome: Outcome) -> Vec<String> {
        let changed = |node: &Node| self.started.iter().any(|step| step.host.as_ref() == Some(&node.name));
        let mut next = match (outcome, self.task.stop_after) {
            (Outcome::Done, _) if self.is_continued => return Vec::new(),
            (Outcome::Done, None) => self.task.goal.afterwards(&self.cluster, &changed),
            (Outcome::Done, Some(_)) => {
                vec![tr!("To run any remaining phases, repeat the command without --stop-after.")]
            }
            _ => vec![tr!("To continue, resolve what stopped the run and repeat the command.")],
        };
        let is_change = self.task.goal.profile().nature == Nature::Change;
        if is_change && !self.is_simulated && paths::history(&self.cluster).undoable > 0 {
            next.push(tr!(
                "To see what can be rolled back: banister undo {cluster} --dry-run",
                cluster = self.cluster.argument()
            ));
        }
        next
    }
}

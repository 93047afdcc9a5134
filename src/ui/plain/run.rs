//! The events of a run as lines.

use std::{collections::HashMap, sync::Arc};

use super::{
    finding,
    held::Held,
    lines::{prefixed, quorum_lines},
};
use crate::{
    actions::{ActionProgress, Shown},
    engine::{
        Event, Forecast, PlanView, StepId,
        confirm::{ConfirmRequest, Failure},
        event::{Outcome, StepInfo, StepState},
    },
    inspect::show::Detail,
    ui::{forecast, text, usage},
};

/// Steps and plans from earlier events, which are needed to format later ones.
#[derive(Debug, Clone, Default)]
pub struct Plain {
    detail: Detail,
    steps: Vec<StepInfo>,
    plans: HashMap<StepId, Arc<PlanView>>,
    held: Held,
    /// Whether the current step has failed. Its further events are those of its undo.
    has_failed: bool,
    /// The numbers of steps in the earlier and in the later stages of the command.
    earlier: usize,
    /// Whether a later stage has steps that only its own check can tell.
    can_grow: bool,
    later: usize,
}

/// One line for each later stage, after a prefix such as `[plan]`.
pub fn later_stages(prefix: &str, later: &Forecast) -> Vec<String> {
    let stages = later.stages.iter().map(|stage| forecast::describe(stage, None));
    stages.flat_map(|stage| prefixed(prefix, &tr!("later, after a new check: {stage}", stage))).collect()
}

impl Plain {
    pub fn new(detail: Detail) -> Self {
        Self { detail, ..Self::default() }
    }

    /// Counts the steps of this run together with those of the other stages of its command.
    #[must_use]
    pub fn between(self, earlier: usize, later: &Forecast) -> Self {
        Self { earlier, later: later.steps(), can_grow: !later.has_all_steps(), ..self }
    }

    fn total(&self) -> usize {
        self.earlier + self.steps.len() + self.later
    }

    /// The lines to print for an event. In brief, a step has one at its start and one at its end, unless it fails. Every
    /// progress report of a wait counts, so the caller must throttle them.
    pub fn lines(&mut self, event: &Event) -> Vec<String> {
        let lines = self.format(event);
        if self.detail == Detail::Full {
            return lines;
        }
        match event {
            Event::State(_, StepState::Probing) => {
                self.held = Held::default();
                self.has_failed = false;
                Vec::new()
            }
            Event::State(_, StepState::Failed(_)) => {
                self.has_failed = true;
                [self.release(), lines].concat()
            }
            Event::State(id, StepState::Running) => [lines, self.format_warnings(id)].concat(),
            // "undone" follows.
            Event::State(_, StepState::Done(_)) if self.has_failed => Vec::new(),
            Event::State(_, StepState::Verifying)
            | Event::Asking(_)
            | Event::Confirmed(..)
            | Event::ActionStarted(..)
            | Event::ActionProgress(..)
            | Event::ActionDone(..)
            | Event::Verified(..) => {
                self.held.extend(lines);
                Vec::new()
            }
            _ => lines,
        }
    }

    /// The last lines of the current step that were not printed.
    pub fn release(&mut self) -> Vec<String> {
        std::mem::take(&mut self.held).into_lines()
    }

    fn format(&mut self, event: &Event) -> Vec<String> {
        match event {
            Event::Steps(steps) => {
                self.steps.clone_from(steps);
                let steps = tr!("{n} step" | "{n} steps" % self.total());
                let steps = if self.can_grow { tr!("at least {steps}", steps) } else { steps };
                vec![match self.earlier {
                    0 => tr!("[run] {steps}", steps),
                    done => tr!("[run] {steps}, {done} of them in earlier stages", steps, done),
                }]
            }
            Event::State(id, state) => self.format_state(id, state),
            Event::Preview(id, plan) => {
                let is_new = self.plans.values().all(|earlier| earlier.usage.is_none());
                // With thousands of workers, the plans of earlier steps are large.
                self.plans.retain(|_, earlier| earlier.usage.is_some());
                self.plans.insert(id.clone(), Arc::clone(plan));
                plan.usage
                    .iter()
                    .filter(|_| is_new)
                    .flat_map(usage::lines)
                    .map(|line| format!("[etcd] {line}"))
                    .collect()
            }
            Event::Asking(request) => {
                self.plans.insert(request.step.clone(), Arc::clone(&request.plan));
                self.format_question(request)
            }
            Event::Confirmed(id, by) => self.step(id, &tr!("approved by {by}", by)),
            Event::ActionStarted(id, index) => {
                let actions = self.actions(id);
                let words = actions.get(*index).map(Shown::line).unwrap_or_default();
                let number = index + 1;
                let of = actions.len();
                self.step(id, &tr!("action {number}/{of} {words}", number, of, words))
            }
            Event::ActionProgress(id, _, progress) => self.step(id, &format_progress(progress)),
            Event::ActionDone(id, index, took) => {
                let number = index + 1;
                let of = self.actions(id).len();
                let took = text::duration(*took);
                self.step(id, &tr!("action {number}/{of} done in {took}", number, of, took))
            }
            Event::Verified(id, results) => {
                results.iter().flat_map(|result| self.step(id, &tr!("verified: {result}", result))).collect()
            }
            Event::Failed(failure) => self.format_failure(failure),
            Event::Waiting(_) | Event::Remark(..) => Vec::new(),
            Event::Inventory(advice) => prefixed("[inventory]", &advice.lines().join("\n")),
            Event::Note(line) => prefixed("[run]", &tr!("note: {line}", line)),
            Event::Refused(findings) => findings.iter().flat_map(|f| finding(trs!("[run] blocked:"), f)).collect(),
            Event::Finished(outcome, summary) => {
                let word = match outcome {
                    Outcome::Done => trs!("done"),
                    Outcome::Failed => trs!("failed"),
                    Outcome::Stopped => trs!("stopped"),
                    Outcome::Refused => trs!("blocked"),
                };
                let mut lines = prefixed("[run]", &format!("{word}: {summary}"));
                lines.push(tr!("[run] exit code {code}", code = outcome.code()));
                lines
            }
        }
    }

    fn actions(&self, id: &StepId) -> &[Shown] {
        self.plans.get(id).map_or(&[], |plan| plan.actions.as_slice())
    }

    /// Formats each line of a text as `[phase 2] etcd.join@master04: TEXT`.
    fn step(&self, id: &StepId, content: &str) -> Vec<String> {
        let step = self.steps.iter().find(|step| step.id == *id);
        let phase = step.map_or_else(|| "[run]".to_owned(), |step| format!("[phase {}]", step.phase.number));
        prefixed(&format!("{phase} {id}:"), content)
    }

    fn format_state(&self, id: &StepId, state: &StepState) -> Vec<String> {
        let words = match state {
            // The next event contains the question.
            StepState::Waiting | StepState::Asking => return Vec::new(),
            StepState::Probing => trs!("checking").to_owned(),
            StepState::AlreadyDone(seen) => tr!("already done: {seen}", seen),
            StepState::Running => self.format_start(id),
            StepState::Verifying => trs!("verifying").to_owned(),
            StepState::Done(took) => tr!("done in {took}", took = text::duration(*took)),
            StepState::Failed(why) => tr!("failed: {why}", why),
            StepState::Undone => trs!("rolled back").to_owned(),
            StepState::Skipped => trs!("skipped, left as it is").to_owned(),
        };
        self.step(id, &words)
    }

    /// In brief, no earlier line tells what the step does.
    fn format_start(&self, id: &StepId) -> String {
        let index = self.steps.iter().position(|step| step.id == *id);
        match index.filter(|_| self.detail == Detail::Brief) {
            None => tr!("running"),
            Some(_) if self.has_failed => tr!("rolling back this step"),
            Some(index) => {
                let title = &self.steps[index].title;
                tr!(
                    "running {number}/{of}: {title}",
                    number = self.earlier + index + 1,
                    of = format_args!("{}{}", self.total(), if self.can_grow { "+" } else { "" }),
                    title
                )
            }
        }
    }

    /// A step can wait until the operator has done what its warning says. The flags have answered a condition.
    fn format_warnings(&self, id: &StepId) -> Vec<String> {
        let Some(plan) = self.plans.get(id).filter(|plan| plan.condition.is_none()) else { return Vec::new() };
        plan.notes.iter().take(plan.warnings).flat_map(|line| self.step(id, &tr!("note: {line}", line))).collect()
    }

    fn format_question(&self, request: &ConfirmRequest) -> Vec<String> {
        let plan = &request.plan;
        let actions = tr!("{n} action" | "{n} actions" % plan.actions.len());
        let risk = request.risk;
        let title = &request.title;
        let mut texts = vec![tr!("needs approval ({risk}): {title}, {actions}", risk, title, actions)];
        texts.extend(plan.unavailable.iter().map(|down| tr!("unavailable during this step: {down}", down)));
        texts.extend(plan.quorum.iter().flat_map(quorum_lines));
        texts.iter().flat_map(|text| self.step(&request.step, text)).collect()
    }

    fn format_failure(&self, failure: &Failure) -> Vec<String> {
        let id = &failure.step;
        let mut texts = vec![
            tr!("FAILED at: {doing}", doing = failure.doing),
            tr!("error: {error}", error = failure.error),
            tr!("state: {left}", left = failure.left),
        ];
        texts.extend(failure.output.iter().map(|line| tr!("output: {line}", line)));
        let mut lines: Vec<String> = texts.iter().flat_map(|text| self.step(id, text)).collect();
        lines.extend(failure.refused.iter().flat_map(|refusal| finding(&tr!("{id} blocked:", id), refusal)));
        if let Some(undo) = &failure.undo {
            let actions = tr!("{n} action" | "{n} actions" % undo.actions.len());
            let words = tr!("rollback possible ({actions}), until: {until}", actions, until = undo.until);
            lines.extend(self.step(id, &words));
        }
        lines
    }
}

fn format_progress(progress: &ActionProgress) -> String {
    match progress {
        ActionProgress::Line(line) => format!("| {line}"),
        ActionProgress::Bytes { done, total } => tr!(
            "{done} of {total} ({percent} %)",
            done = text::bytes(*done),
            total = text::bytes(*total),
            percent = text::percent(*done, *total)
        ),
        ActionProgress::Waiting { what, seconds, deadline } => {
            tr!("waiting {seconds}/{deadline} s: {what}", seconds, deadline, what)
        }
    }
}

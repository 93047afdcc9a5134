//! Gets the approval of a step: from an earlier answer, or with a question.

use std::sync::Arc;

use crate::engine::{
    Confirmed, Engine, Event, Pace, PhasedStep, PlanView, Risk, StepId,
    confirm::ConfirmRequest,
    event::StepState,
    questions::{Style, covered},
};

/// How far a run is.
pub(super) struct Progress<'s> {
    steps: &'s [PhasedStep],
    /// Index of the current step.
    pub at: usize,
    pub locked: bool,
    /// Steps that have not run yet, each with the plan that the operator has seen.
    pub approved: Vec<(Confirmed, Arc<PlanView>)>,
}

impl<'s> Progress<'s> {
    pub fn new(steps: &'s [PhasedStep], locked: bool) -> Self {
        Self { steps, at: 0, locked, approved: Vec::new() }
    }

    pub fn was_approved(&self, step: &StepId) -> bool {
        self.approved.iter().any(|(confirmed, _)| confirmed.step() == step)
    }

    /// The approval for exactly this plan, if it needs no question. The lock is a file on the hosts, so the first step
    /// asks even if it only reads.
    pub fn approval(&mut self, step: &StepId, plan: &PlanView) -> Option<Confirmed> {
        let at = self.approved.iter().position(|(confirmed, shown)| confirmed.step() == step && shown.covers(plan));
        match at {
            Some(at) => Some(self.approved.remove(at).0),
            None if self.locked => Confirmed::read_only(step, plan.risk),
            None => None,
        }
    }
}

impl Engine {
    /// Asks the operator. The answer replaces all earlier approvals.
    pub(super) async fn ask(
        &self,
        step: &PhasedStep,
        plan: Arc<PlanView>,
        run: &mut Progress<'_>,
    ) -> Option<Confirmed> {
        let id = step.id();
        let risk = plan.risk;
        let word = || {
            id.host
                .as_ref()
                .map(ToString::to_string)
                .or_else(|| plan.word.clone())
                .unwrap_or_else(|| id.kind.to_owned())
        };
        let type_this = (risk == Risk::Quorum || plan.word.is_some()).then(word);
        let changed = run.was_approved(&id);
        let (request, confirmed) = loop {
            let pace = if let Style::Prompts(pace) = self.operator.style() { pace } else { Pace::Step };
            let request = ConfirmRequest {
                step: id.clone(),
                title: step.title(),
                risk,
                type_this: type_this.clone(),
                plan: plan.clone(),
                with: covered(step, risk, pace, !run.locked, &run.steps[run.at + 1..]).await,
                pace,
                changed,
            };
            self.state(&id, StepState::Asking);
            self.send(Event::Asking(request.clone()));
            match self.operator.confirm(request.clone()).await {
                Some(confirmed) if *confirmed.step() == id => break (request, confirmed),
                None if self.operator.take_pause() => {}
                _ => return None,
            }
        };
        if risk == Risk::Quorum && self.operator.two_person_approval() && confirmed.second().is_none() {
            self.send(Event::Note(tr!(
                "{step} needs a second person's approval: run without --no-tui, and with --two-person-approval",
                step = id
            )));
            return None;
        }
        run.approved = confirmed.of_later(request, run.at + 1);
        Some(confirmed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_only_step_asks_only_if_the_lock_must_be_written_for_it() {
        let step = StepId { kind: "verify.final", host: None };
        let plan = PlanView { risk: Risk::ReadOnly, ..PlanView::default() };
        for locked in [false, true] {
            assert_eq!(Progress::new(&[], locked).approval(&step, &plan).is_some(), locked);
        }
    }
}

//! Undoes a step that has just failed.

use super::{
    attempt::{Attempt, StepError},
    guarded::summary,
};
use crate::{
    actions::ActionError,
    engine::{Confirmed, Engine, SharedReads, StepId, event::StepState, step::SharedStep},
    inspect::Severity,
};

impl Engine {
    /// Undoes a failed step. Returns the result as text. The steps before it have `changed` the cluster, and stay as they are.
    pub(super) async fn undo(&mut self, undo_step: &SharedStep, changed: &[StepId]) -> String {
        let id = undo_step.id();
        let mut attempt = Attempt::new(Vec::new());
        let undone = async {
            // Checked again, because minutes may pass between question and answer.
            let (plan, reviewed) = self.plan(undo_step, SharedReads::default(), false).await?;
            self.apply(undo_step, plan, reviewed, Confirmed::to_undo(&id), &mut attempt).await
        };
        let error = match undone.await {
            Ok(()) => {
                self.state(&id, StepState::Undone);
                return self.summarize_rollback(&id, changed);
            }
            Err(StepError::Failed { doing, error, .. }) => format!("{doing}: {error}"),
            Err(StepError::RunLog(e)) => e.to_string(),
        };
        self.state(&id, StepState::Failed(error.clone()));
        tr!("the rollback of {id} is incomplete: {error}; fix this, then run banister undo", id, error)
    }

    fn summarize_rollback(&self, id: &StepId, changed: &[StepId]) -> String {
        let of_earlier_runs = self.earlier.iter().map(|begun| begun.step.clone());
        let mut remaining = Vec::new();
        for step in of_earlier_runs.chain(changed.iter().map(ToString::to_string)) {
            if step != id.to_string() && !remaining.contains(&step) {
                remaining.push(step);
            }
        }
        if remaining.is_empty() {
            return tr!("{id} failed and was rolled back", id);
        }
        let steps = remaining.join(", ");
        tr!("{id} failed, and only this step was rolled back; the changes of these steps remain: {steps}", id, steps)
    }

    /// Returns the reason why a failed step can't be undone now.
    pub(super) async fn against(&self, undo_step: &SharedStep) -> Option<String> {
        let check = async {
            let findings = undo_step.safety_check().await?;
            if let Some(blocker) = findings.into_iter().find(|f| f.severity == Severity::Block) {
                return Err(ActionError::Blocked(vec![blocker]));
            }
            self.review(undo_step, &mut undo_step.preview().await?, false).await
        };
        check.await.err().as_ref().map(summary)
    }
}

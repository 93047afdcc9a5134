//! Runs the actions of an approved plan.

use std::time::Instant;

use super::{
    Engine,
    announce::Announcer,
    attempt::{StepError, millis},
};
use crate::{
    actions::{
        ActionError, ActionProgress, AnyAction,
        ready_pods::{OldKubelet, ReadyPods},
    },
    engine::{Event, SharedStep, failure::Stuck, run_log::Record, undo},
};

/// Maximum number of output lines in a failure.
const LAST_LINES: usize = 20;

impl Engine {
    /// Runs the actions of a plan. The inner error names the action that failed.
    pub(super) async fn run_actions(
        &mut self,
        step: &SharedStep,
        actions: &[Box<dyn AnyAction>],
        output: &mut Vec<String>,
    ) -> Result<Result<(), (String, ActionError)>, StepError> {
        let mut stuck = Stuck::default();
        for (index, action) in actions.iter().enumerate() {
            let doing = action.shown().line();
            if stuck.stops(&**action, &self.cluster) {
                stuck.left.push(doing);
                continue;
            }
            let Err(error) = self.run_action(step, &**action, index, output).await? else { continue };
            if action.undoes().is_empty() {
                return Ok(Err((doing, error)));
            }
            stuck.failed(&**action, &self.cluster, doing, error);
        }
        Ok(stuck.error().map_or(Ok(()), Err))
    }

    /// Runs one action of a step. Writes a record before and after it, forwards its progress as events, and keeps its
    /// last output lines for a failure.
    async fn run_action(
        &mut self,
        step: &SharedStep,
        action: &dyn AnyAction,
        index: usize,
        output: &mut Vec<String>,
    ) -> Result<Result<(), ActionError>, StepError> {
        let id = step.id();
        let name = step.log_name();
        let mut safe = self.lock.still().await;
        if safe.is_ok() && action.changes_membership() {
            safe = self.safety_check(step).await;
        }
        if safe.is_ok() {
            safe = Box::pin(self.guard.admit_action(action.impacts())).await.map_err(Into::into);
        }
        if safe.is_err() {
            return Ok(safe);
        }
        self.log(Record::ActionIntent { step: name.clone(), act: index })?;
        // An undo needs to know that a step has begun, and which of its own actions are done.
        if index == 0 || undo::is_undo(step) {
            self.share_log().await;
        }
        self.send(Event::ActionStarted(id.clone(), index));
        let began = Instant::now();
        let (cx, mut arriving) = self.context();
        let (announcer, mut announced) = Announcer::of(&self.guard);
        let cx = cx.guarded_by(announcer);
        let observed = &self.observed.clone();
        let run = async move {
            let kubelets = OldKubelet::among(action.impacts(), &cx.cluster, observed);
            let pods = Box::pin(ReadyPods::read(&cx, kubelets, observed)).await;
            action.run_boxed(&cx).await?;
            let Some(pods) = pods else { return Ok(()) };
            Box::pin(pods.wait(&cx)).await
        };
        let relay = async {
            loop {
                let progress = tokio::select! {
                    biased;
                    Some(progress) = arriving.recv() => progress,
                    Some(first) = announced.recv() => {
                        self.record(&name, first, &mut announced).await;
                        continue;
                    }
                    else => break,
                };
                if let ActionProgress::Line(line) = &progress {
                    output.push(line.clone());
                    if output.len() > LAST_LINES {
                        output.remove(0);
                    }
                }
                self.send(Event::ActionProgress(id.clone(), index, progress));
            }
        };
        let (result, ()) = tokio::join!(run, relay);
        let error = result.as_ref().err().map(ToString::to_string);
        self.log(Record::ActionOutcome { step: name.clone(), act: index, error, milliseconds: millis(began) })?;
        if let Some(step) = undo::undone(&name) {
            let undone = if result.is_ok() { action.undoes() } else { action.undone_before_failure() };
            let records = undone.iter().map(|&undo| Record::ActionUndone { step: step.to_owned(), undo: undo.clone() });
            self.run_log.write_all(records).map_err(StepError::RunLog)?;
            self.undone_actions += undone.len();
        }
        if result.is_ok() {
            self.send(Event::ActionDone(id, index, began.elapsed()));
        }
        Ok(result)
    }
}

//! Runs the steps in their order, and asks the operator what to do after a failure.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use super::{
    Mark,
    approve::Progress,
    attempt::{Attempt, StepEnd, StepError},
    guarded::{RECOVERS, summary},
};
use crate::{
    actions::{ActionContext, ActionError, ActionProgress, lock::Lease},
    cluster::Cluster,
    engine::{
        Ending, Event, Operator, Outcome, PhasedStep, Risk, RunLog, StepId,
        confirm::Choice,
        event::{StepInfo, StepState},
        failure::{failure, unsure},
        questions::Style,
        run_log::Record,
        share::Sharing,
        undo::{self, Begun},
    },
    guard::Guard,
    inspect::Observed,
    remote::{
        SharedRemote,
        etcd::{EtcdApi, EtcdLook},
    },
};

/// Runs steps.
pub struct Engine {
    pub cluster: Arc<Cluster>,
    /// The result of the preflight check.
    pub observed: Arc<Observed>,
    pub remote: SharedRemote,
    pub etcd: Arc<EtcdApi>,
    pub guard: Arc<Guard>,
    pub operator: Arc<dyn Operator>,
    pub events: UnboundedSender<Event>,
    pub run_log: RunLog,
    pub sharing: Sharing,
    /// Cluster lock. Acquired before the first step, released at the end.
    pub lock: Lease,
    /// Set on quit, SIGTERM and SIGHUP. The current step finishes, then the run stops.
    pub stop: Arc<AtomicBool>,
    /// Steps of earlier runs, from [`undo::begun`]. If one of them stopped halfway, an undo of the step includes its
    /// actions.
    pub earlier: Vec<Begun>,
    /// Written at the end, before the lock is released.
    pub mark: Option<Mark>,
    /// Number of undo actions that this run has completed.
    pub undone_actions: usize,
    /// The summary of a successful run that concludes earlier runs of the same command. It replaces the count of steps.
    pub conclusion: Option<String>,
    pub advisor: Option<Arc<dyn super::Advisor>>,
}

/// The outcome of a run that this error ends.
pub(super) fn outcome_of(error: &ActionError) -> Outcome {
    if matches!(error, ActionError::Blocked(_)) { Outcome::Refused } else { Outcome::Failed }
}

/// The ending of a run whose step is blocked or has failed. `begun` is true if actions of that step have run.
pub(super) fn ending_at(id: &StepId, error: &ActionError, begun: bool) -> Ending {
    let how = if begun { trs!("stopped halfway") } else { trs!("changed nothing") };
    outcome_of(error).because(tr!("{id} {how}: {error}; fix this, then run again", id, how, error))
}

impl Engine {
    /// Runs the steps in order.
    pub async fn run(&mut self, steps: &[PhasedStep]) -> Ending {
        self.run_after(0, steps).await
    }

    /// Like [`Self::run`] after a plan page, which has found this number of steps `done`. They do not delay the first question.
    pub async fn run_after(&mut self, done: usize, steps: &[PhasedStep]) -> Ending {
        self.send(Event::Steps(steps.iter().map(StepInfo::of).collect()));
        // At a screen, nothing is written before the first approval, not even the lock. Another run can change the cluster
        // until then, so all steps are checked again with the lock.
        let mut run = Progress::new(steps, self.operator.style() == Style::Flags);
        run.at = if run.locked { 0 } else { done };
        let (Ok(ending) | Err(ending)) = self.run_steps(steps, &mut run).await;
        self.write_mark(ending.outcome, steps, run.locked).await;
        let inventory = self.advise(ending.outcome).await;
        // The outcome stays the same if this record can't be written. The exit code reports it anyway.
        let _ = self.run_log.write(Record::End { code: ending.outcome.code(), why: ending.why.clone(), inventory });
        // Without the lock, a run log that has no end looks interrupted to the other operators.
        if !self.sharing.finish(self.run_log.copy(), ending.outcome == Outcome::Done).await {
            self.send(Event::Note(tr!(
                "no master has stored the whole run log, so use this machine for a report or a rollback of this run"
            )));
        }
        if let Err(e) = self.lock.release().await {
            self.send(Event::Note(tr!("could not release the cluster lock ({e}); it will expire automatically", e)));
        }
        self.send(Event::Finished(ending.outcome, ending.why.clone()));
        ending
    }

    /// Runs all steps. The error is the ending of a run that ended early.
    async fn run_steps(&mut self, steps: &[PhasedStep], run: &mut Progress<'_>) -> Result<Ending, Ending> {
        let mut changed = 0;
        let mut changes = Vec::new();
        let cluster = Record::Cluster(self.guard.identity().clone());
        self.run_log.write(cluster).map_err(|e| Outcome::Failed.because(e.to_string()))?;
        self.begin(steps, run.locked).await?;
        while let Some(step) = steps.get(run.at) {
            if self.stop.load(Ordering::SeqCst) && step.is_optional() {
                self.skip(&step.id());
                run.at += 1;
                continue;
            }
            if self.stop.load(Ordering::SeqCst) {
                return Err(Outcome::Stopped.because(tr!("stopped before {id}; run again to continue", id = step.id())));
            }
            match self.run_step(step, run, &changes).await? {
                StepEnd::NeedsLock => {
                    run.at = 0;
                    run.locked = true;
                    self.begin(steps, true).await?;
                }
                end => {
                    changed += usize::from(matches!(end, StepEnd::Done));
                    changes.extend((matches!(end, StepEnd::Done) && step.risk() > Risk::ReadOnly).then(|| step.id()));
                    self.hand_over(step).map_err(|why| Outcome::Failed.because(why))?;
                    run.at += 1;
                }
            }
        }
        if let Err(error) = self.check_ending(RECOVERS).await {
            return Err(self.report_refusal(&error).because(tr!("all steps ran, but {why}", why = summary(&error))));
        }
        let why = if let Some(conclusion) = &self.conclusion {
            conclusion.clone()
        } else if steps.is_empty() {
            trs!("nothing to do").into()
        } else if changed == 0 {
            tr!("nothing to do: the only step was already done"
                | "nothing to do: all {n} steps were already done" % steps.len())
        } else if changed == steps.len() {
            tr!("{changed} of {steps} steps ran", changed, steps = steps.len())
        } else {
            tr!("{changed} of {steps} steps ran, the others were already done", changed, steps = steps.len())
        };
        Ok(Outcome::Done.because(why))
    }

    /// Runs one step, and repeats it as often as the operator chooses to retry. `changes` are the steps that have run.
    async fn run_step(
        &mut self,
        step: &PhasedStep,
        run: &mut Progress<'_>,
        changes: &[StepId],
    ) -> Result<StepEnd, Ending> {
        let id = step.id();
        let mut attempt = Attempt::new(Vec::new());
        loop {
            self.state(&id, StepState::Probing);
            let (doing, error, begun) = match self.attempt(step, &mut attempt, run).await {
                Ok(StepEnd::Stopped) if step.is_optional() => return Ok(self.skip(&id)),
                Err(StepError::Failed { error, .. }) if step.is_optional() => {
                    self.send(Event::Note(format!("{id}: {error}")));
                    return Ok(self.skip(&id));
                }
                Ok(StepEnd::Stopped) => {
                    self.state(&id, StepState::Waiting);
                    return Err(Outcome::Stopped.because(tr!("stopped at {id}; run again to continue", id)));
                }
                Ok(end) => return Ok(end),
                Err(StepError::RunLog(e)) => return Err(Outcome::Failed.because(e.to_string())),
                Err(StepError::Failed { doing, error, begun }) => (doing, *error, begun),
            };
            self.state(&id, StepState::Failed(error.to_string()));
            // The operator did not approve the later steps for this case.
            run.approved.clear();
            let Attempt { undo, output, .. } = attempt;
            let begun = begun || !undo.is_empty();
            let undo_step =
                undo::of_failed(step, undo.clone(), &self.cluster, &self.observed, &EtcdLook::from(self.etcd.clone()));
            // If another run holds the lock now, an undo would interfere with it.
            let against = match &error {
                ActionError::Lock(why) => Some(why.clone()),
                _ if undo.is_empty() => None,
                _ => self.against(&undo_step).await,
            };
            let failure = failure(step, doing, &error, begun, &undo, against.as_deref(), output);
            self.send(Event::Failed(failure.clone()));
            let undoable = failure.undo.is_some();
            match self.operator.failed(failure).await {
                Choice::Retry => self.wait_until_idle(unsure(&error).into_iter().collect()).await,
                Choice::Undo if undoable => {
                    let outcome = if error.is_refusal() { Outcome::Refused } else { Outcome::Failed };
                    return Err(outcome.because(self.undo(&undo_step, changes).await));
                }
                Choice::Skip if step.skippable() => {
                    self.send(Event::Note(tr!("{id} was skipped; run again to do it later", id)));
                    return Ok(self.skip(&id));
                }
                Choice::Undo | Choice::Skip | Choice::Stop => return Err(ending_at(&id, &error, begun)),
            }
            attempt = Attempt::new(undo);
        }
    }

    /// Tells the operator what a step has not tested, and what it has left to do.
    fn hand_over(&mut self, step: &PhasedStep) -> Result<(), String> {
        for remark in step.remarks() {
            if let Some(text) = remark.task() {
                self.run_log.write(Record::Task { text: text.into() }).map_err(|e| e.to_string())?;
            }
            self.send(Event::Remark(step.id(), remark));
        }
        Ok(())
    }

    fn skip(&self, id: &StepId) -> StepEnd {
        self.state(id, StepState::Skipped);
        StepEnd::AlreadyDone
    }

    /// Context for actions, and the receiver of their progress.
    pub(super) fn context(&self) -> (ActionContext, UnboundedReceiver<ActionProgress>) {
        let (progress, arriving) = mpsc::unbounded_channel();
        let mut cx =
            ActionContext::new(self.remote.clone(), self.guard.clone(), self.etcd.clone(), self.lock.clone(), progress);
        cx.max_unavailable = self.cluster.max_unavailable.unwrap_or_default();
        cx.cluster = self.cluster.clone();
        cx.clock_spread = self.observed.clock_spread(&self.cluster);
        (cx, arriving)
    }

    pub(super) fn log(&mut self, record: Record) -> Result<(), StepError> {
        self.run_log.write(record).map_err(StepError::RunLog)
    }

    /// Waits until a master has the run log, so that another machine can roll back what follows.
    pub(super) async fn share_log(&mut self) {
        self.sharing.flush(self.run_log.copy()).await;
    }

    pub(super) fn state(&self, id: &StepId, state: StepState) {
        self.send(Event::State(id.clone(), state));
    }

    pub(super) fn send(&self, event: Event) {
        match &event {
            Event::State(step, state) => tracing::debug!(%step, ?state),
            Event::ActionStarted(step, action) => tracing::debug!(%step, action, "started"),
            Event::Finished(outcome, why) => tracing::debug!(?outcome, why, "finished"),
            _ => {}
        }
        // A closed screen must not stop the run halfway.
        let _ = self.events.send(event);
    }
}

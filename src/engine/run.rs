//! Runs each step: probe, preview, safety check, confirmation, actions and verification.

mod approve;
mod begin;
mod failed;
mod guarded;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

use self::{
    approve::Progress,
    guarded::{RECOVERS, RECOVERS_AFTER_FAILURE, is_undo, summary},
};
use super::{
    changes::changes,
    confirm::{Choice, Confirmed, Operator},
    event::{Event, Outcome, StepInfo, StepState},
    failure::{Stuck, failure, unsure},
    plan::Plan,
    questions::Style,
    run_log::{Record, RunLog, RunLogError},
    step::{Phase, Probe, SharedStep, StepId},
    undo::{self, Begun},
};
use crate::{
    actions::{ActionContext, ActionError, ActionProgress, AnyAction, Shown, UndoAction, lock::Lease},
    guard::{Guard, Reviewed},
    inspect::Severity,
    remote::{
        SharedRemote,
        etcd::{EtcdApi, EtcdLook},
    },
};

/// Maximum number of output lines in a failure.
const LAST_LINES: usize = 20;

/// Pauses before a failed verification is repeated.
const AGAIN: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(2), Duration::from_secs(4)];

/// A failed verification is not repeated after this time.
const VERIFY_WITHIN: Duration = Duration::from_secs(30);

/// Runs steps.
pub struct Engine {
    pub remote: SharedRemote,
    pub etcd: Arc<EtcdApi>,
    pub guard: Arc<Guard>,
    pub operator: Arc<dyn Operator>,
    pub events: UnboundedSender<Event>,
    pub run_log: RunLog,
    /// Cluster lock. Acquired before the first step, released at the end.
    pub lock: Lease,
    /// Set on quit, SIGTERM and SIGHUP. The current step finishes, then the run stops.
    pub stop: Arc<AtomicBool>,
    /// Steps of earlier runs, from [`undo::begun`]. If one of them stopped halfway, an undo of the step includes its
    /// actions.
    pub earlier: Vec<Begun>,
}

/// Outcome of a run, with the reason or a summary.
type End = (Outcome, String);

/// Reason why a step failed.
enum StepError {
    /// `begun` is true if actions have already run.
    Failed { doing: String, error: ActionError, begun: bool },
    /// The run log can't be written.
    RunLog(RunLogError),
}

enum StepEnd {
    AlreadyDone,
    Done,
    Stopped,
    /// It is the first one that was approved.
    NeedsLock,
}

/// Data that an attempt to run a step collects.
struct Attempt {
    began: Instant,
    /// Undo actions of this attempt and those before it, because only the first one saw the hosts before any change.
    undo: Vec<UndoAction>,
    /// Last lines of output.
    output: Vec<String>,
}

impl Attempt {
    fn new(undo: Vec<UndoAction>) -> Self {
        Self { began: Instant::now(), undo, output: Vec::new() }
    }
}

impl Engine {
    /// Runs the steps in order, up to and including phase `through`.
    pub async fn run(&mut self, steps: &[SharedStep], through: Phase) -> (Outcome, String) {
        self.run_after(0, steps, through).await
    }

    /// Like [`Self::run`] after a plan page, which has found this number of steps `done`. They do not delay the first question.
    pub async fn run_after(&mut self, done: usize, steps: &[SharedStep], through: Phase) -> (Outcome, String) {
        let steps: Vec<_> = steps.iter().take_while(|s| s.about().phase <= through).cloned().collect();
        self.send(Event::Steps(steps.iter().map(|s| StepInfo::of(&**s)).collect()));
        let (outcome, why) = match self.run_steps(done, &steps).await {
            Ok(end) | Err(end) => end,
        };
        if let Err(e) = self.lock.release().await {
            self.send(Event::Note(tr!("could not release the cluster lock ({e}); it expires by itself", e)));
        }
        // The outcome stays the same if this record can't be written. The exit code reports it anyway.
        let _ = self.run_log.write(Record::End { code: outcome.code(), why: why.clone() });
        self.send(Event::Finished(outcome, why.clone()));
        (outcome, why)
    }

    /// Runs all steps. The error is the outcome of a run that ended early.
    async fn run_steps(&mut self, done: usize, steps: &[SharedStep]) -> Result<End, End> {
        // At a screen, nothing is written before the first approval, not even the lock. Another run can change the cluster
        // until then, so all steps are checked again with the lock.
        let mut run = Progress::new(steps, self.operator.style() == Style::Flags);
        run.at = if run.locked { 0 } else { done };
        let mut changed = 0;
        let cluster = Record::Cluster(self.guard.identity().clone());
        self.run_log.write(cluster).map_err(|e| (Outcome::Failed, e.to_string()))?;
        self.begin(steps, run.locked).await?;
        while let Some(step) = steps.get(run.at) {
            if self.stop.load(Ordering::SeqCst) {
                return Err((Outcome::Stopped, tr!("stopped before {id}; run again to continue", id = step.id())));
            }
            match self.run_step(step, &mut run).await? {
                StepEnd::NeedsLock => {
                    (run.at, run.locked) = (0, true);
                    self.begin(steps, true).await?;
                }
                end => {
                    changed += usize::from(matches!(end, StepEnd::Done));
                    run.at += 1;
                }
            }
        }
        if let Err(error) = self.check_ending(RECOVERS).await {
            return Err((self.report_refusal(&error), tr!("all steps ran, but {why}", why = summary(&error))));
        }
        let why = if steps.is_empty() {
            trs!("nothing to do").into()
        } else if changed == 0 {
            tr!("nothing to do: the only step was done already"
                | "nothing to do: all {n} steps were done already" % steps.len())
        } else {
            tr!("{changed} of {steps} steps ran, the others were done already", changed, steps = steps.len())
        };
        Ok((Outcome::Done, why))
    }

    /// Runs one step, and repeats it as often as the operator chooses to retry.
    async fn run_step(&mut self, step: &SharedStep, run: &mut Progress<'_>) -> Result<StepEnd, End> {
        let id = step.id();
        let mut attempt = Attempt::new(Vec::new());
        loop {
            self.state(&id, StepState::Probing);
            let (doing, error, begun) = match self.attempt(step, &mut attempt, run).await {
                Ok(StepEnd::Stopped) => {
                    self.state(&id, StepState::Waiting);
                    return Err((Outcome::Stopped, tr!("stopped at {id}; run again to continue", id)));
                }
                Ok(end) => return Ok(end),
                Err(StepError::RunLog(e)) => return Err((Outcome::Failed, e.to_string())),
                Err(StepError::Failed { doing, error, begun }) => (doing, error, begun),
            };
            self.state(&id, StepState::Failed(error.to_string()));
            // The operator did not approve the later steps for this case.
            run.approved.clear();
            let Attempt { undo, output, .. } = attempt;
            let begun = begun || !undo.is_empty();
            let undo_step = undo::of_failed(step, undo.clone(), &EtcdLook::from(self.etcd.clone()));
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
                    return Err((outcome, self.undo(&undo_step).await));
                }
                Choice::Skip if step.skippable() => {
                    self.state(&id, StepState::Skipped);
                    self.send(Event::Note(tr!("{id} was skipped; run again to do it later", id)));
                    return Ok(StepEnd::AlreadyDone);
                }
                Choice::Undo | Choice::Skip | Choice::Stop => {
                    let refused = matches!(error, ActionError::Blocked(_));
                    let outcome = if refused { Outcome::Refused } else { Outcome::Failed };
                    let how = if begun { trs!("stopped halfway") } else { trs!("changed nothing") };
                    let why = tr!("{id} {how}: {error}; fix this, then run again", id, how, error);
                    return Err((outcome, why));
                }
            }
            attempt = Attempt::new(undo);
        }
    }

    /// Runs a step once, from probe to verification.
    async fn attempt(
        &mut self,
        step: &SharedStep,
        attempt: &mut Attempt,
        run: &mut Progress<'_>,
    ) -> Result<StepEnd, StepError> {
        let id = step.id();
        match step.probe().await.map_err(|error| before(trs!("checking the cluster"), error))? {
            Probe::Done(seen) => {
                self.log(Record::Found { step: step.log_name(), seen: seen.clone() })?;
                self.state(&id, StepState::AlreadyDone(seen));
                return Ok(StepEnd::AlreadyDone);
            }
            Probe::Blocked(findings) => {
                return Err(before(trs!("checking the cluster"), ActionError::Blocked(findings)));
            }
            Probe::Todo(_) => {}
        }
        let (plan, reviewed) = self.plan(step, true).await?;
        let view = Arc::new(plan.view.clone());

        let confirmed = match run.approval(&id, &view) {
            Some(confirmed) => confirmed,
            None => {
                let is_first = !run.was_approved(&id);
                let Some(confirmed) = self.ask(step, view.clone(), run).await else { return Ok(StepEnd::Stopped) };
                if !run.locked {
                    run.approved.push((confirmed, view));
                    return Ok(StepEnd::NeedsLock);
                }
                // Minutes may pass between question and answer, so the step is planned again. Only once: a plan that
                // keeps changing runs as it was shown.
                if is_first && self.operator.style() != Style::Flags {
                    run.approved.push((confirmed, view));
                    attempt.began = Instant::now();
                    self.state(&id, StepState::Probing);
                    return Box::pin(self.attempt(step, attempt, run)).await;
                }
                self.safety_check(step).await.map_err(|error| before(trs!("safety check"), error))?;
                confirmed
            }
        };
        self.apply(step, &plan, reviewed, confirmed, attempt).await?;
        Ok(StepEnd::Done)
    }

    /// Plans a step, and passes the plan to its safety check and to the guard. `asks` is false if no question follows.
    async fn plan(&self, step: &SharedStep, asks: bool) -> Result<(Plan, Reviewed), StepError> {
        let mut plan = step.preview().await.map_err(|error| before(trs!("planning the step"), error))?;
        let (reviewed, safe) = tokio::join!(self.review(step, &mut plan, asks), self.safety_check(step));
        self.send(Event::Preview(step.id(), Arc::new(plan.view.clone())));
        if let (Ok(()), Err(error)) = (&safe, &reviewed) {
            self.report_refusal(error);
        }
        let reviewed = safe.and(reviewed);
        Ok((plan, reviewed.map_err(|error| before(trs!("safety check"), error))?))
    }

    /// Runs an approved plan, and records it.
    async fn apply(
        &mut self,
        step: &SharedStep,
        plan: &Plan,
        reviewed: Reviewed,
        confirmed: Confirmed,
        attempt: &mut Attempt,
    ) -> Result<(), StepError> {
        let id = step.id();
        let name = step.log_name();
        self.lock.still().await.map_err(|error| before(trs!("cluster lock"), error))?;
        let (found, intended) =
            Box::pin(self.guard.begin(reviewed)).await.map_err(|e| before(trs!("safety check"), e.into()))?;
        let is_recorded = !intended.is_empty();
        if is_recorded {
            self.log(Record::Before { step: name.clone(), found, intended })?;
        }
        self.log(Record::Intent {
            step: name.clone(),
            risk: plan.view.risk,
            confirmed_by: confirmed.by_all(),
            actions: plan.view.actions.iter().map(Shown::line).collect(),
            undo: plan.undo.clone(),
            changes: changes(&plan.view),
        })?;
        attempt.undo = undo::merged(&plan.undo, &attempt.undo);
        if let Some(at) = self.earlier.iter().position(|b| b.step == name && !b.done) {
            attempt.undo = undo::merged(&attempt.undo, &self.earlier.remove(at).undo);
        }
        self.send(Event::Confirmed(id.clone(), confirmed.by().into()));
        if let Some(second) = confirmed.second() {
            self.send(Event::Note(tr!("{step}: approved by {name} (two-person approval)", step = id, name = second)));
        }
        self.state(&id, StepState::Running);
        let ran = self.run_actions(step, plan, &mut attempt.output).await?;
        let may_still_run = ran.as_ref().is_err_and(|(_, error)| unsure(error).is_some());
        if let Some(changed) = Box::pin(self.guard.end(may_still_run)).await
            && is_recorded
        {
            self.log(Record::After { step: name.clone(), changed })?;
        }
        let result = match ran {
            Ok(()) => self
                .verify(step, confirmed.by() == "undo")
                .await
                .map_err(|e| (trs!("verifying the result").to_owned(), e)),
            Err(failed) => Err(failed),
        };
        let (results, error) = match &result {
            Ok(results) => (results.clone(), None),
            Err((_, error)) => (Vec::new(), Some(error.to_string())),
        };
        self.log(Record::Outcome { step: name, results, error, milliseconds: millis(attempt.began) })?;
        let results = result.map_err(|(doing, error)| StepError::Failed { doing, error, begun: true })?;
        self.send(Event::Verified(id.clone(), results));
        self.state(&id, StepState::Done(attempt.began.elapsed()));
        Ok(())
    }

    /// Runs the actions of a plan. The inner error names the action that failed.
    async fn run_actions(
        &mut self,
        step: &SharedStep,
        plan: &Plan,
        output: &mut Vec<String>,
    ) -> Result<Result<(), (String, ActionError)>, StepError> {
        let mut stuck = Stuck::default();
        for (index, action) in plan.actions.iter().enumerate() {
            let doing = action.shown().line();
            if stuck.stops(&**action) {
                stuck.left.push(doing);
                continue;
            }
            let Err(error) = self.run_action(step, &**action, index, output).await? else { continue };
            if action.undoes().is_none() {
                return Ok(Err((doing, error)));
            }
            stuck.failed(&**action, doing, error);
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
        self.send(Event::ActionStarted(id.clone(), index));
        let began = Instant::now();
        let (cx, mut arriving) = self.context();
        let run = async move { action.run_boxed(&cx).await };
        let relay = async {
            while let Some(progress) = arriving.recv().await {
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
        if result.is_ok() {
            if let (Some(undo), Some(step)) = (action.undoes(), undo::undone(&name)) {
                self.log(Record::ActionUndone { step: step.to_owned(), undo: undo.clone() })?;
            }
            self.send(Event::ActionDone(id, index, began.elapsed()));
        }
        Ok(result)
    }

    /// Verifies a step. An undo does not know how the cluster should be, so it must leave nothing worse than it was.
    async fn verify(&self, step: &SharedStep, after_failure: bool) -> Result<Vec<String>, ActionError> {
        self.state(&step.id(), StepState::Verifying);
        if is_undo(step) {
            self.check_ending(if after_failure { RECOVERS_AFTER_FAILURE } else { RECOVERS }).await?;
        }
        self.verify_patiently(step).await
    }

    /// Repeats a failed verification, because a lost packet or a busy host is no reason to report a
    /// finished step as failed, or to undo it.
    async fn verify_patiently(&self, step: &SharedStep) -> Result<Vec<String>, ActionError> {
        let began = Instant::now();
        for pause in AGAIN {
            let error = match step.verify().await {
                Err(error) if began.elapsed() < VERIFY_WITHIN => error,
                result => return result,
            };
            self.send(Event::Note(tr!(
                "{step}: not verified yet: {why}; checking again in {seconds} s",
                step = step.id(),
                why = error,
                seconds = pause.as_secs()
            )));
            tokio::time::sleep(pause).await;
        }
        step.verify().await
    }

    /// Context for actions, and the receiver of their progress.
    fn context(&self) -> (ActionContext, UnboundedReceiver<ActionProgress>) {
        let (progress, arriving) = mpsc::unbounded_channel();
        let cx =
            ActionContext::new(self.remote.clone(), self.guard.clone(), self.etcd.clone(), self.lock.clone(), progress);
        (cx, arriving)
    }

    /// Fails if the safety check of a step finds blockers.
    async fn safety_check(&self, step: &SharedStep) -> Result<(), ActionError> {
        let mut findings = step.safety_check().await?;
        findings.retain(|f| f.severity == Severity::Block);
        if findings.is_empty() {
            return Ok(());
        }
        self.send(Event::Refused(findings.clone()));
        Err(ActionError::Blocked(findings))
    }

    fn log(&mut self, record: Record) -> Result<(), StepError> {
        self.run_log.write(record).map_err(StepError::RunLog)
    }

    fn state(&self, id: &StepId, state: StepState) {
        self.send(Event::State(id.clone(), state));
    }

    fn send(&self, event: Event) {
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

fn before(doing: &str, error: ActionError) -> StepError {
    StepError::Failed { doing: doing.to_owned(), error, begun: false }
}

fn millis(since: Instant) -> u64 {
    u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX)
}

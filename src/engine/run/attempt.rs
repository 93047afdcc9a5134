//! Runs a step once, from its probe to its verification.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use super::{
    Engine,
    approve::Progress,
    guarded::{RECOVERS, RECOVERS_AFTER_FAILURE},
};
use crate::{
    actions::{ActionError, AnyAction, Shown, UndoAction},
    engine::{
        Confirmed, Event, PhasedStep, PlanView, Probe, SharedReads, SharedStep,
        changes::changes,
        event::StepState,
        failure::unsure,
        questions::Style,
        run_log::{Record, RunLogError},
        undo,
    },
    guard::Reviewed,
    inspect::{Finding, Severity},
};

/// Pauses before a failed verification is repeated. A restarted kubelet can report that its node is not Ready, and correct
/// that only with its next status, 10 s later.
const AGAIN: [Duration; 4] =
    [Duration::from_secs(1), Duration::from_secs(2), Duration::from_secs(4), Duration::from_secs(8)];

/// A failed verification is not repeated after this time.
const VERIFY_WITHIN: Duration = Duration::from_secs(30);

/// Reason why a step failed.
pub(super) enum StepError {
    /// `begun` is true if actions have already run.
    Failed { doing: String, error: Box<ActionError>, begun: bool },
    /// The run log can't be written.
    RunLog(RunLogError),
}

pub(super) enum StepEnd {
    AlreadyDone,
    Done,
    Stopped,
    /// It is the first one that was approved.
    NeedsLock,
}

/// A complete plan. It shares its view with the screen, because that is large with thousands of workers.
pub(super) struct ShownPlan {
    actions: Vec<Box<dyn AnyAction>>,
    undo: Vec<UndoAction>,
    view: Arc<PlanView>,
}

/// Data that an attempt to run a step collects.
pub(super) struct Attempt {
    began: Instant,
    /// Undo actions of this attempt and those before it, because only the first one saw the hosts before any change.
    pub undo: Vec<UndoAction>,
    /// Last lines of output.
    pub output: Vec<String>,
}

impl Attempt {
    pub fn new(undo: Vec<UndoAction>) -> Self {
        Self { began: Instant::now(), undo, output: Vec::new() }
    }
}

impl Engine {
    /// Runs a step once, from probe to verification.
    pub(super) async fn attempt(
        &mut self,
        step: &PhasedStep,
        attempt: &mut Attempt,
        run: &mut Progress<'_>,
    ) -> Result<StepEnd, StepError> {
        let id = step.id();
        let reads = SharedReads::default();
        match reads.attach(step).probe().await.map_err(|error| before(trs!("checking the cluster"), error))? {
            Probe::Done(_) if step.is_left_to_operator() => {
                self.state(&id, StepState::Skipped);
                return Ok(StepEnd::AlreadyDone);
            }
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
        let (plan, reviewed) = self.plan(step, reads, true).await?;
        let view = plan.view.clone();

        if self.operator.take_pause() {
            run.approved.clear();
        }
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
        self.apply(step, plan, reviewed, confirmed, attempt).await?;
        Ok(StepEnd::Done)
    }

    /// Plans a step, and passes the plan to its safety check and to the guard. `reads` has the answers to its probe, and
    /// `asks` is false if no question follows.
    pub(super) async fn plan(
        &self,
        step: &SharedStep,
        mut reads: SharedReads,
        asks: bool,
    ) -> Result<(ShownPlan, Reviewed), StepError> {
        let mut is_repeated = false;
        let (plan, reviewed, safe) = loop {
            let step = &std::mem::take(&mut reads).attach(step);
            let mut plan = step.preview().await.map_err(|error| before(trs!("planning the step"), error))?;
            let (reviewed, safe) = tokio::join!(self.review(step, &mut plan, asks), self.judge_safety(step));
            if is_repeated || safe.is_err() || !matches!(reviewed, Err(ActionError::Blocked(_))) {
                break (plan, reviewed, safe);
            }
            // The guard reads the cluster after the step does. If etcd has regained quorum in between, for example, the
            // refused plan is merely outdated.
            is_repeated = true;
        };
        let plan = ShownPlan { actions: plan.actions, undo: plan.undo, view: Arc::new(plan.view) };
        self.send(Event::Preview(step.id(), plan.view.clone()));
        if let (Ok(()), Err(error)) = (&safe, &reviewed) {
            self.report_refusal(error);
        }
        let reviewed = safe.and(reviewed);
        Ok((plan, reviewed.map_err(|error| before(trs!("safety check"), error))?))
    }

    /// Runs an approved plan, and records it.
    pub(super) async fn apply(
        &mut self,
        step: &SharedStep,
        plan: ShownPlan,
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
            pace: match self.operator.style() {
                Style::Prompts(pace) => Some(pace),
                Style::Flags => None,
            },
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
        let ran = self.run_actions(step, &plan.actions, &mut attempt.output).await?;
        drop(plan);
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
        self.sharing.send(self.run_log.copy());
        let results =
            result.map_err(|(doing, error)| StepError::Failed { doing, error: Box::new(error), begun: true })?;
        self.send(Event::Verified(id.clone(), results));
        self.state(&id, StepState::Done(attempt.began.elapsed()));
        Ok(())
    }

    /// Verifies a step. An undo does not know how the cluster should be, so it must leave nothing worse than it was.
    async fn verify(&self, step: &SharedStep, after_failure: bool) -> Result<Vec<String>, ActionError> {
        self.state(&step.id(), StepState::Verifying);
        if undo::is_undo(step) {
            self.check_ending(if after_failure { RECOVERS_AFTER_FAILURE } else { RECOVERS }).await?;
        }
        self.verify_patiently(step).await
    }

    /// Repeats a failed verification, because a lost packet or a busy host is no reason to report a
    /// finished step as failed, or to undo it.
    async fn verify_patiently(&self, step: &SharedStep) -> Result<Vec<String>, ActionError> {
        let verify = || async { SharedReads::default().attach(step).verify().await };
        let began = Instant::now();
        for pause in AGAIN {
            let error = match verify().await {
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
        verify().await
    }

    /// Reads the hosts again, and fails if the safety check of a step finds blockers.
    pub(super) async fn safety_check(&self, step: &SharedStep) -> Result<(), ActionError> {
        self.judge_safety(&SharedReads::default().attach(step)).await
    }

    async fn judge_safety(&self, step: &SharedStep) -> Result<(), ActionError> {
        let findings = safety_blockers(step).await?;
        if findings.is_empty() {
            return Ok(());
        }
        self.send(Event::Refused(findings.clone()));
        Err(ActionError::Blocked(findings))
    }
}

/// The findings of a step's safety check that stop it.
pub(super) async fn safety_blockers(step: &SharedStep) -> Result<Vec<Finding>, ActionError> {
    let mut findings = step.safety_check().await?;
    findings.retain(|finding| finding.severity == Severity::Block);
    Ok(findings)
}

fn before(doing: &str, error: ActionError) -> StepError {
    StepError::Failed { doing: doing.to_owned(), error: Box::new(error), begun: false }
}

pub(super) fn millis(since: Instant) -> u64 {
    u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX)
}

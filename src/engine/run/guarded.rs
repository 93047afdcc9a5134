//! Passes plans and endings to the guard.

use std::{
    collections::HashSet,
    sync::Mutex,
    time::{Duration, Instant},
};

use crate::{
    actions::{Action as _, ActionError, ActionProgress, UndoAction},
    cluster::{Cluster, HostName},
    engine::{
        Ending, Engine, Event, Outcome, PhasedStep, Plan, plan::FileDiff, questions::Style, step::SharedStep,
        undo::is_undo,
    },
    formats::secrets::Masking,
    guard::{Doubt, Guard, Impact, Proposal, Purpose, Reviewed, Thing},
    inspect::Finding,
    remote::{locked, op::Effect},
};

/// Time for the cluster to be as good as before: a node is Ready some time after its kubelet or the API is back.
pub(super) const RECOVERS: Duration = Duration::from_mins(2);

/// The same after a failure, which the operator waits to read about.
pub(super) const RECOVERS_AFTER_FAILURE: Duration = Duration::from_secs(20);

fn proposal(purpose: Purpose, plan: &Plan) -> Proposal {
    let impacts: Vec<_> = plan.actions.iter().flat_map(|action| action.impacts()).collect();
    let written: HashSet<_> = impacts
        .iter()
        .filter_map(|impact| match impact {
            Impact::OnHost(host, Effect::Writes { path, sha256, .. }) => Some((host, path, sha256)),
            _ => None,
        })
        .collect();
    // Other diffs show only an excerpt, or stand for an object.
    let exact =
        plan.checksums.iter().filter(|sums| written.contains(&(&sums.host, &sums.path, &Some(sums.after.clone()))));
    let shown = exact.map(|sums| (Thing::file(&sums.host, &sums.path), sums.before.clone())).collect();
    let undo = plan.undo.iter().flat_map(UndoAction::impacts).collect();
    let announces_pause =
        plan.view.unavailable.is_some() && plan.view.quorum.is_some_and(|quorum| quorum.during.margin() < 0);
    Proposal { purpose, impacts, undo, stops_etcd: plan.stops_etcd.clone(), announces_pause, shown }
}

fn show(doubt: &Doubt, plan: &mut Plan) {
    let thing = &doubt.thing;
    plan.warn(if doubt.is_interrupted {
        tr!("{thing} may have been changed by someone else after the run was interrupted; the rollback also reverts that change", thing)
    } else {
        tr!("{thing} was changed after the run, and the run log has no checksums, so the rollback also reverts that change", thing)
    });
    if let (Thing::File { host, path }, Some((now, restored))) = (&doubt.thing, &doubt.texts) {
        let host = HostName::new(host);
        let path = path.clone();
        let whole = Some(FileDiff::sum(restored.as_bytes()));
        plan.show_diff(
            FileDiff { host, path, before: Some(now.clone()), after: restored.clone(), whole },
            Masking::Settings,
        );
    }
}

/// Reviews the plan of a step, and adds to it what the operator must decide. `asks` is false if no question follows.
pub(super) async fn review(
    guard: &Guard,
    step: &SharedStep,
    plan: &mut Plan,
    asks: bool,
) -> Result<Reviewed, ActionError> {
    let purpose = if is_undo(step) { Purpose::Undo { asks } } else { Purpose::Change };
    let reviewed = Box::pin(guard.review(proposal(purpose, plan))).await?;
    for doubt in &reviewed.doubts {
        show(doubt, plan);
    }
    Ok(reviewed)
}

/// Reviews all steps of an undo as one plan: half an undo can be worse than none.
pub(super) async fn review_undo(
    guard: &Guard,
    cluster: &Cluster,
    steps: &[PhasedStep],
    asks: bool,
) -> Result<(), ActionError> {
    let Some(first) = steps.first().filter(|first| is_undo(first)) else { return Ok(()) };
    let mut whole = first.preview().await?;
    for step in &steps[1..] {
        let plan = step.preview().await?;
        whole.actions.extend(plan.actions);
        whole.restarts_members(plan.stops_etcd, cluster.members().count());
    }
    review(guard, first, &mut whole, asks).await.map(drop)
}

/// The reason why a run ends if [`review_undo`] fails.
pub(super) fn not_rolled_back(error: &ActionError) -> String {
    tr!("nothing was rolled back: {why}", why = summary(error))
}

impl Engine {
    /// Like [`review`], for the operator of this run.
    pub(super) async fn review(&self, step: &SharedStep, plan: &mut Plan, asks: bool) -> Result<Reviewed, ActionError> {
        review(&self.guard, step, plan, asks && self.operator.style() != Style::Flags).await
    }

    /// Like [`review_undo`], for the operator of this run.
    pub(super) async fn review_undo(&self, steps: &[PhasedStep]) -> Result<(), Ending> {
        let asks = self.operator.style() != Style::Flags;
        let reviewed = review_undo(&self.guard, &self.cluster, steps, asks).await;
        reviewed.map_err(|error| self.report_refusal(&error).because(not_rolled_back(&error)))
    }

    /// Fails if anything stays worse than before the run.
    pub(super) async fn check_ending(&self, patience: Duration) -> Result<(), ActionError> {
        let said = Mutex::new(String::new());
        let began = Instant::now();
        let waiting = |worse: &Finding| {
            let seconds = began.elapsed().as_secs();
            self.send(Event::Waiting(ActionProgress::Waiting {
                what: worse.what.clone(),
                seconds,
                deadline: patience.as_secs(),
            }));
            if std::mem::replace(&mut *locked(&said), worse.what.clone()) != worse.what {
                self.send(Event::Note(tr!("waiting: {what}", what = worse.what)));
            }
        };
        Ok(Box::pin(self.guard.check_ending(patience, &waiting)).await?)
    }

    /// Sends the findings of a refusal. Returns the outcome of a run that ends with this error.
    pub(super) fn report_refusal(&self, error: &ActionError) -> Outcome {
        let ActionError::Blocked(findings) = error else { return Outcome::Failed };
        self.send(Event::Refused(findings.clone()));
        Outcome::Refused
    }
}

/// The first finding of a refusal with its fix, or else the error.
pub(super) fn summary(error: &ActionError) -> String {
    let ActionError::Blocked(findings) = error else { return error.to_string() };
    let Some((first, more)) = findings.split_first() else { return error.to_string() };
    match more.len() {
        0 => format!("{}; {}", first.what, first.fix),
        more => tr!("{what}, and {more} more; {fix}", what = first.what, more, fix = first.fix),
    }
}

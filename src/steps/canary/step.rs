//! Starts a test pod, and deletes it again.

use std::sync::{Arc, OnceLock, atomic::Ordering};

use super::place;
use crate::{
    actions::kube::{CanaryPlace, CanaryResult, DeleteCanary, KubeUndo, RunCanary, canary_exists},
    inspect::Code,
    remote::kube::{ApiAt, KubeLook},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("verify.canary", Risk::Reversible, EtcdNeed::NotNeeded);

/// Nothing in the cluster shows that it has run, so it keeps its result itself, and runs again in each run.
pub struct Canary {
    /// A repair always has to prove that pods start. Another run does so only after a change, and does not fail because of a
    /// fault that it has found at its start, or because of an admission policy.
    is_of_repair: bool,
    /// `None` means the first master that answers.
    at: Option<ApiAt>,
    result: Arc<OnceLock<CanaryResult>>,
}

pub enum State {
    Due(ApiAt, CanaryPlace),
    /// The run has not changed anything yet. Holds the place, if one can be chosen already.
    Waiting(Option<(ApiAt, CanaryPlace)>),
    /// No pod can be started, but an interrupted run has left its Deployment.
    Leftover(ApiAt),
    Over(CanaryResult),
}

/// The faults with which no new pod may start.
pub(in crate::steps) const OBSTACLES: [Code; 6] = [
    Code::NodePodsStuck,
    Code::CniPluginMissing,
    Code::ComponentForbidden,
    Code::ApiKubeletUnreachable,
    Code::ApiWebhookDown,
    Code::AddonDown,
];

impl Canary {
    pub fn of_repair() -> Self {
        Self { is_of_repair: true, at: None, result: Arc::default() }
    }

    pub fn after_changes(at: Option<ApiAt>) -> Self {
        Self { is_of_repair: false, at, result: Arc::default() }
    }

    async fn open(&self, cx: &Ctx) -> Result<(ApiAt, KubeLook)> {
        match &self.at {
            Some(at) => Ok((at.clone(), KubeLook::open(&cx.remote, at).await?)),
            None => cx.kube().await,
        }
    }

    async fn place(&self, cx: &Ctx, api: &KubeLook) -> Result<CanaryPlace, String> {
        let obstacle = cx.observed.findings.iter().find(|one| OBSTACLES.contains(&one.code));
        match obstacle.filter(|_| !self.is_of_repair) {
            Some(known) => Err(tr!("the check before this change has found {code}", code = known.code.word())),
            None => Ok(place::choose(cx, api).await?),
        }
    }
}

impl StepOn<Cluster> for Canary {
    const ABOUT: &'static About = &ABOUT;
    const HAS_FIXED_PLAN: bool = true;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        if let Some(result) = self.result.get() {
            return Ok(State::Over(result.clone()));
        }
        let is_due = self.is_of_repair || cx.has_changed.load(Ordering::Relaxed);
        if !is_due && cx.observed.nodes.is_err() {
            return Ok(State::Waiting(None));
        }
        let (at, api) = match self.open(cx).await {
            Ok(open) => open,
            Err(_) if !is_due => return Ok(State::Waiting(None)),
            Err(_) if cx.observed.nodes.is_err() => {
                return Ok(State::Over(CanaryResult::NotTested(tr!("the Kubernetes API does not respond"))));
            }
            Err(error) => return Err(error),
        };
        let (place, is_left) = tokio::join!(self.place(cx, &api), canary_exists(&api));
        Ok(match (place, is_left.unwrap_or(false)) {
            (Ok(place), is_left) if is_due || is_left => State::Due(at, place),
            (Err(_), true) => State::Leftover(at),
            (Err(why), _) if is_due => State::Over(CanaryResult::NotTested(why)),
            (place, _) => State::Waiting(place.ok().map(|place| (at, place))),
        })
    }

    fn follows(&self, _: &Ctx, state: &State) -> bool {
        matches!(state, State::Waiting(_))
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        match state {
            State::Due(..) => Probe::Todo(tr!("no test pod has been started yet")),
            State::Waiting(_) => Probe::Done(tr!("nothing has changed, so no test pod is needed")),
            State::Leftover(_) => Probe::Todo(tr!("an earlier run has left its test pod")),
            State::Over(CanaryResult::Passed(text) | CanaryResult::NotTested(text)) => Probe::Done(text.clone()),
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, state: State, plan: &mut Plan) -> Result<()> {
        match state {
            State::Due(at, place) | State::Waiting(Some((at, place))) => {
                let accepts_denial = !self.is_of_repair;
                plan.add(RunCanary { at: at.clone(), place, accepts_denial, result: self.result.clone() });
                plan.undo(UndoAction::Kube(KubeUndo::DeleteCanary { at }));
            }
            State::Waiting(None) => return fail(tr!("no Node can start a pod yet")),
            State::Leftover(at) => plan.add(DeleteCanary { at }),
            State::Over(_) => plan.view.risk = Risk::ReadOnly,
        }
        Ok(())
    }

    async fn verify(&self, _: &Ctx, _: &Cluster, state: State, found: String) -> Result<Vec<String>> {
        Ok(Vec::from_iter(matches!(state, State::Over(CanaryResult::Passed(_))).then_some(found)))
    }

    fn is_left_to_operator(&self, _: &Ctx, _: &Cluster, state: &State) -> bool {
        matches!(state, State::Over(CanaryResult::NotTested(_)))
    }

    fn remarks(&self, _: &Ctx, state: &State) -> Vec<Remark> {
        let State::Over(CanaryResult::NotTested(why)) = state else { return Vec::new() };
        vec![Remark::NotTested(format!("{} ({why})", trs!("starting a pod")))]
    }
}

//! Restarts the workloads that hold an old CA, token or address, with rolling updates.

use std::sync::{Arc, OnceLock};

use serde_json::json;
use tokio::time::Instant;

use super::{
    Transition,
    leftovers::some_of,
    until::Until,
    workloads::{STAMP, Workload},
};
use crate::{
    actions::{
        conditions::SETTLES,
        kube::{Object, PatchAll},
    },
    inspect::transition::Work,
    remote::kube::{ApiAt, KubeLook},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("change.pods", Risk::Disruptive, EtcdNeed::NotNeeded);

/// After an outage, it is unknown which workloads worked before, so late ones are only named. A rotation has to wait for all.
const PATIENCE: Duration = Duration::from_mins(2);
const SECONDS_PER_POD: u64 = 30;

#[derive(Clone)]
pub struct RestartPods {
    transition: Arc<Transition>,
    /// When the patches were sent. A workload that appears later needs no restart.
    patched: Arc<OnceLock<Instant>>,
}

pub struct State {
    at: ApiAt,
    due: Vec<Object>,
    late: Vec<Object>,
    most_replicas: u64,
}

impl RestartPods {
    pub fn new(transition: Arc<Transition>) -> Self {
        Self { transition, patched: Arc::default() }
    }

    async fn read_at(&self, api: &KubeLook, at: ApiAt) -> Result<State> {
        let Transition { pods, work, .. } = &*self.transition;
        let mut state = State { at, due: Vec::new(), late: Vec::new(), most_replicas: 0 };
        for one in Workload::all(api).await?.into_iter().filter(|one| one.restarts(pods)) {
            let has_restarted =
                if work.is_some() { one.stamp == pods.stamp } else { one.stamp.max(one.created) >= pods.stamp };
            state.most_replicas = state.most_replicas.max(one.replicas);
            if !has_restarted && self.patched.get().is_none() {
                state.due.push(one.object);
            } else if one.stamp == pods.stamp && !one.is_ready && !pods.unready.contains(&one.object.to_string()) {
                state.late.push(one.object);
            }
        }
        Ok(state)
    }

    fn waits(&self, late: &[Object]) -> bool {
        if self.transition.has_lost_nodes && late.iter().all(|object| object.kind == "daemonset") {
            return false;
        }
        self.transition.work == Some(Work::Rotation)
            || self.patched.get().is_some_and(|since| since.elapsed() < PATIENCE)
    }
}

fn not_ready(late: &[Object]) -> String {
    tr!("not Ready after the restart: {names}", names = some_of(late))
}

impl StepOn<Cluster> for RestartPods {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let (at, api) = cx.kube().await?;
        self.read_at(&api, at).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, State { due, late, .. }: &State) -> Probe {
        if !due.is_empty() {
            Probe::Todo(tr!("not restarted yet: {names}", names = some_of(due)))
        } else if late.is_empty() {
            Probe::Done(tr!("no workload is waiting for a restart"))
        } else if self.waits(late) {
            Probe::Todo(not_ready(late))
        } else {
            Probe::Done(not_ready(late))
        }
    }

    async fn preview(
        &self,
        cx: &Ctx,
        _: &Cluster,
        State { at, due, most_replicas, .. }: State,
        plan: &mut Plan,
    ) -> Result<()> {
        if !due.is_empty() {
            plan.view.unavailable =
                Some(tr!("some pods of each workload, as its update strategy allows: {names}", names = some_of(&due)));
            let patch = json!({ "spec": { "template": { "metadata": { "annotations": { STAMP: self.transition.pods.stamp.to_string() } } } } });
            let title = tr!("restart {n} workload" | "restart {n} workloads" % due.len());
            plan.add(PatchAll { at: at.clone(), title, objects: due, patch });
        }
        let shared = (self.clone(), cx.remote.clone(), at);
        let missing = move || {
            let (step, remote, at) = shared.clone();
            async move {
                step.patched.get_or_init(Instant::now);
                let late = step.read_at(&KubeLook::open(&remote, &at).await?, at).await?.late;
                Ok(Vec::from_iter((!late.is_empty() && step.waits(&late)).then(|| not_ready(&late))))
            }
        };
        let limit = SETTLES + Duration::from_secs(most_replicas.min(10_000) * SECONDS_PER_POD);
        plan.wait(Until::new(trs!("wait for the rolling updates"), missing), limit);
        Ok(())
    }
}

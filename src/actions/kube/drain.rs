//! Evicts the pods of a node. The API enforces their disruption budgets. Unlike `kubectl drain`, it deletes no data that the
//! plan has not named, and keeps one replica of each application ready.

use std::time::Duration;

use super::{kubectl::shown, node::cordon};
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown, fail,
        wait::{Check, Timer, poll},
    },
    cluster::HostName,
    guard::Impact,
    inspect::drain::{Loss, NodePods, unchosen},
    remote::{
        kube::{ApiAt, AppPod, KubeApi, PodName, PodState},
        script::shell::q,
    },
};

const DEADLINE: Duration = Duration::from_mins(5);

#[derive(Debug, Clone)]
pub struct DrainNode {
    pub at: ApiAt,
    pub host: HostName,
    pub node: String,
    /// The pods that may be evicted even if that loses data or interrupts their application.
    pub accepted: Vec<PodName>,
    /// The pods whose replacements must be ready at the end, because another node is drained next.
    pub awaited: Vec<AppPod>,
}

impl Action for DrainNode {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesNode { at: self.at.clone(), node: self.node.clone() }]
    }

    fn shown(&self) -> Shown {
        let title = tr!("cordon node {node} and evict its pods", node = self.node);
        let flags = if self.accepted.is_empty() { "" } else { " --delete-emptydir-data --force" };
        shown(&self.at, title, [format!("drain {} --ignore-daemonsets{flags}", q(&self.node))])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        cordon(&api, &self.node).await?;
        let timer = Timer::start(DEADLINE, Duration::from_secs(2));
        poll(cx, timer, || async {
            match self.evict(&api).await? {
                Check::NotYet(state) if timer.elapsed() >= DEADLINE => fail(tr!(
                    "{state} (waited {seconds} s); find the cause with `kubectl get pods,pdb -A -o wide`",
                    state,
                    seconds = DEADLINE.as_secs()
                )),
                check => Ok(check),
            }
        })
        .await
    }
}

/// Asks the API to evict those of the `due` pods that can go now. The last ready replica goes only if it is `accepted`. Returns
/// why one has to wait.
pub(in crate::actions) async fn evict_some(
    api: &KubeApi,
    pods: &NodePods,
    due: &[&AppPod],
    accepted: &[PodName],
) -> Result<Option<String>, ActionError> {
    let mut state = None;
    let mut evicted = Vec::new();
    for pod in due.iter().filter(|pod| pod.state != PodState::Terminating) {
        let is_last = pod.is_ready() && pods.ready_replicas(pod).all(|other| evicted.contains(&&other.id));
        if is_last && !accepted.contains(&pod.id) {
            state = Some(tr!("pod {pod} stays until another replica is ready", pod = pod.id));
        } else if let Some(why) = pod.evict(api).await? {
            let name = pods.budgets_of(pod).next().map(|budget| format!("{}/{}", budget.namespace, budget.name));
            state = Some(name.map_or_else(
                || format!("{}: {why}", pod.id),
                |name| tr!("disruption budget {name} prevents the eviction of pod {pod}", name, pod = pod.id),
            ));
        } else {
            evicted.push(&pod.id);
        }
    }
    Ok(state)
}

impl DrainNode {
    /// Asks the API to evict each pod that is still there and can go now.
    async fn evict(&self, api: &KubeApi) -> Result<Check, ActionError> {
        let pods = NodePods::read(api, &self.node).await?;
        let Some(first) = pods.leaving.first() else { return self.check_replacements(api).await };
        self.check_newcomers(&pods)?;
        let state = evict_some(api, &pods, &Vec::from_iter(&pods.leaving), &self.accepted).await?;
        Ok(Check::NotYet(state.unwrap_or_else(|| tr!("pod {name} is still running", name = first.id))))
    }

    /// Fails if a pod with something to lose has come to the node since the plan was approved.
    fn check_newcomers(&self, pods: &NodePods) -> Result<(), ActionError> {
        let others = pods.leaving.iter().filter(|pod| !self.accepted.contains(&pod.id));
        let losses: Vec<_> =
            others.filter_map(|pod| Some(Loss { pod: pod.id.clone(), harm: pods.lasting_harm(pod)? })).collect();
        let findings = unchosen(&self.host, &Vec::from_iter(&losses));
        if findings.is_empty() { Ok(()) } else { Err(ActionError::Blocked(findings)) }
    }

    async fn check_replacements(&self, api: &KubeApi) -> Result<Check, ActionError> {
        for pod in &self.awaited {
            let all = AppPod::of_namespace(api, &pod.id.namespace).await?;
            if all.iter().filter(|other| other.is_replica_of(pod) && other.is_ready()).count() < 2 {
                return Ok(Check::NotYet(tr!("the replacement of pod {pod} is not ready", pod = pod.id)));
            }
        }
        Ok(Check::Done(()))
    }
}

//! Drains nodes that are going to return. Unlike `kubectl drain`, it deletes no data, and keeps one replica of each application
//! ready where it can.

use std::time::Duration;

use serde_json::json;

use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown, fail,
        kube::{evict_some, kubectl::shown, node::change},
        wait::{Check, Timer, poll},
    },
    guard::Impact,
    inspect::drain::{Destinations, Job, Maintenance, NodePods, Obstacle},
    lang::some_of,
    remote::{
        kube::{ApiAt, KubeApi, PodName},
        script::shell::q,
    },
};

const DEADLINE: Duration = Duration::from_mins(10);

#[derive(Debug, Clone)]
pub struct Vacate {
    pub at: ApiAt,
    pub job: Job,
    pub nodes: Vec<String>,
}

pub(super) fn impacts(at: &ApiAt, nodes: &[String]) -> Vec<Impact> {
    nodes.iter().map(|node| Impact::ChangesNode { at: at.clone(), node: node.clone() }).collect()
}

pub(super) fn words(nodes: &[String]) -> String {
    nodes.iter().map(|node| q(node)).collect::<Vec<_>>().join(" ")
}

impl Action for Vacate {
    fn impacts(&self) -> Vec<Impact> {
        impacts(&self.at, &self.nodes)
    }

    fn shown(&self) -> Shown {
        let title =
            tr!("cordon {nodes}, and evict the pods that can move without a loss", nodes = some_of(&self.nodes));
        shown(&self.at, title, [format!("drain {} --ignore-daemonsets", words(&self.nodes))])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let pods = NodePods::of_nodes(&api, &self.nodes).await?;
        for node in &self.nodes {
            self.cordon(cx, &api, node, &pods).await?;
        }
        if pods.leaving.is_empty() && NodePods::of_nodes(&api, &self.nodes).await?.leaving.is_empty() {
            return Ok(());
        }
        let to = Destinations::besides(&api, &self.nodes).await?;
        let alone: Vec<_> = pods.leaving.iter().filter(|pod| pods.is_alone(pod)).map(|pod| pod.id.clone()).collect();
        let timer = Timer::start(DEADLINE, Duration::from_secs(1));
        poll(cx, timer, || async {
            match self.evict(cx, &api, &to, &alone).await? {
                Some(state) if timer.elapsed() >= DEADLINE => fail(tr!(
                    "{state} (waited {seconds} s); find the cause with `kubectl get pods,pdb -A -o wide`",
                    state,
                    seconds = DEADLINE.as_secs()
                )),
                state => Ok(Check::unless(state)),
            }
        })
        .await
    }
}

impl Vacate {
    /// A node that an interrupted run has cordoned keeps the record of that run.
    async fn cordon(&self, cx: &ActionContext, api: &KubeApi, name: &str, pods: &NodePods) -> Result<(), ActionError> {
        let before = Maintenance::before(api, self.job, name, pods).await?;
        let exists = change(cx, api, name, |node, raw| {
            let mut record = before.clone();
            record.was_cordoned = node.unschedulable;
            let annotations = json!({ Maintenance::ANNOTATION: json!(record).to_string() });
            let metadata = json!({ "resourceVersion": raw["metadata"]["resourceVersion"], "annotations": annotations });
            let is_held = node.unschedulable && Maintenance::of(raw).is_some();
            (!is_held).then(|| json!({ "metadata": metadata, "spec": { "unschedulable": true } }))
        });
        if exists.await? {
            Ok(())
        } else {
            fail(tr!("node {node} is not registered; start its kubelet first", node = name))
        }
    }

    /// Returns what keeps the nodes from stopping now.
    async fn evict(
        &self,
        cx: &ActionContext,
        api: &KubeApi,
        to: &Destinations,
        alone: &[PodName],
    ) -> Result<Option<String>, ActionError> {
        let pods = NodePods::of_nodes(api, &self.nodes).await?;
        let (staying, due): (Vec<_>, Vec<_>) =
            pods.leaving.iter().partition(|pod| pods.stays(pod, to, &cx.cluster.evictions));
        let Some(first) = due.first() else {
            return Ok(pods.exceeded(&staying, &staying).first().map(Obstacle::sentence));
        };
        // No replacement can become ready for a pod that the operator has chosen, if no other node admits it.
        let stuck = due.iter().filter(|pod| !pods.can_move(pod, to)).map(|pod| pod.id.clone());
        let state = evict_some(api, &pods, &due, &alone.iter().cloned().chain(stuck).collect::<Vec<_>>()).await?;
        Ok(Some(state.unwrap_or_else(|| tr!("pod {name} is still running", name = first.id))))
    }
}

//! Moves the pods away from a master that is removed. Its kubelet needs the apiserver and etcd on the same host for that.

use crate::{
    actions::kube::{DrainNode, KubeUndo},
    cluster::Evictions,
    inspect::{
        NodeSeen, Ready,
        drain::{Destinations, Loss, NodePods, Refusal, unchosen},
    },
    remote::kube::{self, ApiAt, AppPod, HOSTNAME, KubeError, KubeLook},
    steps::{etcd::remove::Remains, prelude::*},
};

pub const ABOUT: About = About::new("master.drain", Risk::Disruptive, EtcdNeed::CanLoseOne);

pub struct Drain;

pub struct DrainState {
    at: ApiAt,
    /// Name of its node. Empty if that is not Ready.
    node: String,
    gets_pods: bool,
    pods: NodePods,
    destinations: Destinations,
    /// See [`stranded`].
    stranded: Vec<Loss>,
}

/// The nodes that remain after the run. A new master that has not joined yet will be like the drained one.
async fn read_destinations(cx: &Ctx, api: &KubeLook, drained: &str) -> Result<Destinations, KubeError> {
    let masters = &cx.cluster.masters;
    let is_at = |node: &kube::Node, host: &Node| node.addresses.contains(&host.address.to_string());
    let is_departing = |node: &kube::Node| {
        node.name == drained
            || masters.remove.iter().any(|old| is_at(node, old) && cx.cluster.takes_address(old).is_none())
    };
    let (departing, mut nodes): (Vec<_>, Vec<_>) = api.nodes().await?.into_iter().partition(is_departing);
    nodes.retain(|node| node.ready.is_ok() && !node.unschedulable);
    if let Some(model) = departing.iter().find(|node| node.name == drained) {
        for new in &masters.add {
            if !nodes.iter().any(|node| is_at(node, new)) {
                let mut future = kube::Node { name: cx.cluster.node_name(new), ..model.clone() };
                future.labels.insert(HOSTNAME.into(), future.name.clone());
                future.taints.retain(|taint| !taint.key.starts_with("node.kubernetes.io/"));
                nodes.push(future);
            }
        }
    }
    Ok(Destinations { nodes, departing: departing.into_iter().map(|node| node.name).collect() })
}

/// What is lost with a Node that is not Ready. No eviction can end without its kubelet, so its pods are deleted together
/// with the Node, although their containers may still be running.
pub(in crate::steps) async fn stranded(api: &KubeLook, node: &NodeSeen) -> Result<Vec<Loss>, KubeError> {
    if node.ready == Ready::Yes {
        return Ok(Vec::new());
    }
    let pods = NodePods::read(api, &node.name).await?;
    let loss = |pod: &AppPod| Some(Loss { pod: pod.id.clone(), harm: pods.lasting_harm(pod)? });
    Ok(pods.leaving.iter().filter_map(loss).collect())
}

impl DrainState {
    async fn with_pods(mut self, cx: &Ctx, api: &KubeLook, node: NodeSeen) -> Result<Self, KubeError> {
        if node.ready != Ready::Yes {
            return Ok(Self { stranded: stranded(api, &node).await?, ..self });
        }
        (self.node, self.gets_pods) = (node.name, !node.unschedulable);
        self.pods = NodePods::read(api, &self.node).await?;
        if !self.pods.leaving.is_empty() {
            self.destinations = read_destinations(cx, api, &self.node).await?;
        }
        Ok(self)
    }

    /// With `waits`, a budget does not block if it only lacks healthy pods: during the run, they may just be starting.
    fn blockers(&self, cx: &Ctx, host: &HostName, waits: bool) -> Vec<Finding> {
        let mut obstacles = self.pods.obstacles(&self.destinations);
        obstacles.retain(|obstacle| !waits || obstacle.refusal != Refusal::Exhausted);
        let losses = self.pods.losses(&self.destinations);
        let open: Vec<_> = losses
            .iter()
            .chain(&self.stranded)
            .filter(|loss| !cx.cluster.evictions.allow(&loss.pod.to_string()))
            .collect();
        obstacles.iter().map(|obstacle| obstacle.finding(host)).chain(unchosen(host, &open)).collect()
    }

    /// Whether the next drain needs the replacement of this pod, because only one other replica is ready, on that node.
    fn is_awaited(&self, pod: &AppPod) -> bool {
        let departing = &self.destinations.departing;
        let replicas = || self.pods.ready_replicas(pod);
        pod.is_ready()
            && self.pods.can_move(pod, &self.destinations)
            && replicas().all(|other| departing.contains(&other.node))
            && replicas().any(|other| other.node != self.node)
    }
}

impl StepOn<Node> for Drain {
    const ABOUT: &'static About = &ABOUT;
    type State = DrainState;

    async fn read(&self, cx: &Ctx, master: &Node) -> Result<DrainState> {
        let (Remains { node, .. }, (at, api)) = tokio::try_join!(Remains::read(cx, master), cx.kube())?;
        let (pods, destinations) = (NodePods::default(), Destinations::default());
        let empty = DrainState { at, node: String::new(), gets_pods: false, pods, destinations, stranded: Vec::new() };
        let Some(node) = node.map_err(|unclear| ActionError::Blocked(vec![unclear]))? else { return Ok(empty) };
        empty.with_pods(cx, &api, node).await.map_err(|why| {
            ActionError::Blocked(vec![Finding::block(
                Some(&master.name),
                tr!("its pods and their disruption budgets cannot be read: {why}", why),
                trs!("It is unknown what a drain would do to the applications on this node."),
                trs!("Fix this error, then run again."),
            )])
        })
    }

    /// Earlier steps can move pods to this node, and the plan names each one.
    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        Ok(Box::pin(self.read(cx, node)).await?.blockers(cx, &node.name, false))
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &DrainState) -> Probe {
        let blockers = seen.blockers(cx, &node.name, true);
        if !blockers.is_empty() {
            Probe::Blocked(blockers)
        } else if seen.gets_pods || !seen.pods.leaving.is_empty() {
            Probe::Todo(trs!("its node is not drained yet").into())
        } else if !seen.stranded.is_empty() {
            Probe::Done(trs!("its node is not Ready and cannot be drained, so its pods are deleted with it").into())
        } else {
            Probe::Done(trs!("no pods need to be evicted").into())
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        crate::steps::host::retire::Retire.safety_check(cx, node).await
    }

    async fn preview(&self, cx: &Ctx, master: &Node, seen: DrainState, plan: &mut Plan) -> Result<()> {
        let DrainState { at, node, pods, destinations, .. } = &seen;
        let losses = pods.losses(destinations);
        for loss in &losses {
            plan.warn(loss.sentence());
        }
        if !losses.is_empty() && cx.cluster.evictions == Evictions::Prompted {
            plan.view.condition = Some(tr!("Evict the pods on {host} despite these losses?", host = master.name));
        }
        let mut accepted = Vec::new();
        for pod in &pods.leaving {
            if pods.is_alone(pod) || losses.iter().any(|Loss { pod: lost, .. }| *lost == pod.id) {
                accepted.push(pod.id.clone());
            } else if pod.has_started() && !pods.can_move(pod, destinations) {
                plan.warn(tr!(
                    "no remaining node admits pod {pod}, so its replacement will stay Pending",
                    pod = pod.id
                ));
            }
        }
        if !pods.leaving.is_empty() {
            let names = join(pods.leaving.iter().map(|pod| &pod.id));
            plan.view.unavailable = Some(tr!("these pods, until they run elsewhere: {pods}", pods = names));
        }
        let awaited = pods.leaving.iter().filter(|pod| seen.is_awaited(pod)).cloned().collect();
        plan.add(DrainNode { at: at.clone(), host: master.name.clone(), node: node.clone(), accepted, awaited });
        plan.undo(UndoAction::Kube(KubeUndo::Unmark {
            at: at.clone(),
            node: node.clone(),
            labels: Vec::new(),
            taints: Vec::new(),
            cordon: Some(!seen.gets_pods),
        }));
        Ok(())
    }
}

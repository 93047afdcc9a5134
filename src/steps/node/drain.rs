//! Moves the pods away from a master that is removed. Its kubelet needs the apiserver and etcd on the same host for that.

use crate::{
    actions::kube::{DrainNode, KubeUndo},
    inspect::{NodeSeen, Ready, leaving::check_pods},
    remote::kube::{ApiAt, Evictable},
    steps::{etcd::remove::Remains, prelude::*},
};

pub const ABOUT: About = About::new("master.drain", Risk::Disruptive, EtcdNeed::CanLoseOne);

pub struct Drain;

pub struct NodePods {
    at: ApiAt,
    /// Name of its node. Empty if that is not Ready.
    node: String,
    gets_pods: bool,
    pods: Vec<Evictable>,
}

impl StepOn<Node> for Drain {
    const ABOUT: &'static About = &ABOUT;
    type State = NodePods;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<NodePods> {
        let (Remains { node, .. }, (at, api)) = tokio::try_join!(Remains::read(cx, node), cx.kube())?;
        // Without a kubelet, no eviction ends. Then the pods go together with the node.
        Ok(match node.map_err(|unclear| ActionError::Blocked(vec![unclear]))?.filter(|node| node.ready == Ready::Yes) {
            Some(NodeSeen { name, unschedulable, .. }) => {
                NodePods { at, gets_pods: !unschedulable, pods: Evictable::on(&api, &name).await?, node: name }
            }
            None => NodePods { at, node: String::new(), gets_pods: false, pods: Vec::new() },
        })
    }

    /// Earlier steps can move pods to this node, and the plan names each one.
    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, node: &Node, seen: &NodePods) -> Probe {
        if let Some(finding) = check_pods(&node.name, &seen.pods) {
            Probe::Blocked(vec![finding])
        } else if seen.gets_pods || !seen.pods.is_empty() {
            Probe::Todo(trs!("its node is not drained yet").into())
        } else {
            Probe::Done(trs!("no pods need to be evicted").into())
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        crate::steps::host::retire::Retire.safety_check(cx, node).await
    }

    async fn preview(&self, _: &Ctx, _: &Node, seen: NodePods, plan: &mut Plan) -> Result<()> {
        let at = seen.at;
        let node = seen.node;
        let pods = join(&seen.pods);
        if !pods.is_empty() {
            plan.view.unavailable =
                Some(tr!("these pods, until they run elsewhere; emptyDir data is lost: {pods}", pods));
        }
        plan.add(DrainNode { at: at.clone(), node: node.clone() });
        let labels = Vec::new();
        let taints = Vec::new();
        let cordon = Some(!seen.gets_pods);
        plan.undo(UndoAction::Kube(KubeUndo::Unmark { at, node, labels, taints, cordon }));
        Ok(())
    }
}

//! kubeadm writes its endpoint to the kubeconfigs of a new master. Where that is only another master, they get the own
//! apiserver instead.

use super::{
    files::{Move, NodeFiles},
    nodes::{plan_nodes, read_nodes},
    same_address::returning,
};
use crate::{cluster::ApiEndpoint, steps::prelude::*};

pub const ABOUT: About = About::new("kubeadm.own-api", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct OwnApi(ApiEndpoint);

impl OwnApi {
    /// `None` if the endpoint is right for this master.
    pub fn of(cx: &Ctx, node: &Node) -> Option<Self> {
        let is_needed = cx.has_unused_endpoint() && returning(cx).is_none();
        is_needed.then(|| Self(ApiEndpoint::at(node.address, cx.cluster.api_port(node))))
    }

    fn change(&self) -> Move<'_> {
        Move { step: &ABOUT, to: &self.0, old: Vec::new() }
    }
}

pub struct Kubeconfigs(Vec<NodeFiles>);

impl StepOn<Node> for OwnApi {
    const ABOUT: &'static About = &ABOUT;
    type State = Kubeconfigs;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Kubeconfigs> {
        read_nodes(cx, &self.change(), &[node]).await.map(Kubeconfigs)
    }

    /// It changes files that the master gets when it joins.
    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    fn follows(&self, _: &Ctx, _: &Kubeconfigs) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, node: &Node, seen: &Kubeconfigs) -> Probe {
        if seen.0.iter().all(NodeFiles::is_done) {
            return Probe::Done(tr!("its kubeconfigs do not depend on another master"));
        }
        Probe::Todo(tr!("not using the endpoint {endpoint} yet: {stale}", endpoint = self.0, stale = node.name))
    }

    async fn preview(&self, cx: &Ctx, _: &Node, seen: Kubeconfigs, plan: &mut Plan) -> Result<()> {
        plan_nodes(cx, &self.change(), &cx.kube().await?.0, &seen.0, cx.cluster.worker_batches(), plan).await
    }
}

//! Gives the node of a rebuilt master the role of the old ones. kubelet may not set these labels itself.

use crate::{
    actions::{
        bootstrap::MarkRole,
        conditions::{NodeExists, SETTLES},
    },
    remote::kube,
    steps::{kubeadm::role, prelude::*},
};

pub const ABOUT: About = About::new("rebuild.role", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct GiveRole;

impl StepOn<Node> for GiveRole {
    const ABOUT: &'static About = &ABOUT;
    const SKIPPABLE: bool = true;
    /// `None` if it has a role.
    type State = Option<MarkRole>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let (at, api) = cx.kube().await?;
        let name = cx.observed.host(&node.name).and_then(|seen| seen.kubelet.clone());
        let name = name.unwrap_or_else(|| cx.cluster.node_name(node));
        if api.find(&kube::Node::path(&name)).await?.is_some_and(|own| role::is_master(&own)) {
            return Ok(None);
        }
        let masters = api.list("/api/v1/nodes", |other| role::is_master(other).then(|| other.clone())).await?;
        let model = masters.first();
        Ok(Some(role::like(&model.cloned().unwrap_or_default(), name, &at)))
    }

    fn probe(&self, _: &Ctx, _: &Node, missing: &Self::State) -> Probe {
        match missing {
            Some(_) => Probe::Todo(tr!("its node lacks the role of a master")),
            None => Probe::Done(tr!("its node has the role of a master")),
        }
    }

    async fn preview(&self, _: &Ctx, _: &Node, missing: Self::State, plan: &mut Plan) -> Result<()> {
        if let Some(mark) = missing {
            plan.wait(NodeExists { api: mark.mark.at.clone(), name: mark.mark.node.clone() }, SETTLES);
            plan.add(mark);
        }
        Ok(())
    }
}

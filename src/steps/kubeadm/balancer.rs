//! A step for the operator: banister cannot change a load balancer, but it finds out which masters answer behind it.

use std::{collections::BTreeSet, net::IpAddr};

use crate::{
    actions::{
        apiserver::own,
        balancer::{Endpoint, WaitBalancer},
    },
    cluster::Role,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("balancer.update", Phase::Workers, Risk::Reversible);

pub struct Balancer;

fn goal(cx: &Ctx, node: &Node) -> WaitBalancer {
    let from = cx.answering().map(|master| cx.api_at(master)).collect();
    let endpoint = Endpoint { from, masters: cx.cluster.masters.all().map(|master| master.address).collect() };
    WaitBalancer { endpoint, master: own(&cx.cluster, node), is_wanted: node.role != Role::Removed }
}

#[async_trait]
impl HostStep for Balancer {
    const ABOUT: &'static About = &ABOUT;
    /// With some kinds of load balancers, a master only gets connections from certain clients.
    const SKIPPABLE: bool = true;
    type Seen = BTreeSet<IpAddr>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::Seen> {
        goal(cx, node).endpoint.behind(&cx.remote).await
    }

    fn probe(&self, cx: &Ctx, node: &Node, behind: &Self::Seen) -> Probe {
        let goal = goal(cx, node);
        let masters = join(cx.cluster.masters.all().filter(|m| behind.contains(&m.address)).map(|m| &m.name));
        if goal.holds(behind) {
            Probe::Done(tr!("the API's endpoint leads to {masters}", masters))
        } else if goal.is_wanted && behind.len() == 1 {
            // A virtual address is on one master at a time, so there is nothing to wait for.
            Probe::Done(tr!(
                "the API's endpoint leads only to {masters}; not verified: {what}",
                masters,
                what = goal.instruction()
            ))
        } else {
            Probe::Todo(goal.instruction())
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, _: Self::Seen, plan: &mut Plan) -> Result<()> {
        let goal = goal(cx, node);
        plan.note(goal.instruction());
        plan.act(goal);
        Ok(())
    }
}

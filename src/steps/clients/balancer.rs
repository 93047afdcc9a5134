//! A step for the operator: banister cannot change a load balancer that is not on the masters, but it finds out which
//! masters answer behind it.

use std::{collections::BTreeSet, net::IpAddr};

use crate::{
    actions::{
        apiserver::own,
        balancer::{BalancerUpdated, Endpoint},
    },
    cluster::Role,
    inspect::endpoint::MapUse,
    remote::{kube::ApiAt, script::processes::Program},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("balancer.update", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct Balancer;

/// Time for the operator to change the load balancer.
const DEADLINE: Duration = Duration::from_mins(5);

/// Number of nodes to connect from, if the masters do not use the load balancer.
const CLIENTS: usize = 3;

/// Hosts whose kubeconfig leads to the load balancer. Empty if each node has a proxy of its own, or uses one master, or
/// if [other steps](crate::steps::balancers) change the whole way to the apiservers.
pub fn clients(cx: &Ctx) -> Vec<ApiAt> {
    if cx.observed.balancers.is_whole_way() || cx.has_unused_endpoint() {
        return Vec::new();
    }
    // A name that resolves to the local apiserver on two masters is an entry in `/etc/hosts`, not a load balancer.
    let uses = &cx.observed.endpoints.uses;
    let is_own = |one: &MapUse| {
        one.api.addresses.iter().all(|at| at.is_loopback() || *at == one.from) && one.api.port() == cx.cluster.ports.api
    };
    let masters: BTreeSet<_> = uses.iter().map(|one| one.from).collect();
    let local = masters.iter().filter(|master| uses.iter().filter(|one| one.from == **master).all(is_own)).count();
    let needs_none = local > 1 || (local == 1 && masters.len() == 1 && cx.cluster.masters.keep.len() > 1);
    if cx.cluster.installed() == Installed::Kubeadm && (cx.cluster.endpoint.is_some() || !needs_none) {
        return cx.answering().map(|master| cx.api_at(master)).collect();
    }
    let client = |node: &Node| {
        let seen = cx.observed.host(&node.name)?;
        let api = seen.api.as_ref().filter(|api| !api.is_on(node.address) && !api.addresses.is_empty())?;
        let kubeconfig = seen.components.running().find(|c| c.program == Program::Kubelet)?.file("kubeconfig")?;
        cx.cluster
            .masters
            .all()
            .all(|master| api.addresses != [master.address])
            .then(|| ApiAt { kubeconfig, ..cx.api_at(node) })
    };
    cx.answering().chain(&cx.cluster.workers).filter_map(client).take(CLIENTS).collect()
}

pub(super) fn endpoint(cx: &Ctx) -> Endpoint {
    let masters = cx.cluster.masters.all().map(|master| master.address).collect();
    Endpoint { from: clients(cx), masters, share_certificate: cx.cluster.installed() == Installed::Copies }
}

fn goal(cx: &Ctx, node: &Node) -> BalancerUpdated {
    let endpoint = endpoint(cx);
    BalancerUpdated { endpoint, master: own(&cx.cluster, node), is_wanted: node.role != Role::Removed }
}

impl StepOn<Node> for Balancer {
    const ABOUT: &'static About = &ABOUT;
    /// With some kinds of load balancers, a master only gets connections from certain clients.
    const SKIPPABLE: bool = true;
    type State = BTreeSet<IpAddr>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        Ok(goal(cx, node).endpoint.behind(&cx.remote).await?.masters)
    }

    /// A virtual IP is on one master at a time, so there is nothing to wait for. The final verification names the task.
    fn is_left_to_operator(&self, cx: &Ctx, node: &Node, behind: &Self::State) -> bool {
        let goal = goal(cx, node);
        goal.is_wanted && behind.len() == 1 && !goal.holds(behind)
    }

    fn probe(&self, cx: &Ctx, node: &Node, behind: &Self::State) -> Probe {
        let goal = goal(cx, node);
        let masters = join(
            cx.cluster
                .masters
                .all()
                .filter(|m| cx.cluster.takes_address(m).is_none())
                .filter(|m| behind.contains(&m.address))
                .map(|m| &m.name),
        );

        if goal.holds(behind) || self.is_left_to_operator(cx, node, behind) {
            Probe::Done(tr!("the API endpoint points to {masters}", masters))
        } else {
            Probe::Todo(goal.instruction())
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, _: Self::State, plan: &mut Plan) -> Result<()> {
        let goal = goal(cx, node);
        plan.warn(goal.instruction());
        plan.wait(goal, DEADLINE);
        Ok(())
    }
}

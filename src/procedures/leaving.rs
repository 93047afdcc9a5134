//! The steps that remove masters, and that move their clients to the others.

use super::{
    Steps,
    clients::{Client, Clients, Stage},
    joining::wait_for_balancer,
};
use crate::{
    cluster::{EtcdRuns, Installed, Node},
    engine::Phase,
    remote::script::processes::Program,
    steps::{
        Ctx,
        balancers::{self, leave::Leave},
        clients::lists::MasterList,
        control_plane::stop::Stop,
        etcd::remove::Remove,
        host::retire::Retire,
        node::drain::Drain,
    },
};

/// The masters to remove, by what is left of them.
#[derive(Default)]
pub(super) struct Leaving {
    /// Their hosts do not answer.
    dead: Vec<Node>,
    /// Their hosts answer, but have no healthy member.
    broken: Vec<Node>,
    /// See [`is_stopped`].
    stopped: Vec<Node>,
    /// They serve until the new masters do.
    living: Vec<Node>,
}

impl Leaving {
    pub fn sort(cx: &Ctx) -> Self {
        let mut leaving = Self::default();
        for node in &cx.cluster.masters.remove {
            let group = if cx.observed.host(&node.name).is_none() {
                &mut leaving.dead
            } else if cx.living().all(|living| living != node) {
                &mut leaving.broken
            } else if is_stopped(cx, node) {
                &mut leaving.stopped
            } else {
                &mut leaving.living
            };
            group.push(node.clone());
        }
        leaving
    }

    /// Removes all that do not serve. This comes before new masters join.
    pub fn remove_dead(&self, cx: &Ctx, steps: &mut Steps) {
        let masters = &cx.cluster.masters;
        let clients = Clients::find(cx, Stage::BeforeJoin);
        let list = MasterList {
            serving: masters.keep.iter().chain(&self.living).cloned().collect(),
            new: Vec::new(),
            gone: masters.remove.iter().filter(|node| !self.living.contains(node)).cloned().collect(),
            ..clients.final_list()
        };

        steps.on_each(&self.dead, |_| Remove::default());
        if !list.gone.is_empty() {
            // After an interruption, a new master can be listed under the name of an old one.
            let joined = masters.add.iter().filter(|node| cx.observed.member(&cx.cluster, node).is_some());
            let serving = list.serving.iter().chain(joined).cloned().collect();
            steps.extend(clients.point_at(&MasterList { serving, ..list.clone() }, &[Client::Balancers]));
        }

        // A reachable master leaves in the last phase, unless a new one has to wait for that.
        if masters.add.is_empty() {
            steps.phase(Phase::WORKERS);
        }
        // Without its own member, an apiserver can still serve with the others, and its node can still have pods.
        let serves =
            |node: &&Node| cx.observed.member(&cx.cluster, node).is_some() && runs_apiserver(cx, node) == Some(true);
        let reachable = || self.broken.iter().chain(&self.stopped);
        wait_for_balancer(cx, self.broken.iter().filter(serves), steps);
        stop_balancers(cx, reachable(), steps);
        steps.on_each(reachable(), |_| Drain);
        retire(reachable(), steps);
        if self.moves_clients_early(cx) {
            steps.extend(clients.point_at(&list, due_before_join(cx)));
        }
    }

    /// Moves clients and pods away from the masters that still serve, and removes them. This comes after new masters join.
    pub fn remove_living(&self, cx: &Ctx, steps: &mut Steps) {
        let has_added = !cx.cluster.masters.add.is_empty();
        let clients = Clients::find(cx, Stage::Removal);
        let list = &clients.final_list();

        // A dead master stays in a list of peers as long as it is the only one there.
        if has_added || !self.living.is_empty() {
            steps.extend(clients.point_at(list, &[Client::Balancers]));
        }
        if !self.moves_clients_late(cx) {
            return;
        }
        wait_for_balancer(cx, &self.living, steps);
        steps.within(cx.after_adding(), |cx, steps| {
            // A drain needs kubelet, which can use the haproxy on its own host.
            let (after, before): (Vec<_>, Vec<_>) = self.living.iter().partition(|node| uses_own_balancer(cx, node));
            stop_balancers(cx, before, steps);
            steps.extend(clients.point_at(list, &[Client::Proxies]));
            steps.on_each(&self.living, |_| Drain);
            stop_balancers(cx, after, steps);
        });
        steps.extend(clients.point_at(list, &[Client::Apiservers, Client::CalicoSettings]));
        if !has_added {
            steps.extend(clients.point_at(list, &[Client::CalicoRoute]));
        }
        steps.extend(clients.point_at(list, &[Client::CalicoPods]));
        retire(&self.living, steps);
        steps.extend(clients.point_at(list, &[Client::EtcdSettings]));
    }

    /// Whether masters leave before the first new one joins.
    fn moves_clients_early(&self, cx: &Ctx) -> bool {
        let masters = &cx.cluster.masters;
        let is_member =
            |node: &Node| cx.observed.member(&cx.cluster, node).is_some() || cx.cluster.unfinished.contains(&node.name);
        self.living.len() < masters.remove.len() && !masters.add.is_empty() && !masters.add.iter().any(is_member)
    }

    /// Whether lists can be out of date after the new masters have joined. A member in a pod is not added to the lists
    /// of other masters.
    fn moves_clients_late(&self, cx: &Ctx) -> bool {
        !self.moves_clients_early(cx) || !self.living.is_empty() || cx.cluster.etcd_runs() == EtcdRuns::StaticPod
    }
}

/// The clients that lose the dead masters before new ones join. The others wait, which saves them a restart.
fn due_before_join(cx: &Ctx) -> &'static [Client] {
    let cluster = &cx.cluster;
    if cluster.masters.add.iter().any(|node| cluster.has_old_address(node)) {
        // No client may reach a learner at the old address.
        &[Client::Proxies, Client::Apiservers, Client::CalicoSettings, Client::CalicoPods]
    } else if cluster.installed() == Installed::Kubeadm && cluster.etcd_runs() == EtcdRuns::Unit {
        // A new apiserver gets the final list, so the others can wait for it, too.
        &[Client::Proxies]
    } else if cx.layout(cx.source()).kube.units.apiserver.is_some() {
        // The restart of a unit takes long, and one follows for the new masters.
        &[Client::Proxies, Client::CalicoSettings]
    } else {
        &[Client::Proxies, Client::Apiservers, Client::CalicoSettings]
    }
}

fn uses_own_balancer(cx: &Ctx, node: &Node) -> bool {
    let api = cx.observed.host(&node.name).and_then(|seen| seen.api.as_ref());
    api.is_some_and(|api| api.is_on(node.address) && api.port() != cx.cluster.api_port(node))
}

fn stop_balancers<'a>(cx: &Ctx, nodes: impl IntoIterator<Item = &'a Node>, steps: &mut Steps) {
    let seen = &cx.observed.balancers;
    let has_any = |node: &&Node| seen.all().any(|setup| setup.host == node.name);
    steps.on_each(nodes.into_iter().filter(has_any), |node| Leave { holds: balancers::leave::holds(seen, node) });
}

fn retire<'a>(nodes: impl IntoIterator<Item = &'a Node>, steps: &mut Steps) {
    for node in nodes {
        steps.on_host(node, Stop).on_host(node, Retire);
    }
}

/// Whether only etcd is left of a master, and no new one has to join first. Its node has lost the API, so other steps would wait for it.
fn is_stopped(cx: &Ctx, node: &Node) -> bool {
    let votes = |new| cx.observed.member(&cx.cluster, new).is_some_and(|member| member.healthy() && !member.learner);
    runs_apiserver(cx, node) == Some(false) && cx.cluster.masters.add.iter().all(votes)
}

/// `None` if the processes of the host are unknown.
fn runs_apiserver(cx: &Ctx, node: &Node) -> Option<bool> {
    let seen = cx.observed.host(&node.name).filter(|seen| seen.unread.is_none())?;
    Some(seen.components.runs(Program::Apiserver))
}

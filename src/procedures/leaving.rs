//! The steps that remove masters, and that move their clients to the others.

use std::sync::Arc;

use super::joining::update_balancer;
use crate::{
    cluster::{EtcdRuns, Installed, Node},
    engine::SharedStep,
    remote::script::processes::Program,
    steps::{
        Ctx,
        balancers::{self, leave::Leave, lists::Lists},
        calico::{endpoints::UpdateEndpoints, pods::RestartPods, reach::Reach},
        clients::{
            lists::{self, MasterList},
            proxies::Proxies,
        },
        control_plane::{rollout::Rollout, stop::Stop},
        etcd::{conf::UpdateConf, remove::Remove},
        host::retire::Retire,
        node::drain::Drain,
        step::{on_cluster, on_cluster_as, on_host, on_host_as},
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

    /// Removes all that do not serve.
    pub fn remove_dead(&self, cx: &Arc<Ctx>) -> Vec<SharedStep> {
        // Without its own member, an apiserver can still serve with the others, and its node can still have pods.
        let serves =
            |node: &&Node| cx.observed.member(&cx.cluster, node).is_some() && runs_apiserver(cx, node) == Some(true);
        let reached = [self.broken.clone(), self.stopped.clone()].concat();
        [
            self.dead.iter().map(|node| on_host(cx, node, Remove::default())).collect(),
            self.unlist_dead(cx),
            update_balancer(cx, self.broken.iter().filter(serves)),
            stop_balancers(cx, &reached),
            drain(cx, &reached),
            retire(cx, &reached),
        ]
        .concat()
    }

    /// Takes all that do not serve out of haproxy and keepalived on the masters.
    fn unlist_dead(&self, cx: &Arc<Ctx>) -> Vec<SharedStep> {
        let masters = &cx.cluster.masters;
        let gone: Vec<_> = masters.remove.iter().filter(|node| !self.living.contains(node)).cloned().collect();
        if gone.is_empty() || !cx.observed.balancers.has_lists() {
            return Vec::new();
        }
        // After an interruption, a new master can be listed under the name of an old one.
        let joined = masters.add.iter().filter(|node| cx.observed.member(&cx.cluster, node).is_some());
        let serving = masters.keep.iter().chain(&self.living).chain(joined).cloned().collect();
        let cx = &Arc::new(cx.with_backups_in("dead"));
        vec![on_cluster_as(&balancers::lists::EARLY, cx, Lists(MasterList { serving, new: Vec::new(), gone }))]
    }

    /// Takes the others out of haproxy on the masters.
    pub fn unlist_living(&self, later: &Arc<Ctx>, has_added: bool) -> Vec<SharedStep> {
        // A dead master stays in a list of peers as long as it is the only one there.
        if !later.observed.balancers.has_lists() || (self.living.is_empty() && !has_added) {
            return Vec::new();
        }
        vec![on_cluster_as(&balancers::lists::LATE, later, Lists(MasterList::of(&later.cluster)))]
    }

    /// Before new masters join, takes the others out of the lists.
    pub fn point_clients_at_living(&self, cx: &Arc<Ctx>) -> Vec<SharedStep> {
        if !self.moves_clients_early(cx) {
            return Vec::new();
        }
        let masters = &cx.cluster.masters;
        let list = MasterList {
            serving: [masters.keep.clone(), self.living.clone()].concat(),
            new: Vec::new(),
            gone: masters.remove.iter().filter(|node| !self.living.contains(node)).cloned().collect(),
        };
        let takes_address = masters.add.iter().any(|node| cx.cluster.has_old_address(node));
        // A new apiserver of kubeadm gets the final list, so the others can wait for it, too.
        let can_wait =
            cx.cluster.installed() == Installed::Kubeadm && cx.cluster.etcd_runs() == EtcdRuns::Unit && !takes_address;
        let cx = &Arc::new(cx.with_backups_in("dead"));
        let kinds = &lists::EARLY;
        let mut steps =
            Vec::from_iter(has_proxies(cx, &list).then(|| on_cluster_as(&kinds.proxies, cx, Proxies(list.clone()))));
        if can_wait || !has_lists(cx, &list) {
            return steps;
        }
        // The restart of a unit takes long, and one follows for the new masters.
        if cx.layout(cx.source()).kube.units.apiserver.is_some() && !takes_address {
            steps.push(on_cluster_as(&kinds.calico, cx, UpdateEndpoints(list.clone())));
        } else {
            steps.extend(point_etcd_clients_at(cx, kinds, &list));
        }
        // Calico restarts for the new masters anyway. But until then, it must not reach a learner at the old address.
        if takes_address {
            steps.push(on_cluster_as(&kinds.pods, cx, RestartPods(list)));
        }
        steps
    }

    /// Moves clients and pods away from the masters that still serve. `later` is [`Ctx::after_adding`].
    pub fn point_clients_at_target(&self, cx: &Arc<Ctx>, later: &Arc<Ctx>) -> Vec<SharedStep> {
        if !self.moves_clients_late(cx) {
            return Vec::new();
        }
        let list = MasterList::of(&later.cluster);
        // A drain needs kubelet, which can use the haproxy on its own host.
        let uses_own = |node: &&Node| {
            cx.observed
                .host(&node.name)
                .and_then(|seen| seen.api.as_ref())
                .is_some_and(|api| api.is_on(node.address) && api.port() != cx.cluster.api_port(node))
        };
        let (after, before): (Vec<_>, Vec<_>) = self.living.iter().partition(uses_own);
        let balancer = [update_balancer(cx, &self.living), stop_balancers(later, before)].concat();
        let drains = [drain(later, &self.living), stop_balancers(later, after)].concat();
        let kinds = &lists::LATE;
        let mut steps = balancer;
        steps.extend(has_proxies(cx, &list).then(|| on_cluster_as(&kinds.proxies, later, Proxies(list.clone()))));
        steps.extend(drains);
        if has_lists(cx, &list) {
            steps.extend(point_etcd_clients_at(later, kinds, &list));
            // New masters come with this step.
            if cx.cluster.masters.add.is_empty() {
                steps.push(on_cluster(later, Reach));
            }
            steps.push(on_cluster_as(&kinds.pods, later, RestartPods(list)));
        }
        steps
    }

    pub fn remove_living(&self, cx: &Arc<Ctx>, later: &Arc<Ctx>) -> Vec<SharedStep> {
        let mut steps = retire(cx, &self.living);
        if self.moves_clients_late(cx) && cx.cluster.etcd_runs() == EtcdRuns::Unit && !cx.cluster.has_external_etcd() {
            steps.push(on_cluster_as(&lists::CONF, later, UpdateConf(MasterList::of(&later.cluster))));
        }
        steps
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

fn stop_balancers<'a>(cx: &Arc<Ctx>, nodes: impl IntoIterator<Item = &'a Node>) -> Vec<SharedStep> {
    let seen = &cx.observed.balancers;
    let has_any = |node: &&Node| seen.all().any(|setup| setup.host == node.name);
    let stop = |node| on_host(cx, node, Leave { holds: balancers::leave::holds(seen, node) });
    nodes.into_iter().filter(has_any).map(stop).collect()
}

fn drain(cx: &Arc<Ctx>, nodes: &[Node]) -> Vec<SharedStep> {
    nodes.iter().map(|node| on_host(cx, node, Drain)).collect()
}

fn retire(cx: &Arc<Ctx>, nodes: &[Node]) -> Vec<SharedStep> {
    nodes.iter().flat_map(|node| [on_host(cx, node, Stop), on_host(cx, node, Retire)]).collect()
}

/// Gives the list to the apiservers and to Calico.
fn point_etcd_clients_at(cx: &Arc<Ctx>, kinds: &'static lists::Kinds, list: &MasterList) -> Vec<SharedStep> {
    let rollout = |node| on_host_as(&kinds.apiserver, cx, node, Rollout(list.clone()));
    let mut steps: Vec<_> = list.answering(cx).map(rollout).collect();
    steps.push(on_cluster_as(&kinds.calico, cx, UpdateEndpoints(list.clone())));
    steps
}

fn has_proxies(cx: &Ctx, list: &MasterList) -> bool {
    has_lists(cx, list) || cx.observed.with_proxy(&cx.cluster).next().is_some()
}

/// Whether clients have lists of masters. With kubeadm, each apiserver has only its own member, unless its flags were
/// changed.
fn has_lists(cx: &Ctx, list: &MasterList) -> bool {
    let hosts = list.answering(cx).filter_map(|node| cx.observed.host(&node.name));
    let mut components = hosts.flat_map(|host| host.components.running());
    cx.cluster.installed() != Installed::Kubeadm
        || (!cx.cluster.has_external_etcd()
            && (cx.cluster.etcd_runs() == EtcdRuns::Unit
                || components
                    .any(|component| component.flags.get("etcd-servers").is_some_and(|servers| servers.contains(',')))))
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

//! Makes the masters as the cluster file lists them. Dead ones leave first. New ones join etcd one at a time, and get clients
//! when they serve. Healthy ones leave last.

use std::sync::Arc;

use super::{
    KindsOfPhase, Procedure, edits,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict, names},
};
use crate::{
    cluster::{BackupName, Cluster, EtcdRuns, HostName, Installed, Node, backup_name},
    engine::{CompleteAfter, Mark, Phase, SharedStep, undo::Begun},
    inspect::{Checked, Code, Finding, Severity},
    remote::script::processes::Program,
    steps::{
        Ctx, backup, calico,
        clients::{self, balancer::Balancer, kubeconfigs::Kubeconfigs, lists},
        control_plane::{self, stop::Stop},
        copy,
        etcd::{self, pod::UpdatePod},
        host::{self, retire::Retire},
        kubeadm::{self, endpoint::SetEndpoint},
        node::{self, drain::Drain},
        step::{on_cluster, on_cluster_as, on_host, on_host_as},
        verify,
    },
};

const PHASES: &[KindsOfPhase] = &[
    KindsOfPhase { phase: Phase::BACKUP, kinds: &[&backup::files::ABOUT, &backup::snapshot::ABOUT] },
    KindsOfPhase {
        phase: Phase::ETCD,
        kinds: &[
            &host::prepare::ABOUT,
            &etcd::install::ABOUT,
            &etcd::certs::ABOUT,
            &etcd::new_master_certs::ABOUT,
            &etcd::test_tls::ABOUT,
            &etcd::join::ABOUT,
            &etcd::promote::ABOUT,
            &etcd::conf::ABOUT,
            &kubeadm::endpoint::ABOUT,
            &etcd::remove::ABOUT,
            &clients::kubeconfigs::ABOUT,
            &lists::EARLY.proxies,
            &lists::EARLY.apiserver,
            &lists::EARLY.calico,
            &lists::EARLY.pods,
        ],
    },
    KindsOfPhase {
        phase: Phase::KUBERNETES,
        kinds: &[
            &copy::packages::ABOUT,
            &copy::trees::ABOUT,
            &copy::addresses::ABOUT,
            &copy::kubelet::ABOUT,
            &kubeadm::files::ABOUT,
        ],
    },
    KindsOfPhase {
        phase: Phase::CERTIFICATE,
        kinds: &[&control_plane::openssl::ABOUT, &control_plane::cert::ABOUT, &control_plane::rollout::ABOUT],
    },
    KindsOfPhase {
        phase: Phase::START,
        kinds: &[
            &copy::pki::ABOUT,
            &calico::endpoints::SECRET,
            &calico::endpoints::ENDPOINTS,
            &copy::start::ABOUT,
            &node::mark::ABOUT,
            &control_plane::token::ABOUT,
            &calico::pods::ABOUT,
            &kubeadm::kubelet::ABOUT,
            &kubeadm::member::ABOUT,
            &kubeadm::ready::ABOUT,
        ],
    },
    KindsOfPhase {
        phase: Phase::WORKERS,
        kinds: &[
            &clients::proxies::ABOUT,
            &verify::ABOUT,
            &clients::balancer::ABOUT,
            &node::drain::ABOUT,
            &host::retire::ABOUT,
            &control_plane::stop::ABOUT,
            &lists::LATE.proxies,
            &lists::LATE.apiserver,
            &lists::LATE.calico,
            &lists::LATE.pods,
            &lists::CONF,
            &etcd::pod::ABOUT,
        ],
    },
];

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Masters;

impl Procedure for Masters {
    fn id(&self) -> &'static str {
        backup_name::ADD
    }

    fn title(&self) -> &'static str {
        trs!("Apply the cluster file")
    }

    fn phases(&self) -> &'static [KindsOfPhase] {
        PHASES
    }

    fn steps(&self, cx: &Arc<Ctx>, _: &[Begun]) -> Vec<SharedStep> {
        steps(cx)
    }

    /// A dead master blocks a renewal, so certificates that are still valid must not block its replacement.
    fn severity(&self, finding: &Finding) -> Severity {
        if finding.code == Code::CertExpiresSoon { Severity::Warn } else { finding.severity }
    }

    fn offer(&self, now: &Situation) -> Offer {
        let is_member = |node: &Node| now.observed.member(now.cluster, node).is_some();
        let next = Next::plan(Self);
        let verdict = match describe(&now.cluster.resuming(), &is_member) {
            Some(note) => Verdict::Recommended { note, next },
            None => Verdict::Possible { note: tr!("its masters match the cluster"), next },
        };
        Offer { title: self.title(), verdict: now.blocked(self).or_else(|| now.stopped(self)).unwrap_or(verdict) }
    }

    fn edits(&self, now: &Situation) -> Vec<Offer> {
        edits::all(now)
    }

    /// Their age does not matter, because the backups are from before the first change.
    fn continues<'h>(&self, history: &'h History, new: &BackupName) -> Option<&'h Runs> {
        history.unfinished(new, &verify::ABOUT)
    }

    fn must_be_off(&self, Checked { cluster, observed, .. }: &Checked) -> Vec<HostName> {
        let members = cluster.masters.remove.iter().filter(|node| observed.member(cluster, node).is_some());
        members.map(|node| node.name.clone()).filter(|name| observed.host(name).is_none()).collect()
    }

    fn mark(&self, cx: &Ctx, _: &[Begun]) -> Option<Mark> {
        if cx.cluster.masters.add.is_empty() {
            return None;
        }
        Some(mark(cx, CompleteAfter::Step(verify::ABOUT.kind)))
    }

    fn headline(&self, cluster: &Cluster, changes: &dyn Fn(&Node) -> bool) -> String {
        describe(cluster, changes).unwrap_or_else(|| self.title().into())
    }

    fn afterwards(&self, cluster: &Cluster, changed: &dyn Fn(&Node) -> bool) -> Vec<String> {
        let gone = cluster.masters.remove.iter().filter(|node| changed(node));
        gone.map(|node| tr!("Wipe {host} before you use it again: it has the cluster's keys.", host = node.name))
            .collect()
    }
}

/// Without this mark, the next run treats the added masters as new ones, and continues with them.
pub(super) fn mark(cx: &Ctx, complete: CompleteAfter) -> Mark {
    Mark { path: cx.complete_mark(), hosts: cx.with_new().map(|node| node.name.clone()).collect(), complete }
}

/// What applying a cluster file does to its masters. An entry with `remove: true` can stay in the file after its removal.
fn describe(cluster: &Cluster, leaves: &dyn Fn(&Node) -> bool) -> Option<String> {
    let new = names(&cluster.masters.add);
    let old = names(cluster.masters.remove.iter().filter(|node| leaves(node)));
    match (new.is_empty(), old.is_empty()) {
        (true, true) => None,
        (false, true) => Some(tr!("Add {new}", new)),
        (true, false) => Some(tr!("Remove {old}", old)),
        (false, false) => Some(tr!("Replace {old} with {new}", old, new)),
    }
}

fn steps(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let new = &cx.cluster.masters.add;
    let old = &cx.cluster.masters.remove;
    let endpoint = cx.cluster.endpoint.clone().map(|(host, port)| on_cluster(cx, SetEndpoint { host, port }));
    if new.is_empty() && old.is_empty() {
        // A worker can be back that was down, or not in the file, when the last masters were added.
        let workers = !cx.cluster.workers.is_empty();
        let proxies = workers.then(|| on_cluster(cx, clients::proxies::Proxies));
        return endpoint.into_iter().chain(proxies).chain(restarting_etcd(cx)).collect();
    }
    let mut steps = Vec::new();
    if !new.is_empty() || old.iter().any(|node| cx.observed.member(&cx.cluster, node).is_some()) {
        steps.extend([on_cluster(cx, backup::files::Files), on_cluster(cx, backup::snapshot::Snapshot)]);
    }
    steps.extend(endpoint);
    if old.is_empty() {
        return [steps, adding(cx), restarting_etcd(cx), vec![on_cluster(cx, verify::Verify)]].concat();
    }
    steps.push(on_cluster(cx, Kubeconfigs));

    // First: a voter that is down counts for quorum, so a new one could end it.
    let (reached, dead): (Vec<_>, Vec<_>) = old.iter().partition(|node| cx.observed.host(&node.name).is_some());
    let (living, broken): (Vec<_>, Vec<_>) = reached.into_iter().partition(|node| cx.living().any(|old| old == *node));
    let (stopped, living): (Vec<_>, Vec<_>) = living.into_iter().partition(|node| is_stopped(cx, node));
    let retiring = |node: &&Node| [on_host(cx, node, Stop), on_host(cx, node, Retire)];
    steps.extend(dead.into_iter().map(|node| on_host(cx, node, etcd::remove::Remove)));
    // Without its own member, an apiserver can still serve with the others, and its node can still have pods.
    let serves =
        |node: &&Node| cx.observed.member(&cx.cluster, node).is_some() && runs_apiserver(cx, node) == Some(true);
    steps.extend(balancing(cx, broken.iter().copied().filter(serves)));
    steps.extend(broken.iter().chain(&stopped).map(|node| on_host(cx, node, Drain)));
    steps.extend(broken.iter().chain(&stopped).flat_map(retiring));

    let after = lists::after_adding(cx);
    let is_early = living.len() < old.len()
        && !new.is_empty()
        && new.iter().all(|node| cx.observed.member(&cx.cluster, node).is_none());
    if is_early {
        // Calico restarts for the new masters anyway. But until then, it must not reach a learner at the old address.
        let restarts_calico = new.iter().any(|node| cx.cluster.has_old_address(node));
        steps.extend(moving_clients(&lists::before_adding(cx, &living), &lists::EARLY, &[], restarts_calico));
    }
    steps.extend(adding(cx));
    // kubeadm does not add a new member to the lists of other masters.
    if !is_early || !living.is_empty() || cx.cluster.installed() == Installed::Kubeadm {
        steps.extend(balancing(cx, living.iter().copied()));
        steps.extend(moving_clients(&after, &lists::LATE, &living, true));
        steps.extend(living.iter().flat_map(retiring));
        steps.extend(
            (cx.cluster.etcd_runs() == EtcdRuns::Unit)
                .then(|| on_cluster_as(&lists::CONF, &after, etcd::conf::UpdateConf)),
        );
    }
    steps.extend(restarting_etcd(&after));
    steps.push(on_cluster(&after, verify::Verify));
    steps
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

/// Whether a new master is a voter with a started control plane. Nothing may prepare its host or replace its files then.
fn has_joined(cx: &Ctx, node: &Node) -> bool {
    cx.cluster.unfinished.contains(&node.name)
}

/// Whether a master has joined by hand, under another node name than banister would give it.
fn has_other_name(cx: &Ctx, node: &Node) -> bool {
    let kubelet = cx.observed.host(&node.name).and_then(|seen| seen.kubelet.as_ref());
    kubelet.is_some_and(|name| *name != cx.cluster.node_name(node))
}

fn restarting_etcd(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    if !cx.cluster.restart_etcd {
        return Vec::new();
    }
    cx.answering().filter(|node| cx.layout(node).etcd.is_pod()).map(|node| on_host(cx, node, UpdatePod)).collect()
}

fn balancing<'a>(cx: &Arc<Ctx>, nodes: impl Iterator<Item = &'a Node>) -> Vec<SharedStep> {
    if clients::balancer::clients(cx).is_empty() {
        return Vec::new();
    }
    nodes.map(|node| on_host(cx, node, Balancer)).collect()
}

/// Moves the clients away from the removed masters, and the pods from the `living` ones.
fn moving_clients(
    cx: &Arc<Ctx>,
    kinds: &'static lists::Kinds,
    living: &[&Node],
    restarts_calico: bool,
) -> Vec<SharedStep> {
    let drains = living.iter().map(|node| on_host(cx, node, Drain));
    // With kubeadm, each apiserver has only its own member, unless its flags were changed.
    let mut components =
        cx.answering().filter_map(|node| cx.observed.host(&node.name)).flat_map(|seen| seen.components.running());
    let has_lists =
        components.any(|component| component.flags.get("etcd-servers").is_some_and(|list| list.contains(',')));
    if cx.cluster.installed() == Installed::Kubeadm && !has_lists {
        return drains.collect();
    }
    let mut steps = vec![on_cluster_as(&kinds.proxies, cx, clients::proxies::Proxies)];
    steps.extend(drains);
    steps.extend(cx.answering().map(|node| on_host_as(&kinds.apiserver, cx, node, control_plane::rollout::Rollout)));
    steps.push(on_cluster_as(&kinds.calico, cx, calico::endpoints::UpdateEndpoints));
    steps.extend(restarts_calico.then(|| on_cluster_as(&kinds.pods, cx, calico::pods::RestartPods)));
    steps
}

fn adding(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let new = &cx.cluster.masters.add;
    if new.is_empty() {
        return Vec::new();
    }
    let steps = if cx.cluster.installed() == Installed::Kubeadm { with_kubeadm(cx, new) } else { with_copies(cx, new) };
    [steps, balancing(cx, new.iter())].concat()
}

/// etcd is a unit, and new masters get the files of an existing one.
fn with_copies(cx: &Arc<Ctx>, new: &[Node]) -> Vec<SharedStep> {
    let mut steps = Vec::new();
    for node in new {
        steps.push(on_host(cx, node, host::prepare::PrepareHost));
        steps.push(on_host(cx, node, etcd::install::Install));
    }
    for node in cx.answering() {
        steps.push(on_host(cx, node, etcd::certs::Reissue::default()));
    }
    for node in new {
        steps.push(on_host(cx, node, etcd::new_master_certs::NewMasterCerts));
        steps.push(on_host(cx, node, etcd::test_tls::TestTls::default()));
        steps.push(on_host(cx, node, etcd::join::Join));
        if etcd::members::learners(cx) {
            steps.push(on_host(cx, node, etcd::promote::Promote));
        }
    }
    steps.push(on_cluster(cx, etcd::conf::UpdateConf));

    for node in new {
        steps.push(on_host(cx, node, copy::packages::Packages));
        steps.push(on_host(cx, node, copy::trees::Trees));
        steps.push(on_host(cx, node, copy::addresses::Addresses));
        steps.push(on_host(cx, node, copy::kubelet::Kubelet));
    }

    steps.push(on_cluster(cx, control_plane::openssl::OpensslConf));
    steps.push(on_cluster(cx, control_plane::cert::Sign));
    for node in cx.answering() {
        steps.push(on_host(cx, node, control_plane::rollout::Rollout));
    }

    for node in new {
        steps.push(on_host(cx, node, copy::pki::CopyPki));
    }
    // Calico's settings come before the start, not last as in the written runbook: all members are voters by then, and
    // Calico's pods on the new masters need no restart.
    steps.push(on_cluster(cx, calico::secret::UpdateSecret::ForNewMasters));
    steps.push(on_cluster(cx, calico::endpoints::UpdateEndpoints));
    steps.push(on_cluster(cx, copy::start::StartMasters));
    for node in new {
        steps.push(on_host(cx, node, node::mark::Mark));
    }
    steps.push(on_cluster(cx, control_plane::token::TestTokens));
    steps.push(on_cluster(cx, calico::pods::RestartPods));

    steps.push(on_cluster(cx, clients::proxies::Proxies));
    steps
}

/// Everything is in static pods, which kubeadm creates. Each apiserver uses only the etcd on its own host, so the existing
/// masters do not change.
fn with_kubeadm(cx: &Arc<Ctx>, new: &[Node]) -> Vec<SharedStep> {
    let mut steps = Vec::new();
    let joining = new.iter().filter(|node| !has_joined(cx, node));
    for node in joining.clone() {
        steps.push(on_host(cx, node, host::prepare::PrepareHost));
    }
    for node in joining {
        steps.push(on_host(cx, node, kubeadm::files::Files));
    }
    for node in new.iter().filter(|node| !has_other_name(cx, node)) {
        if !has_joined(cx, node) {
            steps.push(on_host(cx, node, kubeadm::kubelet::Kubelet));
            steps.push(on_host(cx, node, kubeadm::member::JoinEtcd));
        }
        steps.push(on_host(cx, node, kubeadm::ready::Ready));
        steps.push(on_host(cx, node, node::mark::Mark));
    }
    steps
}

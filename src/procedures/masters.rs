//! Makes the masters as the cluster file lists them. Dead ones leave first. New ones join etcd one at a time, and get clients
//! when they serve. Healthy ones leave last.

use std::sync::Arc;

use super::{
    KindsOfPhase, Procedure, edits, external_etcd,
    history::{History, Runs},
    joining,
    leaving::Leaving,
    offer::{Next, Offer, Situation, Verdict, names},
    phase_titles,
};
use crate::{
    cluster::{BackupName, Cluster, EtcdRuns, HostName, Installed, Node, backup_name},
    engine::{CompleteAfter, Mark, Phase, PhasedStep, SharedStep, undo::Begun},
    inspect::{Checked, Code, Finding, Observed, Severity, outage::State},
    steps::{
        Ctx, backup, balancers, calico,
        clients::{
            self,
            kubeconfigs::Kubeconfigs,
            lists::{self, MasterList},
            proxies::Proxies,
        },
        control_plane, copy,
        etcd::{self, pod::UpdatePod},
        host,
        kubeadm::{
            self,
            endpoint::{SetEndpoint, proxy::RestartProxy, same_address},
        },
        node,
        step::{on_cluster, on_cluster_as, on_host},
        verify,
    },
};

fn without_change(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    [set_endpoint(cx), update_late_workers(cx), restart_etcd_pods(cx)].concat()
}

fn adding(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    [
        back_up(cx),
        joining::meet_prerequisites(cx),
        external_etcd::change(cx),
        set_endpoint(cx),
        add(cx),
        tidy_up(cx, cx),
        restart_etcd_pods(cx),
        verify(cx),
    ]
    .concat()
}

fn removing_and_adding(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let old = Leaving::sort(cx);
    let later = &Arc::new(cx.after_adding());
    [
        back_up(cx),
        joining::meet_prerequisites(cx),
        external_etcd::change(cx),
        set_endpoint(cx),
        vec![on_cluster(cx, Kubeconfigs)],
        // First: a voter that is down counts for quorum, so a new one could end it.
        old.remove_dead(cx),
        old.point_clients_at_living(cx),
        add(cx),
        old.unlist_living(later, !cx.cluster.masters.add.is_empty()),
        old.point_clients_at_target(cx, later),
        old.remove_living(cx, later),
        tidy_up(cx, later),
        restart_etcd_pods(later),
        verify(later),
    ]
    .concat()
}

/// Nothing, if only the traces of removed members are left.
fn back_up(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let cluster = &cx.cluster;
    if cluster.new_hosts().next().is_none() && !cluster.removed_hosts().any(|node| cx.observed.is_part(cluster, node)) {
        return Vec::new();
    }
    let snapshot = if cluster.has_external_etcd() {
        external_etcd::snapshot(cx)
    } else {
        on_cluster(cx, backup::snapshot::Snapshot)
    };
    vec![on_cluster(cx, backup::files::Files), snapshot]
}

/// Updates the lists that can wait until the end, unless new masters have needed that earlier.
fn tidy_up(cx: &Arc<Ctx>, later: &Arc<Ctx>) -> Vec<SharedStep> {
    let has_added = !cx.cluster.masters.add.is_empty();
    let mut steps = Vec::new();
    if !cx.cluster.etcd().remove.is_empty() && cx.cluster.etcd_runs() == EtcdRuns::Unit {
        steps.push(on_cluster(later, calico::controllers::Controllers));
    }
    if !has_added {
        steps.extend(joining::update_kubeadm(later));
    }
    if !has_added || cx.living().next().is_some() {
        steps.extend(host::names::Names::of(later, &[]).map(|names| on_cluster_as(&host::names::LATE, later, names)));
    }
    steps
}

/// Comes before all steps that need working kubelets. Before a removal, the operator can also have moved the endpoint's name.
fn set_endpoint(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let cluster = &cx.cluster;
    let mut steps = Vec::from_iter(cluster.endpoint.clone().map(|endpoint| on_cluster(cx, SetEndpoint(endpoint))));
    let can_be_moved = cluster.installed() == Installed::Kubeadm && !cluster.masters.remove.is_empty();
    if (cluster.endpoint.is_some() || can_be_moved) && same_address::returning(cx).is_none() {
        steps.push(on_cluster(cx, RestartProxy));
    }
    steps
}

/// Adds the new masters, also if one of them has the address of the endpoint.
fn add(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let Some(lost) = same_address::returning(cx) else { return joining::add(cx) };
    let before = vec![on_cluster(cx, same_address::Bypass)];
    [before, joining::add(cx), vec![on_cluster(cx, same_address::Return(lost.endpoint))]].concat()
}

/// A worker can be back that was down, or not in the file, when the last masters were added.
fn update_late_workers(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    if cx.cluster.workers.is_empty() {
        return Vec::new();
    }
    vec![on_cluster(cx, Proxies(MasterList::of(&cx.cluster)))]
}

fn restart_etcd_pods(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    if !cx.cluster.restart_etcd {
        return Vec::new();
    }
    let members = cx.cluster.members().filter(|node| cx.observed.host(&node.name).is_some());
    members.filter(|node| cx.layout(node).etcd.is_pod()).map(|node| on_host(cx, node, UpdatePod)).collect()
}

fn verify(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    vec![on_cluster(cx, verify::Verify)]
}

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
        if !cx.cluster.changes_hosts() {
            without_change(cx)
        } else if cx.cluster.masters.remove.is_empty() {
            adding(cx)
        } else {
            removing_and_adding(cx)
        }
    }

    fn retitle_phases(&self, cx: &Ctx, steps: &mut [PhasedStep]) {
        let masters = &cx.cluster.masters;
        let adds_with_kubeadm = !masters.add.is_empty() && cx.cluster.installed() == Installed::Kubeadm;
        if adds_with_kubeadm || !masters.remove.is_empty() || !cx.cluster.etcd_hosts.is_none() {
            phase_titles::retitle(cx, steps);
        }
    }

    /// A dead master blocks a renewal, so certificates that are still valid must not block its replacement. It also blocks a
    /// defragmentation, and a replacement is the fix for different data.
    fn severity(&self, finding: &Finding) -> Severity {
        if matches!(
            finding.code,
            Code::CertExpiresSoon | Code::MasterEmpty | Code::EtcdDatabaseFull | Code::EtcdHashesDiffer
        ) {
            Severity::Warn
        } else {
            finding.severity
        }
    }

    /// A stopped run can have left a component down, and a dead master can have had the last one that worked.
    fn ends_outage(&self, cluster: &Cluster, observed: &Observed) -> bool {
        let masters = &cluster.masters;
        let mut outages = masters.keep.iter().filter_map(|node| observed.host(&node.name)).flat_map(|s| &s.outages);
        !cluster.unfinished.is_empty()
            || masters.add.iter().any(|node| observed.member(cluster, node).is_some())
            || cluster.removed_hosts().any(|node| observed.is_down(cluster, node))
            || outages.any(|outage| outage.state == State::Parked)
    }

    fn offer(&self, now: &Situation) -> Offer {
        let is_member = |node: &Node| now.observed.is_part(now.cluster, node);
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
        let members = cluster.removed_hosts().filter(|node| observed.is_part(cluster, node));
        let members = members.filter(|node| cluster.rejoins(node).is_none());
        members.map(|node| node.name.clone()).filter(|name| observed.host(name).is_none()).collect()
    }

    fn mark(&self, cx: &Ctx, _: &[Begun]) -> Option<Mark> {
        cx.cluster.new_hosts().next()?;
        Some(mark(cx, CompleteAfter::Step(verify::ABOUT.kind)))
    }

    fn fixes(&self, finding: &Finding) -> bool {
        finding.code == Code::RestoreLostMaster
    }

    fn headline(&self, cluster: &Cluster, changes: &dyn Fn(&Node) -> bool) -> String {
        describe(cluster, changes).unwrap_or_else(|| self.title().into())
    }

    fn afterwards(&self, cluster: &Cluster, changed: &dyn Fn(&Node) -> bool) -> Vec<String> {
        let gone = cluster.removed_hosts().filter(|node| changed(node) && cluster.rejoins(node).is_none());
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
    let new = names(cluster.new_hosts());
    let leaving = cluster.removed_hosts().filter(|node| leaves(node));
    let old = names(leaving.clone());
    let is_rejoin = leaving.map(|old| cluster.rejoins(old)).eq(cluster.new_hosts().map(Some));
    match (new.is_empty(), old.is_empty()) {
        (true, true) => None,
        (false, true) => Some(tr!("Add {new}", new)),
        (true, false) => Some(tr!("Remove {old}", old)),
        (false, false) if is_rejoin => Some(tr!("Rejoin {new}", new)),
        (false, false) => Some(tr!("Replace {old} with {new}", old, new)),
    }
}

const PHASES: &[KindsOfPhase] = &[
    KindsOfPhase {
        phase: Phase::BACKUP,
        kinds: &[&backup::files::ABOUT, &backup::snapshot::ABOUT, &backup::external::ABOUT],
    },
    KindsOfPhase {
        phase: Phase::ETCD,
        kinds: &[
            &host::accounts::ABOUT,
            &host::lookups::ABOUT,
            &host::inputs::ABOUT,
            &kubeadm::programs::ABOUT,
            &kubeadm::images::ABOUT,
            &host::prepare::ABOUT,
            &copy::packages::EARLY,
            &copy::trees::EARLY,
            &etcd::install::ABOUT,
            &etcd::certs::ABOUT,
            &etcd::new_master_certs::ABOUT,
            &etcd::kubelet::ABOUT,
            &etcd::own_certs::ABOUT,
            &etcd::share_certs::ABOUT,
            &lists::MEMBERS_EARLY,
            &etcd::test_tls::ABOUT,
            &etcd::join::ABOUT,
            &etcd::promote::ABOUT,
            &etcd::conf::ABOUT,
            &kubeadm::endpoint::ABOUT,
            &kubeadm::endpoint::proxy::ABOUT,
            &same_address::BYPASS,
            &etcd::remove::ABOUT,
            &clients::kubeconfigs::ABOUT,
            &balancers::lists::EARLY,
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
            &copy::services::ABOUT,
            &copy::kubelet::ABOUT,
            &host::names::ABOUT,
            &kubeadm::lists::ABOUT,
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
            &copy::proxy::ABOUT,
            &copy::start::ABOUT,
            &calico::reach::ABOUT,
            &node::mark::ABOUT,
            &control_plane::token::ABOUT,
            &calico::pods::ABOUT,
            &kubeadm::kubelet::ABOUT,
            &kubeadm::settings::ABOUT,
            &kubeadm::member::ABOUT,
            &kubeadm::ready::ABOUT,
            &kubeadm::pods::ABOUT,
            &kubeadm::endpoint::own::ABOUT,
        ],
    },
    KindsOfPhase {
        phase: Phase::WORKERS,
        kinds: &[
            &clients::proxies::ABOUT,
            &verify::ABOUT,
            &balancers::lists::ABOUT,
            &balancers::start::ABOUT,
            &balancers::lists::LATE,
            &balancers::leave::ABOUT,
            &clients::balancer::ABOUT,
            &same_address::RETURN,
            &node::drain::ABOUT,
            &host::retire::ABOUT,
            &control_plane::stop::ABOUT,
            &lists::LATE.proxies,
            &lists::LATE.apiserver,
            &lists::LATE.calico,
            &lists::LATE.pods,
            &lists::CONF,
            &calico::controllers::ABOUT,
            &lists::MEMBERS_APISERVER,
            &lists::MEMBERS_CALICO,
            &lists::MEMBERS_PODS,
            &host::names::LATE,
            &etcd::pod::ABOUT,
        ],
    },
];

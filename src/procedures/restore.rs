//! Restores etcd after its quorum is lost: on one master, which the others join again. `docs/restore.md` has the reasons.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    Goal, KindsOfPhase, Masters, Procedure, Urgency, Workplace,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict},
};
use crate::{
    cluster::{BackupName, Cluster, EtcdRuns, HostName, Installed, Node},
    engine::{CompleteAfter, Mark, Phase, PhasedStep, SharedStep, undo::Begun},
    guard::Identity,
    inspect::{
        Checked, Code, Finding, Observed, Severity,
        rebuild::Rebuilding,
        restore::{self, Recovery, Request, Survivor},
    },
    remote::{Reader, script::processes::Program},
    steps::{
        Ctx, balancers,
        calico::{self, controllers, endpoints::UpdateEndpoints, pods::RestartPods, reach, secret::UpdateSecret},
        clients::{
            lists::{self, MasterList},
            proxies::Proxies,
        },
        control_plane::rollout::Rollout,
        etcd::conf::UpdateConf,
        kubeadm::{self, endpoint::proxy},
        restore::{
            after_api, fence,
            kubeadm::{ENDPOINT, UpdateEndpoint, UpdateLists},
            nodes, prepare, rejoin, replace, start, verify,
        },
        step::{on_cluster, on_cluster_as, on_host, on_host_as},
    },
};

const PREPARE: Phase =
    Phase { number: 1, name: "prepare", title: mark!("Prepare"), help: "1: restore and test a copy; nothing stops" };
const ETCD: Phase =
    Phase { number: 2, name: "etcd", title: "etcd", help: "2: stop all masters, and start the restored etcd" };
const API: Phase =
    Phase { number: 3, name: "api", title: "API", help: "3: start the API on one master; this ends the undo" };
const MASTERS: Phase = Phase {
    number: 4,
    name: "masters",
    title: mark!("Masters"),
    help: "4: the other masters join, and clients get the new lists",
};

const PHASES: &[KindsOfPhase] = &[
    // It leaves only copies, which no undo has to reverse.
    KindsOfPhase { phase: Phase::BACKUP, kinds: &[&prepare::ABOUT] },
    KindsOfPhase { phase: ETCD, kinds: &[&replace::ABOUT, &fence::ABOUT] },
    KindsOfPhase { phase: API, kinds: &[&start::API, &start::CONTROLLERS, &nodes::REBUILT_ROLE] },
    KindsOfPhase { phase: MASTERS, kinds: &[&rejoin::ABOUT, &start::FURTHER_API] },
    KindsOfPhase {
        phase: MASTERS.titled(mark!("Clients")),
        kinds: &[
            &balancers::lists::LATE,
            &lists::LATE.proxies,
            &lists::LATE.apiserver,
            &ENDPOINT,
            &kubeadm::lists::ABOUT,
            &nodes::ABOUT,
            &proxy::ABOUT,
            &calico::endpoints::SECRET,
            &lists::LATE.calico,
            &reach::ABOUT,
            &controllers::ABOUT,
            &lists::LATE.pods,
            &lists::CONF,
        ],
    },
    KindsOfPhase { phase: MASTERS.titled(mark!("Verify")), kinds: &[&verify::ABOUT] },
];

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Restore(pub Request);

impl Restore {
    /// The values of `--stop-after`.
    pub const PHASES: [Phase; 4] = [PREPARE, ETCD, API, MASTERS];
}

fn start_control_plane(cx: &Arc<Ctx>, recovery: &Arc<Recovery>, one: &Survivor) -> Vec<SharedStep> {
    let about = if one == recovery.first() { &start::API } else { &start::FURTHER_API };
    let mut steps = vec![on_host_as(about, cx, &one.node, start::StartApi(recovery.clone(), one.clone()))];
    if recovery.has_kubernetes() {
        steps.push(on_host(cx, &one.node, start::StartControllers(recovery.clone(), one.clone())));
    }
    steps
}

/// Takes the lost masters out of all lists, so that no client reaches one that returns.
fn update_clients(cx: &Arc<Ctx>, recovery: &Arc<Recovery>) -> Vec<SharedStep> {
    let mut list = MasterList::of(&cx.cluster);
    list.serving.retain(|node| recovery.serves(node));
    // A master that has returned is new to the lists of apiservers.
    let (new, serving) = list.serving.iter().cloned().partition(|node| recovery.record.lost.contains(&node.address));
    let apiservers = MasterList { serving, new, gone: list.gone.clone() };
    let kinds = &lists::LATE;
    let is_changed = !list.gone.is_empty() || !recovery.record.lost.is_empty();
    let mut steps = Vec::new();
    if is_changed && cx.observed.balancers.has_lists() {
        steps.push(on_cluster_as(&balancers::lists::LATE, cx, balancers::lists::Lists(apiservers.clone())));
    }
    if is_changed
        && recovery.has_kubernetes()
        && (cx.observed.with_proxy(&cx.cluster).next().is_some() || cx.observed.masters_have_proxy(&cx.cluster))
    {
        steps.push(on_cluster_as(&kinds.proxies, &without_silent_workers(cx), Proxies(apiservers)));
    }
    // The others start with the whole list.
    let started_early = |one: &&Survivor| *one == recovery.first() || one.stored == Some(recovery.record.cluster);
    for one in recovery
        .survivors
        .iter()
        .filter(started_early)
        .filter(|one| !recovery.others().is_empty() && lists_members(one))
    {
        steps.push(on_host_as(&kinds.apiserver, cx, &one.node, Rollout(list.clone())));
    }
    if recovery.has_kubernetes() {
        steps.extend(update_objects(cx, recovery, &list));
        steps.extend(update_calico(cx, recovery, &list));
    }
    if cx.cluster.etcd_runs() == EtcdRuns::Unit {
        steps.push(on_cluster_as(&lists::CONF, cx, UpdateConf(list)));
    }
    steps
}

/// Makes the Nodes and kubeadm's ConfigMaps describe the current masters.
fn update_objects(cx: &Arc<Ctx>, recovery: &Arc<Recovery>, list: &MasterList) -> Vec<SharedStep> {
    let has_changed = !recovery.record.changes.is_empty();
    let may_have_moved = cx.cluster.installed() == Installed::Kubeadm && (has_changed || cx.cluster.endpoint.is_some());
    let mut steps = Vec::new();
    if may_have_moved {
        steps.push(on_cluster(cx, UpdateEndpoint(recovery.clone())));
    }
    if has_changed && kubeadm::lists::Lists::is_needed(cx) {
        steps.push(on_cluster(cx, UpdateLists(recovery.clone(), list.clone())));
    }
    // The steps above need the names of the old Nodes. The following ones would wait for the pods on them.
    steps.push(on_cluster(cx, nodes::UpdateNodes(recovery.clone())));
    if may_have_moved && recovery.has_endpoint(&recovery.survivors) {
        steps.push(on_cluster(cx, proxy::RestartProxy));
    }
    steps
}

/// Gives Calico the current etcd members.
fn update_calico(cx: &Arc<Ctx>, recovery: &Recovery, list: &MasterList) -> Vec<SharedStep> {
    let is_copied = cx.cluster.installed() == Installed::Copies;
    let has_changed = !recovery.record.changes.is_empty();
    let has_departed = recovery.departed().next().is_some();
    let mut steps = Vec::new();
    if !is_copied && !has_changed {
        return steps;
    }
    if is_copied && has_changed {
        steps.push(on_cluster(cx, UpdateSecret::ForNewMasters));
    }
    steps.push(on_cluster_as(&lists::LATE.calico, cx, UpdateEndpoints(list.clone())));
    steps.extend(has_departed.then(|| on_cluster(cx, reach::Reach)));
    steps.push(on_cluster_as(&lists::LATE.pods, cx, RestartPods(list.clone())));
    steps.extend(has_departed.then(|| on_cluster(cx, controllers::Controllers)));
    steps
}

/// Workers can be lost with the masters. One that returns gets its list from `banister apply`.
fn without_silent_workers(cx: &Ctx) -> Arc<Ctx> {
    let mut cluster = (*cx.cluster).clone();
    cluster.workers.retain(|worker| cx.observed.host(&worker.name).is_some());
    Arc::new(Ctx { cluster: cluster.into(), ..cx.clone() })
}

/// Whether a master's apiserver uses more than the member on its own host.
fn lists_members(one: &Survivor) -> bool {
    let servers = one.components.get(Program::Apiserver).and_then(|apiserver| apiserver.flag("etcd-servers"));
    servers.is_some_and(|list| !crate::steps::etcd::members::is_only_local(list))
}

/// After the loss of its data, etcd can form a new cluster, which has quorum. That has no nodes, and a low revision.
fn has_started_empty(observed: &Observed) -> bool {
    let statuses = observed.etcd.iter().flat_map(|seen| &seen.members).flat_map(|member| &member.status);
    let Some(revision) = statuses.map(|status| status.revision).max() else { return false };
    let has_kubelet =
        observed.hosts.iter().flat_map(|host| &host.seen).any(|seen| seen.components.runs(Program::Kubelet));
    let has_no_node = observed.nodes.as_ref().is_ok_and(|seen| seen.nodes.is_empty());
    (has_kubelet && has_no_node) || observed.backup.as_ref().is_some_and(|backup| backup.summary.revision > revision)
}

impl Procedure for Restore {
    fn id(&self) -> &'static str {
        restore::ID
    }

    fn title(&self) -> &'static str {
        trs!("Restore etcd")
    }

    fn phases(&self) -> &'static [KindsOfPhase] {
        PHASES
    }

    fn instead(&self, checked: &Checked, local_dir: &std::path::Path) -> Option<Goal> {
        super::Rebuild::before(&self.0, checked, local_dir).map(Goal::from)
    }

    fn examine<'a>(&'a self, checked: Checked, workplace: &'a Workplace) -> BoxFuture<'a, Checked> {
        Box::pin(async move {
            let remote = Reader::new(workplace.remote.clone());
            let all = (*checked.cluster).clone().adding(|_| false);
            let ca = Identity::read(&all, &checked.observed, &remote).await.ca;
            let name = BackupName { at: workplace.now(), procedure: self.id().into(), hosts: Vec::new() };
            let mut checked = restore::examine(checked, &remote, &self.0, &workplace.backups, &ca, name).await;
            if let Some(recovery) = &checked.observed.recovery
                && let Some(found) = Rebuilding::read(&checked.cluster, &remote, recovery.first().host()).await
            {
                Arc::make_mut(&mut checked.observed).rebuild = found;
            }
            checked
        })
    }

    fn steps(&self, cx: &Arc<Ctx>, _: &[Begun]) -> Vec<SharedStep> {
        let Some(recovery) = &cx.observed.recovery else { return Vec::new() };
        let mut steps = vec![
            match &recovery.chosen {
                Some(chosen) => on_cluster(cx, prepare::Prepare(recovery.clone(), chosen.clone())),
                None => on_cluster(cx, fence::Fence(recovery.clone())),
            },
            on_cluster(cx, replace::Replace(recovery.clone())),
        ];
        // Without learners, a member that an earlier run has added takes the quorum until it starts.
        let members = cx.observed.etcd.as_ref().ok().filter(|seen| seen.cluster_id == recovery.record.cluster);
        let is_added = |one: &&Survivor| {
            members.and_then(|seen| seen.by_peer_url(&one.peer_urls()[0])).is_some_and(|member| !member.started())
        };
        let (added, others): (Vec<_>, Vec<_>) = recovery.others().iter().partition(is_added);
        let rejoin = |one: &Survivor| on_host(cx, &one.node, rejoin::Rejoin(recovery.clone(), one.clone()));
        steps.extend(added.into_iter().map(rejoin));
        steps.extend(start_control_plane(cx, recovery, recovery.first()));
        // The etcd of a half-added master may never have worked.
        let has_served = |one: &&Survivor| one.has_apiserver() || one.stored.is_some() || !recovery.has_kubernetes();
        steps.extend(others.into_iter().filter(has_served).map(rejoin));
        for one in recovery.others().iter().filter(|one| one.has_apiserver()) {
            steps.extend(start_control_plane(cx, recovery, one));
        }
        steps.extend(after_api(cx, recovery, update_clients(cx, recovery), recovery.others().is_empty()));
        steps.push(on_cluster(cx, verify::Verify(recovery.clone())));
        steps
    }

    /// The controllers of the other masters start in their phase.
    fn retitle_phases(&self, _: &Ctx, steps: &mut [PhasedStep]) {
        let mut last = PREPARE;
        for step in steps {
            if step.phase == Phase::BACKUP || step.phase.number < last.number {
                step.phase = last;
            }
            last = step.phase;
        }
    }

    /// [`Self::examine`] leaves only the findings that matter.
    fn severity(&self, finding: &Finding) -> Severity {
        finding.severity
    }

    fn urgency(&self) -> Urgency {
        Urgency::Emergency
    }

    fn is_always_listed(&self) -> bool {
        false
    }

    fn offer(&self, now: &Situation) -> Offer {
        let has =
            |code| now.observed.findings.iter().flat_map(Finding::with_causes).any(|finding| finding.code == code);
        let recommended = |note| Verdict::Recommended { note, next: Next::plan(Self::default()) };
        let has_data = |node: &&Node| {
            let etcd = now.observed.host(&node.name).and_then(|seen| seen.etcd.as_ref());
            etcd.is_some_and(|etcd| etcd.data_entries.unwrap_or(0) > 0)
        };
        let voters = now.observed.etcd.as_ref().map(crate::remote::etcd::Membership::voters);
        let total = voters.map_or(now.cluster.masters.target().count(), |voters| voters.total);
        let verdict = if has(Code::RestoreUnfinished) {
            recommended(tr!("continue the stopped run"))
        } else if has(Code::RestoreOldMember) {
            recommended(tr!("an old member has returned"))
        } else if has_started_empty(now.observed) {
            recommended(tr!("etcd has lost its data"))
        } else if voters.is_ok_and(|voters| voters.margin() >= 0) {
            Verdict::No(tr!("not needed: etcd has quorum"))
        } else if now.cluster.has_external_etcd() {
            Verdict::No(tr!("not possible here: use your cluster's installer"))
        } else if now.cluster.masters.all().all(|node| now.observed.host(&node.name).is_none()) {
            Verdict::No(tr!("blocked: fix the first finding above"))
        } else if now.cluster.masters.all().filter(has_data).count() > total / 2 {
            Verdict::No(tr!("not needed: most members have their data"))
        } else {
            recommended(tr!("if the lost masters cannot start"))
        };
        Offer { title: self.title(), verdict }
    }

    /// The record on the masters names them.
    fn continues<'h>(&self, _: &'h History, _: &BackupName) -> Option<&'h Runs> {
        None
    }

    fn must_be_off(&self, checked: &Checked) -> Vec<HostName> {
        checked.observed.recovery.iter().flat_map(|recovery| &recovery.lost).map(|lost| lost.name.clone()).collect()
    }

    fn mark(&self, cx: &Ctx, _: &[Begun]) -> Option<Mark> {
        Some(super::masters::mark(cx, CompleteAfter::Step(verify::ABOUT.kind)))
    }

    /// The cluster file can have empty hosts in place of the lost masters, or a new endpoint.
    fn then(&self, cx: &Ctx) -> Option<Goal> {
        let recovery = cx.observed.recovery.as_ref().filter(|recovery| recovery.has_kubernetes())?;
        let replaces = !recovery.empty.is_empty() && recovery.survivors.len() < recovery.record.members;
        let moves_endpoint = cx.cluster.endpoint.is_some() && !recovery.has_endpoint(&recovery.survivors);
        (replaces || moves_endpoint).then(|| Masters.into())
    }

    fn afterwards(&self, cluster: &Cluster, _: &dyn Fn(&Node) -> bool) -> Vec<String> {
        let mut next = vec![tr!("Make a new backup: the older ones lack all that follows.")];
        if cluster.masters.keep.len() < 3 && !cluster.masters.remove.is_empty() {
            next.insert(0, tr!("Add masters: etcd cannot lose a voter now. Wipe the lost ones before they start."));
        }
        next
    }
}

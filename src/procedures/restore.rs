//! Restores etcd after its quorum is lost: on one master, which the others join again. `docs/restore.md` has the reasons.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    Examination, Goal, Masters, Procedure, Profile, Steps, Urgency, Workplace,
    clients::{Client, Clients, Stage},
    examination::Decision,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict, Way},
};
use crate::{
    change::rebuild,
    cluster::{BackupName, Cluster, Installed, Node},
    engine::{About, CompleteAfter, Mark, Phase, SharedStep, undo::Begun},
    guard::{Cas, EtcdToReplace, Identity, Mandate},
    inspect::{
        Checked, Code, Finding, Observed, Remedy, Severity,
        restore::{self, Recovery, Request, Survivor},
        split::Side,
    },
    remote::{Reader, script::processes::Program},
    steps::{
        Ctx,
        calico::secret::UpdateSecret,
        clients::{lists::MasterList, offline::Offline},
        kubeadm::{self, endpoint::proxy::RestartProxy},
        restore::{
            after_api,
            external::StartMasters,
            fence::Fence,
            kubeadm::{UpdateEndpoint, UpdateLists},
            nodes::UpdateNodes,
            prepare::Prepare,
            rejoin::Rejoin,
            replace::{self, Replace},
            start, verify,
        },
        step::on_cluster,
    },
};

const PREPARE: Phase = Phase {
    number: 1,
    name: "prepare",
    title: mark!("Prepare"),
    help: "1: restore and test a copy without stopping anything",
};
pub(super) const ETCD: Phase =
    Phase { number: 2, name: "etcd", title: "etcd", help: "2: stop all masters, and start the restored etcd" };
pub(super) const API: Phase = Phase {
    number: 3,
    name: "api",
    title: "API",
    help: "3: start the API on one master; you cannot roll back after this",
};
pub(super) const MASTERS: Phase = Phase {
    number: 4,
    name: "masters",
    title: mark!("Masters"),
    help: "4: rejoin the other masters, and update the lists that clients use",
};

const CLIENTS: Phase = MASTERS.titled(mark!("Clients"));
const VERIFY: Phase = MASTERS.titled(mark!("Verify"));

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Restore(pub Request);

impl Restore {
    /// The values of `--stop-after`.
    pub const PHASES: [Phase; 4] = [PREPARE, ETCD, API, MASTERS];
}

impl Decision for Recovery {
    fn api_master(&self) -> Option<&Node> {
        self.served.first().map(|one| &one.node)
    }

    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        match self.chosen.clone() {
            Some(chosen) => steps.phase(PREPARE).on_cluster(Prepare { recovery: self.clone(), chosen }),
            None => steps.phase(ETCD).on_cluster(Fence(self.clone())),
        };
        steps.phase(ETCD).on_cluster(Replace(self.clone()));

        // Without learners, a member that an earlier run has added takes the quorum until it starts.
        let (added, others): (Vec<_>, Vec<_>) = self.others().iter().partition(|one| is_added(cx, &self, one));
        rejoin(&self, added, steps.phase(MASTERS));
        start_control_plane(&self, self.first(), steps.phase(API));

        // The etcd of a half-added master may never have worked.
        let has_served = |one: &&Survivor| one.has_apiserver() || one.stored.is_some() || !self.has_kubernetes();
        rejoin(&self, others.into_iter().filter(has_served), steps.phase(MASTERS));
        for one in self.others().iter().filter(|one| one.has_apiserver()) {
            start_control_plane(&self, one, steps);
        }

        let cx = &Arc::new(cx.clone());
        if self.served.is_empty() {
            steps.phase(CLIENTS).extend(after_api(cx, &self, forget_lost_masters(cx, &self), self.others().is_empty()));
        } else {
            steps.phase(MASTERS).on_cluster(StartMasters(self.clone()));
        }
        steps.phase(VERIFY).on_cluster(verify::Verify(self.clone()));
    }
}

/// Whether a master is a member of the restored etcd that has not started yet.
fn is_added(cx: &Ctx, recovery: &Recovery, one: &Survivor) -> bool {
    let members = cx.observed.etcd.as_ref().ok().filter(|seen| seen.cluster_id == recovery.record.cluster);
    members.and_then(|seen| seen.by_peer_url(&one.peer_urls()[0])).is_some_and(|member| !member.started())
}

fn rejoin<'a>(recovery: &Arc<Recovery>, masters: impl IntoIterator<Item = &'a Survivor>, steps: &mut Steps) {
    for one in masters {
        steps.on_host(&one.node, Rejoin { recovery: recovery.clone(), master: one.clone() });
    }
}

fn start_control_plane(recovery: &Arc<Recovery>, one: &Survivor, steps: &mut Steps) {
    let about = if one == recovery.first() { &start::API } else { &start::FURTHER_API };
    steps.on_host_as(about, &one.node, start::StartApi { recovery: recovery.clone(), master: one.clone() });
    if recovery.has_kubernetes() {
        steps.on_host(&one.node, start::StartControllers { recovery: recovery.clone(), master: one.clone() });
    }
}

/// Takes the lost masters out of all lists, so that no client reaches one that returns.
fn forget_lost_masters(cx: &Arc<Ctx>, recovery: &Arc<Recovery>) -> Vec<SharedStep> {
    let clients = find_clients(cx, recovery);
    let mut list = clients.final_list();
    list.serving.retain(|node| recovery.serves(node));
    let mut steps = Vec::new();

    if !list.gone.is_empty() || !recovery.record.lost.is_empty() {
        // A master that has returned is new to the lists of apiservers.
        let (new, serving) =
            list.serving.iter().cloned().partition(|node| recovery.record.lost.contains(&node.address));
        let apiservers = &MasterList { serving, new, ..list.clone() };
        steps.extend(clients.point_at(apiservers, &[Client::Balancers]));
        if recovery.has_kubernetes() {
            steps.extend(clients.point_at(apiservers, &[Client::Proxies]));
        }
    }
    steps.extend(clients.point_at(&list, &[Client::Apiservers]));
    if recovery.has_kubernetes() {
        steps.extend(update_objects(cx, recovery, &list, &clients.offline));
        if recovery.departed().next().is_some() {
            steps.extend(clients.point_at(&list, &Client::CALICO));
        } else {
            steps.extend(clients.point_at(&list, &[Client::CalicoSettings, Client::CalicoPods]));
        }
    }
    steps.extend(clients.point_at(&list, &[Client::EtcdSettings]));
    steps
}

/// The preflight check has seen neither the restored objects nor running apiservers, so it knows less than usual.
fn find_clients(cx: &Ctx, recovery: &Recovery) -> Clients {
    let mut clients = Clients::find(cx, Stage::Restore);
    clients.assume(&[Client::Apiservers]);
    if !recovery.record.changes.is_empty() {
        clients.assume(&Client::CALICO);
    }
    // Only the apiservers that start before the other members have joined get a short list.
    let has_short_list = |one: &Survivor| {
        let starts_early = one == recovery.first() || one.stored == Some(recovery.record.cluster);
        starts_early && !recovery.others().is_empty() && lists_members(one)
    };
    clients.up_to_date =
        recovery.survivors.iter().filter(|one| !has_short_list(one)).map(|one| one.node.clone()).collect();

    // Workers can be lost with the masters.
    let workers = cx.cluster.workers.iter().filter(|worker| cx.observed.host(&worker.name).is_none());
    let listed = workers.chain(&cx.cluster.masters.remove).map(|node| node.address);
    let mut addresses: Vec<_> = listed.chain(recovery.record.lost.iter().copied()).collect();
    addresses.retain(|address| cx.staying_hosts().all(|host| host.address != *address));
    clients.offline = Offline { have_nodes: addresses.iter().any(|address| !recovery.has_left(*address)), addresses };
    clients
}

/// Makes the restored objects describe the current masters.
fn update_objects(cx: &Arc<Ctx>, recovery: &Arc<Recovery>, list: &MasterList, offline: &Offline) -> Vec<SharedStep> {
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
    steps.push(on_cluster(cx, UpdateNodes(recovery.clone())));
    if may_have_moved && recovery.has_endpoint(&recovery.survivors) {
        steps.push(on_cluster(cx, RestartProxy { offline: offline.clone(), may_change_since: Some(recovery.name.at) }));
    }
    if has_changed && cx.cluster.installed() == Installed::Copies {
        steps.push(on_cluster(cx, UpdateSecret::ForNewMasters));
    }
    steps
}

fn mandate(recovery: &Recovery, cas: Cas) -> Mandate {
    let hanging = recovery.survivors.iter().filter(|one| one.etcd.is_listening() && one.status.is_none());
    let etcd = EtcdToReplace {
        is_down: recovery.chosen.is_some() && !recovery.ends_quorum,
        unresponsive: hanging.map(|one| one.host().clone()).collect(),
    };
    Mandate { cas, etcd: Some(etcd), nodes: recovery.obsolete_nodes(), ..Mandate::default() }
}

/// Whether the cluster file has empty hosts in place of the lost masters, or a new endpoint.
fn needs_apply(cluster: &Cluster, recovery: &Recovery) -> bool {
    let replaces = !recovery.empty.is_empty() && recovery.survivors.len() < recovery.record.members;
    let moves_endpoint = cluster.endpoint.is_some() && !recovery.has_endpoint(&recovery.survivors);
    recovery.has_kubernetes() && (replaces || moves_endpoint)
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
    fn profile(&self) -> Profile {
        Profile {
            urgency: Urgency::Emergency,
            remedy: Some(Remedy::Restore),
            ..Profile::new(restore::ID, trs!("Restore etcd"))
        }
    }

    fn instead(&self, checked: &Checked, local_dir: &std::path::Path) -> Option<Goal> {
        super::Rebuild::before(&self.0, checked, local_dir).map(Goal::from)
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            let remote = Reader::new(workplace.remote.clone());
            let all = (*checked.cluster).clone().adding(|_| false);
            let transitions = checked.observed.transitions();
            let ca = &Identity::read(&all, &checked.observed, &remote).await.ca | &transitions.rotated_keys();
            let name = BackupName { at: workplace.now(), procedure: restore::ID.into(), hosts: Vec::new() };
            let Some(recovery) = restore::examine(checked, &remote, &self.0, &workplace.backups, &ca, name).await
            else {
                return Examination::default();
            };
            let of_backup = rebuild::read_cas(&checked.cluster, &remote, recovery.first().host()).await;
            let mut then = needs_apply(&checked.cluster, &recovery).then(|| Goal::from(Masters));
            if transitions.serial > 0 && recovery.has_kubernetes() {
                then = Some(super::Refresh { then: then.map(Box::new) }.into());
            }
            Examination {
                mandate: mandate(&recovery, Cas::Also(of_backup.into_iter().flatten().chain(ca).collect())),
                backup_name: Some(recovery.name.clone()),
                must_be_off: recovery.lost.iter().map(|lost| lost.name.clone()).collect(),
                then,
                decision: Some(Arc::new(recovery)),
                ..Examination::default()
            }
        })
    }

    /// [`Self::examine`] leaves only the findings that matter.
    fn severity(&self, finding: &Finding) -> Severity {
        finding.severity
    }

    fn not_tested(&self) -> Vec<String> {
        vec![
            tr!("whether volumes and external systems match the restored objects"),
            tr!("the applications, and the clients outside the cluster"),
        ]
    }

    fn result_steps(&self) -> &'static [About] {
        &[replace::ABOUT, verify::ABOUT]
    }

    fn cluster(&self, checked: &Cluster) -> Cluster {
        checked.resuming()
    }

    fn offer(&self, now: &Situation) -> Offer {
        let has =
            |code| now.observed.findings.iter().flat_map(Finding::with_causes).any(|finding| finding.code == code);
        let recommended = |note| Verdict::Recommended { note, next: Next::plan(Self::default()) };
        let has_data = |node: &&Node| {
            let etcd = now
                .observed
                .host(&node.name)
                .filter(|seen| seen.data_damage.is_none())
                .and_then(|seen| seen.etcd.as_ref());
            etcd.is_some_and(|etcd| etcd.data_entries.unwrap_or(0) > 0)
        };
        let voters = now.observed.etcd.as_ref().map(crate::remote::etcd::Membership::voters);
        let total = voters.map_or(now.cluster.etcd().target().count(), |voters| voters.total);
        let verdict = if let Some((_, sides)) = now.observed.split() {
            let keep = |side: &Side| Way {
                title: trs!("Keep this data"),
                note: side.describe(),
                next: Next::plan(Self(Request { snapshot: Some(side.source().into()), ..Request::default() })),
            };
            Verdict::Recommended {
                note: tr!("choose a side of the split"),
                next: Next::AskWay(sides.iter().map(keep).collect()),
            }
        } else if has(Code::RestoreUnfinished) {
            recommended(tr!("continue the stopped run"))
        } else if has(Code::RestoreOldMember) {
            recommended(tr!("an old member has returned"))
        } else if has(Code::EtcdStartedEmpty) || has_started_empty(now.observed) {
            recommended(tr!("etcd has lost its data"))
        } else if voters.is_ok_and(|voters| voters.margin() >= 0) {
            Verdict::No(tr!("not needed: etcd has quorum"))
        } else if now.cluster.masters.all().all(|node| now.observed.host(&node.name).is_none()) {
            Verdict::No(tr!("blocked: fix the first finding of the check"))
        } else if now.cluster.etcd().all().filter(has_data).count() > total / 2 {
            Verdict::No(tr!("not needed: most members have their data"))
        } else {
            recommended(tr!("if the lost masters cannot boot"))
        };
        Offer { title: self.profile().title, verdict }
    }

    /// The record on the masters names them.
    fn continues<'h>(&self, _: &'h History, _: &BackupName) -> Option<&'h Runs> {
        None
    }

    fn mark(&self, cx: &Ctx, _: &[Begun]) -> Option<Mark> {
        Some(super::masters::mark(cx, CompleteAfter::Step(verify::ABOUT.kind)))
    }

    fn afterwards(&self, cluster: &Cluster, _: &dyn Fn(&Node) -> bool) -> Vec<String> {
        let mut next = vec![tr!("Take a new backup now: existing backups predate this change.")];
        if cluster.masters.keep.len() < 3 && !cluster.masters.remove.is_empty() {
            next.insert(
                0,
                tr!("Add masters: etcd cannot tolerate a failure now. Wipe the lost masters before they boot again."),
            );
        }
        next
    }
}

//! Leads from a broken cluster to a working one. Each round runs the first stage of the agenda, and the next round begins
//! with a new check. So the repair succeeds only if a fresh check finds no problem.

use std::{collections::BTreeSet, sync::Arc};

use futures::future::BoxFuture;

use super::{
    Defrag, Examination, Goal, Masters, Procedure, Profile, Renew, Restore, Urgency, Workplace,
    examination::{Decision, FromCheck, Later},
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict},
    repair_round::Round,
};
use crate::{
    change::repair::{Agenda, Attempt, Replacement, Stage, Tried},
    cluster::{BackupName, Cluster, HostName, Node},
    engine::About,
    guard::{Cas, Identity, Mandate},
    inspect::{
        Checked, ClockUse, Code, Finding, Observed, Severity, may_pass, problems,
        restore::{Overwrite, Recovery, Request},
    },
    pki::CertInfo,
    remote::Reader,
    steps::{
        Ctx,
        repair::{files, moves, objects, pods, verify},
        restore::replace,
        transition,
    },
};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Repair {
    /// The options for a restore, if one is needed.
    request: Request,
    tried: Tried,
    /// The titles of the completed stages, and what the operator has to do after them.
    completed: Vec<String>,
    follow_up: Vec<String>,
    /// Whether the previous round has changed something, so that components may still be starting.
    may_settle: bool,
    /// The procedure that the one of the previous round has asked for.
    pending: Option<Box<Goal>>,
    /// The restarts that an interrupted repair can have left. The first round finds them, because the files that later
    /// rounds write are newer than their readers too.
    inherited: Option<Tried>,
}

/// Makes exactly these findings the blockers.
fn block_on(checked: &mut Checked, blockers: &[Finding]) {
    for finding in &mut Arc::make_mut(&mut checked.observed).findings {
        let blocks = blockers.contains(finding);
        finding.severity = if blocks { Severity::Block } else { finding.severity.min(Severity::Warn) };
    }
}

/// Makes the clocks block that would reject a certificate among these files.
fn block_on_clocks(checked: &mut Checked, files: &[Replacement]) {
    if !files.iter().any(Replacement::has_new_certificate) {
        return;
    }
    let observed = checked.observed.clone();
    let findings = &mut Arc::make_mut(&mut checked.observed).findings;
    for finding in findings.iter_mut().filter(|finding| Code::CLOCKS.contains(&finding.code)) {
        finding.severity = ClockUse::Certificates.severity(finding, &checked.cluster, &observed);
    }
}

/// The guard refuses a host with a foreign CA. It has to know the CAs in the files that the repair replaces, and the new ones.
/// It also has to know where to look for an apiserver whose port is reverted.
fn mandate(checked: &Checked, files: &[Replacement]) -> Mandate {
    let mut cas = BTreeSet::new();
    for file in files {
        let Some(new) = CertInfo::from_pem(file.content.expose()).ok().filter(|cert| cert.is_ca) else { continue };
        let needs = checked.observed.host(&file.host).and_then(|seen| seen.needs.as_ref());
        let old = needs.iter().flat_map(|needs| needs.cas(&file.path));
        cas.extend(old.chain([&new]).map(|ca| ca.key_fingerprint.clone()));
    }
    let reverts = checked.observed.suspects.reverts.iter();
    let planned =
        reverts.filter(|revert| files.iter().any(|file| file.host == revert.host && file.path == revert.path));
    let api_ports = planned.filter_map(|revert| Some((revert.host.clone(), revert.new_api_port()?))).collect();
    Mandate { cas: Cas::Also(cas), api_ports, ..Mandate::default() }
}

async fn delegate(goal: Goal, checked: &mut Checked, workplace: &Workplace) -> Examination {
    checked.dismiss_suspects();
    let goal = goal.instead(checked, &workplace.backups).unwrap_or(goal);
    let examination = goal.examine(checked, workplace).await;
    *checked = goal.judge(checked.clone());
    Examination { delegate: Some(goal), ..examination }
}

fn extension(stage: &Stage) -> super::Extend {
    super::Extend {
        only_system: true,
        precedes_restore: matches!(stage, Stage::PrepareCas),
        postpones_objects: matches!(stage, Stage::LoadCas),
        ..super::Extend::default()
    }
}

impl Repair {
    pub fn with(request: Request) -> Self {
        Self { request, ..Self::default() }
    }

    /// Names the completed stages, if there are any.
    pub fn progress(&self) -> Option<String> {
        let stages = self.completed.join(trs!("; "));
        (!self.completed.is_empty()).then(|| tr!("completed stages of this repair: {stages}", stages))
    }

    /// Whether the last run was a repair that changed something and then ended early.
    async fn follows_interruption(&self, checked: &Checked, remote: &Reader, workplace: &Workplace) -> bool {
        let cluster = Arc::new(self.cluster(&checked.cluster));
        let identity = Identity::of_run(&checked.cluster, &checked.observed, remote, &Mandate::default()).await;
        // If a run log is unreadable, the preparation of the run fails and says why.
        let Ok(history) = History::read(&*workplace.run_logs, &cluster, &identity, remote).await else { return false };
        self.continues(&history, &self.backup_name(&cluster, workplace.now())).is_some_and(Runs::has_begun)
    }

    async fn inherited_restarts(&self, checked: &Checked, remote: &Reader, workplace: &Workplace) -> Tried {
        if let Some(known) = &self.inherited {
            return known.clone();
        }
        let outdated = Agenda::outdated_processes(checked);
        let are_due = !outdated.is_empty() && Box::pin(self.follows_interruption(checked, remote, workplace)).await;
        if are_due { outdated } else { Tried::new() }
    }

    async fn round(&self, checked: &mut Checked, workplace: &Workplace) -> Examination {
        let remote = Reader::new(workplace.remote.clone());
        let inherited = self.inherited_restarts(checked, &remote, workplace).await;
        let left: Vec<_> = problems(checked).into_iter().cloned().collect();
        let agenda = if left.is_empty() {
            Agenda::of_restarts(checked, &(&inherited - &self.tried))
        } else {
            Agenda::read(checked, &remote, &workplace.backups, self.request.identity.as_deref(), &self.tried).await
        };
        let mut next = Self { may_settle: true, pending: None, inherited: Some(inherited), ..self.clone() };
        checked.assume_etcd_access(&remote);
        // The examination of the first stage can replace the masters and the findings.
        let found = checked.clone();
        let mut remaining = agenda.0.as_slice();
        // Right after a restart, a component that is still starting makes any difference on its host look like a cause.
        let can_pass = |one: &Finding| {
            may_pass(one)
                || (one.code == Code::ConfigChanged && !self.tried.is_empty() && one.causes.iter().any(may_pass))
        };
        let mut examination = match (&self.pending, agenda.0.first()) {
            (Some(goal), _) => delegate((**goal).clone(), checked, workplace).await,
            _ if self.may_settle && left.iter().any(can_pass) && agenda.needs_settled_cluster(checked) => {
                block_on(checked, &[]);
                next.may_settle = false;
                // Until kubelet has replaced a pod, its log has the error of the old manifest.
                let starts_pod = |one: &Attempt| match one {
                    Attempt::File(host, path) => path.starts_with(&checked.cluster.layout(host).kube.manifests),
                    other => matches!(other, Attempt::Restart(..)),
                };
                Round::Wait { is_impatient: !self.tried.iter().any(starts_pod) }.into()
            }
            (_, Some(stage)) => {
                remaining = &agenda.0[1..];
                next.tried.extend(stage.attempts());
                // A renewal without etcd leaves restarts for a second one.
                next.tried.retain(|attempt| !matches!((stage, attempt), (Stage::Restore, Attempt::Renew)));
                let mut examination = self.begin(stage.clone(), checked, workplace).await;
                examination.precedes_restore = agenda.prepares_restore();
                next.completed.push(stage.title());
                let notes = checked.observed.findings.iter().filter(|one| one.code == Code::TransitionNote);
                // The next stage of the extension does what these ask for.
                let is_partial = matches!(stage, Stage::PrepareCas | Stage::LoadCas);
                let notes = notes.filter(|note| !(is_partial && note.what.contains("`banister ca extend`")));
                let notes = notes.map(|note| format!("{}.", note.what));
                let tasks = examination.delegate.iter().flat_map(|goal| goal.afterwards(&checked.cluster, &|_| false));
                next.follow_up.extend(notes.chain(tasks).filter(|task| !self.follow_up.contains(task)));
                let why =
                    trs!("banister checks the cluster again after each stage, and plans the next one from the result.");
                announce(checked, tr!("the repair will {plan}", plan = agenda.outline()), why, "");
                examination
            }
            // Pods that are still starting prove nothing yet. The first round waits for them too.
            (_, None)
                if left.is_empty()
                    && checked.observed.proof.is_settling()
                    && (self.may_settle || self.inherited.is_none()) =>
            {
                block_on(checked, &[]);
                next.may_settle = false;
                Round::Wait { is_impatient: false }.into()
            }
            (_, None) if left.is_empty() => {
                block_on(checked, &[]);
                let follows_changes = !self.completed.is_empty();
                let conclusion = self.progress().map(|stages| [tr!("the repair is complete"), stages].join(trs!("; ")));
                return Examination { conclusion, ..Round::Done { follows_changes }.into() };
            }
            (_, None) => {
                block_on(checked, &left);
                withdraw_advice(checked);
                return Examination::default();
            }
        };
        // The repair that they recommend is this one.
        for finding in &mut Arc::make_mut(&mut checked.observed).findings {
            if let Some(by_hand) = &finding.fix_by_hand {
                finding.fix = if finding.severity == Severity::Block { by_hand.to_string() } else { String::new() };
            }
        }
        examination.unsolved = agenda.unsolved(&checked.observed, &left);
        let mut later = examination.later_stages();
        for stage in remaining {
            later.push(Later {
                title: stage.title(),
                stand_in: Box::pin(self.stand_in(stage, &found, workplace)).await,
            });
        }
        later.extend(agenda.possible_restarts(checked, &next.tried).map(Later::titled));
        let last = Arc::new(Round::Done { follows_changes: true });
        later.push(Later { title: tr!("check that the cluster works, and start a test pod"), stand_in: Some(last) });
        next.pending = examination.then.take().map(Box::new);
        Examination { then: Some(next.into()), later, ..examination }
    }

    /// Lists the steps of a later stage. `None` if they depend on something that cannot be read before the earlier stages.
    async fn stand_in(&self, stage: &Stage, checked: &Checked, workplace: &Workplace) -> Option<Arc<dyn Decision>> {
        let has_quorum = checked.observed.etcd.as_ref().is_ok_and(|etcd| etcd.leader().is_some());
        let from_check = |goal: Goal| Arc::new(FromCheck { goal, checked: checked.clone() });
        let decision: Arc<dyn Decision> = match stage {
            Stage::Mend { files, services } => {
                Arc::new(Round::Mend { files: files.clone(), services: services.clone() })
            }
            Stage::Restart(services) => Arc::new(Round::Mend { files: Vec::new(), services: services.clone() }),
            Stage::Rejoin(nodes) => {
                let name = self.backup_name(&checked.cluster, workplace.now());
                let remote = Reader::new(workplace.remote.clone());
                Arc::new(Round::Rejoin(Arc::new(Recovery::of_live(&mut checked.clone(), &remote, nodes, name).await?)))
            }
            Stage::Objects(fixes) => Arc::new(Round::Objects(fixes.clone())),
            Stage::Pods(pods) => Arc::new(Round::Pods(pods.clone())),
            Stage::Renew => Arc::new(Round::Renew),
            Stage::PrepareCas | Stage::LoadCas | Stage::ExtendCas => extension(stage).stand_in(),
            Stage::Defrag if has_quorum => from_check(Defrag::default().into()),
            Stage::Reinstall if has_quorum => from_check(Masters.into()),
            _ => return None,
        };
        Some(decision)
    }

    async fn begin(&self, stage: Stage, checked: &mut Checked, workplace: &Workplace) -> Examination {
        let examination = match stage {
            Stage::Mend { files, services } => {
                block_on(checked, &[]);
                block_on_clocks(checked, &files);
                return Examination { mandate: mandate(checked, &files), ..Round::Mend { files, services }.into() };
            }
            Stage::Restart(services) => Round::Mend { files: Vec::new(), services }.into(),
            Stage::Objects(fixes) => Round::Objects(fixes).into(),
            Stage::Pods(pods) => Round::Pods(pods).into(),
            Stage::Rejoin(nodes) => {
                let name = self.backup_name(&checked.cluster, workplace.now());
                let Some(recovery) =
                    Recovery::of_live(checked, &Reader::new(workplace.remote.clone()), &nodes, name).await
                else {
                    let what = trs!("the etcd settings of a member cannot be read");
                    checked.block(vec![Finding::block(
                        None,
                        what,
                        "",
                        trs!("Restore its unit or manifest, then run again."),
                    )]);
                    return Examination::default();
                };
                Round::Rejoin(Arc::new(recovery)).into()
            }
            Stage::Renew => {
                let examination = delegate(Renew::default().into(), checked, workplace).await;
                return Examination { decision: Some(Arc::new(Round::Renew)), ..examination };
            }
            Stage::Restore => return delegate(self.restore(checked).into(), checked, workplace).await,
            Stage::FollowAddresses => return delegate(super::FollowAddresses.into(), checked, workplace).await,
            Stage::PrepareCas | Stage::LoadCas | Stage::ExtendCas => {
                return delegate(extension(&stage).into(), checked, workplace).await;
            }
            Stage::Defrag => return delegate(Defrag::default().into(), checked, workplace).await,
            Stage::Reinstall => return delegate(Masters.into(), checked, workplace).await,
        };
        block_on(checked, &[]);
        examination
    }

    /// An etcd whose directory was deleted keeps running for a while, and is then the best source for its own restore.
    fn restore(&self, checked: &Checked) -> Restore {
        let is_deleted = checked.observed.all_findings().any(|one| one.code == Code::EtcdDataMissing);
        let still_runs = checked.observed.etcd.as_ref().is_ok_and(|etcd| etcd.leader().is_some());
        Restore(Request {
            overwrite: if is_deleted && still_runs { Overwrite::Always } else { Overwrite::IfAsked },
            ..self.request.clone()
        })
    }
}

fn announce(checked: &mut Checked, what: String, why: &str, fix: &str) {
    let note = Finding { code: Code::RepairPlan, severity: Severity::Warn, ..Finding::block(None, what, why, fix) };
    Arc::make_mut(&mut checked.observed).findings.insert(0, note);
}

/// Keeps the blockers of a repair from recommending that same repair.
fn withdraw_advice(checked: &mut Checked) {
    for finding in &mut Arc::make_mut(&mut checked.observed).findings {
        if let Some(by_hand) = finding.fix_by_hand.take() {
            finding.fix = tr!("The repair did not resolve this. {by_hand}", by_hand);
        }
    }
}

impl Procedure for Repair {
    fn profile(&self) -> Profile {
        Profile { urgency: Urgency::Repair, ..Profile::new("repair", trs!("Repair the cluster")) }
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            // Only the operator chooses between the histories of a split etcd.
            if let Some(split) = checked.observed.split().map(|(finding, _)| finding.clone()) {
                if self.request.snapshot.is_none() {
                    block_on(checked, &[split]);
                    return Examination::default();
                }
                let findings = &mut Arc::make_mut(&mut checked.observed).findings;
                findings.iter_mut().filter(|one| **one == split).for_each(|one| one.severity = Severity::Warn);
            }
            let examination = self.round(checked, workplace).await;
            if let Some(progress) = self.progress() {
                announce(checked, progress, "", &self.follow_up.join(" "));
            }
            examination
        })
    }

    /// [`Self::examine`] has decided what blocks.
    fn severity(&self, finding: &Finding) -> Severity {
        finding.severity
    }

    fn promises_function(&self) -> bool {
        true
    }

    /// Each stage has its own.
    fn clock_use(&self, _: &Cluster, _: &Observed) -> Option<ClockUse> {
        None
    }

    fn offer(&self, now: &Situation) -> Offer {
        let findings = &now.observed.findings;
        let verdict = match findings.iter().filter(|finding| finding.is_repairable()).count() {
            0 if findings.iter().any(|one| one.severity == Severity::Block && !one.is_about_removing_all()) => {
                Verdict::No(tr!("blocked: fix the first finding of the check"))
            }
            0 => Verdict::No(tr!("not needed: nothing to repair")),
            count => Verdict::Recommended {
                note: tr!("fixes {n} finding" | "fixes {n} findings" % count),
                next: Next::plan(Self::default()),
            },
        };
        Offer { title: self.profile().title, verdict: now.stopped(self).unwrap_or(verdict) }
    }

    fn continues<'h>(&self, history: &'h History, new: &BackupName) -> Option<&'h Runs> {
        history.just_stopped(new)
    }

    fn cluster(&self, checked: &Cluster) -> Cluster {
        checked.as_it_is()
    }

    /// The files of the last master may need a repair before a restore can begin.
    fn lock_hosts(&self, cx: &Ctx) -> Vec<HostName> {
        cx.cluster.by_address().map(|node| node.name.clone()).filter(|host| cx.observed.host(host).is_some()).collect()
    }

    fn afterwards(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> Vec<String> {
        self.follow_up.clone()
    }

    fn result_steps(&self) -> &'static [About] {
        &[
            files::ABOUT,
            moves::ABOUT,
            objects::ABOUT,
            pods::ABOUT,
            replace::ABOUT,
            transition::record::FINISH,
            verify::ABOUT,
        ]
    }
}

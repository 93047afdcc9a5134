//! Plan of a step: its actions, and the view that the operator sees before approving them.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc, time::Duration};

use serde::Deserialize;

use super::{
    step::{About, Risk},
    texts,
};
use crate::{
    actions::{
        Action, AnyAction, Etcdctl, Shown, UndoAction,
        apiserver::ApiserverUpdated,
        batch::{Batch, PerHost},
        conditions::ApiserverHealthy,
        probation::{OrRollBack, Probation, StartTimer},
        ready_pods::OldKubelet,
        restart::{Daemon, RestartUnless},
        run::RunOp,
        sequence::Sequence,
        upkeep::{Fallback, OrElse},
        wait::{Condition, Wait},
    },
    cluster::{Batches, Cluster, HostName, OnHost, Voters},
    guard::Impact,
    inspect::Observed,
    pki::SanDiff,
    remote::{
        Do, Op,
        etcd::Usage,
        op::{RollbackTimer, TimerVerb, sha256_hex},
    },
};

/// After this number of undo actions, one with the same commands as an earlier one only refers to that.
const UNDO_IN_FULL: usize = 100;

/// Actions of a step and how to undo them. `view` is built from the same actions, so the screen shows exactly these.
#[derive(Debug)]
pub struct Plan {
    pub actions: Vec<Box<dyn AnyAction>>,
    /// Undo actions, in the order to run them. Written to the run log before the first action runs.
    pub undo: Vec<UndoAction>,
    /// See [`Self::restarts_etcd`].
    pub stops_etcd: Vec<HostName>,
    pub view: PlanView,
    /// Whether it is made before the earlier steps have run. Such a plan never runs, so it may assume their results.
    pub is_forecast: bool,
    pub(super) checksums: Vec<super::edit::Checksums>,
}

impl Plan {
    /// Starts the plan of a step, with its risk, its usual duration and the texts about its undo.
    pub fn of(about: &About) -> Self {
        let expected = Duration::from_secs(texts::entry(about.kind).expected_seconds);
        let undo = texts::text(about.kind).undo.clone();
        let view = PlanView { risk: about.risk, undo, expected, ..PlanView::default() };
        Self {
            actions: Vec::new(),
            undo: Vec::new(),
            stops_etcd: Vec::new(),
            view,
            is_forecast: false,
            checksums: Vec::new(),
        }
    }

    /// Adds an action.
    pub fn add(&mut self, action: impl Action + 'static) {
        let shown = action.shown();
        let host = |impact| if let Impact::OnHost(host, _) = impact { Some(host) } else { None };
        self.view.hosts.extend(action.impacts().into_iter().filter_map(host).chain(shown.host.clone()));
        self.view.actions.push(shown);
        self.actions.push(Box::new(action));
    }

    /// Warns if the finished plan restarts kubelets that make their pods unready. The engine waits for those pods.
    pub fn warn_about_kubelets(&mut self, cluster: &Cluster, observed: &Observed) {
        let restarts = |action: &dyn AnyAction| !OldKubelet::among(action.impacts(), cluster, observed).is_empty();
        if self.actions.iter().any(|action| restarts(&**action)) {
            self.warn(tr!(
                "when a kubelet of Kubernetes 1.34 or older restarts, its pods with readiness probes leave their \
                 Services for a while; banister waits until they are Ready again before it continues"
            ));
        }
    }

    /// Adds an operation on a host.
    pub fn run(&mut self, host: &HostName, op: impl Into<Op>) {
        let op = op.into();
        if let Op::Do(change) = &op {
            self.warn_about(change);
        }
        self.add(RunOp { host: host.clone(), op });
    }

    /// Adds an action that calls etcd's API. Its short form uses this `etcdctl`.
    pub fn call_etcd(&mut self, etcdctl: &Etcdctl, action: impl Action + 'static) {
        self.add(action);
        if let Some(shown) = self.view.actions.last_mut() {
            shown.short = etcdctl.running(&shown.short);
        }
    }

    /// Adds actions that only keep banister's own records, and so have no short form.
    pub fn bookkeeping(&mut self, add: impl FnOnce(&mut Self)) {
        let first = self.view.actions.len();
        add(self);
        for shown in &mut self.view.actions[first..] {
            shown.short.clear();
        }
    }

    /// Warns if an operation weakens security.
    pub(super) fn warn_about(&mut self, op: &Do) {
        for warning in op.security_warnings() {
            self.warn(warning);
        }
    }

    /// Waits until a condition holds. The plan fails if that takes longer than `limit`.
    pub fn wait(&mut self, condition: impl Condition + 'static, limit: Duration) {
        self.add(Wait { condition, limit });
    }

    /// Changes all these hosts in parallel. Only for hosts that serve no client.
    pub fn in_parallel(&mut self, changes: Vec<impl PerHost + 'static>) {
        if !changes.is_empty() {
            self.add(Batch(changes));
        }
    }

    /// Changes hosts in batches. After a failure, no further batch starts.
    pub fn in_batches(&mut self, batches: Batches, changes: impl IntoIterator<Item = impl PerHost + 'static>) {
        for batch in batches.split(changes) {
            self.add(Batch(batch));
        }
    }

    /// Adds one batch of [`Cluster::in_batches`](crate::cluster::Cluster::in_batches). `add` plans a change as if it ran alone.
    pub fn batch<T>(&mut self, batch: Vec<OnHost<T>>, add: impl Fn(&mut Self, T)) {
        let is_alone = batch.len() == 1;
        let first = self.actions.len();
        let mut sequences = Vec::new();
        for OnHost { host, changes } in batch {
            for change in changes {
                add(self, change);
            }
            if !is_alone {
                self.view.actions.truncate(first);
                sequences.push(Sequence { host, actions: self.actions.split_off(first) });
            }
        }
        self.in_parallel(sequences);
    }

    /// Adds the actions of `add` under a timer on their host. If one of them fails, the host is rolled back at once, and
    /// `recovery` is awaited.
    pub fn on_probation(
        &mut self,
        host: &HostName,
        timer: RollbackTimer,
        recovery: Option<ApiserverHealthy>,
        add: impl FnOnce(&mut Self),
    ) {
        let probation = Arc::new(Probation { host: host.clone(), timer, recovery });
        self.add(StartTimer(probation.clone()));
        let first = self.actions.len();
        add(self);
        let guarded = self.actions.split_off(first).into_iter();
        self.actions.extend(guarded.map(|action| Box::new(OrRollBack { action, probation: probation.clone() }) as _));
        self.run(host, probation.op(TimerVerb::Confirm));
    }

    /// Adds the actions of `add`. If one of them fails, those of `fallback` run at once, after which `result` holds.
    pub fn or_else(&mut self, fallback: impl FnOnce(&mut Self), result: String, add: impl FnOnce(&mut Self)) {
        let first = self.actions.len();
        fallback(self);
        self.view.actions.truncate(first);
        let fallback = Arc::new(Fallback { actions: self.actions.split_off(first), result });
        add(self);
        let guarded = self.actions.split_off(first).into_iter();
        self.actions.extend(guarded.map(|action| Box::new(OrElse { action, fallback: fallback.clone() }) as _));
    }

    /// Starts a daemon. Does not wait for its process.
    pub fn start(&mut self, daemon: &Daemon) {
        self.run(&daemon.host, daemon.start_op());
    }

    /// Stops a daemon, so that it also stays down after a reboot.
    pub fn stop(&mut self, daemon: &Daemon) {
        self.run(&daemon.host, daemon.stop_op());
    }

    /// Restarts a daemon, and waits until its new process listens.
    pub fn restart(&mut self, daemon: &Daemon) {
        self.add(daemon.restart());
    }

    /// Restarts a daemon, for a plan whose next action has a better way to wait for it.
    pub fn restart_without_wait(&mut self, daemon: &Daemon) {
        self.run(&daemon.host, daemon.restart_op());
    }

    /// Like [`Self::restart_without_wait`], unless the apiserver gets up to date by itself within `patience`.
    pub fn restart_unless(&mut self, daemon: &Daemon, updated: ApiserverUpdated, patience: Duration) {
        self.add(RestartUnless { daemon: daemon.clone(), updated, patience });
    }

    /// Adds an undo action. They run in this order.
    pub fn undo(&mut self, undo: UndoAction) {
        let mut shown = undo.shown();
        let model = self
            .view
            .undo
            .actions
            .get(..UNDO_IN_FULL)
            .and_then(|full| full.iter().find(|one| one.commands == shown.commands));
        if let Some(first) = model.and_then(|model| model.host.as_ref()) {
            shown.commands = tr!("# {host}: same as on {first}", host = undo.host(), first);
        }
        self.view.undo.actions.push(shown);
        self.undo.push(undo);
    }

    /// Adds an operation on a host to the undo.
    pub fn undo_run(&mut self, host: &HostName, op: Do) {
        self.undo(UndoAction::run(host, op));
    }

    /// Says in the question that etcd on a voter stops for a moment. Without this, the guard refuses it.
    pub fn restarts_etcd(&mut self, host: &HostName) {
        self.note(tr!("etcd on {host} restarts, but only if the other voters have quorum without it", host));
        self.stops_etcd.push(host.clone());
    }

    /// Like [`Self::restarts_etcd`] for members that take turns. With one or two `voters`, it announces that etcd pauses.
    pub fn restarts_members(&mut self, hosts: Vec<HostName>, voters: usize) {
        if hosts.is_empty() {
            return;
        }
        let all = Voters { total: voters, healthy: voters, learners: 0 };
        let during = Voters { healthy: voters.saturating_sub(1), ..all };
        self.view.quorum = Some(QuorumChange { before: all, during, after: all });
        self.stops_etcd.extend(hosts);
        if during.margin() < 0 {
            self.view.unavailable = Some(tr!("etcd and the whole API, for about 30 s. Pods keep running"));
        }
    }

    /// Adds a remark that the operator must read before the approval.
    pub fn warn(&mut self, text: impl Into<String>) {
        self.view.notes.insert(self.view.warnings, text.into());
        self.view.warnings += 1;
    }

    /// Tells the operator that an undo of this plan would change nothing, and why.
    pub fn show_no_undo(&mut self, why: &str) {
        let until = trs!("nothing to roll back").into();
        self.view.undo = UndoCard { actions: Vec::new(), short: why.into(), until, cost: why.into() };
    }

    /// Adds a remark for the operator.
    pub fn note(&mut self, text: impl Into<String>) {
        self.view.notes.push(text.into());
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileDiff {
    pub host: HostName,
    pub path: PathBuf,
    /// Current text; `None` if the file does not exist.
    pub before: Option<String>,
    pub after: String,
    /// [`FileDiff::sum`] of a file that is written as a whole, not edited in place. The run log gets this instead of
    /// the text, which may contain secrets.
    pub whole: Option<String>,
}

impl FileDiff {
    /// Size and checksum, as text.
    pub fn sum(content: &[u8]) -> String {
        tr!("{size} bytes, sha256 {sum}", size = content.len(), sum = sha256_hex(content))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertChange {
    pub host: HostName,
    pub path: PathBuf,
    /// Fingerprint of the old certificate; `None` if there is none, or if an earlier step changes it.
    pub replaces: Option<String>,
    pub sans: SanDiff,
    /// Name, old value and new value of other fields.
    pub compared: Vec<[String; 3]>,
    /// Remarks about subject, key type and lifetime, one per line.
    pub notes: Vec<String>,
}

/// Undo of a step, as shown to the operator. The texts are part of [`texts::StepText`]; the plan adds the actions.
#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UndoCard {
    #[serde(skip)]
    pub actions: Vec<Shown>,
    /// What the undo does, or why there is none. At most [`texts::UNDO_COLUMNS`] wide.
    pub short: String,
    /// Time until which undo is possible, as text.
    pub until: String,
    /// Impact of the undo.
    pub cost: String,
}

/// Voters of etcd before, during and after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuorumChange {
    pub before: Voters,
    /// At the weakest moment of the step.
    pub during: Voters,
    pub after: Voters,
}

/// Plan as shown to the operator. Contains plain data only.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PlanView {
    /// Risk in the current state. May be lower than that of the step.
    pub risk: Risk,
    pub actions: Vec<Shown>,
    /// Of all actions. One action can change many.
    pub hosts: BTreeSet<HostName>,
    pub diffs: Vec<FileDiff>,
    pub certs: Vec<CertChange>,
    /// The files that an undo restores. They have no diffs, because the run log does not have their content.
    pub restored: BTreeSet<(HostName, PathBuf)>,
    pub undo: UndoCard,
    /// Services that are unavailable during this step; `None` if all stay available.
    pub unavailable: Option<String>,
    /// Whether this includes the only apiserver that serves.
    pub stops_api: bool,
    /// Only set if the step adds, promotes or pauses an etcd member.
    pub quorum: Option<QuorumChange>,
    /// The resources that fill etcd, if the step is about its space.
    pub usage: Option<Usage>,
    /// Estimated duration.
    pub expected: Duration,
    /// A question that the operator must be able to answer with yes. A warning has the reason.
    pub condition: Option<String>,
    /// What the operator types to approve a step that has no single host. A quorum change always needs a word.
    pub word: Option<String>,
    /// Warnings and remarks, one per line.
    pub notes: Vec<String>,
    /// Number of warnings. They are the first notes.
    pub warnings: usize,
}

impl PlanView {
    /// Whether an approval of this plan also holds for `now`: the same changes and impact, and no new remark. The dates of a
    /// new certificate depend on the time of planning, so they do not count.
    pub fn covers(&self, now: &Self) -> bool {
        let is_same = |(a, b): (&CertChange, &CertChange)| {
            (&a.host, &a.path, &a.replaces, &a.sans) == (&b.host, &b.path, &b.replaces, &b.sans)
        };
        now.risk <= self.risk
            && (&now.actions, &now.diffs, &now.undo) == (&self.actions, &self.diffs, &self.undo)
            && (&now.unavailable, now.quorum) == (&self.unavailable, self.quorum)
            && now.condition == self.condition
            && now.certs.len() == self.certs.len()
            && now.certs.iter().zip(&self.certs).all(is_same)
            && now.notes.iter().all(|note| self.notes.contains(note))
    }
}

//! Makes a run of a procedure. The screens, `--no-tui`, `banister plan` and the tests all use it.

use std::{
    path::PathBuf,
    sync::{Arc, atomic::AtomicBool},
};

use tokio::sync::mpsc::UnboundedSender;

use super::{
    Examination, Goal, Nature, RunLogs, Steps, backup_dir, catalog,
    history::{Continued, History, run_id},
    local_dir,
};
use crate::{
    actions::{Lease, lock::Claim},
    cluster::{HostName, Node},
    engine::{
        Advisor, Answers, Engine, Event, Forecast, Operator, Phase, PhasedStep, Prospect, Rehearsal, RunLog,
        phase::up_to,
        rehearse,
        run_log::Record,
        share::{Shares, Sharing},
        undo::Begun,
    },
    guard::{Guard, Identity, Ledger, Mandate},
    inspect::{Checked, Finding, Observed, Severity},
    remote::{Reader, SharedRemote, clean, etcd::EtcdApi},
    steps::{
        Ctx, NodeIndex,
        backup::outdated::{DeleteOutdated, Outdated},
        canary::{self, Canary},
        repair,
    },
};

/// What a command is to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Task {
    pub goal: Goal,
    /// Last phase to run. `None` means all.
    pub stop_after: Option<Phase>,
}

impl Task {
    /// All phases of a procedure.
    pub fn whole(goal: impl Into<Goal>) -> Self {
        Self { goal: goal.into(), stop_after: None }
    }
}

/// What a run uses on the operator's machine.
#[derive(Clone)]
pub struct Workplace {
    pub remote: SharedRemote,
    pub run_logs: Arc<dyn RunLogs>,
    /// Directory for fetched backups.
    pub backups: PathBuf,
    /// The time in the names of backup directories and run logs, if not the current one.
    pub date: Option<jiff::Timestamp>,
}

impl Workplace {
    pub fn now(&self) -> jiff::Timestamp {
        self.date.unwrap_or_else(jiff::Timestamp::now)
    }
}

/// The steps of a task, and what the engine needs to run them.
#[derive(Clone)]
pub struct Prepared {
    pub cx: Arc<Ctx>,
    pub steps: Vec<PhasedStep>,
    /// The unreachable hosts that the operator must have powered off.
    pub must_be_off: Vec<HostName>,
    /// The procedure that follows a successful run, after a new preflight check.
    pub then: Option<Goal>,
    pub forecast: Forecast,
    /// See [`Engine::conclusion`].
    pub conclusion: Option<String>,
    /// What the run does, if that is more exact than the procedure's headline.
    pub title: Option<String>,
    /// For an undo on a cluster with several operators: the change, its operators and its start.
    pub shared_undo: Option<String>,
    goal: Goal,
    lock_hosts: Vec<HostName>,
    workplace: Workplace,
    identity: Identity,
    mandate: Mandate,
    /// Of the runs that this one continues.
    ledger: Ledger,
    earlier: Vec<Begun>,
    objection: Option<Finding>,
    /// See [`Examination::unsolved`].
    unsolved: Vec<Finding>,
    advisor: Option<Arc<dyn Advisor>>,
    has_all_phases: bool,
    /// Whether it is the undo of a change whose rollback copies are pruned.
    lacks_copies: bool,
    /// The name of the run log is added when the run starts.
    shares: Shares,
}

/// Creates the steps of a task from the results of the preflight check. Changes nothing.
pub async fn prepare(
    task: &Task,
    checked: &Checked,
    examination: &Examination,
    workplace: Workplace,
) -> Result<Prepared, String> {
    let procedure = examination.delegate.as_ref().unwrap_or(&task.goal);
    let cluster = Arc::new(procedure.cluster(&checked.cluster));
    let etcd = checked.etcd.clone().ok_or_else(|| checked.observed.etcd.clone().err().unwrap_or_default())?;
    if cluster.masters.keep.is_empty() {
        return Err(trs!("no master in the cluster file is part of this cluster").into());
    }
    let remote = Reader::new(workplace.remote.clone());
    let mandate = examination.mandate.clone();
    let identity = Identity::of_run(&checked.cluster, &checked.observed, &remote, &mandate).await;
    let history = History::read(&*workplace.run_logs, &cluster, &identity, &remote).await?;
    let unused_name = || history.unused(procedure.backup_name(&cluster, workplace.now()));
    let new = examination.backup_name.clone().unwrap_or_else(unused_name);
    let lacks_canary =
        history.just_stopped(&new).is_some_and(|runs| runs.has_changes() && !runs.has_reached(&canary::ABOUT));
    let backup_name = match procedure.continues(&history, &new) {
        Some(runs) => runs.backup_name.clone(),
        None => backup_dir::choose(new, &cluster, &remote).await.to_string(),
    };

    // The guard refuses an undo with another cluster's run logs, and says why.
    let mistaken = if procedure.is_undo() { history.mistaken() } else { None };
    let runs = mistaken.map(|foreign| &foreign.runs).or(history.with_backup(&backup_name));
    let objection = procedure.objection(&history, &cluster);
    let runs = runs.filter(|_| objection.is_none());
    let Continued { mut ledger, earlier } =
        runs.map(|runs| runs.load(&*workplace.run_logs)).transpose()?.unwrap_or_default();
    let shared_undo = runs.filter(|_| procedure.is_undo() && mistaken.is_none() && !earlier.is_empty());
    let shared_undo =
        shared_undo.and_then(|runs| runs.undo_title(&cluster)).filter(|_| history.has_others_than(&operator_name()));
    if let Some(foreign) = mistaken {
        ledger.is_foreign(foreign.why.clone());
    }

    let cx = Arc::new(Ctx {
        cluster,
        remote,
        etcd,
        observed: checked.observed.clone(),
        node_index: NodeIndex::of(&checked.observed).into(),
        backup_name,
        local_dir: workplace.backups.clone(),
        added: Vec::new(),
        has_changed: Arc::new(lacks_canary.into()),
    });
    let outdated = if prunes(task, examination) { history.outdated(&cx.backup_name) } else { Vec::new() };
    let steps = list_steps(task, examination, &cx, &earlier, outdated)?;
    let lacks_copies = procedure.is_undo() && history.is_pruned(&cx.backup_name);
    let must_be_off = examination.must_be_off.clone();
    let then = examination.then.clone().filter(|_| task.stop_after.is_none());
    let forecast =
        if task.stop_after.is_none() { examination.forecast(&cx, ends_with_canary(task)) } else { Forecast::default() };
    let advisor = super::inventory::advisor(task, &cx, &steps);
    let lock_hosts = if examination.precedes_restore { &task.goal } else { procedure }.lock_hosts(&cx);
    let stays =
        |host: &&HostName| cx.cluster.removed_hosts().all(|old| old.name != **host) && cx.observed.host(host).is_some();
    let shares = Shares {
        remote: workplace.remote.clone(),
        masters: lock_hosts.iter().filter(stays).cloned().collect(),
        name: None,
        earlier: history.recent_logs(),
        follows_interruption: history.is_interrupted(),
        backups: workplace.backups.clone(),
        operator: operator_name(),
    };
    Ok(Prepared {
        shares,
        cx,
        steps,
        must_be_off,
        then,
        forecast,
        conclusion: examination.conclusion.clone(),
        title: shared_undo.clone().or_else(|| examination.title.clone()),
        shared_undo,
        goal: procedure.clone(),
        lock_hosts,
        workplace,
        identity,
        mandate,
        ledger,
        earlier,
        objection,
        unsolved: examination.unsolved.clone(),
        advisor,
        has_all_phases: task.stop_after.is_none(),
        lacks_copies,
    })
}

/// Whether a run deletes outdated copies at its end. One that repairs the cluster does not, because they may still be needed.
fn prunes(task: &Task, examination: &Examination) -> bool {
    let is_recovery = matches!(
        task.goal,
        Goal::Repair(_) | Goal::Restore(_) | Goal::Rebuild(_) | Goal::Refresh(_) | Goal::Recover(_)
    );
    // The plan of the first round has announced all steps of a rotation, so a later round adds none.
    let is_later_round = matches!(&task.goal, Goal::Rotate(rotate) if !rotate.done.is_empty());
    task.goal.profile().nature == Nature::Change
        && !is_later_round
        && task.stop_after.is_none()
        && !is_recovery
        && !examination.precedes_restore
}

/// Whether the last stage of a task gets a canary. A repair lists its own, and a recovery changes no component.
fn ends_with_canary(task: &Task) -> bool {
    task.goal.profile().nature == Nature::Change
        && task.stop_after.is_none()
        && !matches!(task.goal, Goal::Repair(_) | Goal::Recover(_))
}

/// Lists the steps up to the last phase of the task.
fn list_steps(
    task: &Task,
    examination: &Examination,
    cx: &Arc<Ctx>,
    earlier: &[Begun],
    outdated: Vec<Outdated>,
) -> Result<Vec<PhasedStep>, String> {
    let mut steps = Steps::new(cx, earlier.to_vec());
    match examination.decision.clone() {
        Some(decision) => decision.steps(cx, &mut steps),
        None => examination.delegate.as_ref().unwrap_or(&task.goal).steps(cx, &mut steps),
    }
    if ends_with_canary(task) && examination.then.is_none() && !steps.list.is_empty() {
        let master = examination.decision.as_ref().and_then(|decision| decision.api_master());
        steps.on_cluster(Canary::after_changes(master.map(|node| cx.api_at(node))));
    }
    if !outdated.is_empty() && !steps.list.is_empty() {
        steps.on_cluster(DeleteOutdated(outdated));
    }
    // An undo would silently skip such a step.
    if let Some(step) = steps.list.iter().find(|step| catalog::about(step.about().kind).is_none()) {
        return Err(tr!("step {id} is not in the catalog; this is a bug in banister", id = step.id()));
    }
    Ok(match task.stop_after {
        Some(last) => up_to(&steps.list, last).to_vec(),
        None => steps.list,
    })
}

impl Prepared {
    /// The number of steps in the later stages, as far as they are known.
    pub fn later_steps(&self) -> usize {
        self.forecast.steps()
    }

    /// The hosts that are no longer part of the cluster once this run has succeeded.
    pub fn removed_hosts(&self) -> Vec<Node> {
        let removes = matches!(self.goal, Goal::Masters(_)) && self.has_all_phases && self.then.is_none();
        self.cx.cluster.removed_hosts().filter(|_| removes).cloned().collect()
    }

    /// Everything that blocks the run before its first change.
    pub async fn blockers(&self) -> Vec<Finding> {
        let mut blockers = crate::engine::blockers_at_start(&self.steps).await;
        // A restore replaces the full database, and an undo must be able to remove a learner before a defragmentation.
        if self.mandate.etcd.is_none() && !self.goal.is_undo() {
            blockers.extend(super::full_etcd::blocker(&self.cx.observed, &self.steps).await);
        }
        blockers.extend(local_dir::blocker(&self.cx, &self.steps));
        if self.steps.is_empty() {
            blockers.extend(self.goal.refusal(&self.cx).or_else(|| self.objection.clone()));
        } else if self.lacks_copies {
            blockers.push(Finding::block(
                None,
                tr!("the change {name} can no longer be rolled back", name = self.cx.backup_name),
                trs!("A later change prevents that, or its old certificates have expired, so its rollback copies are not kept."),
                trs!("Make a new change instead, or restore a backup."),
            ));
        } else if self.goal.is_undo() {
            blockers.extend(Goal::of_backup(&self.cx.backup_name).undo_blockers(&self.cx, &self.earlier).await);
        }
        blockers
    }

    /// How the run would end if [`Self::blockers`] finds nothing. Changes nothing.
    pub async fn rehearse(&self, answers: Answers) -> Rehearsal {
        let (guard, lock) = (self.guard(), self.lease(""));
        let mut rehearsal = Box::pin(rehearse(&self.steps, &self.cx.cluster, &guard, &lock, answers)).await;
        if rehearsal.prospect == Prospect::Completes && !self.unsolved.is_empty() {
            rehearsal.prospect = Prospect::Incomplete(self.unsolved.clone());
        }
        rehearsal
    }

    fn guard(&self) -> Guard {
        Guard::new(self.cx.site(self.identity.clone(), self.mandate.clone()), self.ledger.clone())
    }

    /// The cluster lock of the run with this unique name, before it is acquired.
    fn lease(&self, run: &str) -> Lease {
        let claim = |host| Claim::new(self.workplace.remote.clone(), host, &operator_name(), run);
        Lease::of(self.lock_hosts.iter().cloned().map(claim))
    }

    /// Starts the run log, and creates the engine for [`Self::steps`].
    pub fn engine(
        &self,
        operator: Arc<dyn Operator>,
        events: UnboundedSender<Event>,
        stop: Arc<AtomicBool>,
    ) -> Result<Engine, String> {
        let cx = &self.cx;
        let remote = &self.workplace.remote;
        let name = self.workplace.run_logs.next_name(self.workplace.now());
        let guard = self.guard();
        // While a repair only waits, more can fail because of the fault. Its next check reports that.
        if self.goal.is_routine() || self.steps.iter().all(|step| *step.about() == repair::verify::ABOUT) {
            guard.skip_ending_check();
        }
        Ok(Engine {
            cluster: cx.cluster.clone(),
            observed: cx.observed.clone(),
            remote: remote.clone(),
            etcd: Arc::new(EtcdApi::new(remote.clone(), cx.etcd.access().clone())),
            guard: Arc::new(guard),
            operator,
            events,
            run_log: self.start_run_log(&name)?,
            lock: self.lease(&run_id(&cx.cluster, &name, &self.goal)),
            sharing: Sharing::new(Shares { name: (!self.goal.is_routine()).then_some(name), ..self.shares.clone() }),
            stop,
            earlier: self.earlier.clone(),
            mark: self.goal.mark(cx, &self.earlier),
            undone_actions: 0,
            conclusion: self.conclusion.clone(),
            advisor: self.advisor.clone(),
        })
    }

    fn start_run_log(&self, name: &str) -> Result<RunLog, String> {
        let cluster = &self.cx.cluster;
        let run = Record::Run {
            cluster: cluster.name.clone(),
            // An absolute path, so that the file is found from any directory.
            file: std::path::absolute(&cluster.path).unwrap_or_else(|_| cluster.path.clone()),
            operator: operator_name(),
            banister: env!("CARGO_PKG_VERSION").into(),
            stamp: self.cx.backup_name.clone(),
            has_all_phases: Some(self.has_all_phases),
        };
        let mut run_log = self.workplace.run_logs.create(name)?;
        for record in [run, preflight_record(&self.cx.observed)] {
            run_log.write(record).map_err(|e| e.to_string())?;
        }
        Ok(run_log)
    }
}

fn preflight_record(observed: &Observed) -> Record {
    let etcd = match &observed.etcd {
        Ok(membership) => membership.voters().sentence(),
        Err(why) => why.clone(),
    };
    let word = |severity| match severity {
        Severity::Block => "blocking",
        Severity::Warn => "warning",
        Severity::Info => "note",
    };
    let line = |finding: &Finding| format!("{}: {}", word(finding.severity), finding.headline());
    Record::Preflight { etcd: clean::line(&etcd), findings: observed.findings.iter().map(line).collect() }
}

/// `user@host` of the operator's machine.
pub fn operator_name() -> String {
    let user = std::env::var("SUDO_USER").or_else(|_| std::env::var("USER")).unwrap_or_else(|_| "unknown".into());
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    clean::line(&format!("{user}@{}", host.trim()))
}

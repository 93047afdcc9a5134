//! Tells who is changing the cluster now, or whose change has ended early.

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};

use jiff::Timestamp;

use super::{
    Fetched,
    choice::Choice,
    runs::{ActivityKind, Log, Runs, read_runs},
    summary::{last_unfinished, refusal},
};
use crate::{
    actions::lock,
    cluster::{BackupName, Cluster, HostName, backup_name},
    engine::{
        run_log::{Line, Record, current_kind},
        texts,
        undo::undone,
    },
    inspect::{Checked, Code, Finding, Severity, problems},
    procedures::{Goal, Nature, RunLogs},
    remote::{clean, script::lock::Lock},
};

/// The findings that only say that a change is incomplete.
const INCOMPLETE: [Code; 6] = [
    Code::MasterUnfinished,
    Code::TransitionUnfinished,
    Code::UpgradeUnfinished,
    Code::EncryptionUnfinished,
    Code::RestoreUnfinished,
    Code::NodeInMaintenance,
];

/// The findings that a change of settings causes until it is complete. They look like manual edits.
const PARTLY_SET: [Code; 2] = [Code::MastersDiffer, Code::KubeadmPodDiffers];

/// The ID of a run in the cluster lock.
pub(in crate::procedures) fn run_id(cluster: &Cluster, run_log: &str, goal: &Goal) -> String {
    format!("{} {run_log} {}", cluster.name, goal.id())
}

/// Adds the findings about the runs of all operators.
pub fn add_findings(checked: &mut Checked, fetched: &Fetched, run_logs: &dyn RunLogs) {
    let mut found = Vec::from_iter(fetched.problem.as_ref().map(|why| {
        note(
            Code::RunHistoryUnreadable,
            &tr!("the run logs on the masters could not be fetched: {why}", why),
            &tr!("`banister report` and `banister undo` may not know the runs of other machines."),
            &tr!("Fix this error, then check again."),
        )
    }));
    match &fetched.lock {
        Some(lock) if lock::is_own(lock) => {}
        Some(lock) => found.push(active(checked, lock, run_logs)),
        None => {
            if let Some(finding) = unfinished(checked, run_logs) {
                found.push(finding);
                advise_finishing(checked);
            }
        }
    }
    if !found.is_empty() {
        Arc::make_mut(&mut checked.observed).findings.extend(found);
    }
}

/// These findings are notes: a scheduled check must not fail because a backup is running.
fn note(code: Code, what: &str, why: &str, fix: &str) -> Finding {
    Finding { code, severity: Severity::Info, ..Finding::block(None, clean::line(what), why, clean::line(fix)) }
}

fn active(checked: &mut Checked, lock: &Lock, run_logs: &dyn RunLogs) -> Finding {
    let (who, id) = (&lock.holder.who, &lock.holder.run);
    let goal = Goal::all().into_iter().find(|goal| id.rsplit(' ').next() == Some(goal.id()));
    let all = read_runs(run_logs, &checked.cluster).unwrap_or_default();
    let logged = all.iter().find_map(|runs| Some((runs, runs.logs.iter().find(|log| log.holds(lock))?)));
    let task = describe(goal.as_ref(), logged.map(|(runs, _)| runs), &checked.cluster);
    let since = lock.since.parse().map_or_else(|_| lock.since.clone(), time);
    let mut what = tr!("{who} has been running {task} since {since}", who, task, since);
    if let Some(step) = logged.and_then(|(_, log)| position(log)) {
        what = [what, step].join(trs!("; "));
    }
    if goal.is_none_or(|goal| goal.profile().nature != Nature::Routine) {
        advise_waiting(checked, who);
    }
    let why = tr!(
        "No other change can start while that run holds the cluster lock. If it has died, the lock expires in {seconds} s.",
        seconds = lock.left
    );
    note(Code::RunActive, &what, &why, &tr!("Wait until that run ends, or contact {who}.", who))
}

/// A run causes findings of its own, and following their advice would fight it.
fn advise_waiting(checked: &mut Checked, who: &str) {
    let faults: HashSet<_> = problems(checked).into_iter().map(|one| (one.code, one.host.clone())).collect();
    for finding in &mut Arc::make_mut(&mut checked.observed).findings {
        if INCOMPLETE.contains(&finding.code) {
            finding.fix = tr!("Wait until that run ends, or contact {who}.", who);
        } else if PARTLY_SET.contains(&finding.code) || faults.contains(&(finding.code, finding.host.clone())) {
            finding.fix = tr!(
                "The run of {who} may be the cause, so wait until it ends. If the problem remains: {fix}",
                who,
                fix = finding.fix
            );
        }
    }
}

fn advise_finishing(checked: &mut Checked) {
    for finding in Arc::make_mut(&mut checked.observed).findings.iter_mut().filter(|one| PARTLY_SET.contains(&one.code))
    {
        finding.fix = tr!(
            "The unfinished change may be the cause, so finish it or roll it back first. If the problem remains: {fix}",
            fix = finding.fix
        );
    }
}

fn unfinished(Checked { cluster, observed, .. }: &Checked, run_logs: &dyn RunLogs) -> Option<Finding> {
    // The usual case needs only the newest log.
    let newest = run_logs.read(&run_logs.names().ok()?.pop()?).unwrap_or_default();
    if matches!(newest.last(), Some(Line { record: Record::End { code: 0, .. }, .. })) {
        return None;
    }
    let ca = observed.ca_keys();
    let mut all = read_runs(run_logs, cluster).ok()?;
    all.retain(|runs| runs.identity.as_ref().is_some_and(|then| !then.ca.is_disjoint(&ca)));
    let (runs, kind) = last_unfinished(&all)?;
    let log = runs.logs.iter().rfind(|log| log.last_step.is_some())?;
    if !runs.is_in_effect() && log.has_ended {
        return None;
    }
    let is_undo = matches!(kind, ActivityKind::Undo);
    let goal = if is_undo { Some(crate::procedures::Undo.into()) } else { Goal::of_known_backup(&runs.backup_name) };
    let (who, task) = (&log.operator, describe(goal.as_ref(), Some(runs), cluster));
    let at = log.last_time.map(time).unwrap_or_default();
    let what = if log.has_ended {
        tr!("{task} by {who} stopped early at {at}", task, who, at)
    } else {
        tr!("{task} by {who} was interrupted at {at}", task, who, at)
    };
    let target = cluster.argument();
    let mut fix =
        tr!("`banister report {target}` shows what it did. To finish it, repeat its command from any machine.", target);
    let is_next_undo = Choice::among(&all).runs(None).is_some_and(|next| std::ptr::eq(next, runs));
    if !is_undo && is_next_undo && runs.has_rollback() && refusal(runs, cluster).is_none() {
        fix = tr!("{fix} To roll it back instead, run `banister undo {target}`.", fix, target);
    }
    let what = [Some(what), position(log)].into_iter().flatten().collect::<Vec<_>>().join(trs!("; "));
    Some(note(Code::RunUnfinished, &what, trs!("The cluster may have only a part of that change."), &fix))
}

impl Log {
    /// Whether its run is the holder of this lock.
    pub(super) fn holds(&self, lock: &Lock) -> bool {
        lock.holder.run.split(' ').any(|word| self.name.ends_with(word) && word.contains('.'))
    }
}

impl Runs {
    /// The logs of the runs that have begun a step.
    pub(super) fn working_logs(&self) -> impl Iterator<Item = &Log> {
        self.logs.iter().filter(|log| log.last_step.is_some())
    }

    /// The title of their undo, with their operators and their start.
    pub(in crate::procedures) fn undo_title(&self, cluster: &Cluster) -> Option<String> {
        let at = time(self.working_logs().next()?.began?);
        let who = Vec::from_iter(self.working_logs().map(|log| log.operator.as_str()).collect::<BTreeSet<_>>());
        let task = describe(Goal::of_known_backup(&self.backup_name).as_ref(), Some(self), cluster);
        Some(clean::line(&tr!("Undo {task} by {who}, begun at {at}", task, who = who.join(", "), at)))
    }
}

/// The title of a procedure, with the masters that it changes.
fn describe(goal: Option<&Goal>, runs: Option<&Runs>, cluster: &Cluster) -> String {
    let Some(goal) = goal else { return tr!("a change") };
    let name = runs.and_then(|runs| BackupName::parse(&runs.backup_name));
    // Other procedures have a digest of their options there.
    let hosts = name.iter().flat_map(|name| {
        name.hosts.iter().filter(|host| name.procedure == backup_name::ADD || cluster.node(host).is_some())
    });
    match hosts.map(HostName::as_str).collect::<Vec<_>>().join(", ") {
        hosts if hosts.is_empty() => format!("“{}”", goal.title()),
        hosts => format!("“{}” ({hosts})", goal.title()),
    }
}

/// Says how far a run has come. `None` before its first step.
fn position(log: &Log) -> Option<String> {
    let last = log.last_step.as_ref()?;
    let step = undone(&last.name).unwrap_or(&last.name);
    let (kind, host) = step.split_once('@').map_or((step, None), |(kind, host)| (kind, Some(HostName::new(host))));
    let title = texts::title(current_kind(kind), host.as_ref());
    Some(match (step == last.name, last.has_succeeded) {
        (false, _) => tr!("last step: the rollback of “{title}”", title),
        (true, true) => tr!("last finished step: “{title}”", title),
        (true, false) => tr!("unfinished step: “{title}”", title),
    })
}

fn time(at: Timestamp) -> String {
    at.strftime("%Y-%m-%d %H:%M UTC").to_string()
}

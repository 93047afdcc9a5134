//! Undoes steps in reverse order, from the run logs. An undo is a normal run with the same previews and confirmations:
//! each step that was started becomes a step that runs the undo actions from the run log. A step that has just failed
//! is undone in the same way.

use std::{
    collections::{BTreeSet, HashMap},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use async_trait::async_trait;

use super::{
    plan::Plan,
    run_log::{Line, Record},
    step::{About, Probe, Risk, SharedStep, Step},
    texts,
};
use crate::{
    actions::{ActionError, Etcdctl, UndoAction, undo_batch::UndoBatch},
    cluster::{Cluster, HostName, quorum},
    inspect::{Finding, Observed, differing_lists},
    remote::{
        Do,
        etcd::{EtcdLook, Member, Membership},
    },
};

/// Prefix for the names of undo steps in the run log.
const PREFIX: &str = "undo:";

/// Step that was started and not undone since.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Begun {
    /// For example `etcd.join@master04`.
    pub step: String,
    /// Start time, RFC 3339.
    pub at: String,
    /// Whether the step succeeded.
    pub done: bool,
    pub undo: Vec<UndoAction>,
}

/// Finds the steps that can be undone, latest first. `lines` are the records of all runs of a procedure, oldest first.
///
/// A step that ran twice (a retry, a resumed run) appears once. The undo actions of the later run come first, then
/// those of the earlier run: only the earlier run saw the host before any change.
pub fn begun(lines: &[Line]) -> Vec<Begun> {
    let mut steps = Vec::new();
    update_begun(&mut steps, lines);
    steps.reverse();
    steps
}

/// Applies later records to the steps that can be undone, which are ordered oldest first.
pub fn update_begun(steps: &mut Vec<Begun>, lines: &[Line]) {
    for together in lines.chunk_by(is_same_undo) {
        let line = &together[0];
        match &line.record {
            Record::Intent { step, undo, .. } if undone(step).is_none() && !undo.is_empty() => {
                let old = steps.iter().position(|s| &s.step == step).map(|at| steps.remove(at));
                let undo = merged(undo, &old.map(|o| o.undo).unwrap_or_default());
                steps.push(Begun { step: step.clone(), at: line.at.clone(), done: false, undo });
            }
            Record::ActionUndone { step, .. } => {
                let done = ByHost::of(together.iter().filter_map(|line| match &line.record {
                    Record::ActionUndone { undo, .. } => Some(undo),
                    _ => None,
                }));
                for begun in steps.iter_mut().filter(|s| &s.step == step) {
                    begun.undo.retain(|u| !done.beside(u).iter().any(|done| u.is_same(done)));
                }
                steps.retain(|s| !s.undo.is_empty());
            }
            Record::Outcome { step, error, .. } => match undone(step) {
                // Since version 3, `ActionUndone` removes each action on its own. Actions of an earlier run may remain.
                Some(undone) if line.v < 3 && error.is_none() => steps.retain(|s| s.step != undone),
                Some(_) => {}
                None => {
                    for begun in steps.iter_mut().filter(|s| &s.step == step) {
                        begun.done = error.is_none();
                    }
                }
            },
            Record::Undone { step, error: None } => steps.retain(|s| &s.step != step),
            _ => {}
        }
    }
}

/// Whether both lines record undone actions of one step, as a batch writes them.
fn is_same_undo(line: &Line, next: &Line) -> bool {
    matches!((&line.record, &next.record), (Record::ActionUndone { step, .. }, Record::ActionUndone { step: other, .. }) if step == other)
}

/// Finds an action among those of thousands of workers.
#[derive(Default)]
struct ByHost<'a>(HashMap<Option<HostName>, Vec<&'a UndoAction>>);

impl<'a> ByHost<'a> {
    fn of(actions: impl IntoIterator<Item = &'a UndoAction>) -> Self {
        let mut all = Self::default();
        for action in actions {
            all.add(action);
        }
        all
    }

    fn add(&mut self, action: &'a UndoAction) {
        self.0.entry(action.fixed_host()).or_default().push(action);
    }

    /// Those that can be the same as this one.
    fn beside(&self, action: &UndoAction) -> &[&'a UndoAction] {
        self.0.get(&action.fixed_host()).map_or(&[], Vec::as_slice)
    }
}

/// Merges the undo actions of two runs: first the later run, then the earlier one. An action of both runs appears once,
/// after all actions that precede it in either list. For example, a certificate that only the earlier run replaced is
/// restored before the manifest, because restoring the manifest restarts the apiserver.
pub(super) fn merged(later: &[UndoAction], earlier: &[UndoAction]) -> Vec<UndoAction> {
    let mut actions: Vec<UndoAction> = Vec::new();
    let mut rest = earlier;
    let mut known = ByHost::of(earlier);
    for act in later {
        if !known.beside(act).contains(&act) {
            known.add(act);
            actions.push(act.clone());
        } else if let Some(at) = rest.iter().position(|a| a == act) {
            let (before, after) = rest.split_at(at + 1);
            actions.extend_from_slice(before);
            rest = after;
        }
    }
    actions.extend_from_slice(rest);
    actions
}

/// Moves etcd's directory `member` to the backups of a procedure.
pub fn move_etcd_data(member: PathBuf, backups: &Path) -> Do {
    Do::MoveToBackup { path: member, backup: backups.join("removed/etcd-member") }
}

/// Before format 4, an undo deleted etcd's data. Changes such records, so that it moves the data to `backups` instead.
pub fn keep_etcd_data(lines: &mut [Line], backups: &Path) {
    for line in lines {
        let actions = match &mut line.record {
            Record::Intent { undo, .. } => undo.as_mut_slice(),
            Record::ActionUndone { undo, .. } => std::slice::from_mut(undo),
            _ => continue,
        };
        for action in actions {
            if let UndoAction::Run { op, .. } = action
                && let Do::RemoveTree { path } = op
                && path.ends_with("member")
            {
                *op = move_etcd_data(path.clone(), backups);
            }
        }
    }
}

/// Returns the name of the undone step if `name` is that of an undo step.
pub fn undone(name: &str) -> Option<&str> {
    name.strip_prefix(PREFIX)
}

/// Creates the steps of an undo. `about` returns the facts about a kind of step.
pub fn steps(
    begun: &[Begun],
    cluster: &Arc<Cluster>,
    observed: &Arc<Observed>,
    etcd: &EtcdLook,
    about: impl Fn(&str) -> Option<&'static About>,
) -> Vec<SharedStep> {
    let undo = |begun: &Begun| -> Option<SharedStep> {
        let (kind, host) = begun.step.split_once('@').unwrap_or((begun.step.as_str(), ""));
        let about = about(kind)?;
        let host = (!host.is_empty()).then(|| HostName::new(host));
        Some(Arc::new(UndoStep {
            about,
            host,
            begun: begun.clone(),
            cluster: cluster.clone(),
            observed: observed.clone(),
            etcd: etcd.clone(),
        }))
    };
    begun.iter().filter_map(undo).collect()
}

/// Creates the undo step for a step that has just failed.
pub(super) fn of_failed(
    step: &SharedStep,
    undo: Vec<UndoAction>,
    cluster: &Arc<Cluster>,
    observed: &Arc<Observed>,
    etcd: &EtcdLook,
) -> SharedStep {
    let begun = Begun { step: step.log_name(), at: String::new(), done: false, undo };
    Arc::new(UndoStep {
        about: step.about(),
        host: step.host().cloned(),
        begun,
        cluster: cluster.clone(),
        observed: observed.clone(),
        etcd: etcd.clone(),
    })
}

struct UndoStep {
    /// Facts about the step to undo.
    about: &'static About,
    host: Option<HostName>,
    begun: Begun,
    cluster: Arc<Cluster>,
    observed: Arc<Observed>,
    etcd: EtcdLook,
}

impl UndoStep {
    /// Name and peer URL of each etcd member to remove.
    fn removed(&self) -> impl Iterator<Item = (&str, &str)> {
        self.begun.undo.iter().filter_map(|a| match a {
            UndoAction::MemberRemove { name, peer_url, .. } => Some((name.as_str(), peer_url.as_str())),
            _ => None,
        })
    }

    fn add(&self, undo: UndoAction, plan: &mut Plan) {
        if let UndoAction::Run { op, .. } = &undo {
            plan.warn_about(op);
        }
        let cluster = &self.cluster;
        if let UndoAction::MemberRemove { host, name, .. } = &undo
            && let others = cluster.etcd().target().filter(|node| node.name.as_str() != name)
            && let Some(node) = others.min_by_key(|node| node.name.as_str() != host)
        {
            plan.call_etcd(&Etcdctl::on(cluster, node, cluster.client_url(node)), undo);
        } else {
            plan.add(undo);
        }
    }

    fn removes_member(&self) -> bool {
        self.removed().next().is_some()
    }

    /// Blocks an undo that removes a member while etcd has no quorum. The member can't be removed then, and the other
    /// undo actions would make it harder to start it again.
    fn no_quorum(&self, seen: Option<&Membership>) -> Finding {
        let removed: Vec<_> = self.removed().map(|(name, _)| name).collect();
        let names = removed.join(", ");
        let left =
            seen.and_then(|s| s.members.iter().find(|m| m.status.is_ok() && !removed.contains(&m.name.as_str())));
        Finding::block(
            None,
            tr!("etcd has no quorum until etcd on {host} is running", host = names),
            trs!("a member cannot be removed without quorum, so nothing was rolled back"),
            tr!(
                "fix etcd on {host} (check its journal), then run again; if {host} is permanently lost, \
                 `banister restore` uses the data on {existing}",
                host = names,
                existing = left.map_or(trs!("an existing master"), |m| m.name.as_str())
            ),
        )
    }
}

pub(super) fn is_undo(step: &SharedStep) -> bool {
    undone(&step.log_name()).is_some()
}

/// Whether the undo of this kind of step interrupts nothing.
pub(super) fn is_harmless(about: &About) -> bool {
    about.risk == Risk::Reversible && texts::entry(about.kind).en.interrupts.is_none()
}

#[async_trait]
impl Step for UndoStep {
    fn about(&self) -> &'static About {
        self.about
    }

    fn host(&self) -> Option<&HostName> {
        self.host.as_ref()
    }

    fn log_name(&self) -> String {
        format!("{PREFIX}{}", self.begun.step)
    }

    fn title(&self) -> String {
        tr!("Undo: {title}", title = texts::title(self.about.kind, self.host()))
    }

    fn risk(&self) -> Risk {
        if self.removes_member() { Risk::Quorum } else { Risk::Disruptive }
    }

    async fn probe(&self) -> Result<Probe, ActionError> {
        let how = if self.begun.done { trs!("completed") } else { trs!("started") };
        Ok(Probe::Todo(tr!("{how} at {at}", how, at = self.begun.at)))
    }

    async fn preview(&self) -> Result<Plan, ActionError> {
        let mut plan = Plan::of(self.about);
        plan.view.risk = self.risk();
        plan.view.expected = Duration::from_secs(10);
        plan.view.undo.short = trs!("make the same change again").into();
        plan.view.undo.until = trs!("any time: run banister apply or banister renew again").into();
        plan.view.undo.cost = trs!("the step must run again").into();
        for batch in self.cluster.in_batches(self.begun.undo.iter().cloned(), UndoAction::host) {
            if batch.len() == 1 {
                plan.batch(batch, |plan, undo| self.add(undo, plan));
            } else {
                plan.add(UndoBatch::new(batch));
            }
        }
        let mut files = BTreeSet::new();
        let mut hosts = BTreeSet::new();
        for undo in &self.begun.undo {
            hosts.insert(undo.host().to_string());
            if let UndoAction::Run { op: Do::RestoreFile { path, .. }, .. }
            | UndoAction::RestoreManifest { path, .. }
            | UndoAction::RestoreProxy { path, .. } = undo
            {
                files.insert(path);
                plan.view.restored.insert((undo.host(), path.clone()));
            }
        }
        for path in files {
            plan.note(tr!("{path} is restored", path = path.display()));
        }
        if self.removes_member() {
            plan.note(trs!("a voter is removed only if the others keep quorum without it"));
        }
        let hosts = hosts.into_iter().collect::<Vec<_>>().join(", ");
        plan.view.unavailable =
            (!is_harmless(self.about)).then(|| tr!("services that this step changed on {hosts}", hosts));
        let restarts_api = |undo: &UndoAction| matches!(undo, UndoAction::Recycle { recycle } if recycle.api.is_some());
        if self.cluster.masters.keep.len() == 1 && self.begun.undo.iter().any(restarts_api) {
            plan.view.stops_api = true;
            plan.view.unavailable =
                Some(tr!("the whole API, for about 30 s; other services that this step changed on {hosts}", hosts));
        }
        let restarts_etcd = |undo: &&UndoAction| matches!(undo, UndoAction::Recycle { recycle } if recycle.has_etcd());
        let members = self.begun.undo.iter().filter(restarts_etcd).map(UndoAction::host).collect();
        plan.restarts_members(members, self.cluster.members().count());
        plan.warn_about_kubelets(&self.cluster, &self.observed);
        plan.count_workers(self.about.kind, &self.cluster);
        Ok(plan)
    }

    async fn safety_check(&self) -> Result<Vec<Finding>, ActionError> {
        // A step that replaces etcd as a whole: its undo only starts old members, and the guard judges the new one.
        if self.about.risk == Risk::Quorum && self.about.etcd == super::EtcdNeed::NotNeeded {
            return Ok(Vec::new());
        }
        let removed: Vec<_> = self.removed().map(|(_, url)| url).collect();
        let blocker = match self.etcd.look().await {
            Ok(seen) if seen.leader().is_some() && !seen.differing.is_empty() => return Ok(differing_lists(&seen)),
            Ok(seen) if seen.leader().is_some() => {
                let hosts: Vec<HostName> = self.begun.undo.iter().map(UndoAction::host).collect();
                spare(&seen, &removed, &hosts)
            }
            Ok(seen) if removed.iter().all(|url| seen.by_peer_url(url).is_none()) => None,
            // Without quorum, nothing can get worse, and a restored file may fix etcd.
            _ if removed.is_empty() => None,
            seen => Some(self.no_quorum(seen.ok().as_ref())),
        };
        Ok(blocker.into_iter().collect())
    }

    async fn verify(&self) -> Result<Vec<String>, ActionError> {
        let seen = match self.etcd.look().await {
            Ok(seen) => seen,
            // Without a member to remove, the undo does not need etcd. The guard knows whether it answered before.
            Err(_) if !self.removes_member() => return Ok(Vec::new()),
            Err(e) => return Err(ActionError::Etcd { host: HostName::new("cluster"), why: e.to_string() }),
        };
        match self.removed().find(|(_, url)| seen.by_peer_url(url).is_some()) {
            Some((name, _)) => {
                Err(ActionError::NotVerified(tr!("{name} is still an etcd member; check etcd's journal", name)))
            }
            None => Ok(vec![seen.voters().sentence()]),
        }
    }
}

/// Returns a blocker if the undo is not safe now. It removes the members with the peer URLs `removed`, and changes the
/// hosts `hosts`. An undo that affects no healthy voter is always allowed. Otherwise, while another voter is down, etcd
/// must be able to lose one more.
fn spare(seen: &Membership, removed: &[&str], hosts: &[HostName]) -> Option<Finding> {
    let is_removed = |m: &&Member| m.peer_urls.iter().any(|url| removed.contains(&url.as_str()));
    let voters = seen.members.iter().filter(|m| !m.learner);
    let (gone, left): (Vec<&Member>, Vec<&Member>) = voters.partition(is_removed);
    let changed = left.iter().filter(|m| m.host.as_ref().is_some_and(|host| hosts.contains(host)));
    if !gone.iter().chain(changed).any(|m| m.healthy()) {
        return None;
    }
    let down: Vec<_> = left.iter().filter(|m| !m.healthy()).map(|m| m.name.as_str()).collect();
    let all = left.len();
    let healthy = left.len() - down.len();
    let enough = if down.is_empty() { healthy >= quorum(all) } else { healthy > quorum(all) };
    if enough {
        return None;
    }
    let down = down.join(", ");
    Some(Finding::block(
        None,
        tr!("only {healthy} of the {all} remaining voters are healthy (unhealthy: {down})", healthy, all, down),
        trs!("if another voter fails during the rollback, etcd loses quorum"),
        tr!("fix {member} first (check its journal), then run again", member = down),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One undo action for each word.
    fn actions(names: &str) -> Vec<UndoAction> {
        let action = |name: &str| UndoAction::run(&HostName::new("h"), Do::SetHostname { name: name.into() });
        names.split_whitespace().map(action).collect()
    }

    fn intent(step: &str, undo: &str) -> Record {
        Record::Intent {
            step: step.into(),
            risk: Risk::Reversible,
            confirmed_by: "operator".into(),
            actions: Vec::new(),
            undo: actions(undo),
            changes: Vec::new(),
            pace: None,
        }
    }

    fn outcome(step: &str, error: Option<&str>) -> Record {
        Record::Outcome { step: step.into(), results: Vec::new(), error: error.map(Into::into), milliseconds: 1 }
    }

    #[test]
    fn started_steps_can_be_undone_once_and_latest_first() {
        let no = Some("host down");
        let undone = |name: &str| Record::ActionUndone { step: "a".into(), undo: actions(name).remove(0) };
        let retried = vec![
            intent("a", "old"),
            outcome("a", no),
            intent("b", "x"),
            outcome("b", None),
            intent("a", "half old"),
            intent("test", ""),
        ];
        let by_step = vec![intent("a", "old"), intent("b", "x"), outcome("undo:b", None), outcome("undo:a", no)];
        let at_once = vec![intent("a", "x"), Record::Undone { step: "a".into(), error: None }];
        // The last run undid its own actions. Those of an earlier run remain.
        let in_part = vec![intent("a", "x y z"), undone("x"), outcome("undo:a", None)];
        let in_two_parts = vec![intent("a", "x y"), undone("x"), outcome("undo:a", no), undone("y")];
        for (v, records, expected) in [
            (1, retried, vec![("a", false, "half old"), ("b", true, "x")]),
            (1, by_step, vec![("a", false, "old")]),
            (1, at_once, vec![]),
            (3, in_part, vec![("a", false, "y z")]),
            (3, in_two_parts, vec![]),
        ] {
            let lines: Vec<_> = records.into_iter().map(|record| Line { v, at: String::new(), record }).collect();
            let found: Vec<_> = begun(&lines).into_iter().map(|b| (b.step, b.done, b.undo)).collect();
            let expected: Vec<_> =
                expected.iter().map(|(s, done, undo)| ((*s).to_owned(), *done, actions(undo))).collect();
            assert_eq!(found, expected, "{lines:?}");
        }
    }

    #[test]
    fn what_two_runs_have_in_common_comes_after_all_that_either_has_before_it() {
        for (later, earlier, both) in [
            ("manifest", "certificate manifest", "certificate manifest"),
            ("a b c", "a c", "a b c"),
            ("a c", "a b c", "a b c"),
            ("new", "old", "new old"),
            ("new shared", "old shared last", "new old shared last"),
            ("b a", "a b", "a b"),
        ] {
            assert_eq!(merged(&actions(later), &actions(earlier)), actions(both), "{later} after {earlier}");
        }
    }
}

//! What each procedure decides for itself.

use std::{cmp::Reverse, sync::Arc};

use futures::future::BoxFuture;

use super::{
    Examination, Goal, Nature, Profile, Reversal, Steps, Workplace,
    history::{History, Runs},
    offer::{Offer, Situation},
};
use crate::{
    cluster::{BackupName, Cluster, HostName, Node},
    engine::{About, Mark, Phase, undo::Begun},
    inspect::{Checked, ClockUse, Code, Finding, Observed, Severity},
    steps::Ctx,
};

/// Something that banister can do to a cluster.
pub trait Procedure: Send + Sync {
    fn profile(&self) -> Profile;

    /// Lists the steps for this cluster, in the order in which they run. Finished ones are included: each step recognizes that
    /// itself. If [`Self::examine`] makes a decision, that lists them instead.
    fn steps(&self, _: &Ctx, _: &mut Steps) {}

    /// Reads what it needs beyond the preflight check, and updates the findings. Changes nothing on the hosts.
    fn examine<'a>(&'a self, _: &'a mut Checked, _: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async { Examination::default() })
    }

    /// Why it cannot run, if it has no step that could say so.
    fn refusal(&self, _: &Ctx) -> Option<Finding> {
        None
    }

    /// Why the earlier runs forbid it. It then gets none of their steps.
    fn objection(&self, _: &History, _: &Cluster) -> Option<Finding> {
        None
    }

    /// Why its `begun` steps must not be rolled back now, beyond the rules of the guard.
    fn undo_blockers<'a>(&'a self, _: &'a Ctx, _begun: &'a [Begun]) -> BoxFuture<'a, Vec<Finding>> {
        Box::pin(async { Vec::new() })
    }

    /// The procedure that must come first in this state of the cluster. `local_dir` has the backups on this machine.
    fn instead(&self, _: &Checked, _local_dir: &std::path::Path) -> Option<Goal> {
        None
    }

    /// How severe a finding of the preflight check is for it. By default, [`Self::examine`] has decided that.
    fn severity(&self, finding: &Finding) -> Severity {
        finding.severity
    }

    /// What it needs the clocks for, which decides whether a wrong one blocks it. `None` if [`Self::examine`] decides that.
    fn clock_use(&self, _: &Cluster, _: &Observed) -> Option<ClockUse> {
        Some(ClockUse::Nothing)
    }

    /// Whether its goal is a cluster that does its job, so that the [signs against that](Code::OF_FUNCTION) can block it.
    fn promises_function(&self) -> bool {
        false
    }

    /// Whether it changes hosts on probation, and so can confirm the change of an interrupted run.
    fn confirms_changes(&self) -> bool {
        false
    }

    /// Whether it can bring back a component that works on no master. Then that does not block it.
    fn ends_outage(&self, _: &Cluster, _: &Observed) -> bool {
        false
    }

    /// Whether it is possible now, for the menu and for JSON. The plan and the safety checks decide in the end.
    fn offer(&self, now: &Situation) -> Offer;

    /// The earlier runs that a run continues. They share one backup directory.
    fn continues<'h>(&self, history: &'h History, new: &BackupName) -> Option<&'h Runs> {
        history.just_stopped(new)
    }

    /// The masters that it works on, from those that the preflight check has found.
    fn cluster(&self, checked: &Cluster) -> Cluster {
        checked.as_it_is()
    }

    /// Name of the backup directory, if a run that begins `now` continues no other.
    fn backup_name(&self, cluster: &Cluster, now: jiff::Timestamp) -> BackupName {
        let hosts = cluster.new_hosts().map(|node| node.name.clone()).collect();
        BackupName { at: now, procedure: self.profile().id.into(), hosts }
    }

    /// The hosts that get the cluster lock, sorted by address. More than half of them must answer.
    fn lock_hosts(&self, cx: &Ctx) -> Vec<HostName> {
        cx.cluster.by_address().map(|node| node.name.clone()).collect()
    }

    /// The mark that tells other machines whether it is complete, if it needs one.
    fn mark(&self, _: &Ctx, _earlier: &[Begun]) -> Option<Mark> {
        None
    }

    /// The phase under which an undo lists one of its steps. `usual` is the one that the catalog gives to that kind.
    fn phase_in_undo(&self, usual: Phase) -> Phase {
        usual
    }

    /// Lines of the menu that edit the cluster file, and then plan this procedure.
    fn edits(&self, _: &Situation) -> Vec<Offer> {
        Vec::new()
    }

    /// Title of a plan that `changes` these hosts.
    fn headline(&self, _: &Cluster, _changes: &dyn Fn(&Node) -> bool) -> String {
        self.profile().title.into()
    }

    /// The steps whose verification states the result of a whole run.
    fn result_steps(&self) -> &'static [About] {
        &[]
    }

    /// What a successful run does not prove.
    fn not_tested(&self) -> Vec<String> {
        vec![tr!("the applications, and the clients outside the cluster")]
    }

    /// How its changes are reversed, or why they are not, if `banister undo` always refuses them.
    fn reversal(&self, _: &Cluster) -> Option<Reversal> {
        None
    }

    /// What the operator must do after a successful run that has `changed` these hosts.
    fn afterwards(&self, _: &Cluster, _changed: &dyn Fn(&Node) -> bool) -> Vec<String> {
        Vec::new()
    }
}

impl dyn Procedure + '_ {
    pub fn id(&self) -> &'static str {
        self.profile().id
    }

    pub fn title(&self) -> &'static str {
        self.profile().title
    }

    pub fn is_routine(&self) -> bool {
        self.profile().nature == Nature::Routine
    }

    pub fn is_undo(&self) -> bool {
        self.profile().nature == Nature::Undo
    }

    /// [`Procedure::severity`] in this state of the cluster.
    pub fn severity_in(&self, finding: &Finding, cluster: &Cluster, observed: &Observed) -> Severity {
        if finding.code.is_of_backup() {
            return Severity::Info;
        }
        if finding.is_about_no_connection() {
            return Severity::Block;
        }
        // The timer would restore files and restart components in the middle of another change.
        if finding.code == Code::SettingUnconfirmed {
            let is_safe = self.profile().nature != Nature::Change || self.confirms_changes();
            return if is_safe { Severity::Warn } else { Severity::Block };
        }
        // Any change or backup would reach only one side. An undo can bring back the members that a restore has stopped.
        if finding.code == Code::EtcdSplit && !self.is_undo() {
            return finding.severity;
        }
        if Code::OF_FUNCTION.contains(&finding.code) && !self.promises_function() {
            return finding.severity.min(Severity::Warn);
        }
        if Code::CLOCKS.contains(&finding.code) {
            let clock_use = self.clock_use(cluster, observed);
            return clock_use.map_or(finding.severity, |needs| needs.severity(finding, cluster, observed));
        }
        let is_outage =
            |f: &Finding| Code::OUTAGES.contains(&f.code) && !matches!(f.code, Code::EtcdPodDown | Code::EtcdUnitDown);
        let only_outages = finding.with_causes().all(|f| f.severity < Severity::Block || is_outage(f));
        let severity = self.severity(finding);
        if only_outages && self.ends_outage(cluster, observed) { severity.min(Severity::Warn) } else { severity }
    }

    /// Gives each finding the severity that it has for this procedure. The worst come first.
    pub fn judge(&self, mut checked: Checked) -> Checked {
        let Checked { cluster, observed, .. } = &checked;
        let severities: Vec<_> = observed.findings.iter().map(|f| self.severity_in(f, cluster, observed)).collect();
        let findings = &mut Arc::make_mut(&mut checked.observed).findings;
        for (finding, severity) in findings.iter_mut().zip(severities) {
            finding.severity = severity;
        }
        findings.retain(|finding| !finding.code.is_of_backup());
        findings.sort_by_key(|finding| Reverse(finding.severity));
        checked
    }
}

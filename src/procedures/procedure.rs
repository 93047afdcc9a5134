//! What each procedure decides for itself.

use std::{cmp::Reverse, sync::Arc};

use futures::future::BoxFuture;

use super::{
    Goal, KindsOfPhase, Workplace,
    history::{History, Runs},
    offer::{Offer, Situation},
};
use crate::{
    cluster::{BackupName, Cluster, HostName, Node},
    engine::{Mark, Phase, PhasedStep, SharedStep, undo::Begun},
    inspect::{Checked, Code, Finding, Observed, Severity},
    steps::Ctx,
};

/// Of several recommended lines of the menu, the cursor starts on the most urgent one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Urgency {
    /// Nothing is broken.
    Precaution,
    #[default]
    Usual,
    /// etcd refuses writes, or soon will.
    Emergency,
}

/// Something that banister can do to a cluster.
pub trait Procedure: Send + Sync {
    /// Its name in backup directories and in JSON.
    fn id(&self) -> &'static str;

    /// Its name on the screens.
    fn title(&self) -> &'static str;

    /// Its phases, each with its kinds of steps. A kind stays here as long as a stored run log can name it.
    fn phases(&self) -> &'static [KindsOfPhase];

    /// The steps for this cluster, in the order in which they run. Finished ones are included: each step recognizes that
    /// itself. `earlier` are the steps of the runs that this one continues.
    fn steps(&self, cx: &Arc<Ctx>, earlier: &[Begun]) -> Vec<SharedStep>;

    /// Reads what it needs beyond the preflight check. Changes nothing.
    fn examine<'a>(&'a self, checked: Checked, _: &'a Workplace) -> BoxFuture<'a, Checked> {
        Box::pin(async { checked })
    }

    /// Why it cannot run, if it has no step that could say so.
    fn refusal(&self, _: &Ctx) -> Option<Finding> {
        None
    }

    /// The procedure that must come first in this state of the cluster. `local_dir` has the backups on this machine.
    fn instead(&self, _: &Checked, _local_dir: &std::path::Path) -> Option<Goal> {
        None
    }

    /// The procedure that follows a successful run, after a new preflight check.
    fn then(&self, _: &Ctx) -> Option<Goal> {
        None
    }

    /// How severe a finding of the preflight check is for it.
    fn severity(&self, finding: &Finding) -> Severity;

    /// Whether it can bring back a component that works on no master. Then that does not block it.
    fn ends_outage(&self, _: &Cluster, _: &Observed) -> bool {
        false
    }

    /// Whether it is possible now, for the menu and for JSON. The plan and the safety checks decide in the end.
    fn offer(&self, now: &Situation) -> Offer;

    /// If not, the menu has it only while it is recommended, after the other lines.
    fn is_always_listed(&self) -> bool {
        true
    }

    /// If not, it is a part of another procedure, and no action in JSON.
    fn has_command(&self) -> bool {
        true
    }

    fn urgency(&self) -> Urgency {
        Urgency::Usual
    }

    /// The earlier runs that a run continues. They share one backup directory.
    fn continues<'h>(&self, history: &'h History, new: &BackupName) -> Option<&'h Runs>;

    /// The masters that it works on, from those that the preflight check has found.
    fn cluster(&self, checked: &Cluster) -> Cluster {
        checked.resuming()
    }

    /// Name of the backup directory, if a run that begins `now` continues no other.
    fn backup_name(&self, cluster: &Cluster, now: jiff::Timestamp) -> BackupName {
        let hosts = cluster.new_hosts().map(|node| node.name.clone()).collect();
        BackupName { at: now, procedure: self.id().into(), hosts }
    }

    /// The hosts that get the cluster lock, sorted by address. More than half of them must answer.
    fn lock_hosts(&self, cx: &Ctx) -> Vec<HostName> {
        cx.cluster.by_address().map(|node| node.name.clone()).collect()
    }

    /// The hosts that do not answer, and that the operator must have powered off.
    fn must_be_off(&self, _: &Checked) -> Vec<HostName> {
        Vec::new()
    }

    /// The mark that tells other machines whether it is complete, if it needs one.
    fn mark(&self, _: &Ctx, _earlier: &[Begun]) -> Option<Mark> {
        None
    }

    /// Phase of one of its steps. `None` if [`Self::phases`] lacks the kind.
    fn phase_of(&self, _: &Ctx, kind: &str) -> Option<Phase> {
        KindsOfPhase::find(self.phases(), kind)
    }

    /// Changes the titles of phases that depend on the place of a step in this run.
    fn retitle_phases(&self, _: &Ctx, _: &mut [PhasedStep]) {}

    /// Whether it runs every day and changes nothing. Then `undo` and `report` do not see its run logs.
    fn is_routine(&self) -> bool {
        false
    }

    /// Whether its steps reverse those of other runs.
    fn is_undo(&self) -> bool {
        false
    }

    /// Lines of the menu that edit the cluster file, and then plan this procedure.
    fn edits(&self, _: &Situation) -> Vec<Offer> {
        Vec::new()
    }

    /// Whether it is the fix of a finding. Then its plan page shows no other.
    fn fixes(&self, _: &Finding) -> bool {
        false
    }

    /// Title of a plan that `changes` these hosts.
    fn headline(&self, _: &Cluster, _changes: &dyn Fn(&Node) -> bool) -> String {
        self.title().into()
    }

    /// What the operator must do after a successful run that has `changed` these hosts.
    fn afterwards(&self, _: &Cluster, _changed: &dyn Fn(&Node) -> bool) -> Vec<String> {
        Vec::new()
    }
}

impl dyn Procedure + '_ {
    /// [`Procedure::severity`] in this state of the cluster.
    pub fn severity_in(&self, finding: &Finding, cluster: &Cluster, observed: &Observed) -> Severity {
        if finding.code.is_of_backup() {
            return Severity::Info;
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

//! Rolls back a change from its run logs.

use futures::future::BoxFuture;

use super::{
    Examination, Goal, Masters, Nature, Procedure, Profile, Steps, Workplace, catalog,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict},
};
use crate::{
    change::rebuild,
    cluster::{BackupName, Cluster, HostName, Node},
    engine::{
        About, CompleteAfter, Mark, PhasedStep, StepId,
        undo::{self, Begun},
    },
    guard::{Cas, Mandate},
    inspect::{Checked, Code, Finding, Severity, restore::LastRestore},
    remote::Reader,
    steps::{Ctx, copy, etcd, kubeadm},
};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Rollback {
    /// Rolls back the latest change.
    #[default]
    Undo,
    /// Rolls back the change with this name, and leaves the later ones, which have no rollback.
    UndoEarlier(String),
}

impl Rollback {
    fn named(&self) -> Option<&str> {
        if let Self::UndoEarlier(name) = self { Some(name) } else { None }
    }
}

impl Procedure for Rollback {
    fn profile(&self) -> Profile {
        Profile { nature: Nature::Undo, ..Profile::new("undo", trs!("Undo the last change")) }
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            let cas = rebuild::for_undo(checked, &Reader::new(workplace.remote.clone())).await;
            Examination { mandate: Mandate { cas: Cas::Also(cas), ..Mandate::default() }, ..Examination::default() }
        })
    }

    /// An undo goes through the phases of the original procedure backward.
    fn steps(&self, cx: &Ctx, steps: &mut Steps) {
        let original = Goal::of_backup(&cx.backup_name);
        let begun = through_current_master(cx, steps.earlier.clone());
        for step in undo::steps(&begun, &cx.cluster, &cx.observed, &cx.etcd, catalog::about) {
            if let Some(usual) = catalog::undo_phase(step.about().kind) {
                steps.list.push(PhasedStep { phase: original.phase_in_undo(usual), step });
            }
        }
    }

    /// No finding blocks an undo, because that can fix the cluster. Without all run logs, it may choose an earlier change.
    fn severity(&self, finding: &Finding) -> Severity {
        if finding.code == Code::RunHistoryUnreadable { Severity::Warn } else { finding.severity.min(Severity::Warn) }
    }

    fn refusal(&self, cx: &Ctx) -> Option<Finding> {
        cx.observed.last_restore.as_ref().filter(|last| last.has_api && last.name.to_string() == cx.backup_name)?;
        Some(Finding::block(
            None,
            trs!("the API has started on the restored data, so a rollback would lose its writes"),
            "",
            LastRestore::instead_of_undo(&cx.cluster, &cx.observed),
        ))
    }

    fn cluster(&self, checked: &Cluster) -> Cluster {
        checked.resuming()
    }

    fn offer(&self, now: &Situation) -> Offer {
        let verdict = now.stopped(self).unwrap_or_else(|| match now.history.undoable {
            0 => Verdict::No(now.history.objection.clone().unwrap_or_else(|| tr!("nothing to roll back"))),
            steps => Verdict::Possible { note: tr!("{n} step" | "{n} steps" % steps), next: Next::plan(Self::Undo) },
        });
        Offer { title: self.profile().title, verdict }
    }

    fn continues<'h>(&self, history: &'h History, _: &BackupName) -> Option<&'h Runs> {
        history.for_undo().runs(self.named())
    }

    fn objection(&self, history: &History, cluster: &Cluster) -> Option<Finding> {
        history.for_undo().objection(self.named(), cluster)
    }

    /// Without run logs, an undo has no steps and creates no directory.
    fn backup_name(&self, cluster: &Cluster, now: jiff::Timestamp) -> BackupName {
        Masters.backup_name(cluster, now)
    }

    /// An undo must work when the masters that it removes are down.
    fn lock_hosts(&self, cx: &Ctx) -> Vec<HostName> {
        // A restore has had no majority either.
        if matches!(Goal::of_backup(&cx.backup_name), Goal::Restore(_)) {
            let mut reached: Vec<_> =
                cx.cluster.masters.target().filter(|node| cx.observed.host(&node.name).is_some()).collect();
            reached.sort_by_key(|node| node.address);
            return reached.into_iter().map(|node| node.name.clone()).collect();
        }
        let added = added_masters(cx);
        cx.cluster.by_address().map(|node| node.name.clone()).filter(|name| !added.contains(name)).collect()
    }

    /// After a whole undo, the next run must not continue with the added masters. After half of one, it must.
    fn mark(&self, cx: &Ctx, earlier: &[Begun]) -> Option<Mark> {
        let added = added_masters(cx);
        if added.is_empty() {
            return None;
        }
        if cx.cluster.masters.target().any(|node| added.contains(&node.name) && stays_partly_added(cx, node, earlier)) {
            return Some(super::masters::mark(cx, CompleteAfter::EarlierUndo));
        }
        let actions = earlier.iter().map(|step| step.undo.len()).sum();
        Some(super::masters::mark(cx, CompleteAfter::UndoActions(actions)))
    }

    /// A removal asks the operator to take the master out of the load balancer, which banister cannot reverse.
    fn afterwards(&self, cluster: &Cluster, changed: &dyn Fn(&Node) -> bool) -> Vec<String> {
        let reminder = |node: &Node| {
            tr!("If you took {host} out of a load balancer or DNS name for its removal, add it back.", host = node.name)
        };
        cluster.masters.remove.iter().filter(|node| changed(node)).map(reminder).collect()
    }
}

/// The masters that the runs to undo have added.
pub(super) fn added_masters(cx: &Ctx) -> Vec<HostName> {
    BackupName::of_cluster(&cx.backup_name, &cx.cluster).map(|name| name.hosts).unwrap_or_default()
}

/// Whether an undo leaves a master partly added, because a different machine began the addition.
fn stays_partly_added(cx: &Ctx, master: &Node, earlier: &[Begun]) -> bool {
    // The steps after which a host counts as a master.
    let decisive: &[About] = if cx.cluster.has_etcd(master) {
        &[etcd::join::ABOUT, kubeadm::member::ABOUT]
    } else {
        &[kubeadm::files::ABOUT, copy::addresses::ABOUT]
    };
    let is_undone = |about: &About| {
        let id = StepId { kind: about.kind, host: Some(master.name.clone()) }.to_string();
        earlier.iter().any(|begun| begun.step == id)
    };
    cx.observed.is_part(&cx.cluster, master) && !decisive.iter().any(is_undone)
}

/// Makes an undo use a master that answers, where the one in its run log has died or left since.
fn through_current_master(cx: &Ctx, mut begun: Vec<Begun>) -> Vec<Begun> {
    let added = added_masters(cx);
    let Some(current) = cx.answering().find(|master| !added.contains(&master.name)) else { return begun };
    for action in begun.iter_mut().flat_map(|step| &mut step.undo) {
        if cx.answering().all(|master| master.name != action.host()) {
            *action = action.clone().through(&cx.api_at(current));
        }
    }
    begun
}

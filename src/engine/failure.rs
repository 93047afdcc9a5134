//! Describes a failed step to the operator, and collects the failures of an undo.

use std::collections::BTreeSet;

use super::{confirm::Failure, plan::UndoCard, step::SharedStep, texts};
use crate::{
    actions::{Action, ActionError, UndoAction},
    cluster::{Cluster, HostName},
    remote::RemoteError,
};

/// Returns the host where a command may still be running.
pub(super) fn unsure(error: &ActionError) -> Option<HostName> {
    match error {
        ActionError::Remote(e) if e.outcome_unknown() || matches!(e, RemoteError::Busy { .. }) => {
            Some(e.host().clone())
        }
        _ => None,
    }
}

/// Describes a failed step. `against` is the reason why the step can't be undone now.
pub(super) fn failure(
    step: &SharedStep,
    doing: String,
    error: &ActionError,
    begun: bool,
    undo: &[UndoAction],
    against: Option<&str>,
    output: Vec<String>,
) -> Failure {
    let mut left = if !begun {
        trs!("This step changed nothing.").to_owned()
    } else if unsure(error).is_some() {
        trs!("This step stopped halfway, and its last result is unknown. A retry checks the hosts first.").to_owned()
    } else {
        trs!("This step stopped halfway. A retry checks the hosts first, then continues.").to_owned()
    };
    if let Some(why) = against {
        left = format!("{left} {}", tr!("It cannot be rolled back now: {why}", why));
    } else if let Some(advice) = texts::text(step.about().kind).after_failure.as_ref().filter(|_| !undo.is_empty()) {
        left = format!("{left} {advice}");
    } else if begun && undo.is_empty() && !super::undo::is_undo(step) {
        left = format!("{left} {}", trs!("The actions that have run so far have no rollback."));
    }
    Failure {
        step: step.id(),
        doing,
        error: error.to_string(),
        left,
        output,
        undo: (begun && !undo.is_empty() && against.is_none()).then(|| UndoCard {
            actions: undo.iter().map(UndoAction::shown).collect(),
            short: texts::text(step.about().kind).undo.short.clone(),
            until: trs!("now, or later with banister undo").into(),
            cost: String::new(),
        }),
        refused: match error {
            ActionError::Blocked(findings) => findings.clone(),
            _ => Vec::new(),
        },
        skippable: step.skippable(),
    }
}

/// Failures of an undo. After a failure, the undo skips the other actions on that host, but continues on other hosts.
/// It stops everywhere if the cluster lock is lost, if the guard refuses, or if an etcd member can't be removed: quorum may still need that
/// member, and the remaining actions could stop it.
#[derive(Default)]
pub(super) struct Stuck {
    hosts: BTreeSet<HostName>,
    everywhere: bool,
    /// A worker has answered, and failed. The same undo could break all others.
    on_workers: bool,
    failed: Option<(String, ActionError)>,
    pub(super) left: Vec<String>,
}

impl Stuck {
    pub(super) fn stops(&self, act: &dyn Action, cluster: &Cluster) -> bool {
        let is_stuck = |host: HostName| self.hosts.contains(&host) || (self.on_workers && cluster.is_worker(&host));
        self.everywhere || act.undoes().into_iter().map(UndoAction::host).any(is_stuck)
    }

    pub(super) fn failed(&mut self, act: &dyn Action, cluster: &Cluster, doing: String, error: ActionError) {
        self.everywhere = act.changes_membership() || error.forbids_changes();
        let done = act.undone_before_failure();
        for host in act.undoes().into_iter().filter(|undo| !done.contains(undo)).map(UndoAction::host) {
            self.on_workers |= cluster.is_worker(&host) && !error.is_silence();
            self.hosts.insert(host);
        }
        if self.failed.is_some() {
            self.left.push(format!("{doing} ({error})"));
        } else {
            self.failed = Some((doing, error));
        }
    }

    pub(super) fn error(self) -> Option<(String, ActionError)> {
        let (doing, error) = self.failed?;
        if self.left.is_empty() || error.forbids_changes() {
            return Some((doing, error));
        }
        let why = tr!("{error}; not rolled back: {left}", error, left = self.left.join(", "));
        Some((doing, ActionError::NotVerified(why)))
    }
}

//! Tells the runs on the live cluster from those on another one with the same name.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc, time::Duration};

use futures::future::join_all;

use super::{
    choice::Choice,
    outdated,
    runs::{Runs, latest_in, read_runs},
};
use crate::{
    cluster::{BackupName, Cluster},
    engine::About,
    guard::Identity,
    procedures::RunLogs,
    remote::Reader,
    steps::backup::outdated::Outdated,
};

/// The runs under the name of a cluster, sorted by the live cluster: two clusters can have the same name.
pub struct History {
    cluster: Arc<Cluster>,
    own: Vec<Runs>,
    foreign: Vec<ForeignRuns>,
}

/// Runs on another cluster.
pub(in crate::procedures) struct ForeignRuns {
    pub runs: Runs,
    /// How that cluster differs.
    pub why: String,
}

impl History {
    pub(in crate::procedures) async fn read(
        run_logs: &dyn RunLogs,
        cluster: &Arc<Cluster>,
        now: &Identity,
        remote: &Reader,
    ) -> Result<Self, String> {
        let all = read_runs(run_logs, cluster)?;
        let mut backups = BTreeSet::new();
        if all.iter().any(|runs| runs.identity.is_none() && runs.has_changes()) {
            let reads = cluster.masters.target().map(|master| remote.on(&master.name).names(&cluster.backup_dir));
            backups.extend(join_all(reads).await.into_iter().flatten().flatten());
        }
        let mut history = Self { cluster: cluster.clone(), own: Vec::new(), foreign: Vec::new() };
        for runs in all {
            match runs.difference(now, &backups) {
                None => history.own.push(runs),
                Some(why) => history.foreign.push(ForeignRuns { runs, why }),
            }
        }
        Ok(history)
    }

    pub(in crate::procedures) fn for_undo(&self) -> Choice<'_> {
        Choice::among(&self.own)
    }

    /// The run logs of the latest changes, which all masters should have.
    pub(in crate::procedures) fn recent_logs(&self) -> Vec<PathBuf> {
        const RECENT: usize = 20;
        let changes = self.own.iter().filter(|runs| runs.has_approval).rev().take(RECENT);
        let mut logs: Vec<_> = changes.flat_map(|runs| &runs.logs).map(|log| log.name.clone()).collect();
        logs.sort();
        logs
    }

    /// Whether anyone else has changed the cluster. The latest change may then not be the one that `operator` expects.
    pub(in crate::procedures) fn has_others_than(&self, operator: &str) -> bool {
        self.own.iter().flat_map(Runs::working_logs).any(|log| log.operator != operator)
    }

    pub(in crate::procedures) fn is_interrupted(&self) -> bool {
        super::summary::last_unfinished(&self.own).is_some()
    }

    fn latest(&self) -> Option<&Runs> {
        latest_in(&self.own).map(|at| &self.own[at])
    }

    /// The latest runs, if they have begun the same work as `new` and have not reached the `last` step.
    pub(in crate::procedures) fn unfinished(&self, new: &BackupName, last: &About) -> Option<&Runs> {
        self.latest().filter(|runs| runs.is_unfinished(new, last, &self.cluster))
    }

    /// The last runs, with or without steps to undo, if they have recently begun the same work as `new` and have ended early.
    pub(in crate::procedures) fn just_stopped(&self, new: &BackupName) -> Option<&Runs> {
        let runs = self.own.last()?;
        let name = BackupName::parse(&runs.backup_name)?;
        (name.has_same_work(new) && name.is_recent(new.at) && !runs.is_complete).then_some(runs)
    }

    /// The runs that the operator wants to undo if this cluster was never changed from here.
    pub(in crate::procedures) fn mistaken(&self) -> Option<&ForeignRuns> {
        if self.own.iter().any(|runs| runs.has_approval) {
            return None;
        }
        self.foreign.iter().rfind(|foreign| foreign.runs.undoable > 0)
    }

    /// Names have a resolution of one second. A run with the name of a completed one would take over its steps and its
    /// rollback copies, so it gets the next second that is free.
    pub(in crate::procedures) fn unused(&self, mut name: BackupName) -> BackupName {
        while self.with_backup(&name.to_string()).is_some_and(|runs| runs.is_complete) {
            name.at += Duration::from_secs(1);
        }
        name
    }

    /// The changes whose copies can be deleted after a run with this backup directory.
    pub(in crate::procedures) fn outdated(&self, current: &str) -> Vec<Outdated> {
        outdated::find(self.own.iter().filter(|runs| runs.backup_name != current), outdated::KEPT - 1)
    }

    /// Whether a later run can have deleted the rollback copies in this backup directory.
    pub(in crate::procedures) fn is_pruned(&self, name: &str) -> bool {
        outdated::find(self.own.iter(), outdated::KEPT)
            .iter()
            .any(|one| !one.can_roll_back && one.name.to_string() == name)
    }

    pub(in crate::procedures) fn with_backup(&self, name: &str) -> Option<&Runs> {
        self.own.iter().find(|runs| runs.backup_name == name)
    }
}

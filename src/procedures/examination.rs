//! What a procedure finds out beyond the preflight check.

use std::sync::Arc;

use super::{Goal, Steps};
use crate::{
    cluster::{BackupName, HostName, Node},
    engine::{Forecast, LaterStage, questions::sketch},
    guard::Mandate,
    inspect::{Checked, Finding},
    steps::{Ctx, NodeIndex, canary::Canary},
};

/// The result of [`Procedure::examine`](super::Procedure::examine). The default is that of a procedure that needs only the
/// preflight check.
#[derive(Clone, Default)]
pub struct Examination {
    /// See [`Prepared::title`](super::Prepared::title).
    pub(super) title: Option<String>,
    pub(super) mandate: Mandate,
    pub(super) decision: Option<Arc<dyn Decision>>,
    /// The name of the backup directory, if the hosts determine it.
    pub(super) backup_name: Option<BackupName>,
    /// The problems that no stage solves, and that the command will end with.
    pub(super) unsolved: Vec<Finding>,
    /// The unreachable hosts that the operator must have powered off.
    pub must_be_off: Vec<HostName>,
    /// The procedure that follows a successful run, after a new preflight check.
    pub(super) then: Option<Goal>,
    /// All stages that are expected to follow, if the procedure knows more about them than the title of `then`.
    pub(super) later: Vec<Later>,
    /// See [`Forecast::pause`].
    pub(super) pause: Option<String>,
    /// Whether the delegate prepares a restore. Like the restore, it then cannot require a majority for the cluster lock.
    pub(super) precedes_restore: bool,
    /// The summary of a last round, which only verifies what earlier rounds have changed.
    pub(super) conclusion: Option<String>,
    /// The procedure that runs on behalf of the examined one, with its own run log and undo.
    pub(super) delegate: Option<Goal>,
}

/// A stage that is expected to follow.
#[derive(Clone)]
pub(super) struct Later {
    pub title: String,
    /// A stand-in that lists the same steps as the real decision will. Those steps never run.
    pub stand_in: Option<Arc<dyn Decision>>,
}

impl Later {
    pub fn titled(title: impl Into<String>) -> Self {
        Self { title: title.into(), stand_in: None }
    }
}

/// A stand-in for a procedure that lists its steps from the preflight check alone.
pub(super) struct FromCheck {
    pub goal: Goal,
    pub checked: Checked,
}

impl Decision for FromCheck {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        let cluster = Arc::new(self.goal.cluster(&self.checked.cluster));
        let observed = self.checked.observed.clone();
        let own = Ctx { cluster, node_index: NodeIndex::of(&observed).into(), observed, ..cx.clone() };
        steps.within(own, |cx, steps| self.goal.steps(cx, steps));
    }
}

impl Examination {
    pub(super) fn later_stages(&self) -> Vec<Later> {
        if !self.later.is_empty() {
            return self.later.clone();
        }
        let goals = std::iter::successors(self.then.as_ref(), |goal| match goal {
            Goal::Refresh(refresh) => refresh.then.as_deref(),
            _ => None,
        });
        goals.map(|goal| Later::titled(goal.title())).collect()
    }

    pub(super) fn forecast(&self, cx: &Arc<Ctx>, ends_with_canary: bool) -> Forecast {
        let later = self.later_stages();
        let count = later.len();
        let stage = |(at, Later { title, stand_in })| {
            let mut steps = Steps::new(cx, Vec::new());
            if let Some(decision) = stand_in {
                decision.steps(cx, &mut steps);
                if ends_with_canary && at + 1 == count {
                    steps.on_cluster(Canary::after_changes(None));
                }
            }
            LaterStage { title, steps: sketch(&steps.list) }
        };
        Forecast { stages: later.into_iter().enumerate().map(stage).collect(), pause: self.pause.clone() }
    }
}

/// A procedure's own type for what it has decided, from which its steps follow.
pub(super) trait Decision: Send + Sync {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps);

    /// The master that serves the API, if the cluster of this run consists of etcd hosts.
    fn api_master(&self) -> Option<&Node> {
        None
    }
}

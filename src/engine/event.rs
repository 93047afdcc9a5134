//! Events that the engine sends to the screen and the plain log.

use std::{sync::Arc, time::Duration};

use super::{
    confirm::{ConfirmRequest, Failure},
    plan::PlanView,
    step::{Phase, Risk, Step, StepId},
};
use crate::{actions::ActionProgress, inspect::Finding};

/// Step as shown in the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StepInfo {
    pub id: StepId,
    pub phase: Phase,
    pub title: String,
    /// Highest possible risk.
    pub risk: Risk,
}

impl StepInfo {
    pub fn of(step: &dyn Step) -> Self {
        Self { id: step.id(), phase: step.about().phase, title: step.title(), risk: step.risk() }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StepState {
    Waiting,
    Probing,
    /// Was done before this run. Holds the observed state.
    AlreadyDone(String),
    /// Waits for the operator's answer.
    Asking,
    Running,
    Verifying,
    /// Done by this run.
    Done(Duration),
    Failed(String),
    Undone,
    /// Failed, and the operator skipped it.
    Skipped,
}

/// Result of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Done,
    Failed,
    /// Stopped early: the operator declined, or `--auto-approve` did not cover a step.
    Stopped,
    /// Blocked by a preflight check, a safety check or the cluster lock of another run.
    Refused,
}

impl Outcome {
    /// Exit code of the process.
    pub const fn code(self) -> u8 {
        match self {
            Self::Done => 0,
            Self::Failed => 1,
            Self::Stopped => 3,
            Self::Refused => 4,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    Steps(Vec<StepInfo>),
    State(StepId, StepState),
    Preview(StepId, Arc<PlanView>),
    Asking(ConfirmRequest),
    /// The text is the source of the approval, see [`Confirmed::by`](super::Confirmed::by).
    Confirmed(StepId, String),
    /// The number is an index into [`PlanView::actions`].
    ActionStarted(StepId, usize),
    ActionProgress(StepId, usize, ActionProgress),
    ActionDone(StepId, usize, Duration),
    /// Results of the verification.
    Verified(StepId, Vec<String>),
    /// A step failed or was blocked.
    Failed(Failure),
    Note(String),
    /// Blockers of a safety check.
    Refused(Vec<Finding>),
    Finished(Outcome, String),
}

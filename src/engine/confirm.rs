//! Questions to the operator, and the answers. The engine changes the cluster only with a [`Confirmed`], which only an
//! answer of the operator or a flag can create.

use std::sync::Arc;

use async_trait::async_trait;

use super::{
    approval::Second,
    pace::Pace,
    plan::{PlanView, UndoCard},
    questions::{Planned, Style},
    step::{Risk, StepId},
};
use crate::{inspect::Finding, remote::script::lock::Lock};

/// Permission to run one step once. It is not `Clone`, and only this module can create it.
#[derive(Debug)]
pub struct Confirmed {
    step: StepId,
    by: String,
    second: Option<String>,
}

impl Confirmed {
    fn new(step: &StepId, by: &str) -> Self {
        Self { step: step.clone(), by: by.into(), second: None }
    }

    /// Approves a step if its risk is not higher than `approved`, the risk that `--auto-approve` covers.
    pub fn by_flag(approved: Risk, step: &StepId, risk: Risk) -> Option<Self> {
        (risk <= approved).then(|| Self::new(step, "--auto-approve"))
    }

    /// Approves a step at the screen. `typed` must match [`ConfirmRequest::type_this`], if that is set.
    pub fn by_operator(request: &ConfirmRequest, typed: &str) -> Option<Self> {
        let right = request.type_this.as_ref().is_none_or(|word| typed == word);
        right.then(|| Self::new(&request.step, "operator"))
    }

    /// Approves the undo of a failed step, which the operator chose after seeing its actions.
    pub(super) fn to_undo(step: &StepId) -> Self {
        Self::new(step, "undo")
    }

    pub(super) fn read_only(step: &StepId, risk: Risk) -> Option<Self> {
        (risk == Risk::ReadOnly).then(|| Self::new(step, "read-only"))
    }

    /// Approvals of the later steps that this answer covers, each with the plan that was shown. `number` is that of its step.
    pub(super) fn of_later(&self, request: ConfirmRequest, number: usize) -> Vec<(Self, Arc<PlanView>)> {
        let by = tr!("{by} with y at step {number}", by = self.by, number);
        request.with.into_iter().map(|Planned { step, plan }| (Self::new(&step, &by), plan)).collect()
    }

    /// Adds the approval of a second person. Ignores an approval for another step.
    #[must_use]
    pub fn with_second(mut self, second: &Second) -> Self {
        if *second.step() == self.step {
            self.second = Some(second.name().to_owned());
        }
        self
    }

    /// Name of the second person, if there was one.
    pub fn second(&self) -> Option<&str> {
        self.second.as_deref()
    }

    /// Everyone who approved, for the run log.
    pub fn by_all(&self) -> String {
        match &self.second {
            Some(second) => tr!("{by} and {second} (two-person approval)", by = self.by, second),
            None => self.by.clone(),
        }
    }

    pub fn step(&self) -> &StepId {
        &self.step
    }

    /// Source of the approval, such as `operator`, `--auto-approve` or `undo`.
    pub fn by(&self) -> &str {
        &self.by
    }
}

/// Question to the operator before a step runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfirmRequest {
    pub step: StepId,
    pub title: String,
    pub risk: Risk,
    /// Word to type for a quorum change, or for a step whose plan has one.
    pub type_this: Option<String>,
    pub plan: Arc<PlanView>,
    /// Later steps that each approval covers. Their risk can be higher than `risk`, but none changes quorum.
    pub with: Vec<Planned>,
    /// The pace that has chosen those steps.
    pub pace: Pace,
    /// Whether the step was approved with another plan.
    pub changed: bool,
}

/// Failed step, as shown to the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub step: StepId,
    /// Action or check that failed, as text.
    pub doing: String,
    /// Error message with the fix.
    pub error: String,
    /// State after the failure, as text.
    pub left: String,
    /// Last lines of output.
    pub output: Vec<String>,
    /// `None` if there is nothing to undo, or if undo is not possible now.
    pub undo: Option<UndoCard>,
    /// Blockers, if a safety check stopped the step.
    pub refused: Vec<Finding>,
    /// Whether later steps also work without this one.
    pub skippable: bool,
}

/// Answer to a [`Failure`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Choice {
    /// Check the cluster again and continue from its current state.
    Retry,
    /// Undo this step, then stop.
    Undo,
    /// Leave the step as it is and continue with the next one. Only allowed if the step is skippable.
    Skip,
    /// Leave the step as it is and stop.
    Stop,
}

/// Person at the screen, or the flags of a `--no-tui` run.
#[async_trait]
pub trait Operator: Send + Sync {
    /// Asks if a step may run. `None` stops the run before this step.
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed>;

    fn style(&self) -> Style {
        Style::Flags
    }

    /// Whether the operator has paused or changed the pace since the last call. That withdraws the approvals of all steps
    /// that have not started, and a prompt that was closed for it is asked again.
    fn take_pause(&self) -> bool {
        false
    }

    /// Whether quorum changes need the approval of a second person.
    fn two_person_approval(&self) -> bool {
        false
    }

    /// Asks how to continue after a failure.
    async fn failed(&self, failure: Failure) -> Choice;

    /// Asks whether to take over the expired cluster lock of another run. Approve this only if that run has certainly
    /// ended.
    async fn take_over(&self, lock: Lock) -> bool;
}

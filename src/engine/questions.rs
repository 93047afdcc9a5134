//! Which steps share a question. They are planned in advance, and an approval holds only for the plans that were shown.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use tokio::time::timeout;

use super::{
    event::StepInfo,
    pace::{Pace, PromptNumber},
    phase::PhasedStep,
    plan::PlanView,
    reads::SharedReads,
    step::{About, Probe, Risk, SharedStep, StepId},
    undo::{self, is_undo},
};
use crate::{actions::ActionError, inspect::Finding};

/// Number of steps that are planned in parallel. As many commands can run on one connection.
pub(super) const AT_ONCE: usize = 8;
/// A step that takes longer to plan in advance gets its own question.
const PATIENCE: Duration = Duration::from_secs(90);

/// How an operator is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// Flags have answered in advance.
    Flags,
    /// A person answers prompts at this pace.
    Prompts(Pace),
}

/// A later step with the plan that a question shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Planned {
    pub step: StepId,
    pub plan: Arc<PlanView>,
}

/// What is known about a step before the earlier ones have run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ahead {
    /// Holds the observed state.
    Done(String),
    Planned(Arc<PlanView>),
    /// It needs the results of earlier steps.
    Unknown,
    /// Its probe has blockers now. Earlier steps may remove them.
    Blocked(Vec<Finding>),
    /// What it reads does not exist yet, or does not respond. Holds the error.
    Unreadable(String),
}

/// A step on the plan page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Foreseen {
    pub info: StepInfo,
    pub ahead: Ahead,
    /// `None` if it needs no approval.
    pub question: Option<PromptNumber>,
}

/// A question that is still open for further steps. Both the plan page and the run use its rule.
#[derive(Clone, Copy)]
struct OpenQuestion {
    /// The highest risk of a step that it can cover.
    limit: Risk,
    /// The title of the phase with which it ends. `None` at the quick pace.
    phase: Option<&'static str>,
    /// The kind of disruptive step that it begins with, and also covers on other hosts.
    rolling: Option<&'static About>,
}

/// The risk that decides which steps share a question. For `--auto-approve`, even a harmless undo is disruptive.
fn weight(step: &PhasedStep, risk: Risk) -> Risk {
    if risk == Risk::Disruptive && is_undo(step) && undo::is_harmless(step.about()) { Risk::Reversible } else { risk }
}

impl OpenQuestion {
    /// The question that a step begins; `None` if it covers no other step. Even at the quick pace, the first one of a run
    /// does not add restarts to a harmless start.
    fn at(step: &PhasedStep, risk: Risk, pace: Pace, is_first: bool) -> Option<Self> {
        if risk == Risk::Quorum || step.ends_question() {
            return None;
        }
        let is_disruptive = weight(step, risk) == Risk::Disruptive;
        let rolling = is_disruptive.then(|| step.about());
        match pace {
            Pace::Step => None,
            Pace::Phase => Some(Self { limit: Risk::Reversible, phase: Some(step.phase.title), rolling }),
            Pace::Quick if is_first && !is_disruptive => Some(Self { limit: Risk::Reversible, phase: None, rolling }),
            Pace::Quick => Some(Self { limit: Risk::Disruptive, phase: None, rolling }),
        }
    }

    /// Whether it ends before this step, whatever the step's state is.
    fn ends_before(self, step: &PhasedStep) -> bool {
        let leaves_phase = self.phase.is_some_and(|title| title != step.phase.title);
        leaves_phase || step.risk() == Risk::Quorum || step.starts_question()
    }

    /// Whether it continues with this step.
    fn takes(self, step: &PhasedStep, ahead: &Ahead) -> bool {
        let limit = if self.rolling == Some(step.about()) { Risk::Disruptive } else { self.limit };
        !self.ends_before(step) && (!ahead.asks(step) || weight(step, ahead.risk(step)) <= limit)
    }

    fn ends_after(step: &PhasedStep, ahead: &Ahead) -> bool {
        step.ends_question() && ahead.asks(step)
    }
}

impl Ahead {
    fn risk(&self, step: &PhasedStep) -> Risk {
        if let Self::Planned(plan) = self { plan.risk } else { step.risk() }
    }

    /// Whether the step needs an approval.
    fn asks(&self, step: &PhasedStep) -> bool {
        !matches!(self, Self::Done(_)) && self.risk(step) != Risk::ReadOnly
    }

    /// What is known if an earlier step runs first, which can give work to a step that is done now.
    async fn after_changes(self, step: &PhasedStep) -> Self {
        match self {
            Self::Done(_) if step.follows() && step.has_fixed_plan() => patiently(preview(step)).await,
            Self::Done(_) if step.follows() => Self::Unknown,
            known => known,
        }
    }
}

async fn patiently(ahead: impl Future<Output = Result<Ahead, ActionError>>) -> Ahead {
    match timeout(PATIENCE, ahead).await {
        Ok(ahead) => ahead.unwrap_or_else(|error| Ahead::Unreadable(error.to_string())),
        Err(_) => Ahead::Unknown,
    }
}

async fn preview(step: &SharedStep) -> Result<Ahead, ActionError> {
    Ok(Ahead::Planned(Arc::new(step.forecast().await?.view)))
}

async fn preview_ahead(step: &PhasedStep, reads: &SharedReads) -> Ahead {
    // It never asks, and would wait for the results of the other steps.
    if step.risk() == Risk::ReadOnly {
        return Ahead::Unknown;
    }
    let step = &reads.attach(step);
    let ahead = async {
        match step.probe().await? {
            Probe::Done(seen) if !step.is_left_to_operator() => Ok(Ahead::Done(seen)),
            Probe::Done(_) | Probe::Todo(_) => preview(step).await,
            Probe::Blocked(findings) => Ok(Ahead::Blocked(findings)),
        }
    };
    patiently(ahead).await
}

/// In the order of the steps. A slow one does not delay the start of the others.
async fn preview_all(steps: &[PhasedStep], progress: &(dyn Fn(usize) + Sync)) -> Vec<Ahead> {
    let reads = &SharedReads::default();
    let previews: Vec<_> =
        (0..steps.len()).map(|at| async move { (at, preview_ahead(&steps[at], reads).await) }).collect();
    let mut finished = stream::iter(previews).buffer_unordered(AT_ONCE).enumerate();
    let mut all = vec![Ahead::Unknown; steps.len()];
    while let Some((before, (at, ahead))) = finished.next().await {
        all[at] = ahead;
        progress(before + 1);
    }
    all
}

/// Plans all steps as far as that is possible now, and numbers their questions. Changes nothing.
pub async fn foresee(steps: &[PhasedStep], progress: &(dyn Fn(usize) + Sync)) -> Vec<Foreseen> {
    let mut known = Vec::new();
    let mut has_changes = false;
    for (step, now) in steps.iter().zip(preview_all(steps, progress).await) {
        let ahead = if has_changes { now.after_changes(step).await } else { now };
        has_changes |= ahead.asks(step);
        known.push(ahead);
    }
    number(steps, known)
}

/// Like [`foresee`], but reads no host: each step counts as still to do.
pub fn sketch(steps: &[PhasedStep]) -> Vec<Foreseen> {
    number(steps, vec![Ahead::Unknown; steps.len()])
}

fn number(steps: &[PhasedStep], known: Vec<Ahead>) -> Vec<Foreseen> {
    let [by_step, by_phase, quickly] = Pace::ALL.map(|pace| questions_so_far(steps, pace, &known));
    let foreseen = |(at, ahead): (usize, Ahead)| {
        let step = &steps[at];
        let number = PromptNumber { step: by_step[at], phase: by_phase[at], quick: quickly[at] };
        let info = StepInfo { risk: ahead.risk(step), ..StepInfo::of(step) };
        Foreseen { info, question: ahead.asks(step).then_some(number), ahead }
    };
    known.into_iter().enumerate().map(foreseen).collect()
}

/// For each step, the number of questions up to and including its own.
fn questions_so_far(steps: &[PhasedStep], pace: Pace, known: &[Ahead]) -> Vec<usize> {
    let mut all = Vec::new();
    let mut questions = 0;
    let mut open: Option<OpenQuestion> = None;
    for (step, ahead) in steps.iter().zip(known) {
        open = open.filter(|question| question.takes(step, ahead));
        if ahead.asks(step) && open.is_none() {
            open = OpenQuestion::at(step, ahead.risk(step), pace, questions == 0);
            questions += 1;
        } else if OpenQuestion::ends_after(step, ahead) {
            open = None;
        }
        all.push(questions);
    }
    all
}

/// The later steps that share the question of `step`.
pub(super) async fn covered(
    step: &PhasedStep,
    risk: Risk,
    pace: Pace,
    is_first: bool,
    later: &[PhasedStep],
) -> Vec<Planned> {
    let mut with = Vec::new();
    let Some(question) = OpenQuestion::at(step, risk, pace, is_first) else { return with };
    let count = later.iter().take_while(|next| !question.ends_before(next)).count();
    // In parts, so that no host is read for the steps after the end of the question.
    let parts: Vec<_> = later[..count].split_inclusive(|next| next.ends_question()).collect();
    for part in parts {
        for (next, now) in part.iter().zip(preview_all(part, &|_| ()).await) {
            let cannot_be_shown = !matches!(now, Ahead::Planned(_)) && now.asks(next);
            let ahead = now.after_changes(next).await;
            if cannot_be_shown || !question.takes(next, &ahead) {
                return with;
            }
            // A step that is done now gets no approval. If it has work later, it asks.
            if let Ahead::Planned(plan) = &ahead {
                with.push(Planned { step: next.id(), plan: plan.clone() });
            }
            if OpenQuestion::ends_after(next, &ahead) {
                return with;
            }
        }
    }
    with
}

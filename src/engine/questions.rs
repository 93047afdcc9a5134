//! Which steps share a question. They are planned in advance, and an approval holds only for the plans that were shown.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use tokio::time::timeout;

use super::{
    event::StepInfo,
    phase::PhasedStep,
    plan::PlanView,
    step::{Probe, Risk, StepId},
    texts, undo,
};

/// Number of steps that are planned in parallel. By default, sshd runs ten commands of a connection at a time.
pub(super) const AT_ONCE: usize = 4;
/// A step that takes longer to plan in advance gets its own question.
const PATIENCE: Duration = Duration::from_secs(90);

/// How an operator is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// Flags have answered in advance.
    Flags,
    EachStep,
    Groups,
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
}

/// A step on the plan page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Foreseen {
    pub info: StepInfo,
    pub ahead: Ahead,
    /// Number of the question that covers it, from 1.
    pub question: Option<usize>,
}

async fn preview_ahead(step: &PhasedStep) -> Ahead {
    let look = async {
        match step.probe().await.ok()? {
            Probe::Done(seen) => Some(Ahead::Done(seen)),
            Probe::Todo(_) => Some(Ahead::Planned(Arc::new(step.preview().await.ok()?.view))),
            Probe::Blocked(_) => None,
        }
    };
    // It never asks, and would wait for the results of the other steps.
    if step.risk() == Risk::ReadOnly {
        return Ahead::Unknown;
    }
    timeout(PATIENCE, look).await.ok().flatten().unwrap_or(Ahead::Unknown)
}

async fn preview_all(steps: &[PhasedStep], progress: &(dyn Fn(usize) + Sync)) -> Vec<Ahead> {
    let looks: Vec<_> = steps.iter().map(preview_ahead).collect();
    let mut looks = stream::iter(looks).buffered(AT_ONCE);
    let mut all = Vec::new();
    while let Some(ahead) = looks.next().await {
        all.push(ahead);
        progress(all.len());
    }
    all
}

/// Plans all steps as far as that is possible now, and numbers their questions. Changes nothing.
pub async fn foresee(steps: &[PhasedStep], style: Style, progress: &(dyn Fn(usize) + Sync)) -> Vec<Foreseen> {
    number(steps, style, preview_all(steps, progress).await)
}

/// Like [`foresee`], but reads no host: each step counts as still to do.
pub fn sketch(steps: &[PhasedStep], style: Style) -> Vec<Foreseen> {
    number(steps, style, vec![Ahead::Unknown; steps.len()])
}

fn number(steps: &[PhasedStep], style: Style, aheads: Vec<Ahead>) -> Vec<Foreseen> {
    let mut all = Vec::new();
    let mut questions = 0;
    // Phase of the last question, if it can cover more steps.
    let mut open = None;
    for (step, mut ahead) in steps.iter().zip(aheads) {
        let mut info = StepInfo::of(step);
        match &ahead {
            Ahead::Done(_) if questions > 0 && step.follows() => ahead = Ahead::Unknown,
            Ahead::Planned(plan) => info.risk = plan.risk,
            _ => {}
        }
        let asks = info.risk != Risk::ReadOnly && !matches!(ahead, Ahead::Done(_));
        let shares = style == Style::Groups && info.risk <= Risk::Reversible;
        if asks && !(shares && open == Some(info.phase)) {
            questions += 1;
            open = Some(info.phase);
        }
        if !shares || step.ends_question() {
            open = None;
        }
        all.push(Foreseen { info, ahead, question: asks.then_some(questions) });
    }
    all
}

/// The later steps that share the question of `step`, and the further ones that the operator can approve with it.
pub(super) async fn covered(step: &PhasedStep, risk: Risk, later: &[PhasedStep]) -> (Vec<Planned>, Vec<Planned>) {
    let is_undo = undo::undone(&step.log_name()).is_some();
    let belongs = |next: &PhasedStep| match risk {
        Risk::Reversible => next.risk() <= risk,
        // Each undo counts as a restart, also that of a step that only wrote files.
        Risk::Disruptive => {
            next.about() == step.about()
                || (is_undo
                    && next.about().risk == Risk::Reversible
                    && texts::entry(next.about().kind).en.interrupts.is_none())
        }
        Risk::ReadOnly | Risk::Quorum => false,
    };
    let before = std::iter::once(step).chain(later);
    let count = later.iter().zip(before).take_while(|(next, before)| belongs(next) && !before.ends_question()).count();
    let mut with = Vec::new();
    let mut further = Vec::new();
    for (next, ahead) in later.iter().zip(preview_all(&later[..count], &|_| ()).await) {
        let plan = match ahead {
            Ahead::Planned(plan) if plan.risk <= risk => plan,
            Ahead::Done(_) => continue,
            _ if next.risk() == Risk::ReadOnly => continue,
            _ => break,
        };
        let shares = risk == Risk::Reversible && next.phase == step.phase && further.is_empty();
        if shares { &mut with } else { &mut further }.push(Planned { step: next.id(), plan });
    }
    (with, further)
}

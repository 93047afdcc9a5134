//! The state of a run, from its plan to its result.

use std::{path::PathBuf, time::Duration};

use crate::{
    cluster::Voters,
    engine::{
        Counts, Forecast, Pace, StepId,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
    },
    inspect::{Finding, installer::Advice},
    procedures::{Tally, offer::Intent},
    ui::{brief::Brief, browser::Browser, message::Outline, steps::StepRow},
};

/// What follows a run that has no plan yet.
static NOTHING_LATER: Forecast = Forecast { stages: Vec::new(), pause: None };

/// How much work at the usual speed an estimate counts besides the measured steps, so that one short step cannot distort it.
const ASSUMED: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Stopping {
    #[default]
    No,
    Asked,
    Soon,
    AndQuit,
}

/// A run, from its plan to its result.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Run {
    pub intent: Intent,
    pub planning: (usize, usize),
    pub outline: Option<Box<Outline>>,
    /// Whether Enter came before the outline was complete.
    pub starts_soon: bool,
    /// The findings that kept that Enter from starting the run, because the operator had not seen them.
    pub new_findings: Vec<Finding>,
    pub steps: Vec<StepRow>,
    /// Index of the step that the engine is at.
    pub current: usize,
    pub began: Duration,
    pub voters_before: Option<Voters>,
    pub asking: Option<ConfirmRequest>,
    /// Of the latest question.
    pub brief: Brief,
    /// It stays for the result page.
    pub failure: Option<Failure>,
    pub cause: Option<Finding>,
    /// Whether the engine waits for a choice about the failure.
    pub choosing: bool,
    /// A choice that still needs its `y`.
    pub chosen: Option<Choice>,
    pub stopping: Stopping,
    pub pace: Pace,
    /// Whether the operator has asked for a prompt after the current step.
    pub pausing: bool,
    /// Whether the prompt was closed to return at another pace.
    pub asks_again: bool,
    pub browser: Browser,
    /// With the summary and the time.
    pub end: Option<(Outcome, String, Duration)>,
    pub report: Option<PathBuf>,
    /// What the steps have reported for the result.
    pub tally: Tally,
    pub inventory: Option<Box<Advice>>,
}

impl Run {
    pub fn index(&self, id: &StepId) -> Option<usize> {
        self.steps.iter().position(|row| &row.info.id == id)
    }

    pub fn title(&self, id: &StepId) -> String {
        self.index(id).map_or_else(|| id.to_string(), |at| self.steps[at].info.title.clone())
    }

    /// Number of steps that are done.
    pub fn done(&self) -> usize {
        self.steps.iter().filter(|step| step.is_done()).count()
    }

    pub fn is_planned(&self) -> bool {
        self.outline.as_ref().is_some_and(|outline| outline.is_complete)
    }

    pub fn questions(&self) -> usize {
        self.steps.iter().filter_map(|row| row.question).map(|number| number.at(self.pace)).max().unwrap_or(0)
    }

    /// The counts of the stages of this command that have run before.
    pub fn earlier(&self) -> Counts {
        self.outline.as_ref().map(|outline| outline.earlier).unwrap_or_default()
    }

    pub fn later(&self) -> &Forecast {
        self.outline.as_ref().map_or(&NOTHING_LATER, |outline| &outline.later)
    }

    /// The counts of this stage.
    pub fn counts(&self) -> Counts {
        let ran = self.steps.iter().filter_map(StepRow::took).count();
        Counts { steps: self.steps.len(), ran, prompts: self.questions() }
    }

    /// The number of steps in all stages.
    pub fn all_steps(&self) -> usize {
        self.earlier().steps + self.steps.len() + self.later().steps()
    }

    /// The number of prompts in this stage and in the later ones.
    pub fn remaining_prompts(&self) -> usize {
        self.questions() + self.later().prompts(self.pace)
    }

    /// The number of a step's prompt, counted from the first stage.
    pub fn prompt_of(&self, step: &StepRow) -> Option<usize> {
        step.question.map(|number| self.earlier().prompts + number.at(self.pace))
    }

    /// Indexes of the steps that `y` approves.
    pub fn asked(&self) -> Vec<usize> {
        let Some(request) = &self.asking else { return Vec::new() };
        let all = std::iter::once(&request.step).chain(request.with.iter().map(|later| &later.step));
        all.filter_map(|id| self.index(id)).collect()
    }

    /// The time that these steps still need, at the speed that the finished steps have shown.
    pub fn estimate<'a>(&self, steps: impl IntoIterator<Item = &'a StepRow>) -> Duration {
        self.at_measured_speed(steps.into_iter().filter(|step| !step.is_done()).map(StepRow::usual).sum())
    }

    /// Like [`Self::estimate`], for the later stages.
    pub fn later_estimate(&self) -> Duration {
        self.at_measured_speed(self.later().expected())
    }

    fn at_measured_speed(&self, time: Duration) -> Duration {
        let measured: Duration = self.steps.iter().filter_map(StepRow::took).sum();
        let usual: Duration = self.steps.iter().filter(|step| step.took().is_some()).map(StepRow::usual).sum();
        time.mul_f64((measured + ASSUMED).div_duration_f64(usual + ASSUMED))
    }

    /// The steps, split where the phase changes.
    pub fn phases(&self) -> impl Iterator<Item = &[StepRow]> {
        self.steps.chunk_by(|a, b| a.info.phase.title == b.info.phase.title)
    }
}

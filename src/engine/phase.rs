//! Phases: the parts of a procedure that the screens show, and that `--stop-after` names.

use std::ops::Deref;

use super::step::SharedStep;
use crate::lang;

/// A part of a procedure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Phase {
    /// From 1 to 9.
    pub number: u8,
    /// Value of `--stop-after`.
    pub name: &'static str,
    /// In English. The screens show neighboring steps with the same title as one phase.
    pub title: &'static str,
    /// Help of `--stop-after`, in English.
    pub help: &'static str,
}

impl Phase {
    /// The same phase for `--stop-after`, with another title on the screens.
    #[must_use]
    pub const fn titled(self, title: &'static str) -> Self {
        Self { title, ..self }
    }

    /// In the current language.
    pub fn title(self) -> &'static str {
        lang::words(self.title)
    }
}

/// A step, with the phase that it has in its procedure.
#[derive(Clone)]
pub struct PhasedStep {
    pub phase: Phase,
    pub step: SharedStep,
}

impl Deref for PhasedStep {
    type Target = SharedStep;

    fn deref(&self) -> &SharedStep {
        &self.step
    }
}

/// The steps before the first one of a later phase.
pub fn up_to(steps: &[PhasedStep], last: Phase) -> &[PhasedStep] {
    let count = steps.iter().take_while(|step| step.phase.number <= last.number).count();
    &steps[..count]
}

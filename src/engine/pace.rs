//! The pace of a run: how many steps one confirmation covers.

use clap::ValueEnum;

/// The help texts are those of `--pace`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Pace {
    #[value(help = "Confirm each step")]
    Step,
    #[default]
    #[value(help = "Confirm each phase, and each disruptive step")]
    Phase,
    #[value(help = "Confirm everything up to the next quorum change at once")]
    Quick,
}

impl Pace {
    pub const ALL: [Self; 3] = [Self::Step, Self::Phase, Self::Quick];

    /// The pace that the key chooses next. From a default, its first press slows the run down.
    #[must_use]
    pub const fn next(self) -> Self {
        match self {
            Self::Quick => Self::Phase,
            Self::Phase => Self::Step,
            Self::Step => Self::Quick,
        }
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Step => trs!("step pace"),
            Self::Phase => trs!("phase pace"),
            Self::Quick => trs!("quick pace"),
        }
    }

    pub fn meaning(self) -> &'static str {
        match self {
            Self::Step => trs!("Confirm each step"),
            Self::Phase => trs!("Confirm each phase, and each disruptive step"),
            Self::Quick => trs!("Confirm everything up to the next quorum change at once"),
        }
    }
}

/// The number of the prompt that covers a step, at each pace. The first prompt is 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PromptNumber {
    pub step: usize,
    pub phase: usize,
    pub quick: usize,
}

impl PromptNumber {
    pub const fn at(self, pace: Pace) -> usize {
        match pace {
            Pace::Step => self.step,
            Pace::Phase => self.phase,
            Pace::Quick => self.quick,
        }
    }
}

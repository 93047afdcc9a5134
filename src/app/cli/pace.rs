//! The flags that set the pace of the terminal UI.

use clap::Args;

use crate::{app::options::Extras, engine::Pace, ui::Theme};

#[derive(Debug, Clone, Copy, Default, Args)]
pub struct PaceArgs {
    /// Confirm each step; the same as --pace step
    #[arg(long, conflicts_with = "pace")]
    step: bool,
    /// How often to prompt for confirmation; normally once per phase
    #[arg(long)]
    pace: Option<Pace>,
}

impl PaceArgs {
    pub(super) fn chosen(self) -> Option<Pace> {
        self.step.then_some(Pace::Step).or(self.pace)
    }

    pub(in crate::app) fn extras(self, theme: Theme) -> Extras {
        Extras { theme, pace: self.chosen(), ..Extras::default() }
    }
}

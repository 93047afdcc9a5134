//! The options of the command line that a run needs.

use std::path::PathBuf;

use super::cli::{NoTui, OnFailure};
use crate::{engine::Risk, ui::Theme};

/// Answers of a run without a screen.
#[derive(Debug, Clone, Copy)]
pub(super) struct Flags {
    /// Highest risk to approve.
    pub approve: Risk,
    pub on_failure: OnFailure,
    pub take_over: bool,
}

impl NoTui {
    pub(super) fn flags(self, on_failure: OnFailure, take_over: bool) -> Option<Flags> {
        self.no_tui.then_some(Flags { approve: self.auto_approve.unwrap_or_default(), on_failure, take_over })
    }
}

/// Options of a session.
#[derive(Debug, Default)]
pub(super) struct Extras {
    /// File for the recording.
    pub record: Option<PathBuf>,
    pub theme: Theme,
    /// Whether quorum changes need the approval of a second person.
    pub two_person_approval: bool,
    /// Whether `--lang` was given. Otherwise, a cluster file can set the language.
    pub has_lang: bool,
    /// Hosts that are off. On the screen, the approval of their removal confirms that.
    pub powered_off: Vec<String>,
}

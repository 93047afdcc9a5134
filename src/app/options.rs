//! The options of the command line that a run needs.

use std::path::PathBuf;

use super::cli::{CheckFormat, Command, Format, NoTui, OnFailure};
use crate::{
    engine::{Pace, Risk},
    inspect::show::Detail,
    ui::Theme,
};

/// Answers of a run without a screen.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Flags {
    /// Highest risk to approve.
    pub approve: Risk,
    pub on_failure: OnFailure,
    pub take_over: bool,
    /// Whether only the plan is printed.
    pub is_dry_run: bool,
}

impl NoTui {
    pub(super) fn is_on(self) -> bool {
        self.plain || self.dry_run || self.quiet || self.output.is_some()
    }

    pub(super) fn flags(self, on_failure: OnFailure, take_over: bool) -> Option<Flags> {
        self.is_on().then_some(Flags {
            approve: self.auto_approve.unwrap_or_default(),
            on_failure,
            take_over,
            is_dry_run: self.dry_run,
        })
    }
}

/// What a command uses standard output for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Stdout {
    /// The screens, or a command that prints by itself.
    #[default]
    Other,
    /// The result of a check, and nothing before it.
    Check(CheckFormat),
    /// The events of a plan or a run.
    Events(Format),
}

/// What a command prints.
#[derive(Debug, Clone, Copy, Default)]
pub struct Printing {
    pub stdout: Stdout,
    pub detail: Detail,
    pub is_quiet: bool,
}

impl Printing {
    pub fn of(command: &Command) -> Self {
        match command {
            Command::Check(args) => {
                Self { stdout: Stdout::Check(args.output), detail: detail(args.wide), is_quiet: args.quiet }
            }
            Command::Plan(args) => {
                Self { stdout: Stdout::Events(args.output), detail: detail(args.verbose), is_quiet: false }
            }
            // It prints one document, and no events.
            Command::Backup(args) if args.compares() => {
                let is_json = args.no_tui().output == Some(Format::Json);
                Self {
                    stdout: Stdout::Check(if is_json { CheckFormat::Json } else { CheckFormat::Text }),
                    ..Self::default()
                }
            }
            _ => command.no_tui().map(Self::of_run).unwrap_or_default(),
        }
    }

    fn of_run(flags: NoTui) -> Self {
        let stdout = if flags.is_on() { Stdout::Events(flags.output.unwrap_or(Format::Text)) } else { Stdout::Other };
        Self { stdout, detail: detail(flags.verbose), is_quiet: flags.quiet }
    }

    pub fn is_json(self) -> bool {
        matches!(self.stdout, Stdout::Check(CheckFormat::Json) | Stdout::Events(Format::Json))
    }
}

fn detail(is_verbose: bool) -> Detail {
    if is_verbose { Detail::Full } else { Detail::Brief }
}

/// Options of a session.
#[derive(Debug, Default)]
pub(super) struct Extras {
    /// File for the recording.
    pub record: Option<PathBuf>,
    pub theme: Theme,
    /// `None` lets the terminal UI choose.
    pub pace: Option<Pace>,
    /// Whether quorum changes need the approval of a second person.
    pub two_person_approval: bool,
    /// Whether `--lang` was given. Otherwise, a cluster file can set the language.
    pub has_lang: bool,
    /// Hosts that are off. On the screen, the approval of their removal confirms that.
    pub powered_off: Vec<String>,
}

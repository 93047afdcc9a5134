//! Decides what goes to standard output, what to standard error, and what `--quiet` holds back.

use std::{
    fmt::Display,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use super::signals::Stop;
use crate::{
    app::{
        cli::Format,
        exit::BAD_INPUT,
        options::{Printing, Stdout},
        output::{print_lines, print_messages},
    },
    engine::Ending,
    ui::plain::json::Record,
};

/// The output and the signals of a command. Clones share them.
#[derive(Clone)]
pub struct Console {
    pub printing: Printing,
    pub(super) stop: Arc<Stop>,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// Lines that `--quiet` prints only if the command does not succeed.
    held: Vec<Text>,
    /// Why the command has ended.
    summary: String,
}

enum Text {
    Output(String),
    Message(String),
}

impl Text {
    fn print(self) {
        match self {
            Self::Output(line) => print_lines([line]),
            Self::Message(line) => print_messages([line]),
        }
    }
}

impl Console {
    pub fn new(printing: Printing) -> Self {
        Self { printing, stop: Arc::default(), state: Arc::default() }
    }

    /// Whether events are printed as JSON.
    pub fn has_records(&self) -> bool {
        self.printing.stdout == Stdout::Events(Format::Json)
    }

    /// Prints lines for people: to standard error if standard output is for data.
    pub fn say(&self, lines: impl IntoIterator<Item = String>) {
        for line in lines {
            self.print(match self.printing.stdout {
                Stdout::Other | Stdout::Events(Format::Text) => Text::Output(line),
                Stdout::Check(_) | Stdout::Events(Format::Json | Format::Markdown | Format::Yaml) => {
                    Text::Message(line)
                }
            });
        }
    }

    /// Prints a line to standard error.
    pub fn mention(&self, line: String) {
        self.print(Text::Message(line));
    }

    /// Prints an event: as a record with `-o json`, otherwise as lines.
    pub fn tell(&self, record: &Record<'_>, lines: impl IntoIterator<Item = String>) {
        if self.has_records() {
            self.record(record);
        } else {
            self.say(lines);
        }
    }

    /// Prints a record with `-o json`, otherwise nothing.
    pub fn record(&self, record: &Record<'_>) {
        if self.has_records() {
            print_lines([record.line(jiff::Timestamp::now())]);
        }
    }

    /// Keeps the reason for the result. Returns the exit code.
    pub fn end(&self, ending: Ending) -> u8 {
        self.state().summary = ending.why;
        ending.outcome.code()
    }

    /// Prints an error and returns the exit code for invalid input.
    pub fn bad_input(&self, error: impl Display) -> u8 {
        self.bad_file(format!("banister: {error}"))
    }

    /// Like [`Self::bad_input`], for errors that start with their file.
    pub fn bad_file(&self, errors: impl Display) -> u8 {
        let errors = errors.to_string();
        for line in errors.lines() {
            self.mention(line.into());
        }
        self.state().summary = errors;
        BAD_INPUT
    }

    /// Prints the last output of a command.
    pub fn finish(&self, exit_code: u8) {
        let State { held, summary } = std::mem::take(&mut *self.state());
        if exit_code != 0 {
            held.into_iter().for_each(Text::print);
        }
        self.record(&Record::result(exit_code, &summary));
    }

    fn print(&self, text: Text) {
        if self.printing.is_quiet {
            self.state().held.push(text);
        } else {
            text.print();
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

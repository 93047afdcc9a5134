//! Replaces old names in the arguments before clap reads them. With aliases instead, clap would suggest old names for typos.

use std::ffi::OsString;

use clap::Command;

use crate::old_names::{self, Names, Renamed};

#[derive(Debug, Default)]
pub struct Arguments {
    /// With today's names, the program first.
    pub words: Vec<OsString>,
    /// The old names that were used.
    pub renamed: Vec<Renamed>,
}

/// Only commands, flags and colors change: a file or a person can be called `run`.
pub fn translate(words: impl IntoIterator<Item = OsString>, mut program: Command) -> Arguments {
    // This gives the global flags to all commands, and adds the help command.
    program.build();
    let mut words = words.into_iter();
    let arguments = Arguments { words: words.next().into_iter().collect(), renamed: Vec::new() };
    let mut translator = Translator { command: &program, awaits_value: None, arguments };
    for word in words.by_ref() {
        let is_end_of_flags = word == "--";
        translator.push(word);
        if is_end_of_flags {
            break;
        }
    }
    translator.arguments.words.extend(words);
    translator.arguments
}

struct Translator<'a> {
    /// The innermost command so far.
    command: &'a Command,
    /// The flag whose value is the next word.
    awaits_value: Option<String>,
    arguments: Arguments,
}

impl Translator<'_> {
    fn push(&mut self, word: OsString) {
        let flag = self.awaits_value.take();
        let today = match (word.to_str(), flag) {
            (None, _) => word,
            (Some(value), Some(flag)) => self.value(&flag, value).into(),
            (Some(flag), None) if flag.starts_with("--") => self.flag(flag).into(),
            (Some(name), None) => self.subcommand(name).into(),
        };
        self.arguments.words.push(today);
    }

    fn subcommand<'w>(&mut self, word: &'w str) -> &'w str {
        let Some(command) = self.command.find_subcommand(old_names::COMMANDS.today(word)) else { return word };
        self.command = command;
        self.today(old_names::COMMANDS, word)
    }

    /// `word` is `--flag` or `--flag=value`.
    fn flag(&mut self, word: &str) -> String {
        if word == old_names::REPORT_JSON.old && self.command.get_name() == "report" {
            self.arguments.renamed.push(old_names::REPORT_JSON);
            return old_names::REPORT_JSON.today.into();
        }
        let written = word.split_once('=').map_or(word, |(flag, _)| flag);
        let long = old_names::FLAGS.today(written).strip_prefix("--");
        // clap reports an unknown flag, as it was written.
        let Some(known) = self.command.get_arguments().find(|arg| arg.get_long() == long) else { return word.into() };
        let flag = self.today(old_names::FLAGS, written);
        if let Some((_, value)) = word.split_once('=') {
            return format!("{flag}={}", self.value(flag, value));
        }
        if known.get_action().takes_values() {
            self.awaits_value = Some(flag.into());
        }
        flag.into()
    }

    fn value<'w>(&mut self, flag: &str, value: &'w str) -> &'w str {
        if flag == "--color" { self.today(old_names::COLORS, value) } else { value }
    }

    fn today<'w>(&mut self, names: Names, word: &'w str) -> &'w str {
        self.arguments.renamed.extend(names.find(word));
        names.today(word)
    }
}

#[cfg(test)]
mod tests {
    use std::ffi::OsStr;

    use clap::CommandFactory as _;

    use super::*;
    use crate::app::cli::Cli;

    fn today(line: &str) -> String {
        let words = ["banister"].into_iter().chain(line.split(' ')).map(OsString::from);
        translate(words, Cli::command()).words[1..].join(OsStr::new(" ")).into_string().unwrap()
    }

    #[test]
    fn old_names_become_those_of_today() {
        for (old, new) in [
            ("run f --headless --approve all --take-over", "apply f --no-tui --auto-approve all --take-over-lock"),
            ("run --through=2 --two-key f", "apply --stop-after=2 --two-person-approval f"),
            ("--lang zh --colours none survey f", "--lang zh --color never check f"),
            ("practice --guided --colours=true", "practice --quiz --color=truecolor"),
            ("replay f --idle-limit 1", "replay f --idle-time-limit 1"),
            ("report --json f", "report --output=json f"),
            ("help witness", "help approve"),
        ] {
            assert_eq!(today(old), new);
        }
    }

    #[test]
    fn files_values_and_unknown_flags_stay() {
        for line in [
            "check run",
            "approve --name witness",
            "apply f --record survey",
            "apply f --powered-off none",
            "apply -- --headless",
            "check f --headless",
            "check f --json",
            "--lang run",
        ] {
            assert_eq!(today(line), line);
        }
    }
}

//! Explains an invalid command line, and finds the command that the user meant.

use clap::{
    CommandFactory as _,
    error::{ContextKind, ErrorKind},
};

use super::{Cli, Format, Line};
use crate::lang::closest;

/// What other tools call each command.
const COMMAND_HABITS: &[(&str, &[&str])] = &[
    (
        "check",
        &["status", "health", "get", "describe", "info", "list", "ls", "show", "doctor", "preflight", "validate"],
    ),
    ("plan", &["diff", "preview", "dry-run"]),
    ("apply", &["deploy", "sync"]),
    ("add", &["join", "scale", "create", "add-master", "add-node"]),
    ("remove", &["delete", "del", "rm", "del-master", "remove-master", "remove-node"]),
    ("renew", &["certs", "rotate"]),
    ("defrag", &["compact", "defragment"]),
    ("repair", &["fix", "heal"]),
    ("restore", &["recover"]),
    ("undo", &["rollback", "roll-back", "revert"]),
    ("backup", &["snapshot", "save", "dump"]),
    ("report", &["history", "log", "logs", "audit"]),
    ("practice", &["demo", "tutorial", "drill", "simulate"]),
    ("--version", &["version"]),
];

/// Flags of kubectl, Ansible and package managers, and what takes their place.
const FLAG_HABITS: &[(&[&str], &[&str])] = &[
    (&["-f", "--file", "--filename"], &[]),
    (&["-y", "--yes"], &["--auto-approve", "reversible"]),
    (&["--dry-run=client", "--dry-run=server", "--dry-run=true", "--check", "--diff"], &["--dry-run"]),
    (&["--json"], &["-o", "json"]),
];

/// The flags that need `--no-tui`, or a flag that implies it.
const NON_INTERACTIVE: [&str; 6] =
    ["--auto-approve", "--on-failure", "--powered-off", "--take-over-lock", "--verbose", "-v"];

/// The error for a word that resembles a command, or that other tools use for one.
pub fn unknown_command(word: &str) -> Option<String> {
    let program = Cli::command();
    let habit = COMMAND_HABITS.iter().find(|(_, habits)| habits.contains(&word)).map(|(command, _)| *command);
    let names = program.get_subcommands().map(clap::Command::get_name).chain(["help"]);
    let command = habit.or_else(|| closest(word, names))?;
    let line = Line::typed().replacing(word, &[command]);
    let longer = line.with("CLUSTER");
    let meant = if !is_valid(&line) && is_valid(&longer) { longer } else { line };
    Some(meant.suggested(&tr!("there is no command `{word}`", word)))
}

/// The error for an inventory that was given to a command that cannot read one.
pub fn inventory_not_accepted(path: &str) -> String {
    let save = Line(["check", "-i", path, "--save", "NAME"].map(String::from).into());
    let again = Line::typed().replacing("-i", &[]).replacing("--inventory", &[]).replacing(path, &["NAME"]);
    let problem = tr!("this command cannot read an Ansible inventory. Save the cluster under a name first:");
    format!("{problem}\n    {save}\n    {again}")
}

/// A better message than clap's, if there is one.
pub(super) fn explain(error: &clap::Error) -> Option<String> {
    if !error.use_stderr() {
        return None;
    }
    let line = Line::typed();
    let first = first_operand(&line)?;
    if !is_command(first) {
        return unknown_command(first).or_else(|| command_first(&line));
    }
    if error.kind() == ErrorKind::MissingRequiredArgument {
        let flag =
            line.0.iter().filter_map(|word| word.split('=').next()).find(|word| NON_INTERACTIVE.contains(word))?;
        let problem = tr!("{flag} works only in a non-interactive run", flag);
        return completed(line).map(|line| line.suggested(&problem));
    }
    let rejected = error.get(ContextKind::InvalidArg)?.to_string();
    if ["-i", "--inventory"].contains(&rejected.as_str()) && error.kind() == ErrorKind::UnknownArgument {
        return line.0.iter().skip_while(|word| **word != rejected).nth(1).map(|path| inventory_not_accepted(path));
    }
    let flag = line.0.iter().find(|word| word.starts_with(&rejected))?;
    let habits = FLAG_HABITS.iter().flat_map(|(habits, ours)| habits.iter().map(move |habit| (habit, ours)));
    let corrected = habits.fold(line.clone(), |line, (habit, ours)| line.replacing(habit, ours));
    Some(completed(corrected)?.suggested(&tr!("this command does not accept `{flag}`", flag)))
}

/// Checks the rules that clap cannot express.
pub(super) fn validate(cli: &Cli) -> Result<(), String> {
    let Some(command) = &cli.command else { return Ok(()) };
    let line = Line::typed();
    if cli.cluster.is_some() || cli.pace.chosen().is_some() {
        return Err(command_first(&line).unwrap_or_else(|| tr!("the command must come first")));
    }
    let Some(flags) = command.no_tui() else { return Ok(()) };
    if flags.is_on() && command.pace().is_some() {
        return Err(tr!(
            "--step and --pace set the prompts of the terminal UI. They need a terminal, and cannot be combined with --no-tui, --dry-run, --output or --quiet"
        ));
    }
    if flags.output == Some(Format::Markdown) && !flags.dry_run {
        return Err(line.with("--dry-run").suggested(trs!("only a plan can be printed as Markdown")));
    }
    Ok(())
}

/// The error for a command that follows its arguments.
fn command_first(line: &Line) -> Option<String> {
    let name = line.0.iter().find(|word| is_command(word))?;
    Some(completed(line.starting_with(name))?.suggested(trs!("the command must come first")))
}

/// The line itself if it is valid, or with `--no-tui` if that is all it lacks.
fn completed(line: Line) -> Option<Line> {
    let non_interactive = line.with("--no-tui");
    [line, non_interactive].into_iter().find(is_valid)
}

fn is_valid(line: &Line) -> bool {
    let words = ["banister"].into_iter().chain(line.0.iter().map(String::as_str));
    Cli::command().try_get_matches_from(words).err().is_none_or(|error| !error.use_stderr())
}

fn is_command(word: &str) -> bool {
    word == "help" || Cli::command().find_subcommand(word).is_some()
}

/// The first word that is neither a flag nor the value of one.
fn first_operand(line: &Line) -> Option<&str> {
    let program = Cli::command();
    let mut words = line.0.iter();
    loop {
        let word = words.next()?;
        let Some(flag) = word.strip_prefix("--") else { return Some(word) };
        if program.get_arguments().any(|arg| arg.get_long() == Some(flag) && arg.get_action().takes_values()) {
            words.next();
        }
    }
}

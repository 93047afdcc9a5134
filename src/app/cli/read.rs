//! Reads the arguments of this process.

use std::io::{IsTerminal as _, stdout};

use clap::{CommandFactory as _, FromArgMatches as _};

use super::{Cli, Command, DefragArgs, RenewArgs, help, old_arguments, usage};
use crate::{
    app::{
        exit::{BAD_INPUT, bad_input},
        output::{Stream, print_messages},
    },
    lang, old_names,
};

/// Also chooses the language. The error is the exit code, after the help or a mistake has been printed.
pub fn read() -> Result<Cli, u8> {
    let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    lang::choose(help::asked(words).unwrap_or_else(|| lang::from_locale(|name| std::env::var(name).ok())));
    let arguments = old_arguments::translate(std::env::args_os(), Cli::command());
    let matches = help::with_help(Cli::command())
        .try_get_matches_from(arguments.words)
        .map_err(|error| usage::explain(&error).map_or_else(|| print(&error), bad_input))?;
    let mut cli = Cli::from_arg_matches(&matches).map_err(|error| print(&error))?;
    if let Some(Command::Report(report)) = &mut cli.command {
        report.has_old_keys = arguments.renamed.contains(&old_names::REPORT_JSON);
    }
    if let Some(Command::Renew(RenewArgs { run, .. }) | Command::Defrag(DefragArgs { run, .. })) = &mut cli.command {
        // cron has no terminal.
        let needs_screen = run.record.is_some() || run.two_person_approval;
        run.no_tui.plain |= !needs_screen && !stdout().is_terminal();
    }
    // Today's flag gives other keys, so it is not only another spelling.
    let respelled = arguments.renamed.iter().filter(|name| **name != old_names::REPORT_JSON);
    let names: Vec<_> = respelled.map(|name| format!("{} -> {}", name.old, name.today)).collect();
    if !names.is_empty() {
        print_messages([tr!(
            "banister: these names have changed, but the old ones still work: {names}",
            names = names.join(", ")
        )]);
    }
    usage::validate(&cli).map_err(bad_input)?;
    Ok(cli)
}

/// Prints clap's help or error, and returns the exit code.
fn print(message: &clap::Error) -> u8 {
    let (stream, code) = if message.use_stderr() { (Stream::Messages, BAD_INPUT) } else { (Stream::Output, 0) };
    stream.note(message.print());
    code
}

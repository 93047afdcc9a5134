//! Reads the arguments of this process.

use std::io::{IsTerminal as _, stdout};

use clap::{CommandFactory as _, FromArgMatches as _};

use super::{Cli, Command, DefragArgs, RenewArgs, help, usage};
use crate::{
    app::{
        exit::{BAD_INPUT, bad_input},
        output::Stream,
    },
    lang,
};

/// Also chooses the language. The error is the exit code, after the help or a mistake has been printed.
pub fn read() -> Result<Cli, u8> {
    let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    lang::choose(help::asked(words).unwrap_or_else(|| lang::from_locale(|name| std::env::var(name).ok())));
    let matches = help::with_help(Cli::command())
        .try_get_matches()
        .map_err(|error| usage::explain(&error).map_or_else(|| print(&error), bad_input))?;
    let mut cli = Cli::from_arg_matches(&matches).map_err(|error| print(&error))?;
    if let Some(Command::Renew(RenewArgs { run, .. }) | Command::Defrag(DefragArgs { run, .. })) = &mut cli.command {
        // cron has no terminal.
        let needs_screen = run.record.is_some() || run.two_person_approval;
        run.no_tui.plain |= !needs_screen && !stdout().is_terminal();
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

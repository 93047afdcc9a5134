//! Reads the arguments of this process.

use std::io::{IsTerminal as _, stdout};

use clap::{CommandFactory as _, FromArgMatches as _};

use super::{Cli, Command, DefragArgs, RenewArgs, help, old_arguments, usage};
use crate::{lang, old_names};

/// Also chooses the language. clap ends the process for help, and with code 2 for invalid usage that has no better message.
pub fn read() -> Result<Cli, String> {
    let words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    lang::choose(help::asked(words).unwrap_or_else(|| lang::from_locale(|name| std::env::var(name).ok())));
    let arguments = old_arguments::translate(std::env::args_os(), Cli::command());
    let matches = help::with_help(Cli::command())
        .try_get_matches_from(arguments.words)
        .map_err(|error| usage::explain(&error).unwrap_or_else(|| error.exit()))?;
    let mut cli = Cli::from_arg_matches(&matches).unwrap_or_else(|e| e.exit());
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
        eprintln!(
            "{}",
            tr!("banister: these names have changed, but the old ones still work: {names}", names = names.join(", "))
        );
    }
    usage::validate(&cli)?;
    Ok(cli)
}

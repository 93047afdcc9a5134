//! Starts the program: language, command line, debug log and runtime.

use std::process::ExitCode;

use rustix::process::{DumpableBehavior, set_dumpable_behavior};

use super::{
    cli,
    commands::dispatch::dispatch,
    debug,
    exit::{Code, bad_input},
    output::{self, print_error, print_messages},
};
use crate::engine::Outcome;

/// Runs the program and returns its exit code (see `docs/files.md`).
pub fn main() -> ExitCode {
    // Keys and passwords are in memory: no core dump, and no other program of this user may read them there.
    if let Err(e) = set_dumpable_behavior(DumpableBehavior::NotDumpable) {
        print_error(e);
    }
    if let Some(code) = crate::remote::ssh::askpass() {
        return code;
    }
    if let Err(e) = color_eyre::install() {
        print_error(e);
    }
    let (Ok(code) | Err(code)) = run();
    ExitCode::from(output::finish(code))
}

fn run() -> Code {
    let cli = cli::read()?;
    let log = debug::start(cli.debug).map_err(bad_input)?;
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().map_err(|e| {
        print_messages([tr!("banister: cannot start: {e}", e)]);
        Outcome::Failed.code()
    })?;
    let code = runtime.block_on(dispatch(cli));
    // A host that does not respond must not delay the exit.
    runtime.shutdown_timeout(std::time::Duration::from_millis(500));
    print_messages(log.map(|path| tr!("banister: debug log: {path}", path = path.display())));
    code
}

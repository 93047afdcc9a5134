//! Starts the program: language, command line, debug log and runtime.

use std::process::ExitCode;

use super::{cli, commands::dispatch::dispatch, debug, exit::bad_input};

/// Runs the program and returns its exit code (see `docs/files.md`).
pub fn main() -> ExitCode {
    if let Some(code) = crate::remote::ssh::askpass() {
        return code;
    }
    if let Err(e) = color_eyre::install() {
        eprintln!("banister: {e}");
    }
    let cli = match cli::read() {
        Ok(cli) => cli,
        Err(e) => return ExitCode::from(bad_input(e)),
    };
    let log = match debug::start(cli.debug) {
        Ok(log) => log,
        Err(e) => return ExitCode::from(bad_input(e)),
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(e) => {
            eprintln!("{}", tr!("banister: cannot start: {e}", e));
            return ExitCode::FAILURE;
        }
    };
    let (Ok(code) | Err(code)) = runtime.block_on(dispatch(cli));
    // A host that does not respond must not delay the exit.
    runtime.shutdown_timeout(std::time::Duration::from_millis(500));
    if let Some(path) = log {
        eprintln!("{}", tr!("banister: debug log: {path}", path = path.display()));
    }
    ExitCode::from(code)
}

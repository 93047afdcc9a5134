//! The `banister` command: hands over to [`banister::app`].

use std::process::ExitCode;

fn main() -> ExitCode {
    banister::app::main()
}

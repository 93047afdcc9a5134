//! Writes the man pages and shell completions, from the definition of the command line.
//!
//! `cargo run --example manual -- DIRECTORY` fills a directory such as `/usr/local/share`. This is not a command of
//! banister, so that its build does not need the generators.

use std::{error::Error, fs, path::PathBuf};

use banister::app::Cli;
use clap::CommandFactory as _;
use clap_complete::Shell;

fn main() -> Result<(), Box<dyn Error>> {
    let share = PathBuf::from(std::env::args_os().nth(1).ok_or("name a directory, such as /usr/local/share")?);

    let pages = share.join("man/man1");
    fs::create_dir_all(&pages)?;
    clap_mangen::generate_to(Cli::command(), pages)?;

    for (shell, directory, name) in [
        (Shell::Bash, "bash-completion/completions", "banister"),
        (Shell::Zsh, "zsh/site-functions", "_banister"),
        (Shell::Fish, "fish/vendor_completions.d", "banister.fish"),
    ] {
        let mut script = Vec::new();
        clap_complete::generate(shell, &mut Cli::command(), "banister", &mut script);
        fs::create_dir_all(share.join(directory))?;
        fs::write(share.join(directory).join(name), script)?;
    }
    Ok(())
}

//! Output and exit status of a simulated operation.

use std::{fmt::Display, path::Path};

use crate::{
    practice::files::Errno,
    remote::script::shell::{NOT_THERE, deep_enough},
};

/// Result of an operation.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Done {
    pub status: u32,
    pub stdout: Vec<u8>,
    pub stderr: String,
}

impl Done {
    /// Success with this output.
    pub fn out(text: impl Into<Vec<u8>>) -> Self {
        Self { stdout: text.into(), ..Self::default() }
    }

    /// Failure with this exit status and error message.
    pub fn failed(status: u32, stderr: impl Into<String>) -> Self {
        Self { status, stdout: Vec::new(), stderr: stderr.into() }
    }

    /// The output of several commands. It is a failure if one of them has failed.
    pub fn of_all(results: impl IntoIterator<Item = Result<Self, Self>>) -> Result<Self, Self> {
        let mut all = Self::default();
        for Ok(one) | Err(one) in results {
            all.status = all.status.max(one.status);
            all.stdout.extend(one.stdout);
            all.stderr += &one.stderr;
        }
        if all.status == 0 { Ok(all) } else { Err(all) }
    }

    /// The requested item does not exist.
    pub fn not_there() -> Self {
        Self { status: NOT_THERE, ..Self::default() }
    }
}

/// Converts an error of the file system to the message of a tool: `what: why`, with status 1.
pub fn complain(what: impl Display) -> impl Fn(Errno) -> Done {
    move |why| Done::failed(1, format!("{what}: {}\n", why.words()))
}

/// Error of the shell in a line of an operation's script. banister adds one line before the script.
pub fn sh(line: u32, what: &str) -> String {
    format!("/bin/sh: {}: {what}\n", line + 1)
}

/// Refuses paths on which the shell scripts run no recursive command.
pub fn check_depth(paths: &[&Path]) -> Result<(), Done> {
    if paths.iter().all(|p| deep_enough(p)) {
        return Ok(());
    }
    Err(Done::failed(1, format!("refused: {}\n", paths[0].display())))
}

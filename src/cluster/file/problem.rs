//! Problems of a cluster file, in a form that is safe to print.

use std::{fmt, path::PathBuf};

use crate::lang::is_hidden;

/// Maximum number of reported problems, so that a wrong file does not fill the terminal.
pub(super) const MAX_PROBLEMS: usize = 100;

/// A problem in a cluster file, and its fix.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    /// Starts at 1. `None` if the problem concerns the whole file.
    pub line: Option<usize>,
    /// Values from the file are quoted and contain no control characters.
    pub what: String,
    pub fix: String,
}

impl Problem {
    pub(super) fn new(line: Option<usize>, what: impl Into<String>, fix: impl Into<String>) -> Self {
        Self { line, what: what.into(), fix: fix.into() }
    }
}

/// All problems of a cluster file. Displayed as `FILE:LINE: what; fix`, one per line.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub struct FileErrors {
    /// Path as the operator gave it.
    pub path: PathBuf,
    /// Sorted by line; problems of the whole file come first. Never empty.
    pub problems: Vec<Problem>,
}

impl fmt::Display for FileErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path: String = self.path.to_string_lossy().chars().flat_map(safe_char).collect();
        let lines = self.problems.iter().map(|problem| {
            let line = problem.line.map_or(String::new(), |line| format!("{line}:"));
            format!("{path}:{line} {}; {}", problem.what, problem.fix)
        });
        f.write_str(&lines.collect::<Vec<_>>().join("\n"))
    }
}

/// Quotes a value for a message: in backticks, at most 60 characters, with control and direction characters escaped.
/// The file can come from an untrusted source and must not control the terminal.
pub fn quoted(text: &str) -> String {
    let mut out: String = "`".into();
    out.extend(text.chars().take(60).flat_map(safe_char));
    out.push_str(if text.chars().nth(60).is_some() { "…`" } else { "`" });
    out
}

fn safe_char(c: char) -> impl Iterator<Item = char> {
    // A no-break space looks like a normal one, so escape it: otherwise the message would not show the problem.
    let safe = !is_hidden(c) && (c == ' ' || !c.is_whitespace());
    let escape = (!safe).then(|| c.escape_default());
    escape.into_iter().flatten().chain(safe.then_some(c))
}

//! Reads the cluster file and reports all problems at once.
//!
//! The modules in order: `tree` (YAML with line numbers), `fields` (known keys, types), `check` (single values),
//! `build` (the schema), `cross` (duplicates and contradictions). Only a syntax error stops the checks early.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    fmt,
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use super::Cluster;
use crate::lang::is_hidden;

mod build;
mod check;
mod cross;
mod edit;
mod fields;
mod hosts;
mod layout;
#[cfg(test)]
mod tests;
mod tree;
mod write;

pub use edit::Edit;
pub use write::write;

/// Maximum size of a cluster file in bytes. 1000 hosts need much less.
pub const MAX_BYTES: usize = 1 << 20;

/// Maximum number of reported problems, so that a wrong file does not fill the terminal.
const MAX_PROBLEMS: usize = 100;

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
    fn new(line: Option<usize>, what: impl Into<String>, fix: impl Into<String>) -> Self {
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

/// Reads and checks a cluster file. `~` in paths means the home directory of the current user.
pub fn load(path: &Path) -> Result<Cluster, FileErrors> {
    let text = read(path).map_err(|p| FileErrors { path: path.to_owned(), problems: vec![p] })?;
    // With an empty or relative HOME, `~` would depend on the current directory.
    let home = std::env::home_dir().filter(|h| h.is_absolute());
    parse(&text, path, home.as_deref())
}

/// Checks the text of a cluster file. `path` is only used in messages; `home` replaces `~`.
pub fn parse(text: &str, path: &Path, home: Option<&Path>) -> Result<Cluster, FileErrors> {
    let reader = Reader { home, ..Reader::default() };
    let cluster = tree::read(text, &reader).and_then(|root| build::cluster(root, path, &reader));
    let mut problems = reader.problems.into_inner();
    match cluster {
        Some(cluster) if problems.is_empty() => return Ok(cluster),
        // Every `None` should come with a problem. If one is missing, this must still be an error.
        None if problems.is_empty() => {
            let fix = trs!("compare it with the sample in the README");
            problems.push(Problem::new(None, trs!("the file cannot be parsed"), fix));
        }
        _ => {}
    }
    problems.sort_by_key(|p| p.line);
    let more = problems.len().saturating_sub(MAX_PROBLEMS);
    if more > 0 {
        problems.truncate(MAX_PROBLEMS);
        let last = problems.last().and_then(|p| p.line);
        let what = tr!("{more} more problems are not shown", more);
        problems.push(Problem::new(last, what, trs!("fix these first")));
    }
    Err(FileErrors { path: path.to_owned(), problems })
}

/// Context of all checks. Collects their problems.
#[derive(Default)]
struct Reader<'a> {
    /// Replaces `~`.
    home: Option<&'a Path>,
    problems: RefCell<Vec<Problem>>,
    /// Lines of the keys in the file, by dotted path such as `layout.etcd.data`.
    lines: RefCell<BTreeMap<String, usize>>,
}

impl Reader<'_> {
    fn report(&self, line: usize, what: impl Into<String>, fix: impl Into<String>) {
        self.problems.borrow_mut().push(Problem::new(Some(line), what, fix));
    }

    /// Reports a problem of the whole file.
    fn report_whole(&self, what: impl Into<String>, fix: impl Into<String>) {
        self.problems.borrow_mut().push(Problem::new(None, what, fix));
    }
}

fn read(path: &Path) -> Result<String, Problem> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_BYTES as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| unreadable(&error))?;
    if bytes.len() > MAX_BYTES {
        let what = tr!("the file is larger than {size} KiB", size = MAX_BYTES >> 10);
        return Err(Problem::new(None, what, trs!("check that this is a cluster file")));
    }
    String::from_utf8(bytes).map_err(|error| {
        let before = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = before.split(|b| *b == b'\n').count();
        Problem::new(Some(line), trs!("this line is not UTF-8 text"), trs!("save the file as UTF-8"))
    })
}

fn unreadable(error: &io::Error) -> Problem {
    let (what, fix) = match error.kind() {
        io::ErrorKind::NotFound => {
            (trs!("file not found"), trs!("check the path, or start from the sample in the README"))
        }
        io::ErrorKind::PermissionDenied => (trs!("no permission to read the file"), trs!("check its owner and mode")),
        io::ErrorKind::IsADirectory => (trs!("this is a directory"), trs!("add the name of the cluster file")),
        _ => {
            let what = tr!("cannot read the file: {error}", error);
            return Problem::new(None, what, trs!("check the path and the disk"));
        }
    };
    Problem::new(None, what, fix)
}

/// Quotes a value for a message: in backticks, at most 60 characters, with control and direction characters escaped.
/// The file can come from an untrusted source and must not control the terminal.
fn quoted(text: &str) -> String {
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

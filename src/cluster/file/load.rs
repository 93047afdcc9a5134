//! Reads a cluster file from the disk, and runs all checks on its text.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use super::{FileErrors, MAX_PROBLEMS, Problem, Reader, build, tree, typed};
use crate::cluster::Cluster;

/// Maximum size of a cluster file in bytes. 1000 hosts need much less.
pub const MAX_BYTES: usize = 1 << 20;

/// Reads and checks a cluster file. `~` in paths means the home directory of the current user.
pub fn load(path: &Path) -> Result<Cluster, FileErrors> {
    let text = read_text(path)?;
    // With an empty or relative HOME, `~` would depend on the current directory.
    let home = std::env::home_dir().filter(|h| h.is_absolute());
    parse(&text, path, home.as_deref())
}

/// Reads a text file of limited size.
pub fn read_text(path: &Path) -> Result<String, FileErrors> {
    read(path).map_err(|problem| FileErrors { path: path.to_owned(), problems: vec![problem] })
}

/// Names the characters that were typed in place of YAML's, if a text `is_valid` with the right ones.
pub fn mistyped(text: &str, path: &Path, is_valid: impl Fn(&str) -> bool) -> Option<FileErrors> {
    let mut problems = typed::correct(text).filter(|corrected| is_valid(&corrected.text))?.problems;
    problems.truncate(MAX_PROBLEMS);
    Some(FileErrors { path: path.to_owned(), problems })
}

/// Checks the text of a cluster file. `path` is only used in messages; `home` replaces `~`.
pub fn parse(text: &str, path: &Path, home: Option<&Path>) -> Result<Cluster, FileErrors> {
    let check = |text: &str| {
        let reader = Reader { home, ..Reader::default() };
        let cluster = tree::read(text, &reader).and_then(|root| build::cluster(root, path, &reader));
        (cluster, reader.problems.into_inner())
    };
    let (cluster, mut problems) = check(text);
    if let Some(corrected) = typed::correct(text) {
        // A path can contain such characters. They are the cause only if the problems change without them.
        if corrected.hides_key || (!problems.is_empty() && check(&corrected.text).1 != problems) {
            problems = corrected.problems;
        }
    }
    match cluster {
        Some(cluster) if problems.is_empty() => return Ok(cluster),
        // Every `None` should come with a problem. If one is missing, this must still be an error.
        None if problems.is_empty() => {
            let fix = trs!("compare it with the sample in docs/masters.md");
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
            (trs!("file not found"), trs!("check the path, or start from the sample in docs/masters.md"))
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

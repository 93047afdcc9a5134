//! Reads asciicast v2 files from banister or other programs.

use std::{
    fs::File,
    io::{BufRead as _, BufReader, Read as _},
    path::{Path, PathBuf},
    time::Duration,
};

use serde::Deserialize;

use crate::remote::clean;

/// Maximum columns and rows that a file can have.
const LARGEST: (u16, u16) = (1000, 500);

/// Maximum number of bytes to read: days of a busy screen.
const MOST: u64 = 512 << 20;

/// Maximum length of a recording in seconds. A longer one is an error in the file.
const LONGEST: f64 = 1e7;

#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum CastError {
    #[error("{}", tr!("cannot create the recording {path}: {why}; choose another file", path = path.display(), why))]
    Create { path: PathBuf, why: String },
    #[error("{}", tr!("cannot read the recording {path}: {why}; choose a file that you can read", path = path.display(), why))]
    Unreadable { path: PathBuf, why: String },
    #[error("{}", tr!("{path} line {line}: {why}; banister only plays asciicast v2 files, from --record or asciinema", path = path.display(), line, why))]
    Malformed {
        path: PathBuf,
        /// Starts at 1.
        line: usize,
        why: String,
    },
}

#[derive(Debug, Clone, PartialEq)]
pub struct Cast {
    /// Columns and rows at the start.
    pub size: (u16, u16),
    /// Without control characters.
    pub title: String,
    pub events: Vec<Event>,
}

#[derive(Debug, Clone, PartialEq)]
pub struct Event {
    /// Time since the start of the recording.
    pub at: Duration,
    pub what: What,
}

/// Event types that can be played. Keys, markers and unknown types are skipped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum What {
    Output(String),
    /// Columns and rows.
    Resize(u16, u16),
}

#[derive(Deserialize)]
struct Header {
    version: u64,
    width: u16,
    height: u16,
    #[serde(default)]
    title: String,
}

/// Reads a recording. Ignores an incomplete last line, which remains after a crash of the recorder.
pub fn read(path: &Path) -> Result<Cast, CastError> {
    let unreadable = |e: std::io::Error| CastError::Unreadable { path: path.to_owned(), why: e.to_string() };
    let malformed =
        |line: usize, why: String| CastError::Malformed { path: path.to_owned(), line, why: clean::line(&why) };
    let file = File::open(path).map_err(unreadable)?;
    let mut lines = BufReader::new(file.take(MOST)).split(b'\n');
    let first = lines.next().transpose().map_err(unreadable)?.unwrap_or_default();
    let header: Header =
        serde_json::from_slice(&first).map_err(|e| malformed(1, tr!("no asciicast header: {e}", e)))?;
    if header.version != 2 {
        return Err(malformed(1, tr!("unsupported asciicast version {version}", version = header.version)));
    }
    let size = believable(header.width, header.height).ok_or_else(|| {
        malformed(1, tr!("invalid terminal size {size}", size = format_args!("{}x{}", header.width, header.height)))
    })?;
    let mut cast = Cast { size, title: clean::line(&header.title), events: Vec::new() };
    let mut torn: Option<(usize, String)> = None;
    let mut last = Duration::ZERO;
    for (at, line) in lines.enumerate() {
        let number = at + 2;
        let line = line.map_err(unreadable)?;
        if line.iter().all(u8::is_ascii_whitespace) {
            continue;
        }
        if let Some((line, why)) = torn {
            return Err(malformed(line, why));
        }
        let (seconds, kind, text) = match serde_json::from_slice::<(f64, String, String)>(&line) {
            Ok(event) => event,
            Err(e) => {
                torn = Some((number, e.to_string()));
                continue;
            }
        };
        if !(0.0..=LONGEST).contains(&seconds) {
            return Err(malformed(number, tr!("invalid event time {seconds} s", seconds)));
        }
        // Time never goes backwards, even if the file says so.
        last = last.max(Duration::from_secs_f64(seconds));
        let what = match kind.as_str() {
            "o" => What::Output(text),
            "r" => {
                let (columns, rows) = text
                    .split_once('x')
                    .and_then(|(c, r)| believable(c.parse().ok()?, r.parse().ok()?))
                    .ok_or_else(|| malformed(number, tr!("invalid terminal size {size}", size = text)))?;
                What::Resize(columns, rows)
            }
            _ => continue,
        };
        cast.events.push(Event { at: last, what });
    }
    Ok(cast)
}

fn believable(columns: u16, rows: u16) -> Option<(u16, u16)> {
    ((1..=LARGEST.0).contains(&columns) && (1..=LARGEST.1).contains(&rows)).then_some((columns, rows))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reading(text: &str) -> Result<Cast, CastError> {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x.cast");
        std::fs::write(&path, text).unwrap();
        read(&path)
    }

    const HEAD: &str = "{\"version\": 2, \"width\": 80, \"height\": 24, \"theme\": {}}\n";

    #[test]
    fn what_asciinema_writes_is_read() {
        let text = format!(
            "{HEAD}[0.1, \"o\", \"a\"]\n[0.2, \"i\", \"secret\"]\n[0.3, \"m\", \"\"]\n[0.05, \"r\", \"90x30\"]\n\n"
        );
        let expected = [
            Event { at: Duration::from_millis(100), what: What::Output("a".into()) },
            // Time never runs backwards.
            Event { at: Duration::from_millis(300), what: What::Resize(90, 30) },
        ];
        assert_eq!(reading(&text).unwrap().events, expected);
    }

    #[test]
    fn a_torn_last_line_is_left_out_and_a_torn_middle_one_told() {
        assert_eq!(reading(&format!("{HEAD}[0.1, \"o\", \"a\"]\n[0.2, \"o\", \"b")).unwrap().events.len(), 1);
        let why = reading(&format!("{HEAD}[0.1, \"o\n[0.2, \"o\", \"b\"]\n")).unwrap_err().to_string();
        assert!(why.contains("line 2"), "{why}");
    }

    #[test]
    fn what_cannot_be_is_refused_with_its_line() {
        let event = |event: &str| format!("{HEAD}{event}\n[2, \"o\", \"\"]\n");
        let cases = [
            (String::new(), 1, ""),
            ("{}\n".into(), 1, ""),
            ("{\"version\": 3, \"width\": 80, \"height\": 24}\n".into(), 1, "version 3"),
            ("{\"version\": 2, \"width\": 65535, \"height\": 65535}\n".into(), 1, "65535x65535"),
            ("{\"version\": 2, \"width\": 0, \"height\": 24}\n".into(), 1, "0x24"),
            (event("[-1, \"o\", \"\"]"), 2, "-1 s"),
            (event("[1e300, \"o\", \"\"]"), 2, " s"),
            (event("[1, \"r\", \"9x99999\"]"), 2, "9x99999"),
        ];
        for (text, line, says) in cases {
            let why = reading(&text).unwrap_err().to_string();
            assert!(why.contains(&format!("line {line}")) && why.contains(says), "{text}: {why}");
        }
    }
}

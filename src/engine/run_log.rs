//! The run log: one append-only file per run (mode 0600) with versioned JSON lines, each synced to disk. It is safe from
//! secrets: an [`UndoAction`] holds no file content, and [`SecretBytes`](crate::remote::SecretBytes) and
//! operations with content ([`Put`](crate::remote::Put)) have no `Serialize`.

use std::{
    fmt,
    fs::{File, OpenOptions},
    io::{BufRead, BufReader, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use super::{Pace, step::Risk};
use crate::{
    actions::UndoAction,
    guard::{Identity, Intended, Sighting},
    inspect::installer::Advice,
    remote::script::history::LARGEST_LOG,
};

/// Format version. Readers accept this one and all older ones. Version 2 added [`Record::Lock`], version 3
/// [`Record::ActionUndone`], version 4 [`Record::Cluster`], [`Record::Before`] and [`Record::After`].
pub const VERSION: u32 = 4;

/// The kinds of steps that have another name in the logs of release 0.0.1: the stored name, then the current one.
pub const RENAMED_KINDS: [(&str, &str); 3] = [
    ("etcd.rehearse", "etcd.test-tls"),
    ("etcd.joiner-certs", "etcd.new-master-certs"),
    ("proof.final", "verify.final"),
];

/// The current name of a kind of step that was read from a run log.
pub fn current_kind(stored: &str) -> &str {
    RENAMED_KINDS.iter().find(|(old, _)| *old == stored).map_or(stored, |(_, current)| current)
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    pub v: u32,
    /// RFC 3339 in UTC.
    pub at: String,
    #[serde(flatten)]
    pub record: Record,
}

/// Version of a line in any format, even a newer one.
#[derive(Deserialize)]
struct Version {
    v: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "record", rename_all = "kebab-case")]
pub enum Record {
    Run {
        cluster: String,
        /// Cluster file.
        file: PathBuf,
        /// As `user@host`.
        operator: String,
        /// Version of banister.
        banister: String,
        /// Name of the dated backup directory.
        stamp: String,
        /// Whether the run was to go through its last phase. `None` before 0.3.0, whose rollback copies are never pruned.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        has_all_phases: Option<bool>,
    },
    /// The cluster that this run works on.
    Cluster(Identity),
    /// Result of the preflight check.
    #[serde(alias = "survey")]
    Preflight {
        /// Voters and their state, as text.
        etcd: String,
        /// One finding per line, severity first.
        findings: Vec<String>,
    },
    /// This run took over the cluster lock of another run.
    Lock {
        /// Previous holder, as `user@host`.
        holder: String,
        /// Time when the previous holder acquired the lock.
        since: String,
        /// Reason why the lock could be taken over.
        how: String,
    },
    /// Written before the first action of a step, so that the step can be undone even after a crash.
    Intent {
        /// For example `etcd.join@master04`.
        step: String,
        risk: Risk,
        /// `operator`, `--auto-approve` or `undo`, with the name of the second person if there was one.
        confirmed_by: String,
        /// Host and title of each action.
        #[serde(alias = "acts")]
        actions: Vec<String>,
        undo: Vec<UndoAction>,
        #[serde(default)]
        changes: Vec<ChangedFile>,
        /// `None` without prompts, and before 0.3.0.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pace: Option<Pace>,
    },
    /// Written before [`Record::Intent`]: checksums of the things that the step or its undo changes. Repeated
    /// without `found` before an action writes content that it has only just made.
    Before {
        step: String,
        found: Vec<Sighting>,
        /// Only counts if [`Record::After`] is missing.
        intended: Vec<Intended>,
    },
    /// Written after the last action of a step, also after a failure: checksums of the things that it has changed.
    After { step: String, changed: Vec<Sighting> },
    /// What the operator must do after the run.
    Task { text: String },
    /// Written before an action runs.
    #[serde(rename = "act-intent")]
    ActionIntent {
        step: String,
        /// Index into the actions of the step.
        act: usize,
    },
    /// Written after an action has run.
    #[serde(rename = "act-outcome")]
    ActionOutcome {
        step: String,
        /// Index into the actions of the step.
        act: usize,
        /// `None` on success.
        error: Option<String>,
        milliseconds: u64,
    },
    /// Written at the end of a step.
    Outcome {
        step: String,
        /// Results of the verification; empty after a failure.
        #[serde(alias = "proofs")]
        results: Vec<String>,
        /// `None` on success.
        error: Option<String>,
        milliseconds: u64,
    },
    /// The step was done before this run.
    Found {
        step: String,
        /// Observed state, as text.
        seen: String,
    },
    /// One undo action of a step has run. The next undo skips it.
    #[serde(rename = "act-undone")]
    ActionUndone {
        /// Step that is undone.
        step: String,
        undo: UndoAction,
    },
    /// A step was undone right after it failed. Only in versions 1 and 2: since then, an undo has its own
    /// [`Record::Intent`].
    Undone {
        step: String,
        /// `None` on success.
        error: Option<String>,
    },
    End {
        /// Exit code.
        code: u8,
        why: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        inventory: Option<Box<Advice>>,
    },
}

/// Changed file or certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangedFile {
    pub host: String,
    pub path: PathBuf,
    /// Unified diff of a text file, or added and removed SANs of a certificate.
    pub diff: String,
}

/// Error of a run log. A run stops if it can't write its run log.
#[derive(Debug, Clone, thiserror::Error, PartialEq, Eq)]
pub enum RunLogError {
    #[error("{}", tr!("could not write the run log {path}: {why}; free up space or set XDG_STATE_HOME to a directory with free space, then run again", path = path.display(), why))]
    Write { path: PathBuf, why: String },
    /// The file can't be read, or is not a run log.
    #[error("{}", tr!("could not read the run log {path}, line {line}: {why}", path = path.display(), line, why))]
    Read {
        path: PathBuf,
        /// Counted from 1; 0 if the file can't be opened.
        line: usize,
        why: String,
    },
}

/// Storage for a run log.
pub trait LogSink: fmt::Debug + Send + Sync {
    /// Appends lines and waits until they would survive a power failure.
    fn append(&mut self, line: &[u8]) -> std::io::Result<()>;
}

impl LogSink for File {
    fn append(&mut self, line: &[u8]) -> std::io::Result<()> {
        self.write_all(line)?;
        self.sync_data()
    }
}

/// Ends the copy of a run log that exceeds [`LARGEST_LOG`]. These lines make the copy count as damaged, so that no undo
/// relies on it.
const TOO_LARGE: &[u8] = b"The rest of this run log is too large for the masters.\nIt is on the machine that ran it.\n";

#[derive(Debug)]
pub struct RunLog {
    /// What the masters get of it.
    copy: Vec<u8>,
    sink: Box<dyn LogSink>,
    path: PathBuf,
    /// First write error. The file may end with half a line, so nothing may be written after it.
    broken: Option<RunLogError>,
}

impl RunLog {
    /// Creates a run log (0600), and its directory (0700) if needed.
    pub fn create(path: &Path) -> Result<Self, RunLogError> {
        let fail = |e: std::io::Error| RunLogError::Write { path: path.to_owned(), why: e.to_string() };
        if let Some(dir) = path.parent() {
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(fail)?;
        }
        let file = OpenOptions::new().append(true).create_new(true).mode(0o600).open(path).map_err(fail)?;
        // Sync the directory too, so that the file name survives a power failure.
        if let Some(dir) = path.parent() {
            File::open(dir).and_then(|d| d.sync_all()).map_err(fail)?;
        }
        Ok(Self::on(Box::new(file), path))
    }

    /// Creates a run log on storage that is already open.
    pub fn on(sink: Box<dyn LogSink>, path: &Path) -> Self {
        Self { copy: Vec::new(), sink, path: path.to_owned(), broken: None }
    }

    pub(super) fn copy(&self) -> &[u8] {
        &self.copy
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Appends a record and waits until it is on disk.
    pub fn write(&mut self, record: Record) -> Result<(), RunLogError> {
        self.write_all([record])
    }

    /// Like [`Self::write`], and waits only once.
    pub fn write_all(&mut self, records: impl IntoIterator<Item = Record>) -> Result<(), RunLogError> {
        if let Some(broken) = &self.broken {
            return Err(broken.clone());
        }
        let fail = |why: String| RunLogError::Write { path: self.path.clone(), why };
        let mut text = Vec::new();
        for record in records {
            let line = Line { v: VERSION, at: jiff::Timestamp::now().to_string(), record };
            serde_json::to_writer(&mut text, &line).map_err(|e| fail(e.to_string()))?;
            text.push(b'\n');
        }
        if text.is_empty() {
            return Ok(());
        }
        let written = self.sink.append(&text).map_err(|e| fail(e.to_string()));
        self.broken = written.as_ref().err().cloned();
        if written.is_ok() && !self.copy.ends_with(TOO_LARGE) {
            let fits = self.copy.len() + text.len() + TOO_LARGE.len() <= LARGEST_LOG;
            self.copy.extend(if fits { &text } else { TOO_LARGE });
        }
        written
    }

    /// Reads a run log. Ignores an incomplete last line, which means that the machine went down while writing. Any
    /// other unreadable line is an error.
    pub fn read(path: &Path) -> Result<Vec<Line>, RunLogError> {
        let fail = |line: usize, why: String| RunLogError::Read { path: path.to_owned(), line, why };
        let file = File::open(path).map_err(|e| fail(0, e.to_string()))?;
        let mut lines = Vec::new();
        let mut torn: Option<(usize, String)> = None;
        for (number, text) in (1..).zip(BufReader::new(file).split(b'\n')) {
            if let Some((line, why)) = torn {
                return Err(fail(line, why));
            }
            let text = text.map_err(|e| fail(number, e.to_string()))?;
            if text.is_empty() {
                continue;
            }
            // Check the version first: the records of a newer program may be unknown here.
            if let Ok(Version { v }) = serde_json::from_slice::<Version>(&text)
                && v > VERSION
            {
                return Err(fail(
                    number,
                    tr!("written by a newer banister (format {version}); use that version", version = v),
                ));
            }
            match serde_json::from_slice::<Line>(&text) {
                Ok(line) => lines.push(line),
                Err(e) => torn = Some((number, e.to_string())),
            }
        }
        Ok(lines)
    }

    /// The lines that are still readable in a run log that [`Self::read`] refuses.
    pub fn salvage(path: &Path) -> Vec<Line> {
        let texts = File::open(path).into_iter().flat_map(|file| BufReader::new(file).split(b'\n'));
        let lines = texts.map_while(Result::ok).filter_map(|text| serde_json::from_slice::<Line>(&text).ok());
        lines.filter(|line| line.v <= VERSION).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn end(code: u8) -> Record {
        Record::End { code, why: "over".into(), inventory: None }
    }

    #[test]
    fn what_is_written_is_read_and_only_the_owner_may() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("deep/run.jsonl");
        let mut run_log = RunLog::create(&path).unwrap();
        run_log.write(end(0)).unwrap();
        run_log.write(end(1)).unwrap();
        let read = RunLog::read(&path).unwrap();
        assert_eq!(read.iter().map(|l| l.record.clone()).collect::<Vec<_>>(), [end(0), end(1)]);
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        assert!(RunLog::create(&path).is_err(), "an old journal is never overwritten");
    }

    #[test]
    fn a_torn_last_line_is_left_out_and_a_torn_middle_one_is_told() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("run.jsonl");
        RunLog::create(&path).unwrap().write(end(0)).unwrap();
        let whole = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, format!("{whole}{}", &whole[..20])).unwrap();
        assert_eq!(RunLog::read(&path).unwrap().len(), 1);
        std::fs::write(&path, format!("{}\n{whole}", &whole[..20])).unwrap();
        assert!(RunLog::read(&path).unwrap_err().to_string().contains("line 1"));
    }

    #[test]
    fn the_copy_of_a_log_that_is_too_large_counts_as_damaged() {
        let dir = tempfile::tempdir().unwrap();
        let mut run_log = RunLog::create(&dir.path().join("run.jsonl")).unwrap();
        run_log.write(end(0)).unwrap();
        run_log.write(Record::Task { text: "x".repeat(LARGEST_LOG) }).unwrap();
        run_log.write(end(0)).unwrap();
        let copy = dir.path().join("copy.jsonl");
        std::fs::write(&copy, run_log.copy()).unwrap();
        assert!(RunLog::read(&copy).unwrap_err().to_string().contains("line 2"));
        assert_eq!(RunLog::salvage(&copy).len(), 1);
    }

    /// The file has one record of each kind.
    #[test]
    fn every_kind_of_record_is_written_as_it_was_read() {
        for text in include_str!("../../tests/fixtures/journal/records.jsonl").lines() {
            let line: Line = serde_json::from_str(text).unwrap();
            assert_eq!(serde_json::to_value(&line).unwrap(), text.parse::<serde_json::Value>().unwrap());
        }
    }

    #[test]
    fn a_disk_that_is_full_is_an_error_and_nothing_is_written_behind_half_a_line() {
        let full = OpenOptions::new().write(true).open("/dev/full").unwrap();
        let mut run_log = RunLog::on(Box::new(full), Path::new("/dev/full"));
        let why = run_log.write(end(0)).unwrap_err().to_string();
        assert!(why.contains("No space left on device") && why.contains("run again"), "{why}");
        let dir = tempfile::tempdir().unwrap();
        let room_again = File::create(dir.path().join("x")).unwrap();
        run_log.sink = Box::new(room_again);
        assert_eq!(run_log.write(end(0)).unwrap_err().to_string(), why, "room came too late for this run");
    }

    #[test]
    fn old_formats_still_load() {
        let fixture = |name: &str| {
            let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/journal").join(name);
            RunLog::read(&path).unwrap()
        };
        let lines = fixture("v1.jsonl");
        assert!(matches!(&lines[0].record, Record::Run { cluster, .. } if cluster == "prod"));
        assert!(matches!(&lines[1].record, Record::Intent { undo, .. } if undo.len() == 2));
        let lines = fixture("v2.jsonl");
        assert!(matches!(&lines[1].record, Record::Lock { holder, .. } if holder == "li@jump02"));
        let lines = fixture("v3.jsonl");
        assert!(matches!(&lines[2].record, Record::ActionUndone { step, .. } if step == "etcd.host@master04"));
        let lines = fixture("v4.jsonl");
        assert!(matches!(&lines[1].record, Record::Cluster(identity) if identity.hosts.len() == 2));
        assert!(matches!(&lines[4].record, Record::After { changed, .. } if changed.len() == 1));
        assert!(lines.iter().all(|l| l.v == 4) && VERSION == 4, "a new version needs a fixture of its own");
    }

    #[test]
    fn a_journal_of_a_newer_program_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("run.jsonl");
        let newer = r#"{"v":99,"at":"t","record":"end","code":0,"why":""}"#;
        std::fs::write(&path, format!("{newer}\n{newer}\n")).unwrap();
        assert!(RunLog::read(&path).unwrap_err().to_string().contains("newer banister (format 99)"));
    }
}

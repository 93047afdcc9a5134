//! Where the run logs of a cluster are kept.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
};

use crate::engine::{RunLog, run_log::Line};

/// The run logs under the name of one cluster.
pub trait RunLogs: Send + Sync {
    /// The names of all run logs, oldest first.
    fn names(&self) -> Result<Vec<PathBuf>, String>;

    fn read(&self, name: &Path) -> Result<Vec<Line>, String>;

    /// The readable lines of a run log that [`Self::read`] refuses.
    fn salvage(&self, _name: &Path) -> Vec<Line> {
        Vec::new()
    }

    fn create(&self, name: &str) -> Result<RunLog, String>;

    /// The name for a run that begins now. It sorts after all others, even if the clock of another machine is ahead.
    fn next_name(&self, now: jiff::Timestamp) -> String {
        const TIME: &str = "%Y%m%dT%H%M%S%.3fZ";
        let after = |path: &PathBuf| {
            let (time, _) = path.file_name()?.to_str()?.split_once('-')?;
            let time = jiff::civil::DateTime::strptime(TIME, time).ok()?.in_tz("UTC").ok()?.timestamp();
            time.checked_add(std::time::Duration::from_millis(1)).ok()
        };
        let at = self.names().unwrap_or_default().iter().filter_map(after).fold(now, Ord::max);
        format!("{}-{}.jsonl", at.strftime(TIME), std::process::id())
    }
}

/// A directory with one file for each run.
#[derive(Debug, Clone)]
pub struct RunLogDir(pub PathBuf);

impl RunLogs for RunLogDir {
    fn names(&self) -> Result<Vec<PathBuf>, String> {
        let mut files: Vec<PathBuf> = match std::fs::read_dir(&self.0) {
            Ok(entries) => entries.flatten().map(|entry| entry.path()).collect(),
            Err(e) if e.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            Err(e) => return Err(tr!("cannot read {dir}: {e}; fix this, then run again", dir = self.0.display(), e)),
        };
        files.retain(|file| file.extension().is_some_and(|extension| extension == "jsonl"));
        // File names start with the time of the run.
        files.sort();
        Ok(files)
    }

    fn read(&self, name: &Path) -> Result<Vec<Line>, String> {
        RunLog::read(name).map_err(|e| e.to_string())
    }

    fn salvage(&self, name: &Path) -> Vec<Line> {
        RunLog::salvage(name)
    }

    fn create(&self, name: &str) -> Result<RunLog, String> {
        RunLog::create(&self.0.join(name)).map_err(|e| e.to_string())
    }
}

/// The latest run logs of a [routine](super::Nature::Routine). They are for people: no run continues another.
pub struct RoutineLogs(pub RunLogDir);

impl RoutineLogs {
    pub const KEPT: usize = 30;
}

impl RunLogs for RoutineLogs {
    fn names(&self) -> Result<Vec<PathBuf>, String> {
        Ok(Vec::new())
    }

    fn read(&self, name: &Path) -> Result<Vec<Line>, String> {
        self.0.read(name)
    }

    fn create(&self, name: &str) -> Result<RunLog, String> {
        for old in self.0.names()?.iter().rev().skip(Self::KEPT - 1) {
            // One that stays does no harm.
            let _ = std::fs::remove_file(old);
        }
        self.0.create(name)
    }
}

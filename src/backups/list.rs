//! The small JSON files that tell about verified backups. One is beside each backup, and one in the directory of its cluster.

use std::{
    cmp::Reverse,
    fs::{self, DirBuilder},
    io::{self, Read, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};

use super::{
    Backup, History, Point,
    error::{BackupError, Problem, unwritable},
    manifest::{FORMAT, Summary, Versioned},
};
use crate::pki::hex;

/// The result of a backup's upload command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Upload {
    /// It is also false while the command runs, so that an interrupted upload counts as failed.
    pub succeeded: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    pub path: PathBuf,
    pub summary: Summary,
    /// From the summary. If that has none, the search for backups reads it from the snapshot.
    pub history: History,
    /// `None` if it was taken without an upload command.
    pub upload: Option<Upload>,
    /// The operator who has taken it, as `user@host`, if the file is not on this machine.
    pub taken_by: Option<String>,
    sha256: Option<String>,
}

/// The record of the newest backup that the masters keep.
#[derive(Serialize, Deserialize)]
struct SharedRecord {
    operator: String,
    /// The directory with the backups of all clusters on the operator's machine.
    home: Option<PathBuf>,
    path: PathBuf,
    upload: Option<Upload>,
    summary: Summary,
}

impl Listed {
    /// Its record for the masters. `dir` is the directory in which [`list`] has found it.
    pub fn to_shared(&self, operator: &str, dir: &Path) -> Vec<u8> {
        let Self { path, summary, upload, .. } = self.clone();
        let home = dir.parent().map(Path::to_owned);
        let content = SharedRecord { operator: operator.to_owned(), home, path, upload, summary };
        serde_json::to_vec(&Versioned { format: FORMAT, content }).unwrap_or_default()
    }

    /// The inverse of [`Self::to_shared`]. It is `None` for a backup of this machine, whose file may have been deleted since.
    pub fn from_shared(json: &[u8], operator: &str, dir: &Path) -> Option<Self> {
        let Versioned::<SharedRecord> { format, content } = serde_json::from_slice(json).ok()?;
        let is_own = content.operator.rsplit('@').next() == operator.rsplit('@').next()
            && content.home.as_deref() == dir.parent();
        (format == FORMAT && !is_own).then(|| Self {
            upload: content.upload,
            taken_by: Some(content.operator),
            ..Self::new(content.path, content.summary, None)
        })
    }

    /// Its path, after the operator and the machine if it is elsewhere.
    pub fn location(&self) -> String {
        let machine = self.taken_by.as_ref().map(|operator| format!("{operator}:")).unwrap_or_default();
        format!("{machine}{}", self.path.display())
    }

    /// `sha256` is the checksum of the whole file.
    pub fn new(path: PathBuf, summary: Summary, sha256: Option<String>) -> Self {
        let history = summary.lineage.as_ref().map(|lineage| lineage.history.clone()).unwrap_or_default();
        Self { path, summary, history, upload: None, taken_by: None, sha256 }
    }

    pub fn point(&self) -> Point {
        Point { history: self.history.clone(), revision: self.summary.revision, time: self.summary.taken }
    }

    /// Reads the whole file. For an encrypted backup of an earlier version, only the size and the first line can be checked.
    pub fn is_intact(&self) -> bool {
        match Backup::open(&self.path, None) {
            Ok(backup) => backup.verify(drop).is_ok(),
            Err(error) if error.problem == Problem::NeedsKey => {
                self.sha256.is_none() || sha256_of(&self.path).ok() == self.sha256
            }
            Err(_) => false,
        }
    }
}

pub(super) fn sha256_of(path: &Path) -> io::Result<String> {
    sha256_from(fs::File::open(path)?)
}

pub(super) fn sha256_from(mut file: impl Read) -> io::Result<String> {
    let mut sum = Context::new(&SHA256);
    let mut piece = vec![0; 1 << 20];
    while let count @ 1.. = file.read(&mut piece)? {
        sum.update(&piece[..count]);
    }
    Ok(hex(sum.finish().as_ref()))
}

#[derive(Serialize, Deserialize)]
pub(super) struct Record {
    pub path: PathBuf,
    pub size: u64,
    /// The checksum of an encrypted file, which shows damage without the key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sha256: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upload: Option<Upload>,
    pub summary: Summary,
}

/// The verified backups that still exist with their full size, the newest first. `dir` is the directory of a cluster's name,
/// so they can be of several clusters.
pub fn list(dir: &Path) -> Vec<Listed> {
    let files = fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
    let records = files.filter(|file| file.extension().is_some_and(|end| end == "json"));
    let mut all: Vec<_> = records.filter_map(|file| read(&file)).collect();
    all.sort_by_key(|listed| Reverse(listed.summary.taken));
    all
}

fn read(file: &Path) -> Option<Listed> {
    let Versioned::<Record> { format, content } = serde_json::from_slice(&fs::read(file).ok()?).ok()?;
    // The directory can have moved, for example to another machine.
    let beside = file.with_extension("");
    let is_whole = |path: &PathBuf| {
        path.file_name() == file.file_stem() && path.metadata().is_ok_and(|found| found.len() == content.size)
    };
    let path = [beside, content.path].into_iter().find(is_whole)?;
    (format == FORMAT).then(|| Listed { upload: content.upload, ..Listed::new(path, content.summary, content.sha256) })
}

fn records_of(backup: &Path, dir: &Path) -> [PathBuf; 2] {
    let beside = backup.with_added_extension("json");
    [dir.join(beside.file_name().unwrap_or_default()), beside]
}

pub(super) fn create_dir_of(file: &Path) -> io::Result<&Path> {
    let dir = file.parent().unwrap_or(file);
    DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    Ok(dir)
}

impl Record {
    pub fn write(&self, dir: &Path) -> Result<(), BackupError> {
        let write = |path: &Path| {
            let mut file = tempfile::NamedTempFile::new_in(create_dir_of(path)?)?;
            file.write_all(&serde_json::to_vec_pretty(&Versioned { format: FORMAT, content: self })?)?;
            file.as_file().sync_all()?;
            file.persist(path)?;
            Ok(())
        };
        records_of(&self.path, dir).iter().try_for_each(|path| write(path).map_err(unwritable(path)))
    }
}

/// Stores the result of an upload in the records of a backup that [`list`] has found in `dir`.
pub fn record_upload(backup: &Path, dir: &Path, succeeded: bool) -> Result<(), BackupError> {
    let [file, _] = records_of(backup, dir);
    let read = || -> io::Result<Versioned<Record>> { Ok(serde_json::from_slice(&fs::read(&file)?)?) };
    let record = read().map_err(unwritable(&file))?.content;
    Record { upload: Some(Upload { succeeded }), ..record }.write(dir)
}

/// Deletes a backup that [`list`] has found in `dir`, and then its records.
pub fn remove(backup: &Path, dir: &Path) -> Result<(), BackupError> {
    for path in std::iter::once(backup.to_owned()).chain(records_of(backup, dir)) {
        match fs::remove_file(&path) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(unwritable(&path)(error)),
            _ => {}
        }
    }
    Ok(())
}

//! Writes a backup. It gets its name only after it was read again.

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
};

use tempfile::NamedTempFile;

use super::{
    Backup,
    error::{BackupError, unwritable},
    list::{Record, create_dir_of, sha256_of},
    manifest::{Contents, FORMAT, MANIFEST, Manifest, SNAPSHOT, SUMS, Versioned},
    private::Sink,
    stream::BLOCK,
};
use crate::{pki::recipient::PublicKey, remote::op::Owner};

/// Start of the name of an unfinished backup.
const DRAFT: &str = ".banister-partial-";

/// A backup that lacks the bytes of its snapshot. Dropping it deletes its file.
pub struct Draft {
    path: PathBuf,
    file: NamedTempFile,
    sink: Sink,
    snapshot_size: u64,
}

impl Draft {
    pub fn begin(path: &Path, to: &[PublicKey], manifest: &Manifest, contents: &Contents) -> Result<Self, BackupError> {
        let begin = || {
            let file = tempfile::Builder::new().prefix(DRAFT).tempfile_in(create_dir_of(path)?)?;
            // For `remove_drafts`. Some network file systems have no locks.
            let _ = file.as_file().try_lock();
            let mut sink = Sink::new(file.as_file().try_clone()?, to)?;
            write_start(sink.writer(), manifest, contents)?;
            Ok(Self { path: path.to_owned(), file, sink, snapshot_size: manifest.snapshot.size })
        };
        begin().map_err(unwritable(path))
    }

    /// Adds the next bytes of the snapshot.
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        self.sink.writer().write_all(bytes).map_err(unwritable(&self.path))
    }

    /// Verifies the backup, lists it in `dir`, and gives it its name. For `progress`, see [`Backup::verify`].
    pub fn finish(self, dir: &Path, progress: impl FnMut(u64)) -> Result<(), BackupError> {
        let Self { path, file, mut sink, snapshot_size } = self;
        let failed = unwritable(&path);
        let is_encrypted = matches!(sink, Sink::Encrypted(..));
        let padding = snapshot_size.next_multiple_of(BLOCK) - snapshot_size + 2 * BLOCK;
        io::copy(&mut io::repeat(0).take(padding), sink.writer()).map_err(&failed)?;
        let backup = Backup::with_keys(file.path(), sink.finish().map_err(&failed)?)?;
        backup.verify(progress)?;
        if path.exists() {
            return Err(failed(io::ErrorKind::AlreadyExists.into()));
        }
        // A record without its backup is ignored, but a backup without its record would never be deleted.
        let size = file.as_file().metadata().map_err(&failed)?.len();
        let sha256 = is_encrypted.then(|| sha256_of(file.path())).transpose().map_err(&failed)?;
        Record { path: path.clone(), size, sha256, upload: None, summary: backup.summary }.write(dir)?;
        file.persist(&path).map_err(|error| failed(error.error))?;
        create_dir_of(&path).and_then(File::open).and_then(|dir| dir.sync_all()).map_err(&failed)
    }
}

/// Writes all that comes before the bytes of the snapshot.
fn write_start(out: &mut dyn Write, manifest: &Manifest, contents: &Contents) -> io::Result<()> {
    let mut add = |name: &Path, mode, owner: &Owner, size, content: &[u8]| {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::Regular);
        header.set_size(size);
        header.set_mode(mode);
        header.set_mtime(manifest.summary.taken.as_second().unsigned_abs());
        header.set_uid(owner.user.parse().unwrap_or(0));
        header.set_gid(owner.group.parse().unwrap_or(0));
        // A builder on `out` would end the archive when it is dropped.
        let mut part = tar::Builder::new(Vec::new());
        part.append_data(&mut header, name, content)?;
        out.write_all(part.get_ref())
    };
    let json = serde_json::to_vec_pretty(&Versioned { format: FORMAT, content: manifest })?;
    for (name, content) in [(MANIFEST, &json[..]), (SUMS, manifest.sums(&json).as_bytes())] {
        add(name.as_ref(), 0o600, &Owner::root(), content.len() as u64, content)?;
    }
    for file in manifest.files() {
        let content = contents.get(&file.blob.sha256).ok_or(io::ErrorKind::NotFound)?;
        add(&file.name, file.entry.mode, &file.entry.owner, file.blob.size, content.expose())?;
    }
    add(SNAPSHOT.as_ref(), 0o600, &Owner::root(), manifest.snapshot.size, &[])
}

/// The unfinished backups that no process writes any more.
fn drafts(dir: &Path) -> impl Iterator<Item = PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    let all = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(DRAFT));
    let is_unused = |file: File| !matches!(file.try_lock(), Err(fs::TryLockError::WouldBlock));
    all.map(|entry| entry.path()).filter(move |path| File::options().write(true).open(path).is_ok_and(is_unused))
}

/// Deletes the unfinished backups of runs that were killed.
pub fn remove_drafts(dir: &Path) -> Result<(), BackupError> {
    drafts(dir).try_for_each(|path| fs::remove_file(&path).map_err(unwritable(&path)))
}

/// Bytes that are free in `dir` after [`remove_drafts`]. Fails if this user can neither write nor create it.
pub fn free_space(dir: &Path) -> Result<u64, BackupError> {
    let read = || {
        let nearest = dir.ancestors().find(|dir| dir.symlink_metadata().is_ok()).unwrap_or(dir);
        let disk = rustix::fs::fstatvfs(tempfile::tempfile_in(nearest)?)?;
        let in_drafts: u64 = drafts(dir).filter_map(|path| Some(path.metadata().ok()?.len())).sum();
        Ok(disk.f_bavail.saturating_mul(disk.f_frsize).saturating_add(in_drafts))
    };
    read().map_err(unwritable(dir))
}

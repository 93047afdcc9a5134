//! Opens a backup, and compares its parts with their checksums.

use std::{
    fmt,
    io::{self, Read, Seek, SeekFrom},
    path::{Path, PathBuf},
    sync::Arc,
};

use ring::digest::{Context, SHA256};
use serde_json::Value;

use super::{
    error::{BackupError, Problem, damaged, unreadable},
    manifest::{Blob, Contents, FORMAT, MANIFEST, Manifest, Master, SNAPSHOT, SUMS, Summary},
    private::is_snapshot,
    stream::{self, BLOCK, Container, Source},
};
use crate::{
    pki::{hex, recipient::Keys},
    remote::SecretBytes,
};

/// Limit for each part but the snapshot, in bytes.
pub const LARGEST_PART: u64 = 32 << 20;

/// Tells a backup from an etcd snapshot, by its first bytes. If those are encrypted, only its name tells.
pub fn is_backup(path: &Path) -> bool {
    match Container::of(path) {
        Ok(Some(Container::Tar)) => true,
        Ok(Some(Container::Age)) => !is_snapshot(path),
        Ok(None) | Err(_) => false,
    }
}

/// The snapshot in a backup, or in a file of its own. Both can be encrypted.
pub fn open_snapshot(path: &Path, identity: Option<&Path>) -> Result<Box<dyn Source>, BackupError> {
    if Container::of(path).map_err(unreadable(path))?.is_none() {
        return Ok(Box::new(std::fs::File::open(path).map_err(unreadable(path))?));
    }
    let keys = identity.map(stream::read_keys).transpose()?.unwrap_or_default();
    let mut source = stream::open(path, &keys)?;
    if Container::at_start_of(&mut source).map_err(damaged(path))? == Some(Container::Tar) {
        return Ok(Box::new(Backup::with_keys(path, keys)?.snapshot()?));
    }
    source.rewind().map_err(damaged(path))?;
    Ok(source)
}

/// A backup of full length, whose files match their checksums. Only [`Self::verify`] reads the whole snapshot.
#[derive(Clone)]
pub struct Backup {
    pub path: PathBuf,
    pub summary: Summary,
    pub masters: Vec<Master>,
    pub contents: Contents,
    /// Size and checksum of the snapshot.
    pub database: Blob,
    /// Position of the snapshot in the tar file.
    start: u64,
    keys: Arc<Keys>,
}

impl fmt::Debug for Backup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Backup({})", self.path.display())
    }
}

impl Backup {
    /// `identity` is a file of `age-keygen`.
    pub fn open(path: &Path, identity: Option<&Path>) -> Result<Self, BackupError> {
        Self::with_keys(path, identity.map(stream::read_keys).transpose()?.unwrap_or_default())
    }

    pub(super) fn with_keys(path: &Path, keys: Keys) -> Result<Self, BackupError> {
        let mut source = stream::open(path, &keys)?;
        let mut archive = tar::Archive::new(&mut source);
        let mut parts = Parts { path, entries: archive.entries().map_err(damaged(path))? };
        let manifest = parts.manifest()?;
        let mut contents = Contents::new();
        for file in manifest.files() {
            let content = parts.read(&file.name)?;
            if Blob::of(content.expose()) != *file.blob {
                return Err(differs(path, &file.name));
            }
            contents.insert(file.blob.sha256.clone(), content);
        }
        let start = parts.find(SNAPSHOT.as_ref())?.raw_file_position();
        let length = source.seek(SeekFrom::End(0)).map_err(damaged(path))?;
        let Manifest { summary, snapshot, masters } = manifest;
        if length.saturating_sub(start + 2 * BLOCK) < snapshot.size {
            return Err(incomplete(path, SNAPSHOT.as_ref()));
        }
        Ok(Self { path: path.to_owned(), summary, masters, contents, database: snapshot, start, keys: Arc::new(keys) })
    }

    /// The snapshot, as etcdctl saved it.
    pub fn snapshot(&self) -> Result<impl Read + Seek + Send + use<>, BackupError> {
        let source = stream::open(&self.path, &self.keys)?;
        stream::part(source, self.start, self.database.size).map_err(damaged(&self.path))
    }

    /// Compares the snapshot with its checksum. `progress` gets the number of bytes so far, once for each MiB.
    pub fn verify(&self, mut progress: impl FnMut(u64)) -> Result<(), BackupError> {
        let mut snapshot = self.snapshot()?;
        let mut sum = Context::new(&SHA256);
        let mut piece = Vec::new();
        let mut done = 0;
        while snapshot.by_ref().take(1 << 20).read_to_end(&mut piece).map_err(damaged(&self.path))? > 0 {
            sum.update(&piece);
            done += piece.len() as u64;
            progress(done);
            piece.clear();
        }
        if hex(sum.finish().as_ref()) == self.database.sha256 {
            Ok(())
        } else {
            Err(differs(&self.path, SNAPSHOT.as_ref()))
        }
    }
}

fn differs(backup: &Path, part: &Path) -> BackupError {
    damaged(backup)(tr!("{part} does not match its checksum", part = part.display()))
}

fn incomplete(backup: &Path, part: &Path) -> BackupError {
    damaged(backup)(tr!("{part} is incomplete", part = part.display()))
}

/// The parts of an archive, which have a fixed order.
struct Parts<'a, R: Read> {
    path: &'a Path,
    entries: tar::Entries<'a, R>,
}

impl<'a, R: Read> Parts<'a, R> {
    /// The errors of tar quote what they took for a header, and that can be a key. So they are not shown.
    fn advance(&mut self, name: &Path) -> Result<tar::Entry<'a, R>, BackupError> {
        self.entries.next().and_then(io::Result::ok).ok_or_else(|| incomplete(self.path, name))
    }

    fn find(&mut self, name: &Path) -> Result<tar::Entry<'a, R>, BackupError> {
        let entry = self.advance(name)?;
        if entry.path().is_ok_and(|own| own == name) {
            return Ok(entry);
        }
        Err(if name == Path::new(MANIFEST) { Problem::NoBackup.at(self.path) } else { incomplete(self.path, name) })
    }

    fn read(&mut self, name: &Path) -> Result<SecretBytes, BackupError> {
        let mut content = Vec::new();
        self.find(name)?.take(LARGEST_PART).read_to_end(&mut content).map_err(damaged(self.path))?;
        Ok(SecretBytes::new(content))
    }

    fn manifest(&mut self) -> Result<Manifest, BackupError> {
        let json = self.read(MANIFEST.as_ref())?;
        let value: Value = serde_json::from_slice(json.expose()).map_err(damaged(self.path))?;
        match value["format"].as_u64() {
            Some(FORMAT) => {}
            Some(format) => return Err(Problem::Newer(format).at(self.path)),
            None => return Err(Problem::NoBackup.at(self.path)),
        }
        let manifest: Manifest = serde_json::from_value(value).map_err(damaged(self.path))?;
        if self.read(SUMS.as_ref())?.expose() != manifest.sums(json.expose()).as_bytes() {
            return Err(differs(self.path, MANIFEST.as_ref()));
        }
        Ok(manifest)
    }
}

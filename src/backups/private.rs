//! Saves a file with secrets on this machine, encrypted if there are recipients.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::{Path, PathBuf},
};

use age::stream::StreamWriter;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use super::{
    list::{create_dir_of, sha256_from, sha256_of},
    stream,
};
use crate::pki::recipient::{Keys, PublicKey, encryptor};

const ENCRYPTED: &str = "age";

/// The name that a file gets with these recipients.
pub fn name_for(path: PathBuf, to: &[PublicKey]) -> PathBuf {
    if to.is_empty() { path } else { path.with_added_extension(ENCRYPTED) }
}

/// Whether a name is that of an encrypted file.
pub fn is_encrypted(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == ENCRYPTED)
}

/// Whether a name is that of a snapshot, encrypted or not.
pub fn is_snapshot(path: &Path) -> bool {
    let plain = if is_encrypted(path) { path.with_extension("") } else { path.to_owned() };
    plain.extension().is_some_and(|extension| extension == "db")
}

pub(super) enum Sink {
    Plain(File),
    /// With a key that opens it.
    Encrypted(Box<StreamWriter<File>>, Keys),
}

impl Sink {
    pub fn new(file: File, to: &[PublicKey]) -> io::Result<Self> {
        if to.is_empty() {
            return Ok(Self::Plain(file));
        }
        let (encryptor, own) = encryptor(to)?;
        Ok(Self::Encrypted(Box::new(encryptor.wrap_output(file)?), own))
    }

    pub fn writer(&mut self) -> &mut dyn Write {
        match self {
            Self::Plain(file) => file,
            Self::Encrypted(stream, _) => stream,
        }
    }

    /// Returns the keys that open the file.
    pub fn finish(self) -> io::Result<Keys> {
        let (file, keys) = match self {
            Self::Plain(file) => (file, Vec::new()),
            Self::Encrypted(stream, own) => (stream.finish()?, own),
        };
        file.sync_all()?;
        Ok(keys)
    }
}

/// A file that only this user can read, and that gets its name when it is complete. Dropping it deletes it.
pub struct PrivateFile {
    path: PathBuf,
    partial: NamedTempFile,
    sink: Sink,
}

impl PrivateFile {
    /// Creates its directory if necessary.
    pub fn create(path: &Path, to: &[PublicKey]) -> io::Result<Self> {
        let dir = create_dir_of(path)?;
        let name = path.with_added_extension("partial");
        // A killed run can have left one.
        let _ = fs::remove_file(&name);
        let partial =
            tempfile::Builder::new().prefix(name.file_name().unwrap_or_default()).rand_bytes(0).tempfile_in(dir)?;
        let sink = Sink::new(partial.as_file().try_clone()?, to)?;
        Ok(Self { path: path.to_owned(), partial, sink })
    }

    pub fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.sink.writer().write_all(bytes)
    }

    pub fn finish(self) -> io::Result<()> {
        self.sink.finish()?;
        self.partial.persist(&self.path)?;
        Ok(())
    }

    /// Finishes a snapshot that has at least this `revision`. Returns `None`, and deletes it, unless reading it again gives this
    /// checksum.
    pub fn finish_snapshot(self, sha256: &str, revision: i64) -> io::Result<Option<SavedSnapshot>> {
        let keys = self.sink.finish()?;
        let of_file = sha256_of(self.partial.path())?;
        let of_content = if keys.is_empty() {
            of_file.clone()
        } else {
            sha256_from(stream::open(self.partial.path(), &keys).map_err(io::Error::other)?)?
        };
        if of_content != sha256 {
            return Ok(None);
        }
        if !keys.is_empty() {
            let mut note = Self::create(&Note::path(&self.path), &[])?;
            note.append(&serde_json::to_vec_pretty(&Note { revision, of_content, of_file })?)?;
            note.finish()?;
        }
        self.partial.persist(&self.path)?;
        Ok(Some(SavedSnapshot { path: self.path, keys }))
    }
}

/// A snapshot that this process has saved, and can read even if it is encrypted.
pub struct SavedSnapshot {
    pub path: PathBuf,
    keys: Keys,
}

impl SavedSnapshot {
    pub fn open(&self) -> io::Result<Box<dyn stream::Source>> {
        if self.keys.is_empty() {
            return Ok(Box::new(File::open(&self.path)?));
        }
        stream::open(&self.path, &self.keys).map_err(io::Error::other)
    }
}

/// What is known about an encrypted snapshot without its key. It is in a JSON file beside the snapshot.
#[derive(Serialize, Deserialize)]
pub struct Note {
    /// The snapshot has at least this revision.
    pub revision: i64,
    #[serde(rename = "content_sha256")]
    of_content: String,
    #[serde(rename = "file_sha256")]
    of_file: String,
}

impl Note {
    pub fn path(snapshot: &Path) -> PathBuf {
        snapshot.with_added_extension("json")
    }

    pub fn of(snapshot: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(Self::path(snapshot)).ok()?).ok()
    }

    /// The checksum of the decrypted snapshot, if its file still has the checksum `of_file`.
    pub fn content_sha256(self, of_file: &str) -> Option<String> {
        (self.of_file == of_file).then_some(self.of_content)
    }
}

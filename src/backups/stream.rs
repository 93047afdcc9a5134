//! The bytes of an archive, encrypted or not.

use std::{
    fs::File,
    io::{self, BufReader, Read, Seek, SeekFrom},
    path::Path,
};

use super::error::{BackupError, Problem, damaged, unreadable};
use crate::pki::recipient::Keys;

/// Size of a header of tar. Content is padded to it, and two empty ones end an archive.
pub(super) const BLOCK: u64 = 512;
const LARGEST_KEY_FILE: u64 = 1 << 20;

pub trait Source: Read + Seek + Send {}

impl<T: Read + Seek + Send> Source for T {}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Container {
    Tar,
    Age,
}

impl Container {
    pub fn of(path: &Path) -> io::Result<Option<Self>> {
        Self::at_start_of(File::open(path)?)
    }

    pub fn at_start_of(content: impl Read) -> io::Result<Option<Self>> {
        let mut start = Vec::new();
        content.take(BLOCK).read_to_end(&mut start)?;
        if start.starts_with(b"age-encryption.org/") {
            return Ok(Some(Self::Age));
        }
        Ok((start.get(257..262) == Some(b"ustar")).then_some(Self::Tar))
    }
}

pub(super) fn read_keys(path: &Path) -> Result<Keys, BackupError> {
    let file = File::open(path).map_err(unreadable(path))?;
    let parsed = age::IdentityFile::from_buffer(BufReader::new(file.take(LARGEST_KEY_FILE))).ok();
    let keys = parsed.and_then(|parsed| parsed.into_identities().ok());
    keys.filter(|keys| !keys.is_empty()).ok_or_else(|| Problem::NoKey.at(path))
}

/// The tar file, decrypted if necessary.
pub(super) fn open(path: &Path, keys: &Keys) -> Result<Box<dyn Source>, BackupError> {
    let file = File::open(path).map_err(unreadable(path))?;
    match Container::of(path).map_err(unreadable(path))? {
        None => Err(Problem::NoBackup.at(path)),
        Some(Container::Tar) => Ok(Box::new(file)),
        Some(Container::Age) if keys.is_empty() => Err(Problem::NeedsKey.at(path)),
        Some(Container::Age) => {
            let decryptor = age::Decryptor::new_buffered(BufReader::new(file)).map_err(damaged(path))?;
            match decryptor.decrypt(keys.iter().map(|key| &**key as &dyn age::Identity)) {
                Ok(plain) => Ok(Box::new(plain)),
                Err(age::DecryptError::NoMatchingKeys) => Err(Problem::WrongKey.at(path)),
                Err(error) => Err(damaged(path)(error)),
            }
        }
    }
}

/// `size` bytes of `source`, from `start` on.
pub(super) fn part(mut source: Box<dyn Source>, start: u64, size: u64) -> io::Result<io::Take<Box<dyn Source>>> {
    source.seek(SeekFrom::Start(start))?;
    Ok(source.take(size))
}

//! Why a backup cannot be read or written.

use std::{
    io,
    path::{Path, PathBuf},
};

use crate::remote::clean;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}: {problem}", path.display())]
pub struct BackupError {
    pub path: PathBuf,
    pub problem: Problem,
}

/// Each message ends with the fix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("{}", tr!("cannot read it: {why}; check the path and its permissions", why = _0))]
    Unreadable(String),
    #[error("{}", tr!("cannot write it: {why}; free up space, or choose another directory with --to", why = _0))]
    Unwritable(String),
    #[error("{}", tr!("the backup is encrypted; add --identity FILE with its age key"))]
    NeedsKey,
    #[error("{}", tr!("the backup is encrypted to another key; give that one with --identity FILE"))]
    WrongKey,
    #[error("{}", tr!("this is not an age key; give --identity the file that age-keygen wrote"))]
    NoKey,
    #[error("{}", tr!("this is not a backup of banister; use a file that `banister backup` wrote"))]
    NoBackup,
    #[error("{}", tr!("the backup has format {format}; use a newer banister", format = _0))]
    Newer(u64),
    #[error("{}", tr!("the backup is cut off or damaged ({why}); copy it again, or use another one", why = _0))]
    Damaged(String),
}

impl Problem {
    pub(super) fn at(self, path: &Path) -> BackupError {
        BackupError { path: path.to_owned(), problem: self }
    }
}

pub(super) fn unreadable(path: &Path) -> impl Fn(io::Error) -> BackupError {
    |error| Problem::Unreadable(error.to_string()).at(path)
}

pub(super) fn unwritable(path: &Path) -> impl Fn(io::Error) -> BackupError {
    |error| Problem::Unwritable(error.to_string()).at(path)
}

pub(super) fn damaged<E: ToString>(path: &Path) -> impl Fn(E) -> BackupError {
    |error| Problem::Damaged(clean::line(&error.to_string())).at(path)
}

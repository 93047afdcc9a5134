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
    #[error("{}", tr!("the backup is encrypted with a different key; pass that key with --identity FILE"))]
    WrongKey,
    #[error("{}", tr!("this is not an age key; set --identity to the file created by age-keygen"))]
    NoKey,
    #[error("{}", tr!("this is not a banister backup; use a file created by `banister backup`"))]
    NoBackup,
    #[error("{}", tr!("the backup has format {format}; use a newer banister", format = _0))]
    Newer(u64),
    #[error("{}", tr!("the backup is truncated or damaged ({why}); copy it again, or use another one", why = _0))]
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

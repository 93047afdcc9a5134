//! The files of `banister backup` on the operator's machine; `docs/backup.md` has their format. All I/O blocks, and no
//! function holds a snapshot in memory.

mod error;
mod key;
mod list;
mod manifest;
mod read;
mod stream;
mod write;

pub use error::{BackupError, Problem};
pub use key::PublicKey;
pub use list::{Listed, list, remove};
pub use manifest::{Blob, Certificate, Contents, Entry, Kind, Manifest, Master, Summary};
pub use read::{Backup, is_backup};
pub use write::{Draft, free_space, remove_drafts};

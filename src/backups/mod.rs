//! The files of `banister backup` on the operator's machine; `docs/backup.md` has their format. All I/O blocks, and no
//! function holds a snapshot in memory.

mod error;
mod history;
mod lineage;
mod list;
mod manifest;
mod private;
mod read;
mod retention;
mod stream;
mod write;

pub use error::{BackupError, Problem};
pub use history::{History, KubeSystem, Lineage, Point, Suspicion};
pub use lineage::Live;
pub use list::{Listed, Upload, list, record_upload, remove};
pub use manifest::{Blob, Certificate, Contents, Entry, Kind, Manifest, Master, Summary};
pub use private::{Note, PrivateFile, SavedSnapshot, is_encrypted, is_snapshot, name_for};
pub use read::{Backup, LARGEST_PART, is_backup, open_snapshot};
pub use retention::{Retention, assumed_keep, ca_keys};
pub use stream::Source;
pub use write::{Draft, free_space, remove_drafts};

pub use crate::pki::recipient::PublicKey;

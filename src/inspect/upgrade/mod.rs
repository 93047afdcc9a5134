//! What an upgrade has to know: the running versions, the operator's files, and what the new version no longer has.

mod apis;
mod files;
mod removed;
mod versions;

pub use apis::removed_apis;
pub use files::{LocalFile, LocalFiles};
pub use removed::{dropped_flags, removed_settings};
pub use versions::{Addon, HostVersions, Part, UPGRADED, Versions, with_version};

//! Backups of the existing masters: before a procedure changes them, and those of `banister backup`.

pub mod clean;
pub mod external;
pub mod files;
mod needed;
pub mod outdated;
pub mod prune;
pub mod save;
pub mod series;
pub mod snapshot;
pub mod trial;
pub mod upload;

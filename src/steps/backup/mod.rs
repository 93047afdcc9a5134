//! Backups of the existing masters, before a procedure changes them.

pub mod files;
mod needed;
pub mod snapshot;

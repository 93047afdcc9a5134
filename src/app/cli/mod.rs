//! The command line: its commands and flags, their help in both languages, and their old names.

mod args;
mod backup;
mod batches;
mod config;
mod defrag;
mod examples;
mod groups;
mod help;
mod identity;
mod line;
mod local_path;
mod masters;
mod pace;
mod read;
mod recover;
mod repair;
mod restore;
mod shared;
mod thresholds;
mod time;
mod unattended;
mod upkeep;
pub mod usage;

pub use args::*;
pub use backup::BackupArgs;
pub use config::{ConfigCommand, EncryptionCommand, ReadArgs, ReadFormat};
pub use defrag::DefragArgs;
pub use groups::GroupArgs;
pub use identity::{CaCommand, SanCommand, TargetArgs};
pub use line::Line;
pub use masters::{AddArgs, ChangeArgs, RemoveArgs, ReplaceArgs};
pub use read::read;
pub use recover::RecoverArgs;
pub use repair::RepairArgs;
pub use restore::RestoreArgs;
pub use upkeep::{RebootArgs, UpgradeArgs};

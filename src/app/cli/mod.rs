//! The command line: its commands and flags, their help in both languages, and their old names.

mod args;
mod backup;
mod batches;
mod defrag;
mod help;
mod old_arguments;
mod old_report;
mod read;
mod restore;
mod thresholds;

pub use args::*;
pub use backup::BackupArgs;
pub use defrag::DefragArgs;
pub use old_report::old_json;
pub use read::read;
pub use restore::RestoreArgs;

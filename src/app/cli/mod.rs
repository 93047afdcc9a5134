//! The command line: its commands and flags, their help in both languages, and their old names.

mod args;
mod help;
mod old_arguments;
mod old_report;
mod read;

pub use args::*;
pub use old_report::old_json;
pub use read::read;

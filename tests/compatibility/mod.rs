//! The promises of `docs/compatibility.md`.
//!
//! `tests/fixtures/releases` has a directory for each released commit. That commit's program wrote `run.jsonl`, `report.json`
//! and `practice.cast` for `scenario.yaml`; only the home directory and the operator's name are replaced. The script, the
//! cluster file and the scenario of 80fa4f5 are the operator's own files, so they have had the changelog's upgrade step.
//! `practice/guard/released_logs.rs` continues and undoes these runs. [`backups`] describes the files of 36ba000f.

mod backups;
mod contract;
pub mod home;
mod screens;
mod scripts;
mod stored;
mod targets;
pub mod unattended;

pub use contract::paths;
pub use home::{RELEASES, fixture};

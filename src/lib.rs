//! banister is a program. Its modules are public only for its own tests and benchmarks: any commit can change them.
//! `docs/compatibility.md` lists what does stay the same.
//!
//! `docs/architecture.md` describes the modules and their safety rules.

// First: its macros are used by the modules below.
#[macro_use]
pub mod lang;

pub mod actions;
pub mod app;
pub mod backups;
pub mod cast;
pub mod change;
pub mod cluster;
pub mod engine;
pub mod formats;
pub mod guard;
pub mod inspect;
pub mod pki;
pub mod practice;
pub mod procedures;
pub mod remote;
pub mod steps;
pub mod training;
pub mod ui;
pub mod watch;

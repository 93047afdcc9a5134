//! The tests that need no real hosts. They are one program, so they are linked once and their waits overlap.
//!
//! They share a process. A test that measures memory starts its own, and so does one that needs other environment
//! variables. The tests in Chinese are in `in_chinese.rs`.
//!
//! The other programs that use `support` also start in this directory: `benches.rs` and `screens.rs`.

#![cfg(test)]

mod cli;
mod compatibility;
mod practice;
mod pty;
mod sources;
mod ssh;
mod support;
mod ui;

/// The tests in `ui::every` also run in Chinese. Returns the directory of the snapshots.
fn language() -> &'static str {
    ""
}

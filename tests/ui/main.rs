//! Drives the screen with messages and checks what it shows.

#![cfg(test)]

mod fixtures;

mod every;
mod flow;
mod look;
mod panels;
mod pictures;
mod plain;
mod questions;
mod screens;

/// The tests in `every` also run in Chinese. Returns the directory of the snapshots.
fn language() -> &'static str {
    ""
}

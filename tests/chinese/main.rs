//! The screens in Chinese. A binary of its own: the language is the whole process's.

#![cfg(test)]

#[path = "../ui/every.rs"]
mod every;
#[path = "../ui/fixtures.rs"]
mod fixtures;
#[path = "../practice/harness.rs"]
#[expect(dead_code, reason = "the practice tests use all of it")]
mod harness;
#[path = "../ui/look.rs"]
mod look;
mod scale_out;
mod words;

use banister::lang::{self, Lang};

/// The language is chosen before anything is shown, as the program does.
pub fn chinese() {
    lang::choose(Lang::Chinese);
}

/// Returns the directory of the snapshots.
fn language() -> &'static str {
    chinese();
    "zh"
}

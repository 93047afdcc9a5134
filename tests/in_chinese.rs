//! The screens in Chinese. A binary of its own: the language is the whole process's.

#![cfg(test)]

mod chinese;
#[expect(dead_code, reason = "the tests in English use all of it")]
mod support {
    pub mod fixtures;
    pub mod harness;
    pub mod live;
    pub mod look;
    pub mod questions;
}
mod ui {
    mod every;
}

use banister::lang::{self, Lang};

/// The language is chosen before anything is shown, as the program does.
pub fn in_chinese() {
    lang::choose(Lang::Chinese);
}

/// Returns the directory of the snapshots.
fn language() -> &'static str {
    in_chinese();
    "zh"
}

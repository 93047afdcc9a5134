//! The fault harness. It breaks a real cluster without telling banister how, does only what `check` says, and judges the
//! result with its own tools.

mod bench;
mod runs;
mod score;

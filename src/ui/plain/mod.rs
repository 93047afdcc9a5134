//! Events and plans as plain lines or as [`json`], for `--no-tui` and `banister plan`. The lines are stable and easy to
//! grep, without colors and with ASCII signs.
//!
//! ```text
//! [phase 2] etcd.join@master04: running 7/17: Join master04
//! [phase 2] etcd.join@master04: done in 14 s
//! [run] done: 17 steps done
//! ```

mod check;
mod held;
pub mod json;
mod lines;
mod plan;
mod run;

pub use check::{finding, preflight};
pub use plan::{file_diff, plan, steps};
pub use run::{Plain, later_stages};

pub use super::text::rate;

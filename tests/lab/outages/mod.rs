//! The fault harness. It breaks a real cluster without telling banister how, does only what `check` says, and judges the
//! result with its own tools.
//!
//! `BANISTER_AT_36ba000f` can name a build of that release, whose first finding is then scored as well.

mod bench;
mod canary;
mod changes;
mod hindrances;
mod layouts;
mod network;
mod objects;
mod proof;
mod references;
mod remedies;
mod reports;
mod runs;
mod score;
mod split;

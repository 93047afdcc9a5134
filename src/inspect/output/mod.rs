//! The result of the check as text, as JSON, and as metrics.

mod columns;
pub mod condensed;
pub mod json;
pub mod overview;
pub mod prometheus;
pub mod show;
mod summary;
mod tables;

pub(super) use tables::several;

//! Reads the cluster file and reports all problems at once.
//!
//! The modules in order: `load` (the text), `tree` (YAML with line numbers), `fields` (known keys, types), `check` (single
//! values), `build` (the schema), `cross` (duplicates and contradictions). Only a syntax error stops the checks early.

mod acknowledge;
mod build;
pub(super) mod check;
mod cross;
mod edit;
mod fields;
mod hosts;
mod layout;
mod load;
mod problem;
mod reader;
#[cfg(test)]
mod tests;
mod tree;
mod typed;
mod write;

pub use edit::Edit;
pub use load::{MAX_BYTES, load, mistyped, parse, read_text};
use problem::MAX_PROBLEMS;
pub use problem::{FileErrors, Problem, quoted};
use reader::Reader;
pub use write::write;

//! Judges a list of impacts by rules 1 to 4, in their order, on the live cluster.

mod files;
mod keys;
mod objects;
mod replacement;
mod voters;
mod walk;

pub(super) use walk::{Judged, Review, Terms};

//! Master comparison: the values that must be the same on all masters, and the consequence of a difference.

mod flags;
mod matrix;

pub use matrix::{Cell, Matrix, Row, Section};

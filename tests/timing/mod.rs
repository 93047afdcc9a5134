//! The benchmarks.

mod flood;
mod frame;
mod large;
mod rest;
mod samples;
mod start;

pub use flood::flood;
pub use frame::frames;
pub use large::{batches, silent, workers};
pub use rest::{idle, memory};
pub use start::{scale_out, start};

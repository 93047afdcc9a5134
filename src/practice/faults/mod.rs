//! Faults that a scenario file or a test can inject by name.

mod fault;
mod files;
mod inject;

pub use fault::Fault;

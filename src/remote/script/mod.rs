//! The shell script of each operation, with the parser of its output.

pub mod container;
pub mod facts;
pub mod files;
pub mod lock;
pub mod package;
pub mod processes;
pub mod shell;
#[cfg(test)]
pub mod testing;
pub mod tree;

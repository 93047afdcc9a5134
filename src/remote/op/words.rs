//! Formats arguments for the summary of an operation.

use std::path::PathBuf;

pub(in crate::remote) fn list(paths: &[PathBuf]) -> String {
    paths.iter().map(|p| p.display().to_string()).collect::<Vec<_>>().join(", ")
}

/// A file mode as `chmod` takes it.
pub(super) fn octal(mode: u32) -> String {
    format!("{mode:04o}")
}

pub(super) fn join(ports: &[u16]) -> String {
    ports.iter().map(u16::to_string).collect::<Vec<_>>().join(", ")
}

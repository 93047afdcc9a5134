//! Formats arguments for the summary of an operation.

use std::path::PathBuf;

pub(in crate::remote) fn list(paths: &[PathBuf]) -> String {
    paths.iter().map(|p| p.display().to_string()).collect::<Vec<_>>().join(", ")
}

/// A file mode as `chmod` takes it.
pub(super) fn octal(mode: u32) -> String {
    format!("{mode:04o}")
}

pub(super) fn join(items: &[impl ToString]) -> String {
    items.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}

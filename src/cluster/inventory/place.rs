//! Places in an inventory, and messages about them.

use std::{fmt, path::Path, sync::Arc};

use crate::cluster::file::{FileErrors, Problem};

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub file: Arc<Path>,
    /// Starts at 1. `None` for the whole file.
    pub line: Option<usize>,
}

/// Something that banister cannot read or does not use.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Remark {
    place: Place,
    what: String,
    fix: String,
}

impl Place {
    pub(super) fn of(file: &Path) -> Self {
        Self { file: file.into(), line: None }
    }

    pub(super) fn at(&self, line: usize) -> Self {
        Self { file: self.file.clone(), line: Some(line) }
    }

    pub fn remark(&self, what: impl Into<String>, fix: impl Into<String>) -> Remark {
        Remark { place: self.clone(), what: what.into(), fix: fix.into() }
    }
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let problem = Problem { line: self.place.line, what: self.what.clone(), fix: self.fix.clone() };
        FileErrors { path: self.place.file.to_path_buf(), problems: vec![problem] }.fmt(f)
    }
}

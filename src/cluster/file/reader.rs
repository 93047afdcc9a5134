//! What all checks of one file share.

use std::{cell::RefCell, collections::BTreeMap, path::Path};

use super::Problem;

/// Context of all checks. Collects their problems.
#[derive(Default)]
pub(super) struct Reader<'a> {
    /// Replaces `~`.
    pub(super) home: Option<&'a Path>,
    pub(super) problems: RefCell<Vec<Problem>>,
    /// Lines of the keys in the file, by dotted path such as `layout.etcd.data`.
    pub(super) lines: RefCell<BTreeMap<String, usize>>,
}

impl Reader<'_> {
    pub(super) fn report(&self, line: usize, what: impl Into<String>, fix: impl Into<String>) {
        self.problems.borrow_mut().push(Problem::new(Some(line), what, fix));
    }

    /// Reports a problem of the whole file.
    pub(super) fn report_whole(&self, what: impl Into<String>, fix: impl Into<String>) {
        self.problems.borrow_mut().push(Problem::new(None, what, fix));
    }
}

//! The lines of a step that are only shown if it fails.

use std::collections::VecDeque;

/// Number of lines that are kept.
const MOST: usize = 40;

#[derive(Debug, Clone, Default)]
pub(super) struct Held {
    last: VecDeque<String>,
    dropped: usize,
}

impl Held {
    pub fn extend(&mut self, lines: Vec<String>) {
        self.last.extend(lines);
        let excess = self.last.len().saturating_sub(MOST);
        self.last.drain(..excess);
        self.dropped += excess;
    }

    pub fn into_lines(self) -> Vec<String> {
        let gap = tr!("[run] {n} earlier line is omitted; -v prints all"
            | "[run] {n} earlier lines are omitted; -v prints all" % self.dropped);
        (self.dropped > 0).then_some(gap).into_iter().chain(self.last).collect()
    }
}

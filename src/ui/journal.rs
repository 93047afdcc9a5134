//! Logs of all hosts and of banister, merged by time in a bounded buffer, with a scroll position.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use crate::{
    cluster::HostName,
    remote::clean,
    watch::{Follow, LogMsg, Source},
};

/// Maximum number of lines. The oldest ones are dropped first.
const KEPT: usize = 100_000;
/// Maximum number of bytes of text, in case of very long lines.
const BYTES: usize = 24 << 20;

#[derive(Debug, Clone)]
pub struct Entry {
    /// Microseconds since the epoch, by the operator's clock.
    pub at: i64,
    pub text: Box<str>,
    pub source: Arc<Source>,
}

/// Whether `text` contains a word, which must be in lower case. The case of `text` is ignored.
pub fn contains(text: &str, word: &str) -> bool {
    if word.is_empty() {
        return true;
    }
    if !word.is_ascii() {
        return text.to_lowercase().contains(word);
    }
    let text = text.as_bytes();
    let word = word.as_bytes();
    let first = word[0];
    let upper = word[0].to_ascii_uppercase();
    let begins = memchr::memchr2_iter(first, upper, text);
    begins.map(|at| &text[at..]).any(|t| t.get(..word.len()).is_some_and(|t| t.eq_ignore_ascii_case(word)))
}

#[derive(Debug, Clone, Default)]
pub struct Journal {
    /// In the order of the numbers in [`LogMsg`].
    pub sources: Vec<(Arc<Source>, Follow)>,
    /// How far the clock of each host is ahead of the operator's, in milliseconds.
    clocks: BTreeMap<HostName, i64>,
    entries: VecDeque<Entry>,
    bytes: usize,
    /// Index of the last visible line; `None` follows the newest line.
    last: Option<usize>,
}

impl Journal {
    /// New sources send their recent lines again, so the old ones are dropped.
    pub fn set_sources(&mut self, sources: Vec<Source>) {
        let sources = sources.into_iter().map(|source| (Arc::new(source), Follow::Absent)).collect();
        *self = Self { sources, clocks: std::mem::take(&mut self.clocks), ..Self::default() };
    }

    pub fn set_clock(&mut self, host: &HostName, ahead_ms: i64) {
        self.clocks.insert(host.clone(), ahead_ms);
    }

    pub fn add(&mut self, msg: LogMsg) {
        let (number, now, lines) = match msg {
            LogMsg::State(number, state) => (number, state, Vec::new()),
            LogMsg::Lines(number, lines) => (number, Follow::On, lines),
        };
        let Some((source, state)) = self.sources.get_mut(number) else { return };
        *state = now;
        let ahead = self.clocks.get(&source.host).map_or(0, |ms| ms.saturating_mul(1000));
        let new = lines
            .into_iter()
            .map(|line| Entry { at: line.at.saturating_sub(ahead), text: line.text, source: source.clone() })
            .collect();
        self.merge(new);
    }

    /// Adds a message of banister. `at` is in seconds since the epoch.
    pub fn note(&mut self, at: i64, host: Option<&HostName>, text: &str) {
        let source = Arc::new(Source::pod(host.unwrap_or(&HostName::new("")), "banister"));
        let entry = |line: &str| Entry { at: at * 1_000_000 + 999_999, text: line.into(), source: source.clone() };
        self.merge(clean::text(text).lines().map(entry).collect());
    }

    /// Inserts lines by time, nearly always at the end. The same line stays visible.
    fn merge(&mut self, new: Vec<Entry>) {
        let Some(first) = new.iter().map(|entry| entry.at).min() else { return };
        if let Some(last) = &mut self.last {
            let at = self.entries[*last].at;
            *last += new.iter().filter(|entry| entry.at < at).count();
        }
        self.bytes += new.iter().map(|entry| entry.text.len()).sum::<usize>();
        let mut late: Vec<Entry> =
            self.entries.split_off(self.entries.partition_point(|entry| entry.at <= first)).into();
        late.extend(new);
        late.sort_by_key(|entry| entry.at);
        self.entries.extend(late);
        while self.entries.len() > KEPT || (self.bytes > BYTES && self.entries.len() > 1) {
            self.bytes -= self.entries.pop_front().map_or(0, |old| old.text.len());
            self.last = self.last.map(|last| last.saturating_sub(1));
        }
    }

    /// Number of lines up to the last visible one.
    pub fn end(&self) -> usize {
        self.last.map_or(self.entries.len(), |last| last + 1)
    }

    /// Lines from the last visible one upwards.
    pub fn backwards(&self) -> impl Iterator<Item = &Entry> {
        self.entries.range(..self.end()).rev()
    }

    pub fn below(&self) -> impl Iterator<Item = &Entry> {
        self.entries.range(self.end()..)
    }

    pub fn newer(&self) -> usize {
        self.entries.len() - self.end()
    }

    /// At the end, the view follows again.
    pub fn scroll(&mut self, by: isize) {
        let to = self.end().saturating_sub(1).saturating_add_signed(by);
        self.last = (to < self.entries.len().saturating_sub(1)).then_some(to);
    }

    /// Makes this line the last visible one.
    pub fn show(&mut self, at: usize) {
        self.last = Some(at);
    }

    /// Indexes of the lines that have all words in their host, program or text.
    pub fn matches(&self, words: &[String]) -> Vec<usize> {
        let has = |entry: &Entry, word: &str| {
            [entry.source.host.as_str(), &entry.source.unit, &entry.text].iter().any(|text| contains(text, word))
        };
        (0..self.entries.len()).filter(|at| words.iter().all(|word| has(&self.entries[*at], word))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::LogLine;

    fn journal() -> Journal {
        let mut journal = Journal::default();
        journal.set_sources(["m1", "m2"].map(|host| Source::unit(&HostName::new(host), "etcd")).into());
        journal
    }

    fn lines(source: usize, times: impl IntoIterator<Item = i64>, text: &str) -> LogMsg {
        LogMsg::Lines(source, times.into_iter().map(|at| LogLine { at, text: text.into() }).collect())
    }

    #[test]
    fn lines_are_sorted_by_one_clock_and_the_visible_one_stays() {
        let mut journal = journal();
        journal.set_clock(&HostName::new("m2"), 10);
        journal.add(lines(0, [1, 3, 5], "a"));
        journal.scroll(-1);
        journal.add(lines(1, [10_002, 10_004], "b"));
        assert_eq!(journal.backwards().map(|entry| entry.at).collect::<Vec<_>>(), [3, 2, 1]);
        assert_eq!(journal.matches(&["m2".into(), "etcd".into()]), [1, 3]);
        journal.scroll(isize::MAX);
        journal.add(lines(0, [6], "c"));
        assert_eq!(journal.newer(), 0, "it follows again");
    }

    #[test]
    fn it_never_exceeds_its_bounds() {
        let mut journal = journal();
        journal.add(lines(0, 0..1000, "x"));
        journal.scroll(isize::MIN);
        journal.add(lines(0, 1000..120_000, "x"));
        assert_eq!((journal.entries.len(), journal.backwards().next().map(|entry| entry.at)), (KEPT, Some(20_000)));
        journal.add(lines(0, [i64::MAX; 50], &"y".repeat(1 << 20)));
        assert!(journal.entries.len() < 30, "long lines count by their length");
    }
}

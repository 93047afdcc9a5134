//! A bounded buffer of log entries in the order of their times, with a filter and a cursor.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::Arc,
};

use super::{Entry, Filter, component};
use crate::{
    cluster::HostName,
    remote::clean,
    watch::{Follow, LogLine, LogMsg, Source},
};

/// Maximum number of entries. The oldest ones are dropped first.
const KEPT: usize = 100_000;
/// Maximum number of bytes of text, in case of very long lines.
const BYTES: usize = 24 << 20;
/// A message that returns after more microseconds than this is a new event, and gets a new entry.
const REPEAT_GAP: u64 = 90_000_000;
/// The component of banister's own messages.
const OWN: &str = "banister";

/// The place of an entry in the buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    at: i64,
    /// Counts the lines as they arrive.
    serial: u64,
}

/// The view while the operator reads older entries.
#[derive(Debug, Clone, Copy)]
struct Pause {
    cursor: Position,
    /// The entry in the last row.
    bottom: Position,
    /// The last serial before the pause. Repeats do not move these entries.
    serial: u64,
    /// How many lines have passed the filter since then.
    arrived: usize,
}

#[derive(Debug, Clone, Default)]
pub struct Journal {
    /// In the order of the numbers in [`LogMsg`].
    pub sources: Vec<(Arc<Source>, Follow)>,
    /// How many characters of each message are scrolled out to the left.
    pub shift: usize,
    /// How far the clock of each host is ahead of the operator's, in milliseconds.
    clocks: BTreeMap<HostName, i64>,
    entries: BTreeMap<Position, Entry>,
    /// The latest entry with each digest.
    latest: HashMap<u64, Position>,
    filter: Filter,
    /// The entries that pass the filter.
    shown: BTreeSet<Position>,
    serial: u64,
    bytes: usize,
    /// `None` while the view follows the newest entry.
    pause: Option<Pause>,
}

impl Journal {
    /// New sources send their recent lines again, so the old ones are dropped.
    pub fn set_sources(&mut self, sources: Vec<Source>) {
        let sources = sources.into_iter().map(|source| (Arc::new(source), Follow::Absent)).collect();
        let Self { clocks, filter, .. } = std::mem::take(self);
        *self = Self { sources, clocks, filter, ..Self::default() };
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
        let source = source.clone();
        let ahead = self.clocks.get(&source.host).map_or(0, |ms| ms.saturating_mul(1000));
        for line in lines {
            let mut entry = Entry::new(source.clone(), LogLine { at: line.at.saturating_sub(ahead), ..line });
            if let Some(earlier) = self.take_repeated(&entry) {
                entry.count += earlier.count;
                entry.first_at = earlier.first_at;
            }
            self.insert(entry);
        }
    }

    /// Adds a message of banister, which is never folded. `at` is in seconds since the epoch.
    pub fn note(&mut self, at: i64, host: Option<&HostName>, text: &str) {
        let source = Arc::new(Source::pod(host.unwrap_or(&HostName::new("")), OWN));
        for line in clean::text(text).lines() {
            self.insert(Entry::new(source.clone(), LogLine { at: at * 1_000_000 + 999_999, text: line.into() }));
        }
    }

    /// Removes the entry that a new one repeats, if there is one.
    fn take_repeated(&mut self, new: &Entry) -> Option<Entry> {
        let earlier = *self.latest.get(&new.digest)?;
        let may_move = self.pause.is_none_or(|pause| earlier.serial > pause.serial && earlier > pause.bottom);
        if may_move && earlier.at.abs_diff(new.at) <= REPEAT_GAP { self.remove(earlier) } else { None }
    }

    fn insert(&mut self, entry: Entry) {
        self.serial += 1;
        let position = Position { at: entry.at, serial: self.serial };
        if self.filter.accepts(&entry) {
            self.shown.insert(position);
            if let Some(pause) = &mut self.pause {
                pause.arrived += 1;
            }
        }
        self.bytes += entry.bytes();
        self.latest.insert(entry.digest, position);
        self.entries.insert(position, entry);
        while (self.entries.len() > KEPT || self.bytes > BYTES)
            && let Some(oldest) = self.entries.keys().next().copied()
        {
            self.remove(oldest);
        }
    }

    fn remove(&mut self, position: Position) -> Option<Entry> {
        let entry = self.entries.remove(&position)?;
        self.shown.remove(&position);
        self.bytes -= entry.bytes();
        if self.latest.get(&entry.digest) == Some(&position) {
            self.latest.remove(&entry.digest);
        }
        Some(entry)
    }

    pub fn filter(&self) -> &Filter {
        &self.filter
    }

    /// With a different filter, the view follows the newest entry again.
    pub fn set_filter(&mut self, filter: Filter) {
        if filter != self.filter {
            self.shown = self.entries.iter().filter(|(_, entry)| filter.accepts(entry)).map(|(at, _)| *at).collect();
            self.filter = filter;
            self.follow();
        }
    }

    /// The hosts whose logs are followed, in the order of the cluster file.
    pub fn hosts(&self) -> Vec<HostName> {
        let mut hosts: Vec<_> = self.sources.iter().map(|(source, _)| source.host.clone()).collect();
        hosts.dedup();
        hosts
    }

    /// The components whose logs are followed, then banister itself.
    pub fn components(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let all = self.sources.iter().map(|(source, _)| component(&source.unit)).chain([OWN]);
        all.filter(|name| seen.insert(*name)).map(str::to_owned).collect()
    }

    /// How many lines have arrived since the view stopped following. `None` while it follows.
    pub fn arrived(&self) -> Option<usize> {
        self.pause.map(|pause| pause.arrived)
    }

    pub fn cursor(&self) -> Option<Position> {
        self.pause.and_then(|pause| self.shown.range(pause.cursor..).next()).or(self.shown.last()).copied()
    }

    /// The entry that has the cursor.
    pub fn selected(&self) -> Option<&Entry> {
        self.entries.get(&self.cursor()?)
    }

    /// The entries of a view with this many rows, oldest first. They include the cursor.
    pub fn window(&self, rows: usize) -> Vec<(Position, &Entry)> {
        let Some(cursor) = self.cursor() else { return Vec::new() };
        let bottom = self.pause.map_or(cursor, |pause| pause.bottom.max(cursor));
        let top = self.shown.range(..=bottom).rev().take(rows).fold(cursor, |top, at| top.min(*at));
        self.shown.range(top..).take(rows).filter_map(|at| Some((*at, self.entries.get(at)?))).collect()
    }

    pub fn follow(&mut self) {
        self.pause = None;
        self.shift = 0;
    }

    /// Moves the cursor in a view with this many rows. At the newest entry, the view follows again.
    pub fn move_by(&mut self, by: isize, rows: usize) {
        let Some(cursor) = self.cursor() else { return };
        let to = match by {
            isize::MAX => None,
            0.. => self.shown.range(cursor..).nth(by.unsigned_abs()).filter(|to| Some(*to) != self.shown.last()),
            _ => self.shown.range(..=cursor).nth_back(by.unsigned_abs()).or(self.shown.first()),
        };
        match to.copied() {
            Some(to) => self.select(to, rows),
            None => self.pause = None,
        }
    }

    /// Puts the cursor on an entry, and stops following.
    pub fn select(&mut self, cursor: Position, rows: usize) {
        let bottom = self.window(rows).last().map_or(cursor, |(at, _)| cursor.max(*at));
        self.pause = Some(match self.pause {
            Some(pause) => Pause { cursor, bottom, ..pause },
            None => Pause { cursor, bottom, serial: self.serial, arrived: 0 },
        });
    }

    /// The entries that pass the filter and contain all words.
    pub fn matches(&self, words: &[String]) -> Vec<Position> {
        let found = self.entries.iter().filter(|(_, entry)| self.filter.accepts(entry) && entry.mentions(words));
        found.map(|(at, _)| *at).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn journal() -> Journal {
        let mut journal = Journal::default();
        journal.set_sources(["m1", "m2"].map(|host| Source::unit(&HostName::new(host), "etcd")).into());
        journal
    }

    fn lines(source: usize, times: impl IntoIterator<Item = i64>, text: &str) -> LogMsg {
        let line = |at: i64| LogLine { at, text: format!("I0314 a.go:1] {at} {text}").into() };
        LogMsg::Lines(source, times.into_iter().map(line).collect())
    }

    #[test]
    fn lines_are_sorted_by_one_clock_and_the_cursor_stays() {
        let mut journal = journal();
        journal.set_clock(&HostName::new("m2"), 10);
        journal.add(lines(0, [1, 3, 5], "a"));
        journal.move_by(-1, 9);
        journal.add(lines(1, [10_002, 10_004], "b"));
        assert_eq!(journal.window(9).iter().map(|(_, entry)| entry.at).collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
        assert_eq!(journal.cursor().map(|cursor| cursor.at), Some(3));
        assert_eq!(journal.matches(&["m2".into(), "etcd".into()]).len(), 2);
        journal.move_by(isize::MAX, 9);
        assert_eq!(journal.arrived(), None, "it follows again");
    }

    #[test]
    fn it_never_exceeds_its_bounds() {
        let mut journal = journal();
        journal.add(lines(0, 0..1000, "x"));
        journal.move_by(isize::MIN, 9);
        journal.add(lines(0, 1000..102_000, "x"));
        assert_eq!([journal.entries.len(), journal.shown.len(), journal.latest.len()], [KEPT; 3]);
        assert_eq!(journal.cursor().map(|cursor| cursor.at), Some(2000));
        journal.add(lines(0, 200_000..200_026, &"y".repeat(1 << 20)));
        assert!(journal.entries.len() < 25, "long lines count by their length");
    }
}

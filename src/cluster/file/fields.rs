//! Reads a mapping key by key. Reports unknown, duplicate and missing keys, and wrong types.

use std::collections::BTreeMap;

use super::{
    MAX_PROBLEMS, Reader,
    check::{Checked, Wrong},
    quoted,
    tree::{Entry, Kind, Value},
};
use crate::lang::is_hidden;

/// Keys, and their names in other tools.
const OTHER_TOOLS: [(&str, &[&str]); 6] = [
    ("address", &["ip", "addr", "ip_address", "host", "ansible_host"]),
    ("name", &["hostname"]),
    ("user", &["username", "login", "ansible_user"]),
    ("identity_file", &["key", "key_file", "key_path", "keypath", "private_key"]),
    ("proxy_jump", &["bastion", "jump_host"]),
    ("workers", &["nodes"]),
];

pub(super) struct Spot<T> {
    pub(super) line: usize,
    pub(super) value: T,
}

/// A mapping. Its keys are removed one by one.
pub(super) struct Fields<'r> {
    pub(super) reader: &'r Reader<'r>,
    /// Dotted path, such as `layout.etcd`; empty for the top level.
    place: String,
    pub(super) line: usize,
    entries: BTreeMap<String, Spot<Value>>,
}

impl<'r> Fields<'r> {
    fn empty(reader: &'r Reader<'r>, place: String, line: usize) -> Self {
        Self { reader, place, line, entries: BTreeMap::new() }
    }

    /// Opens a mapping and reports unknown and duplicate keys. `None` if the value is not a mapping (reported). `known`
    /// lists the valid keys, separated by `, `.
    pub(super) fn open(reader: &'r Reader<'r>, value: Value, place: &str, known: &str) -> Option<Self> {
        let entries = match value.kind {
            Kind::Map(entries) => entries,
            Kind::Reported => return None,
            other => {
                let subject = if place.is_empty() { trs!("the file").into() } else { format!("`{place}`") };
                let what = tr!("{subject} must be a mapping, not {other}", subject, other = kind_word(&other));
                let fix = tr!("write `key: value` lines; valid keys: {known}", known);
                reader.report(value.line, what, fix);
                return None;
            }
        };
        let mut fields = Self::empty(reader, place.into(), value.line);
        let is_known = |entry: &Entry| known.split(", ").any(|key| key == entry.key);
        let (right, unknown): (Vec<_>, Vec<_>) = entries.into_iter().partition(is_known);
        for entry in right {
            fields.put(entry);
        }
        for entry in unknown {
            fields.put_unknown(entry, known);
        }
        Some(fields)
    }

    /// Removes a key and opens its mapping. The result has no keys if the mapping is missing, empty or invalid
    /// (reported).
    pub(super) fn mapping(&mut self, key: &str, known: &str) -> Self {
        let place = self.path(key);
        let value = self.take(key).map(|spot| spot.value).filter(|value| !matches!(value.kind, Kind::Null));
        let fields = value.and_then(|value| Self::open(self.reader, value, &place, known));
        fields.unwrap_or_else(|| Self::empty(self.reader, place, 0))
    }

    fn put(&mut self, Entry { key, line, value }: Entry) {
        if let Some(first) = self.entries.get(&key) {
            let what = tr!("{key} is already set on line {line}", key = self.label(&key), line = first.line);
            self.reader.report(line, what, trs!("remove one of the two"));
            return;
        }
        self.reader.lines.borrow_mut().insert(self.path(&key), line);
        self.entries.insert(key, Spot { line, value });
    }

    /// Reports an unknown key. If it is clearly a misspelled known key, its value is used for that key. So the value is
    /// checked too, and the known key is not reported as missing.
    fn put_unknown(&mut self, Entry { key, line, mut value }: Entry, known: &str) {
        if key.is_empty() {
            // Already reported by `tree`.
            return;
        }
        if self.reader.problems.borrow().len() >= MAX_PROBLEMS {
            // This problem is only counted, so do not search for a similar key.
            self.reader.report(line, trs!("unknown key"), trs!("remove it"));
            return;
        }
        let place = if self.place.is_empty() { String::new() } else { tr!(" in `{place}`", place = self.place) };
        // `password:hunter2` without a space is one long key: do not show the part after the colon.
        let shown = if is_secret(&key) { key.split(':').next().unwrap_or_default() } else { &key };
        let (meant, fix) = unknown_key(&key, known);
        self.reader.report(line, tr!("unknown key {said}{place}", said = quoted(shown), place), fix);
        if let Some(meant) = meant.filter(|meant| !self.entries.contains_key(*meant)) {
            if key.contains(':') {
                value.kind = Kind::Reported;
            }
            self.put(Entry { key: meant.to_owned(), line, value });
        }
    }

    /// Dotted path of a key, such as `layout.etcd.data`.
    fn path(&self, key: &str) -> String {
        if self.place.is_empty() { key.to_owned() } else { format!("{}.{key}", self.place) }
    }

    /// Name of a key in messages: its path in backticks.
    pub(super) fn label(&self, key: &str) -> String {
        format!("`{}`", self.path(key))
    }

    /// Line of a key. `None` if it is missing or already removed.
    pub(super) fn line_of(&self, key: &str) -> Option<usize> {
        self.entries.get(key).map(|entry| entry.line)
    }

    pub(super) fn take(&mut self, key: &str) -> Option<Spot<Value>> {
        self.entries.remove(key)
    }

    pub(super) fn drop_if_empty(&mut self, key: &str) {
        let is_empty = |entry: &Spot<Value>| match &entry.value.kind {
            Kind::Text(text) => text.trim().is_empty(),
            kind => matches!(kind, Kind::Null),
        };
        if self.entries.get(key).is_some_and(is_empty) {
            self.entries.remove(key);
        }
    }

    /// Removes a text and checks it. `None` if it is missing or invalid (reported).
    pub(super) fn checked<T>(&mut self, key: &str, check: impl FnOnce(&str) -> Checked<T>) -> Option<T> {
        self.spot(key, check).map(|spot| spot.value)
    }

    /// Like [`Self::checked`], with the line of the value.
    pub(super) fn spot<T>(&mut self, key: &str, check: impl FnOnce(&str) -> Checked<T>) -> Option<Spot<T>> {
        let Spot { line, value: text } = self.text(key)?;
        match check(&text) {
            Ok(value) => Some(Spot { line, value }),
            Err(Wrong { why, fix }) => {
                let what = tr!("{key} is {value}, {why}", key = self.label(key), value = quoted(&text), why);
                self.reader.report(line, what, fix);
                None
            }
        }
    }

    /// Like [`Self::spot`], but also reports a missing key.
    pub(super) fn required<T>(
        &mut self,
        key: &str,
        add: &str,
        check: impl FnOnce(&str) -> Checked<T>,
    ) -> Option<Spot<T>> {
        if !self.entries.contains_key(key) {
            self.report_missing(key, add);
        }
        self.spot(key, check)
    }

    /// Like [`Self::checked`], but replaces a default.
    pub(super) fn set<T>(&mut self, slot: &mut T, key: &str, check: impl FnOnce(&str) -> Checked<T>) {
        if let Some(value) = self.checked(key, check) {
            *slot = value;
        }
    }

    pub(super) fn report_missing(&self, key: &str, add: &str) {
        let what = tr!("{key} is missing", key = self.label(key));
        if self.place.is_empty() {
            self.reader.report_whole(what, add);
        } else {
            self.reader.report(self.line, what, add);
        }
    }

    fn text(&mut self, key: &str) -> Option<Spot<String>> {
        let label = self.label(key);
        let Spot { line, value } = self.take(key)?;
        let (line, text) = match value.kind {
            Kind::Reported => return None,
            Kind::Null => (line, String::new()),
            Kind::Text(text) => (value.line, text.trim_matches([' ', '\t', '\u{3000}']).to_owned()),
            other => {
                let what = tr!("{label} must be a single value, not {other}", label, other = kind_word(&other));
                self.reader.report(value.line, what, trs!("write `key: value` on one line"));
                return None;
            }
        };
        if text.is_empty() {
            let what = tr!("{label} has no value", label);
            self.reader.report(line, what, trs!("add a value or remove the line"));
            return None;
        }
        if text.contains(char::REPLACEMENT_CHARACTER)
            && self.reader.problems.borrow().iter().any(|p| p.line == Some(line))
        {
            // `tree` has reported the character that was here.
            return None;
        }
        if let Some(c) = text.chars().find(|c| is_hidden(*c)) {
            let what =
                tr!("{label} contains an invisible character: {character}", label, character = c.escape_unicode());
            self.reader.report(line, what, trs!("use only visible characters, on one line"));
            return None;
        }
        Some(Spot { line, value: text })
    }
}

/// Name of the value's type in messages.
pub(super) fn kind_word(kind: &Kind) -> &'static str {
    match kind {
        Kind::List(_) => trs!("a list"),
        Kind::Map(_) => trs!("a mapping"),
        _ => trs!("a single value"),
    }
}

fn is_secret(key: &str) -> bool {
    let head = key.split(':').next().unwrap_or_default().to_ascii_lowercase();
    matches!(head.as_str(), "password" | "passwd" | "passphrase" | "secret" | "token")
}

/// Most likely known key, if there is one, and the fix.
fn unknown_key<'k>(key: &str, known: &'k str) -> (Option<&'k str>, String) {
    if is_secret(key) {
        let fix = trs!("remove it: secrets do not belong in this file; banister uses the SSH agent or prompts you");
        return (None, fix.into());
    }
    if let Some((head, tail)) = key.split_once(':')
        && let Some(meant) = known.split(", ").find(|k| *k == head)
    {
        let sample = quoted(&format!("{head}: {tail}"));
        return (Some(meant), tr!("add a space after the colon: {sample}", sample));
    }
    match nearest(key, known) {
        Some(near) => (Some(near), tr!("did you mean `{near}`?", near)),
        None => (None, tr!("remove it; valid keys: {known}", known)),
    }
}

/// Most similar known key, if it is similar enough.
fn nearest<'k>(key: &str, known: &'k str) -> Option<&'k str> {
    let key: String = key.chars().take(64).collect::<String>().to_lowercase().replace('-', "_");
    let meant = OTHER_TOOLS.iter().find(|(_, names)| names.contains(&&*key)).map(|(meant, _)| *meant);
    if let Some(meant) = known.split(", ").find(|known| Some(*known) == meant) {
        return Some(meant);
    }
    crate::lang::closest(&key, known.split(", "))
}

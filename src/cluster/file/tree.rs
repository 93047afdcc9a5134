//! Parses YAML text into a small tree with line numbers.
//!
//! Uses the events of the parser instead of its loader. The loader drops duplicate keys, recurses without a limit, and
//! expands aliases. Here, a text of n bytes creates at most n nodes.

use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, Tag};

use super::{Reader, quoted, typed};
use crate::lang::is_hidden;

/// Maximum nesting depth. The schema needs five levels.
const MAX_DEPTH: usize = 32;

/// A value and its first line, counted from 1.
pub(super) struct Value {
    pub(super) line: usize,
    pub(super) kind: Kind,
}

pub(super) enum Kind {
    /// Empty, `~` or `null`.
    Null,
    /// Text without its quotes. Numbers and booleans stay text until a key needs them.
    Text(String),
    List(Vec<Value>),
    /// Entries in the order of the file, with duplicates.
    Map(Vec<Entry>),
    /// A value with a reported problem. It causes no further messages.
    Reported,
}

pub(super) struct Entry {
    pub(super) key: String,
    pub(super) line: usize,
    pub(super) value: Value,
}

/// Parses the only document of a text. `None` if it is empty or not valid YAML (reported).
pub(super) fn read(text: &str, reader: &Reader<'_>) -> Option<Value> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let cleaned = replace_control_characters(&typed::without_tabs(text), reader);
    let mut builder = Builder { reader, open: Vec::new(), root: None, second: None };
    let mut parser = Parser::new_from_str(&cleaned);
    while let Some(next) = parser.next_event() {
        match next {
            Ok((event, span)) => builder.add(event, span.start.line())?,
            Err(error) => {
                report_syntax_error(&error, &cleaned, reader);
                return None;
            }
        }
    }
    let root = builder.root.filter(|root| !matches!(root.kind, Kind::Null));
    if root.is_none() && reader.problems.borrow().is_empty() {
        reader.report_whole(trs!("the file is empty"), trs!("start from the sample in docs/masters.md"));
    }
    root
}

/// Reports control characters, once per line, and replaces them: the parser would stop at a NUL.
fn replace_control_characters(text: &str, reader: &Reader<'_>) -> String {
    let is_bad = |c: char| is_hidden(c) && !matches!(c, '\n' | '\r' | '\t');
    for (i, line) in text.split('\n').enumerate() {
        if let Some(c) = line.chars().find(|c| is_bad(*c)) {
            reader.report(
                i + 1,
                tr!("the line contains an invisible character: {character}", character = c.escape_unicode()),
                trs!("type the line again instead of pasting it"),
            );
        }
    }
    text.replace(is_bad, "\u{fffd}")
}

fn report_syntax_error(error: &ScanError, text: &str, reader: &Reader<'_>) {
    let line = error.marker().line().clamp(1, text.lines().count().max(1));
    let mut near = text.lines().skip(line - 1).take(2);
    let fix = if near.any(|l| l.chars().take_while(|c| c.is_whitespace()).any(|c| c == '\t')) {
        trs!("indent with spaces, not tabs")
    } else {
        trs!("check this line and the one above for a missing quote, bracket, or space after a colon")
    };
    reader.report(line, tr!("invalid YAML: {why}", why = quoted(error.info()).trim_matches('`')), fix);
}

struct Builder<'r> {
    reader: &'r Reader<'r>,
    /// Collections whose end has not been parsed yet, each with the key that waits for its value.
    open: Vec<(Value, Option<(String, usize)>)>,
    root: Option<Value>,
    /// Line at which another document starts. It must be empty.
    second: Option<usize>,
}

impl Builder<'_> {
    /// Adds an event of the parser. `None` means that the rest of the file is not read (reported).
    fn add(&mut self, event: Event<'_>, line: usize) -> Option<()> {
        if let Some(start) = self.second {
            let is_empty = match &event {
                Event::Scalar(text, ScalarStyle::Plain, ..) => matches!(&**text, "" | "~"),
                other => matches!(other, Event::DocumentStart(_) | Event::DocumentEnd | Event::StreamEnd),
            };
            if !is_empty {
                let fix = trs!("write one cluster per file, without `---`");
                self.reader.report(start, trs!("a second YAML document starts here"), fix);
            }
            return is_empty.then_some(());
        }
        match event {
            Event::DocumentStart(_) if self.root.is_some() => self.second = Some(line),
            Event::Alias(_) => {
                self.reader.report(line, trs!("aliases (`*name`) are not supported"), trs!("write the value itself"));
                self.insert(Value { line, kind: Kind::Reported });
            }
            Event::Scalar(text, style, _, tag) => {
                let is_null = style == ScalarStyle::Plain && matches!(&*text, "" | "~" | "null" | "Null" | "NULL");
                let kind = if is_null { Kind::Null } else { Kind::Text(text.into_owned()) };
                let kind = self.refuse_tag(tag.as_deref(), line, kind);
                self.insert(Value { line, kind });
            }
            Event::SequenceStart(_, tag) => self.start(tag.as_deref(), line, Kind::List(Vec::new()))?,
            Event::MappingStart(_, tag) => self.start(tag.as_deref(), line, Kind::Map(Vec::new()))?,
            Event::SequenceEnd | Event::MappingEnd => {
                if let Some((value, _)) = self.open.pop() {
                    self.insert(value);
                }
            }
            _ => {}
        }
        Some(())
    }

    /// Returns the value itself, or [`Kind::Reported`] if it has a tag.
    fn refuse_tag(&self, tag: Option<&Tag>, line: usize, kind: Kind) -> Kind {
        let Some(tag) = tag else { return kind };
        let shown = if tag.is_yaml_core_schema() { format!("!!{}", tag.suffix) } else { tag.to_string() };
        self.reader.report(line, tr!("the tag {shown} is not supported", shown = quoted(&shown)), trs!("remove it"));
        Kind::Reported
    }

    fn start(&mut self, tag: Option<&Tag>, line: usize, kind: Kind) -> Option<()> {
        if self.open.len() >= MAX_DEPTH {
            let fix = trs!("compare it with the sample in docs/masters.md");
            self.reader.report(line, trs!("the values are nested too deeply here"), fix);
            return None;
        }
        let kind = self.refuse_tag(tag, line, kind);
        self.open.push((Value { line, kind }, None));
        Some(())
    }

    fn insert(&mut self, value: Value) {
        let Some((parent, key)) = self.open.last_mut() else {
            self.root = Some(value);
            return;
        };
        match &mut parent.kind {
            Kind::List(items) => items.push(value),
            Kind::Map(entries) => match key.take() {
                Some((key, line)) => entries.push(Entry { key, line, value }),
                None => *key = Some((key_text(&value, self.reader), value.line)),
            },
            // The contents of a reported collection are ignored.
            _ => {}
        }
    }
}

/// Text of a key. Other types are reported and become an empty key, which is ignored.
fn key_text(value: &Value, reader: &Reader<'_>) -> String {
    match &value.kind {
        Kind::Text(text) => return text.clone(),
        Kind::Reported => {}
        _ => reader.report(value.line, trs!("a key must be plain text"), trs!("write `key: value`")),
    }
    String::new()
}

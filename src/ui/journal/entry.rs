//! A log message together with its repeats.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    sync::{Arc, OnceLock},
};

use serde_json::{Map, Value};

use super::parse::{self, JSON_MESSAGE, contains};
use crate::{
    inspect::outage::{Level, hide_secrets},
    remote::clean,
    watch::{LogLine, Source},
};

/// Where the error starts in a structured line of klog.
const KLOG_ERROR: &str = " err=\"";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub source: Arc<Source>,
    pub level: Level,
    /// How many lines it stands for.
    pub count: usize,
    /// The time of the first line, in microseconds since the epoch by the operator's clock.
    pub first_at: i64,
    /// The time of the latest line.
    pub at: i64,
    /// Equal for the repeats of a message from one source.
    pub(super) digest: u64,
    /// The latest line.
    line: Box<str>,
    message_start: usize,
    /// Filled when the entry is first drawn. Most lines of a flood never are.
    message: OnceLock<Box<str>>,
}

impl Entry {
    pub(super) fn new(source: Arc<Source>, LogLine { at, text: line }: LogLine) -> Self {
        let (level, message) = parse::split(&line);
        let mut hasher = DefaultHasher::new();
        (&source.host, &source.unit, level).hash(&mut hasher);
        parse::hash_message(message, &mut hasher);
        let message_start = line.len() - message.len();
        let digest = hasher.finish();
        Self { source, level, count: 1, first_at: at, at, digest, line, message_start, message: OnceLock::new() }
    }

    pub(super) fn bytes(&self) -> usize {
        self.line.len()
    }

    /// Equal on all hosts for a component's messages with the same level, text and error, apart from words with digits.
    pub fn pattern(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (super::component(&self.source.unit), self.level).hash(&mut hasher);
        let message = &self.line[self.message_start..];
        // The JSON lines of etcd and the structured lines of klog begin with a constant text in quotes.
        let constant = message.strip_prefix(JSON_MESSAGE).unwrap_or(message).strip_prefix('"');
        let error = message.split_once(KLOG_ERROR).or_else(|| message.split_once(r#""error":""#)).map(|(_, rest)| rest);
        let texts = match constant {
            Some(_) => [constant, error].map(|quoted| quoted.and_then(|rest| rest.split('"').next())),
            None => [Some(message), None],
        };
        let words = texts.into_iter().flatten().flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '-'));
        words.filter(|word| !word.contains(|c: char| c.is_ascii_digit())).for_each(|word| word.hash(&mut hasher));
        hasher.finish()
    }

    /// The message and its fields, without secrets.
    pub fn message(&self) -> &str {
        self.message.get_or_init(|| {
            let message = &self.line[self.message_start..];
            hide_secrets(from_json(message).as_deref().unwrap_or(message)).into()
        })
    }

    /// The start of [`Self::message`] that ends with its error. Go appends each cause, so the deepest one comes last.
    pub fn up_to_cause(&self) -> &str {
        let message = self.message();
        let end = match from_json_parts(&self.line[self.message_start..]) {
            Some((lead, _)) => Some(hide_secrets(&lead).len()),
            None => message.find(KLOG_ERROR).map(|at| at + KLOG_ERROR.len()).and_then(|start| {
                let mut quotes = message[start..].match_indices('"').map(|(at, _)| start + at);
                quotes.find(|at| !message[..*at].ends_with('\\'))
            }),
        };
        end.and_then(|end| message.get(..end)).unwrap_or(message)
    }

    /// The line as the component wrote it, without secrets.
    pub fn original(&self) -> String {
        hide_secrets(&self.line)
    }

    /// Whether each word occurs in its host, its component or its line.
    pub(super) fn mentions(&self, words: &[String]) -> bool {
        let texts = [self.source.host.as_str(), &self.source.unit, &self.line];
        words.iter().all(|word| texts.iter().any(|text| contains(text, word)))
    }
}

/// Formats the end of a JSON line as `message: error key=value`.
fn from_json(end: &str) -> Option<String> {
    from_json_parts(end).map(|(lead, others)| lead + &others)
}

/// The message with its error, and the other fields.
fn from_json_parts(end: &str) -> Option<(String, String)> {
    end.strip_prefix(JSON_MESSAGE)?;
    let mut fields: Map<String, Value> = serde_json::from_str(&format!("{{{end}")).ok()?;
    let lead = ["msg", "error", "err"].into_iter().filter_map(|key| fields.shift_remove(key));
    let lead: Vec<_> = lead.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned)).collect();
    let others: Vec<_> = fields.iter().map(|(key, value)| format!(" {key}={value}")).collect();
    // JSON escapes can contain control characters.
    let line = |text: String| clean::line(&text.replace('\n', " "));
    Some((line(lead.join(": ")), line(others.concat())))
}

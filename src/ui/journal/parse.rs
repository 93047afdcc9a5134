//! Finds the level and the message of a log line. This runs for every line of a flood, so it only slices the text.

use std::hash::Hasher;

use crate::inspect::outage::{Level, level_of};

/// Where the message starts in a JSON line.
pub(super) const JSON_MESSAGE: &str = r#""msg":"#;

/// Returns the level, and the end of the line after its process, timestamp and source file.
pub(super) fn split(line: &str) -> (Level, &str) {
    let line = line.split_once(' ').filter(|(process, _)| process.ends_with("]:")).map_or(line, |(_, rest)| rest);
    klog(line).or_else(|| json(line)).or_else(|| dated(line)).unwrap_or_else(|| (guess_level(line), line))
}

/// `E1226 10:00:00.000000 1 run.go:72] message`
fn klog(line: &str) -> Option<(Level, &str)> {
    line.get(1..5).filter(|date| date.bytes().all(|byte| byte.is_ascii_digit()))?;
    Some((level_of(line.get(..1)?)?, line.split_once("] ")?.1))
}

/// `{"level":"warn","ts":"…","caller":"…","msg":"message",…}`
fn json(line: &str) -> Option<(Level, &str)> {
    let fields = line.strip_prefix('{')?;
    let message = &fields[fields.find(JSON_MESSAGE)?..];
    let level = fields.strip_prefix(r#""level":""#).and_then(|rest| level_of(rest.split('"').next()?));
    Some((level.unwrap_or_else(|| guess_level(message)), message))
}

/// `2026-03-14 03:15:02.123456 W | message` and `raft2026/03/14 03:15:02 INFO: message` of etcd 3.4.
fn dated(line: &str) -> Option<(Level, &str)> {
    let (date, rest) = line.trim_start_matches("raft").split_once(' ')?;
    let (time, rest) = rest.split_once(' ')?;
    if date.len() != "2026-03-14".len() || !date.starts_with("20") || !is_time(time) {
        return None;
    }
    let labelled = rest
        .split_once(' ')
        .and_then(|(word, message)| Some((level_of(word.trim_end_matches(':'))?, message.trim_start_matches("| "))));
    Some(labelled.unwrap_or_else(|| (guess_level(rest), rest)))
}

fn is_time(text: &str) -> bool {
    matches!(text.as_bytes(), [_, _, b':', _, _, b':', _, _] | [_, _, b':', _, _, b':', _, _, b'.', ..])
}

/// Guesses the level of a line in any format from the words that etcd, kubelet and systemd use.
pub fn guess_level(text: &str) -> Level {
    // The last ones are the level letters of etcd and klog.
    const ERROR: [&str; 9] = ["denied", "no space", "panic", "fatal", "error", "failed", " e | ", "]: e0", "]: e1"];
    const WARNING: [&str; 6] = ["warn", "slow", "lost", " w | ", "]: w0", "]: w1"];
    let guessed = if ERROR.iter().any(|word| contains(text, word)) {
        Level::Error
    } else if WARNING.iter().any(|word| contains(text, word)) {
        Level::Warning
    } else {
        Level::Info
    };
    klog(text).map_or(guessed, |(level, _)| level.max(guessed))
}

/// Hashes a message without the parts that differ between its repeats: times, durations and client ports. Other numbers,
/// such as addresses and member IDs, make it a different message.
pub(super) fn hash_message(mut message: &str, hasher: &mut impl Hasher) {
    while let Some(start) = message.bytes().position(|byte| byte.is_ascii_digit()) {
        let (words, rest) = message.split_at(start);
        let length = rest.bytes().take_while(|byte| matches!(byte, b'0'..=b'9' | b'.' | b':')).count();
        let (number, rest) = rest.split_at(length);
        hasher.write(words.as_bytes());
        let after_unit = ["ns", "µs", "ms", "s"].iter().find_map(|unit| rest.strip_prefix(unit));
        let after_duration = after_unit.filter(|after| {
            !after.starts_with(char::is_alphanumeric) && !words.ends_with(|c: char| c.is_alphabetic() || c == '-')
        });
        if after_duration.is_none() && !is_time(number) {
            hasher.write(without_client_port(number).as_bytes());
        }
        message = after_duration.unwrap_or(rest);
    }
    hasher.write(message.as_bytes());
}

fn without_client_port(address: &str) -> &str {
    /// Linux gives outgoing connections the ports from this one on.
    const EPHEMERAL: u16 = 32_768;
    match address.trim_end_matches(':').rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok_and(|port| port >= EPHEMERAL) => host,
        _ => address,
    }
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

//! Finds and replaces the values in JSON, YAML and lines of flags or variables. All other bytes of a file stay as they are.

use std::{net::IpAddr, ops::Range};

use serde_yaml::Value;

use super::{
    Result,
    structured::{self, Key, Text, with_host},
};

/// The parts of a text to replace, the last one first.
pub(super) type Changes = Vec<(Range<usize>, String)>;

/// Edits each string of a JSON or YAML file. `changes` gets the string and its key.
pub(super) fn edit_structured(text: &str, changes: impl Fn(&str, &str) -> Changes) -> Result<String> {
    let docs = structured::parse(text)?;
    let mut out = text.to_owned();
    // The `data` of a Secret is base64, so it contains no readable names or addresses.
    for (found, key) in keyed(&structured::texts(&docs)).filter(|(found, _)| !is_secret(&docs, &found.path, &["data"]))
    {
        for (part, new) in changes(&found.value, key) {
            out = structured::replace(&out, &found.path, &part, &new, if key.is_empty() { "command" } else { key })?;
        }
    }
    Ok(out)
}

/// Edits each line of an environment file or a unit that is not a comment.
pub(super) fn edit_lines(text: &str, changes: impl Fn(&str, &str) -> Changes) -> String {
    let edit = |line| applied(line, if is_comment(line) { Vec::new() } else { changes(line, "") });
    text.split_inclusive('\n').map(edit).collect()
}

fn applied(text: &str, changes: Changes) -> String {
    let mut out = text.to_owned();
    for (part, new) in changes {
        out.replace_range(part, &new);
    }
    out
}

/// Applies a rule to a text as one value, and then to each of its words. The rule gets a value and its key.
pub(super) fn whole_and_words(text: &str, key: &str, rule: impl Fn(&str, &str) -> Option<String>) -> Changes {
    let of_words = |text: &str| -> Changes {
        words(text)
            .into_iter()
            .rev()
            .filter_map(|(part, flag)| Some((part.clone(), rule(&text[part], flag)?)))
            .collect()
    };
    match rule(text, key) {
        Some(new) => vec![(0..text.len(), applied(&new, of_words(&new)))],
        None => of_words(text),
    }
}

/// The strings of a file, each with its key. An item of a list can be the value of the flag before it.
pub(super) fn keyed(texts: &[Text]) -> impl Iterator<Item = (&Text, &str)> {
    texts.iter().enumerate().map(|(number, text)| {
        let flag = number.checked_sub(1).and_then(|before| texts[before].value.strip_prefix("--"));
        let flag = flag.filter(|flag| !flag.contains(['=', ' '])).unwrap_or_default();
        (text, if text.key.is_empty() { flag } else { text.key.as_str() })
    })
}

pub(super) fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with(['#', ';']) || line.trim_start().starts_with("//")
}

/// Whether a value is in one of these fields of a Secret.
pub(super) fn is_secret(docs: &[Value], path: &[Key], fields: &[&str]) -> bool {
    matches!(path, [_, Key::Name(field), ..] if fields.contains(&field.as_str()))
        && structured::kind(docs, path) == Some("Secret")
}

/// The values in a text with several words, each with its flag or variable. That is empty if it has none.
pub(super) fn words(text: &str) -> Vec<(Range<usize>, &str)> {
    let space = |c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '`');
    let mut found = Vec::new();
    let mut from = 0;
    while let Some(begin) = text[from..].find(|c| !space(c)).map(|n| from + n) {
        let end = text[begin..].find(space).map_or(text.len(), |n| begin + n);
        // In `--flag=value`, the flag is the key. A value without `=` gets its key from the text before it.
        let (flag, at) = match text[begin..end].split_once('=') {
            Some((flag, _)) => (flag.trim_start_matches('-'), begin + flag.len() + 1),
            None => (flag_before(&text[..begin]).unwrap_or(""), begin),
        };
        found.push((at..end, flag));
        from = end;
    }
    found
}

/// Returns the key of a value that has no `=` itself, as in `--flag VALUE` and `NAME="VALUE`.
fn flag_before(text: &str) -> Option<&str> {
    let last = text.trim_end_matches([' ', '\t', '"', '\'']).split_whitespace().next_back()?;
    last.strip_prefix("--").or_else(|| last.strip_suffix('=')).filter(|f| !f.contains('='))
}

/// A key in lower case, without dashes and underscores.
pub(super) fn plain_key(key: &str) -> String {
    key.chars().filter(|c| !matches!(c, '-' | '_')).flat_map(char::to_lowercase).collect()
}

/// Whether the host of a URL or address is `ip`.
pub(super) fn names(one: &str, ip: IpAddr) -> bool {
    // Replace the host with another address: if the text changes, the host is `ip`.
    let other = if ip.is_ipv4() { IpAddr::from([0, 0, 0, 0]) } else { IpAddr::from([0; 16]) };
    ip != other && with_host(one, ip, other) != one
}

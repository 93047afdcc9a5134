//! Replaces one value in a JSON or YAML file and keeps every other byte. A serializer would lose comments, tabs and
//! order. So the value is edited in the text, and the result is parsed: only the intended value may differ. This
//! protects the same text in comments, in other lists and behind anchors.

use std::{net::IpAddr, ops::Range};

use serde_yaml::Value;

use super::{EditError, Result, url_host, yaml};

/// Part of a path in a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Key {
    /// Key of a mapping.
    Name(String),
    /// Index in a list. The first one in a path is the number of the document.
    Index(usize),
}

/// A string in a file.
#[derive(Debug, Clone)]
pub(super) struct Text {
    /// Path from the file to the string.
    pub(super) path: Vec<Key>,
    /// Key of the string in its mapping, or the `name` of its entry. Empty for an item of a list.
    pub(super) key: String,
    pub(super) value: String,
}

/// Parses a file. Each document must be a mapping or empty.
pub(super) fn parse(text: &str) -> Result<Vec<Value>> {
    let docs: Vec<Value> = yaml::documents(text).map_err(|e| EditError::Unreadable(e.to_string()))?;
    if docs.iter().all(|d| d.is_mapping() || d.is_null()) && docs.iter().any(Value::is_mapping) {
        return Ok(docs);
    }
    Err(EditError::Unreadable(trs!("no mapping (`key: value`) found").into()))
}

/// Lists all strings in the documents, in the order of the file.
pub(super) fn texts(docs: &[Value]) -> Vec<Text> {
    let mut found = Vec::new();
    for (number, doc) in docs.iter().enumerate() {
        collect(doc, &mut vec![Key::Index(number)], "", &mut found);
    }
    found
}

fn collect(value: &Value, path: &mut Vec<Key>, key: &str, found: &mut Vec<Text>) {
    match value {
        Value::String(text) => found.push(Text { path: path.clone(), key: key.to_owned(), value: text.clone() }),
        Value::Sequence(items) => {
            for (number, item) in items.iter().enumerate() {
                path.push(Key::Index(number));
                collect(item, path, "", found);
                path.pop();
            }
        }
        Value::Mapping(entries) => {
            for (name, entry) in entries {
                let Some(name) = name.as_str() else { continue };
                // In `{ name: ADDRESS, value: 10.0.0.1 }`, the key of the address is `ADDRESS`.
                let key = match entries.get("name").and_then(Value::as_str) {
                    Some(variable) if name == "value" => variable,
                    _ => name,
                };
                path.push(Key::Name(name.to_owned()));
                collect(entry, path, key, found);
                path.pop();
            }
        }
        Value::Tagged(tagged) => collect(&tagged.value, path, key, found),
        _ => {}
    }
}

/// Returns the `kind` of the document that contains a path, such as `ConfigMap`.
pub(super) fn kind<'v>(docs: &'v [Value], path: &[Key]) -> Option<&'v str> {
    let Some(Key::Index(number)) = path.first() else { return None };
    docs.get(*number)?.get("kind")?.as_str()
}

fn at_mut<'v>(docs: &'v mut [Value], path: &[Key]) -> Option<&'v mut Value> {
    let (Key::Index(number), rest) = path.split_first()? else { return None };
    rest.iter().try_fold(docs.get_mut(*number)?, |value, key| match key {
        Key::Name(name) => value.get_mut(name.as_str()),
        Key::Index(number) => value.get_mut(number),
    })
}

/// Replaces `part` of the string at `path` with `new`. `what` is the name of the value in an error.
pub(super) fn replace(text: &str, path: &[Key], part: &Range<usize>, new: &str, what: &str) -> Result<String> {
    let lost = || EditError::Elusive(what.to_owned());
    let mut expected = parse(text)?;
    let value = at_mut(&mut expected, path).ok_or_else(lost)?;
    let old = value.as_str().ok_or_else(lost)?.to_owned();
    let before = old.get(..part.start).ok_or_else(lost)?;
    let after = old.get(part.end..).ok_or_else(lost)?;
    let whole = format!("{before}{new}{after}");
    if whole == old {
        return Ok(text.to_owned());
    }
    *value = Value::String(whole.clone());
    let literals = literals(text, &old).into_iter().map(|r| (r, quoted(&whole)));
    // For a plain, single-quoted or block string, replace only the part. If the part is empty, replace the whole
    // string.
    let piece = &old[part.clone()];
    let (search, put) = if piece.is_empty() { (old.as_str(), whole.as_str()) } else { (piece, new) };
    let plain = text.match_indices(search).map(|(at, s)| (at..at + s.len(), put.to_owned()));
    let mut right = verified(text, literals.chain(plain), &expected);
    if right.is_empty() {
        // A plain string may need quotes now, for example a list with commas inside `[ ]`.
        let plain = text.match_indices(old.as_str()).map(|(at, s)| (at..at + s.len(), quoted(&whole)));
        right = verified(text, plain, &expected);
    }
    match <[String; 1]>::try_from(right) {
        Ok([edited]) => Ok(edited),
        Err(_) => Err(lost()),
    }
}

/// Returns the edited texts that parse to the expected documents, without duplicates.
fn verified(text: &str, edits: impl Iterator<Item = (Range<usize>, String)>, expected: &[Value]) -> Vec<String> {
    let mut right: Vec<String> = Vec::new();
    for (range, put) in edits {
        let edited = format!("{}{put}{}", &text[..range.start], &text[range.end..]);
        if !right.contains(&edited) && parse(&edited).is_ok_and(|docs| docs == expected) {
            right.push(edited);
        }
    }
    right
}

/// Inserts an item before the one at `path`, in the same style. `what` is the name of the item in an error.
pub(super) fn insert_before(text: &str, path: &[Key], item: &str, what: &str) -> Result<String> {
    let lost = || EditError::Elusive(what.to_owned());
    let Some((Key::Index(number), list)) = path.split_last() else { return Err(lost()) };
    let mut expected = parse(text)?;
    let items = at_mut(&mut expected, list).and_then(Value::as_sequence_mut).ok_or_else(lost)?;
    let next = items.get(*number).and_then(Value::as_str).ok_or_else(lost)?.to_owned();
    items.insert(*number, Value::String(item.to_owned()));
    let literals = literals(text, &next).into_iter().map(|r| (r.start, quoted(item)));
    let plain = text.match_indices(next.as_str()).map(|(at, _)| (at, item.to_owned()));
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    // The new item can need quotes, even if the next one has none.
    let block = text.match_indices(next.as_str()).map(|(at, _)| (at, quoted(item)));
    for (at, put) in literals.chain(plain).chain(block) {
        // If the next item has single quotes, the new one gets them, too.
        let open = if text[..at].ends_with('\'') { at - 1 } else { at };
        let put = if open < at { format!("'{put}'") } else { put };
        let line = text[..open].rfind('\n').map_or(0, |n| n + 1);
        let lead = &text[line..open];
        let edited = match lead.trim() {
            "-" => format!("{}{lead}{put}{newline}{}", &text[..line], &text[line..]),
            "" => format!("{}{put},{newline}{lead}{}", &text[..open], &text[open..]),
            _ => format!("{}{put}, {}", &text[..open], &text[open..]),
        };
        if parse(&edited).is_ok_and(|docs| docs == expected) {
            return Ok(edited);
        }
    }
    Err(lost())
}

/// Removes the item of a list at `path`, with its line if it has one to itself. `what` is the name of the item in an error.
pub(super) fn remove(text: &str, path: &[Key], what: &str) -> Result<String> {
    let lost = || EditError::Elusive(what.to_owned());
    let Some((Key::Index(number), list)) = path.split_last() else { return Err(lost()) };
    let mut expected = parse(text)?;
    let items = at_mut(&mut expected, list).and_then(Value::as_sequence_mut).ok_or_else(lost)?;
    let item = items.get(*number).and_then(Value::as_str).ok_or_else(lost)?.to_owned();
    items.remove(*number);
    let plain = text.match_indices(item.as_str()).map(|(at, found)| at..at + found.len());
    let cuts = |Range { start, end }: Range<usize>| {
        let line = text[..start].rfind('\n').map_or(0, |at| at + 1)
            ..text[end..].find('\n').map_or(text.len(), |at| end + at + 1);
        let quote = usize::from(text[..start].ends_with('\'') && text[end..].starts_with('\''));
        let with_comma = text[..start - quote].trim_end().strip_suffix(',').map(|before| before.len()..end + quote);
        with_comma.into_iter().chain([line]).map(|cut| (cut, String::new()))
    };
    verified(text, literals(text, &item).into_iter().chain(plain).flat_map(cuts), &expected)
        .into_iter()
        .next()
        .ok_or_else(lost)
}

/// Finds the double-quoted strings that mean `value`. The ranges include the quotes.
fn literals(text: &str, value: &str) -> Vec<Range<usize>> {
    let literal = |at: usize| {
        let mut values = serde_json::Deserializer::from_str(&text[at..]).into_iter::<String>();
        let means = values.next()?.ok()?;
        (means == value).then(|| at..at + values.byte_offset())
    };
    text.match_indices('"').filter_map(|(at, _)| literal(at)).collect()
}

fn quoted(text: &str) -> String {
    // JSON quotes are valid in YAML, too. Slashes are not escaped, as in files written by hand.
    serde_json::Value::String(text.to_owned()).to_string()
}

/// Replaces the host `from` in a value: a URL or an address, with or without a port, or several of them separated by
/// commas. Scheme, port, path and spaces stay as they are.
pub(super) fn with_host(value: &str, from: IpAddr, to: IpAddr) -> String {
    value.split(',').map(|one| one_with_host(one, from, to)).collect::<Vec<_>>().join(",")
}

fn one_with_host(url: &str, from: IpAddr, to: IpAddr) -> String {
    let begins = url.len() - url.trim_start().len();
    let host_at = url.find("://").map_or(begins, |n| n + 3);
    let (head, rest) = url.split_at(host_at);
    // `--flag=https://…` is not a URL. The caller must pass the value alone, because the flag decides how it changes.
    if !head.trim_start().trim_end_matches("://").chars().all(|c| c.is_ascii_alphanumeric() || c == '+') {
        return url.to_owned();
    }
    let ends = |tail: &&str| tail.is_empty() || tail.starts_with([':', '/', ' ', '?']);
    if let Some(tail) = rest.strip_prefix(&url_host(from)).filter(ends) {
        return format!("{head}{}{tail}", url_host(to));
    }
    // An IPv6 address without brackets, as in `--advertise-address`.
    let bare = rest.trim_end();
    if bare == from.to_string() { format!("{head}{to}{}", &rest[bare.len()..]) } else { url.to_owned() }
}

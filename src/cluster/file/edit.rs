//! Changes the masters and the endpoint in the text of a cluster file. Comments and all other lines stay as they are.

use std::{cmp::Reverse, net::IpAddr, ops::Range};

use saphyr_parser::{Event, Parser};

use super::{check, typed};
use crate::cluster::{ApiEndpoint, HostName};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Edit {
    pub add: Vec<(HostName, IpAddr)>,
    pub remove: Vec<HostName>,
    pub endpoint: Option<ApiEndpoint>,
}

/// A list of hosts. The numbers here and below are positions in the text.
struct List {
    entries: Vec<Entry>,
    end: usize,
}

struct Entry {
    start: usize,
    /// Only those with a single value.
    fields: Vec<Field>,
}

struct Field {
    key: Scalar,
    value: Scalar,
}

struct Scalar {
    text: String,
    at: usize,
}

/// New text for a part of the old one.
struct Replacement {
    range: Range<usize>,
    text: String,
}

impl Edit {
    /// Reads `NAME ADDRESS` or `NAME=ADDRESS`, once or several times.
    pub fn adding(typed: &str, remove: Option<HostName>) -> Option<Self> {
        let words: Vec<_> = typed.split([' ', '=', ',', '，']).filter(|word| !word.is_empty()).collect();
        let host = |pair: &[&str]| Self::new_host(pair[0], pair.get(1)?);
        let add: Vec<_> = words.chunks(2).map(host).collect::<Option<_>>()?;
        (!add.is_empty()).then_some(Self { add, remove: Vec::from_iter(remove), endpoint: None })
    }

    /// An entry for [`Self::add`], if the name and the address are valid.
    pub fn new_host(name: &str, address: &str) -> Option<(HostName, IpAddr)> {
        Some((check::host_name(name).ok()?, address.parse().ok()?))
    }

    /// The same edit with an endpoint, read from `HOST:PORT`.
    pub fn with_endpoint(&self, typed: &str) -> Option<Self> {
        Some(Self { endpoint: Some(check::endpoint(typed.trim()).ok()?), ..self.clone() })
    }

    /// The new text, which the caller must parse. `None` if the file does not have the master to remove.
    pub fn apply(&self, text: &str) -> Option<String> {
        let masters = list(text, "masters")?;
        let mut replacements = vec![self.append_to(&masters, text)?];
        for host in &self.remove {
            let named = masters.entries.iter().filter(|entry| entry.has("name", host.plain()));
            // An old master and the one that has replaced it can have the same name.
            let is_old = host.plain() != host.as_str();
            let entry = named.max_by_key(|entry| entry.has("remove", "true") == is_old)?;
            replacements.push(entry.mark_as_removed(text)?);
        }
        // From the end, so that the other positions stay valid.
        replacements.sort_by_key(|replacement| Reverse(replacement.range.start));
        let mut new = text.to_owned();
        for Replacement { range, text } in replacements {
            new.replace_range(range, &text);
        }
        Some(self.endpoint.iter().fold(new, |text, endpoint| set_endpoint(&text, endpoint)))
    }

    /// The text without the `remove: true` entry of a host. `None` if it has none, or if that is the only entry of its list.
    pub fn without_removed(text: &str, host: &HostName) -> Option<String> {
        let is_it = |entry: &Entry| entry.has("name", host.plain()) && entry.has("remove", "true");
        let mut lists = ["masters", "etcd"].into_iter().filter_map(|name| list(text, name));
        let range = lists.find_map(|list| list.range_of(list.entries.iter().position(is_it)?, text))?;
        Some([&text[..range.start], &text[range.end..]].concat())
    }

    fn append_to(&self, list: &List, text: &str) -> Option<Replacement> {
        let insert = |at: usize, separator: &str| {
            let entry =
                |(name, address): &(HostName, IpAddr)| format!("{separator}{{ name: {name}, address: \"{address}\" }}");
            Replacement { range: at..at, text: self.add.iter().map(entry).collect::<Vec<_>>().concat() }
        };
        if text[list.end..].starts_with(']') {
            return Some(insert(text[..list.end].rfind('}')? + 1, ", "));
        }
        let dash = text[..list.entries.first()?.start].rfind('-')?;
        Some(insert(end_before(text, list.end), &format!("{}{} ", newline(text), &text[line_start(text, dash)..=dash])))
    }
}

impl List {
    /// The text of an entry, with the separator that would be left over without it.
    fn range_of(&self, index: usize, text: &str) -> Option<Range<usize>> {
        let start = self.entries.get(index).filter(|_| self.entries.len() > 1)?.start;
        let next = self.entries.get(index + 1).map(|next| next.start);
        if text[self.end..].starts_with(']') {
            let after_brace = |before: usize| Some(text[..before].rfind('}')? + 1);
            return next.map(|next| start..next).or_else(|| Some(after_brace(start)?..after_brace(self.end)?));
        }
        let line_of_dash = |entry: usize| Some(line_start(text, text[..entry].rfind('-')?));
        let end = end_before(text, next.map_or(Some(self.end), line_of_dash)?);
        Some(text[..line_of_dash(start)?].trim_end().len()..end)
    }
}

/// Where the last line before a position ends. Comments directly before it are about what follows, so they do not count.
fn end_before(text: &str, position: usize) -> usize {
    let mut at = text[..position].trim_end().len();
    while text[line_start(text, at)..].trim_start().starts_with('#') {
        at = text[..line_start(text, at)].trim_end().len();
    }
    at
}

impl Entry {
    fn field(&self, key: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.key.text == key)
    }

    fn has(&self, key: &str, value: &str) -> bool {
        self.field(key).is_some_and(|field| field.value.text == value)
    }

    fn mark_as_removed(&self, text: &str) -> Option<Replacement> {
        if let Some(Field { value, .. }) = self.field("remove") {
            // The value can be in quotes.
            let start = value.at + text[value.at..].find(&value.text)?;
            return Some(Replacement { range: start..start + value.text.len(), text: "true".into() });
        }
        let at = self.field("name")?.key.at;
        let separator = if text[self.start..].starts_with('{') {
            ", ".to_owned()
        } else {
            newline(text).to_owned() + &" ".repeat(at - line_start(text, at))
        };
        Some(Replacement { range: at..at, text: format!("remove: true{separator}") })
    }
}

/// Replaces the line with the endpoint, or adds one at the end.
fn set_endpoint(text: &str, endpoint: &ApiEndpoint) -> String {
    let end = newline(text);
    let new = format!("endpoint: \"{endpoint}\"{end}");
    let is_it = |line: &str| line.starts_with("endpoint:");
    if text.lines().any(is_it) {
        return text.split_inclusive('\n').map(|line| if is_it(line) { &new } else { line }).collect();
    }
    format!("{text}{}{new}", if text.ends_with('\n') { "" } else { end })
}

fn line_start(text: &str, at: usize) -> usize {
    text[..at].rfind('\n').map_or(0, |newline| newline + 1)
}

fn newline(text: &str) -> &'static str {
    if text.contains("\r\n") { "\r\n" } else { "\n" }
}

/// Finds the list under a key of the top level.
fn list(text: &str, name: &str) -> Option<List> {
    let mut entries: Vec<Entry> = Vec::new();
    let mut depth = 0;
    let mut key = None::<Scalar>;
    let mut is_inside = false;
    let body = text.strip_prefix('\u{feff}').unwrap_or(text);
    let readable = typed::without_tabs(body);
    let mut parser = Parser::new_from_str(&readable);
    while let Some(Ok((event, span))) = parser.next_event() {
        let line = body.split_inclusive('\n').take(span.start.line() - 1).map(str::len).sum::<usize>();
        let column = body[line..].chars().take(span.start.col()).map(char::len_utf8).sum::<usize>();
        let at = text.len() - body.len() + line + column;
        match event {
            Event::Scalar(value, ..) => {
                let scalar = Scalar { text: value.into(), at };
                match key.take() {
                    Some(key) if is_inside && depth == 3 => {
                        entries.last_mut()?.fields.push(Field { key, value: scalar });
                    }
                    Some(_) => {}
                    None => key = Some(scalar),
                }
            }
            Event::SequenceStart(..) | Event::MappingStart(..) => {
                is_inside |= key.take().is_some_and(|key| depth == 1 && key.text == name);
                depth += 1;
                if is_inside && depth == 3 {
                    entries.push(Entry { start: at, fields: Vec::new() });
                }
            }
            Event::SequenceEnd if is_inside && depth == 2 => return Some(List { entries, end: at }),
            Event::SequenceEnd | Event::MappingEnd => {
                depth -= 1;
                key = None;
            }
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Node, file::parse};

    #[test]
    fn the_entry_of_a_removed_master_goes_and_all_else_stays() {
        let (old, one, two) = ("name: m2, remove: true", "{ name: m1 }", "{ name: m2 }");
        for (before, after) in [
            (
                format!("\n  - {one} # a\n  - {{ {old} }} # b\n  # c\n  - {two}"),
                format!("\n  - {one} # a\n  # c\n  - {two}"),
            ),
            (format!("\n- name: m2\n  remove: true\n  ssh:\n    port: 2\n- {one}"), format!("\n- {one}")),
            (format!("\r\n- {one}\r\n- name: m2\r\n  remove: true"), format!("\r\n- {one}")),
            (format!(" [{{ {old} }}, {one}]"), format!(" [{one}]")),
            (format!(" [{one}, {{ {old} }}]"), format!(" [{one}]")),
        ] {
            let file = |masters: &str| format!("cluster: c\nmasters:{masters}\n# d\nworkers: []\n");
            assert_eq!(Edit::without_removed(&file(&before), &HostName::new("m2")), Some(file(&after)));
            assert_eq!(Edit::without_removed(&file(&after), &HostName::new("m2")), None);
        }
    }

    #[test]
    fn a_master_is_replaced_in_each_style_of_yaml_and_comments_stay() {
        let edit = Edit::adding("m3 10.0.0.3, m4=10.0.0.4", Some(HostName::new("m2"))).unwrap();
        for masters in [
            "\n  - { name: m1, address: 10.0.0.1 } # 一号\n  - { address: 10.0.0.2, name: m2 } # old",
            "\n- name: m1\n  address: 10.0.0.1\n- name: m2 # old\n  address: 10.0.0.2\n  ssh:\n    port: 23",
            " [{name: m1, address: 10.0.0.1}, {name: m2, address: 10.0.0.2, remove: false}] # old",
        ] {
            for end in ["", "\n", "\n\n# 其他\nworkers:\n  - { name: w1, address: 10.0.0.9 }\n"] {
                let new = edit.apply(&format!("cluster: prod\nmasters:{masters}{end}")).unwrap();
                let read = parse(&new, "prod.yaml".as_ref(), None).unwrap_or_else(|e| panic!("{e}\n{new}")).masters;
                let names = |nodes: &[Node]| nodes.iter().map(|node| node.name.as_str()).collect::<String>();
                assert_eq!([names(&read.keep), names(&read.remove)], ["m1m3m4", "m2"], "{new}");
                assert!(new.contains("# old") && new.ends_with(end), "{new}");
            }
        }
    }

    #[test]
    fn an_endpoint_is_added_or_replaced() {
        let edit = Edit::default().with_endpoint(" [fd00::1]:6443").unwrap();
        for old in ["", "\nendpoint: old:6443\n"] {
            let new =
                edit.apply(&format!("cluster: prod\nmasters:\n- {{ name: m1, address: 10.0.0.1 }}{old}")).unwrap();
            assert_eq!(parse(&new, "prod.yaml".as_ref(), None).unwrap().endpoint, edit.endpoint, "{new}");
        }
        assert_eq!(edit.with_endpoint("no-port"), None);
    }

    #[test]
    fn only_names_with_addresses_are_added() {
        for typed in ["", "m3", "10.0.0.3", "m3 m4", "m3} 10.0.0.3", "m3 10.0.0.3 m4"] {
            assert_eq!(Edit::adding(typed, None), None, "{typed}");
        }
    }
}

//! Changes `masters:` in the text of a cluster file. Comments and all other lines stay as they are.

use std::net::IpAddr;

use saphyr_parser::{Event, Parser};

use super::check;
use crate::cluster::HostName;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Edit {
    pub add: Vec<(HostName, IpAddr)>,
    pub remove: Option<HostName>,
}

/// A value in an entry of `masters:`. The numbers are positions in the text.
struct Field {
    entry: usize,
    key: (String, usize),
    value: (String, usize),
}

impl Edit {
    /// Reads `NAME ADDRESS`, once or several times.
    pub fn adding(typed: &str, remove: Option<HostName>) -> Option<Self> {
        let words: Vec<_> = typed.split([' ', ',', '，']).filter(|word| !word.is_empty()).collect();
        let host = |pair: &[&str]| Some((check::host_name(pair[0]).ok()?, pair.get(1)?.parse().ok()?));
        let add: Vec<_> = words.chunks(2).map(host).collect::<Option<_>>()?;
        (!add.is_empty()).then_some(Self { add, remove })
    }

    /// The new text, which the caller must parse. `None` if the file does not have the master to remove.
    pub fn apply(&self, text: &str) -> Option<String> {
        let (fields, end) = masters(text)?;
        let line_start = |at: usize| text[..at].rfind('\n').map_or(0, |newline| newline + 1);
        let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
        let entries = self.add.iter().map(|(name, address)| format!("{{ name: {name}, address: \"{address}\" }}"));
        let mut new = text.to_owned();
        if text[end..].starts_with(']') {
            let at = text[..end].rfind('}')? + 1;
            new.insert_str(at, &entries.flat_map(|entry| [", ".to_owned(), entry]).collect::<String>());
        } else {
            let dash = text[..fields.first()?.entry].rfind('-')?;
            let start = format!("{newline}{} ", &text[line_start(dash)..=dash]);
            // Comments after the last entry are about the next key.
            let mut at = text[..end].trim_end().len();
            while text[line_start(at)..].trim_start().starts_with('#') {
                at = text[..line_start(at)].trim_end().len();
            }
            new.insert_str(at, &entries.flat_map(|entry| [start.clone(), entry]).collect::<String>());
        }
        let Some(host) = &self.remove else { return Some(new) };
        let is_removed =
            |name: &Field| fields.iter().any(|f| f.entry == name.entry && f.key.0 == "remove" && f.value.0 == "true");
        let named = fields.iter().filter(|field| field.key.0 == "name" && field.value.0 == host.plain());
        // An old master and the one that has replaced it can have the same name.
        let name = named.max_by_key(|name| is_removed(name) == (host.plain() != host.as_str()))?;
        match fields.iter().find(|field| field.entry == name.entry && field.key.0 == "remove") {
            Some(Field { value: (old, at), .. }) => {
                new = format!("{}{}", &new[..*at], new[*at..].replacen(old, "true", 1));
            }
            None if text[name.entry..].starts_with('{') => new.insert_str(name.key.1, "remove: true, "),
            None => {
                let indent = " ".repeat(name.key.1 - line_start(name.key.1));
                new.insert_str(name.key.1, &format!("remove: true{newline}{indent}"));
            }
        }
        Some(new)
    }
}

/// The plain values of all masters, and the position at which their list ends.
fn masters(text: &str) -> Option<(Vec<Field>, usize)> {
    let mut fields = Vec::new();
    let mut depth = 0;
    let mut entry = 0;
    let mut key = None::<(String, usize)>;
    let mut inside = false;
    let body = text.strip_prefix('\u{feff}').unwrap_or(text);
    let mut parser = Parser::new_from_str(body);
    while let Some(Ok((event, span))) = parser.next_event() {
        let line = body.split_inclusive('\n').take(span.start.line() - 1).map(str::len).sum::<usize>();
        let column = body[line..].chars().take(span.start.col()).map(char::len_utf8).sum::<usize>();
        let at = text.len() - body.len() + line + column;
        match event {
            Event::Scalar(value, ..) => match key.take() {
                Some(key) if inside && depth == 3 => fields.push(Field { entry, key, value: (value.into(), at) }),
                Some(_) => {}
                None => key = Some((value.into(), at)),
            },
            Event::SequenceStart(..) | Event::MappingStart(..) => {
                inside |= key.take().is_some_and(|(key, _)| depth == 1 && key == "masters");
                depth += 1;
                if depth == 3 {
                    entry = at;
                }
            }
            Event::SequenceEnd if inside && depth == 2 => return Some((fields, at)),
            Event::SequenceEnd | Event::MappingEnd => (depth, key) = (depth - 1, None),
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
    fn a_master_is_replaced_in_each_style_of_yaml_and_comments_stay() {
        let edit = Edit::adding("m3 10.0.0.3, m4 10.0.0.4", Some(HostName::new("m2"))).unwrap();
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
    fn only_names_with_addresses_are_added() {
        for typed in ["", "m3", "10.0.0.3", "m3 m4", "m3} 10.0.0.3", "m3 10.0.0.3 m4"] {
            assert_eq!(Edit::adding(typed, None), None, "{typed}");
        }
    }
}

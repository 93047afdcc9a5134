//! Sets or removes one field of a YAML or JSON document. In YAML, all other entries keep their bytes, including their comments.

use std::ops::Range;

use serde_json::{Map, Value};

use super::{EditError, Result, yaml};

/// The field at a path of keys.
pub fn field<'v>(document: &'v Value, path: &[impl AsRef<str>]) -> &'v Value {
    path.iter().fold(document, |value, key| &value[key.as_ref()])
}

/// The text with `value` at a path of keys. `None` removes the field.
pub fn with_field(text: &str, path: &[impl AsRef<str>], value: Option<&Value>) -> Result<String> {
    let path: Vec<_> = path.iter().map(AsRef::as_ref).collect();
    let lost = || EditError::Elusive(format!("`{}`", path.join(".")));
    let old: Value = yaml::parse(text).map_err(|error| EditError::Unreadable(error.to_string()))?;
    if field(&old, &path) == value.unwrap_or(&Value::Null) {
        return Ok(text.to_owned());
    }
    let mut new = old;
    set(&mut new, &path, value).ok_or_else(lost)?;
    if serde_json::from_str::<Value>(text).is_ok() {
        return Ok(format!("{new:#}\n"));
    }
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let (mark, text) = text.strip_prefix('\u{feff}').map_or(("", text), |rest| ("\u{feff}", rest));
    let lines: Vec<_> = text.lines().collect();
    // A parent in braces, or one that loses its last field, has to be written as a whole.
    let edited = |depth: usize| {
        let (place, indent) = place_of(&lines, &path[..depth])?;
        let value = field(&new, &path[..depth]);
        let entry = if value.is_null() { Vec::new() } else { entry(path[depth - 1], value, indent) };
        let all = lines[..place.start].iter().copied().chain(entry.iter().map(String::as_str));
        let all = all.chain(lines[place.end..].iter().copied()).flat_map(|line| [line, newline]);
        Some(std::iter::once(mark).chain(all).collect::<String>())
    };
    let is_right = |text: &String| yaml::parse::<Value>(text).is_ok_and(|parsed| parsed == new);
    (1..=path.len()).rev().filter_map(edited).find(is_right).ok_or_else(lost)
}

fn set(document: &mut Value, path: &[&str], value: Option<&Value>) -> Option<()> {
    let (key, rest) = path.split_first()?;
    if document.is_null() {
        *document = Map::new().into();
    }
    let fields = document.as_object_mut()?;
    match (rest, value) {
        ([], Some(value)) => drop(fields.insert((*key).to_owned(), value.clone())),
        ([], None) => drop(fields.shift_remove(*key)),
        _ => set(fields.entry(*key).or_insert(Value::Null), rest, value)?,
    }
    Some(())
}

fn indent_of(line: &str) -> usize {
    line.len() - line.trim_start_matches(' ').len()
}

fn has_content(line: &str) -> bool {
    !line.trim().is_empty() && !line.trim_start().starts_with('#') && !line.starts_with("---") && line != "..."
}

/// The lines of an entry, and their indentation. If only its last key is missing, these are no lines at the end of its parent.
fn place_of(lines: &[&str], path: &[&str]) -> Option<(Range<usize>, usize)> {
    let mut within = 0..lines.len();
    for (depth, key) in path.iter().enumerate() {
        let content: Vec<_> = within.filter(|at| has_content(lines[*at])).collect();
        let indent = indent_of(lines[*content.first()?]);
        let is_key = |at: &usize| indent_of(lines[*at]) == indent && !lines[*at][indent..].starts_with('-');
        let is_wanted = |at: &usize| {
            let own = lines[*at].split_once(':').map(|(own, _)| own.trim().trim_matches(['"', '\'']));
            is_key(at) && own == Some(key)
        };
        let is_last = depth + 1 == path.len();
        let Some(first) = content.iter().position(is_wanted) else {
            let end = content.last()? + 1;
            return is_last.then_some((end..end, indent));
        };
        let start = content[first];
        let end = content[first + 1..].iter().take_while(|at| !is_key(at)).last().unwrap_or(&start) + 1;
        if is_last {
            return Some((start..end, indent));
        }
        within = start + 1..end;
    }
    None
}

/// The lines of one entry in block style.
pub(super) fn entry(key: &str, value: &Value, indent: usize) -> Vec<String> {
    let head = format!("{:indent$}{}:", "", scalar(&key.into()));
    let fields = |fields: &Map<String, Value>| -> Vec<_> {
        fields.iter().flat_map(|(key, value)| entry(key, value, indent + 2)).collect()
    };
    let item = |item: &Value| match item.as_object().map(fields).as_deref() {
        Some([first, rest @ ..]) => [&[format!("{:indent$}- {}", "", first.trim_start())], rest].concat(),
        _ => vec![format!("{:indent$}- {}", "", scalar(item))],
    };
    let below = match value {
        Value::Object(own) if !own.is_empty() => fields(own),
        Value::Array(items) if !items.is_empty() => items.iter().flat_map(item).collect(),
        other => return vec![format!("{head} {}", scalar(other))],
    };
    [vec![head], below].concat()
}

/// A value on one line. Kubernetes reads YAML 1.1, in which words such as `on` are not strings without quotes.
pub fn scalar(value: &Value) -> String {
    const SPECIAL: [&str; 9] = ["y", "n", "yes", "no", "on", "off", "true", "false", "null"];
    let is_plain = |text: &&str| {
        text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/')
            && text.chars().all(|one| one.is_ascii_alphanumeric() || "-_./".contains(one))
            && !SPECIAL.contains(&text.to_ascii_lowercase().as_str())
    };
    value.as_str().filter(is_plain).map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const FILE: &str = "# mine\na:\n  b: 1 # why\n  list:\n  - x\n\n# next\nflow: {c: 2}\n";

    #[test]
    fn only_the_lines_of_the_field_change() {
        for (path, value, old, new) in [
            ("a.b", Some(json!(2)), "  b: 1 # why\n", "  b: 2\n"),
            (
                "a.list",
                Some(json!([{ "name": "on", "value": "2h" }])),
                "  - x\n",
                "  - name: \"on\"\n    value: \"2h\"\n",
            ),
            ("a.new.deep", Some(json!(true)), "  - x\n", "  - x\n  new:\n    deep: true\n"),
            ("a.list", None, "  list:\n  - x\n", ""),
            ("flow.d", Some(json!("e")), "flow: {c: 2}\n", "flow:\n  c: 2\n  d: e\n"),
            ("flow.c", None, "{c: 2}", "{}"),
            ("absent.c", None, "", ""),
        ] {
            let path: Vec<_> = path.split('.').collect();
            let saved: [fn(&str) -> String; 3] =
                [str::to_owned, |text| text.replace('\n', "\r\n"), |text| format!("\u{feff}---\n{text}")];
            for save in saved {
                let edited = with_field(&save(FILE), &path, value.as_ref()).unwrap();
                assert_eq!(edited, save(&FILE.replacen(old, new, 1)), "{path:?}");
            }
        }
    }

    #[test]
    fn json_stays_json_and_an_alias_is_not_changed_by_accident() {
        assert_eq!(with_field("{\"a\": 1}", &["b"], Some(&json!("c"))).unwrap(), "{\n  \"a\": 1,\n  \"b\": \"c\"\n}\n");
        assert!(with_field("a: &x\n  b: 1\nc: *x\n", &["a", "b"], Some(&json!(2))).is_err());
    }
}

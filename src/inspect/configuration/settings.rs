//! The meaning of a file: its settings by name, without comments, order and layout.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::model::Format;
use crate::{
    formats::{flags::flags, unit, yaml},
    inspect::host::container_words,
};

/// The name of a flag has its dashes, and that of a nested key is dotted.
pub(super) type Settings = BTreeMap<String, String>;

/// `None` if the text cannot be parsed.
pub(super) fn parse(text: &str, format: Format) -> Option<Settings> {
    let mut all = Settings::new();
    match format {
        Format::Manifest => add_pod(&mut all, yaml::parse(text).ok()?),
        Format::Yaml => yaml::documents::<Value>(text).ok()?.iter().for_each(|one| flatten(&mut all, "", one)),
        Format::Unit => add_unit(&mut all, text),
        Format::Environment => add_variables(&mut all, unit::variables(text)),
        Format::Toml => add_toml(&mut all, text),
        Format::Hosts => add_hosts(&mut all, text),
    }
    Some(all)
}

/// A name in lowercase, without dashes and underscores. That is the same for a flag, its variable and its key in a file.
pub(super) fn plain(name: &str) -> String {
    name.to_lowercase().replace(['-', '_'], "")
}

fn joined(prefix: &str, key: &str) -> String {
    if prefix.is_empty() { key.to_owned() } else { format!("{prefix}.{key}") }
}

fn flatten(all: &mut Settings, name: &str, value: &Value) {
    match value {
        Value::Null => {}
        Value::Object(map) => map.iter().for_each(|(key, item)| flatten(all, &joined(name, key), item)),
        Value::Array(items) if items.iter().any(Value::is_object) => {
            items.iter().enumerate().for_each(|(at, item)| flatten(all, &format!("{name}[{at}]"), item));
        }
        Value::String(text) => drop(all.insert(name.to_owned(), text.clone())),
        other => drop(all.insert(name.to_owned(), other.to_string())),
    }
}

fn take_list(object: &mut Value, key: &str) -> Vec<Value> {
    match object.get_mut(key) {
        Some(Value::Array(items)) => std::mem::take(items),
        _ => Vec::new(),
    }
}

/// Makes one setting of each item in a list, such as `mount /etc/ssl`.
fn add_items(all: &mut Settings, kind: &str, items: &[Value], key: &str) {
    for item in items {
        let mut fields = Settings::new();
        flatten(&mut fields, "", item);
        let name = fields.remove(key).unwrap_or_default();
        let words =
            fields.into_iter().map(|(key, value)| if key == "value" { value } else { format!("{key}={value}") });
        all.insert(format!("{kind} {name}"), words.collect::<Vec<_>>().join(", "));
    }
}

fn add_pod(all: &mut Settings, mut pod: Value) {
    if let Some(spec) = pod.get_mut("spec") {
        add_items(all, "volume", &take_list(spec, "volumes"), "name");
        for (at, mut container) in take_list(spec, "containers").into_iter().enumerate() {
            let mut own = Settings::new();
            let words = container_words(&container);
            take_list(&mut container, "command");
            take_list(&mut container, "args");
            add_items(&mut own, "env", &take_list(&mut container, "env"), "name");
            add_items(&mut own, "mount", &take_list(&mut container, "volumeMounts"), "mountPath");
            flatten(&mut own, "", &container);
            add_command(&mut own, "command", &words);
            let prefix = if at == 0 { "" } else { container["name"].as_str().unwrap_or("container") };
            all.extend(own.into_iter().map(|(name, value)| (joined(prefix, &name), value)));
        }
    }
    flatten(all, "", &pod);
    all.retain(|_, value| value != "[]");
}

/// Adds the flags, and all other words under `name`.
fn add_command(all: &mut Settings, name: &str, words: &[String]) {
    let is_flag = |word: &String| !flags(std::slice::from_ref(word)).is_empty();
    let is_value = |at: usize| at > 0 && is_flag(&words[at - 1]) && !words[at - 1].contains('=');
    let others = words.iter().enumerate().filter(|(at, word)| !is_flag(word) && !is_value(*at));
    let others: Vec<_> = others.map(|(_, word)| word.as_str()).collect();
    if !others.is_empty() {
        all.insert(name.to_owned(), others.join(" "));
    }
    all.extend(flags(words).into_iter().map(|(flag, value)| (format!("--{flag}"), value)));
}

fn split(text: &str) -> Vec<String> {
    shell_words::split(text).unwrap_or_else(|_| text.split_whitespace().map(str::to_owned).collect())
}

fn add_variables(all: &mut Settings, variables: unit::Variables) {
    for (name, value) in variables {
        if value.starts_with('-') {
            add_command(all, &name, &split(&value));
        } else if !value.is_empty() {
            all.insert(name, value);
        }
    }
}

fn add_unit(all: &mut Settings, text: &str) {
    let keys = text.lines().filter_map(|line| Some(line.split_once('=')?.0.trim()));
    let keys: BTreeSet<_> = keys.filter(|key| key.chars().all(|c| c.is_ascii_alphanumeric())).collect();
    for key in keys {
        let values = unit::values(text, key).join(" ");
        match key {
            "Environment" => add_variables(all, unit::environment(text)),
            "ExecStart" if !values.is_empty() => add_command(all, key, &split(&values)),
            _ => drop(all.insert(key.to_owned(), values)),
        }
    }
}

/// A line without a key continues the value before it.
fn add_toml(all: &mut Settings, text: &str) {
    let mut table = String::new();
    let mut name = String::new();
    for line in text.lines().map(|line| line.split(" #").next().unwrap_or(line).trim()) {
        let line = line.replace('\'', "\"");
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        if let Some(header) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            header.clone_into(&mut table);
            name.clone_from(&table);
        } else if let Some((key, value)) = line.split_once('=') {
            name = joined(&table, key.trim());
            all.entry(name.clone()).or_default().push_str(value.trim());
        } else {
            all.entry(name.clone()).or_default().push_str(&line);
        }
    }
    all.retain(|_, value| value != "[]");
}

fn add_hosts(all: &mut Settings, text: &str) {
    for line in text.lines() {
        let mut words = line.split('#').next().unwrap_or(line).split_whitespace();
        let Some(address) = words.next() else { continue };
        for name in words {
            let addresses = all.entry(name.to_ascii_lowercase()).or_default();
            addresses.extend([if addresses.is_empty() { "" } else { "," }, address]);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_order_and_layout_mean_nothing() {
        for (format, one, other) in [
            (
                Format::Manifest,
                "spec:\n  containers:\n  - command: [x, --a=1, --b=2]\n    env: [{name: A, value: a}, {name: B}]\n",
                "# c\nspec:\n  containers:\n  - env: [{name: B}, {value: a, name: A}]\n    command: [x]\n    args: [--b, '2', --a=1]\n",
            ),
            (Format::Yaml, "a: {b: 1}\nc: d\n", "{\"c\": \"d\", \"a\": {\"b\": 1}}"),
            (
                Format::Unit,
                "ExecStart=/x --a=1 --b=2\nUser=u\n",
                "User=u\n#User=v\nExecStart=/x \\\n --b=2 \\\n --a=1\n",
            ),
            (Format::Environment, "ARGS=\"--a=1 --b=2\"\nEMPTY=\n", "# c\nARGS='--b=2 --a=1'\n"),
            (Format::Toml, "[t]\na = 'x'\nb = [\n 1,\n]\n", "off = []\n[t]\n  b=[1,] # c\n  a=\"x\"\n"),
            (Format::Hosts, "10.0.0.1 a b\n", "10.0.0.1\tB # c\n10.0.0.1 a\n"),
        ] {
            assert_eq!(parse(one, format), parse(other, format), "{one}");
            assert!(parse(one, format).is_some_and(|all| all.len() >= 2), "{one}");
        }
    }
}

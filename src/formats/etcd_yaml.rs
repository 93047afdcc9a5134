//! Reads and edits the file of `etcd --config-file`. Its keys are etcd's flags, except for those about TLS.

use serde_json::{Map, Value};

use super::{
    EditError, Result,
    flags::Flags,
    structured::{self, Key},
    yaml::{self, YamlError},
};

/// The flag that names the file. With it, etcd ignores all other flags and variables.
pub const FLAG: &str = "config-file";

/// Sections about TLS, each with the prefix of its flags.
const SECTIONS: [(&str, &str); 2] = [("client-transport-security", ""), ("peer-transport-security", "peer-")];

/// The flags that have the same effect as this text. Empty values are left out, as etcd uses its defaults for them.
pub fn flags(text: &str) -> Result<Flags, YamlError> {
    let all: Map<String, Value> = yaml::parse(text)?;
    let mut flags = flags_in(&all, "");
    for (section, prefix) in SECTIONS {
        if let Some(keys) = all.get(section).and_then(Value::as_object) {
            flags.extend(flags_in(keys, prefix));
        }
    }
    Ok(flags)
}

/// The value of a flag; `None` if it is not set.
pub fn flag(text: &str, flag: &str) -> Result<Option<String>> {
    Ok(flags(text).map_err(|error| EditError::Unreadable(error.to_string()))?.remove(flag))
}

/// Replaces the value of a flag, which must be a string. Fails if it is not set.
pub fn set_flag(text: &str, flag: &str, value: &str) -> Result<String> {
    let is_its = |path: &[Key]| match path {
        [_, Key::Name(key)] => key == flag,
        [_, Key::Name(section), Key::Name(key)] => {
            SECTIONS.iter().any(|(name, prefix)| name == section && flag.strip_prefix(prefix) == Some(key))
        }
        _ => false,
    };
    let texts = structured::texts(&structured::parse(text)?);
    let old = texts.iter().find(|old| is_its(&old.path)).ok_or_else(|| EditError::Missing(format!("`{flag}`")))?;
    structured::replace(text, &old.path, &(0..old.value.len()), value, flag)
}

/// Adds a key at the end. `value` must need no quotes.
pub(super) fn with_key(text: &str, key: &str, value: &str) -> Result<String> {
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let before = if text.ends_with('\n') { "" } else { newline };
    let added = format!("{text}{before}{key}: {value}{newline}");
    let mut expected = flags(text).unwrap_or_default();
    expected.insert(key.to_owned(), value.to_owned());
    if flags(&added) == Ok(expected) { Ok(added) } else { Err(EditError::Missing(format!("`{key}`"))) }
}

fn flags_in(keys: &Map<String, Value>, prefix: &str) -> Flags {
    let flag = |(key, value): (&String, &Value)| Some((format!("{prefix}{key}"), text_of(value)?));
    keys.iter().filter_map(flag).collect()
}

fn text_of(value: &Value) -> Option<String> {
    let text = match value {
        Value::Null | Value::Object(_) => return None,
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().filter_map(text_of).collect::<Vec<_>>().join(","),
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    };
    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_become_flags() {
        let text = "name: 'm1'\nwal-dir:\ndiscovery: ''\nlog-outputs: [stderr, a]\nsnapshot-count: 5000\n\
            client-transport-security:\n  cert-file: /s.pem\n  client-cert-auth: true\n\
            peer-transport-security:\n  cert-file: /p.pem\n";
        let found: Vec<_> = flags(text).unwrap().into_iter().map(|(flag, value)| format!("{flag}={value}")).collect();
        let expected = "cert-file=/s.pem client-cert-auth=true log-outputs=stderr,a name=m1 peer-cert-file=/p.pem \
            snapshot-count=5000";
        assert_eq!(found.join(" "), expected);
        assert!(flags("ETCD_NAME=m1\n").is_err());
    }
}

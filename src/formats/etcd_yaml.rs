//! Reads the file of `etcd --config-file`. Its keys are etcd's flags, except for those about TLS.

use serde_json::{Map, Value};

use super::{
    flags::Flags,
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

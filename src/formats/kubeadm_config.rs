//! Edits the YAML texts in kubeadm's ConfigMaps. All other lines stay as they are.

use crate::pki::San;
use serde_json::Value;

use super::yaml;

/// Value of a key that has a line of its own. `None` if it is missing or empty.
pub fn value_of<'t>(text: &'t str, key: &str) -> Option<&'t str> {
    let value = text.lines().find_map(|line| line.trim_start().strip_prefix(key)?.strip_prefix(':'))?;
    Some(value.split_whitespace().next()?.trim_matches(['"', '\''])).filter(|value| !value.is_empty())
}

/// The text with another value for a key that has a line of its own. If it is missing, it is added at the end.
pub fn with_value(text: &str, key: &str, value: &str) -> String {
    let key = format!("{key}:");
    let value = if value.starts_with('[') { format!("'{value}'") } else { value.to_owned() };
    let edit = |line: &str| match line.split_once(&key) {
        Some((indent, _)) if indent.trim().is_empty() => format!("{indent}{key} {value}\n"),
        _ => format!("{line}\n"),
    };
    let missing = (!text.lines().any(|line| line.trim_start().starts_with(&key))).then_some(key.as_str());
    text.lines().chain(missing).map(edit).collect()
}

/// A `ClusterConfiguration` with one more name in `apiServer.certSANs`. `None` unless it has the style that kubeadm writes.
pub fn with_cert_san(text: &str, san: &str) -> Option<String> {
    let has_it = |text: &str| {
        let all = yaml::parse::<Value>(text).unwrap_or_default();
        all["apiServer"]["certSANs"].as_array().is_some_and(|sans| sans.iter().any(|known| known == san))
    };
    if has_it(text) {
        return Some(text.to_owned());
    }
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    let section = lines.iter().position(|line| ["apiServer:", "apiServer: {}"].contains(&line.trim_end()));
    let section = section.unwrap_or_else(|| {
        lines.push(String::new());
        lines.len() - 1
    });
    "apiServer:".clone_into(&mut lines[section]);
    let indent_of = |line: &String| line[..line.len() - line.trim_start().len()].to_owned();
    let inner: Vec<_> = lines[section + 1..].iter().take_while(|line| line.starts_with(' ')).collect();
    let item = format!("- {san:?}");
    let (at, new) = if let Some(list) = inner.iter().position(|line| line.trim() == "certSANs:") {
        (list + 1, indent_of(inner.get(list + 1).unwrap_or(&inner[list])) + &item)
    } else {
        let indent = inner.first().map_or_else(|| "  ".to_owned(), |line| indent_of(line));
        if inner.iter().any(|line| line.contains("certSANs")) {
            return None;
        }
        (0, format!("{indent}certSANs:\n{indent}{item}"))
    };
    lines.insert(section + 1 + at, new);
    let edited = lines.join("\n") + "\n";
    (has_it(&edited) && edited.lines().filter(|line| line.starts_with("apiServer:")).count() == 1).then_some(edited)
}

/// A `ClusterConfiguration` whose `apiServer.certSANs` has the names in `add`, and lacks those in `remove`. `None` if it has a
/// style that cannot be edited.
pub fn with_cert_sans(text: &str, add: &[San], remove: &[San]) -> Option<String> {
    let listed = |text: &str| -> Vec<San> {
        let all = yaml::parse::<Value>(text).unwrap_or_default();
        all["apiServer"]["certSANs"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str)
            .map(San::of_host)
            .collect()
    };
    if add.iter().all(|san| listed(text).contains(san)) && !remove.iter().any(|san| listed(text).contains(san)) {
        return Some(text.to_owned());
    }
    let text = &text
        .split_inclusive('\n')
        .map(|line| in_block_style(line).unwrap_or_else(|| line.to_owned()))
        .collect::<String>();
    let is_inline = value_of(text, "certSANs").is_some_and(|value| value.starts_with('['));
    let missing: Vec<_> = add.iter().filter(|san| !listed(text).contains(san)).map(San::to_string).collect();
    let mut edited = super::kubeadm_lists::with_items(text, "certSANs", |old| {
        let kept = old.iter().filter(|name| !remove.contains(&San::of_host(name))).map(|name| (*name).to_owned());
        kept.chain(missing.iter().filter(|_| is_inline).cloned()).collect()
    });
    for name in &missing {
        edited = with_cert_san(&edited, name)?;
    }
    listed(&edited).iter().all(|san| !remove.contains(san)).then_some(edited)
}

/// Expands the line that has all settings of the apiserver in braces. The values stay in JSON, which keeps strings quoted.
fn in_block_style(line: &str) -> Option<String> {
    let settings: serde_json::Map<_, _> =
        yaml::parse(line.strip_prefix("apiServer:").filter(|rest| rest.contains('{'))?).ok()?;
    let lines = settings.iter().map(|(name, value)| format!("  {name}: {value}\n"));
    Some(["apiServer:\n".to_owned()].into_iter().chain(lines).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_read_replaced_or_added() {
        assert_eq!(with_value("a:\n  server: x\n  tls-server: y", "server", "z"), "a:\n  server: z\n  tls-server: y\n");
        assert_eq!(with_value("kind: K\n", "endpoint", "[::1]:1"), "kind: K\nendpoint: '[::1]:1'\n");
        assert_eq!(value_of("a:\n  server: \"x\" # y\n", "server"), Some("x"));
        assert_eq!(value_of("server: \"\"\n", "server"), None);
    }

    #[test]
    fn sans_are_changed_in_each_style() {
        for text in [
            "apiServer: { certSANs: [a, b], x: 'on' }\n",
            "apiServer:\n  certSANs: [a, b]\n  x: 'on'\n",
            "apiServer:\n  certSANs:\n  - a\n  - b\n  x: 'on'\n",
        ] {
            let edited =
                with_cert_sans(text, &[San::of_host("*.c")], &[San::of_host("a"), San::of_host("b")]).expect(text);
            let expected = serde_json::json!({ "apiServer": { "certSANs": ["*.c"], "x": "on" } });
            assert_eq!(yaml::parse::<Value>(&edited).ok(), Some(expected), "{edited}");
        }
    }

    #[test]
    fn a_san_is_added_once() {
        for (before, after) in [
            ("kind: K\n", "kind: K\napiServer:\n  certSANs:\n  - \"a\"\n"),
            ("apiServer: {}\nkind: K\n", "apiServer:\n  certSANs:\n  - \"a\"\nkind: K\n"),
            ("apiServer:\n  x: on\n", "apiServer:\n  certSANs:\n  - \"a\"\n  x: on\n"),
            ("apiServer:\n  certSANs:\n    - b\n", "apiServer:\n  certSANs:\n    - \"a\"\n    - b\n"),
            ("apiServer: { certSANs: [a] }\n", "apiServer: { certSANs: [a] }\n"),
        ] {
            assert_eq!(with_cert_san(before, "a").as_deref(), Some(after));
        }
        for other in ["apiServer: { certSANs: [b] }\n", "apiServer:\n  certSANs: [b]\n"] {
            assert_eq!(with_cert_san(other, "a"), None, "{other}");
        }
    }
}

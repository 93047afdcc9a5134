//! Hides the secrets in a file, so that a diff can show it.

use super::{
    balancers,
    structured::{self, Key, Text},
    values::{edit_lines, is_secret, words},
};

/// The kind of a file, which determines where its secrets can be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Masking {
    /// Manifests, units, kubeconfigs and environment files.
    Settings,
    /// Kubernetes objects, which can have encoded keys anywhere, even in comments.
    Objects,
    /// The files of haproxy and keepalived.
    Balancer,
}

impl Masking {
    pub fn apply(self, text: &str) -> String {
        match self {
            Self::Settings => masked(text),
            Self::Objects => without_encoded(&masked(text)),
            Self::Balancer => balancers::masked(text),
        }
    }
}

/// Endings of keys with secret values, in lower case. They match `client-key-data`, `identitytoken`, and `auth` of a
/// registry.
const SECRET_KEYS: [&str; 6] = ["key-data", "token", "password", "passwd", "secret", "auth"];

/// Hides keys, tokens, passwords and the data of a Secret, so that the text can be shown.
pub fn masked(text: &str) -> String {
    let mut out = without_assigned(&without_flag_values(&without_passwords(text)));
    // The marks can break the syntax of a flow sequence, so the original text is parsed.
    let Ok(docs) = structured::parse(text) else { return out };
    for Text { path, key, value } in structured::texts(&docs) {
        let name = if let Some(Key::Name(name)) = path.last() { name.as_str() } else { "" };
        // As in `{ name: API_TOKEN, value: … }`.
        let is_variable = name == "value" && is_secret_variable(&key, &value);
        if !names_secret(name) && !is_variable && !is_secret(&docs, &path, &["data", "stringData"]) {
            continue;
        }
        for line in value.lines().filter(|l| !l.is_empty()) {
            // A short value would match in too many places of the file.
            let anywhere = line.len() >= 6;
            let hide =
                |l: &str| if anywhere || l.contains(name) { l.replace(line, &hidden(line)) } else { l.to_owned() };
            out = out.split_inclusive('\n').map(hide).collect();
        }
    }
    out
}

fn names_secret(name: &str) -> bool {
    SECRET_KEYS.iter().any(|end| name.to_lowercase().ends_with(end))
}

/// Whether the value of a variable or flag can be a secret. Paths and switches are none.
fn is_secret_variable(name: &str, value: &str) -> bool {
    let name = name.to_lowercase().replace('-', "_");
    // The BGP peers of kube-vip have their passwords in the list.
    let can_be = ["_key", "apikey", "pass", "_peers", "bgppeers", "credentials"].iter().any(|end| name.ends_with(end));
    (can_be || names_secret(&name))
        && !value.is_empty()
        && !value.starts_with('/')
        && !["true", "false", "t", "f", "0", "1"].iter().any(|switch| value.eq_ignore_ascii_case(switch))
}

fn hidden(secret: &str) -> String {
    tr!("(secret, {length} characters)", length = secret.len())
}

/// Hides the value of `PASSWORD="value"` and `--token=value`. Paths and switches are no secrets.
fn without_assigned(text: &str) -> String {
    let mut out = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('=') {
        let name = before.rsplit(|c: char| !c.is_alphanumeric() && !"_-.".contains(c)).next().unwrap_or_default();
        let start = usize::from(after.starts_with(['"', '\'']));
        let ends = |c: char| {
            if start == 1 { after.starts_with(c) || c == '\n' } else { c.is_whitespace() || "\"',".contains(c) }
        };
        let end = after[start..].find(ends).map_or(after.len(), |n| n + start);
        let value = &after[start..end];
        out.extend([before, "="]);
        rest = after;
        if is_secret_variable(name, value) {
            out.extend([&after[..start], &hidden(value)]);
            rest = &after[end..];
        }
    }
    out + rest
}

/// Hides user and password in `https://user:password@host`.
fn without_passwords(text: &str) -> String {
    let mut parts = text.split("://");
    let mut out = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let authority = part.find(|c: char| c.is_whitespace() || "/\"'".contains(c)).unwrap_or(part.len());
        let host = part[..authority].rfind('@').map_or(part, |at| &part[at..]);
        out.push_str("://");
        out.push_str(if host.len() < part.len() { trs!("(secret)") } else { "" });
        out.push_str(host);
    }
    out
}

/// Hides the value of `--token value`.
fn without_flag_values(text: &str) -> String {
    edit_lines(text, |line, _| {
        let secrets = words(line).into_iter().rev().filter(|(part, flag)| {
            let value = &line[part.clone()];
            let follows_space = line[..part.start].trim_end_matches(['"', '\'']).ends_with([' ', '\t']);
            follows_space && !value.starts_with(['-', '\\', '$']) && is_secret_variable(flag, value)
        });
        secrets.map(|(part, _)| (part.clone(), hidden(&line[part]))).collect()
    })
}

/// Hides everything that looks like an encoded value of a Secret.
fn without_encoded(text: &str) -> String {
    let is_encoded = |value: &str| {
        value.len() >= 40 && value.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '='))
    };
    let hide = |line: &str| {
        // A value that spans several lines, or unencoded PEM.
        if is_encoded(line.trim()) {
            return trs!("    (secret line)").to_owned();
        }
        let Some((key, value)) = line.split_once(':') else { return line.to_owned() };
        let value = value.trim().trim_matches(['"', '\'']);
        if !is_encoded(value) {
            return line.to_owned();
        }
        tr!("{key}: (secret, {length} characters)", key, length = value.len())
    };
    let ending = if text.ends_with('\n') { "\n" } else { "" };
    text.lines().map(hide).collect::<Vec<_>>().join("\n") + ending
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_switch_is_no_secret_in_any_spelling() {
        for line in ["- --anonymous-auth=True\n", "ETCD_CLIENT_CERT_AUTH=TRUE\n", "--client-cert-auth f\n"] {
            assert_eq!(masked(line), line);
        }
    }

    #[test]
    fn no_value_of_a_secret_is_shown() {
        let key = "LS0tLS1CRUdJTiBSU0EgUFJJVkFURSBLRVktLS0tLQpNSUlFcEFJQkFBS0NBUUVB";
        let text =
            format!("data:\n  etcd-key: {key}\n  etcd_endpoints: \"https://10.0.0.1:2379\"\n  folded: |\n    {key}\n");
        let shown = Masking::Objects.apply(&text);
        assert!(!shown.contains("LS0tLS1"), "{shown}");
        assert!(shown.contains("etcd-key: (secret, 64 characters)"));
        assert!(shown.contains("  etcd_endpoints: \"https://10.0.0.1:2379\"\n"));
    }

    #[test]
    fn the_value_of_a_flag_is_hidden_after_a_space() {
        let shown =
            masked("ExecStart=/bin/x --auth-token hunter2 --client-cert-auth \\\n --peer-client-cert-auth --name m1\n");
        assert_eq!(
            shown,
            "ExecStart=/bin/x --auth-token (secret, 7 characters) --client-cert-auth \\\n --peer-client-cert-auth --name m1\n"
        );
    }
}

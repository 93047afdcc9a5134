//! Hides what can be a token, a key or a password in a line of a log. Programs quote their flags and files in errors.

const HIDDEN: &str = "***";

/// Ends of the names whose value is secret, in lower case.
const NAMES: [&str; 9] =
    ["token", "password", "passwd", "pass", "secret", "credential", "key-data", "apikey", "access_key"];

pub fn hide(line: &str) -> String {
    let line = match line.find("-----BEGIN") {
        Some(pem) => format!("{}{HIDDEN}", &line[..pem]),
        None => line.to_owned(),
    };
    hide_words(&hide_values(&hide_logins(&line)))
}

/// `https://USER:PASSWORD@HOST`
fn hide_logins(line: &str) -> String {
    let hide = |(index, part): (usize, &str)| {
        let authority = part.split(['/', ' ', '"']).next().unwrap_or_default();
        match authority.rfind('@') {
            Some(at) if index > 0 => format!("{HIDDEN}{}", &part[at..]),
            _ => part.to_owned(),
        }
    };
    line.split("://").enumerate().map(hide).collect::<Vec<_>>().join("://")
}

/// `--token=VALUE`, `"password": "VALUE"`, `Bearer VALUE`
fn hide_values(line: &str) -> String {
    let mut out = String::new();
    let mut rest = line;
    while let Some(end) = end_of_name(rest) {
        let (name, after) = rest.split_at(end);
        let value = after.trim_start_matches(['=', ':', ' ', '"', '\'', '\\']);
        let between = &after[..after.len() - value.len()];
        let is_quoted = between.ends_with(['"', '\'']);
        let length = value.find(|c| matches!(c, '"' | '\'') || (c == ' ' && !is_quoted)).unwrap_or(value.len());
        let word = &value[..length];
        // After a space, these names are also words of a sentence.
        let is_odd = word.len() >= 6 && word.contains(|c: char| c.is_ascii_digit()) && !word.starts_with('/');
        let is_assigned = between.contains('=') || (between.contains(':') && is_quoted);
        out.push_str(name);
        out.push_str(between);
        rest = value;
        if !word.is_empty() && (is_assigned || (is_odd && !between.is_empty())) {
            out.push_str(HIDDEN);
            rest = &value[length..];
        }
    }
    out + rest
}

fn end_of_name(text: &str) -> Option<usize> {
    let lower = text.to_ascii_lowercase();
    let names = NAMES.into_iter().chain(["bearer", "basic"]);
    names.filter_map(|name| Some((lower.find(name)?, name.len()))).min_by_key(|(at, _)| *at).map(|(at, n)| at + n)
}

fn hide_words(line: &str) -> String {
    let is_inside = |c: char| c.is_ascii_alphanumeric() || matches!(c, '+' | '/' | '_' | '-' | '.');
    let mut out = String::new();
    let mut rest = line;
    while let Some(start) = rest.find(is_inside) {
        let (before, text) = rest.split_at(start);
        let (word, after) = text.split_at(text.find(|c| !is_inside(c)).unwrap_or(text.len()));
        let unpadded = after.trim_start_matches('=');
        let padding = after.len() - unpadded.len();
        let is_closed = if before.ends_with('"') { !unpadded.starts_with(is_inside) } else { is_end(unpadded) };
        let is_padded = padding > 0 && word.len() >= 6 && (word.len() + padding).is_multiple_of(4) && is_closed;
        out.push_str(before);
        out.push_str(if is_padded || is_secret(word.trim_end_matches('.')) { HIDDEN } else { word });
        rest = if is_padded { unpadded } else { after };
    }
    out + rest
}

fn is_end(after: &str) -> bool {
    after.is_empty() || after.starts_with([' ', ',', ')', ']'])
}

/// Whether a word has the form of a JWT, of a bootstrap token, or of random bytes in hex or base64.
fn is_secret(word: &str) -> bool {
    let count = |kind: fn(&u8) -> bool| word.bytes().filter(kind).count();
    let [upper, lower, digits] = [u8::is_ascii_uppercase, u8::is_ascii_lowercase, u8::is_ascii_digit].map(count);
    let is_bootstrap = word.len() == 23 && word.find('.') == Some(6) && lower + digits == 22;
    let is_hex = word.len() >= 32 && count(u8::is_ascii_hexdigit) == word.len();
    // Names in camel case have fewer capitals.
    let is_mixed = upper * 4 >= word.len() || (word.len() >= 40 && upper > 3 && digits > 1);
    let is_base64 = word.len() >= 20 && lower > 0 && is_mixed && !word.contains('.');
    word.starts_with("eyJ") || is_bootstrap || is_hex || is_base64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_keys_and_passwords_are_hidden() {
        for (line, shown) in [
            ("unknown flag: --token=hunter2 --v=2", "unknown flag: --token=*** --v=2"),
            ("token abcdef.0123456789abcdef is invalid", "token *** is invalid"),
            ("join with 07401b.f395accd246ae52d.", "join with ***"),
            ("Authorization: Bearer eyJhbGciOiJSUzI1NiJ9.eyJzdWIi.c2ln", "Authorization: Bearer ***"),
            (r#"{"password": "two words", "user": "a"}"#, r#"{"password": "***", "user": "a"}"#),
            ("proxy http://ops:p@ss@10.0.0.1:3128/x failed", "proxy http://***@10.0.0.1:3128/x failed"),
            (r#"keys[0].secret: Invalid value: "c2hvcnQ=": short"#, r#"keys[0].secret: Invalid value: "***": short"#),
            ("bad key /x3kqzvb0r1m7a5dpe2ufh9sgl4cwnjt6yio8q1w2e3= in line 7", "bad key *** in line 7"),
            ("got Zk3QwT9xLm2VbR7nYc5HsJ8d", "got ***"),
            ("key 0123456789abcdef0123456789abcdef", "key ***"),
            ("cannot parse -----BEGIN RSA PRIVATE KEY----- MIIE", "cannot parse ***"),
        ] {
            assert_eq!(hide(line), shown);
        }
    }

    #[test]
    fn paths_flags_and_names_stay() {
        for line in [
            "open /etc/kubernetes/pki/apiserver-kubelet-client.crt: no such file or directory",
            "open /var/run/secrets/kubernetes.io/serviceaccount/token: no such file or directory",
            "invalid bearer token, service account token has expired",
            "unknown flag: --token-auth-fil",
            r#"unrecognized feature gate: StructuredAuthorizationConfiguration=true podUID="7" container="etcd""#,
            r#"Back-off pulling image "registry.k8s.io/kube-scheduler:v1.36.3""#,
            r#"Get "https://10.0.0.1:6443/api/v1/nodes?limit=500": 连接 refused"#,
        ] {
            assert_eq!(hide(line), line);
        }
    }
}

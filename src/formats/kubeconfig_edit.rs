//! Replaces a client certificate inside a kubeconfig. All other bytes stay, and so does the width of wrapped lines.

use std::ops::Range;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::Value;

use super::kubeconfig::{Kubeconfig, Pem, decode, first_document};

const CERTIFICATE: &str = "client-certificate-data";
const KEY: &str = "client-key-data";

/// The text with `new` for each user whose data is `old`. Both are decoded. `None` if no user has it, or if it is written
/// in an unusual way, such as with an anchor.
pub fn with_certificate(text: &str, old: &[u8], new: &[u8]) -> Option<String> {
    with_data(text, CERTIFICATE, old, new)
}

/// The text with another certificate and key for the user of the current context, who must have both inside.
pub fn with_identity(text: &str, cert: &[u8], key: &[u8]) -> Option<String> {
    let config = Kubeconfig::parse(text.as_bytes()).ok()?;
    let user = config.current_user()?;
    let (Pem::Inside(old_cert), Pem::Inside(old_key)) = (user.cert()?, user.key()?) else { return None };
    with_data(&with_certificate(text, &decode(old_cert)?, cert)?, KEY, &decode(old_key)?, key)
}

fn with_data(text: &str, field: &str, old: &[u8], new: &[u8]) -> Option<String> {
    let old_data = STANDARD.encode(old);
    let new_data = STANDARD.encode(new);
    let mut edited = String::with_capacity(text.len() + new_data.len());
    let mut copied = 0;
    for (at, _) in text.match_indices(field) {
        let Some(value) = value_at(text, at + field.len(), &old_data) else { continue };
        edited += text.get(copied..value.start)?;
        edited += &wrapped_like(&text[value.clone()], &new_data);
        copied = value.end;
    }
    edited += &text[copied..];

    // The parser has the last word.
    let mut wanted = normalized(text, field)?;
    let mut is_found = false;
    for data in values(&mut wanted, field).filter(|data| **data == *old_data) {
        *data = new_data.as_str().into();
        is_found = true;
    }
    (is_found && normalized(&edited, field)? == wanted).then_some(edited)
}

fn values<'a>(config: &'a mut Value, field: &'a str) -> impl Iterator<Item = &'a mut Value> {
    let users = config.get_mut("users").and_then(Value::as_array_mut).into_iter().flatten();
    users.filter_map(move |user| user.get_mut("user")?.get_mut(field))
}

/// The content, with each value of this field in one line.
fn normalized(text: &str, field: &str) -> Option<Value> {
    let mut config: Value = first_document(text).ok()?;
    for data in values(&mut config, field) {
        if let Some(pem) = data.as_str().and_then(decode) {
            *data = STANDARD.encode(pem).into();
        }
    }
    Some(config)
}

/// Length of the line break at the start of a text, with its indentation. In quotes, it can be escaped.
fn gap(text: &[u8]) -> usize {
    let mut length = 0;
    loop {
        length += match text[length..] {
            [b'\\', b'n' | b'r' | b'\n' | b'\r', ..] => 2,
            [byte, ..] if byte.is_ascii_whitespace() => 1,
            _ => return length,
        };
    }
}

/// Place of the value after a key that ends at `from`, if it is `data`.
fn value_at(text: &str, from: usize, data: &str) -> Option<Range<usize>> {
    let is_syntax = |c: char| c.is_ascii_whitespace() || "\"':|>-".contains(c);
    let start = text.len() - text[from..].trim_start_matches(is_syntax).len();
    let bytes = text.as_bytes();
    let mut end = start;
    for byte in data.bytes() {
        end += gap(&bytes[end..]);
        if bytes.get(end) != Some(&byte) {
            return None;
        }
        end += 1;
    }
    let continues = bytes.get(end).is_some_and(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(byte));
    (!continues).then_some(start..end)
}

fn wrapped_like(old: &str, data: &str) -> String {
    let Some(width) = old.find(|c: char| c == '\\' || c.is_ascii_whitespace()).filter(|width| *width > 0) else {
        return data.to_owned();
    };
    let line_break = &old[width..width + gap(&old.as_bytes()[width..])];
    let lines: Vec<_> = data.as_bytes().chunks(width).map(String::from_utf8_lossy).collect();
    lines.join(line_break)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::formats::kubeconfig::Kubeconfig;

    /// xorshift: the same seed gives the same files.
    struct Random(u64);

    impl Random {
        fn below(&mut self, limit: usize) -> usize {
            self.0 ^= self.0 << 13;
            self.0 ^= self.0 >> 7;
            self.0 ^= self.0 << 17;
            usize::try_from(self.0 >> 33).unwrap() % limit
        }

        fn bytes(&mut self) -> Vec<u8> {
            (0..100 + self.below(200)).map(|_| u8::try_from(self.below(256)).unwrap()).collect()
        }
    }

    /// Text before a value, between its lines, and after it.
    const STYLES: [[&str; 3]; 8] = [
        ["", "", ""],
        ["'", "", "'  # mine"],
        ["\"", "", "\""],
        ["|\n      ", "\n      ", ""],
        [">-\n       ", "\n       ", ""],
        ["\n      ", "\n      ", ""],
        ["\"", "\\\n      ", "\""],
        ["\"", "\\n", "\\n\""],
    ];

    /// A kubeconfig with these users. All else depends only on the seed.
    fn config(seed: u64, users: &[Vec<u8>]) -> String {
        let mut random = Random(seed);
        let mut lines = vec![format!("{}# {CERTIFICATE}: é", ["", "\u{feff}"][random.below(2)]), "users:".into()];
        for (n, pem) in users.iter().enumerate() {
            let [before, between, after] = STYLES[random.below(STYLES.len())];
            let data = STANDARD.encode(pem);
            let parts: Vec<_> =
                data.as_bytes().chunks([64, 76, 7][random.below(3)]).map(String::from_utf8_lossy).collect();
            let value = parts.join(between);
            lines.push(format!(
                "- name: u{n}\n  user:\n    {CERTIFICATE}: {before}{value}{after}\n    client-key-data: eA=="
            ));
        }
        lines.push(["", "---\n", "preferences: {}"][random.below(3)].into());
        lines.join("\n").replace('\n', ["\n", "\r\n"][random.below(2)])
    }

    #[test]
    fn an_edit_changes_only_its_value_and_no_damage_causes_a_panic() {
        for seed in 1..=300_u64 {
            let seed = seed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let mut random = Random(!seed);
            let mut users: Vec<_> = (0..=random.below(3)).map(|_| random.bytes()).collect();
            let before = config(seed, &users);
            let new = random.bytes();
            let chosen = random.below(users.len());
            let old = std::mem::replace(&mut users[chosen], new.clone());
            assert_eq!(with_certificate(&before, &old, &new), Some(config(seed, &users)), "{seed}: {before}");
            assert_eq!(with_certificate(&before, &new, &old), None, "{seed}");

            let mut damaged: Vec<char> = before.chars().collect();
            let at = random.below(damaged.len());
            match random.below(3) {
                0 => damaged.truncate(at),
                _ => damaged[at] = ['\\', '"', '\n', '*', '[', '：', ' '][random.below(7)],
            }
            if let Some(edited) = with_certificate(&damaged.iter().collect::<String>(), &old, &new) {
                assert!(
                    normalized(&edited, CERTIFICATE).unwrap().to_string().contains(&STANDARD.encode(&new)),
                    "{seed}"
                );
            }
        }
    }

    #[test]
    fn json_is_edited_and_an_anchor_is_refused() {
        let json = |data| format!(r#"{{"users":[{{"name":"a","user":{{"{CERTIFICATE}":"{data}"}}}}]}}"#);
        assert_eq!(with_certificate(&json("b2xk"), b"old", b"new"), Some(json("bmV3")));
        let anchor = format!("users:\n- user:\n    {CERTIFICATE}: &a b2xk\n- user:\n    {CERTIFICATE}: *a\n");
        assert_eq!(Kubeconfig::parse(anchor.as_bytes()).unwrap().client_certs().len(), 2);
        assert_eq!(with_certificate(&anchor, b"old", b"new"), None);
    }
}

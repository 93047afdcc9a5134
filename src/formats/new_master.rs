//! Converts a file of an existing master for a new master: replaces its own address and name, and completes lists of
//! all masters. [`mentions`] then finds the remaining references to the existing master.

use std::{net::IpAddr, ops::Range};

use serde_yaml::Value;

use super::{
    EditError, Result,
    structured::{self, Key, Text, with_host},
    url_host,
};

/// Source and target of a conversion, and all masters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Who {
    /// Existing master: short name, Kubernetes name, address.
    pub source: (String, String, IpAddr),
    /// New master: short name, Kubernetes name, address.
    pub new_master: (String, String, IpAddr),
    /// Existing masters: short name and address.
    pub existing: Vec<(String, IpAddr)>,
    /// Existing and new masters, existing ones first.
    pub all: Vec<IpAddr>,
}

/// Settings that list etcd's members, even if the list is incomplete. In lower case, without dashes and underscores.
const MEMBER_LISTS: [&str; 3] = ["etcdservers", "etcdendpoints", "etcdhosts"];

/// Maximum number of values that change in a file of JSON or YAML, or in one line of another file.
const MOST_CHANGES: usize = 1000;

/// Reference to the existing master in the file of a new master.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mention {
    /// Counted from 1.
    pub line: usize,
    /// Name or address that was found.
    pub what: String,
    /// Reason why the reference is correct, if known.
    pub explained: Option<&'static str>,
}

/// Converts a JSON or YAML file for the new master, value by value. Keeps everything else byte for byte.
pub fn structured_for_new_master(text: &str, who: &Who) -> Result<String> {
    let mut out = text.to_owned();
    // Each pass changes one value. The limit is for a value that two rules change in turn, without end.
    for _ in 0..MOST_CHANGES {
        let docs = structured::parse(&out)?;
        let texts = structured::texts(&docs);
        let next = keyed(&texts).find_map(|(text, key)| {
            // The `data` of a Secret is base64, so it contains no readable names or addresses.
            if is_secret(&docs, &text.path, &["data"]) {
                return None;
            }
            change(&text.value, key, who).map(|(part, new)| (&text.path, part, new, key))
        });
        let Some((path, part, new, key)) = next else { return Ok(out) };
        let what =
            if key.is_empty() { tr!("the address or name of {host}", host = who.source.0) } else { key.to_owned() };
        out = structured::replace(&out, path, &part, &new, &what)?;
    }
    Err(EditError::Elusive(trs!("conflicting names or addresses").into()))
}

/// The strings of a file, each with its key. An item of a list can be the value of the flag before it.
pub(super) fn keyed(texts: &[Text]) -> impl Iterator<Item = (&Text, &str)> {
    texts.iter().enumerate().map(|(number, text)| {
        let flag = number.checked_sub(1).and_then(|before| texts[before].value.strip_prefix("--"));
        let flag = flag.filter(|flag| !flag.contains(['=', ' '])).unwrap_or_default();
        (text, if text.key.is_empty() { flag } else { text.key.as_str() })
    })
}

/// Converts an environment file or a systemd unit for the new master. Keeps comment lines.
pub fn plain_for_new_master(text: &str, who: &Who) -> String {
    let lines = text.split_inclusive('\n').map(|line| {
        let mut line = line.to_owned();
        // The limit is for a value that two rules change in turn, without end.
        for _ in 0..MOST_CHANGES {
            let Some((part, new)) = (!is_comment(&line)).then(|| change(&line, "", who)).flatten() else { break };
            line.replace_range(part, &new);
        }
        line
    });
    lines.collect()
}

/// Whether a text is an environment file: only comments and `NAME=value`, with continued lines.
pub fn is_environment(text: &str) -> bool {
    let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let is_valid = |line: &str| {
        let code = line.trim_start();
        let assignment = code.strip_prefix("export ").unwrap_or(code).split_once('=');
        code.is_empty() || is_comment(line) || assignment.is_some_and(|(name, _)| is_name(name))
    };
    text.contains('=') && text.replace("\\\n", " ").lines().all(is_valid)
}

pub(super) fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with(['#', ';']) || line.trim_start().starts_with("//")
}

/// Whether a value is in one of these fields of a Secret.
fn is_secret(docs: &[Value], path: &[Key], fields: &[&str]) -> bool {
    matches!(path, [_, Key::Name(field), ..] if fields.contains(&field.as_str()))
        && structured::kind(docs, path) == Some("Secret")
}

/// Finds the first part of a text that must differ on the new master, and returns its new value.
fn change(text: &str, key: &str, who: &Who) -> Option<(Range<usize>, String)> {
    if let Some(new) = value_for(text, key, who) {
        return Some((0..text.len(), new));
    }
    words(text).into_iter().find_map(|(part, flag)| value_for(&text[part.clone()], flag, who).map(|new| (part, new)))
}

/// The values in a text with several words, each with its flag or variable. That is empty if it has none.
pub(super) fn words(text: &str) -> Vec<(Range<usize>, &str)> {
    let space = |c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '`');
    let mut found = Vec::new();
    let mut from = 0;
    while let Some(begin) = text[from..].find(|c| !space(c)).map(|n| from + n) {
        let end = text[begin..].find(space).map_or(text.len(), |n| begin + n);
        // In `--flag=value`, the flag is the key. A value without `=` gets its key from the text before it.
        let (flag, at) = match text[begin..end].split_once('=') {
            Some((flag, _)) => (flag.trim_start_matches('-'), begin + flag.len() + 1),
            None => (flag_before(&text[..begin]).unwrap_or(""), begin),
        };
        found.push((at..end, flag));
        from = end;
    }
    found
}

/// Returns the key of a value that has no `=` itself, as in `--flag VALUE` and `NAME="VALUE`.
fn flag_before(text: &str) -> Option<&str> {
    let last = text.trim_end_matches([' ', '\t', '"', '\'']).split_whitespace().next_back()?;
    last.strip_prefix("--").or_else(|| last.strip_suffix('=')).filter(|f| !f.contains('='))
}

/// A key in lower case, without dashes and underscores.
fn plain_key(key: &str) -> String {
    key.chars().filter(|c| !matches!(c, '-' | '_')).flat_map(char::to_lowercase).collect()
}

fn value_for(value: &str, key: &str, who: &Who) -> Option<String> {
    let key = plain_key(key);
    if key == "apiservercount" {
        let count = who.all.len().to_string();
        return (value.parse::<usize>().is_ok() && value != count).then_some(count);
    }
    let from = who.source.2;
    let to = who.new_master.2;
    let has = |ip: IpAddr| value.split(',').any(|one| names(one, ip));
    let listed = who.existing.iter().filter(|(_, ip)| has(*ip)).count();
    let is_members = MEMBER_LISTS.contains(&key.as_str());
    // Members that were added later may be missing in the list.
    let is_short_list = is_members && listed > 1;
    if is_short_list || (listed == who.existing.len() && (is_members || who.existing.len() > 1)) {
        return every_master(value, who);
    }
    if listed == 1 && !value.contains(',') && has(from) {
        return Some(with_host(value, from, to)).filter(|new| new != value);
    }
    if let Some(url) = with_address_for_name(value, who) {
        return Some(url);
    }
    let renamed = [(&who.source.1, &who.new_master.1), (&who.source.0, &who.new_master.0)];
    let (_, new) = renamed.into_iter().find(|(old, _)| *old == value)?;
    (new != value).then(|| new.clone())
}

/// For a single URL with the source master's name, in any domain: the URL with the new master's address, which needs no DNS.
fn with_address_for_name(url: &str, who: &Who) -> Option<String> {
    let (scheme, rest) =
        url.split_once("://").filter(|_| !url.contains([',', ' ', '=']) && who.source != who.new_master)?;
    let (host, tail) = rest.split_at(rest.find([':', '/']).unwrap_or(rest.len()));
    (host.split('.').next() == Some(&who.source.0)).then(|| format!("{scheme}://{}{tail}", url_host(who.new_master.2)))
}

/// Adds the missing masters to a list, in the form of the others.
fn every_master(value: &str, who: &Who) -> Option<String> {
    // A whole line has more after its list.
    if value.split(',').any(|one| one.trim_start().contains(|c: char| c.is_whitespace() || c == '"')) {
        return None;
    }
    let like = value.split(',').rfind(|one| who.existing.iter().any(|(_, ip)| names(one, *ip)))?;
    let ip = who.existing.iter().find(|(_, ip)| names(like, *ip))?.1;
    let missing = who.all.iter().filter(|m| !value.split(',').any(|one| names(one, **m)));
    let list: Vec<_> = [value.to_owned()].into_iter().chain(missing.map(|m| with_host(like, ip, *m))).collect();
    (list.len() > 1).then(|| list.join(","))
}

/// Completes the lists of masters in a file of the existing master `own`, and updates `--apiserver-count`. Keeps its
/// own name and address.
pub fn with_every_member(text: &str, who: &Who, own: &(String, String, IpAddr)) -> Result<String> {
    // With the same master as source and target, its own name and address stay the same.
    structured_for_new_master(text, &Who { source: own.clone(), new_master: own.clone(), ..who.clone() })
}

/// Whether the host of a URL or address is `ip`.
fn names(one: &str, ip: IpAddr) -> bool {
    // Replace the host with another address: if the text changes, the host is `ip`.
    let other = if ip.is_ipv4() { IpAddr::from([0, 0, 0, 0]) } else { IpAddr::from([0; 16]) };
    ip != other && with_host(one, ip, other) != one
}

/// Finds the remaining references to the existing master in the file of a new master, and explains the correct ones.
pub fn mentions(text: &str, who: &Who) -> Vec<Mention> {
    let address = who.source.2.to_string();
    let words = [&who.source.1, &who.source.0, &address].map(String::as_str);
    let mut found = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let Some((at, what)) = words.iter().find_map(|w| Some((word_at(line, w)?, *w))) else { continue };
        let explained = match () {
            () if is_comment(line) || comment_before(line, at) => Some(trs!("a comment")),
            () if lists_all(line, what == address, who) => Some(trs!("a list of all masters")),
            () if only_in_member_lists(line, what) => Some(trs!("a list of all masters")),
            () if one_of_lines(text, line, what, who) => Some(trs!("part of a list of all masters, one per line")),
            () => None,
        };
        found.push(Mention { line: number + 1, what: what.to_owned(), explained });
    }
    found
}

fn comment_before(line: &str, at: usize) -> bool {
    line[..at].match_indices(" #").any(|(n, _)| line[..n].matches('"').count().is_multiple_of(2))
}

/// Whether the line lists all existing masters. If there is only one, the line must list a new master, too.
fn lists_all(line: &str, by_address: bool, who: &Who) -> bool {
    let has = |word: &str| word_at(line, word).is_some();
    match who.existing.len() {
        1 => by_address && who.all[1..].iter().any(|ip| has(&ip.to_string())),
        _ => who.existing.iter().all(|(name, ip)| has(&ip.to_string()) || has(name)),
    }
}

/// Whether a name is only in lists of etcd's members. The others in such a list can be masters that leave.
fn only_in_member_lists(line: &str, name: &str) -> bool {
    let is_list = |value: &str, flag| value.contains(',') && MEMBER_LISTS.contains(&plain_key(flag).as_str());
    let lists = words(line).into_iter().filter(|(part, flag)| is_list(&line[part.clone()], flag));
    let in_lists: usize = lists.map(|(part, _)| line[part].matches(name).count()).sum();
    name.parse::<IpAddr>().is_err() && in_lists == line.matches(name).count()
}

/// Whether every other existing master has the same line, apart from its address or name and the numbering.
fn one_of_lines(text: &str, line: &str, what: &str, who: &Who) -> bool {
    let bare = |line: &str, word: &str| {
        let line = line.replacen(word, "@", 1);
        line.trim().chars().filter(|c| !c.is_ascii_digit() && *c != ',').collect::<String>()
    };
    let same = bare(line, what);
    let others = who.existing.iter().filter(|(name, _)| *name != who.source.0);
    let mut words = others.map(|(name, ip)| match what {
        w if w == who.source.2.to_string() => ip.to_string(),
        w if w == who.source.1 => w.replacen(&who.source.0, name, 1),
        _ => name.clone(),
    });
    // With one existing master, a single line is not a list.
    who.existing.len() > 1
        && words.all(|word| text.lines().any(|l| word_at(l, &word).is_some() && bare(l, &word) == same))
}

/// Returns the offset of a word that is not part of a longer name or address.
fn word_at(line: &str, word: &str) -> Option<usize> {
    let is_address = word.parse::<IpAddr>().is_ok();
    let inside = |c: char| c.is_alphanumeric() || c == '-' || c == '_';
    line.match_indices(word).map(|(at, _)| at).find(|at| {
        let before = line[..*at].chars().next_back();
        let mut after = line[at + word.len()..].chars();
        let next = after.next();
        let longer = is_address && next == Some('.') && after.next().is_some_and(|c| c.is_ascii_digit());
        !before.is_some_and(|c| inside(c) || c == '.') && !next.is_some_and(inside) && !longer
    })
}

/// Endings of keys with secret values, in lower case. They match `client-key-data`, `identitytoken`, and `auth` of a
/// registry.
const SECRET_KEYS: [&str; 6] = ["key-data", "token", "password", "passwd", "secret", "auth"];

/// Hides keys, tokens, passwords and the data of a Secret, so that the text can be shown.
pub fn masked(text: &str) -> String {
    let mut out = without_assigned(&without_passwords(text));
    let Ok(docs) = structured::parse(&out) else { return out };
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
        && !["true", "false"].contains(&value)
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

#[cfg(test)]
mod tests;

//! Finds what still refers to the source master in the file of a new master.

use std::net::IpAddr;

use super::{
    master_lists::lists_members,
    new_master::Conversion,
    renaming::is_of_cluster,
    roster::Listed,
    values::{is_comment, words},
};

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

/// Finds the remaining references to the existing master in the file of a new master, and explains the correct ones.
pub fn mentions(text: &str, conversion: &Conversion) -> Vec<Mention> {
    let address = conversion.source.host.address.to_string();
    let words = [&conversion.source.node_name, &conversion.source.host.name, &address].map(String::as_str);
    let mut found = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let Some((at, what)) = words.iter().find_map(|w| Some((word_at(line, w)?, *w))) else { continue };
        let explained = match () {
            () if is_comment(line) || comment_before(line, at) => Some(trs!("a comment")),
            () if lists_all(line, what == address, conversion) => Some(trs!("a list of all masters")),
            () if only_in_member_lists(line, what) => Some(trs!("a list of all masters")),
            () if one_of_lines(text, line, what, conversion) => {
                Some(trs!("part of a list of all masters, one per line"))
            }
            () if only_in_cluster_settings(text, number, what) => Some(trs!("a setting that all masters share")),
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
fn lists_all(line: &str, by_address: bool, conversion: &Conversion) -> bool {
    let has = |word: &str| word_at(line, word).is_some();
    match conversion.lists.existing.len() {
        1 => by_address && conversion.lists.new.iter().any(|ip| has(&ip.to_string())),
        _ => conversion.lists.existing.iter().all(|Listed { name, address: ip }| has(&ip.to_string()) || has(name)),
    }
}

/// Whether a name is only in lists of etcd's members. The others in such a list can be masters that leave.
fn only_in_member_lists(line: &str, name: &str) -> bool {
    let is_list = |value: &str, flag| value.contains(',') && lists_members(flag);
    let lists = words(line).into_iter().filter(|(part, flag)| is_list(&line[part.clone()], flag));
    let in_lists: usize = lists.map(|(part, _)| line[part].matches(name).count()).sum();
    name.parse::<IpAddr>().is_err() && in_lists == line.matches(name).count()
}

/// Whether every other existing master has the same line, apart from its address or name and the numbering.
fn one_of_lines(text: &str, line: &str, what: &str, conversion: &Conversion) -> bool {
    let bare = |line: &str, word: &str| {
        let line = line.replacen(word, "@", 1);
        line.trim().chars().filter(|c| !c.is_ascii_digit() && *c != ',').collect::<String>()
    };
    let same = bare(line, what);
    let others = conversion.lists.existing.iter().filter(|Listed { name, .. }| *name != conversion.source.host.name);
    let mut words = others.map(|Listed { name, address: ip }| match what {
        w if w == conversion.source.host.address.to_string() => ip.to_string(),
        w if w == conversion.source.node_name => w.replacen(&conversion.source.host.name, name, 1),
        _ => name.clone(),
    });
    // With one existing master, a single line is not a list.
    conversion.lists.existing.len() > 1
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

/// Whether a line has a word only in settings such as the issuer of tokens. The flag can be on the line before.
fn only_in_cluster_settings(text: &str, number: usize, word: &str) -> bool {
    let line = |number| text.lines().nth(number).unwrap_or_default();
    let before = number.checked_sub(1).map_or("", line).trim_matches(|c: char| !c.is_alphanumeric());
    let line = line(number);
    let mut places = words(line).into_iter().filter(|(part, _)| line[part.clone()].contains(word)).peekable();
    places.peek().is_some() && places.all(|(_, flag)| is_of_cluster(if flag.is_empty() { before } else { flag }))
}

//! Characters that people type in place of YAML's: full-width punctuation of an input method, curly quotes, tabs.

use super::{
    Problem,
    hosts::{MASTER, SSH},
};

/// A text with the characters that were meant.
pub(super) struct Corrected {
    pub(super) text: String,
    /// One for each changed line.
    pub(super) problems: Vec<Problem>,
    /// A key is hidden in a value, so the file can be valid and still mean something else.
    pub(super) hides_key: bool,
}

/// Replaces tabs after a colon, which YAML allows and the parser does not. All positions stay the same.
pub(super) fn without_tabs(text: &str) -> String {
    let mut after_colon = false;
    let space = |c: char| {
        let is_gap = after_colon && matches!(c, ' ' | '\t');
        after_colon = is_gap || c == ':';
        if is_gap { ' ' } else { c }
    };
    text.chars().map(space).collect()
}

/// The ASCII character that this one looks like.
fn meant(c: char) -> Option<char> {
    Some(match c {
        '\u{ff01}'..='\u{ff5e}' => char::from_u32(u32::from(c) - 0xfee0)?,
        '\u{3000}' | '\u{a0}' => ' ',
        '。' => '.',
        '、' => ',',
        '【' => '[',
        '】' => ']',
        '“' | '”' => '"',
        '‘' | '’' => '\'',
        '–' | '—' | '−' => '-',
        _ => return None,
    })
}

/// Whether a key of a host and its colon come next.
fn starts_with_key(text: &str) -> bool {
    let is_next = |key: &str| text.trim_start().strip_prefix(key).is_some_and(|rest| rest.starts_with([':', '：']));
    MASTER.split(", ").chain(SSH.split(", ")).any(is_next)
}

/// Comments, quoted values and the value of `comment` can have any character. `None` if nothing else has one.
pub(super) fn correct(text: &str) -> Option<Corrected> {
    let mut all = Corrected { text: String::new(), problems: Vec::new(), hides_key: false };
    for (line, number) in text.split_inclusive('\n').zip(1..) {
        if let Some((typed, meant)) = correct_line(line, &mut all) {
            let code = format!("U+{:04X}", u32::from(typed));
            let (what, fix) = if meant == ' ' {
                (tr!("the line contains a special space ({code})", code), tr!("type a normal space instead"))
            } else {
                (
                    tr!("the line contains `{typed}` ({code})", typed, code),
                    tr!("type `{meant}` instead, with an English keyboard layout", meant),
                )
            };
            all.problems.push(Problem::new(Some(number), what, fix));
        }
    }
    (!all.problems.is_empty()).then_some(all)
}

/// Appends the line. Returns the first character that it has replaced, and the new one.
fn correct_line(line: &str, all: &mut Corrected) -> Option<(char, char)> {
    let is_flow = line.contains(['{', '｛']);
    let is_closed = line.contains('}');
    let mut first = None;
    let mut quote = None;
    let mut in_note = false;
    let mut before = ' ';
    for (at, c) in line.char_indices() {
        let hides_key = quote.is_none() && is_flow && c == '，' && starts_with_key(&line[at + c.len_utf8()..]);
        let ends_note = is_flow && (hides_key || matches!(c, ',' | '}') || (c == '｝' && !is_closed));
        in_note &= quote.is_some() || !ends_note;
        let new = meant(c).filter(|new| match quote {
            Some(open) => *new == open && !line[at..].contains(open),
            None => !in_note || (before == ':' && *new == ' '),
        });
        let now = new.unwrap_or(c);
        first = first.or(new.map(|new| (c, new)));
        all.hides_key |= hides_key;
        all.text.push(now);
        match (quote, c) {
            (Some(open), _) if now == open && before != '\\' => quote = None,
            (None, '"' | '\'') if matches!(before, ' ' | '[' | '{' | ',') => quote = Some(c),
            (None, _) if now == '#' && matches!(before, ' ' | '\t' | '\u{feff}') => {
                all.text += &line[at + c.len_utf8()..];
                break;
            }
            (None, _) if now == ':' => in_note |= line[..at].ends_with("comment"),
            _ => {}
        }
        before = now;
    }
    first
}

//! Puts text from hosts into Markdown so that it stays text: no HTML, link, image, table, heading or list.

use crate::remote::clean;

/// Characters with a meaning anywhere in a line.
const SPECIAL: &str = r"\`*_[]<>&|~#$";

/// For any place in a paragraph, a heading or a list item. The result is one line.
pub(crate) fn text(raw: &str) -> String {
    let cleaned = clean::text(raw);
    let mut words: Vec<_> = cleaned.split_whitespace().map(word).collect();
    if let Some(first) = words.first_mut().filter(|first| starts_block(first)) {
        first.insert(first.len() - 1, '\\');
    }
    words.join(" ")
}

/// As code within a line.
pub(crate) fn code(raw: &str) -> String {
    let line = clean::line(raw);
    let ticks = "`".repeat(most_backticks(&line) + 1);
    let space = if line.is_empty() || line.contains('`') { " " } else { "" };
    format!("{ticks}{space}{line}{space}{ticks}")
}

pub(crate) fn diff_block(raw: &str) -> String {
    block("diff", raw)
}

pub(crate) fn block(language: &str, raw: &str) -> String {
    // Cleaning can join backticks, so it comes first.
    let lines = clean::text(raw);
    let fence = "`".repeat(most_backticks(&lines).max(2) + 1);
    format!("{fence}{language}\n{}\n{fence}", lines.trim_end())
}

fn word(word: &str) -> String {
    if is_address(word) {
        return code(word);
    }
    // An underscore within a name has no meaning.
    let is_name = word.split('_').all(|part| !part.is_empty() && part.chars().all(char::is_alphanumeric));
    let mut escaped = String::new();
    for c in word.chars() {
        if SPECIAL.contains(c) && !is_name {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

/// Whether GitHub would make a link of it. A backslash does not always prevent that.
fn is_address(word: &str) -> bool {
    let is_mail = word.split_once('@').is_some_and(|(_, domain)| domain.contains('.'));
    is_mail || word.contains("://") || word.to_lowercase().contains("www.")
}

/// Whether a line that starts with this word is a list item or a rule.
fn starts_block(word: &str) -> bool {
    let is_number = word.strip_suffix(['.', ')']).is_some_and(|digits| digits.chars().all(|c| c.is_ascii_digit()));
    is_number || word.chars().all(|c| "-+=".contains(c))
}

/// Length of the longest run of backticks.
fn most_backticks(text: &str) -> usize {
    text.split(|c| c != '`').map(str::len).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_becomes_text_and_plain_words_stay() {
        for (raw, expected) in [
            ("--auto-approve etcd.join@master04 ETCD_OPTS 主机", "--auto-approve etcd.join@master04 ETCD_OPTS 主机"),
            ("<img src=x> ![a](b) &lt; _c_", r"\<img src=x\> !\[a\](b) \&lt; \_c\_"),
            ("a\n\n# b\r| c |\u{1b}[2J\u{202e}", r"a \# b \| c \|"),
            ("https://a.example www.a.example a@b.example", "`https://a.example` `www.a.example` `a@b.example`"),
            ("http://a`<b>", "`` http://a`<b> ``"),
            ("1. a", r"1\. a"),
            ("---", r"--\-"),
        ] {
            assert_eq!(text(raw), expected);
        }
    }

    #[test]
    fn hidden_characters_do_not_help_to_close_a_fence() {
        assert_eq!(diff_block("``\u{200b}`\n<b>"), "````diff\n```\n<b>\n````");
    }
}

//! Finds line breaks: at spaces, and between Chinese characters, which have no spaces.

use textwrap::{Options, WordSeparator, WordSplitter, core::Word};
use unicode_width::UnicodeWidthChar;

/// Characters that must not begin a line.
const CLOSING: &str = "，。、；：？！）》」』”’…·";

/// Characters that must not end a line.
const OPENING: &str = "（《「『“‘";

/// Breaks at spaces, and next to wide characters if no punctuation moves to the wrong line. Never breaks at a hyphen,
/// because you could not copy a flag or a path that is split there.
pub fn wrap_options<'a>(width: usize) -> Options<'a> {
    let separator = WordSeparator::Custom(|line| Box::new(pieces(line).into_iter().map(Word::from)));
    Options::new(width).word_separator(separator).word_splitter(WordSplitter::NoHyphenation)
}

fn pieces(line: &str) -> Vec<&str> {
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut previous: Option<char> = None;
    for (i, c) in line.char_indices() {
        if previous.is_some_and(|p| may_break(p, c)) {
            pieces.push(&line[start..i]);
            start = i;
        }
        previous = Some(c);
    }
    if start < line.len() {
        pieces.push(&line[start..]);
    }
    pieces
}

fn may_break(before: char, after: char) -> bool {
    if after == ' ' || OPENING.contains(before) || CLOSING.contains(after) {
        return false;
    }
    // Chinese quotation marks are narrow, so `wide` does not find them.
    before == ' ' || wide(before) || wide(after) || OPENING.contains(after)
}

fn wide(c: char) -> bool {
    c.width() == Some(2)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wrapped(text: &str, width: usize) -> Vec<String> {
        textwrap::wrap(text, wrap_options(width)).into_iter().map(Into::into).collect()
    }

    #[test]
    fn english_breaks_at_spaces_alone() {
        assert_eq!(pieces("one  two --initial-cluster"), ["one  ", "two ", "--initial-cluster"]);
    }

    #[test]
    fn chinese_breaks_between_characters_and_keeps_punctuation_and_names_whole() {
        assert_eq!(pieces("成员，etcd（新）。"), ["成", "员，", "etcd", "（新）。"]);
        assert_eq!(wrapped("重启 etcd 成员，然后等待。", 12), ["重启 etcd 成", "员，然后等", "待。"]);
        assert!(wrapped("一二三四五六，七", 12).iter().all(|l| !l.starts_with('，')));
    }
}

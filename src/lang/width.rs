//! Text measured in terminal columns, not bytes.

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// Width in columns.
pub fn width(text: &str) -> usize {
    UnicodeWidthStr::width(text)
}

/// Cuts text to at most `columns`, and ends it with `…` if something is missing.
pub fn fit(text: &str, columns: usize) -> String {
    if width(text) <= columns {
        return text.to_owned();
    }
    let end = if columns > 0 { "…" } else { "" };
    format!("{}{end}", take(text, columns.saturating_sub(1)))
}

/// Longest start of `text` that fits in `columns`.
pub fn take(text: &str, columns: usize) -> &str {
    let mut used = 0;
    for (i, c) in text.char_indices() {
        used += c.width().unwrap_or(0);
        if used > columns {
            return &text[..i];
        }
    }
    text
}

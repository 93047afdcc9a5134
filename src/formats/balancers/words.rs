//! Words with their places in a text, and edits at such places.

use std::ops::Range;

use crate::formats::{EditError, Result, check_size};

#[derive(Debug, Clone)]
pub(super) struct Word {
    /// Without quotes.
    pub text: String,
    pub span: Range<usize>,
}

/// A line of a file.
#[derive(Debug, Clone)]
pub(super) struct Line {
    /// Counted from 1.
    pub number: usize,
    /// With its newline.
    pub span: Range<usize>,
    /// Without a comment.
    pub words: Vec<Word>,
}

/// What separates words, besides blanks.
#[derive(Clone, Copy)]
pub(super) struct Syntax {
    pub comments: &'static [char],
    /// Characters that are words of their own.
    pub signs: &'static [char],
}

/// Splits a text into lines and words. Leaves out the lines without words.
pub(super) fn lines(text: &str, syntax: Syntax) -> Result<Vec<Line>> {
    check_size(text)?;
    let mut all = Vec::new();
    let mut start = 0;
    for (number, line) in (1..).zip(text.split_inclusive('\n')) {
        let unclosed = || EditError::unclear(number, trs!("a quote is not closed; add the closing quote"));
        let words = words(line, start, syntax).ok_or_else(unclosed)?;
        if !words.is_empty() {
            all.push(Line { number, span: start..start + line.len(), words });
        }
        start += line.len();
    }
    Ok(all)
}

/// `None` if a quote is not closed.
fn words(line: &str, offset: usize, syntax: Syntax) -> Option<Vec<Word>> {
    let mut found = Vec::new();
    let mut word: Option<Word> = None;
    let mut quote = None;
    let mut is_escaped = false;
    for (at, c) in line.trim_end_matches(['\r', '\n']).char_indices() {
        let span = offset + at..offset + at + c.len_utf8();
        if quote.is_none() && !is_escaped {
            if syntax.comments.contains(&c) {
                break;
            }
            if c.is_whitespace() || syntax.signs.contains(&c) {
                found.extend(word.take());
                found.extend((!c.is_whitespace()).then(|| Word { text: c.to_string(), span }));
                continue;
            }
        }
        let word = word.get_or_insert_with(|| Word { text: String::new(), span: span.clone() });
        word.span.end = span.end;
        if std::mem::take(&mut is_escaped) {
            word.text.push(c);
        } else if c == '\\' && quote != Some('\'') {
            is_escaped = true;
        } else if quote == Some(c) {
            quote = None;
        } else if quote.is_none() && matches!(c, '"' | '\'') {
            quote = Some(c);
        } else {
            word.text.push(c);
        }
    }
    found.extend(word);
    quote.is_none().then_some(found)
}

impl Line {
    /// Empty if there is no such word.
    pub fn word(&self, index: usize) -> &str {
        self.words.get(index).map_or("", |word| &word.text)
    }

    pub fn indent<'t>(&self, text: &'t str) -> &'t str {
        &text[self.span.start..self.words.first().map_or(self.span.start, |word| word.span.start)]
    }
}

/// Changes of a text, at places that do not overlap.
pub(super) struct Edits<'t> {
    text: &'t str,
    all: Vec<(Range<usize>, String)>,
}

impl<'t> Edits<'t> {
    pub fn of(text: &'t str) -> Self {
        Self { text, all: Vec::new() }
    }

    pub fn replace(&mut self, span: &Range<usize>, new: impl Into<String>) {
        self.all.push((span.clone(), new.into()));
    }

    /// Adds a line after another one, with the same kind of newline.
    pub fn add_after(&mut self, line: &Line, new: &str) {
        let end = line.span.end;
        let newline = if self.text.contains("\r\n") { "\r\n" } else { "\n" };
        let has_newline = self.text[..end].ends_with('\n');
        self.replace(&(end..end), if has_newline { format!("{new}{newline}") } else { format!("{newline}{new}") });
    }

    pub fn delete(&mut self, line: &Line) {
        self.replace(&line.span, "");
    }

    pub fn apply(mut self) -> String {
        // The sort is stable, so lines that are added at one place keep their order.
        self.all.sort_by_key(|(span, _)| (span.start, span.end));
        let mut out = String::new();
        let mut done = 0;
        for (span, new) in &self.all {
            // Only a damaged file gives one word two meanings.
            if span.start < done {
                continue;
            }
            out.push_str(&self.text[done..span.start]);
            out.push_str(new);
            done = span.end;
        }
        out + &self.text[done..]
    }
}

//! Lines of text, and functions that draw them. They clip everything, so no terminal size makes them panic.

use std::ops::Range;

use ratatui::{
    buffer::Buffer,
    layout::Rect,
    style::{Color, Modifier, Style},
    text::{Line, Span},
};

use super::{model::Target, text};
use crate::remote::clean;

/// Meaning of a piece of text. [`style`] defines how it looks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Tone {
    #[default]
    Plain,
    /// Less important.
    Dim,
    /// More important.
    Strong,
    Heading,
    Good,
    /// Needs attention.
    Warn,
    /// Wrong or dangerous.
    Bad,
    /// In progress.
    Active,
    /// Must not be overlooked.
    Alarm,
    /// Cursor, or a match of the search.
    Selected,
    /// Key to press.
    Key,
}

pub fn style(tone: Tone) -> Style {
    let plain = Style::new();
    match tone {
        Tone::Plain => plain,
        Tone::Dim => plain.add_modifier(Modifier::DIM),
        Tone::Strong => plain.add_modifier(Modifier::BOLD),
        Tone::Heading => plain.add_modifier(Modifier::BOLD | Modifier::UNDERLINED),
        Tone::Good => plain.fg(Color::Green),
        // Not bold: many palettes show bold yellow as bright yellow, which is unreadable on white.
        Tone::Warn => plain.fg(Color::Yellow),
        Tone::Bad => plain.fg(Color::Red).add_modifier(Modifier::BOLD),
        Tone::Active | Tone::Key => plain.fg(Color::Cyan).add_modifier(Modifier::BOLD),
        Tone::Alarm => plain.fg(Color::Red).add_modifier(Modifier::BOLD | Modifier::REVERSED),
        Tone::Selected => plain.add_modifier(Modifier::REVERSED),
    }
}

pub fn span(content: impl Into<String>, tone: Tone) -> Span<'static> {
    Span::styled(content.into(), style(tone))
}

/// A bar of `columns` cells, filled by `done / total`.
pub fn bar(done: u64, total: u64, columns: usize) -> [Span<'static>; 2] {
    let filled = text::share(done, total, columns);
    [span("━".repeat(filled), Tone::Active), span("─".repeat(columns - filled), Tone::Dim)]
}

/// Lines of a page or of a part of it.
#[derive(Debug, Clone, Default)]
pub struct Lines {
    /// Columns for text.
    pub width: usize,
    /// Rows on the screen. Only panels that show a part of a long list use it.
    pub height: usize,
    pub all: Vec<Line<'static>>,
    /// From top to bottom.
    pub selectables: Vec<Selectable>,
}

/// A row that the cursor can select.
#[derive(Debug, Clone)]
pub struct Selectable {
    pub target: Target,
    pub lines: Range<usize>,
}

impl Lines {
    pub fn new(width: usize) -> Self {
        Self { width, ..Self::default() }
    }

    pub fn push(&mut self, line: impl Into<Line<'static>>) {
        self.all.push(line.into());
    }

    /// Makes the lines from `start` on one selectable row.
    pub fn selectable(&mut self, start: usize, target: Target) {
        self.selectables.push(Selectable { target, lines: start..self.all.len() });
    }

    pub fn append(&mut self, other: Self) {
        let offset = self.all.len();
        self.all.extend(other.all);
        for Selectable { target, lines } in other.selectables {
            self.selectables.push(Selectable { target, lines: lines.start + offset..lines.end + offset });
        }
    }

    /// Adds a line that is not wrapped.
    pub fn line(&mut self, content: impl Into<String>, tone: Tone) {
        self.push(span(content, tone));
    }

    pub fn blank(&mut self) {
        self.push(Line::default());
    }

    /// Adds an empty line, unless there is nothing above it.
    pub fn separate(&mut self) {
        if !self.all.is_empty() {
            self.blank();
        }
    }

    /// Adds a line with a second text at its right end. The first one is cut if both do not fit.
    pub fn spread(&mut self, left: &str, tone: Tone, right: Span<'static>) {
        let room = self.width.saturating_sub(right.width() + 1);
        self.push(vec![span(text::pad(left, room) + " ", tone), right]);
    }

    /// Adds a labelled text of a page, which can come from a host.
    pub fn fact(&mut self, label: &str, content: &str, tone: Tone) {
        self.labelled(label, 13, &clean::text(content), tone);
    }

    /// Adds a table whose last column wraps.
    pub fn table<const N: usize>(&mut self, head: [&str; N], rows: &[([String; N], Tone)]) {
        self.selectable_table(head, rows, Vec::new());
    }

    /// Like [`Self::table`], with a target for each row.
    pub fn selectable_table<const N: usize>(
        &mut self,
        head: [&str; N],
        rows: &[([String; N], Tone)],
        targets: Vec<Target>,
    ) {
        let mut targets = std::iter::once(None).chain(targets.into_iter().map(Some));
        let head = (head.map(str::to_owned), Tone::Dim);
        let all = || std::iter::once(&head).chain(rows);
        let widths: Vec<_> =
            (0..N - 1).map(|at| all().map(|(row, _)| text::width(&row[at])).max().unwrap_or(0)).collect();
        for (row, tone) in all() {
            let first = self.all.len();
            let start: String = row.iter().zip(&widths).map(|(cell, width)| text::pad(cell, width + 2)).collect();
            let column = text::width(&start);
            if row[N - 1].is_empty() || column + 8 > self.width {
                self.line(start + &row[N - 1], *tone);
            } else {
                self.marked(span(start, *tone), column, &row[N - 1], *tone);
            }
            if let Some(target) = targets.next().flatten() {
                self.selectable(first, target);
            }
        }
    }

    /// Adds a progress bar with its words.
    pub fn gauge(&mut self, done: u64, total: u64, words: &str) {
        let [filled, rest] = bar(done, total, self.width.saturating_sub(text::width(words) + 1).min(24));
        self.push(vec![filled, rest, span(format!(" {words}"), Tone::Plain)]);
    }

    /// Adds a paragraph that is not needed, if all lines then fit into `rows`.
    pub fn explain(&mut self, content: &str, rows: usize) {
        let before = self.all.len();
        self.blank();
        self.prose(content, Tone::Dim);
        if self.all.len() > rows {
            self.all.truncate(before);
        }
    }

    /// Keeps the first lines. The last of them ends with `…` if there were more.
    pub fn shorten(&mut self, rows: usize) {
        if self.all.len() <= rows {
            return;
        }
        self.all.truncate(rows);
        let Some(line) = self.all.last_mut() else { return };
        let mut end = line.spans.pop().unwrap_or_default();
        end.content = text::fit(&format!("{} …", end.content), self.width.saturating_sub(line.width())).into();
        line.push_span(end);
    }

    /// Keeps the lines of a list around one of them. The first and the last row count those that are left out.
    pub fn keep_around(&mut self, at: usize, rows: usize) {
        let hidden = self.all.len().saturating_sub(rows);
        let before = at.saturating_sub(rows / 2).min(hidden);
        self.all.drain(..before);
        if rows < 3 {
            return self.shorten(rows);
        }
        self.all.truncate(rows);
        for (row, count) in [(0, before), (rows - 1, hidden - before)] {
            if count > 0 {
                self.all[row] = span(tr!("  … {count} more", count = count + 1), Tone::Dim).into();
            }
        }
    }

    pub fn heading(&mut self, content: &str) {
        self.separate();
        self.line(content, Tone::Heading);
    }

    /// Adds wrapped prose.
    pub fn prose(&mut self, content: &str, tone: Tone) {
        self.labelled("", 0, content, tone);
    }

    /// Adds wrapped commands or output, with `lead` before each line.
    pub fn code(&mut self, lead: &str, content: &str, tone: Tone) {
        for l in text::wrap_code(content, self.width.saturating_sub(text::width(lead))) {
            self.line(format!("{lead}{l}"), tone);
        }
    }

    /// Adds wrapped text, with `label` in a column next to its first line.
    pub fn labelled(&mut self, label: &str, column: usize, content: &str, tone: Tone) {
        self.marked(span(label, Tone::Dim), column, content, tone);
    }

    /// Like [`Self::labelled`], but the label has its own style.
    pub fn marked(&mut self, mut label: Span<'static>, column: usize, content: &str, tone: Tone) {
        label.content = text::pad(&label.content, column).into();
        for l in text::wrap(content, self.width.saturating_sub(column)) {
            self.push(vec![label, span(l, tone)]);
            label = span(" ".repeat(column), Tone::Dim);
        }
    }
}

/// Draws a line into the first row. One that is too long ends with `…`.
pub fn paint_line(line: &Line<'_>, row: Rect, buf: &mut Buffer) {
    if row.is_empty() {
        return;
    }
    let columns = usize::from(row.width);
    // No text has more columns than bytes, and bytes are fast to count.
    let bytes: usize = line.iter().map(|span| span.content.len()).sum();
    if bytes <= columns || line.width() <= columns || text::width(line.to_string().trim_end()) <= columns {
        buf.set_line(row.x, row.y, line, row.width);
    } else {
        let (x, y) = buf.set_line(row.x, row.y, line, row.width - 1);
        buf.set_string(x, y, "…", style(Tone::Dim));
    }
}

/// Draws lines from the top, as many as fit, and marks the words of a search.
pub fn paint<'a>(lines: impl IntoIterator<Item = &'a Line<'static>>, words: &[String], area: Rect, buf: &mut Buffer) {
    for (row, line) in area.rows().zip(lines) {
        paint_line(line, row, buf);
        for word in words {
            let content = line.to_string().to_lowercase();
            for (at, found) in content.match_indices(word) {
                let x = cells(text::width(&content[..at]));
                let width = cells(text::width(found));
                buf.set_style(
                    Rect { x: row.x.saturating_add(x), width, ..row }.intersection(row),
                    style(Tone::Selected),
                );
            }
        }
    }
}

pub fn cells(count: usize) -> u16 {
    u16::try_from(count).unwrap_or(u16::MAX)
}

//! The frame around a page or a panel, with labels in its lines.
//!
//! ```text
//! ╭ title ──────── summary ╮
//! │ text                   │
//! ├ left ─────────── right ┤
//! ╰────────────────────────╯
//! ```

use ratatui::{
    buffer::Buffer,
    layout::{Margin, Rect},
    text::{Line, Span},
    widgets::{Block, BorderType, Widget as _},
};

use super::draw::{Tone, cells, paint_line, style};

/// Rows that a frame takes.
pub const BORDERS: u16 = 2;
/// Columns between two labels, at least.
const GAP: u16 = 3;

/// The area for text.
pub fn inner(area: Rect) -> Rect {
    area.inner(Margin::new(2, 1))
}

pub fn draw(area: Rect, tone: Tone, buf: &mut Buffer) {
    Block::bordered().border_type(BorderType::Rounded).border_style(style(tone)).render(area, buf);
}

/// Draws a line across the frame, in row `y` of the screen.
pub fn divide(area: Rect, y: u16, tone: Tone, buf: &mut Buffer) {
    let line = format!("├{}┤", "─".repeat(area.width.saturating_sub(2).into()));
    buf.set_string(area.x, y, line, style(tone));
}

/// Whether two labels fit into one line of the frame.
pub fn fits(area: Rect, left: &Span<'_>, right: &Span<'_>) -> bool {
    cells(left.width() + right.width()).saturating_add(GAP) <= inner(area).width
}

/// Writes two labels into the line of the frame in row `y`. The right one is cut first.
pub fn label(area: Rect, y: u16, left: &Span<'static>, right: &Span<'static>, buf: &mut Buffer) {
    let row = Rect { y, height: 1, ..inner(area) };
    let left_width = cells(left.width()).min(row.width);
    let right_width = cells(right.width()).min(row.width.saturating_sub(left_width + GAP));
    write(left, Rect { width: left_width, ..row }, buf);
    write(right, Rect { x: row.right() - right_width, width: right_width, ..row }, buf);
}

/// Writes a label with a space on each side.
fn write(label: &Span<'static>, area: Rect, buf: &mut Buffer) {
    if area.is_empty() {
        return;
    }
    for x in area.left() - 1..=area.right() {
        buf[(x, area.y)].reset();
    }
    paint_line(&Line::from(label.clone()), area, buf);
}

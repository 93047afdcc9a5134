//! Draws the screen from the model: three rows about the cluster, the page with its panels, a message, and the keys.

use ratatui::{
    Frame,
    buffer::Buffer,
    layout::{
        Constraint::{Fill, Length},
        Layout, Margin, Rect,
    },
    style::Style,
    text::{Line, Span},
};

use super::{
    bars,
    draw::{Lines, Tone, cells, paint, paint_line, span, style},
    frame, layout,
    model::{Model, Page, SMALLEST, Stage, Stopping},
    pages::{self, Sheet},
    panels,
};

pub fn view(model: &Model, frame: &mut Frame<'_>) {
    let area = frame.area();
    let buf = frame.buffer_mut();
    if area.width < SMALLEST.0 || area.height < SMALLEST.1 {
        too_small(model, area, buf);
    } else {
        draw_screen(model, area, buf);
    }
    model.theme.finish(buf);
}

fn draw_screen(model: &Model, area: Rect, buf: &mut Buffer) {
    let top = bars::top(model, area.width);
    let bottom = bars::bottom(model, area.width);
    let [above, body, below] = rows(area, &top, &bottom);
    paint(&top.all, &[], with_margin(above), buf);
    paint(&bottom.all, &[], with_margin(below), buf);
    let areas = layout::arrange(model, body);
    if let Some(row) = areas.phases.map(with_margin) {
        paint_line(&panels::steps::phases(&model.run, row.width.into()), row, buf);
    }
    draw_sheet(model, &pages::sheet(model, areas.page), areas.page, buf);
    for (page, area) in areas.panels {
        draw_panel(model, page, area, buf);
    }
}

fn rows(area: Rect, top: &Lines, bottom: &Lines) -> [Rect; 3] {
    Layout::vertical([Length(cells(top.all.len())), Fill(1), Length(cells(bottom.all.len()))]).areas(area)
}

fn with_margin(area: Rect) -> Rect {
    area.inner(Margin::new(1, 0))
}

/// The open page.
pub(super) fn open(model: &Model) -> Sheet<'_> {
    let width = model.size.0.max(SMALLEST.0);
    let height = model.size.1.max(SMALLEST.1);
    let [_, body, _] = rows(Rect::new(0, 0, width, height), &bars::top(model, width), &bars::bottom(model, width));
    pages::sheet(model, layout::arrange(model, body).page)
}

fn draw_panel(model: &Model, page: Page, area: Rect, buf: &mut Buffer) {
    if area.height < frame::BORDERS {
        return;
    }
    let inner = frame::inner(area);
    let panel = panels::brief(model, page, inner);
    frame::draw(area, Tone::Dim, buf);
    frame::label(area, area.y, &span(page.title(model), Tone::Strong), &panel.summary, buf);
    paint(&panel.lines.all, &model.search.0, inner, buf);
}

fn draw_sheet(model: &Model, sheet: &Sheet<'_>, area: Rect, buf: &mut Buffer) {
    let words = &model.search.0;
    let first = sheet.first(model);
    let foot_rows = cells(sheet.foot.all.len());
    let parts = [Length(cells(sheet.head.all.len())), Fill(1), Length(foot_rows.min(1)), Length(foot_rows)];
    let [head, mut body, line, foot] = Layout::vertical(parts).areas(frame::inner(area));
    if sheet.has_margin {
        body = Rect { x: body.x - 1, width: body.width + 1, ..body };
    }
    frame::draw(area, sheet.tone, buf);
    paint(&sheet.head.all, words, head, buf);
    paint(sheet.lines().skip(first), words, body, buf);
    if let Some(at) = sheet.cursor(model)
        && let Some(row) =
            sheet.body.selectables[at].lines.start.checked_sub(first).and_then(|row| body.rows().nth(row))
    {
        draw_cursor(Rect { y: row.y, height: 1, ..with_margin(area) }, buf);
    }
    paint(&sheet.foot.all, words, foot, buf);
    if !line.is_empty() {
        frame::divide(area, line.y, sheet.tone, buf);
        frame::label(area, area.bottom() - 1, &sheet.caption, &Span::default(), buf);
    }

    let more = match sheet.count().saturating_sub(sheet.room() + first) {
        0 if first == 0 => Span::default(),
        0 => span(tr!("↑ one more line: PgUp" | "↑ {n} more lines: PgUp" % first), Tone::Plain),
        below => span(tr!("↓ one more line: PgDn" | "↓ {n} more lines: PgDn" % below), Tone::Plain),
    };
    // A summary is never cut for the title: it has the risk of a question.
    let (summary, label) = if frame::fits(area, &sheet.title, &sheet.summary) {
        (&sheet.summary, &sheet.label)
    } else {
        (&Span::default(), &sheet.summary)
    };
    frame::label(area, area.y, &sheet.title, summary, buf);
    frame::label(area, if line.is_empty() { area.bottom() - 1 } else { line.y }, label, &more, buf);
}

/// The sign is in the margin of the frame, so it takes no room from the row.
fn draw_cursor(row: Rect, buf: &mut Buffer) {
    buf.set_string(row.x, row.y, "▶", style(Tone::Plain));
    buf.set_style(row, Style::reset().patch(style(Tone::Selected)));
}

fn too_small(model: &Model, area: Rect, buf: &mut Buffer) {
    let (columns, rows) = SMALLEST;
    let state = match model.stage {
        _ if model.run.stopping == Stopping::Asked => trs!("Stop the run? q: stop, Esc: continue"),
        _ if model.run.asking.is_some() => trs!("a step needs approval"),
        _ if model.run.choosing => trs!("a step failed: enlarge to choose"),
        Stage::Result => trs!("the run has ended"),
        Stage::Run => trs!("the run continues"),
        _ => "",
    };
    let lines = [
        if model.practice { tr!("PRACTICE: terminal too small") } else { tr!("terminal too small") },
        tr!("{width}x{height}, needs {columns}x{rows}", width = area.width, height = area.height, columns, rows),
        tr!("nothing can be approved; Ctrl-C quits"),
        state.to_owned(),
        model.voters().map(crate::cluster::Voters::sentence).unwrap_or_default(),
    ];
    paint(&lines.map(Line::from), &[], area, buf);
}

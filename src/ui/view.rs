//! Draws the screen from the model: three rows about the cluster, the page, a message, and the keys.

use ratatui::{
    Frame,
    buffer::Buffer,
    layout::{
        Constraint::{Fill, Length},
        Layout, Margin, Rect,
    },
    text::Line,
};

use super::{
    bars,
    draw::{Lines, Tone, cells, line, paint, row, span},
    model::{Model, Page, SMALLEST, Stage, Stopping},
    pages::{self, Sheet},
    panels,
};

/// Rows of a running step above the live panels.
const RUNNING: u16 = 6;

pub fn view(model: &Model, frame: &mut Frame<'_>) {
    let area = frame.area();
    let buf = frame.buffer_mut();
    if area.width < SMALLEST.0 || area.height < SMALLEST.1 {
        too_small(model, area, buf);
    } else {
        let top = bars::top(model, area.width);
        let bottom = bars::bottom(model, area.width);
        let [above, body, below] = rows(area, &top, &bottom);
        paint(&top.all, &[], inner(above), buf);
        paint(&bottom.all, &[], inner(below), buf);
        let (main, beside) = arrange(model, body);
        draw_sheet(model, &pages::sheet(model, main), main, buf);
        for (page, area) in beside {
            let (title, lines) = panels::brief(model, page, area);
            row(&line(page.title(model), Tone::Heading), &title, inner(area), buf);
            paint(
                &lines.all,
                &model.search.0,
                Rect { y: area.y + 1, height: area.height.saturating_sub(1), ..area },
                buf,
            );
        }
    }
    model.theme.finish(buf);
}

fn rows(area: Rect, top: &Lines, bottom: &Lines) -> [Rect; 3] {
    Layout::vertical([Length(cells(top.all.len())), Fill(1), Length(cells(bottom.all.len()))]).areas(area)
}

fn inner(area: Rect) -> Rect {
    area.inner(Margin::new(1, 0))
}

/// The open page and its area.
pub(super) fn open(model: &Model) -> (Sheet<'_>, Rect) {
    let width = model.size.0.max(SMALLEST.0);
    let height = model.size.1.max(SMALLEST.1);
    let [_, body, _] = rows(Rect::new(0, 0, width, height), &bars::top(model, width), &bars::bottom(model, width));
    let (main, _) = arrange(model, body);
    (pages::sheet(model, main), main)
}

/// Columns of a page with text, on a terminal of this width.
pub(super) fn text_width(columns: u16) -> u16 {
    match columns {
        ..120 => columns.clamp(SMALLEST.0, 100),
        120..160 => (columns - 46).min(90),
        _ => (columns / 5 * 2).clamp(70, 100),
    }
}

/// Areas of the open page and of the live panels that are visible too.
fn arrange(model: &Model, body: Rect) -> (Rect, Vec<(Page, Rect)>) {
    let is_live = model.page >= Page::Etcd;
    let text = Rect { width: text_width(body.width), ..body };
    if matches!(model.stage, Stage::Start | Stage::Connecting) {
        return (Rect { width: body.width.min(100), ..body }, Vec::new());
    }
    // Fixed for the whole run, so that nothing jumps when a master joins.
    let members = cells(model.cluster.masters.all().count().max(3)) + 2;
    if body.width < 120 {
        if !model.busy() || model.page != Page::Main || model.field.is_some() {
            return (if is_live { body } else { text }, Vec::new());
        }
        let [main, etcd, nodes, logs] =
            Layout::vertical([Length(RUNNING), Length(members), Length(1), Fill(1)]).areas(text);
        return (main, vec![(Page::Etcd, etcd), (Page::Nodes, nodes), (Page::Logs, logs)]);
    }
    let width = if is_live { body.width - (body.width / 3).max(46) } else { text.width };
    let three = body.width >= 160 && !is_live;
    let [main, second, third] =
        Layout::horizontal([Length(width), Fill(1), Length(if three { (body.width - width) / 2 } else { 0 })])
            .areas(body);
    let nodes = (cells(model.cluster.hosts().count()) + 2).min(body.height / 4);
    let stack = [
        (Page::Etcd, Length(members + 1)),
        (Page::Nodes, Length(nodes)),
        (Page::Certs, Fill(1)),
        (Page::Logs, Fill(1)),
    ];
    let (pages, heights): (Vec<_>, Vec<_>) =
        stack.into_iter().take(4 - usize::from(three)).filter(|(page, _)| *page != model.page).unzip();
    let areas = Layout::vertical(heights).spacing(1).split(second);
    (main, pages.into_iter().zip(areas.iter().copied()).chain(three.then_some((Page::Logs, third))).collect())
}

fn draw_sheet(model: &Model, sheet: &Sheet<'_>, area: Rect, buf: &mut Buffer) {
    let words = &model.search.0;
    let height = sheet.height(area);
    let first = sheet.first(model, area);
    let parts =
        [Length(cells(sheet.head.all.len())), Length(cells(height)), Fill(1), Length(cells(sheet.foot.all.len()))];
    let [head, body, more, foot] = Layout::vertical(parts).areas(area);
    paint(&sheet.head.all, words, inner(head), buf);
    paint(sheet.lines().skip(first), words, if sheet.has_margin { body } else { inner(body) }, buf);
    paint(&sheet.foot.all, words, inner(foot), buf);
    if sheet.count() > height {
        let words = match sheet.count() - height - first {
            0 => tr!("↑ {first} more lines: PgUp", first),
            below => tr!("↓ {below} more lines: PgDn", below),
        };
        row(&Line::default(), &span(words, Tone::Dim).into(), inner(more), buf);
    }
}

fn too_small(model: &Model, area: Rect, buf: &mut Buffer) {
    let (columns, rows) = SMALLEST;
    let state = match model.stage {
        _ if model.run.stopping == Stopping::Asked => trs!("Stop the run? y: stop, Esc: continue"),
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

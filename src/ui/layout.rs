//! Where the open page and the panels are.
//!
//! ```text
//!  under 120 columns      a step runs            from 120 columns
//!  phases                 phases                 ╭ steps ╮╭ page ─────╮╭ etcd  ╮
//!  ╭ page ─────────╮      ╭ page ─────────╮      │       ││           │╭ nodes ╮
//!  │               │      ╭ etcd ╮╭ nodes ╮      ╰───────╯╰───────────╯╭ SANs  ╮
//!  ╰───────────────╯      ╭ logs ─────────╮      ╭ logs ───────────────────────╮
//! ```

use ratatui::layout::{
    Constraint::{Fill, Length},
    Layout, Rect,
};

use super::{
    browser::{self, Depth},
    draw::cells,
    frame::{self, BORDERS},
    model::{Field, Model, Page, SMALLEST, Stage},
};

/// From this width, panels are beside the page.
const WIDE: u16 = 120;
/// Longer lines are hard to read.
const WIDEST_PAGE: u16 = 102;
/// Columns for text inside its frame.
pub const LONGEST_LINE: usize = WIDEST_PAGE as usize - 4;
/// Rows that a page keeps, before the logs get any.
const PAGE_ROWS: u16 = 20;
/// Rows of a running step above the live panels.
const RUNNING_ROWS: u16 = 8;
/// A panel with one line.
const LOWEST_PANEL: u16 = BORDERS + 1;

#[derive(Debug, Default)]
pub struct Areas {
    /// One row. A run has either this or the panel with its steps.
    pub phases: Option<Rect>,
    pub page: Rect,
    pub panels: Vec<(Page, Rect)>,
}

/// Columns for the text of a step in the plan browser.
pub fn browser_text_width(columns: u16, depth: Depth) -> usize {
    let columns = columns.max(SMALLEST.0);
    let page = if depth == Depth::List { columns - list_width(columns) } else { columns };
    frame::inner(Rect::new(0, 0, page, LOWEST_PANEL)).width.into()
}

fn list_width(columns: u16) -> u16 {
    (columns / 8 * 3).min(48)
}

fn side_width(columns: u16) -> u16 {
    (columns / 4 + 2).clamp(36, 60)
}

fn steps_width(columns: u16) -> u16 {
    (columns / 4 - 2).min(46)
}

pub fn arrange(model: &Model, mut body: Rect) -> Areas {
    let mut areas = Areas::default();
    let has_steps = has_steps(model, body.width);
    if matches!(model.stage, Stage::Run | Stage::Result) && !has_steps {
        let [phases, rest] = body.layout(&Layout::vertical([Length(1), Fill(1)]));
        areas.phases = Some(phases);
        body = rest;
    }
    areas.page = body;
    if matches!(model.stage, Stage::Start | Stage::Connecting) {
        areas.page = body.centered_horizontally(Length(WIDEST_PAGE));
    } else if browser::is_visible(model) {
        if browser::has_list(model) {
            let [list, page] = body.layout(&Layout::horizontal([Length(list_width(body.width)), Fill(1)]));
            areas.page = page;
            areas.panels.push((Page::Steps, list));
        }
    } else if body.width >= WIDE && model.page != Page::Logs {
        add_panels_around(model, has_steps, &mut areas);
    } else if model.prompt().is_some_and(|prompt| prompt.editor.is_none()) {
        add_panels_above(model, &mut areas);
    } else if model.busy() && is_overview(model) {
        add_panels_below(model, &mut areas);
    }
    areas
}

/// Whether the page of the stage is open, and nothing covers it.
fn is_overview(model: &Model) -> bool {
    model.page == Page::Main && !model.details && !model.is_typing(&Field::Help)
}

/// The list of steps gives its columns to a page with much text.
fn has_steps(model: &Model, columns: u16) -> bool {
    if columns < WIDE || !is_overview(model) || !matches!(model.stage, Stage::Run | Stage::Result) {
        return false;
    }
    has_little_text(model) || columns - side_width(columns) - steps_width(columns) >= SMALLEST.0
}

fn has_little_text(model: &Model) -> bool {
    match &model.run.asking {
        Some(_) => model.quiz().is_none() && model.run.brief.is_short(),
        None => model.busy(),
    }
}

/// Fixed for the whole run, so that nothing jumps when a master joins.
fn etcd_height(model: &Model) -> u16 {
    cells(model.cluster.masters.all().count().max(model.cluster.etcd_hosts.all().count()).clamp(3, 7)) + BORDERS
}

fn add_panels_above(model: &Model, areas: &mut Areas) {
    let rows = (cells(model.members().count().max(3)) + BORDERS).min(areas.page.height / 3);
    let [live, page] = areas.page.layout(&Layout::vertical([Length(rows), Fill(1)]));
    let [etcd, nodes] = live.layout(&Layout::horizontal([Fill(1), Fill(1)]));
    areas.page = page;
    areas.panels = vec![(Page::Etcd, etcd), (Page::Nodes, nodes)];
}

fn add_panels_below(model: &Model, areas: &mut Areas) {
    let running = RUNNING_ROWS.max(areas.page.height * 2 / 5);
    let below = areas.page.height.saturating_sub(running);
    if below < LOWEST_PANEL {
        return;
    }
    let live = if below < etcd_height(model) + LOWEST_PANEL { below } else { etcd_height(model) };
    let [page, live, logs] = areas.page.layout(&Layout::vertical([Length(running), Length(live), Fill(1)]));
    let [etcd, nodes] = live.layout(&Layout::horizontal([Fill(1), Fill(1)]));
    areas.page = page;
    areas.panels = vec![(Page::Etcd, etcd), (Page::Nodes, nodes)];
    if logs.height >= LOWEST_PANEL {
        areas.panels.push((Page::Logs, logs));
    }
}

fn add_panels_around(model: &Model, has_steps: bool, areas: &mut Areas) {
    let mut body = areas.page;
    let needed = if has_steps && has_little_text(model) { PAGE_ROWS - 2 } else { PAGE_ROWS };
    let log_rows = body.height.saturating_sub(needed).min(body.height / 4);
    // The details of a row include its logs.
    if log_rows >= LOWEST_PANEL && model.focus.open.is_none() {
        let [rest, logs] = body.layout(&Layout::vertical([Fill(1), Length(log_rows)]));
        areas.panels.push((Page::Logs, logs));
        body = rest;
    }

    let steps_width = if has_steps { steps_width(body.width) } else { 0 };
    let room = body.width - steps_width - side_width(body.width);
    let page_width = if model.page.is_live() { room } else { room.min(WIDEST_PAGE) };
    let [steps, page, side] = body.layout(&Layout::horizontal([Length(steps_width), Length(page_width), Fill(1)]));
    areas.page = page;
    if has_steps {
        areas.panels.push((Page::Steps, steps));
    }

    let stack = [(Page::Etcd, Length(etcd_height(model))), (Page::Nodes, Fill(2)), (Page::Certs, Fill(3))];
    let (pages, heights): (Vec<_>, Vec<_>) = stack.into_iter().filter(|(page, _)| *page != model.page).unzip();
    areas.panels.extend(pages.into_iter().zip(side.layout_vec(&Layout::vertical(heights))));
}

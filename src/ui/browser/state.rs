//! Where the operator is in the plan browser.

use ratatui::text::Line;

use super::{Audience, Entry, Work, card, entries};
use crate::{
    cluster::Installed,
    ui::{
        draw::Lines,
        layout,
        model::{Field, Model, Page, Stage},
    },
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Depth {
    /// The list, with the summary of the selected step beside it.
    #[default]
    List,
    /// The selected step in full.
    Step,
    /// Its exact script.
    Script,
}

#[derive(Debug, Clone, Default)]
pub struct Browser {
    /// The index of the selected step. With `None`, the cursor follows the run.
    pub cursor: Option<usize>,
    pub depth: Depth,
    /// `None` after a step has changed.
    pub drawn: Option<Drawn>,
}

/// The lines of the selected entry. There can be thousands, so they are not made again for each frame.
#[derive(Debug, Clone)]
pub struct Drawn {
    view: View,
    pub lines: Vec<Line<'static>>,
    /// For the clipboard.
    pub commands: String,
}

/// What the lines depend on, besides the steps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct View {
    page: Page,
    cursor: Option<usize>,
    depth: Depth,
    columns: u16,
}

impl View {
    fn of(model: &Model) -> Self {
        let browser = &model.run.browser;
        Self { page: model.page, cursor: browser.cursor, depth: browser.depth, columns: model.size.0 }
    }
}

/// The browser has its own page, and is also behind `d` in a run.
pub fn is_open(model: &Model) -> bool {
    let has_details = model.stage == Stage::Run && model.details && !model.run.choosing && model.fatal.is_none();
    !model.run.steps.is_empty() && (model.page == Page::Steps || (model.page == Page::Main && has_details))
}

/// Whether it is open, and neither the help nor a login covers it.
pub fn is_visible(model: &Model) -> bool {
    is_open(model) && model.asks.is_empty() && !model.is_typing(&Field::Help)
}

pub fn has_list(model: &Model) -> bool {
    is_visible(model) && model.run.browser.depth == Depth::List
}

pub fn is_drawn(model: &Model) -> bool {
    model.run.browser.drawn.as_ref().is_some_and(|drawn| drawn.view == View::of(model))
}

/// The entries of the list. At a prompt, these are exactly the steps that `y` approves.
pub fn listed(model: &Model) -> Vec<Entry<'_>> {
    let run = &model.run;
    if model.page == Page::Main && run.asking.is_some() {
        entries(&run.steps, run.asked())
    } else {
        entries(&run.steps, 0..run.steps.len())
    }
}

/// The index of the selected entry.
pub fn selected(model: &Model, entries: &[Entry<'_>]) -> usize {
    let run = &model.run;
    let first_open = run.steps.iter().position(|step| !step.is_done()).filter(|_| model.stage == Stage::Plan);
    let step = run.browser.cursor.or(first_open).unwrap_or(run.current);
    entries.iter().position(|entry| entry.indexes.contains(&step)).unwrap_or(0)
}

pub fn draw(model: &Model) -> Option<Drawn> {
    let view = View::of(model);
    let entries = listed(model);
    let entry = entries.get(selected(model, &entries))?;
    let mut lines = Lines::new(layout::browser_text_width(view.columns, view.depth));
    if view.depth == Depth::Script {
        card::add_script(entry, &mut lines);
        let scripts: Vec<_> =
            entry.steps.iter().flat_map(|step| &step.plan).map(|plan| plan.commands.as_str()).collect();
        return Some(Drawn { view, lines: lines.all, commands: scripts.join("\n") });
    }
    let work = Work::of(&entry.steps, Audience::Operator);
    card::add_summary(entry, &work, &mut lines);
    if view.depth == Depth::Step {
        let cluster = model.run.outline.as_ref().map_or(&model.cluster, |outline| &outline.cluster);
        // The written runbook describes only the hand-built practice cluster.
        let with_runbook = model.practice && matches!(cluster.installed(), Installed::Copies);
        card::add_background(cluster, entry, with_runbook, &mut lines);
    }
    Some(Drawn { view, lines: lines.all, commands: work.pasteable() })
}

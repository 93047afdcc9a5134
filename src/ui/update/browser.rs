//! The keys of the plan browser.

use super::dispatch::{show_details, turn};
use crate::ui::{
    browser::{self, Browser, Depth},
    keys::Action,
    model::{Model, Page, Stage, Stopping},
};

/// Keeps the lines of the selected step up to date. A closed browser opens at the current step again.
pub fn refresh(model: &mut Model) {
    if !browser::is_open(model) {
        model.run.browser = Browser::default();
    } else if !browser::is_drawn(model) {
        model.run.browser.drawn = browser::draw(model);
    }
}

/// Returns whether the key belongs to the browser.
pub fn key(model: &mut Model, action: Action) -> bool {
    if !browser::is_visible(model) || model.run.stopping == Stopping::Asked {
        return false;
    }
    match (action, model.run.browser.depth) {
        (Action::Left, _) | (Action::Up, Depth::List) => move_by(model, -1),
        (Action::Right, _) | (Action::Down, Depth::List) => move_by(model, 1),
        (Action::Top, Depth::List) => move_by(model, isize::MIN),
        (Action::Bottom, Depth::List) => move_by(model, isize::MAX),
        (Action::Enter, Depth::List) => show(model, Depth::Step),
        (Action::Script, Depth::List | Depth::Step) => show(model, Depth::Script),
        (Action::Enter | Action::Script, _) => show(model, Depth::List),
        (Action::Back, Depth::Step | Depth::Script) if model.search.0.is_empty() => show(model, Depth::List),
        _ => return false,
    }
    model.said = None;
    true
}

/// Opens the browser at the script of the current step.
pub fn open_script(model: &mut Model) {
    if model.stage == Stage::Plan {
        turn(model, Page::Steps);
    } else {
        show_details(model, true);
    }
    show(model, Depth::Script);
}

fn show(model: &mut Model, depth: Depth) {
    // What the operator reads must not move on with the run.
    move_by(model, 0);
    model.run.browser.depth = depth;
}

fn move_by(model: &mut Model, by: isize) {
    let entries = browser::listed(model);
    let at = browser::selected(model, &entries).saturating_add_signed(by);
    let cursor = entries.get(at).or(entries.last()).map(browser::Entry::first_index);
    select(model, cursor);
}

fn select(model: &mut Model, cursor: Option<usize>) {
    model.run.browser.cursor = cursor;
    model.search.1 = None;
    model.scroll.remove(&model.page);
}

/// Moves the cursor to the next or the previous step that matches the search. Returns whether there is one.
pub fn search(model: &mut Model, forward: bool) -> bool {
    if !browser::has_list(model) || model.search.0.is_empty() {
        return false;
    }
    let entries = browser::listed(model);
    let current = browser::selected(model, &entries);
    let found: Vec<_> = (0..entries.len()).filter(|at| entries[*at].mentions(&model.search.0)).collect();
    let Some(last) = found.len().checked_sub(1) else { return false };
    let number = match model.search.1 {
        None if forward => found.iter().position(|at| *at >= current).unwrap_or(0),
        _ if forward => found.iter().position(|at| *at > current).unwrap_or(0),
        _ => found.iter().rposition(|at| *at < current).unwrap_or(last),
    };
    let cursor = Some(entries[found[number]].first_index());
    select(model, cursor);
    model.search.1 = cursor;
    model.say(&tr!(
        "match {number} of {all}; n next, N previous, Esc ends the search",
        number = number + 1,
        all = found.len()
    ));
    true
}

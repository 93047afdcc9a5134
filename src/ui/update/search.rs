//! Searches the open page, and the logs if the page has no match.

use super::{
    browser,
    dispatch::{show_details, turn},
    rows,
};
use crate::ui::{
    journal::contains,
    keys::Action,
    menu,
    model::{Model, Page, Stage, Target},
    panels, view,
};

/// Goes to the next or the previous match. After the last one comes the first.
pub fn search(model: &mut Model, forward: bool) {
    if model.search.0.is_empty() || browser::search(model, forward) {
        return;
    }
    let found = if model.shows_logs() { Vec::new() } else { matches_on_page(model) };
    if found.is_empty() {
        if model.run.asking.is_some() && !model.details && Action::Details.applies(model) {
            show_details(model, true);
            return search(model, forward);
        }
        return search_logs(model, forward);
    }
    let number = model.search.1.map_or(0, |current| next(&found, &current, forward));
    // The message takes a row from the page, so it comes before the scrolling.
    announce(model, number, found.len());
    if model.stage == Stage::Start {
        model.selected = Some(found[number]);
    } else {
        rows::show_line(model, found[number]);
    }
    model.search.1 = Some(found[number]);
}

/// The indexes of the matching lines, or of the matching items on the first screen.
fn matches_on_page(model: &Model) -> Vec<usize> {
    let words = &model.search.0;
    let texts: Vec<String> = match model.page {
        Page::Nodes if model.has_rows() => return panels::nodes::matches(model, words),
        // The few lines of a running step change all the time.
        Page::Main if model.busy() && !model.details => Vec::new(),
        _ if model.stage == Stage::Start => {
            menu::items(model).iter().map(|item| format!("{} {}", item.label, item.note)).collect()
        }
        _ => view::open(model).lines().map(ToString::to_string).collect(),
    };
    (0..texts.len()).filter(|at| words.iter().all(|word| contains(&texts[*at], word))).collect()
}

/// A search in the logs starts with the newest match.
fn search_logs(model: &mut Model, forward: bool) {
    let found = model.journal.matches(&model.search.0);
    let open_has_logs = model.focus.open.as_ref().map(Target::has_logs);
    if found.is_empty() || !model.pages().contains(&Page::Logs) || open_has_logs == Some(false) {
        return model.say(trs!("not found"));
    }
    if open_has_logs.is_some() {
        let words = std::mem::take(&mut model.search.0);
        rows::open(model);
        model.search.0 = words;
    } else if model.page != Page::Logs {
        turn(model, Page::Logs);
    }
    let current = model.search.1.and(model.journal.cursor());
    let number = current.map_or(found.len() - 1, |current| next(&found, &current, forward));
    model.search.1 = Some(number);
    announce(model, number, found.len());
    let rows = view::open(model).room();
    model.journal.select(found[number], rows);
}

fn next<T: Ord>(found: &[T], current: &T, forward: bool) -> usize {
    if forward {
        found.iter().position(|other| other > current).unwrap_or(0)
    } else {
        found.iter().rposition(|other| other < current).unwrap_or(found.len() - 1)
    }
}

fn announce(model: &mut Model, index: usize, all: usize) {
    model.say(&tr!("match {number} of {all}; n next, N previous, Esc ends the search", number = index + 1, all));
}

//! The numbered lines of a page. A digit or Enter chooses one; none of them changes a real host.

use std::ops::Range;

use ratatui::text::Span;

use super::{
    draw::{Lines, Tone, span},
    keys::{Action, HELP},
    message::Place,
    model::{Field, Model, Page, Stage},
    offers, pages, text,
    training::{self, Move},
};
use crate::{
    lang,
    procedures::{Urgency, offer::Intent},
};

/// How many items can have a digit.
pub(super) const DIGITS: usize = 10;

/// The key of the item at a place. As on the keyboard, 0 follows 9.
pub(super) fn digit(place: usize) -> String {
    ((place + 1) % DIGITS).to_string()
}

/// A menu that another one opens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum List {
    Clusters,
    Walks,
    Drills,
    /// The hosts of the offer at this place in the menu.
    Hosts(usize),
    /// The ways out of the offer at this place, or of one of its hosts.
    Ways {
        offer: usize,
        host: Option<usize>,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Does {
    Open(Place),
    List(List),
    /// With the text that is there at first.
    Type(Field, String),
    Plan(Intent),
    Train(Move),
    Key(Action),
    /// The note says why.
    Nothing,
}

#[derive(Debug, Clone)]
pub struct Item {
    /// Its place in the complete menu, which gives its digit even if other items are left out.
    pub place: usize,
    pub label: String,
    pub note: String,
    /// Of the note. The most urgent item with [`Tone::Active`] is selected at first.
    pub tone: Tone,
    /// At the right end.
    pub aside: String,
    /// Starts a new part of the menu.
    pub heading: Option<&'static str>,
    pub does: Does,
}

impl Item {
    pub fn new(label: impl Into<String>, note: impl Into<String>, does: Does) -> Self {
        let tone = if does == Does::Nothing { Tone::Dim } else { Tone::Plain };
        Self { place: 0, label: label.into(), note: note.into(), tone, aside: String::new(), heading: None, does }
    }

    /// The cursor and the digit before the label, and the tone of both.
    fn lead(&self, model: &Model, is_selected: bool) -> (String, Tone) {
        let has_digit = self.place < DIGITS && !model.is_filtering();
        let digit = if has_digit { digit(self.place) } else { " ".into() };
        match self.does {
            _ if is_selected => (format!("▶ {digit} "), Tone::Active),
            Does::Nothing => (format!("  {digit} "), Tone::Dim),
            _ => (format!("  {digit} "), Tone::Plain),
        }
    }

    pub(super) fn urgency(&self) -> Urgency {
        match &self.does {
            Does::Plan(intent) => intent.goal.profile().urgency,
            _ => Urgency::Usual,
        }
    }
}

/// The menu that the keys move in.
pub fn items(model: &Model) -> Vec<Item> {
    if let Some((Field::Objects, typed)) = &model.field {
        return super::picker::items(model, typed);
    }
    if let Some((Field::Actions, typed)) = &model.field {
        return offers::matching(model, typed);
    }
    let Some((Field::Help, typed)) = &model.field else { return of_page(model) };
    let keys = HELP.into_iter().filter(|(action, ..)| action.applies(model));
    let keys = keys.map(|(action, name, does)| Item::new(name, lang::words(does), Does::Key(action)));
    let own = of_page(model).into_iter().filter(|item| item.does != Does::Nothing && item.place < DIGITS);
    let own = own.map(|item| Item::new(digit(item.place), item.label, item.does));
    let typed = typed.to_lowercase();
    keys.chain(own).filter(|item| format!("{} {}", item.label, item.note).to_lowercase().contains(&typed)).collect()
}

fn of_page(model: &Model) -> Vec<Item> {
    let mut items = match (model.page, model.stage) {
        _ if !model.asks.is_empty() || model.fatal.is_some() || model.focus.open.is_some() => Vec::new(),
        (Page::Task, _) => numbered(super::drill::task::items(model)),
        (Page::Main, Stage::Start) => numbered(pages::start::items(model)),
        (Page::Main, Stage::Cluster) if !model.details => offers::items(model),
        (Page::Main, Stage::Run) => numbered(training::quiz_items(model)),
        (Page::Main, Stage::Result) if !model.checking => offers::items(model),
        _ => Vec::new(),
    };
    if (model.page, model.stage, model.list) == (Page::Main, Stage::Result, None) {
        items.retain(|item| item.tone == Tone::Active);
    }
    items
}

/// Gives the items their digits in order.
pub(super) fn numbered(items: impl IntoIterator<Item = Item>) -> Vec<Item> {
    items.into_iter().enumerate().map(|(place, item)| Item { place, ..item }).collect()
}

/// Whether the page has the actions of the cluster view.
pub fn has_actions(model: &Model) -> bool {
    model.page == Page::Main && model.has_rows() && !model.details
}

/// The item that a digit chooses. An unavailable action is not shown, but its digit still gives the reason.
pub fn at_place(model: &Model, place: usize) -> Option<Item> {
    let items = if has_actions(model) { offers::matching(model, "") } else { items(model) };
    items.into_iter().find(|item| item.place == place)
}

/// The item that `↑` or `↓` selects after the one `at` this index. `None` if there is none in that direction.
pub fn neighbor(model: &Model, items: &[Item], at: usize, is_down: bool) -> Option<usize> {
    let is_grouped = has_actions(model) && !model.is_filtering();
    let starts_row =
        |index: &usize| !is_grouped || items[*index].heading.is_some() || items[*index].tone == Tone::Active;
    if is_down { (at + 1..items.len()).find(starts_row) } else { (0..=at).rev().filter(starts_row).nth(1) }
}

/// The index of the item that has the cursor. In the cluster view, the cursor only starts on an action if that is
/// recommended. Otherwise it is on one of the rows above the menu.
pub fn selected(model: &Model, items: &[Item]) -> Option<usize> {
    let last = items.len().checked_sub(1)?;
    let active = items.iter().enumerate().filter(|(_, item)| item.tone == Tone::Active);
    let recommended = || active.min_by_key(|(_, item)| std::cmp::Reverse(item.urgency())).map(|(at, _)| at);
    let possible = || items.iter().position(|item| item.does != Does::Nothing);
    let chosen = model.selected.map(|at| at.min(last)).or_else(recommended);
    if model.has_rows() && !model.is_filtering() {
        chosen.filter(|_| !model.focus.cursors.contains_key(&model.page))
    } else {
        chosen.or_else(possible).or(Some(0))
    }
}

/// Adds the menu, and returns the lines of the selected item.
pub fn add(model: &Model, lines: &mut Lines) -> Range<usize> {
    let items = items(model);
    let widest = |part: fn(&Item) -> &str| {
        items.iter().filter(|item| !item.note.is_empty()).map(|item| text::width(part(item))).max().unwrap_or(0)
    };
    let column = widest(|item| &item.label).min(if model.is_typing(&Field::Objects) {
        lines.width * 2 / 3
    } else {
        lines.width / 2
    });
    let aside = widest(|item| &item.aside);
    let chosen = selected(model, &items);
    let mut range = 0..0;
    for (at, item) in items.iter().enumerate() {
        let start = lines.all.len();
        if let Some(heading) = item.heading {
            lines.heading(heading);
        }
        let (lead, tone) = item.lead(model, Some(at) == chosen);
        let mut own = Lines::new(lines.width - if item.aside.is_empty() { 0 } else { aside + 1 });
        if item.note.is_empty() {
            own.marked(span(lead, tone), 4, &item.label, tone);
        } else {
            own.marked(span(lead + &text::fit(&item.label, column), tone), column + 6, &item.note, item.tone);
        }
        if let Some(first) = own.all.first_mut()
            && !item.aside.is_empty()
        {
            first.push_span(span(text::pad_left(&item.aside, lines.width.saturating_sub(first.width())), Tone::Dim));
        }
        lines.all.extend(own.all);
        if Some(at) == chosen {
            range = start..lines.all.len();
        }
    }
    range
}

/// Adds a row for each recommended action and for each group. Returns the note of the selected item, unless its row has it.
pub fn add_groups(model: &Model, items: &[Item], lines: &mut Lines) -> Span<'static> {
    let chosen = selected(model, items);
    let column = items.iter().filter_map(|item| item.heading).map(text::width).max().unwrap_or(0);
    for (at, item) in items.iter().enumerate() {
        let (cursor, tone) = if Some(at) == chosen { ('▶', Tone::Active) } else { (' ', Tone::Plain) };
        let key = if item.place < DIGITS { digit(item.place) } else { "·".into() };
        let cell = span(format!("{cursor} {key} {}", item.label), tone);
        if item.tone == Tone::Active {
            let note = text::fit(&format!("  {}", item.note), lines.width.saturating_sub(cell.width()));
            lines.push(vec![cell, span(note, Tone::Active)]);
            continue;
        }
        let width = lines.width;
        match lines.all.last_mut().filter(|row| item.heading.is_none() && row.width() + cell.width() < width) {
            Some(row) => row.extend([Span::raw(" "), cell]),
            None => lines.push(vec![span(text::pad(item.heading.unwrap_or_default(), column), Tone::Dim), cell]),
        }
    }
    let explained = chosen.map(|at| &items[at]).filter(|item| item.tone != Tone::Active && !item.note.is_empty());
    explained.map(|item| span(format!("{}: {}", item.label, item.note), Tone::Strong)).unwrap_or_default()
}

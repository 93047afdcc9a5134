//! The numbered lines of a page. A digit or Enter chooses one; none of them changes a real host.

use std::ops::Range;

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
    Files,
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
        Self { label: label.into(), note: note.into(), tone, aside: String::new(), heading: None, does }
    }

    fn urgency(&self) -> Urgency {
        match &self.does {
            Does::Plan(intent) => intent.goal.profile().urgency,
            _ => Urgency::Usual,
        }
    }
}

/// The menu that the keys move in.
pub fn items(model: &Model) -> Vec<Item> {
    let Some((Field::Help, typed)) = &model.field else { return of_page(model) };
    let keys = HELP.into_iter().filter(|(action, ..)| action.applies(model));
    let keys = keys.map(|(action, name, does)| Item::new(name, lang::words(does), Does::Key(action)));
    let own = of_page(model).into_iter().enumerate().filter(|(_, item)| item.does != Does::Nothing).take(9);
    let own = own.map(|(at, item)| Item::new((at + 1).to_string(), item.label, item.does));
    let typed = typed.to_lowercase();
    keys.chain(own).filter(|item| format!("{} {}", item.label, item.note).to_lowercase().contains(&typed)).collect()
}

fn of_page(model: &Model) -> Vec<Item> {
    match (model.page, model.stage) {
        _ if !model.asks.is_empty() || model.fatal.is_some() => Vec::new(),
        (Page::Task, _) => training::drill_items(model),
        (Page::Main, Stage::Start) => pages::start::items(model),
        (Page::Main, Stage::Cluster) if !model.details => offers::items(model),
        (Page::Main, Stage::Run) => training::quiz_items(model),
        (Page::Main, Stage::Result) if !model.checking => {
            offers::items(model).into_iter().filter(|item| item.tone == Tone::Active).collect()
        }
        _ => Vec::new(),
    }
}

pub fn selected(model: &Model, items: &[Item]) -> usize {
    let active = items.iter().enumerate().filter(|(_, item)| item.tone == Tone::Active);
    let recommended = || active.min_by_key(|(_, item)| std::cmp::Reverse(item.urgency())).map(|(at, _)| at);
    let possible = || items.iter().position(|item| item.does != Does::Nothing);
    model.selected.or_else(recommended).or_else(possible).unwrap_or(0).min(items.len().saturating_sub(1))
}

/// Adds the menu, and returns the lines of the selected item.
pub fn add(model: &Model, lines: &mut Lines) -> Range<usize> {
    let items = items(model);
    let widest = |part: fn(&Item) -> &str| {
        items.iter().filter(|item| !item.note.is_empty()).map(|item| text::width(part(item))).max().unwrap_or(0)
    };
    let column = widest(|item| &item.label).min(lines.width / 2);
    let aside = widest(|item| &item.aside);
    let chosen = selected(model, &items);
    let mut range = 0..0;
    for (at, item) in items.iter().enumerate() {
        let start = lines.all.len();
        if let Some(heading) = item.heading {
            lines.heading(heading);
        }
        let number = if at < 9 && !model.is_typing(&Field::Help) { (at + 1).to_string() } else { " ".into() };
        let lead = format!("{} {number} ", if at == chosen { '▶' } else { ' ' });
        let tone = match item.does {
            _ if at == chosen => Tone::Active,
            Does::Nothing => Tone::Dim,
            _ => Tone::Plain,
        };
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
        if at == chosen {
            range = start..lines.all.len();
        }
    }
    range
}

//! The list from which the operator picks what to recover. Typing filters it.

use std::sync::Arc;

use super::{
    draw::{Tone, span},
    journal::contains,
    menu::{self, Does, Item},
    model::Model,
    pages::Sheet,
};
use crate::{procedures::offer::Pick, remote::clean};

/// The most rows in the list.
const SHOWN: usize = 300;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Picks {
    /// What the list was compared with, or why it is incomplete.
    pub remark: String,
    pub all: Arc<[Pick]>,
}

fn matching<'m>(model: &'m Model, typed: &str) -> impl Iterator<Item = &'m Pick> + use<'m> {
    let words: Vec<_> = typed.split_whitespace().map(str::to_lowercase).collect();
    let all = model.picks.iter().flat_map(|picks| picks.all.iter());
    all.filter(move |pick| words.iter().all(|word| contains(&pick.label, word) || contains(&pick.note, word)))
}

pub fn items(model: &Model, typed: &str) -> Vec<Item> {
    let item = |pick: &Pick| Item::new(&pick.label, &pick.note, pick.intent.clone().map_or(Does::Nothing, Does::Plan));
    matching(model, typed).take(SHOWN).map(item).collect()
}

pub fn fill(model: &Model, typed: &str, sheet: &mut Sheet<'_>) {
    sheet.entitle(trs!("Choose what to recover. The plan follows."), Tone::Strong);
    let Some(picks) = &model.picks else {
        return sheet.body.prose(trs!("Saving etcd's history, and comparing it with the newest backup…"), Tone::Plain);
    };
    sheet.head.prose(&clean::line(&picks.remark), Tone::Dim);
    let count = matching(model, typed).count();
    sheet.summary = span(tr!("{shown} of {all}", shown = count.min(SHOWN), all = picks.all.len()), Tone::Dim);
    if count == 0 {
        sheet.body.prose(trs!("No deleted or changed object was found."), Tone::Plain);
    }
    sheet.selected = menu::add(model, &mut sheet.body);
}

//! The keys that filter the logs and move sideways in them.

use crate::{
    inspect::outage::Level,
    ui::{
        journal::{Entry, Filter, Journal},
        keys::FilterKey,
    },
};

/// How many characters an arrow key moves the messages sideways.
const SHIFT: usize = 24;

pub fn filter(journal: &mut Journal, key: FilterKey) {
    let mut filter = journal.filter().clone();
    match key {
        FilterKey::NextHost => advance(&mut filter.host, journal.hosts()),
        FilterKey::PreviousHost => advance(&mut filter.host, journal.hosts().into_iter().rev()),
        FilterKey::NextComponent => advance(&mut filter.component, journal.components()),
        FilterKey::PreviousComponent => advance(&mut filter.component, journal.components().into_iter().rev()),
        FilterKey::Level => {
            filter.level = match filter.level {
                Level::Info => Level::Warning,
                Level::Warning => Level::Error,
                Level::Error | Level::Fatal => Level::Info,
            };
        }
        FilterKey::Mute => filter.muted.extend(journal.selected().map(Entry::pattern)),
        FilterKey::Clear => filter = Filter::default(),
    }
    journal.set_filter(filter);
}

/// Chooses the next value. `None`, which stands for all of them, comes after the last one.
fn advance<T: PartialEq>(current: &mut Option<T>, values: impl IntoIterator<Item = T>) {
    let mut values = values.into_iter();
    *current = match current.take() {
        None => values.next(),
        Some(old) => values.skip_while(|value| *value != old).nth(1),
    };
}

pub fn shift_left(journal: &mut Journal) {
    journal.shift = journal.shift.saturating_sub(SHIFT);
}

/// Stops at the end of the longest message in a view with this many rows.
pub fn shift_right(journal: &mut Journal, rows: usize) {
    let shift = journal.shift + SHIFT;
    if journal.window(rows).iter().any(|(_, entry)| entry.message().chars().count() > shift) {
        journal.shift = shift;
    }
}

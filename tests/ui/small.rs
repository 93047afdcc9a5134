//! An operator at the smallest supported terminal.

use banister::{
    inspect::Checked,
    procedures::history::Summary,
    ui::{Msg, SMALLEST, Theme},
};

use crate::support::{
    fixtures::{Seat, seat},
    look::{draw, text},
};

pub fn small(name: &str) -> Seat {
    seat(name, SMALLEST, Theme::default())
}

/// The cluster view of a simulated cluster, whose certificates are valid by the real clock.
pub fn small_with(checked: Checked) -> Seat {
    let mut seat = small("connecting");
    let elapsed = jiff::Timestamp::now().as_second() - crate::support::fixtures::START;
    seat.wait(elapsed.unsigned_abs() * 1000).send(Msg::Checked(checked.cluster, checked.observed, Summary::default()));
    seat
}

impl Seat {
    pub fn small_page(&self) -> String {
        text(&draw(&self.model, SMALLEST))
    }

    /// Asserts that one row has all these parts.
    #[track_caller]
    pub fn has_row(&mut self, parts: &[&str]) -> &mut Self {
        let page = self.small_page();
        assert!(page.lines().any(|row| parts.iter().all(|part| row.contains(part))), "{parts:?} is missing:\n{page}");
        self
    }

    #[track_caller]
    pub fn omits(&mut self, words: &str) -> &mut Self {
        assert!(!self.small_page().contains(words), "{words:?} is shown:\n{}", self.small_page());
        self
    }
}

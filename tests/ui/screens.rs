//! Terminals that are small or simple.

use banister::ui::{
    Effect, Msg, SMALLEST, Theme,
    theme::{Colors, Signs},
};
use ratatui::style::Color;

use crate::support::{
    fixtures::{SCENES, Seat, scene, seat},
    look::{draw, text},
    questions::USUAL,
};

pub fn at(name: &str) -> Seat {
    seat(name, USUAL, Theme::default())
}

impl Seat {
    #[track_caller]
    pub fn shows(&mut self, words: &str) -> &mut Self {
        assert!(self.page().contains(words), "{words:?} is missing:\n{}", self.page());
        self
    }

    pub fn page(&self) -> String {
        text(&draw(&self.model, USUAL))
    }

    /// Effects since the last call, without bells and titles.
    pub fn did(&mut self) -> Vec<Effect> {
        self.effects.drain(..).filter(|effect| !matches!(effect, Effect::Bell | Effect::Title(_))).collect()
    }
}

#[test]
fn without_color_and_unicode_there_is_neither() {
    let none = Theme { colors: Colors::None, signs: Signs::Ascii, ..Theme::default() };
    for name in SCENES {
        let buffer = draw(&scene(name, SMALLEST, none), SMALLEST);
        assert!(text(&buffer).is_ascii() && buffer.content.iter().all(|cell| cell.fg == Color::Reset), "{name}");
    }
}

#[test]
fn no_size_and_no_key_makes_a_page_panic() {
    for name in SCENES {
        for size in [(1, 1), (79, 24), (80, 19), (80, 20), (81, 25), (119, 24), (120, 24), (159, 30), (160, 24)] {
            let mut seat = at(name);
            for keys in ["", "Gj", "\t/e\rnN", "→c?", "\r9k", "dx→p "] {
                draw(&seat.send(Msg::Resize(size.0, size.1)).types(keys).model, size);
            }
        }
    }
}

#[test]
fn a_terminal_that_is_too_small_approves_nothing_and_says_so() {
    let mut seat = at("question-restart");
    assert_eq!(seat.send(Msg::Resize(79, 24)).wait(1000).types("y").did(), []);
    let page = text(&draw(&seat.model, (79, 24)));
    assert!(page.contains("79x24, needs 80x20") && page.contains("a step needs approval"), "{page}");
}

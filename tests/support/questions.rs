//! The questions of a simulated run, on the screen.

use std::sync::Arc;

use banister::{
    engine::{
        Event,
        confirm::ConfirmRequest,
        event::StepState,
        questions::{Style, sketch},
    },
    lang::words,
    procedures::Prepared,
    ui::{Msg, Outline, SMALLEST, Theme},
};

use super::{
    fixtures::{outline, seat},
    look::{draw, text},
};

/// Each question fits the smallest terminal, with its impact, its undo and its warnings. Returns their pages.
pub fn assert_all_fit(prepared: &Prepared, questions: &[ConfirmRequest]) -> Vec<String> {
    let cluster = Arc::clone(&prepared.cx.cluster);
    let outline = Outline { cluster, steps: sketch(&prepared.steps, Style::Groups), ..outline(false) };
    let mut seat = seat("plan", SMALLEST, Theme::default());
    seat.send(Msg::Outline(Box::new(outline))).types("\r");
    let show = |request: &ConfirmRequest| {
        let page = text(&draw(&seat.asks(request.clone()).model, SMALLEST));
        let has_row = |label| page.contains(&format!("│ {} ", words(label)));
        assert!(has_row("unavailable") && has_row("undo") && !page.contains("PgDn"), "{page}");
        assert!(request.with.is_empty() || !page.contains("│ …"), "a step is left out:\n{page}");
        let letters = |text: &str| text.replace(['│', ' ', '\n'], "");
        for plan in request.with.iter().map(|later| &later.plan).chain([&request.plan]) {
            let is_shown = |warning: &String| letters(&page).contains(&letters(warning));
            let is_announced = page.contains(words("! Press d, and read all warnings before you approve."));
            assert!(is_announced || plan.notes[..plan.warnings].iter().all(is_shown), "{page}");
        }
        seat.event(Event::State(request.step.clone(), StepState::Done(request.plan.expected)));
        page
    };
    questions.iter().map(show).collect()
}

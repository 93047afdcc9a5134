//! The questions of a simulated run, on the screen.

use std::sync::Arc;

use banister::{
    engine::{Event, Pace, confirm::ConfirmRequest, event::StepState, questions::sketch},
    lang::words,
    procedures::Prepared,
    ui::{Msg, Outline, SMALLEST, Theme},
};

use super::{
    fixtures::{outline, seat},
    look::{draw, text},
};

/// The size of a terminal that nobody has resized.
pub const USUAL: (u16, u16) = (80, 24);

/// Each prompt has its impact, its undo and all of its warnings, even on the smallest terminal, where it may scroll.
/// Returns their pages at 80×24.
pub fn assert_all_fit(prepared: &Prepared, questions: &[ConfirmRequest]) -> Vec<String> {
    let cluster = Arc::clone(&prepared.cx.cluster);
    let outline = Outline { cluster, steps: sketch(&prepared.steps), ..outline(false) };
    let mut seat = seat("plan", SMALLEST, Theme::default());
    seat.send(Msg::Outline(Box::new(outline)));
    let pace = questions.first().map_or(Pace::Phase, |request| request.pace);
    seat.types(match pace {
        Pace::Phase => "\r",
        Pace::Step => "p\r",
        Pace::Quick => "pp\r",
    });
    let show = |request: &ConfirmRequest| {
        let page = text(&draw(&seat.asks(request.clone()).model, USUAL));
        let letters = |text: &str| text.replace(['│', ' ', '\n'], "");
        let plans = request.with.iter().map(|later| &later.plan).chain([&request.plan]);
        let mut missing: Vec<_> =
            plans.flat_map(|plan| &plan.notes[..plan.warnings]).map(|text| letters(text)).collect();
        missing.extend(["unavailable", "undo"].map(|label| letters(words(label))));
        loop {
            let small = text(&draw(&seat.model, SMALLEST));
            missing.retain(|wanted| !letters(&small).contains(wanted));
            if missing.is_empty() {
                break;
            }
            assert!(small.contains("PgDn"), "{missing:?} cannot be read:\n{small}");
            seat.types("j");
        }
        seat.event(Event::State(request.step.clone(), StepState::Done(request.plan.expected)));
        page
    };
    questions.iter().map(show).collect()
}

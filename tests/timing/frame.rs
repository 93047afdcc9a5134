//! How long a whole frame takes, from the model to the bytes for the terminal. Goal: under 1 ms at 200×60.

use std::io::Sink;

use banister::{
    ui::{Model, Msg, Theme, view},
    watch::LogMsg,
};
use ratatui::{Terminal, TerminalOptions, Viewport, backend::CrosstermBackend, layout::Rect};

use super::samples::{measure, timed};
use crate::support::{fixtures, live};

const SIZE: (u16, u16) = (200, 60);

/// Lines the journals panel keeps at most.
const LINES: usize = 100_000;

fn terminal() -> Terminal<CrosstermBackend<Sink>> {
    let viewport = Viewport::Fixed(Rect::new(0, 0, SIZE.0, SIZE.1));
    match Terminal::with_options(CrosstermBackend::new(std::io::sink()), TerminalOptions { viewport }) {
        Ok(terminal) => terminal,
        Err(e) => panic!("no terminal to draw into: {e}"),
    }
}

/// A scene, with as many lines in the journals as are kept.
fn model(scene: &str) -> Model {
    let mut model = fixtures::scene(scene, SIZE, Theme::default());
    // Repeats would be folded.
    let all = live::lines().into_iter().cycle().enumerate().map(|(batch, mut msg)| {
        if let LogMsg::Lines(_, lines) = &mut msg {
            for (number, line) in lines.iter_mut().enumerate() {
                line.text = format!("{}, line {number} of {batch}", line.text).into();
            }
        }
        msg
    });
    let per_batch = 20;
    fixtures::feed(&mut model, all.take(LINES / per_batch).map(Msg::Journal));
    model
}

pub fn frames() {
    for scene in ["cluster", "plan", "running", "question-group", "steps", "logs", "masters", "certificates"] {
        let model = model(scene);
        let mut terminal = terminal();
        // Forgets the last frame, so every cell is sent: the most expensive frame. `clear` would need a real terminal.
        let mut draw = || {
            terminal.swap_buffers();
            terminal.draw(|frame| view(&model, frame)).unwrap();
        };
        measure(&format!("frame 200x60, {scene}"), 2000, || timed(&mut draw));
    }
}

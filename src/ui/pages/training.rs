//! A quiz before a step. Each answer shows the commands for a real host.

use super::Sheet;
use crate::ui::{
    browser::add_work,
    draw::{Tone, span},
    menu,
    model::Model,
    steps::StepRow,
    training::{Quiz, Walk},
};

/// Rows that a long quiz needs.
const QUIZ_ROWS: usize = 12;

pub fn fill_quiz<'m>(model: &Model, quiz: &Quiz, step: &'m StepRow, sheet: &mut Sheet<'m>) {
    let points = model.training.walk.as_ref().map_or(0, Walk::points);
    sheet.entitle(&tr!("Quiz: {title}", title = step.info.title), Tone::Active);
    sheet.summary = span(tr!("{points} points", points), Tone::Plain);
    if sheet.room() > QUIZ_ROWS {
        sheet.head.blank();
    }
    let posed = &quiz.posed;
    let lines = &mut sheet.body;
    lines.prose(&posed.ask, Tone::Strong);
    lines.blank();
    let Some(chosen) = quiz.chosen else {
        sheet.selected = menu::add(model, lines);
        return;
    };
    if chosen != posed.right {
        lines.prose(&tr!("✗ Wrong: {answer}", answer = posed.choices[chosen]), Tone::Bad);
    }
    lines.prose(&tr!("✓ Correct: {answer}", answer = posed.choices[posed.right]), Tone::Good);
    lines.prose(&posed.why, Tone::Plain);
    let work = &model.run.brief.first_work;
    if !work.is_empty() {
        lines.heading(trs!("On a real host, type:"));
        add_work(work, usize::MAX, lines);
        sheet.commands.push(work.pasteable().into());
    }
}

//! A quiz before a step, and the task of a drill. Each answer shows the commands for a real host.

use super::Sheet;
use crate::ui::{
    browser::add_work,
    draw::{Tone, span},
    menu,
    model::Model,
    steps::StepRow,
    text,
    training::{HINT, Quiz, WRONG, Walk},
};

/// Rows that a long quiz needs.
const QUIZ_ROWS: usize = 12;
/// Rows that the story of a drill keeps. If the choices do not fit below them, they scroll.
const STORY_ROWS: usize = 4;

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

pub fn fill_drill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let Some(task) = &model.training.drill else { return };
    let drill = &task.drill;
    let lines = &mut sheet.body;
    if let Some((words, tone)) = &task.verdict {
        lines.prose(words, *tone);
        if !task.commands.is_empty() {
            lines.line(trs!("On a real host, type:"), Tone::Dim);
            lines.code("  ", &task.commands, Tone::Plain);
            sheet.commands.extend(task.commands.lines().filter_map(|line| Some(line.split_once("$ ")?.1.into())));
        }
        lines.blank();
    }
    if let Some(ended) = task.ended {
        lines.prose(
            &tr!(
                "Time {time}; hints {hints}; wrong answers {wrong}.",
                time = text::duration(ended),
                hints = task.hints,
                wrong = task.wrong.len()
            ),
            Tone::Plain,
        );
        for (heading, content) in [
            (trs!("The fault"), drill.causes.first()),
            (trs!("What happened"), Some(&drill.debrief.happened)),
            (trs!("The fix"), drill.repairs.iter().find(|repair| repair.right).map(|repair| &repair.text)),
            (trs!("How to prevent it"), Some(&drill.debrief.prevents)),
        ] {
            lines.heading(heading);
            lines.prose(content.map_or("", |words| words.get()), Tone::Plain);
        }
        return;
    }
    for (at, hint) in drill.hints.iter().take(task.hints).enumerate().rev() {
        lines.labelled(&tr!("hint {n}", n = at + 1), 8, hint.get(), Tone::Active);
    }
    lines.prose(drill.story.get(), Tone::Plain);
    let question = if task.named { trs!("How do you fix it?") } else { trs!("What is wrong?") };
    sheet.label = span(question, Tone::Strong);
    sheet.summary = span(tr!("wrong answer -{wrong}, hint -{hint}", wrong = WRONG, hint = HINT), Tone::Dim);
    let rows = sheet.room().saturating_sub(STORY_ROWS + 1);
    let selected = menu::add(model, &mut sheet.foot);
    sheet.foot.keep_around(selected.start, rows);
}

//! The Task page: the story with its choices, and the debrief at the end.

use std::time::Duration;

use super::task::{HINT, Level, Task, WRONG};
use crate::{
    practice::shell::Exchange,
    ui::{
        Model,
        draw::{Lines, Tone, span},
        menu,
        pages::Sheet,
        text,
        training::Move,
    },
};

/// The rows that the story keeps. If the choices do not fit below them, they scroll.
const STORY_ROWS: usize = 4;
/// The rows for the output of an answer's command. The Shell page has all of it.
const OUTPUT_ROWS: usize = 6;

pub fn fill<'m>(model: &'m Model, sheet: &mut Sheet<'m>) {
    let Some(task) = &model.training.drill else { return };
    let lines = &mut sheet.body;
    if let Some(ended) = task.ended {
        let script = task.drill.solution().into_iter().flat_map(|fix| fix.script.lines());
        sheet.commands.extend(script.filter_map(|line| Some(line.split_once("$ ")?.1.into())));
        return add_debrief(task, ended, lines);
    }
    if let Some((choice, exchanges)) = &task.answer {
        add_answer(task, *choice, lines);
        for exchange in exchanges {
            add_exchange(exchange, lines);
        }
        lines.blank();
    }
    for (at, hint) in task.drill.staged_hints().iter().take(task.hints).enumerate().rev() {
        lines.labelled(&tr!("hint {n}", n = at + 1), 8, hint, Tone::Active);
    }
    lines.prose(task.drill.story.get(), Tone::Plain);
    lines.prose(instruction(task), Tone::Strong);
    let question = match task.level {
        Level::Shell => "",
        _ if task.named => trs!("How do you fix it?"),
        _ if task.drill.needs_a_run() => trs!("Why does the run stop?"),
        Level::Choices => trs!("What is wrong?"),
    };
    sheet.label = span(question, Tone::Strong);
    sheet.summary = span(tr!("mistake -{wrong}, hint -{hint}", wrong = WRONG, hint = HINT), Tone::Dim);
    let rows = sheet.room().saturating_sub(STORY_ROWS + 1);
    let selected = menu::add(model, &mut sheet.foot);
    sheet.foot.keep_around(selected.start, rows);
}

pub fn instruction(task: &Task) -> &'static str {
    if task.drill.needs_a_run() {
        trs!("Add the masters on the Cluster page until a step stops. Then find the cause and fix it.")
    } else {
        trs!("Find the cause with the shell and the other pages, and fix it.")
    }
}

fn add_answer(task: &Task, choice: Move, lines: &mut Lines) {
    let (answer, mistake) = match choice {
        Move::Cause(at) => (task.drill.causes[at].text.get(), None),
        Move::Repair(at) => (task.drill.repairs[at].text.get(), task.drill.repairs[at].mistake.as_ref()),
        _ => return,
    };
    if task.wrong.contains(&choice) {
        lines.prose(&tr!("✗ Wrong: {answer}", answer), Tone::Bad);
    } else {
        lines.prose(&tr!("✓ Correct: {answer}", answer), Tone::Good);
    }
    if let Some(mistake) = mistake {
        lines.prose(mistake.get(), Tone::Plain);
        lines.prose(trs!("Do not do this on a real cluster. This is what happened here:"), Tone::Dim);
    } else if matches!(choice, Move::Repair(_)) {
        lines.prose(trs!("The drill ends as soon as the whole cluster works again."), Tone::Dim);
    }
}

fn add_exchange(exchange: &Exchange, lines: &mut Lines) {
    lines.code("  ", &format!("{}{}", exchange.prompt, exchange.command), Tone::Plain);
    for harm in &exchange.harms {
        lines.marked(span("  ✗", Tone::Bad), 4, harm.describe(), Tone::Bad);
    }
    let end = lines.all.len() + OUTPUT_ROWS;
    for line in exchange.output.lines().take(OUTPUT_ROWS + 1) {
        lines.code("  ", line, Tone::Dim);
    }
    lines.shorten(end);
}

fn add_debrief(task: &Task, ended: Duration, lines: &mut Lines) {
    let drill = &task.drill;
    if task.has_given_up() {
        lines.prose(trs!("! You gave up: no points."), Tone::Warn);
    } else {
        lines.prose(&tr!("✓ Fixed: {points} points.", points = task.points()), Tone::Good);
    }
    let cost = tr!(
        "Time: {time}. Hints: {hints}. Wrong answers: {wrong}. Outages that you caused: {outages}.",
        time = text::duration(ended),
        hints = task.hints,
        wrong = task.wrong.len() - usize::from(task.has_given_up()),
        outages = task.log.iter().filter(|one| one.harms.iter().any(|harm| harm.is_outage())).count()
    );
    lines.prose(&cost, Tone::Plain);
    lines.heading(trs!("What happened"));
    lines.prose(drill.causes.first().map_or("", |cause| cause.text.get()), Tone::Strong);
    lines.prose(drill.debrief.happened.get(), Tone::Plain);
    if !task.log.is_empty() {
        lines.heading(trs!("What you did"));
    }
    for exchange in &task.log {
        add_exchange(exchange, lines);
    }
    if let Some(fix) = drill.solution() {
        lines.heading(trs!("One way to fix it"));
        lines.prose(fix.text.get(), Tone::Plain);
        lines.code("  ", fix.script.trim(), Tone::Plain);
    }
    lines.heading(trs!("What banister repair would have done"));
    lines.prose(&task.advice, Tone::Plain);
    lines.heading(trs!("How to prevent it"));
    lines.prose(drill.debrief.prevents.get(), Tone::Plain);
}

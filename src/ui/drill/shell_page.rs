//! Draws the Shell page. Long lines break at the edge, as in a terminal.

use unicode_width::UnicodeWidthChar;

use super::prompt::{Editor, Prompt};
use crate::{
    remote::clean,
    ui::{
        Model,
        draw::{Lines, Tone, span},
        pages::Sheet,
    },
};

pub fn fill(model: &Model, sheet: &mut Sheet<'_>) {
    let Some(prompt) = model.training.drill.as_ref().map(|task| &task.prompt) else { return };
    if let Some(editor) = &prompt.editor {
        return fill_editor(editor, sheet);
    }
    for (line, tone) in &prompt.scrollback {
        match tone {
            Tone::Plain | Tone::Strong => drop(add_line(line, *tone, None, &mut sheet.body)),
            _ => sheet.body.prose(line, *tone),
        }
    }
    let input = format!("{}{} ", prompt.lead, prompt.input.lines().concat());
    add_line(&input, Tone::Strong, Some(prompt.lead.chars().count() + prompt.input.cursor().1), &mut sheet.body);
    sheet.selected = 0..sheet.count();
}

fn fill_editor(Editor { document, area, command }: &Editor, sheet: &mut Sheet<'_>) {
    sheet.entitle(&clean::line(&format!("{}:{}", document.host, document.path.display())), Tone::Active);
    let command = command.clone().filter(|typed| !typed.is_empty());
    sheet.label = span(command.unwrap_or_else(|| tr!("This editor has no modes: just type.")), Tone::Dim);
    let cursor = area.cursor();
    for (at, line) in area.lines().iter().enumerate() {
        let line = clean::line(&line.replace('\t', " ")) + " ";
        if let Some(row) = add_line(&line, Tone::Plain, (at == cursor.0).then_some(cursor.1), &mut sheet.body) {
            sheet.selected = row..row + 1 + sheet.room() / 2;
        }
    }
}

/// Adds a line with the cursor on one of its characters. Returns the row of the cursor.
fn add_line(text: &str, tone: Tone, cursor: Option<usize>, lines: &mut Lines) -> Option<usize> {
    let mut cursor_row = None;
    let mut spans = Vec::new();
    let mut pending = String::new();
    let mut used = 0;
    for (at, c) in text.chars().enumerate() {
        let width = c.width().unwrap_or(0);
        if used + width > lines.width {
            spans.push(span(std::mem::take(&mut pending), tone));
            lines.push(std::mem::take(&mut spans));
            used = 0;
        }
        used += width;
        if Some(at) == cursor {
            spans.extend([span(std::mem::take(&mut pending), tone), span(c, Tone::Selected)]);
            cursor_row = Some(lines.all.len());
        } else {
            pending.push(c);
        }
    }
    spans.push(span(pending, tone));
    lines.push(spans);
    cursor_row
}

pub fn keys(prompt: &Prompt) -> Vec<(&'static str, &'static str)> {
    if prompt.editor.is_some() {
        return vec![
            ("Ctrl-S", trs!("save and close")),
            ("Ctrl-C", trs!("discard")),
            ("Ctrl-K", trs!("delete the rest of the line")),
        ];
    }
    let tab = if prompt.input.is_empty() { trs!("next page") } else { trs!("complete the word") };
    vec![("Tab", tab), ("↑↓", trs!("history")), ("PgUp", trs!("scroll")), ("Esc", trs!("back"))]
}

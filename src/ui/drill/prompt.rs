//! The keys and the state of the Shell page: its input line, history, scrollback and editor.

use std::collections::VecDeque;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui_textarea::{CursorMove, TextArea};

use super::{task::Task, task_page};
use crate::{
    practice::shell::{Completion, Document, Exchange},
    remote::clean,
    ui::{DrillWish, Effect, Model, draw::Tone, keys, model::Page},
};

/// The limits of the scrollback, in lines and in characters per line.
const SCROLLBACK: usize = 1000;
const LONGEST: usize = 2000;
/// The lines by which `PgUp` and `PgDn` move in the editor.
const PAGE: usize = 10;

#[derive(Debug, Clone)]
pub struct Editor {
    pub document: Document,
    pub area: TextArea<'static>,
    /// What was typed since Esc, so that the habit of `:wq` works and does not end up in the file.
    pub command: Option<String>,
}

#[derive(Debug, Clone, Default)]
pub struct Prompt {
    /// The text before the input, such as `root@master01:~# `.
    pub lead: String,
    pub input: TextArea<'static>,
    pub scrollback: VecDeque<(String, Tone)>,
    pub editor: Option<Editor>,
    history: Vec<String>,
    /// The index of the command that ↑ has recalled.
    recalled: usize,
}

impl Prompt {
    pub fn new(lead: String) -> Self {
        let mut prompt = Self { lead, ..Self::default() };
        prompt.print(trs!("These hosts are simulated. Type `help` for the commands, or `hint`."), Tone::Dim);
        prompt
    }

    pub fn print(&mut self, text: &str, tone: Tone) {
        self.scrollback.extend(text.lines().map(|line| (line.chars().take(LONGEST).collect(), tone)));
        self.scrollback.drain(..self.scrollback.len().saturating_sub(SCROLLBACK));
    }

    pub fn show(&mut self, exchange: &Exchange) {
        self.print(&format!("{}{}", exchange.prompt, exchange.command), Tone::Strong);
        self.print(&exchange.output, Tone::Plain);
        for harm in &exchange.harms {
            self.print(&format!("✗ {}", harm.describe()), Tone::Bad);
        }
    }

    /// Continues after a command, in the editor if it has opened a file.
    pub fn resume(&mut self, lead: String, document: Option<Document>) {
        self.lead = lead;
        self.editor = document.map(|document| Editor {
            area: TextArea::from(document.text.split('\n')),
            document,
            command: None,
        });
    }

    pub fn complete(&mut self, completion: &Completion) {
        self.input.insert_str(&completion.addition);
        self.print(&completion.choices.join("  "), Tone::Dim);
    }

    fn take_line(&mut self) -> String {
        self.recalled = self.history.len();
        std::mem::take(&mut self.input).lines().concat()
    }

    fn recall(&mut self, by: isize) {
        self.recalled = self.recalled.saturating_add_signed(by).min(self.history.len());
        self.input = TextArea::from(self.history.get(self.recalled));
        self.input.move_cursor(CursorMove::End);
    }
}

impl Model {
    /// The shell, if it is open and nothing else asks for input.
    pub(in crate::ui) fn prompt(&self) -> Option<&Prompt> {
        let is_open =
            self.page == Page::Shell && self.question().is_none() && self.field.is_none() && !self.too_small();
        Some(&self.training.drill.as_ref().filter(|_| is_open)?.prompt)
    }
}

/// Returns whether the shell has used the key.
pub fn key(model: &mut Model, key: &KeyEvent) -> bool {
    let is_open = model.prompt().is_some();
    let Some(task) = model.training.drill.as_mut().filter(|_| is_open) else { return false };
    let wish = match key.code {
        _ if task.prompt.editor.is_some() => edit(&mut task.prompt, key),
        KeyCode::Esc | KeyCode::BackTab | KeyCode::PageUp | KeyCode::PageDown => return false,
        KeyCode::Tab if task.prompt.input.is_empty() => return false,
        _ => type_key(task, key),
    };
    model.effects.extend(wish.map(Effect::Drill));
    model.scroll.remove(&Page::Shell);
    true
}

/// Inserts pasted text. Several commands are joined, and nothing runs before Enter.
pub fn paste(model: &mut Model, text: &str) {
    let Some(Task { prompt, .. }) = &mut model.training.drill else { return };
    let text = clean::text(text);
    match &mut prompt.editor {
        Some(editor) => editor.area.insert_str(text),
        None => prompt.input.insert_str(text.trim_matches('\n').replace("\\\n", " ").replace('\n', "; ")),
    };
}

fn control(key: &KeyEvent) -> Option<char> {
    key.code.as_char().filter(|_| key.modifiers.contains(KeyModifiers::CONTROL))
}

fn type_key(task: &mut Task, key: &KeyEvent) -> Option<DrillWish> {
    let prompt = &mut task.prompt;
    match (key.code, control(key)) {
        (KeyCode::Enter, _) | (_, Some('j' | 'm')) => return submit(task),
        (KeyCode::Tab, _) => {
            return Some(DrillWish::Complete(
                prompt.input.lines().concat().chars().take(prompt.input.cursor().1).collect(),
            ));
        }
        (KeyCode::Up, _) | (_, Some('p')) => prompt.recall(-1),
        (KeyCode::Down, _) | (_, Some('n')) => prompt.recall(1),
        (_, Some('d')) if prompt.input.is_empty() => return Some(DrillWish::Run("exit".into())),
        (_, Some('l')) => prompt.scrollback.clear(),
        (_, Some('u')) => drop(prompt.input.delete_line_by_head()),
        (_, Some('c')) => {
            let line = prompt.take_line();
            prompt.print(&format!("{}{line}^C", prompt.lead), Tone::Strong);
        }
        _ => match keys::typed(key) {
            Some(c) => prompt.input.insert_char(keys::half_width(c)),
            None => drop(prompt.input.input(*key)),
        },
    }
    None
}

/// Handles the commands that are about the drill or this page, and passes on all others.
fn submit(task: &mut Task) -> Option<DrillWish> {
    let line = task.prompt.input.lines().concat().trim().to_owned();
    task.prompt.history.extend((!line.is_empty()).then(|| line.clone()));
    task.prompt.take_line();
    let mut wish = None;
    let answer = match line.as_str() {
        "" => String::new(),
        "clear" => {
            task.prompt.scrollback.clear();
            return None;
        }
        "task" => format!("{}\n{}", task.drill.story.get(), task_page::instruction(task)),
        "hint" => {
            let hint = task.next_hint();
            wish = hint.clone().map(DrillWish::Hinted);
            hint.unwrap_or_else(|| tr!("There are no more hints. The Cluster page now shows the findings."))
        }
        _ => return Some(DrillWish::Run(line)),
    };
    task.prompt.print(&format!("{}{line}", task.prompt.lead), Tone::Strong);
    task.prompt.print(&answer, Tone::Active);
    wish
}

fn edit(prompt: &mut Prompt, key: &KeyEvent) -> Option<DrillWish> {
    let Editor { area, command, .. } = prompt.editor.as_mut()?;
    let shortcut = match (command.take().as_deref(), key.code, keys::typed(key)) {
        (Some(":wq" | ":wq!" | ":w" | ":x"), KeyCode::Enter, _) => Some('s'),
        (Some(":q" | ":q!"), KeyCode::Enter, _) => Some('c'),
        (Some(typed), _, Some(c)) if c == ':' || !typed.is_empty() => {
            *command = Some(format!("{typed}{c}"));
            return None;
        }
        (Some(typed), ..) if !typed.is_empty() => return None,
        _ => control(key),
    };
    match (key.code, shortcut) {
        (KeyCode::Esc, _) => *command = Some(String::new()),
        (_, Some('s' | 'x' | 'o')) => {
            let Editor { document, area, .. } = prompt.editor.take()?;
            return Some(DrillWish::Save(Document { text: area.lines().join("\n"), ..document }));
        }
        (_, Some('c')) => prompt.editor = None,
        (_, Some('z')) => drop(area.undo()),
        (KeyCode::PageUp, _) => (0..PAGE).for_each(|_| area.move_cursor(CursorMove::Up)),
        (KeyCode::PageDown, _) => (0..PAGE).for_each(|_| area.move_cursor(CursorMove::Down)),
        _ => drop(area.input(*key)),
    }
    None
}

//! The keys. Each has one meaning, on all pages.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use super::model::{Model, Page, Stage};
use crate::engine::confirm::Choice;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Up,
    Down,
    PageUp,
    PageDown,
    Top,
    Bottom,
    Left,
    Right,
    Enter,
    Back,
    NextPage,
    PreviousPage,
    /// Index of a line of the menu.
    Choose(usize),
    Yes,
    Pace,
    Pause,
    Script,
    Search,
    /// Lists all actions.
    Actions,
    NextMatch,
    PreviousMatch,
    Again,
    Undo,
    Skip,
    Copy,
    Details,
    Filter(FilterKey),
    Help,
    Quit,
    Suspend,
}

/// A key that changes the filter of the logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FilterKey {
    NextHost,
    PreviousHost,
    NextComponent,
    PreviousComponent,
    Level,
    Mute,
    Clear,
}

/// Keys and their meanings in the help. Approvals are not in it, because Enter runs its lines.
pub const HELP: [(Action, &str, &str); 28] = [
    (Action::Actions, ":", mark!("search all actions, and see why one is unavailable")),
    (Action::Enter, "Enter", mark!("open the details and logs of the selected row")),
    (Action::Filter(FilterKey::NextHost), "h H", mark!("show the logs of the next or the previous host")),
    (Action::Filter(FilterKey::NextComponent), "o O", mark!("show the logs of the next or the previous component")),
    (Action::Filter(FilterKey::Level), "l", mark!("show all levels, warnings and errors, or errors only")),
    (Action::Filter(FilterKey::Mute), "m", mark!("hide the selected message and its repeats on all hosts")),
    (Action::Filter(FilterKey::Clear), "a", mark!("clear the filters and show all logs")),
    (Action::Right, "→ ←", mark!("scroll sideways")),
    (Action::Details, "d", mark!("show or hide details: commands and diffs, or all findings")),
    (Action::Script, "x", mark!("show or hide the exact script of the step")),
    (Action::Pace, "p", mark!("change the pace: step, phase or quick")),
    (Action::Pause, "Space", mark!("pause after the current step")),
    (Action::NextPage, "Tab", mark!("next page; a pending prompt stays open")),
    (Action::PreviousPage, "Shift-Tab", mark!("previous page")),
    (Action::Back, "Esc", mark!("go back; never stops a run")),
    (Action::Again, "r", mark!("check again, or retry a failed step")),
    (Action::Undo, "u", mark!("roll back the failed step, after a prompt")),
    (Action::Skip, "s", mark!("skip the failed step, after a prompt")),
    (Action::Search, "/", mark!("search titles, hosts, programs and logs")),
    (Action::NextMatch, "n", mark!("next match")),
    (Action::PreviousMatch, "N", mark!("previous match")),
    (Action::Copy, "c", mark!("copy the commands on this page")),
    (Action::PageDown, "PgDn", mark!("scroll down; one line: ↓ or j")),
    (Action::PageUp, "PgUp", mark!("scroll up; one line: ↑ or k")),
    (Action::Top, "Home g", mark!("go to the top")),
    (Action::Bottom, "End G", mark!("go to the bottom")),
    (Action::Suspend, "Ctrl-Z", mark!("suspend banister; resume with fg")),
    (Action::Quit, "q Ctrl-C", mark!("quit, or stop a run after the current step")),
];

impl Action {
    pub fn of(key: &KeyEvent) -> Option<Self> {
        Some(match (key.code, typed(key).map(half_width)) {
            (KeyCode::Up, _) | (_, Some('k')) => Self::Up,
            (KeyCode::Down, _) | (_, Some('j')) => Self::Down,
            (KeyCode::Home, _) | (_, Some('g')) => Self::Top,
            (KeyCode::End, _) | (_, Some('G')) => Self::Bottom,
            (KeyCode::PageUp, _) => Self::PageUp,
            (KeyCode::PageDown, _) => Self::PageDown,
            (KeyCode::Left, _) => Self::Left,
            (KeyCode::Right, _) => Self::Right,
            (KeyCode::Enter, _) => Self::Enter,
            (KeyCode::Esc, _) => Self::Back,
            (KeyCode::Tab, _) => Self::NextPage,
            (KeyCode::BackTab, _) => Self::PreviousPage,
            (KeyCode::Char('c'), None) | (_, Some('q')) => Self::Quit,
            (KeyCode::Char('z'), None) => Self::Suspend,
            (_, Some('0')) => Self::Choose(9),
            (_, Some(digit @ '1'..='9')) => Self::Choose(digit as usize - '1' as usize),
            (_, Some('y' | 'Y')) => Self::Yes,
            (_, Some('p')) => Self::Pace,
            (_, Some(' ')) => Self::Pause,
            (_, Some('x')) => Self::Script,
            (_, Some('/')) => Self::Search,
            (_, Some('n')) => Self::NextMatch,
            (_, Some('N')) => Self::PreviousMatch,
            (_, Some('r')) => Self::Again,
            (_, Some('u')) => Self::Undo,
            (_, Some('s')) => Self::Skip,
            (_, Some('c')) => Self::Copy,
            (_, Some('d')) => Self::Details,
            (_, Some('h')) => Self::Filter(FilterKey::NextHost),
            (_, Some('H')) => Self::Filter(FilterKey::PreviousHost),
            (_, Some('o')) => Self::Filter(FilterKey::NextComponent),
            (_, Some('O')) => Self::Filter(FilterKey::PreviousComponent),
            (_, Some('l')) => Self::Filter(FilterKey::Level),
            (_, Some('m')) => Self::Filter(FilterKey::Mute),
            (_, Some(':')) => Self::Actions,
            (_, Some('a')) => Self::Filter(FilterKey::Clear),
            (_, Some('?')) => Self::Help,
            _ => return None,
        })
    }

    /// Whether the help offers it now.
    pub fn applies(self, model: &Model) -> bool {
        let is_run = model.stage == Stage::Run;
        match self {
            Self::NextPage | Self::PreviousPage => model.pages().len() > 1,
            Self::Undo | Self::Skip => model.run.choosing && model.page == Page::Main,
            Self::Again => !is_run || model.run.choosing,
            Self::NextMatch | Self::PreviousMatch => !model.search.0.is_empty(),
            Self::Suspend => !is_run,
            Self::Actions => model.stage == Stage::Cluster,
            Self::Enter => model.has_rows() && (model.page != Page::Main || model.details),
            Self::Filter(_) => model.shows_logs(),
            Self::Right => model.shows_logs() || model.page == Page::Masters,
            Self::Pace => model.stage == Stage::Plan || (is_run && !model.run.choosing),
            Self::Pause => model.busy(),
            Self::Script => {
                model.page == Page::Steps || (model.stage != Stage::Cluster && Self::Details.applies(model))
            }
            Self::Details => match model.stage {
                Stage::Plan => true,
                _ if model.page != Page::Main => false,
                Stage::Cluster => model.list.is_none() && model.focus.open.is_none(),
                Stage::Run if model.run.choosing => model.run.chosen == Some(Choice::Undo),
                Stage::Run => model.quiz().is_none(),
                Stage::Start | Stage::Connecting | Stage::Result => false,
            },
            _ => true,
        }
    }

    /// Number of lines by which it scrolls, with pages of this height.
    pub fn lines(self, height: usize) -> Option<isize> {
        let page = height.saturating_sub(1).max(1).cast_signed();
        Some(match self {
            Self::Up => -1,
            Self::Down => 1,
            Self::PageUp => -page,
            Self::PageDown => page,
            Self::Top => isize::MIN,
            Self::Bottom => isize::MAX,
            _ => return None,
        })
    }
}

/// The character of a key without Ctrl or Alt.
pub fn typed(key: &KeyEvent) -> Option<char> {
    if (key.modifiers - KeyModifiers::SHIFT).is_empty() { key.code.as_char() } else { None }
}

/// Chinese input methods can send `ｙ` for `y`.
pub fn half_width(c: char) -> char {
    if ('！'..='～').contains(&c) { char::from_u32(c as u32 - 0xfee0).unwrap_or(c) } else { c }
}

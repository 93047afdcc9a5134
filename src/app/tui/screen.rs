//! Sets up the terminal for drawing, input and recording, and restores it at the end.

use std::io::{IsTerminal as _, Write};

use crossterm::terminal::size;
use tokio::sync::mpsc;

use super::input::{Inputs, LENT};
use crate::{
    app::{
        exit::bad_input,
        options::Extras,
        output::{note_loss, print_messages},
    },
    cast::Recorder,
    lang::{self, Lang},
    ui::{
        terminal::{self, Guard, Screen},
        theme::{Colors, Signs},
    },
};

/// The terminal while banister uses it. It is set up only once, for all clusters that the operator opens.
pub struct Taken {
    pub screen: Screen,
    pub inputs: Inputs,
    pub extras: Extras,
    recorder: Option<Recorder>,
    /// Restores the terminal on drop.
    guard: Guard,
}

impl Taken {
    /// Sets up the terminal. Call it on the thread that draws. `called` is part of the recording's title. If there is
    /// no terminal, prints `otherwise`.
    ///
    /// # Errors
    /// The exit code.
    pub fn take(mut extras: Extras, called: &str, otherwise: &str) -> Result<Self, u8> {
        if !(std::io::stdin().is_terminal() && std::io::stdout().is_terminal()) {
            return Err(bad_input(otherwise));
        }
        let title = format!("banister {called}");
        let record = |path| Recorder::create(path, || size().ok(), &title);
        let recorder = extras.record.as_deref().map(record).transpose().map_err(bad_input)?;
        // crossterm would obey `NO_COLOR`, but `--color` and `BANISTER_COLOR` override it.
        crossterm::style::force_color_output(extras.theme.colors != Colors::None);
        let (panicked, panics) = mpsc::unbounded_channel();
        let copy = recorder.clone().map(|r| Box::new(r) as Box<dyn Write>);
        let entered = Guard::enter(move |words| drop(panicked.send(words)), copy);
        let (guard, screen) = entered.map_err(|e| {
            print_messages([tr!("banister: cannot use the terminal: {e}", e)]);
            1
        })?;
        if lang::current() == Lang::Chinese && terminal::has_wide_signs() {
            extras.theme.signs = Signs::Letters;
        }
        Ok(Self { screen, inputs: Inputs::start(panics), extras, recorder, guard })
    }

    /// Columns and rows.
    pub fn size(&self) -> (u16, u16) {
        self.screen.size().map_or((80, 24), |s| (s.width, s.height))
    }

    /// Gives the terminal to the shell or an editor until `other` returns.
    pub fn lend<T>(&mut self, other: impl FnOnce() -> T) -> T {
        let _keys = LENT.lock();
        terminal::restore();
        let result = other();
        let (columns, rows) = self.size();
        // The next frame must draw everything.
        let _ = terminal::take().and_then(|()| self.screen.resize(ratatui::layout::Rect::new(0, 0, columns, rows)));
        result
    }

    /// Restores the terminal and ends the recording.
    pub fn give_back(self) {
        drop(self.guard);
        if let Some(Err(why)) = self.recorder.map(|r| r.end(size().map_or(24, |s| s.1))) {
            note_loss(why);
        }
    }
}

/// Writes a control sequence. Ignores errors: the terminal may be closed.
pub fn signal(sequence: &str) {
    let mut out = std::io::stdout().lock();
    let _ = out.write_all(sequence.as_bytes()).and_then(|()| out.flush());
}

/// GNU screen 4 cuts each character of a title to a byte, which can become a control character. So it only gets ASCII.
pub fn set_title(title: &str) {
    let is_screen =
        std::env::var_os("STY").is_some() || std::env::var("TERM").is_ok_and(|term| term.starts_with("screen"));
    let title: String = title.chars().filter(|c| c.is_ascii() || !is_screen).collect();
    signal(&format!("\x1b]2;{title}\x07"));
}

//! Sets up and restores the terminal. No other code in `ui` does I/O.
//!
//! The terminal is restored once: by the drop of [`Guard`], by [`restore`], or by a panic of the thread that set it up.
//! A panic of another thread must not restore the terminal or print into the live screen. The callback of
//! [`Guard::enter`] gets its message instead, and shows it on the screen.

use std::{
    io::{self, Stdout, Write},
    mem::ManuallyDrop,
    panic::PanicHookInfo,
    sync::atomic::{AtomicBool, Ordering},
    thread::{self, ThreadId},
};

use crossterm::{
    cursor::{Hide, Show},
    event::{DisableBracketedPaste, EnableBracketedPaste},
    execute,
    style::Print,
    terminal::{EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode},
};
use ratatui::{Terminal, backend::CrosstermBackend};

/// Terminal of the screens. It is never dropped: ratatui's drop prints an error if it cannot show the cursor, and if the
/// terminal is gone, printing that error panics. [`Guard`] shows the cursor instead.
pub type Screen = ManuallyDrop<Terminal<CrosstermBackend<Out>>>;

/// Writes frames to the terminal, and a copy to the session recording.
pub struct Out {
    stdout: Stdout,
    copy: Option<Box<dyn Write>>,
}

impl Write for Out {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.stdout.write(bytes)?;
        if let Some(copy) = &mut self.copy {
            // The recording reports its own errors, and the session continues.
            let _ = copy.write_all(&bytes[..written]);
        }
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        if let Some(copy) = &mut self.copy {
            let _ = copy.flush();
        }
        self.stdout.flush()
    }
}

/// Whether banister controls the terminal now.
static ENTERED: AtomicBool = AtomicBool::new(false);

/// Restores the terminal when dropped.
#[derive(Debug)]
pub struct Guard {
    _only_made_by_enter: (),
}

impl Guard {
    /// Sets raw mode, the alternate screen and bracketed paste, and hides the cursor. Call it on the thread that draws,
    /// after any other panic hook (such as color-eyre's) is installed.
    ///
    /// `on_task_panic` gets the message of a panic on any other thread while the screen is active. It should send
    /// [`super::Msg::Fatal`]. `copy` gets everything that is drawn.
    ///
    /// # Errors
    /// If the terminal cannot be set up. Changes made until then are undone.
    pub fn enter(
        on_task_panic: impl Fn(String) + Send + Sync + 'static,
        copy: Option<Box<dyn Write>>,
    ) -> io::Result<(Self, Screen)> {
        hook(thread::current().id(), on_task_panic);
        let guard = Self { _only_made_by_enter: () };
        take()?;
        let screen = Terminal::new(CrosstermBackend::new(Out { stdout: io::stdout(), copy }))?;
        Ok((guard, ManuallyDrop::new(screen)))
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        restore();
    }
}

/// Sets up the terminal, also again after [`restore`]. The terminal keeps its title on a stack.
pub fn take() -> io::Result<()> {
    ENTERED.store(true, Ordering::SeqCst);
    enable_raw_mode()?;
    execute!(io::stdout(), EnterAlternateScreen, EnableBracketedPaste, Hide, Print("\x1b[22;0t"))
}

/// Whether the terminal draws `·` two columns wide. Call it before keys are read.
pub fn has_wide_signs() -> bool {
    let measured = execute!(io::stdout(), Print("\r·")).and_then(|()| crossterm::cursor::position());
    let _ = execute!(io::stdout(), Print("\r  "));
    measured.is_ok_and(|(column, _)| column > 1)
}

/// Restores the terminal if banister controls it. Errors are ignored, because the terminal may be gone.
pub fn restore() {
    if ENTERED.swap(false, Ordering::SeqCst) {
        let _ =
            execute!(io::stdout(), Print("\x1b]2;\x07\x1b[23;0t"), DisableBracketedPaste, LeaveAlternateScreen, Show);
        let _ = disable_raw_mode();
    }
}

/// Wraps the current panic hook.
fn hook(drawing: ThreadId, on_task_panic: impl Fn(String) + Send + Sync + 'static) {
    let previous = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |info| {
        // Without unwinding, each panic ends the process: no screen could show it.
        if cfg!(panic = "abort") || thread::current().id() == drawing {
            restore();
            previous(info);
        } else if ENTERED.load(Ordering::SeqCst) {
            on_task_panic(words(info));
        } else {
            previous(info);
        }
    }));
}

/// Message and location of a panic, on one line.
fn words(info: &PanicHookInfo<'_>) -> String {
    let what = info.payload_as_str().unwrap_or(trs!("no message"));
    info.location().map_or_else(|| what.to_owned(), |l| format!("{what} ({}:{})", l.file(), l.line()))
}

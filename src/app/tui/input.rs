//! Reads keys and terminal signals. A separate thread reads the keys, because crossterm can block.

use std::{
    io,
    sync::Mutex,
    thread,
    time::{Duration, Instant},
};

use crossterm::{
    event::{self, Event, KeyEventKind},
    terminal,
};
use rustix::{
    event::{PollFd, PollFlags},
    io::Errno,
};
use tokio::{
    signal::unix::{Signal, SignalKind, signal},
    sync::mpsc::{self, UnboundedReceiver, UnboundedSender},
};

use crate::ui::Msg;

/// Pause before the next attempt if only a part of a key sequence has arrived.
const PART: Duration = Duration::from_millis(10);

/// Timeout for crossterm's poll. Not zero: then crossterm does not check at all.
const LOOK: Duration = Duration::from_millis(1);

/// Locked while another program reads the keys.
pub static LENT: Mutex<()> = Mutex::new(());

/// Source of all terminal events. Created once, then passed from screen to screen.
#[derive(Debug)]
pub struct Inputs {
    events: UnboundedReceiver<(Event, Instant)>,
    /// When the last key was read. A slow frame must not make pasted text look typed.
    pub read_at: Instant,
    events_open: bool,
    /// Whether the terminal is closed.
    pub gone: bool,
    panics: UnboundedReceiver<String>,
    hangup: Option<Signal>,
    terminate: Option<Signal>,
    resize: Option<Signal>,
}

impl Inputs {
    /// Starts to read. Needs a tokio runtime and a terminal in raw mode. `panics` receives the messages of panics in
    /// other tasks.
    pub fn start(panics: UnboundedReceiver<String>) -> Self {
        let (to, events) = mpsc::unbounded_channel();
        thread::spawn(move || read(&to));
        Self {
            events,
            read_at: Instant::now(),
            events_open: true,
            gone: false,
            panics,
            hangup: signal(SignalKind::hangup()).ok(),
            terminate: signal(SignalKind::terminate()).ok(),
            resize: signal(SignalKind::window_change()).ok(),
        }
    }

    /// Waits for the next message. Cancel-safe: no event is lost.
    pub async fn next(&mut self) -> Msg {
        loop {
            tokio::select! {
                           biased;
                           Some(()) = next(&mut self.hangup) => {
                               self.gone = true;
                               return Msg::Terminate;
                           }
                           Some(()) = next(&mut self.terminate) => return Msg::Terminate,
                           Some(()) = next(&mut self.resize) => {
                               if let Ok((columns, rows)) = terminal::size() {
                                   return Msg::Resize(columns, rows);
                               }
                           }
                           Some(words) = self.panics.recv() => return Msg::Fatal(words),
                           event = self.events.recv(), if self.events_open => match event {
                               Some((Event::Key(key), at)) if key.kind != KeyEventKind::Release => {
                                   self.read_at = at;
                                   return Msg::Key(key);
                               }
                               Some((Event::Paste(text), _)) => return Msg::Paste(text),
                               // SIGWINCH, handled above, arrives earlier than a resize event and with the current size.
                               Some(_) => {}
                               None => {
                                   self.events_open = false;
            self.gone = true;
                                   return Msg::Terminate;
                               }
                           },
                       }
        }
    }
}

/// Reads until the terminal or the receiver is closed.
///
/// crossterm loops forever on a closed terminal, and blocks on an incomplete sequence. So this thread first asks the
/// system if there is input, and if the terminal is still open. It needs crossterm's level-triggered reader
/// (`use-dev-tty`): if the terminal size changes together with a key, the other reader holds the key back until the
/// next one.
fn read(to: &UnboundedSender<(Event, Instant)>) {
    while readable() {
        drop(LENT.lock());
        // Keys that arrive together get the same time, also on a busy machine.
        let at = Instant::now();
        let mut events = Vec::new();
        // The timeout is short, because `poll` does not notice when the terminal closes.
        while event::poll(LOOK).unwrap_or(false) {
            let Ok(event) = event::read() else { break };
            events.push(event);
        }
        if events.is_empty() {
            thread::sleep(PART);
        } else if events.into_iter().any(|event| to.send((event, at)).is_err()) {
            return;
        }
    }
}

/// Waits for input. `false` if the terminal is closed.
fn readable() -> bool {
    let stdin = io::stdin();
    loop {
        let mut fds = [PollFd::new(&stdin, PollFlags::IN)];
        match rustix::event::poll(&mut fds, None) {
            Ok(_) => return !fds[0].revents().intersects(PollFlags::HUP | PollFlags::ERR | PollFlags::NVAL),
            Err(Errno::INTR) => {}
            Err(_) => return false,
        }
    }
}

/// Waits for the next signal. `None` if the signal cannot be caught.
async fn next(signal: &mut Option<Signal>) -> Option<()> {
    signal.as_mut()?.recv().await
}

//! SIGTERM, SIGHUP and Ctrl-C. Before a run, they end the command at once. In a run, the current step finishes first.

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, Ordering},
};

use tokio::signal::unix::{SignalKind, signal};

use super::Console;
use crate::{app::exit::Code, engine::Outcome};

/// The flag that stops the engine, once there is one.
pub(super) type Stop = OnceLock<Arc<AtomicBool>>;

/// Runs a command, unless a signal comes before its run has started.
pub async fn until_signal(command: impl Future<Output = Code>, console: &Console) -> Code {
    tokio::select! {
        // The handlers must exist before the command starts.
        biased;
        () = handle_signals(console) => {
            let why = trs!("interrupted by a signal before the first step; nothing was changed");
            console.say([tr!("[run] stopped: {why}", why)]);
            Ok(console.end(Outcome::Stopped.because(why)))
        }
        code = command => code,
    }
}

/// Returns if a signal comes before a run.
async fn handle_signals(console: &Console) {
    let kinds = [SignalKind::terminate(), SignalKind::hangup(), SignalKind::interrupt()];
    let mut signals: Vec<_> = kinds.into_iter().filter_map(|kind| signal(kind).ok()).collect();
    loop {
        futures::future::select_all(signals.iter_mut().map(|s| Box::pin(s.recv()))).await;
        let Some(stop) = console.stop.get() else { return };
        stop.store(true, Ordering::SeqCst);
        console.say([tr!("[run] stopping after the current step")]);
    }
}

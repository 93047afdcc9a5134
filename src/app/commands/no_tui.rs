//! Runs the steps without a screen: plain progress lines, and flags instead of questions. The engine is the same.

use std::{
    collections::HashMap,
    io::{IsTerminal, Write},
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use async_trait::async_trait;
use tokio::{
    signal::unix::{SignalKind, signal},
    sync::mpsc,
};

use crate::{
    actions::ActionProgress,
    app::{
        cli::OnFailure,
        options::Flags,
        session::{Hosts, Session, Start},
        tty::Tty,
    },
    cluster::HostName,
    engine::{
        Confirmed, Event, Operator, Risk, StepId,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
    },
    inspect::Checked,
    procedures::{Prepared, Task},
    remote::{Asker, NoOperator, RemoteError, clean, script::lock::Lock, ssh::ConnectState},
    ui::plain::{self, Plain},
};

/// Minimum time between two progress lines of a wait or a transfer.
const PROGRESS_EVERY: Duration = Duration::from_secs(2);

/// Number of hosts between two progress lines of a check.
const PROGRESS_HOSTS: usize = 20;

/// Runs the steps and prints plain lines to standard output.
pub async fn run(hosts: &Hosts, task: &Task, flags: Flags, powered_off: &[String]) -> Outcome {
    let (session, checked) = check(hosts).await;
    let Start { checked, prepared } = session.start(task, checked).await;
    print_lines(plain::preflight(&checked.observed));
    let Some(prepared) = prepared else {
        let count = tr!("{n} finding" | "{n} findings" % checked.observed.blocking().len());
        print_lines([tr!("[run] blocked by {count}; nothing was changed", count)]);
        return Outcome::Refused;
    };
    let must_be_off = if hosts.practice() { Vec::new() } else { task.goal.must_be_off(&checked) };
    if let Some(host) = must_be_off.iter().find(|host| powered_off.iter().all(|off| off != host.plain())) {
        print_lines([tr!(
            "{host} may still run, even if it does not answer: power it off, then add --powered-off {host}",
            host = host.plain()
        )]);
        return Outcome::Refused;
    }
    let operator = ByFlags { flags, two_person_approval: hosts.cluster().two_person_approval };
    run_prepared(prepared, operator).await.unwrap_or_else(|e| {
        print_lines([tr!("[run] failed: {e}", e)]);
        Outcome::Failed
    })
}

/// Runs a task that nothing blocks. Fails if the run cannot start.
async fn run_prepared(prepared: Result<Prepared, String>, operator: ByFlags) -> Result<Outcome, String> {
    let prepared = prepared?;
    let (events, arriving) = mpsc::unbounded_channel();
    let stop = Arc::new(AtomicBool::new(false));
    let mut engine = prepared.engine(Arc::new(operator), events, stop.clone())?;
    print_lines([tr!("[run] run log: {path}", path = engine.run_log.path().display())]);
    let printer = tokio::spawn(print_events(arriving));
    let signals = tokio::spawn(stop_on_signal(stop));
    let ending = engine.run(&prepared.steps).await;
    signals.abort();
    // The printer ends when nothing can send events any more.
    drop(engine);
    let _ = printer.await;
    Ok(ending.outcome)
}

/// Connects to the hosts, runs the preflight check and prints the progress.
pub async fn check(hosts: &Hosts) -> (Session, Checked) {
    print_lines(hosts.cluster().notices.iter().map(|notice| format!("[file] {}", notice.text)));
    let (states, mut arriving) = mpsc::unbounded_channel::<(HostName, ConnectState)>();
    let session = Session::new(hosts, asker(), Some(states));
    // This task also prints later reconnects.
    tokio::spawn(async move {
        while let Some((host, state)) = arriving.recv().await {
            print_lines(connection_line(&host, &state));
        }
    });
    let all = hosts.cluster().hosts().count();
    let read = AtomicUsize::new(0);
    let progress = |_: &HostName| {
        let read = read.fetch_add(1, Ordering::Relaxed) + 1;
        // A small cluster takes no time.
        if read.is_multiple_of(PROGRESS_HOSTS) {
            print_lines([tr!("[check] {read} of {all} hosts read", read, all)]);
        }
    };
    let checked = session.check_with(&progress).await;
    (session, checked)
}

/// Asks login questions if there is a terminal.
pub fn asker() -> Arc<dyn Asker> {
    if std::io::stdin().is_terminal() { Arc::new(Tty::default()) } else { Arc::new(NoOperator) }
}

fn connection_line(host: &HostName, state: &ConnectState) -> Option<String> {
    match state {
        // Practice hosts need no login, and there are many of them.
        ConnectState::Up(up) if up.method == "practice" => None,
        ConnectState::Up(up) => Some(tr!("[ssh] {host}: logged in ({took} ms)", host, took = up.took.as_millis())),
        // The question or the finding names the key.
        ConnectState::Failed(RemoteError::UnknownHostKey { .. })
        | ConnectState::HostKey { .. }
        | ConnectState::Connecting => None,
        ConnectState::Failed(e) => Some(format!("[ssh] {e}")),
    }
}

/// Answers the engine's questions from the flags.
pub struct ByFlags {
    pub flags: Flags,
    /// If set, the engine stops before a quorum change: flags cannot replace a second person.
    pub two_person_approval: bool,
}

#[async_trait]
impl Operator for ByFlags {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        let confirmed = Confirmed::by_flag(self.flags.approve, &request.step, request.risk);
        if confirmed.is_none() {
            let need = if request.risk == Risk::Quorum { "all".into() } else { request.risk.to_string() };
            print_lines([tr!(
                "[run] {step} is {risk}: add --auto-approve {need}, or run without --no-tui",
                step = request.step,
                risk = request.risk,
                need
            )]);
        }
        confirmed
    }

    fn two_person_approval(&self) -> bool {
        self.two_person_approval
    }

    async fn failed(&self, failure: Failure) -> Choice {
        match (self.flags.on_failure, failure.undo) {
            (OnFailure::Undo, Some(_)) => Choice::Undo,
            _ => Choice::Stop,
        }
    }

    async fn take_over(&self, _: Lock) -> bool {
        self.flags.take_over
    }
}

/// Prints events as they arrive, but not every progress event of waits and transfers.
async fn print_events(mut events: mpsc::UnboundedReceiver<Event>) {
    let mut plain = Plain::default();
    let mut last: HashMap<(StepId, usize), Instant> = HashMap::new();
    let mut action_began = Instant::now();
    while let Some(event) = events.recv().await {
        if matches!(event, Event::ActionStarted(..)) {
            action_began = Instant::now();
        }
        if let Event::ActionProgress(id, act, ActionProgress::Waiting { .. } | ActionProgress::Bytes { .. }) = &event {
            let key = (id.clone(), *act);
            if last.get(&key).is_some_and(|at| at.elapsed() < PROGRESS_EVERY) {
                continue;
            }
            // Skip the first one too: most actions end before the next.
            if last.insert(key, Instant::now()).is_none() {
                continue;
            }
        }
        let mut lines = plain.lines(&event);
        if let (Event::ActionProgress(.., ActionProgress::Bytes { done, .. }), Some(line)) = (&event, lines.last_mut())
        {
            line.push_str(&plain::rate(*done, action_began.elapsed()));
        }
        print_lines(lines);
    }
}

/// Handles SIGTERM, SIGHUP and Ctrl-C: the current step finishes, then the run stops.
async fn stop_on_signal(stop: Arc<AtomicBool>) {
    let kinds = [SignalKind::terminate(), SignalKind::hangup(), SignalKind::interrupt()];
    let mut signals: Vec<_> = kinds.into_iter().filter_map(|kind| signal(kind).ok()).collect();
    loop {
        let any = futures::future::select_all(signals.iter_mut().map(|s| Box::pin(s.recv())));
        any.await;
        stop.store(true, Ordering::SeqCst);
        print_lines([trs!("[run] stopping after the current step")]);
    }
}

/// Prints lines without control characters, because they can contain text from a host. Ignores write errors: a closed
/// pipe must not stop a step halfway.
pub fn print_lines(lines: impl IntoIterator<Item = impl AsRef<str>>) {
    let mut out = std::io::stdout().lock();
    for line in lines {
        let _ = writeln!(out, "{}", clean::line(line.as_ref()));
    }
    let _ = out.flush();
}

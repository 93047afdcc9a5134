//! Logs in and runs the preflight check, without a screen.

use std::{
    io::IsTerminal,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use tokio::sync::mpsc;

use super::Console;
use crate::{
    app::{
        options::Stdout,
        session::{Hosts, Session, Start},
        tty::Tty,
    },
    cluster::HostName,
    inspect::{Checked, show::Detail},
    procedures::Task,
    remote::{Asker, NoOperator, RemoteError, ssh::ConnectState},
    ui::plain::{self, json::Record},
};

/// The fewest hosts between two progress lines of a check.
const PROGRESS_HOSTS: usize = 20;

/// The most progress lines of a check.
const PROGRESS_LINES: usize = 10;

/// Judges the preflight check for a task, and prints the result.
pub async fn start_from(session: &Session, task: &Task, checked: Checked, console: &Console) -> Start {
    let start = session.start(task, checked).await;
    print_check(&start, console);
    start
}

pub(super) fn print_check(start: &Start, console: &Console) {
    let Checked { cluster, observed, .. } = &start.checked;
    console.tell(&Record::check(cluster, observed), plain::preflight(cluster, observed, console.printing.detail));
}

/// Connects to the hosts, runs the preflight check and prints the progress.
pub async fn check(hosts: &Hosts, console: &Console) -> (Session, Checked) {
    let session = open(hosts, console);
    let checked = session.check_with(&progress(hosts, console)).await;
    (session, checked)
}

/// Prints the notices of the cluster file. It does not connect yet.
pub(super) fn open(hosts: &Hosts, console: &Console) -> Session {
    for notice in &hosts.cluster().notices {
        console.mention(format!("[file] {}", notice.text));
    }
    let shows_logins = console.printing.detail == Detail::Full && matches!(console.printing.stdout, Stdout::Events(_));
    Session::new(hosts, asker(), shows_logins.then(|| print_logins(console.clone())))
}

/// Prints how many hosts a check has read. The count starts again for each check.
pub(super) fn progress(hosts: &Hosts, console: &Console) -> impl Fn(&HostName) + Sync {
    let all = hosts.cluster().hosts().count();
    let read = AtomicUsize::new(0);
    move |_: &HostName| {
        let read = read.fetch_add(1, Ordering::Relaxed) % all.max(1) + 1;
        // A small cluster takes no time.
        if read.is_multiple_of(PROGRESS_HOSTS.max(all.div_ceil(PROGRESS_LINES))) {
            console.mention(tr!("[check] {read} of {all} hosts read", read, all));
        }
    }
}

/// Asks login questions if there is a terminal.
pub fn asker() -> Arc<dyn Asker> {
    if std::io::stdin().is_terminal() { Arc::new(Tty::default()) } else { Arc::new(NoOperator) }
}

/// Also prints later reconnects.
fn print_logins(console: Console) -> mpsc::UnboundedSender<(HostName, ConnectState)> {
    let (states, mut arriving) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while let Some((host, state)) = arriving.recv().await {
            console.say(connection_line(&host, &state));
        }
    });
    states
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

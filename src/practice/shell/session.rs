//! A trainee's terminal on the simulated hosts.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use super::{
    complete::{self, Completion},
    context::{Cx, Terminal},
    interpreter,
    login::Login,
};
use crate::{
    cluster::HostName,
    practice::{
        Practice,
        consequences::{self, Harm, Outlook},
        host::Power,
        ops::Done,
    },
    remote::clean,
};

/// The simulated time between two lines of a script.
const TYPING: Duration = Duration::from_secs(10);

/// A command and its result. The texts are safe to print.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Exchange {
    pub prompt: String,
    pub command: String,
    pub output: String,
    pub status: u32,
    pub harms: BTreeSet<Harm>,
}

/// A file that is open in the editor. Its secrets are replaced with placeholders.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Document {
    pub host: HostName,
    pub path: PathBuf,
    pub text: String,
}

#[derive(Debug)]
pub struct Shell {
    practice: Practice,
    terminal: Terminal,
}

impl Shell {
    /// Logs in on the first master.
    pub fn new(practice: &Practice) -> Self {
        let first = practice.cluster.hosts().next().map_or_else(|| HostName::new(""), |node| node.name.clone());
        let login = practice.with(|world| Login::new(world, first));
        Self { practice: practice.clone(), terminal: Terminal::new(login) }
    }

    pub fn prompt(&self) -> String {
        clean::line(&self.terminal.login.prompt())
    }

    pub fn run(&mut self, line: &str) -> Exchange {
        self.terminal.history.push(line.to_owned());
        self.exchange(line, |cx| interpreter::run(cx, line))
    }

    /// Runs lines of the form `HOST$ COMMAND`, with a pause after each one.
    pub fn run_script(practice: &Practice, script: &str) -> Vec<Exchange> {
        let mut shell = Self::new(practice);
        let mut exchanges = Vec::new();
        for line in script.lines() {
            let (host, command) = line.split_once("$ ").unwrap_or(("", line));
            if !host.is_empty() && shell.terminal.login.host.as_str() != host {
                shell.terminal.login = practice.with(|world| Login::new(world, HostName::new(host)));
            }
            exchanges.push(shell.run(command));
            practice.pass(TYPING);
        }
        exchanges
    }

    /// The file that the last command has opened.
    pub fn take_document(&mut self) -> Option<Document> {
        self.terminal.document.take()
    }

    /// Writes an edited file. The output is its diff.
    pub fn save(&mut self, document: &Document) -> Exchange {
        let path = document.path.display().to_string();
        self.exchange(&tr!("# saved {host}:{path}", host = document.host, path), |cx| {
            let text = cx.terminal.secrets.reveal(&document.text);
            let saved = cx.on(document.host.clone(), |cx| {
                let old = cx.text("", &path).unwrap_or_default();
                let diff = similar::TextDiff::from_lines(&old, &text).unified_diff().context_radius(0).to_string();
                cx.write("vi", &path, text).map(|()| Done::out(diff))
            });
            saved.unwrap_or_else(|failure| failure)
        })
    }

    /// Completes the last word of a line.
    pub fn complete(&mut self, line: &str) -> Completion {
        self.practice.with(|world| complete::last_word(&Cx::new(world, &mut self.terminal), line))
    }

    fn exchange(&mut self, command: &str, work: impl FnOnce(&mut Cx<'_>) -> Done) -> Exchange {
        let prompt = self.prompt();
        let (done, harms) = self.practice.with(|world| {
            consequences::follow(world);
            let before = Outlook::of(world);
            let mut cx = Cx::new(world, &mut self.terminal);
            let mut done = if is_up(&cx) { work(&mut cx) } else { Done::failed(255, "") };
            done.stderr += &leave_dead_hosts(&mut cx);
            consequences::follow(world);
            (done, Outlook::of(world).harms_since(&before))
        });
        let output = String::from_utf8_lossy(&done.stdout).into_owned() + &done.stderr;
        let output = clean::text(&self.terminal.secrets.hide(&output));
        Exchange { prompt, command: clean::line(command), output, status: done.status, harms }
    }
}

fn is_up(cx: &Cx<'_>) -> bool {
    cx.world.hosts.get(&cx.terminal.login.host).is_some_and(|host| host.power == Power::Up)
}

/// Moves the terminal to a running host if its own one is off. Returns the message of `ssh`.
fn leave_dead_hosts(cx: &mut Cx<'_>) -> String {
    if is_up(cx) {
        return String::new();
    }
    let message = format!("Connection to {} closed.\n", cx.name());
    cx.terminal.outer.retain(|login| cx.world.hosts[&login.host].power == Power::Up);
    let running = cx.world.hosts.values().find(|host| host.power == Power::Up);
    if let Some(login) = cx.terminal.outer.pop().or_else(|| Some(Login::new(cx.world, running?.name.clone()))) {
        cx.terminal.login = login;
    }
    message
}

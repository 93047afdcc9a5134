//! Runs the steps with flags instead of questions.

use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::mpsc;

use super::{
    Console,
    connect::{check, start_from},
    events,
    recap::Recap,
};
use crate::{
    app::{
        cli::OnFailure,
        options::Flags,
        session::{Hosts, Start},
    },
    cluster::HostName,
    engine::{
        Confirmed, Ending, Operator, Outcome,
        confirm::{Choice, ConfirmRequest, Failure},
    },
    lang::listed,
    procedures::{Prepared, Task},
    remote::script::lock::Lock,
    ui::plain::json::Record,
};

/// Whether the same command has already completed another run.
#[derive(Clone, Copy)]
pub enum Position {
    First,
    Later,
}

pub async fn run(hosts: &Hosts, task: &Task, flags: Flags, powered_off: &[String], console: &Console) -> Ending {
    let (session, mut checked) = check(hosts, console).await;
    let mut task = session.instead(&task.goal, &checked).map_or_else(|| task.clone(), |goal| Task { goal, ..*task });
    let mut position = Position::First;
    loop {
        let start = start_from(&session, &task, checked, console).await;
        let then = start.prepared.iter().flatten().find_map(|prepared| prepared.then.clone());
        let ending = run_one(hosts, &task, start, position, flags, powered_off, console).await;
        let Some(next) = then.filter(|_| ending.outcome == Outcome::Done) else { return ending };
        console.say([tr!("[run] next: {title}", title = next.title())]);
        task = Task::whole(next);
        position = Position::Later;
        checked = session.check().await;
    }
}

pub async fn run_one(
    hosts: &Hosts,
    task: &Task,
    start: Start,
    position: Position,
    flags: Flags,
    powered_off: &[String],
    console: &Console,
) -> Ending {
    match admit(hosts, start, position, powered_off, console) {
        Ok(prepared) => execute(hosts, task, &prepared, flags, console).await.ending,
        Err(ending) => ending,
    }
}

/// Returns the steps if they may run. Otherwise, it prints the reason.
pub fn admit(
    hosts: &Hosts,
    start: Start,
    position: Position,
    powered_off: &[String],
    console: &Console,
) -> Result<Prepared, Ending> {
    let Start { checked, prepared, .. } = start;
    let Some(prepared) = prepared else {
        let state = match position {
            Position::First => trs!("nothing was changed"),
            Position::Later => trs!("the changes of the earlier stages remain in place"),
        };
        let why = match checked.observed.blocking().len() {
            0 => {
                tr!("blocked: no master has a client certificate for etcd that banister can read; {state}", state)
            }
            count => {
                tr!("blocked by {count}; {state}", state, count = tr!("{n} finding" | "{n} findings" % count))
            }
        };
        console.say([format!("[run] {why}")]);
        return Err(Outcome::Refused.because(why));
    };
    let must_be_off = prepared.iter().filter(|_| !hosts.practice()).flat_map(|prepared| &prepared.must_be_off);
    let unconfirmed: Vec<_> =
        must_be_off.map(HostName::plain).filter(|host| powered_off.iter().all(|off| off != host)).collect();
    if !unconfirmed.is_empty() {
        let why = tr!(
            "{hosts} is unreachable, but may still be running: power it off, then add {flags}"
                | "{n} hosts are unreachable, but may still be running ({hosts}): start them if you can; \
             otherwise power them off, then add {flags}"
                    % unconfirmed.len(),
            hosts = listed(&unconfirmed),
            flags = format!("--powered-off {}", unconfirmed.join(" --powered-off "))
        );
        console.say([why.clone()]);
        return Err(Outcome::Refused.because(why));
    }
    prepared.map_err(|e| cannot_start(e, console))
}

fn cannot_start(e: String, console: &Console) -> Ending {
    console.say([tr!("[run] failed: {e}", e)]);
    Outcome::Failed.because(e)
}

pub struct Ran {
    pub ending: Ending,
    /// Whether any step began to change a host.
    pub has_started: bool,
}

/// Runs a task that nothing blocks.
pub async fn execute(hosts: &Hosts, task: &Task, prepared: &Prepared, flags: Flags, console: &Console) -> Ran {
    hosts.begin_run(prepared);
    let operator = ByFlags { flags, two_person_approval: hosts.cluster().two_person_approval };
    let (events, arriving) = mpsc::unbounded_channel();
    let stop = console.stop.get_or_init(Arc::default).clone();
    let mut engine = match prepared.engine(Arc::new(operator), events, stop) {
        Ok(engine) => engine,
        Err(e) => return Ran { ending: cannot_start(e, console), has_started: false },
    };
    let path = engine.run_log.path().display().to_string();
    console.tell(&Record::Start { run_log: &path }, [tr!("[run] run log: {path}", path)]);
    let recap = Recap::new(task.clone(), prepared, hosts.practice());
    let printer = tokio::spawn(events::print(arriving, flags.approve, recap, console.clone()));
    let ending = engine.run(&prepared.steps).await;
    // The printer ends when nothing can send events any more.
    drop(engine);
    let has_started = printer.await.ok().is_none_or(|recap| recap.has_started());
    Ran { ending, has_started }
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
        Confirmed::by_flag(self.flags.approve, &request.step, request.risk)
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

//! Runs the steps with flags instead of questions.

use std::sync::Arc;

use async_trait::async_trait;
use tokio::sync::mpsc;

use super::{
    Console,
    connect::{check, start_from},
    events,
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

pub async fn run(hosts: &Hosts, task: &Task, flags: Flags, powered_off: &[String], console: &Console) -> Ending {
    let (session, mut checked) = check(hosts, console).await;
    let mut task = session.instead(&task.goal, &checked).map_or_else(|| task.clone(), |goal| Task { goal, ..*task });
    loop {
        let start = start_from(&session, &task, checked, console).await;
        let then = start.prepared.iter().flatten().find_map(|prepared| prepared.then.clone());
        let ending = run_one(hosts, start, flags, powered_off, console).await;
        let Some(next) = then.filter(|_| ending.outcome == Outcome::Done) else { return ending };
        console.say([tr!("[run] next: {title}", title = next.title())]);
        task = Task::whole(next);
        checked = session.check().await;
    }
}

pub async fn run_one(hosts: &Hosts, start: Start, flags: Flags, powered_off: &[String], console: &Console) -> Ending {
    let Start { checked, prepared, .. } = start;
    let Some(prepared) = prepared else {
        let why = match checked.observed.blocking().len() {
            0 => {
                tr!("blocked: no master has a client certificate for etcd that banister can read; nothing was changed")
            }
            count => {
                tr!("blocked by {count}; nothing was changed", count = tr!("{n} finding" | "{n} findings" % count))
            }
        };
        console.say([format!("[run] {why}")]);
        return Outcome::Refused.because(why);
    };
    let must_be_off = prepared.iter().filter(|_| !hosts.practice()).flat_map(|prepared| &prepared.must_be_off);
    let unconfirmed: Vec<_> =
        must_be_off.map(HostName::plain).filter(|host| powered_off.iter().all(|off| off != host)).collect();
    if !unconfirmed.is_empty() {
        let why = tr!(
            "{hosts} may still run, even if it does not answer: power it off, then add {flags}"
                | "{n} hosts do not answer, but may still run ({hosts}): start them if you can; or else power them off, then add {flags}"
                    % unconfirmed.len(),
            hosts = listed(&unconfirmed),
            flags = format!("--powered-off {}", unconfirmed.join(" --powered-off "))
        );
        console.say([why.clone()]);
        return Outcome::Refused.because(why);
    }
    let operator = ByFlags { flags, two_person_approval: hosts.cluster().two_person_approval };
    run_prepared(prepared, operator, console).await.unwrap_or_else(|e| {
        console.say([tr!("[run] failed: {e}", e)]);
        Outcome::Failed.because(e)
    })
}

/// Runs a task that nothing blocks. Fails if the run cannot start.
async fn run_prepared(
    prepared: Result<Prepared, String>,
    operator: ByFlags,
    console: &Console,
) -> Result<Ending, String> {
    let prepared = prepared?;
    let approved = operator.flags.approve;
    let (events, arriving) = mpsc::unbounded_channel();
    let stop = console.stop.get_or_init(Arc::default).clone();
    let mut engine = prepared.engine(Arc::new(operator), events, stop)?;
    let path = engine.run_log.path().display().to_string();
    console.tell(&Record::Start { run_log: &path }, [tr!("[run] run log: {path}", path)]);
    let printer = tokio::spawn(events::print(arriving, approved, console.clone()));
    let ending = engine.run(&prepared.steps).await;
    // The printer ends when nothing can send events any more.
    drop(engine);
    let _ = printer.await;
    Ok(ending)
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

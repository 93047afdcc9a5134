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
        Confirmed, Counts, Ending, Event, Operator, Outcome,
        confirm::{Choice, ConfirmRequest, Failure},
    },
    lang::listed,
    procedures::{Goal, Prepared, Task},
    remote::script::lock::Lock,
    ui::plain::{self, Plain, json::Record},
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
    let mut stages = Stages::default();
    loop {
        let start = start_from(&session, &task, checked, console).await;
        let blockers = start.checked.observed.blocking();
        let prepared = match admit(hosts, start, position, powered_off, console) {
            Ok(prepared) => prepared,
            Err(ending) => {
                if let Some(recap) = &mut stages.recap {
                    recap.block(&blockers);
                }
                return stages.abandon(ending, console);
            }
        };
        let ending = match stages.run(hosts, &task, &prepared, flags, console).await {
            Ok(ending) => ending,
            Err(ending) => return stages.abandon(ending, console),
        };
        let Some(next) = prepared.then.clone().filter(|_| ending.outcome == Outcome::Done) else {
            let ending = stages.conclude(ending, &prepared, console);
            if ending.outcome == Outcome::Done {
                session.record_after(&task.goal).await;
            }
            return ending;
        };
        // In a repair, the next check can lead to a different stage than the forecast names.
        let known = prepared.forecast.stages.first().filter(|_| !matches!(next, Goal::Repair(_)));
        let title = known.map_or(next.title(), |stage| stage.title.as_str());
        console.say([tr!("[run] next: {title}", title)]);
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
        console.say([format!("[run] {why}")]);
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
    let mut stages = Stages::default();
    match stages.run(hosts, task, prepared, flags, console).await {
        Ok(ending) => {
            let has_started = stages.recap.as_ref().is_none_or(Recap::has_started);
            Ran { ending: stages.conclude(ending, prepared, console), has_started }
        }
        Err(ending) => Ran { ending: stages.abandon(ending, console), has_started: false },
    }
}

/// Prints the last line of a command that [`admit`] has refused.
pub fn abandon(ending: Ending, console: &Console) -> Ending {
    Stages::default().abandon(ending, console)
}

/// What the stages of a command have done so far. It gives them one count, one result and one exit code.
#[derive(Default)]
struct Stages {
    counts: Counts,
    recap: Option<Recap>,
}

impl Stages {
    /// Runs one stage, and returns an ending that covers the earlier ones too. The error is the ending of a stage that
    /// could not start.
    async fn run(
        &mut self,
        hosts: &Hosts,
        task: &Task,
        prepared: &Prepared,
        flags: Flags,
        console: &Console,
    ) -> Result<Ending, Ending> {
        hosts.begin_run(prepared);
        let operator = ByFlags { flags, two_person_approval: hosts.cluster().two_person_approval };
        let (events, arriving) = mpsc::unbounded_channel();
        let stop = console.stop.get_or_init(Arc::default).clone();
        let mut engine = prepared.engine(Arc::new(operator), events, stop).map_err(|e| cannot_start(e, console))?;
        let path = engine.run_log.path().display().to_string();
        console.tell(&Record::Start { run_log: &path }, [tr!("[run] run log: {path}", path)]);
        if let Some(text) = &prepared.shared_undo {
            console.tell(&Record::Note { text }, [format!("[run] {text}")]);
        }
        if !prepared.forecast.stages.is_empty() {
            console.tell(&Record::forecast(&prepared.forecast), plain::later_stages("[run]", &prepared.forecast));
        }
        let plain = Plain::new(console.printing.detail).between(self.counts.steps, &prepared.forecast);
        let recap = Recap::new(task.clone(), prepared, hosts.practice());
        let printer = tokio::spawn(events::print(arriving, flags.approve, plain, recap, console.clone()));
        let ending = engine.run(&prepared.steps).await;
        // The printer ends when nothing can send events any more.
        drop(engine);
        let mut stage = Counts { steps: prepared.steps.len(), ..Counts::default() };
        if let Ok((recap, ran)) = printer.await {
            stage.ran = ran;
            self.recap = Some(match self.recap.take() {
                Some(earlier) => recap.after(earlier),
                None => recap,
            });
        }
        Ok(self.counts.add(stage, ending, prepared.conclusion.as_deref()))
    }

    /// Prints the last lines of a command whose `last` stage has run.
    fn conclude(&self, ending: Ending, last: &Prepared, console: &Console) -> Ending {
        let ending = match &last.forecast.pause {
            Some(state) if ending.outcome == Outcome::Done => {
                Outcome::Done.because(tr!("{summary}; paused: {state}", summary = ending.why, state))
            }
            _ => ending,
        };
        self.print_end(&ending, Plain::default().lines(&Event::Finished(ending.outcome, ending.why.clone())), console);
        ending
    }

    /// Prints the last lines of a command whose next stage cannot start. The reason has already been printed.
    fn abandon(mut self, ending: Ending, console: &Console) -> Ending {
        self.print_end(&ending, vec![tr!("[run] exit code {code}", code = ending.outcome.code())], console);
        self.counts.add(Counts::default(), ending, None)
    }

    fn print_end(&self, ending: &Ending, last_lines: Vec<String>, console: &Console) {
        if !console.has_records() {
            console.say(self.recap.iter().flat_map(|recap| recap.lines(ending.outcome)).chain(last_lines));
        } else if let Some(recap) = &self.recap {
            console.record(&Record::Conclusion(&recap.conclusion(ending.outcome)));
        }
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

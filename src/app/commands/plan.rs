//! `banister plan` and `--dry-run`. They change nothing.

use super::no_tui::{Console, Position, admit, check, start_from};
use crate::{
    app::{
        cli::Format,
        options::{Flags, Printing, Stdout},
        output::print_lines,
        session::{Hosts, Session, Start},
    },
    engine::{
        Answers, Ending, Outcome, Prospect, Rehearsal,
        questions::{Ahead, Foreseen, foresee},
    },
    inspect::{Checked, Finding, json::FindingJson},
    procedures::{Prepared, Task},
    ui::{
        plain::{
            self,
            json::{Record, State},
        },
        runbook,
    },
};

/// The run that a plan stands for.
#[derive(Clone, Copy)]
pub struct DryRun<'a> {
    pub hosts: &'a Hosts,
    pub flags: Flags,
    pub powered_off: &'a [String],
}

impl DryRun<'_> {
    /// The ending of a run that is not even admitted.
    fn refusal(self, start: &Start) -> Option<Ending> {
        let start = Start {
            checked: start.checked.clone(),
            examination: start.examination.clone(),
            prepared: start.prepared.clone(),
        };
        // This console is never finished, so the lines of the real run are not printed.
        let silent = Console::new(Printing { is_quiet: true, ..Printing::default() });
        admit(self.hosts, start, Position::First, self.powered_off, &silent).err()
    }
}

pub async fn plan(run: DryRun<'_>, task: &Task, console: &Console) -> Ending {
    let (session, checked) = check(run.hosts, console).await;
    let task = session.instead(&task.goal, &checked).map_or_else(|| task.clone(), |goal| Task { goal, ..*task });
    let start = start_from(&session, &task, checked, console).await;
    Box::pin(print(run, &session, &task, start, console)).await
}

/// Prints the steps, and how the run would end. The outcome is that of the run.
pub async fn print(run: DryRun<'_>, session: &Session, task: &Task, start: Start, console: &Console) -> Ending {
    let refusal = run.refusal(&start);
    let Start { mut checked, examination, prepared } = start;
    let blocker = checked.observed.blocking().first().map(Finding::headline);
    // The steps of a blocked task still show what it would do.
    let prepared = match prepared {
        Some(prepared) => prepared.ok(),
        None => Box::pin(session.prepare_examined(task, &checked, &examination)).await.ok(),
    };
    let rehearsal = match (&prepared, &refusal) {
        (Some(prepared), None) => {
            Some(prepared.rehearse(Answers::Flags { takes_over_lock: run.flags.take_over }).await)
        }
        _ => None,
    };
    let prospect = match refusal {
        Some(ending) => Prospect::EndsAtStart(ending, Vec::new()),
        None => rehearsal.as_ref().map_or(Prospect::Completes, |rehearsal| rehearsal.prospect.clone()),
    };
    let Some(prepared) = prepared else {
        print_runbook(run, session, task, &checked, None, console).await;
        return announce(prospect, blocker, String::new(), console);
    };
    let summary =
        if is_markdown(console) { None } else { Some(print_steps(&prepared, rehearsal.as_ref(), console).await) };
    if let Prospect::EndsAtStart(_, blockers) = &prospect {
        checked.block(blockers.clone());
    }
    let checked = Checked { cluster: prepared.cx.cluster.clone(), ..checked };
    print_runbook(run, session, task, &checked, Some(&prepared), console).await;
    print_notes(&prepared, console);
    console.say(summary.iter().map(|summary| format!("[plan] {summary}")));
    announce(prospect, blocker, summary.unwrap_or_default(), console)
}

/// Says how the run would end, unless it would succeed. `blocker` is the first one of the preflight check.
fn announce(prospect: Prospect, blocker: Option<String>, summary: String, console: &Console) -> Ending {
    let show = |findings: &[Finding]| {
        if !findings.is_empty() {
            let lines = findings.iter().flat_map(|finding| plain::finding("[finding]", finding));
            console.tell(&Record::Blocked { step: None, findings: FindingJson::all(findings) }, lines);
        }
    };
    match prospect {
        Prospect::Completes => Outcome::Done.because(summary),
        Prospect::EndsAtStart(ending, _) if ending.outcome == Outcome::Failed => {
            console.mention(tr!("[plan] failed: {e}", e = ending.why));
            ending
        }
        Prospect::EndsAtStart(ending, blockers) => {
            show(&blockers);
            let blocker = blocker.unwrap_or(ending.why);
            console.say([tr!("[plan] the run would be blocked: {blocker}", blocker)]);
            ending.outcome.because(blocker)
        }
        Prospect::Incomplete(remaining) => {
            show(&remaining);
            let what = remaining.iter().map(Finding::headline).collect::<Vec<_>>().join(trs!("; "));
            let why = tr!("the run would do this work and then exit with code 4, because this remains: {what}", what);
            console.say([format!("[plan] {why}")]);
            Outcome::Refused.because(why)
        }
    }
}

fn is_markdown(console: &Console) -> bool {
    console.printing.stdout == Stdout::Events(Format::Markdown)
}

/// Prints nothing unless the format is Markdown.
async fn print_runbook(
    run: DryRun<'_>,
    session: &Session,
    task: &Task,
    checked: &Checked,
    prepared: Option<&Prepared>,
    console: &Console,
) {
    if is_markdown(console) {
        let Checked { cluster, observed, .. } = checked;
        let headline = || task.goal.headline(cluster, &|node| observed.is_part(cluster, node));
        let cover = runbook::Cover {
            title: prepared.and_then(|prepared| prepared.title.clone()).unwrap_or_else(headline),
            time: session.workplace(task).now(),
            is_simulated: run.hosts.practice(),
            notes: prepared.map(notes).unwrap_or_default(),
        };
        let later = prepared.map(|prepared| prepared.forecast.clone()).unwrap_or_default();
        let steps = foresee(prepared.map_or(&[][..], |prepared| &prepared.steps), &|_| ()).await;
        print_lines(runbook::markdown(&cover, cluster, &observed.findings, &steps, &later).lines());
    }
}

/// What the operator has to do or know before the run.
fn notes(prepared: &Prepared) -> Vec<String> {
    let power_off = prepared.must_be_off.iter().map(|host| {
        tr!(
            "Power off {host} before the run. With --no-tui, confirm that with --powered-off {host}.",
            host = host.plain()
        )
    });
    power_off.chain(prepared.shared_undo.clone()).collect()
}

fn print_notes(prepared: &Prepared, console: &Console) {
    for text in notes(prepared) {
        console.tell(&Record::Note { text: &text }, [format!("[plan] {text}")]);
    }
    if !prepared.forecast.stages.is_empty() {
        console.tell(&Record::forecast(&prepared.forecast), plain::later_stages("[plan]", &prepared.forecast));
    }
}

/// Prints the steps as text or JSON, and returns their summary.
async fn print_steps(prepared: &Prepared, rehearsal: Option<&Rehearsal>, console: &Console) -> String {
    let mut steps = foresee(&prepared.steps, &|_| ()).await;
    if let Some(rehearsal) = rehearsal {
        rehearsal.complete(&mut steps);
    }
    if console.has_records() {
        console.record(&Record::steps(&steps.iter().map(|step| step.info.clone()).collect::<Vec<_>>()));
        for step in &steps {
            console.record(&record_of(step));
        }
    } else {
        console.say(plain::steps(&steps, console.printing.detail));
    }
    let todo = steps.iter().filter(|step| !matches!(step.ahead, Ahead::Done(_))).count();
    let later = prepared.later_steps();
    if !prepared.forecast.has_all_steps() {
        let steps = steps.len();
        return tr!(
            "{todo} of {steps} steps to run in the first stage; each later one is planned after a new check",
            todo,
            steps
        );
    }
    tr!(
        "{todo} of {steps} steps to run; banister plans each one again just before it runs",
        todo = todo + later,
        steps = steps.len() + later
    )
}

fn record_of(Foreseen { info, ahead, .. }: &Foreseen) -> Record<'_> {
    let step = &info.id;
    match ahead {
        Ahead::Done(seen) => Record::Step { step, state: State::AlreadyDone { seen } },
        Ahead::Planned(plan) => Record::plan(step, plan),
        Ahead::Blocked(findings) => Record::Blocked { step: Some(step), findings: FindingJson::all(findings) },
        Ahead::Unreadable(why) => Record::NotPlanned { step, why },
        Ahead::Unknown => Record::NotPlanned { step, why: trs!("depends on what the earlier steps change") },
    }
}

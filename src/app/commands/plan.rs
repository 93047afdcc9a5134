//! `banister plan` and `--dry-run`. They change nothing.

use super::no_tui::{Console, check, start_from};
use crate::{
    actions::ActionError,
    app::{
        cli::Format,
        options::Stdout,
        output::print_lines,
        session::{Hosts, Session, Start},
    },
    engine::{Ending, Outcome, PhasedStep, Probe, event::StepInfo, questions::foresee},
    inspect::{Checked, json::FindingJson},
    procedures::{Masters, Prepared, Task},
    ui::{
        plain::{
            self,
            json::{Record, State},
        },
        runbook,
    },
};

pub async fn plan(hosts: &Hosts, task: &Task, console: &Console) -> Ending {
    let (session, checked) = check(hosts, console).await;
    let task = session.instead(&task.goal, &checked).map_or_else(|| task.clone(), |goal| Task { goal, ..*task });
    let start = start_from(&session, &task, checked, console).await;
    print(&session, &task, start, console).await
}

/// Prints each step with its current operations, diffs and undo.
pub async fn print(session: &Session, task: &Task, start: Start, console: &Console) -> Ending {
    let Start { checked, examination, prepared } = start;
    if checked.etcd.is_none() {
        print_runbook(task, &checked, &[], console).await;
        return Outcome::Refused.because(trs!("etcd does not respond"));
    }
    // The steps of a blocked task still show what it would do.
    let prepared = match prepared {
        Some(prepared) => prepared,
        None => session.prepare_examined(task, &checked, &examination).await,
    };
    let prepared = match prepared {
        Ok(prepared) => prepared,
        Err(e) => {
            console.mention(tr!("[plan] failed: {e}", e));
            return Outcome::Failed.because(e);
        }
    };
    let is_outage = checked.observed.nodes.is_err() && task.goal != Masters.into();
    let ending = probe_all(&prepared.steps, is_outage, console).await;
    let checked = Checked { cluster: prepared.cx.cluster.clone(), ..checked };
    print_runbook(task, &checked, &prepared.steps, console).await;
    print_notes(&prepared, console);
    console.say([format!("[plan] {}", ending.why)]);
    let Some(blocker) = checked.observed.blocking().first().map(crate::inspect::Finding::headline) else {
        return ending;
    };
    console.say([tr!("[plan] the run would be blocked: {blocker}", blocker)]);
    Outcome::Refused.because(blocker)
}

fn is_markdown(console: &Console) -> bool {
    console.printing.stdout == Stdout::Events(Format::Markdown)
}

/// Prints nothing unless the format is Markdown.
async fn print_runbook(task: &Task, checked: &Checked, steps: &[PhasedStep], console: &Console) {
    if is_markdown(console) {
        let Checked { cluster, observed, .. } = checked;
        let title = task.goal.headline(cluster, &|node| observed.is_part(cluster, node));
        let steps = foresee(steps, &|_| ()).await;
        print_lines(runbook::markdown(&title, cluster, &observed.findings, &steps).lines());
    }
}

fn print_notes(prepared: &Prepared, console: &Console) {
    let power_off = prepared.must_be_off.iter().map(|host| {
        tr!(
            "Power off {host} before the run. With --no-tui, confirm that with --powered-off {host}.",
            host = host.plain()
        )
    });
    let next = prepared.then.iter().map(|next| {
        tr!("A second procedure follows, and can only be planned after this one: {title}", title = next.title())
    });
    for text in power_off.chain(next) {
        console.tell(&Record::Note { text: &text }, [format!("[plan] {text}")]);
    }
}

/// Finds out which steps would run, and prints them as text or JSON.
async fn probe_all(steps: &[PhasedStep], is_outage: bool, console: &Console) -> Ending {
    console.record(&Record::steps(&steps.iter().map(StepInfo::of).collect::<Vec<_>>()));
    let mut todo = 0;
    let mut outcome = Outcome::Done;
    for step in steps {
        match step.probe().await {
            Ok(probe) => {
                todo += usize::from(matches!(probe, Probe::Todo(_)) || step.is_left_to_operator());
                if !is_markdown(console) {
                    print_step(step, &probe, todo > 0, console).await;
                }
            }
            Err(e) => {
                // During an outage, a step can depend on a service that an earlier one brings back.
                if todo == 0 || !is_outage {
                    outcome = Outcome::Failed;
                }
                print_not_planned(step, &e, console);
            }
        }
    }
    outcome.because(tr!(
        "{todo} of {steps} steps to run; banister plans each one again just before it runs",
        todo,
        steps = steps.len()
    ))
}

async fn print_step(step: &PhasedStep, probe: &Probe, is_after_changes: bool, console: &Console) {
    let id = &step.id();
    match probe {
        Probe::Done(seen) if !step.is_left_to_operator() => {
            let line = if is_after_changes && step.follows() {
                tr!("[plan] {id}: depends on what the earlier steps change", id)
            } else {
                tr!("[plan] {id}: nothing to do: {seen}", id, seen)
            };
            console.tell(&Record::Step { step: id, state: State::AlreadyDone { seen } }, [line]);
        }
        Probe::Blocked(findings) => {
            let prefix = tr!("{id} blocked:", id);
            let lines = findings.iter().flat_map(|finding| plain::finding(&prefix, finding));
            console.tell(&Record::Blocked { step: Some(id), findings: FindingJson::all(findings) }, lines);
        }
        Probe::Done(_) | Probe::Todo(_) => match step.preview().await {
            Ok(plan) => console.tell(&Record::plan(id, &plan.view), plain::plan(id, &step.title(), &plan.view)),
            // Not an error: the step may need a file that an earlier step creates.
            Err(e) => print_not_planned(step, &e, console),
        },
    }
}

fn print_not_planned(step: &PhasedStep, error: &ActionError, console: &Console) {
    let id = &step.id();
    let why = &error.to_string();
    console.tell(&Record::NotPlanned { step: id, why }, plain::not_planned(id, &step.title(), why));
}

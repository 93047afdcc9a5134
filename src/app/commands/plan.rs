//! `banister plan`. It changes nothing.

use super::no_tui::{Console, start};
use crate::{
    actions::ActionError,
    app::session::{Hosts, Start},
    engine::{Ending, Outcome, PhasedStep, Probe, event::StepInfo},
    inspect::json::FindingJson,
    procedures::Task,
    ui::plain::{
        self,
        json::{Record, State},
    },
};

/// Prints each step with its current operations, diffs and undo.
pub async fn plan(hosts: &Hosts, task: &Task, console: &Console) -> Ending {
    let (session, Start { checked, examination, prepared }) = start(hosts, task, console).await;
    if checked.etcd.is_none() {
        return Outcome::Refused.because(trs!("etcd does not answer"));
    }
    // The steps of a blocked task still show what it would do.
    let prepared = match prepared {
        Some(prepared) => prepared,
        None => session.prepare_examined(task, &checked, &examination).await,
    };
    let steps = match prepared {
        Ok(prepared) => prepared.steps,
        Err(e) => {
            console.say([tr!("[plan] failed: {e}", e)]);
            return Outcome::Failed.because(e);
        }
    };
    console.record(&Record::steps(&steps.iter().map(StepInfo::of).collect::<Vec<_>>()));
    let mut todo = 0;
    let mut failed = false;
    for step in &steps {
        match step.probe().await {
            Ok(probe) => {
                todo += usize::from(matches!(probe, Probe::Todo(_)));
                print_step(step, &probe, console).await;
            }
            Err(e) => {
                failed = true;
                print_not_planned(step, &e, console);
            }
        }
    }
    let summary = tr!(
        "{todo} of {steps} steps to run; banister plans each one again just before it runs",
        todo,
        steps = steps.len()
    );
    console.say([format!("[plan] {summary}")]);
    match checked.observed.blocking().first() {
        Some(blocker) => Outcome::Refused.because(blocker.headline()),
        None if failed => Outcome::Failed.because(summary),
        None => Outcome::Done.because(summary),
    }
}

async fn print_step(step: &PhasedStep, probe: &Probe, console: &Console) {
    let id = &step.id();
    match probe {
        Probe::Done(seen) => {
            let line = tr!("[plan] {id}: nothing to do: {seen}", id, seen);
            console.tell(&Record::Step { step: id, state: State::AlreadyDone { seen } }, [line]);
        }
        Probe::Blocked(findings) => {
            let prefix = tr!("{id} blocked:", id);
            let lines = findings.iter().flat_map(|finding| plain::finding(&prefix, finding));
            console.tell(&Record::Blocked { step: Some(id), findings: FindingJson::all(findings) }, lines);
        }
        Probe::Todo(_) => match step.preview().await {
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

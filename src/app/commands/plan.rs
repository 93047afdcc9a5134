//! `banister plan`. It changes nothing.

use super::no_tui::{check, print_lines};
use crate::{
    app::session::{Hosts, Start},
    engine::{Outcome, Probe},
    procedures::Task,
    ui::plain,
};

/// Prints each step with its current operations, diffs and undo.
pub async fn plan(hosts: &Hosts, task: &Task) -> Outcome {
    let (session, checked) = check(hosts).await;
    let Start { checked, prepared } = session.start(task, checked).await;
    print_lines(plain::preflight(&checked.observed));
    if checked.etcd.is_none() {
        return Outcome::Refused;
    }
    // The steps of a blocked task still show what it would do.
    let prepared = match prepared {
        Some(prepared) => prepared,
        None => session.prepare(task, &checked).await,
    };
    let steps = match prepared {
        Ok(prepared) => prepared.steps,
        Err(e) => {
            print_lines([tr!("[plan] failed: {e}", e)]);
            return Outcome::Failed;
        }
    };
    let mut todo = 0;
    let mut failed = false;
    for step in &steps {
        let id = step.id();
        let title = step.title();
        let lines = match step.probe().await {
            Ok(Probe::Done(seen)) => vec![tr!("[plan] {id}: nothing to do: {seen}", id, seen)],
            Ok(Probe::Blocked(findings)) => {
                let prefix = tr!("{id} blocked:", id);
                findings.iter().flat_map(|f| plain::finding(&prefix, f)).collect()
            }
            Ok(Probe::Todo(_)) => {
                todo += 1;
                match step.preview().await {
                    Ok(plan) => plain::plan(&id, &title, &plan.view),
                    // Not an error: the step may need a file that an earlier step creates.
                    Err(e) => plain::not_planned(&id, &title, &e.to_string()),
                }
            }
            Err(e) => {
                failed = true;
                plain::not_planned(&id, &title, &e.to_string())
            }
        };
        print_lines(lines);
    }
    print_lines([tr!(
        "[plan] {todo} of {steps} steps to run; banister plans each one again just before it runs",
        todo,
        steps = steps.len()
    )]);
    if !checked.observed.blocking().is_empty() {
        Outcome::Refused
    } else if failed {
        Outcome::Failed
    } else {
        Outcome::Done
    }
}

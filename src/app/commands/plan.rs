//! `banister plan` and `banister check`. Both are read-only.

use super::no_tui::{asker, check, print_lines};
use crate::{
    app::{
        Task,
        session::{Hosts, Session},
    },
    engine::{Phase, Probe, event::Outcome},
    inspect::{
        Checked, Severity,
        json::as_json,
        show::{self, show},
    },
    remote::clean,
    ui::plain,
};

/// Runs the preflight check and prints the result.
pub async fn preflight(hosts: &Hosts, fail_on: Severity) -> Outcome {
    let (_, checked) = check(hosts).await;
    crate::app::tui::welcome::keep_check(&checked);
    let now = jiff::Timestamp::now().as_second();
    let width = crossterm::terminal::size().map_or(show::DEFAULT_WIDTH, |(columns, _)| usize::from(columns));
    let text = show(&checked.cluster, &checked.observed, now, width.max(show::DEFAULT_WIDTH));
    print_lines(text.lines());
    outcome(&checked, fail_on)
}

/// Whether a finding is at least this severe.
fn outcome(checked: &Checked, fail_on: Severity) -> Outcome {
    let fails = checked.observed.findings.iter().any(|finding| finding.severity >= fail_on);
    if fails { Outcome::Refused } else { Outcome::Done }
}

/// Runs the preflight check and prints the result as JSON, in one line. Everything else goes to standard error.
pub async fn preflight_json(hosts: &Hosts, fail_on: Severity) -> Outcome {
    for notice in &hosts.cluster().notices {
        eprintln!("{}", clean::line(&notice.text));
    }
    let checked = Session::new(hosts, asker(), None).check().await;
    print_lines([as_json(&checked.cluster, &checked.observed).to_string()]);
    outcome(&checked, fail_on)
}

/// Prints each step with its current operations, diffs and undo.
pub async fn plan(hosts: &Hosts, through: Phase) -> Outcome {
    let (session, checked) = check(hosts).await;
    let checked = Session::for_task(checked, Task::apply(Some(through)));
    print_lines(plain::preflight(&checked.observed));
    if checked.etcd.is_none() {
        return Outcome::Refused;
    }
    let steps = match session.steps(&checked, Task::apply(Some(through))).await {
        Ok(steps) => steps.list,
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

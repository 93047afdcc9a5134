//! `banister check`. It changes nothing.

use super::no_tui::{asker, check, print_lines};
use crate::{
    app::{
        paths,
        session::{Hosts, Session},
        tui::welcome,
    },
    engine::Outcome,
    inspect::{
        Checked, Severity,
        json::as_json,
        show::{self, show},
    },
    procedures::offer::Situation,
    remote::clean,
};

/// Runs the preflight check and prints the result.
pub async fn print(hosts: &Hosts, fail_on: Severity) -> Outcome {
    let (session, checked) = check(hosts).await;
    let checked = session.with_blockers_of_steps(checked).await;
    welcome::keep_check(&checked);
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
pub async fn print_json(hosts: &Hosts, fail_on: Severity) -> Outcome {
    for notice in &hosts.cluster().notices {
        eprintln!("{}", clean::line(&notice.text));
    }
    let session = Session::new(hosts, asker(), None);
    let checked = session.with_blockers_of_steps(session.check().await).await;
    let Checked { cluster, observed, .. } = &checked;
    let now =
        Situation { cluster, observed, history: &paths::history(cluster), time: jiff::Timestamp::now().as_second() };
    print_lines([as_json(cluster, observed, &now.as_json()).to_string()]);
    outcome(&checked, fail_on)
}

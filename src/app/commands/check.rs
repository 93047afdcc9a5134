//! `banister check`. It changes nothing.

use std::{
    fs::Permissions,
    io::{self, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::Path,
};

use super::no_tui::{Console, check};
use crate::{
    app::{
        cli::{CheckArgs, CheckFormat},
        exit::Code,
        options::Printing,
        output::print_lines,
        paths,
        session::{Hosts, Session},
        tui::welcome,
    },
    engine::Outcome,
    inspect::{
        Checked, Severity,
        json::as_json,
        prometheus::Metrics,
        show::{self, show},
    },
    procedures::offer::Situation,
};

/// Runs the preflight check and prints the result.
pub async fn run(hosts: &Hosts, args: &CheckArgs, console: &Console) -> Code {
    let (session, checked) = check(hosts, console).await;
    let (checked, now) = Box::pin(complete(hosts, &session, checked, args)).await;
    let report = checked.for_report(now);
    let Checked { cluster, observed, .. } = &report;

    match args.output {
        CheckFormat::Json => {
            let history = &paths::history(cluster);
            let situation = Situation { cluster, observed: &checked.observed, history, time: now };
            print_lines([as_json(cluster, observed, &situation.as_json()).to_string()]);
        }
        // Standard output is for the metrics.
        CheckFormat::Prometheus if args.textfile.is_none() => {}
        CheckFormat::Text | CheckFormat::Prometheus => {
            welcome::keep_check(&report);
            print_lines(text(&report, console.printing, now).lines());
        }
    }
    publish(&Metrics::of(cluster, observed, now), args, console)?;
    let outcome = if has_finding(&report, args.fail_on.into()) { Outcome::Refused } else { Outcome::Done };
    Ok(outcome.code())
}

/// Adds the findings that a preflight check lacks. Also returns the time, in seconds since the epoch.
pub(super) async fn complete(hosts: &Hosts, session: &Session, checked: Checked, args: &CheckArgs) -> (Checked, i64) {
    let mut checked = session.with_blockers_of_steps(session.with_blockers_of_repair(checked).await).await;
    let now = jiff::Timestamp::now().as_second();
    checked.read_backups(&hosts.home().backups(hosts.cluster()), args.backup_ages.into(), now);
    checked.order_by_consequence();
    (checked, now)
}

/// Without a cluster, the metrics of an earlier check must not stay: they can say that all is well.
pub fn publish_no_cluster(args: &CheckArgs, console: &Console) -> Result<(), u8> {
    let now = jiff::Timestamp::now().as_second();
    publish(&Metrics::of_unknown(&args.source().to_string_lossy(), now), args, console)
}

fn text(checked: &Checked, printing: Printing, now: i64) -> String {
    if printing.is_quiet && !has_finding(checked, Severity::Warn) {
        return String::new();
    }
    let width = crossterm::terminal::size().map_or(show::DEFAULT_WIDTH, |(columns, _)| usize::from(columns));
    show(&checked.cluster, &checked.observed, now, width.max(show::DEFAULT_WIDTH), printing.detail)
}

fn has_finding(checked: &Checked, at_least: Severity) -> bool {
    checked.observed.findings.iter().any(|finding| finding.severity >= at_least)
}

/// Writes or prints the metrics, if the flags ask for them.
fn publish(metrics: &Metrics<'_>, args: &CheckArgs, console: &Console) -> Result<(), u8> {
    if let Some(path) = &args.textfile {
        replace_file(path, &metrics.to_string()).map_err(|why| {
            let path = path.display();
            console.bad_input(tr!("cannot write {path}: {why}; check free space and permissions", path, why))
        })?;
    } else if args.output == CheckFormat::Prometheus {
        print_lines(metrics.to_string().lines());
    }
    Ok(())
}

/// The collector runs as another user, and can read at any moment. It ignores the temporary file, which is no `.prom`.
fn replace_file(path: &Path, text: &str) -> io::Result<()> {
    if path.symlink_metadata().is_ok_and(|old| !old.is_file()) {
        return Err(io::Error::other(trs!("it is a directory, a link or a device")));
    }
    let mut file = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(path))?;
    file.write_all(text.as_bytes())?;
    file.as_file().set_permissions(Permissions::from_mode(0o644))?;
    file.as_file().sync_all()?;
    file.persist(path)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::inspect::findings::fixture::{Base, NOW};

    #[test]
    fn quiet_prints_warnings_but_no_notes() {
        let quietly = |base: Base| {
            let checked = Checked { observed: Arc::new(base.observed()), cluster: Arc::new(base.cluster), etcd: None };
            text(&checked, Printing { is_quiet: true, ..Printing::default() }, NOW)
        };
        assert_eq!(quietly(Base::healthy()), "");
        assert!(quietly(Base::with(|base| base.down("node01"))).contains("WARN   node01"));
    }
}

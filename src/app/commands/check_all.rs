//! `banister check --all`: one row for each saved cluster.

use std::{path::Path, sync::Arc};

use futures::{StreamExt as _, stream};

use super::{
    check::complete,
    no_tui::{Console, asker},
};
use crate::{
    app::{
        cli::{CheckArgs, CheckFormat},
        exit::Code,
        output::print_lines,
        paths,
        session::{Hosts, Session},
        tui::welcome,
    },
    cluster::{Cluster, file},
    engine::Outcome,
    inspect::{
        Severity,
        overview::{self, Row},
        show::DEFAULT_WIDTH,
    },
    remote::Asker,
};

/// Clusters that are checked at the same time. Each has a connection to every one of its hosts.
const AT_ONCE: usize = 8;

pub async fn run(args: &CheckArgs, console: &Console) -> Code {
    if args.output == CheckFormat::Prometheus {
        return Err(console.bad_input(trs!("--all prints text or JSON; for metrics, check each cluster separately")));
    }
    let dir = paths::config();
    let files = welcome::yaml_files(&dir);
    if files.is_empty() {
        return Err(console.bad_input(tr!(
            "{dir} has no saved clusters; save one with `banister check ADDRESS --save NAME`",
            dir = dir.display()
        )));
    }
    // One for all clusters, so that their prompts do not overlap.
    let asker = asker();
    let checks = stream::iter(&files).map(|path| Box::pin(check(path, args, asker.clone())));
    let mut rows: Vec<_> = checks.buffer_unordered(AT_ONCE).collect().await;
    rows.sort_by(|a, b| a.path().cmp(b.path()));

    let has_failed = rows.iter().any(|row| row.severity() >= Severity::from(args.fail_on));
    if args.output == CheckFormat::Json {
        print_lines([overview::as_json(&rows).to_string()]);
    } else {
        rows.retain(|row| !args.quiet || row.severity() >= Severity::Warn);
        let width = crossterm::terminal::size().map_or(DEFAULT_WIDTH, |(columns, _)| usize::from(columns));
        print_lines(overview::table(&rows, width.max(DEFAULT_WIDTH)));
    }
    Ok(if has_failed { Outcome::Refused } else { Outcome::Done }.code())
}

async fn check(path: &Path, args: &CheckArgs, asker: Arc<dyn Asker>) -> Row {
    let cluster = match file::load(path) {
        Ok(cluster) => Cluster { thresholds: args.thresholds.into(), ..cluster },
        Err(errors) => return Row::of_invalid(&errors),
    };
    let hosts = Hosts::Real(Arc::new(cluster));
    let session = Session::new(&hosts, asker, None);
    let checked = Box::pin(session.check()).await;
    let (checked, now) = Box::pin(complete(&hosts, &session, checked, args)).await;
    let report = checked.for_report(now);
    welcome::keep_check(&report);
    Row::of(&report, now)
}

//! `banister report`, and the report that a run leaves next to its run log.

use std::path::PathBuf;

use super::no_tui::{print_lines, print_messages};
use crate::{
    app::{
        cli::{Output, ReportArgs, old_json},
        exit::Code,
        paths,
    },
    cluster::Cluster,
    engine::{Outcome, report::Report},
    inspect::json::cleaned,
    procedures::{RunLogDir, history},
};

/// `None` if there are no run logs.
fn read(home: &paths::Home, cluster: &Cluster) -> Result<Option<Report>, String> {
    history::report(&RunLogDir(home.run_logs(cluster)), cluster, &home.backups(cluster))
}

/// Writes the report next to the run logs. `None` if there are none.
pub fn write(home: &paths::Home, cluster: &Cluster) -> Result<Option<PathBuf>, String> {
    let Some(report) = read(home, cluster)? else { return Ok(None) };
    let path = home.run_logs(cluster).join("report.md");
    paths::write_private(&path, &report.markdown())
        .map_err(|why| tr!("{path}: {why}; check free space and permissions", path = path.display(), why))?;
    Ok(Some(path))
}

/// Prints the report. Returns the exit code.
pub fn print(home: &paths::Home, cluster: &Cluster, args: &ReportArgs) -> Code {
    let run_logs = home.run_logs(cluster);
    let report = read(home, cluster).map_err(|e| {
        eprintln!("banister: {e}");
        Outcome::Failed.code()
    })?;
    let Some(report) = report else {
        let name = &cluster.name;
        let path = run_logs.display();
        print_messages([tr!("no run logs of {name} in {cluster}", name, cluster = path)]);
        return Err(Outcome::Failed.code());
    };
    let text = match args.output {
        Output::Json if args.has_old_keys => format!("{:#}", cleaned(old_json(&report))),
        Output::Json => format!("{:#}", cleaned(serde_json::to_value(&report).unwrap_or_default())),
        Output::Markdown => report.markdown(),
    };
    print_lines(text.trim_end().lines());
    Ok(Outcome::Done.code())
}

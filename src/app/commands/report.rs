//! `banister report`, and the report that a run leaves next to its run log.

use std::{
    io::{self, BufWriter, Write},
    path::PathBuf,
};

use serde::{
    Serialize, Serializer,
    ser::{Error, SerializeMap, SerializeSeq},
};
use serde_json::json;

use crate::{
    app::{
        cli::{Output, ReportArgs},
        exit::Code,
        output::{Stream, print_error, print_lines, print_messages},
        paths,
        session::{Hosts, Session},
    },
    cluster::Cluster,
    engine::Outcome,
    inspect::json::cleaned,
    procedures::{RunLogDir, history::FullReport},
    remote::script::lock::Lock,
};

/// Writes the report next to the run logs. `None` if there are none.
pub fn write(home: &paths::Home, cluster: &Cluster) -> Result<Option<PathBuf>, String> {
    let run_logs = RunLogDir(home.run_logs(cluster));
    let Some(report) = FullReport::open(&run_logs, cluster, &home.backups(cluster))? else { return Ok(None) };
    let path = run_logs.0.join("report.md");
    let failed = |why: io::Error| tr!("{path}: {why}; check free space and permissions", path = path.display(), why);
    let mut file = paths::create_private(&path).map_err(failed)?;
    report.markdown(|part| file.write_all(part.as_bytes()).map_err(failed))?;
    Ok(Some(path))
}

/// Fetches the run logs of the other operators, and prints the report.
pub async fn run(hosts: &Hosts, args: &ReportArgs) -> Code {
    let mut lock = None;
    if !args.local {
        let masters = hosts.cluster().masters.target().map(|node| node.name.clone()).collect();
        if let Some(fetched) = Session::new(hosts, super::no_tui::asker(), None).fetch_history(masters).await {
            print_messages(
                fetched.problem.map(|why| tr!("the report may lack the runs of other machines: {why}", why)),
            );
            lock = fetched.lock;
        }
    }
    print(&hosts.home(), hosts.cluster(), lock, args)
}

/// Prints the report from the run logs on this machine. `lock` is that of a run that is working. Returns the exit code.
pub fn print(home: &paths::Home, cluster: &Cluster, lock: Option<Lock>, args: &ReportArgs) -> Code {
    let run_logs = RunLogDir(home.run_logs(cluster));
    let failed = |why: String| {
        print_error(why);
        Outcome::Failed.code()
    };
    let Some(mut report) = FullReport::open(&run_logs, cluster, &home.backups(cluster)).map_err(failed)? else {
        let name = &cluster.name;
        let path = run_logs.0.display();
        print_messages([tr!("no run logs of {name} in {cluster}", name, cluster = path)]);
        return Err(Outcome::Failed.code());
    };
    report.lock = lock;
    let printed = match args.output {
        Output::Json => print_json(&Json(&report)),
        Output::Markdown => report.markdown(|part| {
            print_lines(part.lines());
            Ok(())
        }),
    };
    printed.map_err(failed)?;
    Ok(Outcome::Done.code())
}

fn print_json(json: &Json<'_>) -> Result<(), String> {
    let mut out = BufWriter::new(Stream::Output);
    serde_json::to_writer_pretty(&mut out, json).map_err(|error| error.to_string())?;
    writeln!(out).map_err(|error| error.to_string())
}

/// The report as JSON, whose runs are read while it is being written.
struct Json<'a>(&'a FullReport<'a>);

impl Serialize for Json<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let frame = cleaned(json!(self.0.frame));
        let mut map = serializer.serialize_map(None)?;
        for (key, value) in frame.as_object().into_iter().flatten() {
            if key == "runs" {
                map.serialize_entry(key, &JsonRuns(self.0))?;
            } else {
                map.serialize_entry(key, value)?;
            }
        }
        map.end()
    }
}

struct JsonRuns<'a>(&'a FullReport<'a>);

impl Serialize for JsonRuns<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut list = serializer.serialize_seq(None)?;
        let mut written = Ok(());
        let read = self.0.for_each_run(|run| {
            written = list.serialize_element(&cleaned(json!(run)));
            written.as_ref().copied().map_err(ToString::to_string)
        });
        written?;
        read.map_err(S::Error::custom)?;
        list.end()
    }
}

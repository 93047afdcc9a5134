//! The subcommands of `banister config` and `banister encryption` that only read. They record nothing.

use serde_json::Value;

use super::no_tui::asker;
use crate::{
    app::{
        cli::{ReadArgs, ReadFormat},
        output::print_lines,
        session::{Hosts, Session},
    },
    engine::Outcome,
    inspect::{
        encryption::Status,
        settings::{Key, Values},
        show::DEFAULT_WIDTH,
    },
};

/// Prints a result. Returns the exit code.
fn print(args: &ReadArgs, lines: Vec<String>, json: &Value, is_complete: bool) -> u8 {
    match args.output {
        ReadFormat::Text => print_lines(lines),
        ReadFormat::Json => print_lines([json.to_string()]),
    }
    if is_complete { Outcome::Done } else { Outcome::Refused }.code()
}

/// Adds the fields with which every JSON result begins.
fn with_header(hosts: &Hosts, mut result: Value) -> Value {
    let header = [("version".to_owned(), 1.into()), ("cluster".to_owned(), hosts.cluster().name.as_str().into())];
    header.into_iter().chain(result.as_object_mut().map(std::mem::take).unwrap_or_default()).collect()
}

/// Differences are no error. It fails only if no host can be read.
pub async fn diff(hosts: &Hosts, args: &ReadArgs) -> u8 {
    let report = Box::pin(Session::new(hosts, asker(), None).compare_configuration()).await;
    let width = crossterm::terminal::size().map_or(DEFAULT_WIDTH, |(columns, _)| usize::from(columns));
    let lines = report.text(width.max(DEFAULT_WIDTH)).lines().map(str::to_owned).collect();
    print(args, lines, &report.json(), !report.hosts.is_empty())
}

pub async fn get(hosts: &Hosts, args: &ReadArgs, keys: &[Key]) -> u8 {
    let session = Session::new(hosts, asker(), None);
    let values = Box::pin(Values::read(&Box::pin(session.look()).await, &session.reader(), keys)).await;
    let unread = values.unread.iter().map(|why| tr!("# not read: {why}", why));
    print(
        args,
        values.lines().into_iter().chain(unread).collect(),
        &with_header(hosts, values.json()),
        values.unread.is_empty(),
    )
}

pub async fn encryption_status(hosts: &Hosts, args: &ReadArgs) -> u8 {
    let session = Session::new(hosts, asker(), None);
    match Box::pin(Status::read(&Box::pin(session.look()).await, &session.reader())).await {
        Ok(status) => print(
            args,
            status.lines(&hosts.cluster().argument()),
            &with_header(hosts, status.json()),
            !status.has_unreadable(),
        ),
        Err(why) => {
            let why = crate::remote::clean::line(&why);
            let json = serde_json::json!({ "state": "unknown", "error": why });
            print(
                args,
                vec![tr!("The state of the encryption is unknown: {why}", why)],
                &with_header(hosts, json),
                false,
            )
        }
    }
}

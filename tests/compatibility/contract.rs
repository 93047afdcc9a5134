//! Snapshots of what scripts rely on. A new line is harmless. A command, flag, value or key that is gone breaks scripts,
//! so it needs an upgrade step in the changelog.

use std::collections::BTreeSet;

use banister::{
    inspect::{Checked, json::as_json},
    procedures::{history::Summary, offer::Situation},
};
use serde_json::Value;

use super::home::{Home, fixture};
use crate::support::{harness::TestCluster, look::settings};

#[test]
fn the_help_of_every_command() {
    let home = Home::new();
    let overview = home.output(&["--help"]);
    let list = overview.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    // The other lines continue a description.
    let commands = list.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let mut pages = vec![overview.clone()];
    for command in commands.filter(|name| !["", "help"].contains(name)) {
        pages.push(format!("==== {command}\n{}", home.output(&[command, "--help"])));
    }
    let help: Vec<_> =
        pages.iter().flat_map(|page| page.lines()).map(str::trim_end).filter(|line| !line.is_empty()).collect();
    settings().bind(|| insta::assert_snapshot!("contract-help", help.join("\n")));
}

/// The path and the type of every value.
pub fn paths(path: &str, value: &Value) -> BTreeSet<String> {
    let leaf = |kind: &str| BTreeSet::from([format!("{path}: {kind}")]);
    match value {
        Value::Object(entries) => {
            entries.iter().flat_map(|(key, value)| paths(&format!("{path}.{key}"), value)).collect()
        }
        Value::Array(items) if items.is_empty() => leaf("empty list"),
        Value::Array(items) => items.iter().flat_map(|item| paths(&format!("{path}[]"), item)).collect(),
        Value::Null => leaf("null"),
        Value::Bool(_) => leaf("boolean"),
        Value::Number(_) => leaf("number"),
        Value::String(_) => leaf("string"),
    }
}

fn keys(value: &Value) -> String {
    Vec::from_iter(paths("", value)).join("\n")
}

#[tokio::test]
async fn the_keys_of_a_check() {
    let checked = TestCluster::new("etcd-3.4").look().await;
    let Checked { cluster, observed, .. } = &checked;
    let situation =
        Situation { cluster, observed, history: &Summary::default(), time: jiff::Timestamp::now().as_second() };
    let json = as_json(cluster, observed, &situation.as_json());
    settings().bind(|| insta::assert_snapshot!("contract-check-keys", keys(&json)));
}

#[test]
fn the_keys_of_a_report() {
    let home = Home::with_run_log(&fixture("5007e7a", "run.jsonl"));
    let json = home.output(&["report", "etcd-3.4", "-o", "json"]).parse().unwrap();
    settings().bind(|| insta::assert_snapshot!("contract-report-keys", keys(&json)));
}

//! The output of `report --json`: the JSON of `report -o json`, with the old names of keys and steps.

use serde_json::Value;

use crate::{
    engine::report::{Report, Run},
    old_names::{FLAGS, REPORT_KEYS, STEP_KINDS},
};

pub fn old_run(run: &Run) -> Value {
    let mut run = run.clone();
    for done in &mut run.steps {
        done.step = old_step(&done.step);
        done.confirmed_by = FLAGS.old(&done.confirmed_by).into();
    }
    for found in &mut run.found {
        found.step = old_step(&found.step);
    }
    with_old_keys(serde_json::to_value(run).unwrap_or_default())
}

/// Converts a report that has no runs.
pub fn old_frame(report: &Report) -> Value {
    let mut report = report.clone();
    for (step, _) in &mut report.undo {
        *step = old_step(step);
    }
    with_old_keys(serde_json::to_value(report).unwrap_or_default())
}

/// `name` is `[undo:]KIND[@HOST]`.
fn old_step(name: &str) -> String {
    let without_host = name.split_once('@').map_or(name, |(kind, _)| kind);
    let kind = without_host.split_once(':').map_or(without_host, |(_, kind)| kind);
    name.replacen(kind, STEP_KINDS.old(kind), 1)
}

fn with_old_keys(value: Value) -> Value {
    match value {
        Value::Object(entries) => {
            entries.into_iter().map(|(key, value)| (REPORT_KEYS.old(&key).to_owned(), with_old_keys(value))).collect()
        }
        Value::Array(items) => items.into_iter().map(with_old_keys).collect(),
        other => other,
    }
}

//! Reports from the run logs that released commits have written.

use std::path::Path;

use serde_json::Value;

use super::home::{Home, RELEASES, fixture};

/// Each step that can be undone, with the number of its actions. Their wording can change.
fn undo_of(report: &Value) -> Vec<String> {
    let line = |step: &Value| format!("{}: {}", step[0], step[1].as_array().unwrap().len());
    report["undo"].as_array().unwrap().iter().map(line).collect()
}

#[test]
fn the_report_has_all_that_the_release_has_reported() {
    for release in RELEASES {
        let home = Home::with_run_log(&fixture(release, "run.jsonl"));
        let today: Value = home.output(&["report", "etcd-3.4", "-o", "json"]).parse().unwrap();
        let then = std::fs::read_to_string(fixture(release, "report.json")).unwrap();
        // The report of 80fa4f5 had other names for two keys.
        let then = then.replace("\"acts\":", "\"actions\":").replace("\"proofs\":", "\"results\":");
        let then: Value = then.parse().unwrap();
        for key in ["version", "cluster", "stamp"] {
            assert_eq!(today[key], then[key], "{release}: {key}");
        }
        assert!(today["backups"].as_str().unwrap().ends_with("/.local/share/banister/practice-3.4"));
        for (key, value) in then["runs"][0].as_object().unwrap() {
            assert_eq!(&today["runs"][0][key], value, "{release}: {key}");
        }
        assert_eq!(undo_of(&today), undo_of(&then), "{release}");
    }
}

#[test]
fn a_run_log_of_format_1_has_a_report() {
    let home = Home::with_run_log(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/journal/v1.jsonl"));
    let report: Value = home.output(&["report", "etcd-3.4", "-o", "json"]).parse().unwrap();
    assert_eq!(report["runs"][0]["steps"][0]["results"][0], "healthy");
    assert_eq!(undo_of(&report), ["\"etcd.join@master04\": 2"]);
}

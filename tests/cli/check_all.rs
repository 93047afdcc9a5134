//! `banister check --all`.

use std::sync::Arc;

use banister::inspect::{
    Checked, Severity,
    overview::{self, Row},
};
use serde_json::{Value, json};
use unicode_width::UnicodeWidthStr as _;

use super::shell::{Home, assert_has, exits, offline, write};
use crate::support::harness::TestCluster;

#[test]
fn an_unreachable_cluster_and_an_invalid_file_each_have_a_row() {
    let home = offline();
    write(&home.path(".config/banister/broken.yaml"), "cluster: x\nmasters: 3\n");
    for line in ["check --all", "check --all --quiet"] {
        let out = exits(&home, line, 4).out;
        let rows: Vec<_> = out.lines().collect();
        assert_has(rows[0], &["CLUSTER", "VERSION", "QUORUM", "EXPIRY", "BACKUP", "WORST FINDING"]);
        assert_has(rows[1], &["broken", "BLOCK invalid file"]);
        assert_has(rows[2], &["prod", "BLOCK unreachable"]);
    }
    let json: Value = exits(&home, "check --all -o json", 4).out.parse().unwrap();
    let [broken, prod] = &json["clusters"].as_array().unwrap()[..] else { panic!("{json}") };
    assert_has(broken["error"].as_str().unwrap(), &["broken.yaml:2:"]);
    assert_eq!(
        json!([prod["name"], prod["state"], prod["worst"]["code"]]),
        json!(["prod", "unreachable", "host.no-answer"])
    );
}

#[test]
fn checking_all_needs_saved_clusters_and_takes_no_cluster() {
    assert_has(&exits(&Home::new(), "check --all", 2).err, &["no saved clusters"]);
    let home = offline();
    for line in ["check --all prod", "check --all -o prometheus", "check --all --textfile m.prom"] {
        exits(&home, line, 2);
    }
}

fn saved_as(checked: &Checked, name: &str) -> Row {
    let mut checked = checked.clone();
    Arc::make_mut(&mut checked.cluster).path = format!("{name}.yaml").into();
    Row::of(&checked, jiff::Timestamp::now().as_second())
}

#[tokio::test(start_paused = true)]
async fn the_rows_of_saved_clusters_have_their_figures_and_fit_80_columns() {
    let healthy = TestCluster::unchanged("kubeadm").look().await;
    let expired = TestCluster::unchanged("all-expired").look().await;
    let rows = [saved_as(&healthy, "prod"), saved_as(&expired, "staging")];
    assert_eq!(rows.each_ref().map(Row::severity), [Severity::Info, Severity::Block]);
    let lines = overview::table(&rows, 80);
    assert_has(&lines[1], &["prod", "v1.36", "3/3", " d ", "none"]);
    assert_has(&lines[2], &["staging", "EXPIRED", "BLOCK "]);
    assert_eq!(lines[3], "", "each cluster has one line: {lines:#?}");
    let json = overview::as_json(&rows);
    assert_eq!((&json["clusters"][0]["etcd"]["can_lose"], &json["clusters"][0]["worst"]), (&json!(1), &Value::Null));

    let long = overview::table(&[saved_as(&expired, &"n".repeat(63))], 80);
    assert!(lines.iter().chain(&long).all(|line| line.width() <= 80), "{lines:#?} {long:#?}");
}

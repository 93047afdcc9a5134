//! `banister report` after a complete run.

use super::secrets::Secrets;
use crate::{
    banister::{Desk, Ran},
    hosts::Lab,
    results::written,
};

/// Checks that the report has every host, diff and result of a run, and that no file of the run contains a secret.
pub fn names_all_and_no_secret(lab: &Lab, desk: &Desk) {
    let file = lab.cluster_file();
    let markdown = desk.run(&["report"], &file).with_code(0);
    for host in lab.all() {
        assert!(markdown.said.contains(&host.name), "the report does not name {}", host.name);
    }
    let manifest = "master03:/etc/kubernetes/manifests/kube-apiserver.json";
    let new = format!("https://{}:2379", lab.new_masters[1].address);
    let markdown =
        ["approved by operator", "```diff", manifest, "- verified: ", "## Steps that you can still roll back"]
            .into_iter()
            .fold(markdown, Ran::saying);
    let (_, diff) = markdown.said.split_once(manifest).expect("the diff");
    let (diff, _) = diff.split_once("\n```\n").expect("its end");
    let added: Vec<_> = diff.lines().filter(|l| l.starts_with('+')).collect();
    assert!(added.iter().any(|l| l.contains("--etcd-servers=") && l.contains(&new)), "{diff}");

    let json = desk.run(&["report", "-o", "json"], &file).with_code(0);
    let report: serde_json::Value = serde_json::from_str(&json.said).expect("JSON");
    let steps = report["runs"][0]["steps"].as_array().expect("steps");
    assert!(steps.len() > 30, "{} steps", steps.len());
    for step in steps {
        let name = &step["step"];
        assert!(step["milliseconds"].is_u64(), "{name}: no duration");
        assert!(step["error"].is_null(), "{name}: {}", step["error"]);
        assert!(step["results"].as_array().is_some_and(|r| !r.is_empty()), "{name}: no result");
    }
    let undo = report["undo"].as_array().expect("what can be taken back");
    assert!(undo.iter().any(|u| u[0] == "etcd.join@master04"), "{undo:?}");

    let secrets = Secrets::of(lab);
    for (what, text) in [("the report", &markdown.said), ("the report's JSON", &json.said)] {
        secrets.assert_none_in(what, text);
    }
    for text in written(desk) {
        secrets.assert_none_in("what the run wrote down", &text);
    }
}

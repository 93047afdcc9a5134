//! The commands in the texts, including those that no scenario reaches.

use regex::Regex;

use crate::{sources::texts::texts, support::advice::mentions};

#[test]
fn every_command_in_a_text_parses() {
    let placeholder = Regex::new(r"\{\w+\}").unwrap();
    let version = Regex::new(r"\{(version|to|from|newest)\}").unwrap();
    let mut all = Vec::new();
    // The run-time tests cover a command whose name is a placeholder.
    for text in texts().0.iter().filter(|text| !text.key.contains("`banister {")) {
        let key = version.replace_all(&text.key, "1.36.3").replace("{key}", "apiserver.event-ttl");
        let found = mentions(&placeholder.replace_all(&key, "prod"));
        all.extend(found.into_iter().map(|one| one.task.map_err(|why| format!("{}: {why}", text.place))));
    }
    let wrong: Vec<_> = all.iter().filter_map(|one| one.clone().err()).collect();
    assert!(all.len() > 50 && wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_command_is_due_in_any_sentence_that_has_no_condition() {
    let due = |advice| mentions(advice).iter().map(|one| one.is_due).collect::<Vec<_>>();
    assert_eq!(due("Keep the file. Run `banister renew`; if it fails, run `banister repair`."), [true, false]);
    assert_eq!(due("If it is lost, replace it. Power it off, or rejoin it with `banister restore`."), [true]);
    assert_eq!(due("Start etcd first. Run `banister defrag`."), [false]);
    for wrong in ["`banister renew --every`", "`banister heal`", "`banister ca rotate prod --round fourth`"] {
        assert!(mentions(wrong)[0].task.is_err(), "{wrong}");
    }
}

//! Warnings that the cluster file acknowledges.

use serde_json::{Value, json};

use super::shell::{Home, assert_has, exits, write};

const KUBEADM: &str = include_str!("../../assets/practice/kubeadm.yaml");

/// The flag makes the missing backup a warning.
const CHECK: &str = "check practice:s.yaml --backup-warn 1d --fail-on warning";

/// A healthy simulated cluster whose file acknowledges the missing backup.
fn home_until(day: &str) -> Home {
    let home = Home::new();
    let scenario = KUBEADM.replace("new: [master04]", "new: []");
    let scenario = scenario.replace("    - { name: master04, address: 10.10.33.40 }\n", "");
    let entry = format!("  acknowledge:\n    - {{ code: backup.none, reason: OPS-412, until: {day} }}\n");
    write(&home.path("s.yaml"), scenario + &entry);
    home
}

fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn finding(home: &Home, line: &str, code: i32) -> Value {
    let json: Value = exits(home, &format!("{line} -o json"), code).out.parse().unwrap();
    json["findings"].as_array().unwrap().iter().find(|one| one["code"] == "backup.none").unwrap().clone()
}

#[test]
fn an_acknowledged_warning_sends_no_mail_and_stays_visible() {
    let home = home_until("2999-12-31");
    let quiet = exits(&home, &format!("{CHECK} --quiet"), 0);
    assert_eq!(quiet.out + &quiet.err, "");
    assert_has(&unwrapped(&exits(&home, CHECK, 0).out), &["0 warnings", "(acknowledged until 2999-12-31: OPS-412)"]);
    let found = finding(&home, CHECK, 0);
    assert_eq!(found["severity"], "info");
    assert_eq!(found["acknowledged"], json!({ "reason": "OPS-412", "until": "2999-12-31", "expired": false }));
    let metrics = exits(&home, &format!("{CHECK} -o prometheus"), 0).out;
    assert_has(&metrics, &["severity=\"warning\"} 0", "code=\"backup.none\",host=\"\"} 32503680000"]);
}

#[test]
fn an_expired_acknowledgement_is_a_warning_that_says_so() {
    let home = home_until("2020-01-31");
    let text = unwrapped(&exits(&home, &format!("{CHECK} --quiet"), 4).out);
    assert_has(&text, &["1 warning", "(the acknowledgement expired on 2020-01-31: OPS-412)"]);
    let found = finding(&home, CHECK, 4);
    assert_eq!((&found["severity"], &found["acknowledged"]["expired"]), (&json!("warning"), &json!(true)));
}

#[test]
fn a_blocker_cannot_be_acknowledged() {
    let found = finding(&home_until("2999-12-31"), "check practice:s.yaml --backup-block 1d", 4);
    assert_eq!((&found["severity"], &found["acknowledged"]), (&json!("blocker"), &Value::Null));
}

#[test]
fn a_wrong_acknowledgement_is_reported_with_its_line() {
    let home = Home::new();
    let good = "cluster: c\nmasters: [{ name: m1, address: 127.0.0.1, remove: true }]\nacknowledge:\n  \
        - { code: host.clock-wrong, host: m1, reason: why, until: 2027-03-31 }\n";
    for (old, new, expected) in [
        ("clock", "clok", "which is not a finding code; did you mean `host.clock-wrong`?"),
        ("host: m1", "host: node07", "which is not a host of this file"),
        ("reason: why, ", "", "`acknowledge.reason` is missing"),
        ("why", "''", "`acknowledge.reason` has no value"),
        (", until: 2027-03-31", "", "`acknowledge.until` is missing"),
        ("03-31", "02-30", "which is not a valid date"),
        ("03-31", "03-31T12:00", "which is not a valid date"),
    ] {
        // Removing the only master is another error, so no case can lead to a connection.
        write(&home.path("f.yaml"), good.replace(old, new));
        let errors = exits(&home, "check f.yaml", 2).err;
        assert!(errors.lines().any(|line| line.starts_with("f.yaml:4: ") && line.contains(expected)), "{errors}");
    }
}

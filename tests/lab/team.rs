//! Two machines with empty state directories share the history on the masters.

use std::{process::Command, time::Duration};

use banister::remote::script::history::{DIR, MOST_LOGS};
use serde_json::Value;

use crate::{
    banister::{ADD_ALL, Desk},
    hosts::{Lab, say, wait_for},
    masters::APPROVED,
};

/// The output of `check` without its line breaks.
fn check(desk: &Desk, lab: &Lab) -> String {
    desk.run(&["check"], &lab.cluster_file()).said.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn desk(user: &str, hostname: Option<&'static str>) -> Desk {
    let mut desk = Desk::new();
    desk.variables.push(("SUDO_USER", user.into()));
    desk.hostname = hostname;
    desk
}

#[test]
#[ignore = "release tier"]
fn a_colleague_finishes_and_rolls_back_a_killed_change() {
    let lab = Lab::without_applications(&["--kubeadm", "--kubernetes", "1.34", "--bare", "1", "--workers", "1"]);
    let (day, night, file) = (desk("day", None), desk("night", Some("jump-b")), lab.cluster_file());
    day.run(&["backup"], &file).with_code(0);

    say("=== the colleague sees the run");
    let killed = day.until_limited(&[&ADD_ALL[..], &["all"]].concat(), &file, None, |line, pid| {
        if !(line.contains("kubeadm.etcd@master04") && line.contains(": action 3")) {
            return false;
        }
        assert!(Command::new("kill").args(["-STOP", &pid.to_string()]).status().is_ok_and(|status| status.success()));
        let seen = check(&night, &lab);
        say(&seen);
        for words in
            ["has been running “Apply the cluster file” (master04) since", "“Join master04 to etcd”", "old: day@"]
        {
            assert!(seen.contains(words), "{words}");
        }
        let dry_run = night.run(&["apply", "--dry-run"], &file).with_code(4).saying("run.active");
        assert!(!dry_run.said.contains("Run `banister apply"), "{}", dry_run.last());
        true
    });
    assert_eq!(killed.code, None, "{}", killed.last());

    say("=== the colleague finishes it");
    let seen = wait_for("the lock to expire", Duration::from_mins(2), || {
        let seen = check(&night, &lab);
        if seen.contains("was interrupted") { Ok(seen) } else { Err(seen) }
    });
    say(&seen);
    assert!(seen.contains("(master04) by day@") && seen.contains("banister undo"));
    night.run(&[&ADD_ALL[..], &["all", "--take-over-lock"]].concat(), &file).with_code(0);
    lab.check(4);

    say("=== the colleague rolls back both runs");
    night.run(&[&["undo"], &APPROVED[..]].concat(), &file).with_code(0);
    lab.check(3);
    lab.on("master04", "! ls /etc/kubernetes/pki/ca.key /etc/kubernetes/manifests/* 2>/dev/null | grep .");
    let report: Value = day.run(&["report", "-o", "json"], &file).with_code(0).said.parse().expect("JSON");
    let runs = report["runs"].as_array().into_iter().flatten();
    let operators: Vec<_> = runs.filter_map(|run| run["operator"].as_str()?.split('@').next()).collect();
    assert_eq!((operators, &report["undo"]), (vec!["day", "night", "night"], &Value::Array(Vec::new())));
    assert!(!check(&day, &lab).contains("was interrupted"));

    say("=== the history is bounded, and has no secrets");
    let secrets = "{ grep -h '^[A-Za-z0-9+/]\\{60,\\}$' /etc/kubernetes/pki/*.key /etc/kubernetes/pki/etcd/*.key; \
                   grep -ho 'LS0tLS1[A-Za-z0-9+/]\\{60\\}' /etc/kubernetes/*.conf; echo 'PRIVATE KEY'; }";
    for master in &lab.masters {
        say(lab.on(&master.name, &format!("ls -l {DIR}; [ $(ls {DIR}/*.jsonl | wc -l) = 3 ]")));
        lab.on(&master.name, &format!("[ $(stat -c %a {DIR}) = 700 ] && ! {secrets} | grep -rFf - {DIR}"));
    }
    lab.on("master01", &format!("for n in $(seq 100 300); do echo >{DIR}/20200101T000$n.000Z-1.jsonl; done"));
    night.run(&["backup"], &file).with_code(0);
    assert_eq!(lab.on("master01", &format!("ls {DIR}/*.jsonl | wc -l")).trim(), MOST_LOGS.to_string());
    assert!(check(&day, &lab).contains("old: night@jump-b:"));
}

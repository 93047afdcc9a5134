//! The program in a script or in cron: JSON, metrics and `--quiet`.

use std::{
    io::{BufRead as _, BufReader},
    net::TcpListener,
    os::unix::fs::MetadataExt as _,
    process::{Child, Command, Output, Stdio},
};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::home::{Home, write};
use crate::support::terminal::banister;

fn command(home: &Home, line: &str) -> Command {
    let mut command = home.command(&banister());
    command.args(line.split(' ')).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

pub fn run(home: &Home, line: &str) -> Output {
    command(home, line).output().unwrap()
}

/// Saves a cluster with one master, and returns the socket of that.
fn save_cluster(home: &Home, name: &str) -> TcpListener {
    let master = TcpListener::bind("127.0.0.1:0").unwrap();
    let ssh = format!("{{ host: 127.0.0.1, port: {}, user: root }}", master.local_addr().unwrap().port());
    let text = format!("cluster: prod\nmasters: [{{ name: m1, address: 10.0.0.1, ssh: {ssh} }}]\n");
    write(&home.path(&format!(".config/banister/{name}.yaml")), text);
    master
}

/// The master closes each connection.
pub fn hang_up(master: TcpListener) {
    std::thread::spawn(move || master.incoming().for_each(drop));
}

/// The objects of a command, which must end with this result.
#[track_caller]
fn records(out: &Output, outcome: &str, code: i32) -> Vec<Value> {
    let text = String::from_utf8_lossy(&out.stdout);
    assert!(!text.contains(|c| ('一'..='龥').contains(&c)), "{text}");
    let records: Vec<Value> = text.lines().map(|line| line.parse().expect(line)).collect();
    assert!(records.iter().all(|record| record["version"] == 1), "{text}");
    assert_eq!(out.status.code(), Some(code), "{out:?}");
    let last = records.last().unwrap();
    assert!(last["event"] == "result" && last["outcome"] == outcome && last["exit_code"] == code, "{last}");
    assert_ne!(last["summary"], "");
    records
}

fn terminate(child: &Child) {
    kill_process(Pid::from_child(child), Signal::TERM).unwrap();
}

#[test]
fn json_ends_with_the_result_if_no_run_starts() {
    let home = Home::new();
    let master = save_cluster(&home, "prod");
    let address = master.local_addr().unwrap();
    hang_up(master);
    for verb in ["plan", "apply", "renew", "undo"] {
        let blocked = records(&run(&home, &format!("{verb} prod -o json --lang zh")), "blocked", 4);
        assert_eq!(blocked[0]["findings"][0]["host"], "m1");
        records(&run(&home, &format!("{verb} missing.yaml -o json")), "bad-input", 2);
    }
    records(&run(&home, &format!("renew root@{address} -o json")), "bad-input", 2);
}

#[test]
fn json_tells_each_step_and_the_approval_that_is_missing() {
    let home = Home::new();
    let backup = "practice --fast --workers 1 --stop-after backup -o json --lang zh";
    let stopped = records(&run(&home, backup), "stopped", 3);
    assert!(stopped.iter().any(|record| record["event"] == "not-approved" && record["needs"] == "reversible"));
    assert!(stopped.iter().all(|record| record["state"] != "running"));
    let done = records(&run(&home, &format!("{backup} --auto-approve reversible")), "done", 0);
    let of_snapshot = done.iter().filter(|record| record["step"] == "backup.snapshot");
    let states: Vec<_> = of_snapshot.filter_map(|record| record["state"].as_str()).collect();
    assert_eq!(states, ["checking", "running", "verifying", "done"]);
}

#[test]
fn json_ends_with_the_result_after_a_signal_during_the_login() {
    let home = Home::new();
    let master = save_cluster(&home, "prod");
    let child = command(&home, "apply prod -o json").spawn().unwrap();
    let _connection = master.accept().unwrap();
    terminate(&child);
    records(&child.wait_with_output().unwrap(), "stopped", 3);
}

#[test]
fn a_signal_lets_the_current_step_finish() {
    let home = Home::new();
    let mut child = command(&home, "practice --fast --workers 1 -o json --auto-approve all").spawn().unwrap();
    let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
    lines.find(|line| line.contains(r#""state":"running""#)).unwrap();
    terminate(&child);
    let stdout = lines.collect::<Vec<_>>().join("\n").into_bytes();
    let records = records(&Output { stdout, ..child.wait_with_output().unwrap() }, "stopped", 3);
    assert!(records.iter().any(|record| record["state"] == "done"));
}

#[test]
fn a_quiet_renewal_prints_only_if_something_is_left_to_do() {
    let home = Home::new();
    let well = run(&home, "renew practice:kubeadm --quiet");
    assert!(well.status.success() && well.stdout.is_empty() && well.stderr.is_empty(), "{well:?}");
    let due = run(&home, "renew practice:all-expired --quiet");
    let text = String::from_utf8_lossy(&due.stdout);
    assert_eq!(due.status.code(), Some(3), "{text}");
    assert!(text.contains("cert.expired") && text.contains("add --auto-approve"), "{text}");
}

#[test]
fn a_renewal_needs_no_terminal_and_takes_no_saved_cluster_for_a_scenario() {
    let home = Home::new();
    hang_up(save_cluster(&home, "kubeadm"));
    assert_eq!(run(&home, "renew kubeadm").status.code(), Some(4));
}

#[test]
fn a_check_starts_with_the_verdict_and_replaces_its_metrics() {
    let home = Home::new();
    hang_up(save_cluster(&home, "prod"));
    let path = home.path("prod.prom");
    let out = run(&home, "check prod --quiet -o prometheus --textfile prod.prom");
    assert_eq!(out.status.code(), Some(4));
    assert!(out.stdout.starts_with(b"prod: 2 blockers") && out.stderr.is_empty(), "{out:?}");
    let unreadable = r#"banister_host_readable{cluster="prod",host="m1",role="master"} 0"#;
    assert!(std::fs::read_to_string(&path).unwrap().contains(unreadable));
    assert!(run(&home, "check prod -o prometheus").stdout.starts_with(b"# HELP banister_"));

    let old = path.metadata().unwrap();
    assert_eq!(old.mode() & 0o777, 0o644);
    assert_eq!(run(&home, "check gone.yaml --textfile prod.prom").status.code(), Some(2));
    assert!(std::fs::read_to_string(&path).unwrap().contains(r#"banister_check_complete{cluster="gone.yaml"} 0"#));
    assert_ne!(path.metadata().unwrap().ino(), old.ino(), "a reader never sees half a file");
    assert_eq!(run(&home, "check prod --textfile .config").status.code(), Some(2));
}

//! When the target of a command is a scenario, and when it is a real cluster.

use std::net::TcpListener;

use super::{
    home::{Home, write},
    unattended::{hang_up, run},
};
use crate::ssh::host::new_key;

const SIMULATED: &str = "is a simulated cluster";

/// Returns what the command has printed to standard error.
#[track_caller]
fn exits(home: &Home, line: &str, code: i32) -> String {
    let out = run(home, line);
    assert_eq!(out.status.code(), Some(code), "{line}: {out:?}");
    String::from_utf8(out.stderr).unwrap()
}

#[track_caller]
fn assert_ambiguous(home: &Home, line: &str, reason: &str) {
    let said = exits(home, line, 2);
    assert!(said.contains(reason) && said.contains("write practice:production"), "{line}: {said}");
}

#[test]
fn an_ssh_alias_with_the_name_of_a_scenario_is_the_real_host() {
    let home = Home::new();
    let master = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = master.local_addr().unwrap().port();
    hang_up(master);
    home.install("ssh");
    write(&home.path("ssh/production"), format!("hostname 127.0.0.1\nport {port}\n"));
    for command in ["backup -q", "backup", "renew", "defrag", "restore --no-tui", "undo --no-tui", "report", "check"] {
        let said = exits(&home, &format!("{command} production"), 2);
        assert!(said.contains(&format!("127.0.0.1:{port}")) && !said.contains(SIMULATED), "{command}: {said}");
    }
    for command in ["renew", "defrag", "restore", "undo"] {
        assert_ambiguous(&home, &format!("{command} production --no-tui --auto-approve all"), "also a host name");
    }
    assert!(exits(&home, "report practice:production", 1).contains(SIMULATED));
}

#[test]
fn any_sign_of_a_real_cluster_rules_out_the_scenario() {
    let host_key = format!("production {}\n", new_key().public_key().to_openssh().unwrap());
    for (path, content, reason) in [
        ("dns/production", "", "also a host name"),
        ("ssh/production", "user ops", "also a host name"),
        ("ssh/production", "proxyjump 127.0.0.1", "also a host name"),
        (".ssh/known_hosts", &host_key, "also a host name"),
        (".local/state/banister/known_hosts", &host_key, "also a host name"),
        ("ssh/production/unreadable", "", "fix your SSH config"),
        ("production.yaml", "", "found production.yaml"),
        (".local/share/banister/production/backup.tar", "", "share/banister/production"),
    ] {
        let home = Home::new();
        home.install("ssh");
        write(&home.path(path), content);
        assert_ambiguous(&home, "renew production --no-tui --auto-approve all", reason);
    }
}

#[test]
fn a_name_without_the_prefix_says_that_it_is_simulated_and_is_never_quiet() {
    let home = Home::new();
    for command in ["backup", "renew", "defrag", "restore", "undo"] {
        assert_ambiguous(&home, &format!("{command} production --quiet"), "--quiet would hide");
    }
    assert!(!home.path(".local/share").exists());
    for (line, code) in [("backup no-backup -o json", 0), ("renew no-backup", 0), ("report production", 1)] {
        assert!(exits(&home, line, code).contains(SIMULATED), "{line}");
    }
}

#[test]
fn check_plan_and_apply_accept_the_prefix_too() {
    let home = Home::new();
    for (command, code) in [("check", 0), ("plan --stop-after backup", 0), ("apply --no-tui", 3)] {
        assert!(exits(&home, &format!("{command} practice:kubeadm"), code).contains(SIMULATED), "{command}");
    }
    assert!(exits(&home, "check practice:kubeadm --textfile prod.prom", 2).contains("only for real clusters"));
    for line in ["backup practice:dead-mastr", "practice:dead-mastr"] {
        assert!(exits(&home, line, 2).contains("dead-master"), "{line}");
    }
}

//! Scripts and cluster files that were written for released commits.
//!
//! To see that a script is valid for its commit, build that commit and give the program as `BANISTER_AT_COMMIT`, for example `BANISTER_AT_5007e7a`.

use std::{os::unix::fs::symlink, path::PathBuf};

use russh::keys::ssh_key::LineEnding;

use super::home::{Home, fixture, write};
use crate::{
    ssh::host::{Character, Host, new_key},
    support::terminal::banister,
};

/// `known_hosts` is the file in which that commit kept the host keys that its operator had accepted.
async fn run_script(release: &str, known_hosts: &str) {
    let home = Home::new();
    let key = new_key();
    write(&home.path("key"), key.to_openssh(LineEnding::LF).unwrap().as_bytes());
    write(&home.path("scenario.yaml"), std::fs::read(fixture(release, "scenario.yaml")).unwrap());

    let mut cluster = std::fs::read_to_string(fixture(release, "cluster.yaml")).unwrap();
    let mut accepted = Vec::new();
    let mut hosts = Vec::new();
    for placeholder in ["MASTER01", "MASTER02", "BASTION"] {
        let keys = vec![key.public_key().clone()];
        // Every command fails, so none runs on this machine.
        let table = vec![("", "exit 1".to_owned())];
        let host =
            Host::start(Character { keys, table, forwards: placeholder == "BASTION", ..Character::default() }).await;
        let port = host.address().port().to_string();
        cluster = cluster.replace(placeholder, &port);
        accepted.push(format!("[127.0.0.1]:{port} {}\n", host.key.to_openssh().unwrap()));
        hosts.push(host);
    }
    write(&home.path("cluster.yaml"), cluster);
    write(&home.path(known_hosts), accepted.concat());

    let program = std::env::var_os(format!("BANISTER_AT_{release}")).map_or_else(banister, PathBuf::from);
    symlink(program, home.path("bin/banister")).unwrap();
    for tool in ["cp", "grep", "mkdir", "tail"] {
        let found = std::env::split_paths(&std::env::var_os("PATH").unwrap())
            .map(|dir| dir.join(tool))
            .find(|path| path.is_file());
        symlink(found.unwrap(), home.path("bin").join(tool)).unwrap();
    }
    let mut shell = home.command("/bin/sh".as_ref());
    shell.args(["-c", r#". "$1"; . "$2""#, "sh"]);
    shell.arg(fixture("", "checks.sh")).arg(fixture(release, "script.sh"));
    let out = tokio::process::Command::from(shell).kill_on_drop(true).output().await.unwrap();
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&[out.stdout, out.stderr].concat()));
    let logins: Vec<_> = hosts.iter().map(|host| host.seen.logins()).collect();
    assert!(!logins.contains(&0), "the key, the bastion and the known hosts are used: {logins:?}");
}

#[tokio::test]
async fn a_script_for_80fa4f5_works_after_the_upgrade_step() {
    run_script("80fa4f5", ".ssh/known_hosts").await;
}

#[tokio::test]
async fn a_script_for_5007e7a_works() {
    run_script("5007e7a", ".local/state/banister/known_hosts").await;
}

#[tokio::test]
async fn a_script_for_36ba000f_works() {
    run_script("36ba000f", ".local/state/banister/known_hosts").await;
}

#[test]
fn the_names_of_the_first_release_are_bad_input() {
    let home = Home::new();
    for line in [
        "run cluster.yaml",
        "survey cluster.yaml",
        "witness --name li",
        "practice --list --headless",
        "practice --list --no-tui --approve all",
        "practice --list --through 1",
        "practice --list --two-key",
        "practice --list --guided",
        "practice --list --colours never",
        "practice --list --color none",
        "practice growth --no-tui",
        "undo practice:etcd-3.4 --no-tui --take-over",
        "report practice:etcd-3.4 --json",
    ] {
        let out = home.command(&banister()).args(line.split(' ')).output().unwrap();
        assert_eq!(out.status.code(), Some(2), "{line}: {out:?}");
        assert!(out.stdout.is_empty() && !out.stderr.is_empty(), "{line}: {out:?}");
    }
}

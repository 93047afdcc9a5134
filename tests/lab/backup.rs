//! `banister backup` on real hosts, and a restore from its file after all masters are gone.

use std::{path::PathBuf, time::Duration};

use age::secrecy::ExposeSecret;
use banister::backups::{self, Backup};

use crate::{
    discover::Operator,
    hosts::{Lab, text, wait_for},
    masters::{self, APPLY, UNDO},
    renew::KUBECTL,
};

/// What a restore must not change on a worker.
const WORKER: &str = "sha256sum /etc/kubernetes/kubelet.conf; pidof kubelet";

fn identity(operator: &Operator) -> PathBuf {
    operator.desk.path().join("age.key")
}

/// Makes an encrypted backup after a run that was killed.
fn save(lab: &Lab, operator: &Operator) -> Backup {
    let key = age::pq::Identity::generate();
    std::fs::write(identity(operator), key.to_string().expose_secret()).expect("a file");
    let killed = operator.desk.until(&["backup", "--no-tui"], "prod".as_ref(), |line| line.contains("snapshot: hash"));
    assert_eq!(killed.code, None, "{}", killed.last());
    let nightly = ["backup", "--quiet", "--encrypt-to", &key.to_public().to_string()];
    assert_eq!(operator.desk.run(&nightly, "prod".as_ref()).with_code(0).said, "");
    for master in &lab.masters {
        assert_eq!(lab.on(&master.name, "ls -d /root/backup/*-backup 2>/dev/null; true"), "");
    }
    let [listed] = &backups::list(&operator.desk.path().join("data/banister/prod"))[..] else {
        panic!("not one backup")
    };
    Backup::open(&listed.path, Some(&identity(operator))).expect("a backup")
}

pub fn a_nightly_backup_has_all_settings(lab: &Lab, operator: &Operator) {
    let backup = save(lab, operator);
    assert_eq!(backup.masters.len(), lab.masters.len());
    for master in &backup.masters {
        let has = |name| master.entries.iter().any(|entry| entry.path.ends_with(name));
        for name in ["etcd/ca.key", "enc.yaml", "event-rate-limit.yaml", "kubeadm-flags.env", "check_apiserver.sh"] {
            assert!(has(name), "{} lacks {name}", master.name);
        }
        assert!(!has("audit.log"));
    }
    operator.desk.run(&["check", "--backup-block", "1h"], "prod".as_ref()).with_code(0).saying("min old");
    // Later parts renew the certificates, and expect no warning.
    std::fs::remove_file(backup.path).expect("the backup");
}

fn secrets(lab: &Lab, host: &str) -> String {
    lab.on(host, &format!("{KUBECTL} get secrets -o jsonpath='{{.items[*].data}}'"))
}

/// The node of the master has its role, and a new pod starts on the worker.
fn assert_works(lab: &Lab, host: &str, node: &str) {
    let until = |command: String| {
        wait_for(&command, Duration::from_mins(2), || {
            let out = lab.try_on(host, &command);
            if out.status.success() { Ok(()) } else { Err(text(&out.stderr)) }
        });
    };
    until(format!("{KUBECTL} get node {node} | grep -w 'Ready *control-plane'"));
    until(format!("{KUBECTL} get node {node} -o jsonpath='{{.spec.taints}}' | grep node-role"));
    let image = lab.on(host, "crictl images | awk '/pause/ { print $1 \":\" $2; exit }'");
    lab.on(host, &format!("{KUBECTL} create deployment after --image {image}"));
    until(format!("{KUBECTL} get pods -l app=after -o wide | grep 'Running.*node01'"));
}

#[test]
#[ignore = "release tier"]
fn all_masters_are_gone_and_a_new_host_takes_the_virtual_ip() {
    let lab = Lab::fresh(&["--kubeadm", "--production", "--masters", "2", "--bare", "1", "--workers", "1"]);
    let operator = masters::operator(&lab);
    a_nightly_backup_has_all_settings(&lab, &operator);
    let backup = format!("--snapshot={}", save(&lab, &operator).path.display());
    let key = format!("--identity={}", identity(&operator).display());
    let before = [lab.on("node01", WORKER), secrets(&lab, "master01")];
    let new = &lab.new_masters[0];
    for master in &lab.masters {
        lab.lab(["kill", &master.name]);
    }
    masters::add(&operator, new);
    let restore = [
        "restore",
        "--no-tui",
        "--auto-approve=all",
        &backup,
        &key,
        "--powered-off=master01",
        "--powered-off=master02",
    ];
    let run = |arguments: &[&str]| operator.desk.run(arguments, "prod".as_ref());
    run(&restore[..6]).with_code(4).saying("--powered-off master02");
    run(&[&restore[..], &["--stop-after=prepare"]].concat()).with_code(0);
    run(&UNDO).with_code(0);
    assert_eq!(lab.on(&new.name, "find /etc/kubernetes -type f; pidof haproxy keepalived; true"), "");

    let killed = operator
        .desk
        .until(&restore, "prod".as_ref(), |line| line.contains("rebuild.files") && line.contains(": done"));
    assert_eq!(killed.code, None, "{}", killed.last());
    run(&restore).with_code(0);
    assert_eq!([lab.on("node01", WORKER), secrets(&lab, &new.name)], before);
    assert_works(&lab, &new.name, &new.name);
    run(&[&APPLY[..], &restore[5..]].concat()).with_code(0);
    assert_eq!(lab.on(&new.name, &format!("{KUBECTL} get nodes -o name")).lines().count(), 2);
    run(&["backup"]).with_code(0);
}

#[test]
#[ignore = "on request"]
fn the_only_master_is_gone_and_a_new_host_takes_its_address() {
    let lab = Lab::fresh(&["--kubeadm", "--endpoint-address", "--masters", "1", "--bare", "1", "--workers", "1"]);
    let operator = masters::operator(&lab);
    lab.on("master01", &format!("{KUBECTL} create secret generic shop --from-literal user=shop"));
    save(&lab, &operator);
    let before = [lab.on("node01", WORKER), secrets(&lab, "master01")];
    masters::rebuild_the_first(&lab, &operator, "master01");
    masters::delete_old_entries(&operator);
    let key = format!("--identity={}", identity(&operator).display());
    let restore = ["restore", "--no-tui", "--auto-approve=all", &key];
    operator.desk.run(&restore[..3], "prod".as_ref()).with_code(4).saying("--identity FILE");
    operator.desk.run(&restore, "prod".as_ref()).with_code(0);
    let host = &lab.new_masters[0].name;
    assert_eq!([lab.on("node01", WORKER), secrets(&lab, host)], before);
    assert_works(&lab, host, "master01");
    assert_eq!(operator.check("prod", &[]).0, Some(0));
}

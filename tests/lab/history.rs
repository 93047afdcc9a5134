//! Backups and restores of a cluster that has several histories: an empty start, a restore test, and a second name.

use std::{path::PathBuf, process::Command, time::Duration};

use banister::backups;

use crate::{
    applications::Loss,
    banister::{BINARY, Ran},
    discover::Operator,
    hosts::{Host, Lab, say, text, wait_for},
    masters,
    restore::{RESTORE, destroy_data, kubectl},
};

const NIGHTLY: [&str; 4] = ["backup", "--keep", "2", "--quiet"];

fn dir(operator: &Operator, name: &str) -> PathBuf {
    operator.desk.path().join("data/banister").join(name)
}

fn newest(operator: &Operator, name: &str) -> String {
    backups::list(&dir(operator, name))[0].path.display().to_string()
}

fn restore(operator: &Operator, name: &str, flags: &[&str]) -> Ran {
    operator.desk.run(&[&RESTORE, flags].concat(), name.as_ref())
}

fn point_endpoint_to(lab: &Lab, Host { name, address }: &Host) {
    let others = "$(grep -v api.example.com /etc/hosts)";
    lab.on(name, &format!(r#"others={others}; printf '%s\n' "$others" '{address} api.example.com' >/etc/hosts"#));
}

/// If `BANISTER_AT_36ba000f` names a build of that release, it takes the good backup.
fn an_empty_start_costs_no_backup(lab: &Lab, operator: &Operator) {
    let master = &lab.masters[0];
    kubectl(lab, master, "k create configmap saved");
    let mut first = Command::new(std::env::var_os("BANISTER_AT_36ba000f").unwrap_or_else(|| BINARY.into()));
    first.args(NIGHTLY).arg("prod").envs(operator.desk.environment()).envs(operator.desk.variables.clone());
    let output = first.output().expect("the binary");
    assert!(output.status.success(), "{}", text(&output.stdout));
    let good = newest(operator, "prod");
    operator.desk.run(&["check", "--backup-block=1h"], "prod".as_ref()).with_code(0);

    destroy_data(lab, &lab.masters);
    wait_for("the empty etcd", Duration::from_mins(3), || {
        let (_, found) = operator.check("prod", &[]);
        if found.iter().any(|one| one.contains("blocker backup.history")) { Ok(()) } else { Err(found.join("; ")) }
    });
    for _ in 0..2 {
        let ran = operator.desk.run(&NIGHTLY, "prod".as_ref()).with_code(4);
        ran.saying("started empty").saying("--accept-new-history").saying(&good);
    }
    assert_eq!(backups::list(&dir(operator, "prod")).len(), 3);
    restore(operator, "prod", &["--overwrite-etcd"]).with_code(0).saying(&format!("restores {good}"));
    kubectl(lab, master, "k get configmap saved");
    assert_eq!(operator.desk.run(&NIGHTLY, "prod".as_ref()).with_code(0).said, "");
    let all = backups::list(&dir(operator, "prod"));
    assert_eq!(all.len(), 4);
    let uid = kubectl(lab, master, "k get namespace kube-system -o jsonpath={.metadata.uid}");
    assert!(matches!(&all[0].history.kube_system, backups::KubeSystem::Present { uid: own, .. } if *own == uid));
}

/// Restores the cluster on a host that cannot reach the master, and backs that copy up as the cluster `test`.
fn test_a_restore(lab: &Lab, operator: &Operator) {
    let master = &lab.masters[0];
    let host = &lab.new_masters[0];
    lab.on(&host.name, &format!("ip route add unreachable {}", master.address));
    point_endpoint_to(lab, host);
    let file = format!(
        "cluster: test\nssh: {{ user: ops, port: 2222, sudo: true }}\nmasters:\n  - {{ name: {}, address: {} }}\n",
        host.name, host.address
    );
    std::fs::write(operator.desk.path().join("config/banister/test.yaml"), file).expect("a file");
    restore(operator, "test", &["--snapshot", &newest(operator, "prod"), "--powered-off", &master.name]).with_code(0);
    operator.desk.run(&NIGHTLY, "test".as_ref()).with_code(0);
    lab.lab(["kill", &host.name]);
}

#[test]
#[ignore = "on request"]
fn the_good_backup_is_kept_and_chosen() {
    let lab = Lab::fresh(&["--kubeadm", "--masters", "1", "--bare", "2", "--workers", "0"]);
    let operator = masters::operator(&lab);
    let master = &lab.masters[0];
    say("=== etcd starts empty");
    an_empty_start_costs_no_backup(&lab, &operator);

    say("=== the backup of a restore test has a higher revision");
    test_a_restore(&lab, &operator);
    kubectl(&lab, master, "k create configmap later");
    let address = format!("ops@{}:2222", master.address);
    operator.desk.run(&NIGHTLY, address.as_ref()).with_code(0);
    let [test, nightly] =
        ["test", &master.address.to_string()].map(|name| format!("--snapshot {}", newest(&operator, name)));
    let ran = restore(&operator, &address, &["--overwrite-etcd"]).with_code(4);
    say(ran.saying(&format!("banister restore {address} {test}")).last());
    lab.allow(Loss::Host);
    lab.lab(["kill", &master.name]);
    let host = &lab.new_masters[1];
    point_endpoint_to(&lab, host);
    masters::add(&operator, host);
    let off = ["--powered-off", &master.name];
    restore(&operator, "prod", &off).with_code(4).saying(&test).saying(&nightly);

    say("=== the newest backup has another name than the cluster file");
    std::fs::remove_dir_all(dir(&operator, "test")).expect("the backups of the test");
    restore(&operator, "prod", &off).with_code(0);
    kubectl(&lab, host, "k get configmap saved later");
}

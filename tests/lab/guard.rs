//! One story on one cluster of kubeadm, with the situations in which a command could make it worse.

use serde_json::Value;

use super::{
    discover::Operator,
    hosts::Lab,
    masters::{APPLY, LEFT, add, apply_and_edit, assert_done, operator, remove},
    renew::{KUBECTL, succeeds},
    writer::Writer,
};

const UNDO: [&str; 4] = ["undo", "--no-tui", "--auto-approve", "all"];

/// kubelet then makes no pair of its own, and does not start without these files.
const NAME_THE_PAIR: &str = r"cd /var/lib/kubelet
printf 'tlsCertFile: %s.crt\ntlsPrivateKeyFile: %s.key\n' $PWD/pki/kubelet $PWD/pki/kubelet >>config.yaml
systemctl restart kubelet";

/// Checksums of the settings, certificates and keys, and the names of etcd's directories.
fn files(lab: &Lab) -> Vec<String> {
    let sums = "find /etc/kubernetes -type f -exec sha256sum {} + | sort; ls /var/lib/etcd/member; true";
    lab.all().iter().map(|host| lab.on(&host.name, sums)).collect()
}

fn assert_undo_is_blocked(lab: &Lab, operator: &Operator, reason: &str) {
    let before = (files(lab), lab.members());
    operator.desk.run(&UNDO, "prod".as_ref()).with_code(4).saying(reason).saying("nothing was undone");
    assert_eq!((files(lab), lab.members()), before);
}

fn a_renewal_keeps_the_pair_that_kubelet_needs(lab: &Lab, operator: &Operator) {
    lab.on("node01", NAME_THE_PAIR);
    let pair = || lab.on("node01", "cd /var/lib/kubelet/pki; sha256sum kubelet.crt kubelet.key");
    let before = pair();
    succeeds(lab, &format!(": </dev/tcp/{}/10250", lab.workers[0].address));
    let renew = ["renew", "--all", "--no-tui", "--auto-approve", "disruptive"];
    operator.desk.run(&renew, "prod".as_ref()).saying("certs.restart: done");
    assert_eq!(pair(), before);
    lab.on("node01", "systemctl restart kubelet");
    succeeds(lab, &format!(": </dev/tcp/{}/10250", lab.workers[0].address));
}

fn no_old_certificate_returns_to_a_new_key(lab: &Lab, operator: &Operator) {
    for master in &lab.masters {
        lab.on(&master.name, "kubeadm certs renew all");
    }
    assert_undo_is_blocked(lab, operator, "server.crt on master01 is not as banister left it (rule 3");
    assert_eq!(operator.check("prod", &[]).0, Some(0));
}

fn an_add_that_another_machine_has_finished_is_not_undone(lab: &Lab, first: &Operator, second: &Operator) {
    let new = &lab.new_masters[0];
    for operator in [first, second] {
        add(operator, new);
    }
    let reversible = ["apply", "--no-tui", "--auto-approve", "reversible"];
    first.desk.run(&reversible, "prod".as_ref()).with_code(3).saying("stopped at kubeadm.etcd@master04");
    let listed = format!("server {}:6443;", lab.masters[0].address);
    apply_and_edit(lab, second, &new.name, [&listed, &format!("{listed} server {}:6443;", new.address)]);
    assert_undo_is_blocked(lab, first, "master04 is a member of etcd, and would lose /var/lib/etcd/member (rule 2");
    assert_eq!(lab.members().0, ["master01", "master02", "master03", "master04"]);
}

fn a_member_with_a_dns_name_leaves_with_its_host(lab: &Lab, operator: &Operator) {
    let old = &lab.masters[1];
    let list = lab.lab(["etcdctl", "member", "list"]);
    let id = list.lines().find(|line| line.contains(&old.name)).and_then(|line| line.split(',').next());
    lab.lab(["etcdctl", "member", "update", id.expect("its member"), "--peer-urls=https://master02:2380"]);
    remove(operator, old);
    apply_and_edit(lab, operator, &old.name, [&format!("server {}:6443;", old.address), ""])
        .saying("backup.snapshot: done")
        .saying("master.drain@master02: done")
        .saying("master.retire@master02: done");
    assert_eq!(lab.members().0, ["master01", "master03", "master04"]);
    assert_eq!(lab.on(&old.name, LEFT), "");
    lab.on(&old.name, "ls /root/backup/*/removed/etcd/member/snap/db");
    assert_done(lab, operator, &["master01", "master03", "master04"]);
}

#[test]
fn no_command_makes_the_cluster_worse() {
    let lab = Lab::kubeadm();
    let names = lab.on("master01", "grep master02 /etc/hosts");
    lab.on("master04", &format!("echo '{}' >>/etc/hosts", names.trim()));
    let first = operator(&lab);
    let second = operator(&lab);
    let writer = Writer::start(&lab);
    a_renewal_keeps_the_pair_that_kubelet_needs(&lab, &first);
    no_old_certificate_returns_to_a_new_key(&lab, &first);
    an_add_that_another_machine_has_finished_is_not_undone(&lab, &first, &second);
    first.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    a_member_with_a_dns_name_leaves_with_its_host(&lab, &first);
    succeeds(&lab, &format!("[ $({KUBECTL} get nodes | grep -cw Ready) = 4 ]"));
    writer.end().assert_on_each(&lab, &[&lab.masters[0], &lab.masters[2], &lab.new_masters[0]]);

    let report = first.desk.run(&["report", "-o", "json"], "prod".as_ref()).with_code(0);
    let report: Value = serde_json::from_str(&report.said).expect("JSON");
    let runs = report["runs"].as_array().expect("runs");
    let steps: Vec<_> =
        runs.iter().flat_map(|run| run["steps"].as_array().expect("steps")).map(|s| &s["step"]).collect();
    for step in ["certs.renew", "kubeadm.kubelet@master04", "master.retire@master02"] {
        assert!(steps.contains(&&Value::from(step)), "{step} is missing in {steps:?}");
    }
}

//! Situations in which a command could make a cluster of kubeadm worse. They are parts of its story.

use super::{
    discover::Operator,
    hosts::Lab,
    masters::{LEFT, UNDO, add, apply_and_edit, assert_done, make_busy, remove},
    reader::Reader,
    renew::succeeds,
};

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

pub fn a_renewal_keeps_the_pair_that_kubelet_needs(lab: &Lab, operator: &Operator) {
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

pub fn no_old_certificate_returns_to_a_new_key(lab: &Lab, operator: &Operator) {
    for master in &lab.masters {
        lab.on(&master.name, "kubeadm certs renew all");
    }
    assert_undo_is_blocked(lab, operator, "server.crt on master01 is not as banister left it (rule 3");
    assert_eq!(operator.check("prod", &[]).0, Some(0));
}

pub fn an_add_that_another_machine_has_finished_is_not_undone(lab: &Lab, first: &Operator, second: &Operator) {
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

pub fn a_living_master_with_a_dns_name_leaves_unnoticed(lab: &Lab, operator: &Operator) {
    let old = &lab.masters[1];
    make_busy(lab, &[&lab.masters[0], &lab.masters[2], &lab.new_masters[0]]);
    let list = lab.lab(["etcdctl", "member", "list"]);
    let id = list.lines().find(|line| line.contains(&old.name)).and_then(|line| line.split(',').next());
    lab.lab(["etcdctl", "member", "update", id.expect("its member"), "--peer-urls=https://master02:2380"]);
    remove(operator, old);
    let client = Reader::writing(lab, "node01");
    apply_and_edit(lab, operator, &old.name, [&format!("server {}:6443;", old.address), ""])
        .saying("backup.snapshot: done")
        .saying("master.drain@master02: done")
        .saying("default/moved-")
        .saying("master.retire@master02: done");
    client.assert_written("master04");
    assert_eq!(client.end(), Vec::<String>::new(), "requests that failed");
    assert_eq!(lab.members().0, ["master01", "master03", "master04"]);
    assert_eq!(lab.on(&old.name, LEFT), "");
    lab.on(&old.name, "ls /root/backup/*/removed/etcd/member/snap/db");
    assert_done(lab, operator, &["master01", "master03", "master04"]);
}

//! Situations in which a command could make a cluster of kubeadm worse. They are parts of its story.

use super::{
    discover::Operator,
    hosts::{LONG_NAME, Lab},
    masters::{APPLY, LEFT, UNDO, add, apply_alone, assert_done, make_leader, remove},
    renew::{KUBECTL, succeeds},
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
    operator.desk.run(&UNDO, "prod".as_ref()).with_code(4).saying(reason).saying("nothing was rolled back");
    assert_eq!((files(lab), lab.members()), before);
}

/// `renew` must renew all certificates.
pub fn a_renewal_keeps_the_pair_that_kubelet_needs(lab: &Lab, renew: impl FnOnce(&dyn Fn())) {
    let serves = || succeeds(lab, &format!(": </dev/tcp/{}/10250", lab.workers[0].address));
    let pair = || lab.on("node01", "cd /var/lib/kubelet/pki; sha256sum kubelet.crt kubelet.key");
    lab.on("node01", NAME_THE_PAIR);
    let before = pair();
    serves();
    renew(&|| {
        assert_eq!(pair(), before);
        lab.on("node01", "systemctl restart kubelet");
        serves();
    });
}

/// Needs a renewal to undo, and leaves the files as they were.
pub fn no_old_certificate_returns_to_a_new_key(lab: &Lab, operator: &Operator) {
    lab.on("master01", "cp -p /etc/kubernetes/pki/etcd/server.{crt,key} /root && kubeadm certs renew etcd-server");
    // The reason is its key or its checksum: that depends on the time since the crash of the renewal.
    assert_undo_is_blocked(lab, operator, "nothing was rolled back: /etc/kubernetes/pki/etcd/server.crt on master01");
    lab.on("master01", "mv /root/server.{crt,key} /etc/kubernetes/pki/etcd");
}

pub fn an_add_that_another_machine_has_finished_is_not_undone(lab: &Lab, first: &Operator, second: &Operator) {
    let new = &lab.new_masters[0];
    for operator in [first, second] {
        add(operator, new);
    }
    let reversible = ["apply", "--no-tui", "--auto-approve", "reversible"];
    first.desk.run(&reversible, "prod".as_ref()).with_code(3).saying("stopped at kubeadm.etcd@master04");
    apply_alone(second, &[]);
    assert_undo_is_blocked(lab, first, "master04 is an etcd member, and would lose /var/lib/etcd/member (rule 2");
    assert_eq!(lab.members().0, ["master01", LONG_NAME, "master03", "master04"]);
}

pub fn make_master02_a_leader_with_a_dns_name(lab: &Lab) {
    let old = &lab.masters[1];
    make_leader(lab, &[&lab.masters[0], &lab.masters[2], &lab.new_masters[0]]);
    let list = lab.lab(["etcdctl", "member", "list"]);
    let id = list.lines().find(|line| line.contains(&old.name)).and_then(|line| line.split(',').next());
    for host in lab.all_masters() {
        lab.on(&host.name, &format!("echo {} {LONG_NAME} >>/etc/hosts", old.address));
    }
    lab.lab(["etcdctl", "member", "update", id.expect("its member"), &format!("--peer-urls=https://{LONG_NAME}:2380")]);
}

/// Changes the budget of the two pods of `web`, and waits until its status follows.
fn require_web_pods(lab: &Lab, count: u8) {
    let patch = format!(r#"{{"spec": {{"minAvailable": {count}}}}}"#);
    let allowed = format!("get pdb web -o jsonpath={{.status.disruptionsAllowed}} | grep -x {}", 2 - count);
    succeeds(lab, &format!("{KUBECTL} patch pdb web --type merge -p '{patch}' && {KUBECTL} {allowed}"));
}

fn a_budget_that_allows_nothing_blocks_the_removal(lab: &Lab, operator: &Operator) {
    let state = || {
        let pods = format!("{KUBECTL} get pods -l app=web -o jsonpath={{..metadata.uid}}");
        let cordons = format!("{KUBECTL} get nodes -o jsonpath={{..spec.unschedulable}}");
        let settings = "sha256sum /etc/haproxy/haproxy.cfg /etc/kubernetes/manifests/*; ls /root/backup";
        (lab.members(), succeeds(lab, &format!("{pods} && {cordons} && {settings}")))
    };
    require_web_pods(lab, 2);
    let before = state();
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(4).saying("default/web").saying("nothing was changed");
    assert_eq!(state(), before);
    require_web_pods(lab, 1);
}

pub fn master02_is_drained_and_retired(lab: &Lab, operator: &Operator) {
    let old = &lab.masters[1];
    remove(operator, old);
    a_budget_that_allows_nothing_blocks_the_removal(lab, operator);
    apply_alone(operator, &[])
        .saying("backup.snapshot: done")
        .saying("master.drain@master02: done")
        .saying("default/web-")
        .saying("master.retire@master02: done");
    assert_eq!(lab.members().0, ["master01", "master03", "master04"]);
    assert_eq!(lab.on(&old.name, LEFT), "");
    assert_eq!(lab.on(&old.name, "find /root/backup -type f -path '*/banister-*' 2>/dev/null; true"), "");
    assert_done(lab, operator, &["master01", "master03", "master04"]);
}

//! One short story for each version of kubeadm whose `join` differs from the others.

use std::time::Duration;

use super::{
    discover::Operator,
    hosts::{Lab, say, wait_for},
    masters::{self, APPLY, KUBEADM_AGREES},
    renew::{KUBECTL, succeeds},
    writer::Writer,
};

/// Prints the role labels, the taints and kubeadm's annotations of node `$n`.
const ROLE: &str = r"get node $n -o yaml | grep -E '^ *(- )?(key: )?(node-role|node\.kubernetes\.io/exclude|kubeadm)'";

const JOIN_COMMAND: &str = "kubeadm token create --print-join-command --certificate-key $(kubeadm init phase upload-certs --upload-certs --config /root/kubeadm.yaml | tail -n 1)";

fn story(version: &str) {
    let lab = Lab::fresh(&["--kubeadm", "--kubernetes", version, "--masters", "2", "--bare", "2", "--workers", "0"]);
    let [third, fourth] = &lab.new_masters[..] else { panic!("two empty hosts") };
    // It restarts every 3 s until it has a cluster.
    lab.on(&fourth.name, "systemctl stop kubelet");
    let operator = masters::operator(&lab);

    say("=== renew");
    lab.lab(["expire"]);
    assert_eq!(operator.check("prod", &[]).0, Some(4));
    operator.desk.run(&["renew", "--no-tui", "--auto-approve", "disruptive"], "prod".as_ref()).with_code(0);
    succeeds(&lab, &format!("{KUBECTL} get nodes"));
    let writer = Writer::start(&lab);

    say("=== add");
    masters::add(&operator, third);
    a_host_without_kubeadm_and_its_runtime_blocks(&lab, &operator, &third.name, version);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    assert_is_like_the_first(&lab, &third.name);

    say("=== replace a dead master");
    let dead = &lab.masters[1];
    lab.lab(["kill", &dead.name]);
    masters::remove(&operator, dead);
    masters::add(&operator, fourth);
    operator.desk.run(&[&APPLY[..], &["--powered-off", &dead.name]].concat(), "prod".as_ref()).with_code(0);
    masters::delete_old_entries(&operator);

    say("=== remove a living master");
    masters::remove(&operator, third);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    masters::assert_done(&lab, &operator, &["master01", &fourth.name]);
    let settings =
        lab.on("master01", &format!("{KUBECTL} get -n kube-system configmap kubeadm-config -o jsonpath={{.data}}"));
    let listed = [&dead.name, &third.name, &fourth.name].map(|name| settings.contains(name));
    assert_eq!(listed, [false, false, settings.contains("ClusterStatus")], "{settings}");
    writer.end().assert_on_each(&lab, &[&lab.masters[0], fourth]);

    say("=== kubeadm joins and resets");
    let join = lab.on("master01", JOIN_COMMAND);
    let address = third.address;
    lab.on(&third.name, &format!("{} --apiserver-advertise-address {address} --skip-phases preflight", join.trim()));
    // If the API or etcd refuses so soon after a join, kubeadm only warns, and keeps the member.
    wait_for("kubeadm to remove the member", Duration::from_secs(150), || {
        let said = lab.on(&fourth.name, "kubeadm reset phase remove-etcd-member 2>&1");
        say(said.clone());
        if lab.members().0 == ["master01", &third.name] { Ok(()) } else { Err(said) }
    });
}

/// One finding names both, and its command has the version of the cluster.
fn a_host_without_kubeadm_and_its_runtime_blocks(lab: &Lab, operator: &Operator, host: &str, version: &str) {
    let path = lab.on(host, "command -v kubeadm");
    lab.on(host, &format!("systemctl stop containerd; mv {} /root", path.trim()));
    let ran = operator.desk.run(&APPLY, "prod".as_ref()).with_code(4).saying("blocked by 1 finding");
    ran.saying("kubeadm is not installed").saying("containerd does not respond").saying(&format!("/v{version}"));
    lab.on(host, &format!("systemctl start containerd; mv /root/kubeadm {}", path.trim()));
}

fn assert_is_like_the_first(lab: &Lab, host: &str) {
    let role = |node: &str| lab.on("master01", &format!("n={node}; {KUBECTL} {ROLE}"));
    assert_eq!(role(host), role("master01"));
    lab.on(host, &format!("[ ! -e /etc/kubernetes/bootstrap-kubelet.conf ] && {KUBECTL} get nodes"));
    lab.on(host, KUBEADM_AGREES);
}

#[test]
#[ignore = "release tier"]
fn kubeadm_1_24() {
    story("1.24");
}

#[test]
#[ignore = "release tier"]
fn kubeadm_1_20() {
    story("1.20");
}

#[test]
#[ignore = "release tier"]
fn kubeadm_1_29() {
    story("1.29");
}

#[test]
#[ignore = "release tier"]
fn kubeadm_1_33() {
    story("1.33");
}

#[test]
#[ignore = "release tier"]
fn kubeadm_1_34() {
    story("1.34");
}

#[test]
#[ignore = "on request"]
fn kubeadm_1_36() {
    story("1.36");
}

#[test]
#[ignore = "release tier"]
fn kubeadm_1_37() {
    story("1.37");
}

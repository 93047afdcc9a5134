//! New masters get their packages from the real rpm and dnf.

use regex::Regex;
use serde_json::Value;

use super::{
    banister::Desk,
    hosts::{Lab, say},
    masters::{APPLY, UNDO},
};

const FIRST: &str = "master01";
const PACKAGES: &str = "rpm -qa 'kube*' cri-tools | sort";

/// Creates one master and an empty host, both with dnf instead of apt.
fn rpm_hosts(layout: &str) -> Lab {
    let lab = Lab::fresh(&[layout, "--masters", "1", "--bare", "1", "--workers", "1"]);
    lab.lab(["rpm", FIRST, &lab.new_masters[0].name]);
    lab
}

#[test]
#[ignore = "on request"]
fn a_hand_built_master_gets_the_same_packages() {
    let lab = rpm_hosts("--kube");
    let new = &lab.new_masters[0].name;
    let desk = Desk::new();
    let run = |arguments: &[&str]| desk.run(arguments, &lab.cluster_file());
    lab.on(new, "echo 'exclude=kube*' >>/etc/dnf/dnf.conf");

    say("=== a host that cannot install RPMs");
    lab.on(new, "mv /usr/bin/{dnf,yum} /root; ln -s false /usr/bin/apt-get");
    run(&APPLY).with_code(4).saying("no package manager found for the packages of master01");
    assert_eq!(lab.members().0, [FIRST]);

    say("=== yum, and its rollback");
    lab.on(new, "mv /root/yum /usr/bin");
    run(&[&APPLY[..], &["--stop-after", "kubernetes"]].concat()).with_code(0).saying("yum install");
    assert_eq!(lab.on(new, PACKAGES), lab.on(FIRST, PACKAGES));
    run(&UNDO).with_code(0);
    assert_eq!(lab.on(new, "rpm -qa --qf '%{NAME} ' 'kube*'"), "kubernetes-cni ", "only the dependency stays");

    say("=== dnf, with a newer kubelet installed");
    lab.on(new, "mv /root/dnf /usr/bin; dnf install -y --disableexcludes=all kubelet-9.0.0");
    run(&APPLY).with_code(0).saying("dnf install");
    assert_eq!(lab.on(new, PACKAGES), lab.on(FIRST, PACKAGES));
    lab.on(new, "rpm --verify kubelet kubectl");
    lab.check(2);
}

#[test]
#[ignore = "on request"]
fn the_printed_command_installs_kubeadm() {
    let lab = rpm_hosts("--kubeadm");
    let new = &lab.new_masters[0].name;
    let desk = Desk::new();
    lab.on(new, "systemctl stop kubelet; rm /usr/bin/{kubeadm,kubelet,kubectl,crictl}");

    let checked: Value =
        desk.run(&["check", "-o", "json"], &lab.cluster_file()).with_code(4).said.parse().expect("JSON");
    let findings = checked["findings"].as_array().expect("findings");
    let finding = findings.iter().find(|finding| finding["code"] == "kubeadm.programs-differ").expect("the advice");
    let command = finding["fix"].as_str().and_then(|fix| fix.split('`').nth(1)).expect("a command");
    assert!(command.contains("dnf install"), "{command}");
    assert!(!command.contains("modprobe") && !command.contains("swapoff"), "the hosts share a kernel: {command}");
    lab.on(new, &Regex::new(r"https://\S*?/rpm/").expect("a pattern").replace_all(command, "file:///srv/rpm/"));
    assert_eq!(lab.on(new, PACKAGES), lab.on(FIRST, PACKAGES));

    desk.run(&APPLY, &lab.cluster_file()).with_code(0);
    lab.check(2);
}

//! The parts of the stories that upgrade Kubernetes.

use std::time::Duration;

use super::workload;
use crate::{
    banister::Ran,
    hosts::{say, wait_for},
    identity::{client::Client, story::Story},
};

const UPGRADE: [&str; 1] = ["upgrade"];

/// The arguments of the control plane's processes, and kubelet's configuration.
const SETTINGS: &str = "for name in kube-apiserver kube-controller kube-scheduler; do
    tr '\\0' '\\n' </proc/$(pgrep -x $name)/cmdline | sort; done; cat /var/lib/kubelet/config.yaml";

fn assert_runs(story: &Story, version: &str) {
    let kubelets = story.kubectl("k get nodes -o 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}'");
    assert!(kubelets.split(' ').all(|own| own == format!("v{version}")), "{kubelets}");
    let ask = "for name in kube-apiserver kube-controller kube-scheduler; do /proc/$(pgrep -x $name)/exe --version; done | uniq";
    for said in story.on_masters(ask) {
        assert_eq!(said.trim(), format!("Kubernetes v{version}"));
    }
    story.assert_healthy();
    assert!(story.finding("upgrade.unfinished", &story.file()).is_null());
}

fn assert_etcd_runs(story: &Story, version: &str) {
    for host in story.lab.with_etcd() {
        let said = story.lab.on(&host.name, "/proc/$(pgrep -x etcd)/exe --version");
        assert!(said.contains(&format!("etcd Version: {version}\n")), "{said}");
    }
}

/// Runs `work`. Afterward, the cluster must run this version with all its settings, its Secret and its workload.
fn reaches(story: &Story, version: &str, work: impl FnOnce()) {
    story.kubectl("k get secret kept || k create secret generic kept --from-literal word=before");
    let before = story.on_masters(SETTINGS);
    workload::survives(story, work);
    assert_runs(story, version);
    for (old, new) in before.iter().zip(story.on_masters(SETTINGS)) {
        assert_eq!(old.lines().find(|line| !new.lines().any(|own| own == *line)), None);
    }
    assert_eq!(story.kubectl("k get secret kept -o 'jsonpath={.data.word}' | base64 -d"), "before");
}

fn assert_packages(story: &Story, version: &str) {
    for host in story.lab.masters.iter().chain(&story.lab.workers) {
        let said = story.lab.on(&host.name, "apt-mark showhold | xargs; dpkg-query -W -f '${Version}' kubelet");
        assert_eq!(said, format!("kubeadm kubectl kubelet\n{version}-1.1"), "{}", host.name);
    }
    story.kubectl(&format!(
        "k -n kube-system get configmap kubeadm-config -o yaml | grep 'kubernetesVersion: v{version}'"
    ));
}

pub fn obstacles_are_named_before_any_change(story: &Story) {
    let processes = || story.on_masters("pgrep -x 'kube-apiserver|etcd'");
    story.lab.lab(["release", "1.34", "--files-only"]);
    let before = processes();
    story.run_with(&UPGRADE, &["1.34.3"]).with_code(4).saying("no source has").saying("missing images");
    story.lab.lab(["release", "1.34"]);
    story.run_with(&UPGRADE, &["1.34.3", "--etcd", "3.6.15"]).with_code(4).saying("etcd:3.5.32-0");
    workload::set_budget(story, 3);
    story.operator.desk.run(&UPGRADE, &story.file()).with_code(4).saying("default/front").saying("1.34.3");
    workload::set_budget(story, 2);
    story.lab.on("node02", "echo KUBELET_EXTRA_ARGS=--register-schedulable=true >>/etc/default/kubelet");
    story.lab.on("node02", "systemctl restart kubelet");
    story.run_with(&UPGRADE, &["1.34.3"]).with_code(4).saying("register-schedulable");
    story.lab.on("node02", "sed -i /register-schedulable/d /etc/default/kubelet; systemctl restart kubelet");
    assert_eq!(processes(), before);
}

/// The image has the right name, but no apiserver, so only its start reveals the fault.
pub fn a_first_master_that_fails_is_rolled_back(story: &Story) {
    let from = story.lab.lab(["release", "1.34", "--files-only"]);
    let (ctr, image) = ("ctr -n k8s.io images", "registry.k8s.io/kube-apiserver:v1.34.3");
    story.lab.on("master01", &format!("{ctr} tag $({ctr} ls -q | grep -m1 /kube-scheduler:) {image}"));
    let ran = story.run_with(&UPGRADE, &["1.34.3", "--from", from.trim()]).with_code(1);
    ran.saying("kube-apiserver fails to start").saying("executable file not found").saying("rolled back");
    story.lab.on("master01", &format!("{ctr} rm {image}"));
    assert_runs(story, "1.33.4");
}

/// Lets kubeadm manage CoreDNS, and gives that an image with an older version than the one in kubeadm's settings.
fn outdate_coredns(story: &Story) {
    story.kubectl("k -n kube-system get configmap kubeadm-config -o yaml | sed '/disabled: true/d' | k replace -f -");
    for host in story.lab.nodes() {
        story.lab.on(&host.name, "ctr -n k8s.io images tag --force docker.io/lab/coredns:v1.{12.2,11.0}");
    }
    story.kubectl("k -n kube-system set image deployment/coredns coredns=lab/coredns:v1.11.0");
    story.kubectl("k -n kube-system rollout status --timeout 8s deployment/coredns");
}

/// Kills an upgrade after this number of lines about actions. Right after a kill, a component can still be restarting.
fn when_possible(story: &Story, arguments: &[&str], mut lines: i32) -> Ran {
    wait_for("the end of a restart", Duration::from_mins(5), || {
        let ran = story.until(&UPGRADE, arguments, |line| {
            lines -= i32::from(line.contains(": action "));
            lines == 0
        });
        if ran.code == Some(4) && ran.said.contains("Repeat the command in a minute") {
            Err(ran.last())
        } else {
            Ok(ran)
        }
    })
}

/// banister is killed ten times, each time after a seeded number of actions.
pub fn a_minor_upgrade_crosses_etcd_3_6_despite_crashes(story: &Story) {
    story.lab.lab(["release", "1.34", "--etcd", "3.5.32"]);
    outdate_coredns(story);
    let arguments = ["1.34.3", "--etcd", "3.6.15"];
    reaches(story, "1.34.3", || {
        for seed in 1..=10 {
            let ran = when_possible(story, &arguments, 8 + seed * 37 % 23);
            say(format!("killed at: {}", ran.said.lines().last().unwrap_or_default()));
            assert_eq!(ran.code, None, "{}", ran.last());
        }
        when_possible(story, &arguments, -1).with_code(0);
    });
    assert_etcd_runs(story, "3.6.15");
    assert_packages(story, "1.34.3");
    let images = story.kubectl("k -n kube-system get deployment/coredns daemonset/kube-proxy -o wide");
    assert!(images.contains("/coredns:v1.12.2") && images.contains("/kube-proxy:v1.34.3"), "{images}");
}

pub fn dnf_and_external_etcd(story: &Story) {
    story.lab.lab(["release", "1.34", "--etcd", "3.5.32"]);
    story.lab.lab(["rpm", "master01", "node01"]);
    reaches(story, "1.34.3", || drop(story.run_with(&UPGRADE, &["1.34", "--etcd", "3.6.15"]).with_code(0)));
    assert_etcd_runs(story, "3.6.15");
    story.operator.desk.run(&UPGRADE, &story.file()).saying("keep their version").saying("upgrade to 1.35");
    for host in story.lab.nodes() {
        let said =
            story.lab.on(&host.name, "rpm --verify kubelet kubeadm && rpm -q --qf '%{VERSION} ' kube{adm,ctl,let}");
        assert_eq!(said, "1.34.3 ".repeat(3), "{}", host.name);
    }
}

pub fn the_installer_keeps_the_upgrade(story: &Story) {
    let processes = || story.on_masters("pgrep -x 'kube-apiserver|etcd|kubelet'");
    let before = processes();
    story.run_with(&UPGRADE, &["1.37.3"]).saying("owns the versions of this cluster");
    assert_eq!(banister::backups::list(&story.path("first/data/banister/lab")).len(), 1);
    story.run_with(&UPGRADE, &["1.36.3"]).with_code(0).saying("each apiserver reads a Secret");
    assert_eq!(processes(), before);
}

pub fn a_patch_release_fails_no_request(story: &Story) {
    story.lab.lab(["release", "1.34"]);
    let client = Client::of_admin(&story.lab);
    reaches(story, "1.34.3", || {
        story.run_with(&UPGRADE, &["1.34", "--stop-after", "first-master"]);
        assert!(story.finding("upgrade.unfinished", &story.file()).is_object());
        story.run_with(&UPGRADE, &["1.34"]).with_code(0);
    });
    assert_eq!(client.failures(), [""; 0]);
    client.assert_nothing_lost(story);
    assert_packages(story, "1.34.3");
}

/// Without its pinned tag, etcd gets the version that kubeadm 1.34.3 names.
pub fn files_of_the_operator_bring_kubeadms_etcd(story: &Story) {
    story.kubectl("k -n kube-system get configmap kubeadm-config -o yaml | sed '/imageTag: 3/d' | k replace -f -");
    let from = story.lab.lab(["release", "1.34", "--files-only", "--etcd", "3.5.32", "--etcd", "3.6.5"]);
    story.lab.on("node01", "mkdir -p /var/lib/banister/upgrade/v1.9.0/bin");
    reaches(story, "1.34.3", || drop(story.run_with(&UPGRADE, &["1.34.3", "--from", from.trim()]).with_code(0)));
    assert_eq!(story.lab.on("node01", "ls /var/lib/banister/upgrade"), "v1.33.4\nv1.34.3\n");
    assert_etcd_runs(story, "3.6.5");
    assert_packages(story, "1.34.3");
}

pub fn the_old_version_returns_with_the_backup(story: &Story) {
    let all = banister::backups::list(&story.path("first/data/banister/lab"));
    let oldest = all.last().expect("a backup").path.to_str().expect("UTF-8");
    story.run_with(&UPGRADE, &["1.33.4"]).with_code(4).saying("--snapshot");
    story.kubectl("k create configmap later");
    story.run_with(&UPGRADE, &["1.33.4", "--snapshot", oldest]).with_code(0);
    assert_runs(story, "1.33.4");
    assert!(!story.kubectl("k get configmaps").contains("later"));
}

pub fn binaries_upgrade_a_hand_built_cluster(story: &Story) {
    let from = story.lab.lab(["release", "1.21", "--etcd", "3.5.16"]);
    let arguments = ["1.21.2", "--from", from.trim(), "--etcd", "3.5.16"];
    reaches(story, "1.21.2", || drop(story.run_with(&UPGRADE, &arguments).with_code(0)));
    assert_etcd_runs(story, "3.5.16");
}

pub fn the_next_version_crosses_etcd_3_7(story: &Story) {
    story.lab.lab(["release", "1.37"]);
    reaches(story, "1.37.3", || drop(story.run_with(&UPGRADE, &["1.37", "--etcd", "3.7.5"]).with_code(0)));
    assert_etcd_runs(story, "3.7.5");
    assert_packages(story, "1.37.3");
}

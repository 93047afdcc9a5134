//! The edits that `repair` makes by itself, without a backup or an earlier check.

use std::time::Duration;

use serde_json::Value;

use super::bench::Bench;
use crate::{
    banister::{BINARY, Ran},
    hosts::{say, wait_for},
};

const KUBELET: &str = "/var/lib/kubelet/config.yaml";
const APISERVER: &str = "/etc/kubernetes/manifests/kube-apiserver.yaml";

/// Faults on several hosts. Dropping it puts the original files back.
struct Faults {
    bench: Bench,
    hosts: Vec<String>,
}

impl Faults {
    fn new() -> Self {
        Self { bench: Bench::of_three_masters(), hosts: Vec::new() }
    }

    fn worker(&self) -> String {
        self.bench.lab.nodes().last().expect("a worker").name.clone()
    }

    /// Causes faults as `[HOST, "WAY TARGET"]`, all at the same time.
    fn cause(&mut self, faults: &[[&str; 2]]) {
        self.hosts.extend(faults.iter().map(|[host, _]| (*host).to_owned()));
        let bench = &self.bench;
        std::thread::scope(|scope| {
            for [host, fault] in faults {
                scope.spawn(move || bench.call(host, &format!("cause {fault}")));
            }
        });
    }

    /// Waits until `check` has each finding, given as its code and a part of its text, and offers to repair it.
    fn finds(&self, expected: &[[&str; 2]]) -> Vec<Value> {
        let found = wait_for("the findings", Duration::from_secs(75), || {
            let found = self.bench.check_with(BINARY);
            let has = |[code, text]: &[&str; 2]| {
                let says = |one: &Value, key: &str, text: &str| one[key].as_str().is_some_and(|own| own.contains(text));
                found
                    .iter()
                    .any(|one| one["code"] == *code && says(one, "what", text) && says(one, "fix", "banister repair"))
            };
            if expected.iter().all(has) { Ok(found) } else { Err(format!("{found:#?}")) }
        });
        for one in &found {
            say(format!("{} {} {}: {} | {}", one["severity"], one["code"], one["host"], one["what"], one["fix"]));
        }
        found
    }

    fn run(&self, command: &str) -> Ran {
        let arguments = [command, "--no-tui", "--auto-approve=disruptive"];
        let ran = self.bench.desk.run(&arguments, &self.bench.lab.cluster_file());
        say(format!("{command} took {:?}", ran.took));
        ran.with_code(0)
    }

    fn on(&self, host: &str, line: &str) -> String {
        self.bench.lab.on(host, line)
    }
}

impl Drop for Faults {
    fn drop(&mut self) {
        for host in &self.hosts {
            self.bench.call(host, "restore_settings");
        }
    }
}

#[test]
#[ignore = "release tier"]
fn the_runtime_the_checkpoint_and_the_configuration_of_kubelet() {
    let mut faults = Faults::new();
    let worker = faults.worker();
    faults.cause(&[
        ["master01", "removed-flag /var/lib/kubelet/kubeadm-flags.env"],
        ["master02", "disable-cri /etc/containerd/config.toml"],
        [&worker, &format!("lose-config {KUBELET}")],
    ]);
    faults.finds(&[
        ["config.changed", "/var/lib/kubelet/kubeadm-flags.env: --network-plugin=cni"],
        ["setting.wrong", "disabled_plugins in /etc/containerd/config.toml"],
        ["file.missing", KUBELET],
    ]);
    faults.run("repair").saying("taken from the ConfigMap kubelet-config");
    faults.on(&worker, &format!("grep -q KubeletConfiguration {KUBELET} && systemctl is-active kubelet"));
    faults.cause(&[
        [&worker, "break-checkpoint /var/lib/kubelet/cpu_manager_state"],
        ["master03", "wrong-socket /var/lib/kubelet/config.yaml"],
    ]);
    faults.finds(&[["kubelet.down", "cpu_manager_state"], ["config.changed", "containerRuntimeEndpoint"]]);
    faults.run("repair").saying("cpu_manager_state was moved aside");
    assert_eq!(faults.bench.judge("master02", Duration::from_secs(30)), "");
}

#[test]
#[ignore = "release tier"]
fn a_mount_a_resolver_and_a_cni_plugin() {
    let mut faults = Faults::new();
    let worker = faults.worker();
    faults.cause(&[
        ["master02", &format!("unmounted-policy {APISERVER}")],
        ["master03", &format!("lose-resolver {KUBELET}")],
        [&worker, "lose-plugin /opt/cni/bin/bridge"],
    ]);
    faults.on("master03", "crictl rmp -f $(crictl pods -q --name 'kube-(scheduler|controller)')");
    let found = faults.finds(&[
        ["file.not-mounted", "/etc/audit.yaml"],
        ["setting.wrong", "resolvConf in /var/lib/kubelet/config.yaml names /run/gone.conf"],
        ["cni.plugin-missing", "plugin bridge"],
    ]);
    assert_eq!(found.iter().filter(|one| one["host"] == "master03").count(), 1, "{found:#?}");
    faults.run("repair");
    faults.on("master02", "grep -qa audit-policy-file /proc/$(pidof kube-apiserver)/cmdline");
    let sum = |host: &str| faults.on(host, "[ -x /opt/cni/bin/bridge ] && sha256sum /opt/cni/bin/bridge");
    assert_eq!(sum(&worker), sum("master01"));
    assert_eq!(faults.bench.judge("master03", Duration::from_secs(30)), "");
}

#[test]
#[ignore = "release tier"]
fn the_name_of_the_endpoint_and_a_copy_of_a_manifest() {
    let mut faults = Faults::new();
    let worker = faults.worker();
    let resolved = |faults: &Faults| faults.on(&worker, "getent hosts api.example.com");
    let before = resolved(&faults);
    faults.cause(&["master01", "master02", "master03", &worker].map(|host| [host, "lose-name /etc/hosts"]));
    let found =
        faults.finds(&[["api.name-unresolved", &format!("master01, master02, master03, {worker}: api.example.com")]]);
    assert_eq!([&found[0]["code"], &found[0]["severity"]], ["api.name-unresolved", "blocker"]);
    faults.run("repair");
    assert_eq!(resolved(&faults), before);

    faults.cause(&[["master02", &format!("copy-manifest {APISERVER}")]]);
    faults.finds(&[["manifest.duplicate", "kube-apiserver.yaml.bak"]]);
    faults.run("repair").saying("kube-apiserver.yaml.bak was moved aside");
    faults.on(
        "master02",
        &format!("[ ! -e {APISERVER}.bak ] && ! grep -qa -- --v=1 /proc/$(pidof kube-apiserver)/cmdline"),
    );
    assert_eq!(faults.bench.judge("master02", Duration::from_secs(30)), "");
}

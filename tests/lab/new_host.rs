//! A second master gets all that the first one depends on: files, owners, host names, the container runtime and images.

use std::{path::PathBuf, time::Duration};

use serde_json::Value;

use super::{
    discover::Operator,
    hosts::{Lab, text, wait_for},
    masters::APPLY,
};

const FIRST: &str = "master01";
const POLICY: &str = "/var/log/audit-k8s/policy.yaml";

const WRITE_POLICY: &str = "set -e
groupadd --system auditors
install -d -g auditors -m 750 /var/log/audit-k8s
echo 'apiVersion: audit.k8s.io/v1
kind: Policy
rules: [{level: Metadata, verbs: [get]}]' >/var/log/audit-k8s/policy.yaml";

const AUDIT_IN_POD: &str = r"set -e
sed -e '/- kube-apiserver$/a\    - --audit-policy-file=/var/log/audit-k8s/policy.yaml\n    - --audit-log-path=/var/log/audit-k8s/audit.log' \
    -e '/^    volumeMounts:/a\    - {name: audit, mountPath: /var/log/audit-k8s}' \
    -e '/^  volumes:/a\  - {name: audit, hostPath: {path: /var/log/audit-k8s, type: DirectoryOrCreate}}' \
    /etc/kubernetes/manifests/kube-apiserver.yaml >/root/manifest
mv /root/manifest /etc/kubernetes/manifests/kube-apiserver.yaml";

const AUDIT_IN_UNIT: &str = "set -e
sed -i 's,^ExecStart=[^ ]*,& --audit-policy-file=/var/log/audit-k8s/policy.yaml --audit-log-path=/var/log/audit-k8s/audit.log,' \
    /etc/systemd/system/kube-apiserver.service
systemctl daemon-reload
systemctl kill --signal KILL kube-apiserver";

const REMOVE_RUNTIME: &str = "set -e
ctr -n k8s.io images ls -q | xargs ctr -n k8s.io images rm --sync
systemctl disable --now containerd
rm -rf /usr/{,local/}bin/{containerd*,ctr} /etc/containerd /etc/systemd/system/containerd.service /run/containerd/*.sock
systemctl daemon-reload";

/// The advice logs in as root, which the lab's hosts do not allow.
const SSH_WITH_SUDO: &str =
    r#"ssh() { command ssh -n -i /root/key -p 2222 -o StrictHostKeyChecking=accept-new "ops@$1" sudo "${@:2}"; }"#;

/// One master, and an empty host in its cluster file.
struct Site {
    operator: Operator,
    file: PathBuf,
    new: String,
    lab: Lab,
}

impl Site {
    fn up(layout: &str, workers: &str) -> Self {
        let lab = Lab::fresh(&[layout, "--masters", "1", "--bare", "1", "--workers", workers]);
        Self { operator: Operator::of(&lab), file: lab.cluster_file(), new: lab.new_masters[0].name.clone(), lab }
    }

    fn findings(&self) -> Vec<Value> {
        let out = self.operator.command(&["check", "-o", "json"]).arg(&self.file).output().expect("banister");
        let report: Value = serde_json::from_slice(&out.stdout).unwrap_or_else(|_| panic!("{}", text(&out.stderr)));
        report["findings"].as_array().expect("findings").clone()
    }

    /// Runs the commands of a finding on the new host, after which the finding must be gone.
    fn follow_advice(&self, code: &str) {
        let findings = self.findings();
        let finding =
            findings.iter().find(|finding| finding["code"] == code).unwrap_or_else(|| panic!("{findings:#?}"));
        let commands = finding["fix"].as_str().and_then(|fix| fix.split('`').nth(1)).expect("commands");
        assert!(
            !commands.contains("modprobe") && !commands.contains("swapoff"),
            "the hosts share a kernel: {commands}"
        );
        self.lab.on(&self.new, &format!("{SSH_WITH_SUDO}\n{commands}"));
        assert_eq!(self.findings().iter().find(|finding| finding["code"] == code), None);
    }

    fn wait_until(&self, host: &str, command: &str) {
        wait_for(command, Duration::from_mins(3), || {
            let out = self.lab.try_on(host, command);
            out.status.success().then_some(()).ok_or_else(|| text(&out.stderr))
        });
    }

    fn enable_audit(&self, script: &str) {
        self.lab.on(FIRST, WRITE_POLICY);
        self.lab.on(FIRST, script);
        self.wait_until(FIRST, "test -s /var/log/audit-k8s/audit.log");
        wait_for("the control plane", Duration::from_mins(3), || {
            let ran = self.operator.desk.run(&["check"], &self.file);
            if ran.code == Some(0) { Ok(()) } else { Err(ran.last()) }
        });
    }

    fn add(&self) {
        self.operator.desk.run(&APPLY, &self.file).with_code(0);
    }

    fn assert_same(&self, command: &str) {
        assert_eq!(self.lab.on(&self.new, command), self.lab.on(FIRST, command), "{command}");
    }

    fn assert_audits(&self) {
        self.assert_same(&format!("cat {POLICY}; stat -c '%a %U:%G' /var/log/audit-k8s"));
        self.wait_until(&self.new, "test -s /var/log/audit-k8s/audit.log");
    }
}

#[test]
#[ignore = "on request"]
fn kubeadm_copies_a_policy_beside_the_audit_log() {
    let site = Site::up("--kubeadm", "0");
    site.enable_audit(AUDIT_IN_POD);
    site.add();
    site.assert_audits();
}

#[test]
#[ignore = "on request"]
fn kubespray_gets_the_same_runtime_images_and_owners() {
    let site = Site::up("--kubespray", "0");
    let Site { lab, new, .. } = &site;
    lab.on(new, &format!("useradd --system --uid {} other", lab.on(FIRST, "id -u kube").trim()));
    lab.on(new, REMOVE_RUNTIME);
    let key = lab.on(new, "ssh-keygen -q -t ed25519 -N '' -f /root/key; cat /root/key.pub");
    lab.on(FIRST, &format!("echo '{}' >>~ops/.ssh/authorized_keys", key.trim()));
    site.follow_advice("host.setup-incomplete");
    site.assert_same("containerd --version; ctr -n k8s.io images ls -q | grep -E '/(pause|kube-[a-z-]*):'");

    lab.on(new, "ctr -n k8s.io images ls -q | grep /kube-proxy: | xargs ctr -n k8s.io images rm");
    site.follow_advice("host.setup-incomplete");

    site.add();
    assert_eq!(lab.on(new, "stat -c %U:%G /etc/kubernetes{,/manifests}"), "kube:root\nkube:root\n");
    assert_eq!(lab.on(new, "find /etc /opt /usr/local /var/lib/{etcd,kubelet} -user other -o -nouser"), "");
    site.wait_until(new, "pidof kube-proxy");
}

#[test]
#[ignore = "on request"]
fn kubeasz_gets_the_name_of_its_registry_and_lists_kernel_settings() {
    let site = Site::up("--kubeasz", "1");
    let Site { lab, operator, file, .. } = &site;
    let registry = "/etc/containerd/certs.d/registry.test:5000";
    lab.on(
        FIRST,
        &format!("mkdir -p {registry}; echo 'server = \"http://registry.test:5000\"' >{registry}/hosts.toml"),
    );
    lab.on(FIRST, &format!("echo '{} registry.test' >>/etc/hosts", lab.workers[0].address));
    // The hosts share one kernel, but each network namespace has its own value for this key.
    lab.on(FIRST, "echo 'net.core.somaxconn = 32768' >/etc/sysctl.d/95-k8s.conf; sysctl -p /etc/sysctl.d/95-k8s.conf");
    site.enable_audit(AUDIT_IN_UNIT);

    operator.desk.run(&["plan", "-v"], file).saying("net.core.somaxconn=32768").saying("registry.test");
    let findings = site.findings();
    let only_that = "lacks kernel settings that master01 has: net.core.somaxconn=32768";
    assert!(findings.iter().any(|finding| finding["what"] == only_that), "{findings:#?}");
    site.follow_advice("host.kernel-differs");
    site.add();
    site.assert_same("getent hosts registry.test; sysctl net.core.somaxconn");
    site.assert_audits();
}

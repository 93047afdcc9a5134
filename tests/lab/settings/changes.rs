//! `config set`, `config unset` and their rollbacks.

use std::time::Duration;

use crate::{
    hosts::{say, wait_for},
    identity::story::Story,
    masters::APPLY,
};

pub const SET: [&str; 2] = ["config", "set"];

/// The processes with their arguments, and the checksums of the files that define them.
const STATE: &str = "pgrep -a 'kubelet|kube-(apiserver|controller|scheduler)|^etcd'
    find /etc/kubernetes /etc/systemd/system /var/lib/kubelet/config.yaml -type f -exec sha256sum {} + 2>/dev/null | sort";

/// Succeeds if a process of the host has a flag.
pub fn has_flag(program: &str, flag: &str) -> String {
    format!("tr '\\0' '\\n' </proc/$(pidof -s {program})/cmdline | grep -qx -- '{flag}'")
}

/// After a restart of the only apiserver, its clients need a moment to reconnect.
pub fn wait_until_checked(story: &Story) {
    wait_for("a check without blockers", Duration::from_mins(2), || {
        let ran = story.operator.desk.run(&["check"], &story.file());
        if ran.code == Some(0) { Ok(()) } else { Err(ran.last()) }
    });
}

pub fn mistakes_change_nothing(story: &Story) {
    let before = story.on_masters(STATE);
    story.save("policy.yaml", "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: All}]\n");
    let file = format!("apiserver.audit-policy-file=@{}", story.path("policy.yaml").display());
    for (setting, words) in [
        ("apiserver.event-tll=2h", "Did you mean apiserver.event-ttl?"),
        ("apiserver.event-ttl=2x", "--event-ttl duration"),
        ("apiserver.disable-admission-plugins=NoSuchPlugin", "NoSuchPlugin"),
        (&file, "Unsupported value"),
        ("controller-manager.controllers=*,-nosuch", "nosuch"),
        ("etcd.snapshot-cont=5", "Did you mean etcd.snapshot-count?"),
        ("kubelet.maxPod=200", "Did you mean kubelet.maxPods?"),
        ("kubelet.imageGCLowThresholdPercent=200", "mageGCLowThresholdPercent"),
        ("apiserver.service-cluster-ip-range=10.0.0.0/8", "cannot be changed safely"),
    ] {
        story.run_with(&SET, &[setting]).with_code(4).saying(words);
    }
    assert_eq!(story.on_masters(STATE), before);
}

pub fn a_flag_is_set_and_removed(story: &Story) {
    story.run_with(&SET, &["scheduler.profilng=false"]).with_code(4).saying("Did you mean scheduler.profiling?");
    let ran = story.run_with(&SET, &["scheduler.profiling=false", "kubelet.maxPods=200"]).with_code(0);
    ran.saying("kubelet reports maxPods=200");
    story.on_masters(&has_flag("kube-scheduler", "--profiling=false"));
    story.kubectl("k -n kube-system get configmap kubeadm-config -o yaml | grep -q profiling");
    story.run_with(&["config", "unset"], &["scheduler.profiling"]).with_code(0);
    story.on_masters(&format!("! {}", has_flag("kube-scheduler", "--profiling=false")));
    assert!(story.finding("kubeadm.manifest-differs", &story.file()).is_null());
}

fn has_kube_proxy(story: &Story) -> bool {
    !story.lab.has_runbook_layout()
}

pub fn all_components_get_a_setting(story: &Story) {
    let mut settings = vec![
        "apiserver.event-ttl=2h",
        "controller-manager.terminated-pod-gc-threshold=500",
        "scheduler.kube-api-burst=150",
        "etcd.max-request-bytes=2000000",
        "kubelet.maxPods=200",
    ];
    settings.extend(has_kube_proxy(story).then_some("kube-proxy.configSyncPeriod=20m"));
    let ran = story.run_with(&SET, &settings).with_code(0);
    say(ran.last());
    if story.lab.installer().is_some() {
        assert!(ran.said.contains("event-ttl: \"2h\"") || ran.said.contains("--event-ttl=2h \\"), "{}", ran.last());
    }
    assert_set_on(story, story.lab.masters.len());
    story.run_with(&SET, &settings).with_code(0).saying("nothing to do");
    story.assert_healthy();
}

pub fn assert_set_on(story: &Story, masters: usize) {
    let lab = &story.lab;
    let flags = [
        has_flag("kube-apiserver", "--event-ttl=2h"),
        has_flag("kube-controller-manager", "--terminated-pod-gc-threshold=500"),
        has_flag("kube-scheduler", "--kube-api-burst=150"),
        "cat /proc/$(pidof -s etcd)/{cmdline,environ} | grep -qaiE 'max.request.bytes=2000000'".into(),
    ];
    for master in &lab.all_masters()[..masters] {
        lab.on(&master.name, &flags.join(" && "));
    }
    story.kubectl("k get nodes -o 'jsonpath={.items[*].status.capacity.pods}' | grep -xE '(200 ?)+'");
    if has_kube_proxy(story) {
        let ask = r"exec 3<>/dev/tcp/127.0.0.1/10249; printf 'GET /configz HTTP/1.0\r\n\r\n' >&3; grep -qi 'configSyncPeriod.:.20m' <&3";
        lab.on("node01", ask);
    }
}

pub fn a_change_is_undone(story: &Story) {
    let files = || story.on_masters(STATE.split_once('\n').expect("two lines").1);
    let before = files();
    story.run_with(&SET, &["apiserver.max-requests-inflight=500", "etcd.snapshot-count=20000"]).with_code(0);
    story.on_masters(&has_flag("kube-apiserver", "--max-requests-inflight=500"));
    story.run(&["undo"]).with_code(0);
    story.on_masters(&format!("! {}", has_flag("kube-apiserver", "--max-requests-inflight=500")));
    assert_eq!(files(), before);
    story.kubectl("! k -n kube-system get configmaps -o yaml | grep -q max-requests-inflight");
    wait_until_checked(story);
}

/// The apiserver starts with this flag, but no longer trusts the kubelets, whose certificates are self-signed.
pub fn a_failing_master_is_rolled_back(story: &Story) {
    let apiservers = || story.on_masters("pidof kube-apiserver");
    let before = apiservers();
    let ran = story.run_with(&SET, &["apiserver.kubelet-certificate-authority=/etc/kubernetes/pki/ca.crt"]);
    say(ran.with_code(1).saying("was rolled back").last());
    assert_eq!(apiservers().iter().zip(&before).filter(|(now, then)| now != then).count(), 1);
    story.on_masters("! grep -r kubelet-certificate-authority /etc/kubernetes/manifests");
    story.assert_healthy();
}

/// kubelet cannot create this directory for the mount, so the new apiserver never starts.
pub fn the_host_rolls_back_without_banister(story: &Story) {
    let is_written = |line: &str| line.contains("config.apply") && line.contains("waiting");
    let ran = story.until(&SET, &["apiserver.audit-log-path=/proc/none/audit/audit.log"], is_written);
    assert_eq!(ran.code, None, "{}", ran.last());
    let has_flag = || story.lab.on("master01", "grep -rl /proc/none /etc/kubernetes/manifests || true");
    assert_ne!(has_flag(), "");
    story.run(&["renew", "--all"]).with_code(4).saying("setting.unconfirmed");
    wait_for("the timer", Duration::from_mins(4), || {
        Some(has_flag()).filter(|files| !files.is_empty()).map_or(Ok(()), Err)
    });
    story.assert_healthy();
    wait_until_checked(story);
}

pub fn a_new_master_has_the_settings(story: &Story) {
    let lab = &story.lab;
    story.operator.desk.run(&APPLY, &lab.cluster_file()).with_code(0);
    lab.check(lab.masters.len() + 1);
    assert_set_on(story, lab.masters.len() + 1);
    super::encryption::assert_readable(story, lab.masters.len() + 1);
}

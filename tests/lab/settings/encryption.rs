//! `encryption enable` and `encryption rotate`.

use std::collections::BTreeSet;

use crate::{
    applications::Loss,
    hosts::say,
    identity::{ending, story::Story},
};

const ROTATE: [&str; 2] = ["encryption", "rotate"];
const PLAIN: &str = "only-for-the-apiserver";

fn add_secret(story: &Story) {
    story.kubectl(&format!("k get secret kept || k create secret generic kept --from-literal password={PLAIN}"));
}

/// Writes a Secret through each of the first masters, and reads all Secrets through each of them.
pub fn assert_readable(story: &Story, masters: usize) {
    add_secret(story);
    let servers: Vec<_> = story.lab.all_masters()[..masters]
        .iter()
        .map(|one| format!("k --server https://{}:6443", one.address))
        .collect();
    for (number, kubectl) in servers.iter().enumerate() {
        let new = format!(
            "k create secret generic through-{number} --from-literal at=$(date +%s%N) --dry-run=client -o yaml"
        );
        story.kubectl(&format!("{new} | {kubectl} apply -f -"));
    }
    for kubectl in &servers {
        story.kubectl(&format!("{kubectl} get secrets --all-namespaces -o json >/dev/null"));
        assert_eq!(
            story.kubectl(&format!("{kubectl} get secret kept -o 'jsonpath={{.data.password}}' | base64 -d")),
            PLAIN
        );
    }
}

/// The prefixes of the Secrets in etcd, such as `k8s:enc:secretbox:v1:NAME`. It is empty for plain text.
fn stored_keys(story: &Story) -> BTreeSet<String> {
    let lab = &story.lab;
    let all = lab.etcdctl_on(&lab.masters[0], &["get", "--prefix", "/registry/secrets/", "-w", "json"]);
    let all: serde_json::Value = all.parse().expect("JSON");
    let prefix = |entry: &serde_json::Value| {
        let value = data_encoding::BASE64.decode(entry["value"].as_str().expect("a value").as_bytes()).expect("base64");
        let text = String::from_utf8_lossy(&value);
        if text.starts_with("k8s:enc:") { text.split(':').take(5).collect::<Vec<_>>().join(":") } else { String::new() }
    };
    all["kvs"].as_array().expect("Secrets").iter().map(prefix).collect()
}

/// Returns the only prefix in etcd, after it has found its key alone in each master's file.
fn assert_one_key(story: &Story) -> String {
    let keys = Vec::from_iter(stored_keys(story));
    let [prefix] = &keys[..] else { panic!("{keys:?}") };
    let name = prefix.strip_prefix("k8s:enc:secretbox:v1:").expect("secretbox");
    let path =
        r"$(tr '\0' '\n' </proc/$(pidof -s kube-apiserver)/cmdline | sed -n 's/.*encryption-provider-config=//p')";
    for providers in story.on_masters(&format!("grep -E 'name:|identity|banister' {path} | tr -d ' \"'")) {
        assert_eq!(providers.trim(), format!("-name:{name}"));
    }
    assert_readable(story, story.lab.masters.len());
    prefix.clone()
}

pub fn is_enabled(story: &Story) {
    add_secret(story);
    let ran = story.run(&["encryption", "enable"]).with_code(0);
    say(ran.last());
    assert_one_key(story);
    story.on_masters(&format!("! grep -qa {PLAIN} /var/lib/etcd/member/snap/db"));
    story.run(&["encryption", "enable"]).with_code(0).saying("nothing to do");
    story
        .operator
        .desk
        .run(&["encryption", "status"], &story.file())
        .with_code(0)
        .saying("All Secrets in etcd are encrypted");
    assert!(story.finding("kubeadm.manifest-differs", &story.file()).is_null());
    story.assert_healthy();
}

pub fn is_rotated_despite_a_crash_in_every_round(story: &Story) {
    add_secret(story);
    let masters = story.lab.masters.len();
    let before = stored_keys(story);
    // Each of them leaves a master in a different state.
    let moments = [
        ("add-key", "stop the timer", 2),
        ("use-key", "restart apiserver", 2),
        ("rewrite", ": action ", 1),
        ("drop-keys", "verify that", 1),
    ];
    for (step, words, count) in moments {
        let mut seen = 0;
        let ran = story.until(&ROTATE, &[], |line| {
            seen += usize::from(line.contains(&format!("encryption.{step}: action")) && line.contains(words));
            seen == count
        });
        assert_eq!(ran.code, None, "{step}: {}", ran.last());
        assert_readable(story, masters);
    }
    story.operator.desk.run(&["encryption", "status"], &story.file()).saying("unfinished");
    assert!(!story.finding("encryption.unfinished", &story.file()).is_null());
    say(story.run(&ROTATE).with_code(0).last());
    assert!(!before.contains(&assert_one_key(story)));
    story.assert_healthy();
}

pub fn a_backup_with_the_old_key_is_restored(story: &Story) {
    ending::a_backup_is_taken(story);
    let old = assert_one_key(story);
    story.run(&ROTATE).with_code(0);
    assert_ne!(assert_one_key(story), old);
    story.lab.allow(Loss::LaterPods);
    story.run(&["restore", "--snapshot", &story.load(ending::BACKUP), "--overwrite-etcd"]).with_code(0);
    assert!(stored_keys(story).contains(&old));
    assert_readable(story, story.lab.masters.len());
}

//! `banister ca extend`, and `banister repair` after the CAs have expired.

use jiff::Timestamp;

use super::{
    cas::{self, Bundles},
    story::Story,
    workloads,
};
use crate::applications::SPARED;

/// The CAs of the hand-built cluster and of the installers already last up to 36,500 days.
const DAYS: i64 = 37_000;

const SECONDS_PER_DAY: i64 = 86_400;

fn assert_extended(story: &Story, before: &Bundles, days: i64) {
    let expiry = Timestamp::now().as_second() + days * SECONDS_PER_DAY;
    cas::assert_changed(story, before, |old, new| {
        let has_new_expiry = new.expiry != old.expiry && (new.expiry - expiry).abs() < SECONDS_PER_DAY;
        new.certificates == 1 && new.key == old.key && has_new_expiry
    });
}

/// etcd and the apiserver read etcd's CA only when they start, so the command must restart both on every master.
fn run_with_restarts(story: &Story, command: &[&str]) {
    let processes = || [story.on_masters("pidof etcd"), story.on_masters("pidof kube-apiserver")].concat();
    let before = processes();
    story.run(command).with_code(0);
    let after = processes();
    assert!(before.iter().zip(&after).all(|(old, new)| old != new), "not all have restarted: {before:?}, {after:?}");
}

pub fn keeps_the_keys(story: &Story) {
    let mut before = cas::on_nodes(&story.lab);
    if story.lab.has_runbook_layout() {
        // No host has the key of this CA.
        before.retain(|place, _| !place.contains("front-proxy"));
    }
    let containers = workloads::containers(story);
    run_with_restarts(story, &["ca", "extend", "--days", &DAYS.to_string()]);
    assert_extended(story, &before, DAYS);
    assert_eq!(workloads::containers(story), containers, "an application has restarted");
    workloads::assert_only_cut_off(story, &[]);
    let found = story.finding("workload.old-ca", &story.file());
    assert_eq!(found["severity"], "warning", "{found}");
    workloads::assert_named(&found.to_string(), &SPARED);
    story.assert_healthy();
}

pub fn is_undone(story: &Story) {
    let before = cas::on_nodes(&story.lab);
    keeps_the_keys(story);
    run_with_restarts(story, &["undo"]);
    assert_eq!(cas::on_nodes(&story.lab), before);
    story.assert_healthy();
}

pub fn repairs_expired_cas(story: &Story) {
    let lab = &story.lab;
    let before = cas::on_nodes(lab);
    lab.lab(["expire", "--cas"]);
    lab.lab(["reboot", "--all"]);
    let expired = cas::on_nodes(lab);
    assert!(expired.values().all(|ca| ca.expiry < Timestamp::now().as_second()), "{expired:#?}");

    let checked = story.operator.desk.run(&["check"], &story.file()).with_code(4);
    let advice = checked.said.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(advice.contains("banister ca extend") || advice.contains("banister repair"), "{}", checked.last());
    story.run(&["repair"]).with_code(0);
    assert_extended(story, &before, 3650);
    story.assert_healthy();
}

//! The stories and their parts. `BANISTER_LAB_PARTS` runs them one at a time. No part can follow `join`.

use super::{adoption, changes, encryption, presets};
use crate::{
    hosts::{Lab, PACKAGED},
    identity::ending,
    parts::{self, Part, part},
};

const REFUSED: Part = part("refused", changes::mistakes_change_nothing);
const ONE: Part = part("one", changes::a_flag_is_set_and_removed);
const SET: Part = part("set", changes::all_components_get_a_setting);
const UNDO: Part = part("undo", changes::a_change_is_undone);
const FAILS: Part = part("fails", changes::a_failing_master_is_rolled_back);
const TIMER: Part = part("timer", changes::the_host_rolls_back_without_banister);
const ADOPT: Part = part("adopt", adoption::manual_edits_survive_kubeadm);
const AUDIT: Part = part("audit", presets::requests_are_audited);
const OIDC: Part = part("oidc", presets::an_oidc_token_logs_in);
const QUOTA: Part = part("quota", presets::etcd_gets_a_larger_quota);
const GRACEFUL: Part = part("graceful", presets::apiservers_shut_down_gracefully);
const ENABLE: Part = part("enable", encryption::is_enabled);
const ROTATE: Part = part("rotate", encryption::is_rotated_despite_a_crash_in_every_round);
const RESTORE: Part = part("restore", encryption::a_backup_with_the_old_key_is_restored);
const REBOOT: Part = part("reboot", |story| {
    ending::reboot_and_verify(story);
    changes::assert_set_on(story, story.lab.masters.len());
});
const JOIN: Part = part("join", changes::a_new_master_has_the_settings);

fn tell(layout: &[&str], all: &[Part]) {
    parts::tell(all, || Lab::fresh(layout));
}

#[test]
fn a_single_master_gets_a_flag_and_encryption() {
    tell(&["--kubeadm", "--kubernetes", PACKAGED, "--masters", "1", "--bare", "0", "--workers", "0"], &[ONE, ENABLE]);
}

#[test]
#[ignore = "release tier"]
fn on_the_production_cluster() {
    let busy = [ADOPT, SET, QUOTA, FAILS, ROTATE, GRACEFUL].map(Part::with_client);
    let all: Vec<_> = [REFUSED].into_iter().chain(busy).chain([REBOOT, JOIN]).collect();
    tell(&["--kubeadm", "--production", "--bare", "1", "--workers", "1"], &all);
}

#[test]
#[ignore = "release tier"]
fn on_a_single_master() {
    let all = [UNDO, TIMER, SET, AUDIT, OIDC, ENABLE, RESTORE, REBOOT, JOIN];
    tell(&["--kubeadm", "--masters", "1", "--bare", "1", "--workers", "1"], &all);
}

#[test]
#[ignore = "release tier"]
fn on_a_hand_built_cluster() {
    let all = [REFUSED, SET, UNDO, AUDIT, OIDC, QUOTA, ROTATE, GRACEFUL, REBOOT, JOIN];
    tell(&["--kube", "--late-elections", "--bare", "1", "--workers", "1"], &all);
}

#[test]
#[ignore = "on request"]
fn on_kubeadm_1_20() {
    tell(
        &["--kubeadm", "--kubernetes", "1.20", "--masters", "1", "--bare", "0", "--workers", "1"],
        &[REFUSED, SET, AUDIT, ENABLE],
    );
}

#[test]
#[ignore = "on request"]
fn on_kubespray() {
    tell(&["--kubespray", "--bare", "0", "--workers", "1"], &[REFUSED, SET, ENABLE]);
}

#[test]
#[ignore = "on request"]
fn on_kubeasz() {
    tell(&["--kubeasz", "--bare", "0", "--workers", "1"], &[REFUSED, SET, UNDO]);
}

//! The stories and their parts. `BANISTER_LAB_PARTS` runs them one at a time.

use super::{reboots, upgrades, workload};
use crate::{
    hosts::Lab,
    parts::{self, Part, part},
};

const WORKLOAD: Part = part("workload", workload::install);
const REBOOT: Part = part("reboot", reboots::all_reboot);

fn tell(layout: &str, all: &[Part]) {
    parts::tell(all, || Lab::fresh(&layout.split(' ').collect::<Vec<_>>()));
}

#[test]
#[ignore = "release tier"]
fn a_minor_upgrade_of_the_production_cluster() {
    let all = [
        WORKLOAD,
        part("obstacles", upgrades::obstacles_are_named_before_any_change),
        part("minor", upgrades::a_minor_upgrade_crosses_etcd_3_6_despite_crashes).with_client(),
    ];
    tell("--kubeadm --kubernetes 1.33 --production --addons --bare 0 --workers 2", &all);
}

#[test]
#[ignore = "release tier"]
fn a_patch_release_and_reboots_of_the_production_cluster() {
    let all = [
        WORKLOAD,
        part("graceful", |story| {
            story.run_with(&["config", "set"], &["--preset=graceful-shutdown"]).with_code(0);
        }),
        part("patch", upgrades::a_patch_release_fails_no_request),
        part("refused", reboots::hosts_that_would_not_return_are_refused),
        part("reboot", reboots::all_reboot_without_a_failed_request),
        part("lost", reboots::a_host_that_does_not_return_stops_the_run),
    ];
    tell("--kubeadm --kubernetes 1.34.0 --production --bare 0 --workers 2", &all);
}

#[test]
#[ignore = "release tier"]
fn on_a_single_master() {
    let upgrade = part("upgrade", upgrades::files_of_the_operator_bring_kubeadms_etcd);
    let broken = part("broken", upgrades::a_first_master_that_fails_is_rolled_back);
    let all = [WORKLOAD, broken, upgrade, REBOOT, part("back", upgrades::the_old_version_returns_with_the_backup)];
    tell("--kubeadm --kubernetes 1.33 --masters 1 --bare 0 --workers 1", &all);
}

#[test]
#[ignore = "release tier"]
fn on_a_hand_built_cluster() {
    let upgrade = part("upgrade", upgrades::binaries_upgrade_a_hand_built_cluster);
    tell("--kube --bare 0 --workers 2", &[WORKLOAD, upgrade, part("reboot", reboots::all_reboot_despite_a_crash)]);
}

#[test]
#[ignore = "on request"]
fn with_dnf_and_external_etcd() {
    let upgrade = part("upgrade", upgrades::dnf_and_external_etcd);
    let all = [WORKLOAD, upgrade, part("patches", reboots::dnf_does_not_patch_kubelet), REBOOT];
    tell("--kubeadm --kubernetes 1.33 --external-etcd --masters 1 --bare 0 --workers 1", &all);
}

fn of_installer(layout: &str, reboot: Part) {
    let all = [part("upgrade", upgrades::the_installer_keeps_the_upgrade), WORKLOAD, reboot];
    tell(&format!("{layout} --masters 1 --bare 0 --workers 1"), &all);
}

#[test]
#[ignore = "on request"]
fn on_kubespray() {
    of_installer("--kubespray", part("reboot", reboots::only_an_edit_that_etcd_would_use_is_refused));
}

#[test]
#[ignore = "on request"]
fn on_kubeasz() {
    of_installer("--kubeasz", REBOOT);
}

#[test]
#[ignore = "on request"]
fn from_1_36_to_1_37() {
    tell("--kubeadm --bare 0 --workers 2", &[WORKLOAD, part("upgrade", upgrades::the_next_version_crosses_etcd_3_7)]);
}

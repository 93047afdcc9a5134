//! Titles of the phases in a run that removes masters, or adds them with kubeadm. The phases of `--stop-after` describe only
//! how hand-built masters are added.

use crate::{
    engine::{About, Phase, PhasedStep},
    steps::{Ctx, clients, host, kubeadm, verify},
};

const PREPARING: [&About; 8] = [
    &host::accounts::ABOUT,
    &host::lookups::ABOUT,
    &host::inputs::ABOUT,
    &kubeadm::programs::ABOUT,
    &kubeadm::images::ABOUT,
    &kubeadm::endpoint::ABOUT,
    &kubeadm::endpoint::proxy::ABOUT,
    &clients::kubeconfigs::ABOUT,
];

/// How the kinds begin that remove a master, or move its clients away.
const REMOVING: [&str; 2] = ["master.", "leave."];

pub(super) fn retitle(cx: &Ctx, steps: &mut [PhasedStep]) {
    let mut has_added = false;
    for step in steps.iter_mut().filter(|step| step.phase != Phase::BACKUP) {
        step.phase.title = if PREPARING.contains(&step.about()) {
            mark!("Prepare")
        } else if *step.about() == verify::ABOUT {
            mark!("Verify")
        } else if !removes(cx, step) {
            has_added = true;
            mark!("Add")
        } else if has_added && cx.living().next().is_none() {
            mark!("Clean up")
        } else {
            mark!("Remove")
        };
    }
}

fn removes(cx: &Ctx, step: &PhasedStep) -> bool {
    if *step.about() == clients::balancer::ABOUT {
        return cx.cluster.masters.add.iter().all(|new| step.host() != Some(&new.name));
    }
    cx.cluster.new_hosts().next().is_none()
        || (*step.about() != crate::steps::calico::reach::ABOUT
            && REMOVING.iter().any(|start| step.about().kind.starts_with(start)))
}

//! The steps that remove masters, and those that add one with kubeadm.

use banister::practice::Scenario;

use super::{Stage, cases_of, strike::Strike};

pub const SCENARIOS: [&str; 3] = ["dead-master", "dead-first", "living-first"];

pub fn scenario(name: &str) -> Option<Scenario> {
    name.strip_suffix("-first").map(|state| crate::remove::scenario(state == "dead"))
}

fn is_tested(stage: &Stage) -> bool {
    ["master.", "leave.", "kubeadm."].iter().any(|kind| stage.step.starts_with(kind))
}

#[test]
fn a_replacement_ends_as_an_undisturbed_one() {
    for scenario in SCENARIOS {
        cases_of(
            scenario,
            &[Strike::KilledDuring, Strike::CutAndUndone, Strike::OtherMemberStopped],
            usize::MAX,
            is_tested,
        );
    }
}

#[test]
fn a_new_master_is_not_blocked_by_lists_that_are_shortened_halfway() {
    cases_of("living-first", &[Strike::KilledDuring], 1, |stage| stage.step == "leave.apiserver@master02");
}

#[test]
#[ignore = "minutes: every fault at every operation"]
fn every_case_with_kubeadm() {
    cases_of(SCENARIOS[0], Strike::ALL, 1, is_tested);
}

#[test]
#[ignore = "minutes: every fault at every operation"]
fn every_case_of_a_dead_master() {
    cases_of(SCENARIOS[1], Strike::ALL, 1, is_tested);
}

#[test]
#[ignore = "minutes: every fault at every operation"]
fn every_case_of_a_living_master() {
    cases_of(SCENARIOS[2], Strike::ALL, 1, is_tested);
}

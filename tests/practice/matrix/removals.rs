//! The steps that remove masters, and those that add one with kubeadm.

use banister::practice::Scenario;

use super::{Stage, cases_of, strike::Strike};
use crate::support::sample::sample;

const SCENARIOS: [&str; 3] = ["dead-master", "dead-first", "living-first"];

pub fn scenario(name: &str) -> Option<Scenario> {
    if name == SCENARIOS[0] {
        let mut scenario = Scenario::find(name).unwrap();
        scenario.cluster.insert("restart_etcd".into(), true.into());
        return Some(scenario);
    }
    name.strip_suffix("-first").map(|state| crate::practice::remove::scenario(state == "dead"))
}

fn is_tested(stage: &Stage) -> bool {
    ["master.", "leave.", "kubeadm."].iter().any(|kind| stage.step.starts_with(kind))
}

#[test]
#[ignore = "gate"]
fn a_replacement_ends_as_an_undisturbed_one() {
    for scenario in sample(SCENARIOS) {
        cases_of(
            scenario,
            &[Strike::KilledDuring, Strike::CutAndUndone, Strike::OtherMemberStopped],
            usize::MAX,
            is_tested,
        );
    }
}

#[test]
#[ignore = "gate"]
fn a_new_master_is_not_blocked_by_lists_that_are_shortened_halfway() {
    cases_of("living-first", &[Strike::KilledDuring], 1, |stage| stage.step == "leave.apiserver@master02");
}

#[test]
#[ignore = "on request: every fault at every operation"]
fn every_case_with_kubeadm() {
    cases_of(SCENARIOS[0], Strike::ALL, 1, is_tested);
}

#[test]
#[ignore = "on request: every fault at every operation"]
fn every_case_of_a_dead_master() {
    cases_of(SCENARIOS[1], Strike::ALL, 1, is_tested);
}

#[test]
#[ignore = "on request: every fault at every operation"]
fn every_case_of_a_living_master() {
    cases_of(SCENARIOS[2], Strike::ALL, 1, is_tested);
}

/// These steps neither sign nor test certificates of etcd, make no snapshot, and do not include `etcd.join`.
pub fn is_harmless(scenario: &str, strike: Strike) -> bool {
    use Strike::{CertificateExpired, ClockJumped, NoPlaceForBackup, TwoMembersStopped, TwoMembersStoppedAndUndone};
    SCENARIOS.contains(&scenario)
        && matches!(
            strike,
            CertificateExpired | ClockJumped | NoPlaceForBackup | TwoMembersStopped | TwoMembersStoppedAndUndone
        )
}

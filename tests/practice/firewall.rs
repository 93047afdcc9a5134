//! A firewalld that was stopped or started by hand, so that the next boot would change its state.

use banister::{
    cluster::HostName,
    engine::{Phase, event::Outcome},
    inspect::{Code, Severity},
    practice::{
        Scenario,
        units::{enabled, systemctl},
    },
    remote::op::UnitVerb,
};

use super::{joining::MASTERS, matrix::in_still_time};
use crate::support::harness::{SPEED, TestCluster};

fn with_stopped_firewalld(host: &str) -> TestCluster {
    let mut scenario = Scenario::built_in("etcd-3.4").unwrap().unwrap();
    scenario.hosts.entry(host.into()).or_default().firewalld = Some(true);
    let desk = TestCluster::of(&scenario, SPEED);
    desk.practice.with(|world| systemctl(world, &HostName::new(host), UnitVerb::Stop, "firewalld"));
    desk
}

#[test]
#[ignore = "gate"]
fn on_a_new_master_it_is_disabled_and_the_rollback_does_not_start_it() {
    in_still_time(async {
        let desk = with_stopped_firewalld("master04");
        let is_enabled = || desk.host("master04", |host| enabled(host, "firewalld"));
        assert!(is_enabled());
        let ran = desk.add_through(Phase::ETCD).await;
        assert!(!is_enabled(), "{}", ran.why);

        let ran = desk.undo_step().await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert!(is_enabled());
        assert!(!desk.host("master04", |host| host.firewalld_active()));
    });
}

#[test]
fn an_existing_master_is_not_said_to_survive_a_reboot_until_it_is_disabled() {
    in_still_time(async {
        let desk = with_stopped_firewalld("master02");
        let host = HostName::new("master02");
        let observed = desk.look().await.observed;
        let finding = observed.findings.iter().find(|finding| finding.code == Code::HostFirewallAtBoot).unwrap();
        assert_eq!((finding.host.as_ref(), finding.severity), (Some(&host), Severity::Warn));
        assert_eq!(observed.survives_reboot(&host), None);

        desk.practice.with(|world| systemctl(world, &host, UnitVerb::Disable, "firewalld"));
        let observed = desk.look().await.observed;
        assert!(observed.findings.iter().all(|finding| finding.code != Code::HostFirewallAtBoot));
        assert_eq!(observed.survives_reboot(&host), Some(true));
    });
}

#[test]
#[ignore = "gate"]
fn a_rollback_restores_both_whether_it_runs_and_whether_it_starts_at_boot() {
    for (masters_have_it, by_hand) in [(false, UnitVerb::Disable), (true, UnitVerb::Stop)] {
        in_still_time(async {
            let mut scenario = Scenario::built_in("etcd-3.4").unwrap().unwrap();
            for host in MASTERS.into_iter().filter(|_| masters_have_it).chain(["master04"]) {
                scenario.hosts.entry(host.into()).or_default().firewalld = Some(true);
            }
            let desk = TestCluster::of(&scenario, SPEED);
            for master in MASTERS {
                desk.host(master, |host| host.firewalld.as_mut().map(|rules| rules.open.extend([2379, 2380, 6443])));
            }
            desk.practice.with(|world| systemctl(world, &HostName::new("master04"), by_hand, "firewalld"));
            let state = || desk.host("master04", |host| (host.firewalld_active(), enabled(host, "firewalld")));
            let before = state();
            let ran = desk.add_through(Phase::ETCD).await;
            assert_eq!(state(), (masters_have_it, masters_have_it), "{}", ran.why);

            let ran = desk.undo_step().await;
            assert_eq!((ran.outcome, state()), (Outcome::Done, before), "{}", ran.why);
        });
    }
}

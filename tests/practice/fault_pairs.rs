//! Whichever two faults a cluster has, `repair` and its advice lead to a working cluster.

use std::sync::Arc;

use banister::{
    cluster::{HostName, Role},
    engine::Outcome,
    inspect::Severity,
    practice::{Fault, Scenario, host::Power, units},
    procedures::{Extend, Goal, Masters, Renew, Repair, Task},
};

use super::restore::outage::{Outage, Told};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Trouble {
    CertificatesExpired,
    CertificatesExpiring,
    CasExpired,
    CasExpiring,
    DatabaseFull,
    DeadMaster,
    StoppedKubelet,
    LostData,
}
use crate::support::sample::quick_or_full;
use Trouble::{
    CasExpired, CasExpiring, CertificatesExpired, CertificatesExpiring, DatabaseFull, DeadMaster, LostData,
    StoppedKubelet,
};

const ALL: [Trouble; 8] = [
    CertificatesExpired,
    CertificatesExpiring,
    CasExpired,
    CasExpiring,
    DatabaseFull,
    DeadMaster,
    StoppedKubelet,
    LostData,
];

fn cluster(troubles: &[Trouble]) -> Outage {
    let mut scenario = Scenario { keys: 20, ..Scenario::find("no-backup").unwrap() };
    scenario.cluster["workers"].as_sequence_mut().unwrap().truncate(1);
    for trouble in troubles {
        match trouble {
            CertificatesExpired => scenario.certificates_last = Some(365),
            CertificatesExpiring => scenario.certificates_last = Some(403),
            CasExpired => scenario.cas_last = Some(365),
            CasExpiring => scenario.cas_last = Some(440),
            DatabaseFull => scenario.faults.push(Fault::DatabaseFull),
            DeadMaster => scenario.faults.push(Fault::HostDown { host: "master03".into() }),
            LostData => scenario.faults.push(Fault::DataLost { host: "master02".into() }),
            StoppedKubelet => {}
        }
    }
    let mut outage = Outage::of(&scenario);
    outage.has_referee = false;
    if troubles.contains(&StoppedKubelet) {
        outage.desk.practice.with(|world| units::stop(world, &HostName::new("master01"), "kubelet"));
    }
    outage
}

/// Runs all stages of a command. A refused stage must change nothing.
async fn run(outage: &mut Outage, mut goal: Goal) -> Result<Told, String> {
    loop {
        let told = Box::pin(outage.run(Task::whole(goal))).await;
        match (told.outcome, told.then.clone()) {
            (Some(Outcome::Done), Some(next)) => goal = next,
            (Some(Outcome::Done), None) => return Ok(told),
            (Some(Outcome::Refused), _) if told.operations.is_empty() => return Ok(told),
            _ => return Err(format!("it stopped halfway:\n{}", told.text)),
        }
    }
}

fn mark_dead_master(outage: &mut Outage) {
    let masters = &mut Arc::make_mut(&mut outage.file).masters;
    for mut dead in masters.keep.extract_if(.., |master| master.name.as_str() == "master03") {
        dead.role = Role::Removed;
        masters.remove.push(dead);
    }
}

/// Does what the first blocker says, until the repair succeeds.
async fn follow_advice(outage: &mut Outage) -> Result<(), String> {
    let mut followed = Vec::new();
    let mut goal = Goal::from(Repair::default());
    while followed.len() < 4 {
        let is_repair = matches!(goal, Goal::Repair(_));
        let told = run(outage, std::mem::replace(&mut goal, Repair::default().into())).await?;
        if told.outcome == Some(Outcome::Done) {
            let has_dead_master = outage
                .file
                .masters
                .keep
                .iter()
                .any(|master| outage.desk.host(master.name.as_str(), |host| host.power == Power::Down));
            // Without its member, the dead master no longer affects the cluster, but its Node is left.
            if has_dead_master {
                mark_dead_master(outage);
                goal = Masters.into();
            } else if is_repair {
                return Ok(());
            }
            continue;
        }
        let blockers: Vec<_> = told.text.lines().filter(|line| line.starts_with("Block")).collect();
        if !is_repair || blockers.iter().any(|line| line.contains("banister repair")) {
            return Err(format!("the advice leads in a circle:\n{}", told.text));
        }
        if !blockers[0].contains("remove: true") {
            return Err(format!("the advice does not help:\n{}", told.text));
        }
        mark_dead_master(outage);
        goal = Masters.into();
        followed.push(blockers[0].to_owned());
    }
    Err(format!("the advice does not end: {followed:#?}"))
}

/// Tries one trouble with each later one.
async fn assert_pairs_end(first: Trouble) {
    let mut failures = Vec::new();
    for second in ALL.into_iter().skip_while(|other| *other != first).skip(1).step_by(quick_or_full(2, 1)) {
        if [(CertificatesExpired, CertificatesExpiring), (CasExpired, CasExpiring)].contains(&(first, second)) {
            continue;
        }
        let mut outage = cluster(&[first, second]);
        outage.desk.rest().await;
        let result = Box::pin(follow_advice(&mut outage)).await;
        let observed = Box::pin(outage.session().check()).await.observed;
        let left = observed.findings.iter().find(|one| one.severity == Severity::Block);
        let failure = result.err().or(left.map(|left| format!("it leaves {left:?}")));
        failures.extend(failure.map(|why| format!("{first:?} and {second:?}: {why}")));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

macro_rules! pairs {
    ($($name:ident: $first:ident,)*) => {$(
        #[tokio::test(start_paused = true)]
        #[ignore = "gate"]
        async fn $name() {
            Box::pin(assert_pairs_end($first)).await;
        }
    )*};
}

pairs! {
    expired_certificates_and_another_fault_are_repaired: CertificatesExpired,
    expiring_certificates_and_another_fault_are_repaired: CertificatesExpiring,
    expired_cas_and_another_fault_are_repaired: CasExpired,
    expiring_cas_and_another_fault_are_repaired: CasExpiring,
    a_full_database_and_another_fault_are_repaired: DatabaseFull,
    a_dead_master_and_another_fault_are_repaired: DeadMaster,
    a_stopped_kubelet_and_another_fault_are_repaired: StoppedKubelet,
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn no_command_for_certificates_stops_halfway() {
    let mut failures = Vec::new();
    for (expiry, goal) in [(CasExpired, Goal::from(Extend::default())), (CertificatesExpiring, Renew::default().into())]
    {
        for other in [DeadMaster, DatabaseFull] {
            let mut outage = cluster(&[expiry, other]);
            outage.desk.rest().await;
            failures
                .extend(run(&mut outage, goal.clone()).await.err().map(|why| format!("{expiry:?}, {other:?}: {why}")));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

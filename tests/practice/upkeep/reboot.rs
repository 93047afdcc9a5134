//! `banister reboot`.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use banister::{
    cluster::{Evictions, HostName},
    engine::Outcome,
    practice::Fault,
    procedures::{Reboot, Task},
    remote::op::Owner,
    steps::upkeep::round::Request,
};

use super::{Outage, cluster, held};
use crate::{
    practice::restore::outage::Kill,
    support::sample::{quick_or_full, sample},
};

fn of(host: &str) -> Reboot {
    Reboot(Request { hosts: vec![HostName::new(host)], ..Request::default() })
}

/// The number of reboots of each host of the cluster file, with the masters first.
fn boots(outage: &Outage) -> Vec<String> {
    let count = |name| outage.desk.practice.with(|world| world.hosts[name].clock.boots.to_string());
    outage.file.hosts().map(|node| count(&node.name)).collect()
}

#[track_caller]
fn assert_rebooted_once(outage: &Outage, when: &str) {
    let boots = boots(outage);
    assert!(boots.iter().all(|count| count == "1"), "{when}: {boots:?}");
}

#[tokio::test(start_paused = true)]
async fn every_host_reboots_once_and_an_existing_cordon_stays() {
    let mut outage = cluster("reboot");
    outage.objects(|store| store.nodes.values_mut().nth(1).unwrap().unschedulable = true);
    let cordoned = held(&outage);
    outage.finish(Reboot::default()).await;
    assert_rebooted_once(&outage, "after the run");
    assert_eq!((held(&outage), cordoned.len()), (cordoned, 1));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_hosts_of_each_layout_reboot() {
    for layout in sample(["etcd-3.4", "kubespray", "kubeasz", "external-etcd"]) {
        let mut outage = cluster(layout);
        let cordoned = held(&outage);
        outage.finish(Reboot::default()).await;
        assert_rebooted_once(&outage, layout);
        assert_eq!(held(&outage), cordoned);
    }
}

#[tokio::test(start_paused = true)]
async fn a_host_that_would_not_come_back_is_refused() {
    let mut outage = cluster("reboot");
    outage.desk.practice.with(|world| {
        let files = &mut world.hosts.get_mut(&HostName::new("node01")).unwrap().files;
        files.put("/etc/fstab".as_ref(), "/swapfile none swap sw 0 0\n".into(), 0o644, Owner::root()).unwrap();
    });
    outage.assert_blocked(Reboot::default(), "/swapfile").await;
    outage.assert_blocked(of("node1"), "node01").await;
    outage.strike(&["master03"], |host| Fault::HostDown { host });
    outage.assert_blocked(of("master01"), "master03").await;
}

#[tokio::test(start_paused = true)]
async fn a_host_whose_node_is_not_recognized_does_not_reboot_undrained() {
    let mut outage = cluster("reboot");
    let session = outage.session();
    let mut checked = Box::pin(session.check()).await;
    let observed = Arc::make_mut(&mut checked.observed);
    let second: IpAddr = "192.0.2.7".parse().unwrap();
    let host = observed.hosts.iter_mut().find(|host| host.name.as_str() == "node01").unwrap();
    host.seen.as_mut().unwrap().facts.addresses.push(second);
    let node = observed.nodes.as_mut().unwrap().nodes.iter_mut().find(|node| node.name.starts_with("node01")).unwrap();
    (node.name, node.address, node.addresses) = ("storage-7".into(), Some(second), [second].into());
    let start = Box::pin(session.start(&Task::whole(of("node01")), checked)).await;
    assert!(start.prepared.is_none());
    assert!(start.checked.observed.blocking().iter().any(|one| one.headline().contains("storage-7")));
}

#[tokio::test(start_paused = true)]
async fn a_budget_that_would_block_a_drain_is_refused() {
    let mut outage = crate::practice::settings::cluster("reboot");
    outage.assert_blocked(Reboot::default(), "apps/database").await;
}

#[tokio::test(start_paused = true)]
async fn a_pod_to_evict_that_does_not_exist_is_named() {
    let mut outage = crate::practice::settings::cluster("reboot");
    Arc::make_mut(&mut outage.file).evictions =
        Evictions::Named(["apps/*", "apps/typo"].map(|pattern| pattern.parse().unwrap()).into());
    let session = outage.session();
    let start = Box::pin(session.start(&Task::whole(Reboot::default()), Box::pin(session.check()).await)).await;
    let mut findings = start.checked.observed.findings.iter();
    assert!(findings.any(|one| one.what.ends_with("that are drained: apps/typo")));
}

#[tokio::test(start_paused = true)]
async fn a_failing_command_stops_the_run_and_releases_the_node() {
    let mut outage = cluster("reboot");
    let failing = Reboot(Request { command: Some("false".into()), ..Request::default() });
    outage.run(Task::whole(failing)).await.ends(Outcome::Failed);
    assert!(boots(&outage).iter().all(|count| count == "0"));
    assert_eq!(held(&outage), [""; 0]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn another_machine_continues_a_killed_run_without_a_second_reboot() {
    let operations = cluster("reboot").finish(Reboot::default()).await.operations;
    // After its last operations, the round is over, and the same command starts a new one.
    let last = operations.iter().rposition(|one| one.contains("node")).unwrap();
    for (number, operation) in operations[..last].iter().enumerate().step_by(quick_or_full(5, 1)) {
        let when = format!("killed after operation {number} ({operation})");
        println!("{when}");
        let mut outage = cluster("reboot");
        outage.kill = Some(Kill::AfterNumber(number));
        outage.run_all(Reboot::default()).await;
        outage.machine = "b";
        outage.finish(Reboot::default()).await;
        assert_rebooted_once(&outage, &when);
        assert_eq!(held(&outage), [""; 0], "{when}");
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_master_that_a_killed_run_was_rebooting_gets_the_advice_to_wait() {
    let mut outage = cluster("reboot");
    outage.kill = Some(Kill::After("and reboot"));
    outage.run_all(of("master02")).await;
    outage.strike(&["master02", "node01"], |host| Fault::HostDown { host });
    let checked = Box::pin(outage.session().check()).await;
    let waits = checked.observed.findings.iter().filter(|one| one.fix.contains("may still be rebooting"));
    let hosts: BTreeSet<_> = waits.filter_map(|one| one.host.as_ref()).map(HostName::as_str).collect();
    assert_eq!(hosts, ["master02"].into());
}

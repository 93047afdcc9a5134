//! Replacing and removing masters of a hand-built cluster.

use std::sync::Arc;

use banister::{
    cluster::{
        HostName,
        file::{self, Edit},
    },
    engine::{Phase, blockers_at_start, confirm::Choice, event::Outcome},
    inspect::{Code, Finding},
    practice::{Fault, Scenario, host::Power},
};

use super::matrix::in_still_time;
use crate::support::harness::{SPEED, TestCluster, differences};

const FIRST: &str = "10.10.33.37";
const FOURTH: &str = "10.10.33.40";

/// master04 replaces master01.
pub fn scenario(is_dead: bool) -> Scenario {
    let mut scenario = super::matrix::shapes::scenario("3+1 3.4.23");
    scenario.cluster["masters"][0]["remove"] = true.into();
    scenario.faults.extend(is_dead.then(|| Fault::HostDown { host: "master01".into() }));
    scenario
}

pub async fn apply(desk: &TestCluster) -> Vec<String> {
    let (prepared, steps) = desk.steps().await;
    assert_eq!(blockers_at_start(&steps).await, []);
    let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    desk.rest().await;
    ran.done()
}

pub fn assert_order(steps: &[String], expected: &[&str]) {
    let places = expected.iter().map(|start| steps.iter().position(|step| step.starts_with(start)).expect(start));
    assert!(places.is_sorted(), "{steps:?}");
}

/// Files, processes and objects outside master01 that have one of its ports.
fn naming_the_first(desk: &TestCluster) -> Vec<String> {
    let names = |text: &str| text.contains(&format!("{FIRST}:"));
    let found = desk
        .state()
        .into_iter()
        .filter(|(key, value)| names(value) || desk.practice.read_text(key).is_ok_and(|text| names(&text)));
    found.map(|(key, _)| key).filter(|key| !key.contains("master01")).collect()
}

pub fn edit_file(desk: &mut TestCluster, edit: impl Fn(&str) -> String) {
    let text = edit(&file::write(desk.cluster()));
    Arc::make_mut(&mut desk.practice.cluster).masters = file::parse(&text, "file".as_ref(), None).unwrap().masters;
}

pub fn without(text: &str, word: &str) -> String {
    text.split_inclusive('\n').filter(|line| !line.contains(word)).collect()
}

#[test]
fn a_dead_master_leaves_all_lists_and_no_undo_or_return_brings_it_back() {
    in_still_time(async {
        let desk = TestCluster::of(&scenario(true), SPEED);
        let admin = "master03:/etc/kubernetes/admin.conf";
        desk.practice
            .write_text(admin, &desk.practice.read_text("master01:/etc/kubernetes/admin.conf").unwrap())
            .unwrap();
        assert_order(
            &apply(&desk).await,
            &[
                "backup.snapshot",
                "leave.kubeconfigs",
                "master.remove",
                "leave.dead-proxies",
                "leave.dead-apiserver",
                "etcd.join",
            ],
        );
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
        assert_eq!(naming_the_first(&desk), [""; 0]);
        assert_eq!(apply(&desk).await, [""; 0]);

        assert_eq!(desk.undo_step().await.outcome, Outcome::Done);
        assert_eq!(desk.members().await.voters().total, 2);
        desk.rest().await;
        assert_eq!(naming_the_first(&desk), ["master02:/etc/etcd/etcd.conf", "master03:/etc/etcd/etcd.conf"]);

        desk.practice.with(|world| world.power(&HostName::new("master01"), Power::Up));
        desk.rest().await;
        assert_order(&apply(&desk).await, &["master.retire@master01", "etcd.join"]);
        assert!(desk.practice.read_text("master01:/etc/etcd/ssl/ca.key").is_err());
    });
}

#[test]
#[ignore = "gate"]
fn a_living_master_can_come_back_until_its_member_is_removed() {
    in_still_time(async {
        let mut desk = TestCluster::of(&scenario(false), SPEED);
        edit_file(&mut desk, |text| without(text, "master04"));
        let before = desk.state();
        let (prepared, steps) = desk.steps().await;
        let steps: Vec<_> = steps.into_iter().take_while(|step| step.id().kind != "master.retire").collect();
        let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_order(&ran.done(), &["leave.proxies", "leave.apiserver", "leave.calico-pods", "master.stop"]);
        let back = desk.undo_step().await;
        assert_eq!(back.outcome, Outcome::Done, "{}", back.why);
        desk.rest().await;
        assert_eq!(differences(&before, &desk.state()), [""; 0]);

        apply(&desk).await;
        assert_eq!(naming_the_first(&desk), [""; 0]);
        assert_eq!(desk.undo_step().await.done(), [""; 0]);

        edit_file(&mut desk, |text| text.replace("master02,", "master02, remove: true,"));
        apply(&desk).await;
        assert_eq!(desk.members().await.voters().sentence(), "1 voter, quorum 1, can lose 0");
    });
}

/// The empty machine has this name and address.
fn replaced_by(name: &str, address: &str) -> TestCluster {
    let mut desk = TestCluster::of(&scenario(true), SPEED);
    desk.practice.with(|world| {
        let mut host = world.hosts.remove(&HostName::new("master04")).unwrap();
        world.hosts.remove(&HostName::new("master01"));
        (host.name, host.address) = (HostName::new(name), address.parse().unwrap());
        world.hosts.insert(host.name.clone(), host);
    });
    let edit = Edit::adding(&format!("{name} {address}"), Some(HostName::new("master01"))).unwrap();
    edit_file(&mut desk, |text| edit.apply(&without(text, "master04")).unwrap());
    desk
}

#[test]
#[ignore = "gate"]
fn a_new_master_takes_the_old_name_or_address_and_the_old_entry_never_removes_it() {
    for (name, address) in [("master01", FIRST), ("master01", FOURTH), ("master04", FIRST)] {
        in_still_time(async {
            let desk = replaced_by(name, address);
            assert_order(
                &apply(&desk).await,
                &["backup.snapshot", "master.remove", "leave.dead-apiserver", "etcd.test-tls", "etcd.promote"],
            );
            let log = format!("{:?}", desk.run_log());
            assert_eq!(log.contains(&format!("{name}:2379 ok")), address != FIRST, "the temporary etcd has no clients");
            assert_eq!(apply(&desk).await, [""; 0]);

            desk.practice.with(|world| Fault::MemberDown { host: name.into() }.strike(world, desk.cluster()));
            assert!(
                desk.blocking().await.iter().flat_map(Finding::with_causes).any(|f| f.code == Code::EtcdMemberDown)
            );
        });
    }
}

#[test]
fn the_name_of_a_living_master_cannot_be_taken() {
    in_still_time(async {
        let mut desk = TestCluster::of(&scenario(false), SPEED);
        edit_file(&mut desk, |text| text.replace("master04", "master01"));
        assert!(desk.blocking().await.iter().any(|finding| finding.code == Code::ClusterOrder));
    });
}

#[test]
#[ignore = "gate"]
fn in_one_run_a_dead_master_leaves_first_and_a_living_one_last() {
    in_still_time(async {
        let mut desk = TestCluster::of(&scenario(true), SPEED);
        edit_file(&mut desk, |text| text.replace("master02,", "master02, remove: true,"));
        assert_eq!(desk.blocking().await, []);
        assert_order(
            &apply(&desk).await,
            &[
                "master.remove@master01",
                "leave.dead-apiserver@master02",
                "etcd.join",
                "leave.proxies",
                "master.retire@master02",
            ],
        );
        assert_eq!(desk.members().await.voters().total, 2);
        assert_eq!(naming_the_first(&desk).iter().find(|place| !place.starts_with("master02")), None);
        assert_eq!(apply(&desk).await, [""; 0]);
    });
}

#[test]
#[ignore = "gate"]
fn a_master_that_is_only_missing_from_the_file_stays_with_a_warning() {
    in_still_time(async {
        let mut desk = TestCluster::of(&scenario(false), SPEED);
        edit_file(&mut desk, |text| without(text, "master01"));
        assert_eq!(
            desk.look().await.observed.findings[0].headline(),
            "master01: is a master, but not in the cluster file; it will be kept"
        );
        assert!(apply(&desk).await.contains(&"apiserver.rollout@master01".into()));
        assert_eq!(desk.members().await.voters().total, 4);
    });
}

#[test]
fn an_addition_completes_calicos_files_after_an_abandoned_removal() {
    in_still_time(async {
        let desk = TestCluster::of(&super::matrix::shapes::scenario("2+1 3.4.23"), SPEED);
        let file = |host: &str| format!("{host}:/etc/calico/calicoctl.cfg");
        for host in ["master01", "master02"] {
            let text = desk.practice.read_text(&file(host)).unwrap();
            let shortened = text.replace(",https://10.10.33.38:2379", "");
            assert_ne!(shortened, text);
            desk.practice.write_text(&file(host), &shortened).unwrap();
        }
        apply(&desk).await;
        for host in ["master01", "master02", "master03"] {
            let text = desk.practice.read_text(&file(host)).unwrap();
            assert!((37..=39).all(|n| text.contains(&format!("10.10.33.{n}:2379"))), "{host}: {text}");
        }
    });
}

#[test]
fn a_dead_master_is_removed_with_the_node_of_its_former_name() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        desk.practice.with(|world| {
            let nodes = &mut world.kube.stores.values_mut().next().unwrap().nodes;
            let own = nodes.get_mut("master03").unwrap();
            // The node controller has noticed that the host is down.
            own.silent_since = None;
            let mut former = own.clone();
            former.name = "former".into();
            nodes.insert(former.name.clone(), former);
        });
        super::kubeadm_steps::run_until(&desk, "kubeadm.files@master04").await;
        let state = desk.state();
        assert!(!state.contains_key("node master03") && !state.contains_key("node former"));
    });
}

//! Which member and which node are a host's own, and which hosts are masters.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use banister::{
    cluster::{HostName, Role, SshSettings},
    engine::{Phase, confirm::Choice, event::Outcome},
    inspect::{Checked, Code, Severity, check, discover, provisional},
    practice::{Fault, Scenario, host::Power, kube::objects::NodeObject},
    remote::{BoxStream, Io, Op, Output, Reader, Remote, RemoteError, SharedRemote, Target},
};

use super::{
    matrix::in_still_time,
    remove::{apply, assert_order, edit_file, without},
};
use crate::support::harness::{SPEED, TestCluster, differences};

/// A healthy cluster of kubeadm. Its file removes master03.
fn removing_the_third() -> Scenario {
    let mut scenario = Scenario { faults: Vec::new(), new: Vec::new(), ..Scenario::find("dead-master").unwrap() };
    scenario.cluster["masters"].as_sequence_mut().unwrap().pop();
    scenario
}

fn desk_of(scenario: &Scenario) -> TestCluster {
    let desk = TestCluster::of(scenario, SPEED);
    // A cordoned node without pods needs no drain.
    edit_node(&desk, "master03", |node| node.unschedulable = false);
    desk
}

fn edit_node(desk: &TestCluster, name: &str, edit: impl Fn(&mut NodeObject)) {
    desk.practice.with(|world| {
        for store in world.kube.stores.values_mut() {
            let Some(mut node) = store.nodes.remove(name) else { continue };
            edit(&mut node);
            if let Some(kubelet) = world.kube.kubelets.get_mut(&node.host) {
                kubelet.node.clone_from(&node.name);
            }
            store.nodes.insert(node.name.clone(), node);
        }
    });
}

async fn node_names(desk: &TestCluster) -> Vec<String> {
    desk.look().await.observed.nodes.as_ref().unwrap().nodes.iter().map(|node| node.name.clone()).collect()
}

fn give_dns_names(desk: &TestCluster) {
    desk.practice.with(|world| {
        for member in world.etcd.clusters.values_mut().flat_map(|cluster| cluster.members.values_mut()) {
            let url = |port| vec![format!("https://{}.internal:{port}", member.name)];
            (member.peer_urls, member.client_urls) = (url(2380), url(2379));
        }
    });
}

#[test]
fn a_master_with_dns_names_in_its_urls_loses_its_member() {
    for (masters, member) in [(2, "master03"), (3, "infra3")] {
        in_still_time(async {
            let mut scenario = removing_the_third();
            scenario.hosts.entry("master03".into()).or_default().member = Some(member.into());
            if masters == 2 {
                scenario.cluster["masters"].as_sequence_mut().unwrap().remove(1);
            }
            let desk = desk_of(&scenario);
            give_dns_names(&desk);
            assert_order(&apply(&desk).await, &["backup.snapshot", "master.drain", "master.stop", "master.retire"]);
            let voters = desk.members().await.voters();
            assert_eq!((voters.total, voters.healthy), (masters - 1, masters - 1));
        });
    }
}

#[test]
fn a_dead_master_with_dns_names_in_its_urls_loses_its_member() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        give_dns_names(&desk);
        let names = "10.10.33.37 master01.internal\n10.10.33.38 master02.internal\n";
        let hosts = desk.practice.read_text("master04:/etc/hosts").unwrap();
        desk.practice.write_text("master04:/etc/hosts", &(hosts + names)).unwrap();
        apply(&desk).await;
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
    });
}

#[test]
fn a_node_with_another_name_is_drained_and_deleted() {
    for name in ["master03.corp.test", "control-c"] {
        in_still_time(async {
            let desk = desk_of(&removing_the_third());
            edit_node(&desk, "master03", |node| node.name = name.into());
            assert_order(&apply(&desk).await, &["master.drain@master03", "master.retire@master03"]);
            assert_eq!(node_names(&desk).await, ["master01", "master02", "node01", "node02"]);
        });
    }
}

/// The check blocks, and so do the steps without it.
async fn assert_unclear(desk: &TestCluster, node: &str) {
    let before = desk.state();
    let checked = desk.look().await;
    let blocking = checked.observed.blocking();
    assert!(blocking.iter().any(|f| f.code == Code::NodeUnclear && f.what.contains(node)), "{blocking:#?}");
    let (prepared, steps) = desk.steps_for(checked).await;
    let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    assert_eq!(differences(&before, &desk.state()), [""; 0]);
}

#[test]
fn an_old_entry_does_not_remove_a_worker_with_its_name_or_address() {
    for entry in ["node02, address: 10.10.33.52", "node02, address: 10.10.33.99", "master09, address: 10.10.33.52"] {
        in_still_time(async {
            let mut desk = TestCluster::of(&removing_the_third(), SPEED);
            edit_file(&mut desk, |text| {
                let text = without(&text.replace(", remove: true", ""), "node02");
                text.replace("workers:", &format!("  - {{ name: {entry}, remove: true }}\nworkers:"))
            });
            Arc::make_mut(&mut desk.practice.cluster).workers.pop();
            assert_unclear(&desk, "node02 (10.10.33.52)").await;
        });
    }
}

#[test]
fn a_worker_without_a_node_is_not_wiped_for_an_old_entry() {
    in_still_time(async {
        let mut desk = TestCluster::of(&removing_the_third(), SPEED);
        edit_file(&mut desk, |text| {
            let entry = "  - { name: node02, address: 10.10.33.52, remove: true }\nworkers:";
            without(&text.replace(", remove: true", ""), "node02").replace("workers:", entry)
        });
        Arc::make_mut(&mut desk.practice.cluster).workers.pop();
        desk.practice.with(|world| world.kube.stores.values_mut().for_each(|s| drop(s.nodes.remove("node02"))));
        apply(&desk).await;
        assert!(desk.practice.read_text("node02:/etc/kubernetes/kubelet.conf").is_ok());
    });
}

#[test]
fn a_master_whose_etcd_is_down_is_drained() {
    in_still_time(async {
        let mut scenario = super::remove::scenario(false);
        scenario.faults.push(Fault::MemberDown { host: "master01".into() });
        let mut desk = TestCluster::of(&scenario, SPEED);
        edit_file(&mut desk, |text| without(text, "master04"));
        edit_node(&desk, "master01.example.com", |node| node.unschedulable = false);
        assert_order(&apply(&desk).await, &["master.drain@master01", "master.stop@master01"]);
    });
}

/// Hosts whose tunnels are slow, and lead only to the host itself if `is_closed`.
struct Far {
    hosts: SharedRemote,
    is_closed: bool,
}

#[async_trait]
impl Remote for Far {
    async fn run(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, RemoteError> {
        self.hosts.run(host, op, io).await
    }

    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        tokio::time::sleep(Duration::from_millis(150)).await;
        if self.is_closed && to.address.to_string() == "10.10.33.39" && via.as_str() != "master03" {
            return Err(RemoteError::Dial { host: via.clone(), target: to.to_string(), why: "no route".into() });
        }
        self.hosts.dial(via, to).await
    }
}

async fn check_from_far(desk: &TestCluster, is_closed: bool) -> Checked {
    check(desk.cluster(), &Reader::new(Arc::new(Far { hosts: desk.remote(), is_closed }))).await
}

#[test]
fn a_master_that_returns_during_the_question_is_noticed() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        let (_prepared, steps) = desk.steps_for(check_from_far(&desk, false).await).await;
        let removal = steps.iter().find(|step| step.about().kind == "master.remove").unwrap();
        let is_noticed = async || {
            removal.safety_check().await.unwrap().iter().any(|found| found.what.contains("the host is not dead"))
        };
        assert!(!is_noticed().await);
        desk.practice.with(|world| world.power(&HostName::new("master03"), Power::Up));
        desk.rest().await;
        tokio::time::advance(Duration::from_secs(2)).await;
        assert!(is_noticed().await);
    });
}

#[test]
fn a_master_that_returns_after_the_check_is_not_removed_as_dead() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        let (prepared, steps) = desk.steps_for(check_from_far(&desk, false).await).await;
        desk.practice.with(|world| world.power(&HostName::new("master03"), Power::Up));
        desk.rest().await;
        let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
        assert!(ran.why.contains("its etcd still responds, so the host is not dead"), "{}", ran.why);
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
    });
}

#[test]
fn a_master_whose_client_port_only_its_own_host_reaches_is_alive() {
    in_still_time(async {
        let desk = desk_of(&removing_the_third());
        let (prepared, _) = desk.steps_for(check_from_far(&desk, true).await).await;
        assert_eq!(prepared.cx.living().map(|node| node.name.as_str()).collect::<Vec<_>>(), ["master03"]);
    });
}

#[test]
fn a_resumed_replacement_takes_a_snapshot_before_the_removal() {
    in_still_time(async {
        let desk = desk_of(&Scenario { faults: Vec::new(), ..Scenario::find("dead-master").unwrap() });
        assert_eq!(desk.add_through(Phase::START).await.outcome, Outcome::Done);
        // An old snapshot counts as little as a missing one.
        std::fs::remove_dir_all(desk.home.path().join("backups")).unwrap();
        assert_order(&apply(&desk).await, &["backup.snapshot", "master.retire@master03"]);
    });
}

/// Leaves what a scale-out leaves that ended before its last step.
fn leave_unfinished(desk: &TestCluster, hosts: &str) {
    let backup = format!("/root/backup/banister-20260101T000000Z-add-{hosts}");
    desk.host("master01", |host| host.files.make_dirs(backup.as_ref(), 0o700)).unwrap();
}

#[test]
fn masters_of_an_unfinished_scale_out_are_renewed() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        leave_unfinished(&desk, "master02+master03");
        assert_eq!(desk.look().await.cluster.unfinished.len(), 2);
        let ran = desk.renew(Some(30)).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        desk.rest().await;
        let observed = desk.look().await.observed;
        assert!(observed.nodes.is_ok() && observed.findings.iter().all(|f| f.severity == Severity::Info));
    });
}

#[test]
fn a_missing_kubelet_certificate_blocks_only_on_a_master_that_has_finished_joining() {
    in_still_time(async {
        for (joining, severity) in [("master02", Severity::Warn), ("master03", Severity::Block)] {
            let desk = TestCluster::new("kubeadm");
            leave_unfinished(&desk, joining);
            desk.practice.remove_file("master02:/var/lib/kubelet/pki/kubelet-client-current.pem").unwrap();
            let observed = desk.look().await.observed;
            let lost = observed.findings.iter().find(|finding| finding.code == Code::CertOfKubeletLost).unwrap();
            assert_eq!(lost.severity, severity, "{joining} is joining");
            assert_eq!(observed.survives_reboot(&HostName::new("master02")), Some(false));
        }
    });
}

#[test]
fn a_master_that_joined_by_hand_is_a_master_and_gets_only_the_remaining_steps() {
    in_still_time(async {
        let mut desk = TestCluster::of(&removing_the_third(), SPEED);
        edit_file(&mut desk, |text| text.replace(", remove: true", ""));
        desk.practice.with(|world| crate::practice::others::balance(world, &HostName::new("master03"), true));
        leave_unfinished(&desk, "master03");
        edit_node(&desk, "master03", |node| {
            node.labels.insert("node-role.kubernetes.io/control-plane".into(), String::new());
            node.cordon(true, 0);
        });
        let checked = desk.look().await;
        assert!(checked.cluster.masters.target().all(|node| node.role == Role::Existing));
        assert!(checked.observed.findings.iter().any(|f| f.code == Code::MasterUnfinished));

        let done = apply(&desk).await;
        assert!(done.contains(&"kube.node@master03".into()), "{done:?}");
        assert!(done.iter().all(|step| !step.starts_with("kubeadm.") && !step.starts_with("etcd.")), "{done:?}");
        assert_eq!(desk.look().await.cluster.unfinished, []);
    });
}

#[test]
fn members_in_a_config_map_add_no_master_in_an_outage() {
    in_still_time(async {
        let desk = TestCluster::new("all-expired");
        let member = |name: &str, last: u8| {
            format!("{{\"id\":{last},\"peerURLs\":[\"https://10.10.33.{last}:2380\"],\"name\":\"{name}\"}}\n")
        };
        let real = [("master01", 37), ("master02", 38), ("master03", 39)];
        let false_ones = [("node01", 51), ("m7", 97), ("m8", 98), ("m9", 99)];
        let text: String = real.into_iter().chain(false_ones).map(|(name, last)| member(name, last)).collect();
        desk.host("master01", |host| host.files.make_dirs("/var/lib/etcd/member/snap".as_ref(), 0o700)).unwrap();
        desk.practice.write_text("master01:/var/lib/etcd/member/snap/db", &text).unwrap();

        let start = provisional("c", desk.cluster().masters.keep[0].clone(), SshSettings::default());
        let found = Box::pin(discover(&start, &desk.reader())).await.unwrap().cluster;
        assert!(false_ones.iter().all(|(name, _)| found.unconfirmed.contains(&HostName::new(name))));
        let checked = check(&found, &desk.reader()).await;
        let masters: Vec<_> = checked.cluster.masters.all().map(|node| node.name.as_str()).collect();
        assert_eq!(masters, real.map(|(name, _)| name));
        assert_eq!(checked.observed.findings.iter().filter(|f| f.code == Code::MasterUnconfirmed).count(), 4);
    });
}

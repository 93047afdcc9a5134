//! A master that has a new address is still the same etcd member.

use std::net::IpAddr;

use banister::{
    cluster::{Cluster, HostName, Node, SshSettings},
    inspect::{Checked, Code, Finding, Severity, check, discover, provisional},
    practice::Fault,
};

use super::matrix::in_still_time;
use crate::support::harness::TestCluster;

/// Gives master02 a new address, on which its etcd cannot listen. Returns its entry with that address.
async fn move_master(desk: &TestCluster) -> Node {
    let address: IpAddr = "10.10.33.138".parse().unwrap();
    desk.practice.strike(&Fault::MemberDown { host: "master02".into() });
    desk.host("master02", |host| host.address = address);
    desk.rest().await;
    Node { address, ..desk.cluster().masters.keep[1].clone() }
}

fn assert_keeps_data(checked: &Checked) {
    for finding in checked.observed.findings.iter().flat_map(Finding::with_causes) {
        let harmful = [" away", "`mv ", "kubeadm reset", "remove the member"];
        assert!(!harmful.iter().any(|words| finding.fix.contains(words)), "{finding:#?}");
    }
}

fn assert_diagnosed(desk: &TestCluster, checked: &Checked) {
    let found = &checked.observed.findings;
    let old = desk.cluster().masters.keep[1].address;
    let headline = format!("master02: its address has changed from {old} to 10.10.33.138");
    assert!(found[0].headline() == headline && found[0].severity == Severity::Block, "{found:#?}");
    assert!(found.iter().all(|finding| finding.code != Code::HostNoAnswer), "{found:#?}");
    assert_keeps_data(checked);
}

#[test]
fn a_check_of_the_new_address_recognizes_the_master() {
    for scenario in ["kubeadm", "etcd-3.4", "kubespray", "kubeasz"] {
        in_still_time(async {
            let desk = TestCluster::unchanged(scenario);
            let start = provisional("prod", move_master(&desk).await, SshSettings::default());
            let found = Box::pin(discover(&start, &desk.reader())).await.unwrap();
            let checked = check(&found.cluster, &desk.reader()).await;
            assert_diagnosed(&desk, &checked);
            assert_eq!(checked.cluster.masters.keep.len(), 3, "{scenario}");
            assert_eq!(checked.cluster.masters.add, [], "{scenario}");
        });
    }
}

#[test]
fn a_cluster_file_with_the_new_address_gets_the_same_diagnosis() {
    in_still_time(async {
        let desk = TestCluster::unchanged("kubeadm");
        let mut file = Cluster::clone(desk.cluster());
        let old = std::mem::replace(&mut file.masters.keep[1], move_master(&desk).await);
        assert_diagnosed(&desk, &check(&file, &desk.reader()).await);
        file.masters.keep.push(Node { name: HostName::new("former"), ..old });
        assert_diagnosed(&desk, &check(&file, &desk.reader()).await);
    });
}

#[test]
fn data_without_a_readable_id_is_kept_while_a_voter_is_down() {
    in_still_time(async {
        let desk = TestCluster::unchanged("kubeadm");
        let mut file = Cluster::clone(desk.cluster());
        let old = std::mem::replace(&mut file.masters.keep[1], move_master(&desk).await);
        file.masters.keep.push(Node { name: HostName::new("former"), ..old });
        desk.practice.remove_file("master02:/var/lib/etcd/member/wal").unwrap();
        let checked = check(&file, &desk.reader()).await;
        assert!(checked.observed.findings.iter().any(|finding| finding.code == Code::EtcdDataLeft));
        assert_keeps_data(&checked);
    });
}

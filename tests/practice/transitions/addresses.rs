//! `banister repair` after masters have rebooted with new addresses.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc, time::Duration};

use banister::{engine::event::Outcome, practice::Scenario, procedures::Repair};

use super::{Outage, assert_survives_a_reboot, cluster, cluster_of, finish_despite_crashes, referee, scenario};
use crate::support::sample::sample;

/// Gives the first masters the addresses with these last numbers.
fn move_masters(outage: &mut Outage, numbers: &[u8]) {
    for (master, number) in Arc::make_mut(&mut outage.file).masters.keep.iter_mut().zip(numbers) {
        master.address = IpAddr::from([10, 10, 33, *number]);
        outage.desk.practice.with(|world| world.change_address(&master.name, master.address));
    }
    outage.desk.practice.pass(Duration::from_mins(1));
}

fn member_ids(outage: &Outage) -> BTreeSet<u64> {
    outage.desk.practice.with(|world| referee::current(world).members.keys().copied().collect())
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn all_masters_keep_their_data_despite_crashes() {
    for layout in sample(["kubeadm", "etcd-3.4"]) {
        let mut outage = cluster(layout);
        let ids = member_ids(&outage);
        outage.write_map("prices");
        move_masters(&mut outage, &[137, 138, 139]);
        finish_despite_crashes(&mut outage, Repair::default()).await;
        assert!(outage.desk.practice.with(|world| world.hosts.values().all(|host| host.redirects.is_empty())));
        assert_survives_a_reboot(&mut outage).await;
        assert_eq!(member_ids(&outage), ids);
        assert_eq!(outage.maps(), ["prices"]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_endpoint_moves_and_moves_back() {
    let mut outage = cluster_of(&Scenario { api_address: Some([10, 10, 33, 37].into()), ..scenario("kubeadm") });
    for number in [137, 37] {
        move_masters(&mut outage, &[number]);
        outage.run_all(Repair::default()).await.ends(Outcome::Done);
        let config = super::text(&outage, "node01", "/etc/kubernetes/kubelet.conf");
        assert!(config.contains(&format!("https://10.10.33.{number}:6443")));
        assert_survives_a_reboot(&mut outage).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn swapped_addresses_are_refused_with_a_way_that_works() {
    let mut outage = cluster("kubeadm");
    move_masters(&mut outage, &[38, 37]);
    outage.assert_blocked(Repair::default(), "addresses that the cluster has not used before").await;
    move_masters(&mut outage, &[137, 138]);
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_survives_a_reboot(&mut outage).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_member_with_another_name_is_recognized_at_its_old_peer_url() {
    let mut outage = cluster("kubespray");
    move_masters(&mut outage, &[137, 138]);
    outage.kill = Some(super::Kill::After("member update"));
    assert_eq!(outage.run_all(Repair::default()).await.outcome, None);
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_survives_a_reboot(&mut outage).await;
}

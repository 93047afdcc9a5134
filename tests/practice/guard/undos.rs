//! An undo does not trust its run log: the cluster can have changed, or be another one.

use std::sync::Arc;

use banister::{
    cluster::HostName,
    engine::{Risk, event::Outcome},
    practice::{Practice, etcd::model::Member},
    procedures::Goal,
    procedures::Masters,
    procedures::Renew,
    procedures::Undo,
};

use super::jump_host::{
    Approver, JumpHost,
    Kind::{HandBuilt, Kubeadm},
    cluster, everything,
};
use crate::practice::{matrix::in_still_time, others};

/// A jump host whose add has stopped at the question about quorum.
pub async fn stopped_add(practice: &Practice) -> JumpHost {
    let first = JumpHost::new();
    let ran = first.run_with(practice, Masters, Arc::new(Approver::flags(Risk::Reversible))).await;
    assert_eq!(ran.outcome, Outcome::Stopped, "{}", ran.why);
    first
}

pub async fn done(jump_host: &JumpHost, practice: &Practice, goal: impl Into<Goal>) {
    let ran = jump_host.run(practice, goal).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
}

#[test]
fn an_add_that_was_finished_without_a_shared_log_is_not_undone() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 2, true);
        let first = stopped_add(&practice).await;
        done(&JumpHost::unshared(), &practice, Masters).await;
        let reason = "master02 is an etcd member, and would lose /var/lib/etcd/member (rule 2";
        first.assert_undo_is_blocked(&practice, reason).await;
    });
}

#[test]
fn an_add_that_two_machines_have_shared_is_undone_as_a_whole() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 2, true);
        let first = stopped_add(&practice).await;
        done(&JumpHost::new(), &practice, Masters).await;
        done(&first, &practice, Undo).await;
        let after = everything(&practice);
        assert!(!after.contains_key("member master02") && !after.contains_key("master02:/etc/kubernetes/pki/ca.key"));
    });
}

/// `kubeadm join` by hand has added the member, but its etcd has not started yet.
#[test]
fn an_add_that_is_continued_by_hand_is_not_undone() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 2, true);
        let first = stopped_add(&practice).await;
        practice.with(|world| {
            let etcd = world.etcd.clusters.values_mut().next().unwrap();
            let member = Member { learner: true, ..Member::new(vec!["https://10.0.0.2:2380".into()], "", Some(1)) };
            etcd.members.insert(member.id, member);
        });
        first.assert_undo_is_blocked(&practice, "master02 is an etcd member, and would lose").await;
    });
}

#[test]
fn the_firewall_does_not_return_to_a_host_that_has_become_a_voter() {
    in_still_time(async {
        let practice = cluster(HandBuilt, "10.0.0", 2, true);
        let first = JumpHost::new();
        let operator = Approver { stops_at: Some("etcd.install"), ..Approver::flags(Risk::Quorum) };
        first.run_with(&practice, Masters, Arc::new(operator)).await;
        done(&JumpHost::unshared(), &practice, Masters).await;
        first.assert_undo_is_blocked(&practice, "master02 is a voter, and its etcd would stop (rule 2").await;
    });
}

#[test]
fn a_master_that_serves_keeps_the_programs_that_a_stopped_run_gave_it() {
    in_still_time(async {
        let practice = cluster(HandBuilt, "10.0.0", 2, true);
        let second = JumpHost::new();
        let until = |step| Arc::new(Approver { stops_at: Some(step), ..Approver::flags(Risk::Quorum) });
        let first = JumpHost::unshared();
        first.run_with(&practice, Masters, until("kube.packages")).await;
        second.run_with(&practice, Masters, until("kube.trees")).await;
        done(&first, &practice, Masters).await;
        second.assert_undo_is_blocked(&practice, "master02 is an active master").await;
    });
}

#[test]
fn a_node_that_has_registered_again_is_not_deleted() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 2, true);
        let jump_host = JumpHost::new();
        done(&jump_host, &practice, Masters).await;
        // As if the host had joined again an hour later.
        practice.with(|world| {
            let mut nodes = world.kube.stores.values_mut().flat_map(|store| store.nodes.values_mut());
            nodes.find(|node| node.name == "master02").unwrap().created += 3600;
        });
        jump_host.assert_undo_is_blocked(&practice, "node master02 was modified after banister last changed it").await;
    });
}

#[test]
fn an_undo_does_not_need_the_master_that_the_run_has_used() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 4, true);
        let jump_host = JumpHost::new();
        done(&jump_host, &practice, Masters).await;
        practice.with(|world| others::kubeadm_reset(world, &HostName::new("master01")));
        tokio::time::sleep(std::time::Duration::from_secs(1)).await;
        done(&jump_host, &practice, Undo).await;
        assert!(!everything(&practice).contains_key("member master04"));
        assert!(jump_host.run(&practice, Undo).await.why.contains("nothing to do"));
    });
}

#[test]
fn the_run_log_of_another_cluster_with_the_same_names_is_refused() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 2, true);
        let jump_host = stopped_add(&practice).await;
        // The second one is behind another bastion.
        for net in ["10.99.0", "10.0.0"] {
            let other = cluster(Kubeadm, net, 3, false);
            jump_host
                .assert_undo_is_blocked(&other, "the run log belongs to a cluster with a different CA (rule 1")
                .await;
        }
        done(&jump_host, &practice, Undo).await;
    });
}

#[test]
fn of_two_clusters_with_one_name_each_undoes_its_own_change() {
    in_still_time(async {
        let jump_host = JumpHost::new();
        let clusters = [1, 2].map(|_| cluster(Kubeadm, "10.0.0", 1, false));
        let certificate = |practice: &Practice| practice.read_text("master01:/etc/kubernetes/pki/apiserver.crt");
        let before = clusters.each_ref().map(certificate);
        for practice in &clusters {
            done(&jump_host, practice, Renew::ALL).await;
        }
        let renewed = everything(&clusters[1]);
        done(&jump_host, &clusters[0], Undo).await;
        assert_eq!(certificate(&clusters[0]), before[0]);
        assert_eq!(everything(&clusters[1]), renewed);
    });
}

#[test]
fn a_renewal_is_not_undone_on_any_host_after_new_keys_on_one() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 3, false);
        let jump_host = JumpHost::new();
        done(&jump_host, &practice, Renew::ALL).await;
        practice.with(|world| others::kubeadm_certs_renew(world, &HostName::new("master03")));
        jump_host
            .assert_undo_is_blocked(
                &practice,
                "server.crt on master03 was modified after banister last changed it (rule 3",
            )
            .await;
    });
}

#[test]
#[ignore = "gate"]
fn an_edit_since_the_run_blocks_the_undo_until_it_is_reversed() {
    in_still_time(async {
        let practice = cluster(HandBuilt, "10.0.0", 2, true);
        let jump_host = JumpHost::new();
        done(&jump_host, &practice, Masters).await;
        // The undo would reach the first one late, and delete the second one with its directory.
        for file in ["master01:/etc/etcd/etcd.conf", "master02:/etc/kubernetes/admin.conf"] {
            let text = practice.read_text(file).unwrap();
            practice.write_text(file, &format!("{text}# mine\n")).unwrap();
            let (host, path) = file.split_once(':').unwrap();
            jump_host
                .assert_undo_is_blocked(
                    &practice,
                    &format!("{path} on {host} was modified after banister last changed it"),
                )
                .await;
            practice.write_text(file, &text).unwrap();
        }
        done(&jump_host, &practice, Undo).await;
        let kept = |path: &String| path.starts_with("master02:/root/backup/") && path.ends_with("etcd-member/snap/db");
        assert!(everything(&practice).keys().any(kept), "its data is in the backup");
    });
}

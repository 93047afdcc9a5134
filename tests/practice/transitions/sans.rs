//! `banister san add` and `banister san remove`.

use banister::{
    engine::event::Outcome,
    pki::{CertInfo, San},
    practice::Fault,
    procedures::{Renew, Sans, Undo},
};

use super::{Outage, cluster, finish_despite_crashes};
use crate::support::sample::sample;

const NAME: &str = "k8s.example.com";

fn add(name: &str) -> Sans {
    Sans::of(vec![San::of_host(name)], false)
}

fn remove(name: &str) -> Sans {
    Sans::of(vec![San::of_host(name)], true)
}

/// The number of apiservers that serve the name.
fn serving(outage: &Outage) -> usize {
    outage.desk.practice.pass(std::time::Duration::from_secs(61));
    outage.desk.practice.with(|world| {
        let all = world.kube.processes.iter().filter_map(|process| process.api.as_ref());
        all.filter(|api| CertInfo::from_pem(api.served()).unwrap().sans.contains(&San::of_host(NAME))).count()
    })
}

#[tokio::test(start_paused = true)]
async fn a_name_is_added_and_removed_without_a_restart() {
    for layout in sample(["kubeadm", "etcd-3.4", "kubespray", "kubeasz"]) {
        let mut outage = cluster(layout);
        let processes = outage.processes();
        outage.run_all(add(NAME)).await.ends(Outcome::Done);
        assert_eq!(serving(&outage), outage.file.masters.keep.len());
        outage.run_all(remove(NAME)).await.ends(Outcome::Done);
        assert_eq!(serving(&outage), 0);
        assert_eq!(outage.processes(), processes);
    }
}

#[tokio::test(start_paused = true)]
async fn a_name_survives_a_crash_and_a_renewal() {
    let mut outage = cluster("kubeadm");
    finish_despite_crashes(&mut outage, add(NAME)).await;
    outage.run_all(Renew::ALL).await.ends(Outcome::Done);
    assert_eq!(serving(&outage), 3);
}

#[tokio::test(start_paused = true)]
async fn an_undo_removes_the_name_unless_the_cluster_uses_it() {
    let mut outage = cluster("kubeadm");
    outage.run_all(add(NAME)).await.ends(Outcome::Done);
    let user = "master02:/etc/kubernetes/monitoring.conf";
    let config = super::text(&outage, "master02", "/etc/kubernetes/admin.conf").replace("api.example.com", NAME);
    outage.desk.practice.write_text(user, &config).unwrap();
    outage.assert_blocked(Undo, "the cluster uses the name k8s.example.com").await;
    outage.desk.practice.remove_file(user).unwrap();
    outage.run_all(Undo).await.ends(Outcome::Done);
    assert_eq!(serving(&outage), 0);
}

#[tokio::test(start_paused = true)]
async fn obstacles_are_reported_before_the_first_change() {
    let mut outage = cluster("kubeadm");
    for name in ["api.example.com", "kubernetes.default", "10.96.0.1", "10.10.33.38"] {
        outage.assert_blocked(remove(name), &format!("the cluster uses the name {name}")).await;
    }
    outage.strike(&["master03"], |host| Fault::HostDown { host });
    outage.assert_blocked(add(NAME), "this master is unreachable").await;
}

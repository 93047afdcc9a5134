//! `banister config adopt`.

use banister::{
    cluster::HostName,
    engine::Outcome,
    inspect::Code,
    procedures::{Adopt, Task, Undo},
    steps::settings::adopt::Disputes,
};

use super::{Outage, cluster, stored};

/// The texts of the warnings about edits that an upgrade would lose.
async fn warnings(outage: &mut Outage) -> String {
    let observed = Box::pin(outage.session().check()).await.observed;
    let own = observed.findings.iter().filter(|one| one.code == Code::KubeadmPodDiffers);
    own.map(banister::inspect::Finding::headline).collect::<Vec<_>>().join("\n")
}

#[tokio::test(start_paused = true)]
async fn adoption_restarts_nothing_and_ends_the_warning_until_its_undo() {
    let mut outage = cluster("manual-edits");
    let (before, processes) = (warnings(&mut outage).await, outage.processes());
    assert!(before.contains("service-node-port-range"), "{before}");
    outage.finish(Adopt(Disputes::PerHost)).await.says("--patches");
    assert_eq!(warnings(&mut outage).await, "");
    let settings = stored(&outage, "kubeadm-config");
    assert!(settings.contains("20000-32767") && !settings.contains("max-requests-inflight"), "{settings}");
    let patch = outage.desk.practice.read_text("master03:/etc/kubernetes/patches/kube-apiserver-banister+json.json");
    assert!(patch.unwrap().contains("--max-requests-inflight=1200"));
    Box::pin(outage.run(Task::whole(Undo))).await.ends(Outcome::Done);
    assert_eq!(warnings(&mut outage).await, before);
    assert_eq!(outage.processes(), processes);
}

#[tokio::test(start_paused = true)]
async fn the_operator_decides_where_the_masters_disagree() {
    let mut outage = cluster("manual-edits");
    outage.assert_blocked(Adopt(Disputes::Refuse), "disagree about --max-requests-inflight").await;
    let told = outage.finish(Adopt(Disputes::From(HostName::new("master01")))).await;
    told.says("still changes --max-requests-inflight of kube-apiserver on master03");
    assert!(stored(&outage, "kubeadm-config").contains("800"));
    let left = warnings(&mut outage).await;
    assert!(left.contains("max-requests-inflight") && !left.contains("service-node-port-range"), "{left}");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_without_kubeadm_has_nothing_to_adopt() {
    cluster("kubeasz").assert_blocked(Adopt(Disputes::Refuse), "kubeadm does not manage this cluster").await;
}

#[tokio::test(start_paused = true)]
async fn the_values_of_a_worker_cannot_settle_a_dispute_of_the_masters() {
    let mut outage = cluster("manual-edits");
    let worker = outage.file.workers.iter().next().unwrap().name.clone();
    outage.assert_blocked(Adopt(Disputes::From(worker)), "so it has no value for").await;
}

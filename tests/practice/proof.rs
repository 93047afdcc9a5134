//! The tests of whether the cluster does its job. `tests/lab/outages/proof.rs` causes such faults on real hosts.

use std::sync::Arc;

use banister::{
    cluster::HostName,
    engine::Outcome,
    inspect::{
        Code, Finding, Observed, Severity,
        function::{Gap, Test},
    },
    practice::{Scenario, units},
    procedures::{BackUp, Goal, Masters, Renew, Repair},
};
use serde_json::{Value, json};

use super::restore::outage::{MASTERS, Outage};

const NODE: &str = "node01";

fn cluster(layout: &str) -> Outage {
    let mut outage = Outage::new(layout);
    outage.has_referee = false;
    outage
}

fn ago(seconds: i64) -> String {
    jiff::Timestamp::from_second(jiff::Timestamp::now().as_second() - seconds).unwrap().to_string()
}

fn put(outage: &Outage, list: &str, object: Value) {
    let path = format!("{list}/{}", object["metadata"]["name"].as_str().unwrap());
    let hour_ago = jiff::Timestamp::now().as_second() - 3600;
    outage.objects(|store| store.put(&path, object, hour_ago, ""));
}

fn warn(outage: &Outage, namespace: &str, pod: &str, reason: &str, message: &str) {
    let event = json!({
        "metadata": { "name": pod }, "involvedObject": { "name": pod },
        "reason": reason, "message": message, "count": 9, "lastTimestamp": ago(5)
    });
    put(outage, &format!("/api/v1/namespaces/{namespace}/events"), event);
}

/// Installs DNS with one pod that has this status.
fn install_dns(outage: &Outage, status: &Value) {
    let labels = json!({ "k8s-app": "kube-dns" });
    let meta =
        json!({ "name": "coredns", "namespace": "kube-system", "labels": labels, "creationTimestamp": ago(9000) });
    let deployment = json!({ "metadata": meta, "spec": { "replicas": 1, "selector": { "matchLabels": labels } } });
    put(outage, "/apis/apps/v1/namespaces/kube-system/deployments", deployment);
    let pod = json!({ "metadata": meta, "spec": { "nodeName": NODE }, "status": status });
    put(outage, "/api/v1/namespaces/kube-system/pods", pod);
}

fn add_pending(outage: &Outage, name: &str, node: Option<&str>, mut status: Value) {
    status["phase"] = "Pending".into();
    let pod = json!({
        "metadata": { "name": name, "namespace": "shop", "creationTimestamp": ago(300) },
        "spec": { "nodeName": node, "schedulerName": "default-scheduler" }, "status": status
    });
    put(outage, "/api/v1/namespaces/shop/pods", pod);
}

async fn look(outage: &Outage) -> Arc<Observed> {
    Box::pin(outage.desk.look()).await.observed
}

async fn of_function(outage: &Outage) -> Vec<Finding> {
    look(outage).await.findings.iter().filter(|one| Code::OF_FUNCTION.contains(&one.code)).cloned().collect()
}

async fn assert_only(outage: &Outage, code: Code, severity: Severity, words: &str) {
    let found = of_function(outage).await;
    let [one] = found.as_slice() else { panic!("{found:#?}") };
    assert!((one.code, one.severity) == (code, severity) && one.what.contains(words), "{one:#?}");
}

#[tokio::test(start_paused = true)]
async fn a_healthy_cluster_lists_what_was_verified_and_what_was_not_tested() {
    for layout in ["kubeadm", "etcd-3.4", "kubeasz"] {
        let observed = look(&cluster(layout)).await;
        let proof = &observed.proof;
        assert!(proof.failed.is_empty() && !proof.is_settling(), "{proof:?}");
        for test in [Test::Writes, Test::Nodes, Test::Kubelets, Test::PendingPods] {
            assert!(proof.verified().any(|own| own == test), "{test:?} in {proof:?}");
        }
        // The components of this layout have no client certificates, so their identities are unknown.
        assert_eq!(proof.gaps.contains(&(Gap::NotFound, Test::Permissions)), layout == "etcd-3.4");
        assert_eq!(proof.verified().any(|own| own == Test::Permissions), layout != "etcd-3.4");
        assert!(proof.gaps.is_superset(&[(Gap::NotFound, Test::Dns), (Gap::ReadOnly, Test::NewPod)].into()));
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_is_verified_without_the_api() {
    let outage = cluster("kubeadm");
    outage.lose_two();
    let observed = look(&outage).await;
    assert_eq!(observed.proof.verified_text(), None);
    assert_eq!(observed.proof.gaps, [(Gap::ApiDown, Test::Api)].into());
}

#[tokio::test(start_paused = true)]
async fn a_lost_permission_fails_the_repair_and_blocks_no_other_procedure() {
    let mut outage = cluster("kubeadm");
    outage.desk.practice.with(|world| world.kube.unauthorized.insert("system:node".into()));
    assert_only(&outage, Code::ComponentForbidden, Severity::Block, "may not patch nodes/status").await;
    outage.assert_blocked(Repair::default(), "--authorization-mode").await;
    let checked = Box::pin(outage.desk.look()).await;
    for goal in [Goal::from(Renew::ALL), BackUp::default().into(), Masters.into()] {
        assert_eq!(goal.judge(checked.clone()).observed.blocking(), []);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_without_a_ready_node_has_a_blocker() {
    let outage = cluster("kubeasz");
    for host in MASTERS.into_iter().chain([NODE]) {
        outage.desk.practice.with(|world| units::stop(world, &HostName::new(host), "kubelet"));
    }
    outage.desk.rest().await;
    outage.desk.rest().await;
    let blockers = look(&outage).await.blocking();
    assert!(blockers[0].code == Code::NoNodeReady && blockers[0].what.contains("kubelet"), "{blockers:#?}");
}

#[tokio::test(start_paused = true)]
async fn any_error_on_the_way_to_a_worker_counts() {
    let mut outage = cluster("kubeadm");
    let way = (HostName::new("master02"), NODE.to_owned());
    outage.desk.practice.with(|world| world.kube.unreached.insert(way, "no route to host".into()));
    assert_only(&outage, Code::ApiKubeletUnreachable, Severity::Warn, "master02 cannot reach the kubelet of node01")
        .await;
    outage.run_all(Repair::default()).await.ends(Outcome::Refused);
}

#[tokio::test(start_paused = true)]
async fn pending_pods_count_only_if_the_cluster_is_at_fault() {
    let outage = cluster("kubeadm");
    let creating = json!({ "containerStatuses": [{ "state": { "waiting": { "reason": "ContainerCreating" } } }] });
    add_pending(&outage, "large", None, json!({ "conditions": [{ "type": "PodScheduled", "status": "False" }] }));
    add_pending(&outage, "cart", Some(NODE), creating);
    warn(&outage, "shop", "cart", "FailedMount", "secret not found");
    assert_eq!(of_function(&outage).await, []);

    warn(&outage, "shop", "cart", "FailedCreatePodSandBox", "failed to find plugin \"bridge\"");
    assert_only(&outage, Code::NodePodsStuck, Severity::Block, "failed to find plugin").await;

    add_pending(&outage, "cart", None, json!({}));
    assert_only(&outage, Code::SchedulerStalled, Severity::Block, "shop/cart").await;
}

#[tokio::test(start_paused = true)]
async fn a_deployment_that_lags_or_has_only_rejected_pods_is_a_fault() {
    let mut outage = cluster("kubeadm");
    let mut deployment = json!({
        "metadata": { "name": "cart", "namespace": "shop", "generation": 2 },
        "spec": { "replicas": 1 }, "status": { "observedGeneration": 1 }
    });
    put(&outage, "/apis/apps/v1/namespaces/shop/deployments", deployment.clone());
    assert_only(&outage, Code::ControllerManagerStalled, Severity::Block, "deployment shop/cart").await;
    deployment["status"]["conditions"] = json!([{ "type": "ReplicaFailure", "message": "exceeded quota: pods" }]);
    put(&outage, "/apis/apps/v1/namespaces/shop/deployments", deployment.clone());
    assert_only(&outage, Code::PodsRejected, Severity::Warn, "exceeded quota: pods").await;
    outage.run_all(Repair::default()).await.ends(Outcome::Refused);

    deployment["status"]["replicas"] = 1.into();
    put(&outage, "/apis/apps/v1/namespaces/shop/deployments", deployment);
    assert_only(&outage, Code::PodsRejected, Severity::Info, "exceeded quota: pods").await;
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_waits_counts_if_all_nodes_are_full() {
    let outage = cluster("kubeadm");
    let refused = |why: &str| json!({ "conditions": [{ "type": "PodScheduled", "status": "False", "message": why }] });
    add_pending(
        &outage,
        "cart",
        None,
        refused("0/4 nodes are available: 1 Insufficient cpu, 3 node(s) had untolerated taint."),
    );
    assert_eq!(of_function(&outage).await, []);
    add_pending(
        &outage,
        "cart",
        None,
        refused("0/4 nodes are available: 1 Too many pods, 3 node(s) had untolerated taint."),
    );
    assert_only(&outage, Code::NoNodeOpen, Severity::Block, "maxPods").await;
}

#[tokio::test(start_paused = true)]
async fn a_pod_that_waits_for_its_anti_affinity_on_a_single_master_is_no_fault() {
    let mut scenario = Scenario { keys: 3, ..Scenario::find("kubeadm").unwrap().unchanged() };
    scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(1);
    scenario.cluster.remove("workers");
    let outage = Outage::of(&scenario);
    let wait_for = |why: &str| {
        let message = format!("0/1 nodes are available: 1 node(s) {why}.");
        let refusal =
            json!({ "type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message });
        add_pending(&outage, "cart", None, json!({ "conditions": [refusal] }));
    };
    wait_for("didn't match pod anti-affinity rules");
    assert_eq!(of_function(&outage).await, []);
    wait_for("had untolerated taint {node-role.kubernetes.io/control-plane: }");
    assert_only(&outage, Code::NoNodeOpen, Severity::Block, "has the taint").await;
}

#[tokio::test(start_paused = true)]
async fn dns_gets_time_to_start() {
    let outage = cluster("kubeadm");
    let unready =
        |seconds| json!({ "conditions": [{ "type": "Ready", "status": "False", "lastTransitionTime": ago(seconds) }] });
    warn(&outage, "kube-system", "coredns", "Unhealthy", "Readiness probe failed: 503");
    install_dns(&outage, &unready(5));
    assert!(of_function(&outage).await.is_empty() && look(&outage).await.proof.is_settling());
    install_dns(&outage, &unready(300));
    assert_only(&outage, Code::AddonDown, Severity::Block, "Readiness probe failed: 503").await;
}

#[tokio::test(start_paused = true)]
async fn a_pod_is_found_between_two_kills_but_not_for_old_restarts_or_after_one_of_kubelet() {
    let outage = cluster("kubeadm");
    let restarted = |seconds: i64| {
        json!({
            "conditions": [{ "type": "Ready", "status": "True" }],
            "containerStatuses": [{
                "restartCount": 7,
                "state": { "running": { "startedAt": ago(seconds) } },
                "lastState": { "terminated": { "exitCode": 0, "startedAt": ago(seconds + 100), "finishedAt": ago(seconds) } }
            }]
        })
    };
    install_dns(&outage, &restarted(20));
    assert_eq!(of_function(&outage).await, [], "somebody has stopped it");
    warn(&outage, "kube-system", "coredns", "Unhealthy", "Liveness probe failed: connection refused");
    assert_only(&outage, Code::AddonDown, Severity::Warn, "Liveness probe failed").await;

    install_dns(&outage, &restarted(900));
    assert_eq!(of_function(&outage).await, []);

    install_dns(&outage, &restarted(20));
    let host = HostName::new(NODE);
    outage.desk.practice.with(|world| {
        units::stop(world, &host, "kubelet");
        units::start(world, &host, "kubelet", true);
    });
    outage.desk.rest().await;
    assert_eq!(of_function(&outage).await, []);
}

#[tokio::test(start_paused = true)]
async fn a_ready_node_whose_kubelet_has_stopped_reporting_is_not_verified() {
    let mut outage = cluster("kubeadm");
    let is_verified = |observed: Arc<Observed>| observed.proof.verified().any(|test| test == Test::Nodes);
    assert!(is_verified(Box::pin(outage.session().check()).await.observed));
    outage.desk.practice.with(|world| world.kube.silent_kubelets.insert(HostName::new(NODE)));
    outage.desk.host(NODE, |host| host.clock.advance(30));
    let observed = Box::pin(outage.session().check()).await.observed;
    assert!(observed.proof.is_settling() && !is_verified(observed.clone()), "{:?}", observed.proof);
}

//! Changes that succeed, and their undo.

use banister::{
    cluster::HostName,
    engine::Outcome,
    practice::kube::kube_proxy,
    procedures::{Task, Undo},
};

use super::{Outage, cluster, get, serving, set, small, stored, timers, unset, without_referee};
use crate::support::sample::sample;

const OF_ALL: [&str; 5] = [
    "apiserver.event-ttl=2h",
    "controller-manager.kube-api-burst=60",
    "scheduler.kube-api-burst=200",
    "etcd.max-request-bytes=3000000",
    "kubelet.maxPods=200",
];

async fn assert_in_effect(outage: &mut Outage, settings: &[&str]) {
    for setting in settings {
        assert_eq!(get(outage, setting.split_once('=').unwrap().0).await, *setting);
    }
    assert_eq!(timers(outage), 0);
}

#[tokio::test(start_paused = true)]
async fn a_change_reaches_all_hosts_and_kubeadm_and_an_undo_takes_it_back() {
    let mut outage = cluster("kubeadm");
    let maps = |outage: &Outage| ["kubeadm-config", "kubelet-config"].map(|name| stored(outage, name));
    let before = maps(&outage);
    outage.finish(set("apiserver.event-ttl=2h kubelet.maxPods=200")).await;
    assert_in_effect(&mut outage, &["apiserver.event-ttl=2h", "kubelet.maxPods=200"]).await;
    let [kubeadm, kubelet] = maps(&outage);
    assert!(kubeadm.contains("event-ttl") && kubelet.contains("maxPods: 200"), "{kubeadm}\n{kubelet}");

    Box::pin(outage.run(Task::whole(Undo))).await.ends(Outcome::Done);
    assert_eq!(serving(&outage, "kube-apiserver", "event-ttl", None), 3);
    assert_in_effect(&mut outage, &["kubelet.maxPods=110"]).await;
    assert_eq!(maps(&outage), before);
}

#[tokio::test(start_paused = true)]
async fn a_repeated_change_restarts_nothing_and_unset_removes_it() {
    let mut outage = cluster("kubeadm");
    outage.finish(set("apiserver.event-ttl=2h")).await;
    let processes = outage.processes();
    outage.finish(set("apiserver.event-ttl=2h")).await;
    assert_eq!(outage.processes(), processes);
    outage.finish(unset("apiserver.event-ttl")).await;
    assert_eq!(serving(&outage, "kube-apiserver", "event-ttl", None), 3);
    assert!(!stored(&outage, "kubeadm-config").contains("event-ttl"));
}

#[tokio::test(start_paused = true)]
async fn a_diff_has_the_lines_that_its_configmap_already_has_for_another_component() {
    let mut outage = cluster("kubeadm");
    outage.finish(set("scheduler.kube-api-burst=60")).await;
    let told = outage.finish(set("controller-manager.kube-api-burst=60")).await;
    let [diff] = &told.plans["config.store"].diffs[..] else { panic!("not one diff") };
    let count = |text: &str| text.matches("kube-api-burst").count();
    assert_eq!(count(&diff.after), count(diff.before.as_ref().unwrap()) + 1, "{diff:?}");
}

#[tokio::test(start_paused = true)]
async fn only_the_restart_of_a_single_apiserver_stops_the_api() {
    for (masters, setting, stops_api) in
        [(1, "apiserver.event-ttl=2h", true), (1, "scheduler.v=3", false), (3, "apiserver.event-ttl=2h", false)]
    {
        let mut scenario = small("kubeadm");
        scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(masters);
        let mut outage = without_referee(&scenario);
        for told in [outage.finish(set(setting)).await, outage.finish(Undo).await] {
            assert_eq!(told.plans["config.apply"].stops_api, stops_api, "{masters} masters, {setting}");
        }
    }
}

async fn change_each_component(layout: &str) -> String {
    let mut outage = cluster(layout);
    let told = outage.finish(set(&OF_ALL.join(" "))).await;
    assert_in_effect(&mut outage, &OF_ALL).await;
    told.text
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn each_component_changes_on_kubeadm() {
    for layout in sample(["kubeadm", "external-etcd"]) {
        Box::pin(change_each_component(layout)).await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn each_component_changes_on_a_hand_built_cluster() {
    Box::pin(change_each_component("etcd-3.4")).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_result_has_the_lines_for_kubespray() {
    let text = Box::pin(change_each_component("kubespray")).await;
    for words in
        ["kube_kubeadm_apiserver_extra_args", "ETCD_MAX_REQUEST_BYTES", "`maxPods: 200` to kubelet_config_extra_args"]
    {
        assert!(text.contains(words), "{words} is missing in {text}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_result_has_the_lines_for_kubeasz() {
    let text = Box::pin(change_each_component("kubeasz")).await;
    for words in ["--event-ttl=2h", "kube-apiserver.service.j2", "kubelet-config.yaml.j2"] {
        assert!(text.contains(words), "{words} is missing in {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn kube_proxy_restarts_with_its_new_settings() {
    for layout in ["manual-edits", "kubeasz"] {
        let mut outage = cluster(layout);
        outage.assert_blocked(set("kube-proxy.conntrack.maxPerCor=65536"), "is not a setting").await;
        outage.finish(set("kube-proxy.conntrack.maxPerCore=65536")).await;
        assert_in_effect(&mut outage, &["kube-proxy.conntrack.maxPerCore=65536"]).await;
        for host in ["master01", "node01"] {
            let running = outage.desk.practice.with(|world| kube_proxy::on(world, &HostName::new(host))).unwrap();
            assert!(String::from_utf8_lossy(&running.config).contains("65536"), "{host}");
        }
    }
}

/// These apiservers refuse to relay requests to the kubelet of their own host, or to any kubelet.
fn refuse_relays(outage: &Outage, is_only_own: bool) {
    outage.desk.practice.with(|world| {
        let kube = &mut world.kube;
        for master in &outage.file.masters.keep {
            for (_, kubelet) in kube.kubelets.iter().filter(|(host, _)| !is_only_own || **host == master.name) {
                kube.unreached.insert((master.name.clone(), kubelet.node.clone()), "address not allowed".into());
            }
        }
    });
}

#[tokio::test(start_paused = true)]
async fn a_kubelet_is_verified_through_an_apiserver_that_reaches_it() {
    let mut outage = cluster("kubeadm");
    refuse_relays(&outage, true);
    outage.finish(set("kubelet.maxPods=200")).await;
    assert_eq!(get(&mut outage, "kubelet.maxPods").await, "kubelet.maxPods=200");
}

#[tokio::test(start_paused = true)]
async fn the_pods_must_still_fit_if_no_kubelet_reports_its_settings() {
    let mut outage = cluster("kubeadm");
    refuse_relays(&outage, false);
    outage.assert_blocked(set("kubelet.maxPods=1"), "would no longer fit").await;
}

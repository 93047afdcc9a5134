//! A new master is like the others, whatever its kubeadm can do.

use banister::{
    actions::bootstrap::CRI_SOCKET,
    engine::{Phase, event::Outcome},
    inspect::Code,
};
use serde_json::json;

use super::{
    joining::{CONFIG_MAP, blocker, edit},
    matrix::in_still_time,
};
use crate::support::harness::TestCluster;

const STATUS: &str = "apiEndpoints:
  master01: { advertiseAddress: 10.10.33.37, bindPort: 6443 }
  master03: { advertiseAddress: 10.10.33.39, bindPort: 6443 }
kind: ClusterStatus";

/// master04 replaces the dead master03.
fn with_version(version: &str) -> TestCluster {
    let desk = TestCluster::new("dead-master");
    for program in ["/usr/bin/kubeadm", "/usr/bin/kubelet"] {
        edit(&desk, &["master01", "master02", "master04"], program, "v1.36.3", version);
    }
    desk
}

fn listed(desk: &TestCluster) -> Vec<String> {
    desk.practice.with(|world| {
        let data = &world.kube.stores.values().next().unwrap().objects[CONFIG_MAP].value["data"];
        let status: serde_json::Value = serde_yaml::from_str(data["ClusterStatus"].as_str().unwrap()).unwrap();
        status["apiEndpoints"].as_object().unwrap().keys().cloned().collect()
    })
}

#[test]
fn an_old_cluster_gets_its_list_of_masters_and_its_annotation() {
    in_still_time(async {
        let desk = with_version("v1.20.1");
        desk.practice.with(|world| {
            let store = world.kube.stores.values_mut().next().unwrap();
            store.objects.get_mut(CONFIG_MAP).unwrap().value["data"]["ClusterStatus"] = json!(STATUS);
            let node = store.nodes.get_mut("master01").unwrap();
            node.labels.insert("node-role.kubernetes.io/master".into(), String::new());
            node.annotations.insert(CRI_SOCKET.into(), "/run/cri.sock".into());
        });
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(listed(&desk), ["master01", "master04"]);
        let node = desk.practice.with(|world| world.kube.stores.values().next().unwrap().nodes["master04"].clone());
        assert_eq!(node.annotations[CRI_SOCKET], "/run/cri.sock");
        assert!(node.labels.contains_key("node-role.kubernetes.io/master"), "{node:?}");

        let undone = desk.undo_step().await;
        assert_eq!(undone.outcome, Outcome::Done, "{}", undone.why);
        assert_eq!(listed(&desk), ["master01"]);
    });
}

#[test]
fn the_credentials_for_kubelets_first_start_do_not_stay() {
    in_still_time(async {
        let desk = with_version("v1.33.4");
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert!(desk.practice.read_text("master04:/etc/kubernetes/bootstrap-kubelet.conf").is_err());
    });
}

#[test]
fn a_kubeadm_without_all_phases_blocks_before_the_dead_master_is_removed() {
    in_still_time(async {
        let said = blocker(&with_version("v1.13.0"), Code::KubeadmPhases).await;
        assert!(said.contains("v1.13.0 cannot run these phases separately: control-plane-prepare certs"), "{said}");
    });
}

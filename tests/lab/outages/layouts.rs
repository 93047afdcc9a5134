//! Typical outages on the layouts other than kubeadm's. `BANISTER_LAB_PARTS` runs some of them on the lab that is up.

use super::{bench::Bench, hindrances, runs::run, score::assert_no_new_miss, split};
use crate::{
    hosts::{Lab, say},
    parts,
};

#[derive(Clone, Copy)]
enum Outage {
    /// A fault of `faults.sh`, as `WAY:TARGET`.
    OfOneMaster(&'static str),
    OfAllMasters(&'static str, fn(&Bench)),
}

use Outage::{OfAllMasters, OfOneMaster};

impl Outage {
    fn name(&self) -> &str {
        match self {
            OfOneMaster(fault) => fault.split_once(':').map_or(fault, |(way, _)| way),
            OfAllMasters(name, _) => name,
        }
    }
}

/// The split comes last, because its restore replaces the pods of the applications.
const EVERYWHERE: [Outage; 6] = [
    OfOneMaster("break-checkpoint:/var/lib/kubelet/cpu_manager_state"),
    OfOneMaster("foreign-kubelet:kubelet"),
    OfOneMaster("foreign-node:kubelet"),
    OfAllMasters("firewall", hindrances::only_ssh_is_admitted),
    OfAllMasters("quota", hindrances::etcd_has_a_quota),
    OfAllMasters("split", split::each_master_is_restored_alone),
];

fn meet(layout: &str, own: &[&'static str]) {
    let all: Vec<_> = own.iter().copied().map(OfOneMaster).chain(EVERYWHERE).collect();
    let (lab, outages) = parts::select(&all, Outage::name, || Lab::fresh(&[layout, "--bare", "0", "--workers", "1"]));
    let bench = Bench::new(lab);
    let mut faults = Vec::new();
    let mut stories = Vec::new();
    for outage in outages {
        match *outage {
            OfOneMaster(fault) => faults.push(fault.to_owned()),
            OfAllMasters(name, story) => stories.push((name, story)),
        }
    }
    if !faults.is_empty() {
        assert_no_new_miss(&bench.lab, &run(&bench, &faults));
    }
    for (name, story) in stories {
        say(format!("=== {name}"));
        story(&bench);
    }
}

/// Its scheduler has the administrator's credentials, so a deleted binding is no outage there.
#[test]
#[ignore = "on request"]
fn on_a_hand_built_cluster() {
    meet(
        "--kube",
        &[
            "lose-plugin:/opt/cni/bin/calico",
            "lose-resolver:/var/lib/kubelet/config.yaml",
            "lose-config:/var/lib/kubelet/config.yaml",
            "wrong-flag:/etc/kubernetes/manifests/kube-apiserver.json",
            "unmounted-policy:/etc/kubernetes/manifests/kube-apiserver.json",
            "copy-manifest:/etc/kubernetes/manifests/kube-scheduler.json",
        ],
    );
}

#[test]
#[ignore = "on request"]
fn on_kubespray() {
    meet(
        "--kubespray",
        &[
            "lose-plugin:/opt/cni/bin/bridge",
            "lose-resolver:/etc/kubernetes/kubelet-config.yaml",
            "lose-config:/etc/kubernetes/kubelet-config.yaml",
            "disable-cri:/etc/containerd/config.toml",
            "no-anonymous:/etc/kubernetes/manifests/kube-apiserver.yaml",
            "unmounted-policy:/etc/kubernetes/manifests/kube-apiserver.yaml",
            "copy-manifest:/etc/kubernetes/manifests/kube-scheduler.yaml",
            "delete-binding:system:kube-scheduler",
        ],
    );
}

#[test]
#[ignore = "on request"]
fn on_kubeasz() {
    meet(
        "--kubeasz",
        &[
            "lose-resolver:/var/lib/kubelet/config.yaml",
            "lose-config:/var/lib/kubelet/config.yaml",
            "disable-cri:/etc/containerd/config.toml",
            "wrong-unit:/etc/systemd/system/kube-apiserver.service",
            "delete-binding:system:kube-scheduler",
        ],
    );
}

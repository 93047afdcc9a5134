//! What must hold after each restore, by etcdctl and kubectl.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use serde_json::Value;

use crate::{
    banister::{Desk, Ran},
    hosts::{Host, Lab, text, wait_for},
};

pub const RESTORE: [&str; 4] = ["restore", "--no-tui", "--auto-approve", "all"];
pub const BOTH_OFF: [&str; 2] = ["--powered-off", "master02,master03"];

pub fn restore(lab: &Lab, desk: &Desk, flags: &[&str]) -> Ran {
    desk.run(&[&RESTORE, flags].concat(), &lab.cluster_file())
}

/// Runs the lab's etcdctl on one member.
pub fn etcdctl(lab: &Lab, host: &Host, arguments: &str) -> String {
    lab.etcdctl_on(host, &arguments.split(' ').collect::<Vec<_>>())
}

fn status(lab: &Lab, host: &Host) -> Value {
    let all: Value = etcdctl(lab, host, "endpoint status -w json").parse().expect("JSON");
    all[0]["Status"]["header"].clone()
}

/// A snapshot as etcdctl saves it.
pub fn snapshot(lab: &Lab, desk: &Desk) -> PathBuf {
    let path = desk.path().join("by-hand.db");
    etcdctl(lab, &lab.masters[0], &format!("snapshot save {}", path.display()));
    path
}

/// The data of a member.
pub struct Data {
    header: Value,
    keys: BTreeSet<String>,
}

impl Data {
    /// Needs no quorum. Leaves out what expires, or what controllers delete.
    pub fn on(lab: &Lab, host: &Host) -> Self {
        let keys = etcdctl(lab, host, "get / --prefix --keys-only --consistency=s --command-timeout 2m");
        let stays =
            |key: &&str| !["leases/", "/events/", "/pods/", "/endpointslices/"].iter().any(|kind| key.contains(kind));
        Self { header: status(lab, host), keys: keys.lines().filter(stays).map(str::to_owned).collect() }
    }

    /// Exactly these masters are the members of a new cluster with this data, one hash and a raised revision.
    pub fn assert_restored_on(&self, lab: &Lab, masters: &[Host]) {
        assert!(self.keys.len() > 100, "the source has only {} keys", self.keys.len());
        let now = Self::on(lab, &masters[0]);
        assert_eq!(self.keys.difference(&now.keys).collect::<Vec<_>>(), [""; 0], "lost keys");
        assert_ne!(now.header["cluster_id"], self.header["cluster_id"]);
        let revision = |header: &Value| header["revision"].as_i64().expect("a revision");
        assert!(revision(&now.header) > revision(&self.header) + 1_000_000, "{} after {}", now.header, self.header);
        assert_eq!(etcdctl(lab, &masters[0], "member list").lines().count(), masters.len());

        let written: Value = etcdctl(lab, &masters[0], "put written yes -w json").parse().expect("JSON");
        let hash = |host| {
            etcdctl(lab, host, "get written");
            let line = etcdctl(lab, host, &format!("endpoint hashkv --rev {}", revision(&written["header"])));
            line.split(',').nth(1).expect("a hash").to_owned()
        };
        assert_eq!(masters.iter().map(hash).collect::<BTreeSet<_>>().len(), 1, "hashes");
    }
}

/// A script in which `k` is kubectl with the apiserver of this master.
fn with_kubectl(master: &Host, script: &str) -> String {
    format!(
        "set -e; PATH=$PATH:/opt/kubernetes/bin:/opt/kube/bin
        [ ! -e /etc/kubernetes/admin.conf ] || export KUBECONFIG=/etc/kubernetes/admin.conf
        k() {{ kubectl --server https://{}:6443 \"$@\"; }}\n{script}",
        master.address
    )
}

pub fn kubectl(lab: &Lab, master: &Host, script: &str) -> String {
    lab.on(&master.name, &with_kubectl(master, script))
}

/// The labels, the cordon and the permanent taints of the masters' Nodes, one line for each.
pub fn master_roles(lab: &Lab, master: &Host) -> String {
    let nodes: Value = kubectl(lab, master, "k get nodes -o json").parse().expect("JSON");
    let describe = |node: &Value| {
        let name = node["metadata"]["name"].as_str().filter(|name| name.starts_with("master"))?;
        let keys = node["spec"]["taints"].as_array().into_iter().flatten().filter_map(|taint| taint["key"].as_str());
        let taints: BTreeSet<_> = keys.filter(|key| !key.starts_with("node.kubernetes.io/")).collect();
        Some(format!("{name} {} {taints:?} {}\n", node["metadata"]["labels"], node["spec"]["unschedulable"]))
    };
    nodes["items"].as_array().expect("items").iter().filter_map(describe).collect()
}

pub fn wait_for_api(lab: &Lab, master: &Host) {
    wait_for("the API", Duration::from_mins(3), || {
        let out = lab.try_on(&master.name, &with_kubectl(master, "k --request-timeout 3s get --raw /readyz"));
        if out.status.success() { Ok(()) } else { Err(text(&out.stderr)) }
    });
}

/// Only a controller-manager, a scheduler and a kubelet that see each change get a new pod to run. With an old revision, they
/// would miss it for hours.
pub fn assert_a_pod_starts(lab: &Lab, master: &Host) {
    let script = r#"image=$(k get nodes -o yaml | grep -om1 '[^ ]*pause[^ @]*:[^ ]*$')
        node=$(k get nodes -o name | grep -o 'node01.*')
        k create -f - <<END
{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"after"},"spec":{"selector":{"matchLabels":{"app":"after"}},
 "template":{"metadata":{"labels":{"app":"after"}},"spec":{"hostNetwork":true,"nodeSelector":{"kubernetes.io/hostname":"$node"},
 "tolerations":[{"operator":"Exists"}],"containers":[{"name":"pause","image":"$image"}]}}}}
END
        k rollout status deployment after --timeout 120s
        k delete deployment,replicaset --field-selector metadata.name=after
        k delete replicaset -l app=after --ignore-not-found"#;
    kubectl(lab, master, script);
}

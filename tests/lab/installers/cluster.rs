//! The hosts that a cluster has now, its file, and what must hold after each change.

use std::{path::PathBuf, time::Duration};

use serde_json::Value;

use crate::{
    banister::Ran,
    discover::Operator,
    hosts::{Host, Lab, text, wait_for},
};

/// kubeasz sets PATH only for interactive shells.
const PLAIN_KUBECTL: &str = "set -e
[ ! -e /root/.kube/config ] || PATH=$PATH:/opt/kube/bin kubectl get nodes --request-timeout 10s
[ ! -e /etc/kubernetes/admin.conf ] || KUBECONFIG=/etc/kubernetes/admin.conf kubectl get nodes --request-timeout 10s";

#[derive(Clone)]
pub struct Cluster<'a> {
    pub lab: &'a Lab,
    pub operator: &'a Operator,
    pub masters: Vec<Host>,
    /// Empty if etcd runs on the masters.
    pub etcd: Vec<Host>,
}

impl<'a> Cluster<'a> {
    /// By kubectl and etcdctl.
    pub fn read(lab: &'a Lab, operator: &'a Operator) -> Self {
        let nodes = lab.lab(["kubectl", "get", "nodes", "-o", "name"]);
        let members = lab.lab(["etcdctl", "member", "list"]);
        let masters = lab.all_masters().into_iter().filter(|host| nodes.contains(&host.name));
        let etcd = lab.etcd_hosts.iter().filter(|host| members.contains(&format!("//{}:", host.address)));
        Self { lab, operator, masters: masters.cloned().collect(), etcd: etcd.cloned().collect() }
    }

    pub fn with(&self, new: &Host) -> Self {
        let mut cluster = self.clone();
        let list = if self.lab.etcd_hosts.contains(new) { &mut cluster.etcd } else { &mut cluster.masters };
        if !list.contains(new) {
            list.push(new.clone());
        }
        cluster
    }

    pub fn without(&self, old: &Host) -> Self {
        let mut cluster = self.clone();
        cluster.masters.retain(|host| host != old);
        cluster.etcd.retain(|host| host != old);
        cluster
    }

    /// The hosts on which etcd runs.
    pub fn members(&self) -> &[Host] {
        if self.etcd.is_empty() { &self.masters } else { &self.etcd }
    }

    pub fn hosts(&self) -> impl Iterator<Item = &Host> {
        self.masters.iter().chain(&self.etcd).chain(&self.lab.workers)
    }

    /// Writes the cluster file.
    pub fn file(&self, leaving: Option<&Host>) -> PathBuf {
        let of_lab = text(&self.lab.read("cluster.yaml"));
        let mut lines = vec![of_lab.split_once("masters:").expect("masters").0.to_owned()];
        for (list, hosts) in [("masters", &self.masters), ("etcd", &self.etcd), ("workers", &self.lab.workers)] {
            if !hosts.is_empty() {
                lines.push(format!("{list}:\n"));
            }
            for host in hosts {
                let remove = if leaving == Some(host) { ", remove: true" } else { "" };
                lines.push(format!("  - {{ name: {}, address: {}{remove} }}\n", host.name, host.address));
            }
        }
        let path = self.lab.state().join("story.yaml");
        std::fs::write(&path, lines.concat()).expect("a file");
        path
    }

    /// Runs a command of banister, which must succeed.
    pub fn run(&self, arguments: &[&str]) -> Ran {
        self.operator.desk.run(arguments, &self.file(None)).with_code(0)
    }

    pub fn etcd_processes(&self) -> Vec<String> {
        self.members().iter().map(|host| format!("{} {}", host.name, self.lab.on(&host.name, "pidof etcd"))).collect()
    }

    /// The lab's check and banister's pass, and kubectl needs no `--server`.
    pub fn assert_whole(&self) {
        let names: Vec<_> = self.masters.iter().chain(&self.etcd).map(|host| host.name.as_str()).collect();
        self.lab.check_masters(&names);
        for host in self.hosts() {
            // An apiserver closes its connections when it loads a new certificate.
            wait_for(&format!("kubectl on {}", host.name), Duration::from_mins(1), || {
                let out = self.lab.try_on(&host.name, PLAIN_KUBECTL);
                out.status.success().then_some(()).ok_or_else(|| text(&out.stderr))
            });
        }
        self.run(&["check"]);
    }

    /// The files, processes and objects that have the address of this host.
    pub fn mentions(&self, old: &Host) -> Vec<String> {
        let address = old.address.to_string();
        let script = format!("ADDRESS={address}\n{}", include_str!("mentions.sh"));
        let mut found = Vec::new();
        for host in self.hosts() {
            found.extend(self.lab.on(&host.name, &script).lines().map(|place| format!("{}: {place}", host.name)));
        }
        let objects = self.lab.lab(["kubectl", "get", "configmaps,daemonsets", "--all-namespaces", "-o", "json"]);
        let objects: Value = objects.parse().expect("JSON");
        for object in objects["items"].as_array().expect("items") {
            // An annotation has what `kubectl apply` was given, and has no effect.
            if ["data", "spec"].iter().any(|field| object[field].to_string().contains(&address)) {
                found.push(format!("{} {}", object["kind"], object["metadata"]["name"]));
            }
        }
        found
    }
}

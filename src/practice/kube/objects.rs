//! Objects in the Kubernetes API: nodes and a few other kinds. Calico agents are in [`super::calico`].

use std::{
    collections::BTreeMap,
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    calico::{self, AGENT, Agent, NAMESPACE},
    docker, endpoint,
    kubelet::{Kubelet, REGISTERS, reached_by},
    registry,
};
use crate::{
    cluster::HostName,
    practice::{
        clock::epoch_ms,
        host::{Host, Power},
        world::World,
    },
    remote::op::sha256_hex,
};

/// Time without a status from kubelet after which a node is no longer Ready.
const SILENCE: Duration = Duration::from_secs(40);

/// Time between the registration of a node and its Ready status.
const READY: Duration = Duration::from_secs(3);

/// API objects in one etcd cluster.
#[derive(Debug, Clone, Default)]
pub struct Store {
    /// `resourceVersion` of the last change.
    pub version: u64,
    pub nodes: BTreeMap<String, NodeObject>,
    /// Other objects by their path in the API.
    pub objects: BTreeMap<String, Object>,
    /// Calico agents by node name.
    pub agents: BTreeMap<String, Agent>,
    /// Simulated time when agents must be created or removed next.
    pub(super) due: Option<Duration>,
    /// Paths of the objects whose changes are not in etcd's keys yet.
    pub(super) unsaved: Vec<String>,
    /// Time of the restore that has brought it back, in seconds since the epoch.
    pub restored: Option<i64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Object {
    /// Object as in the API.
    pub value: Value,
    /// The [provider](super::encryption::Providers) that wrote it. It matters only for a Secret.
    pub sealed: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NodeObject {
    pub name: String,
    /// Host whose kubelet reports the status of the node.
    #[serde(with = "registry::host_name")]
    pub host: HostName,
    pub address: IpAddr,
    /// Version of kubelet.
    pub version: String,
    pub labels: BTreeMap<String, String>,
    pub annotations: BTreeMap<String, String>,
    pub taints: Vec<Value>,
    pub unschedulable: bool,
    /// Creation time, in seconds since the epoch.
    pub created: i64,
    /// Simulated time at which kubelet registered the node.
    pub registered: Duration,
    /// Simulated time since which kubelet has sent no status.
    pub silent_since: Option<Duration>,
    /// `resourceVersion` of the last change.
    pub changed: u64,
}

impl NodeObject {
    /// Creates a node as kubelet registers it.
    pub fn new(name: &str, host: &HostName, address: IpAddr, version: &str, created: i64) -> Self {
        let labels = [
            ("beta.kubernetes.io/arch", "amd64"),
            ("beta.kubernetes.io/os", "linux"),
            ("kubernetes.io/arch", "amd64"),
            ("kubernetes.io/hostname", name),
            ("kubernetes.io/os", "linux"),
        ];
        Self {
            name: name.to_owned(),
            host: host.clone(),
            address,
            version: version.to_owned(),
            labels: labels.into_iter().map(|(k, v)| (k.to_owned(), v.to_owned())).collect(),
            annotations: BTreeMap::new(),
            taints: Vec::new(),
            unschedulable: false,
            created,
            registered: Duration::ZERO,
            silent_since: None,
            changed: 0,
        }
    }

    /// Cordons or uncordons the node, with the taint that the node controller adds.
    pub fn cordon(&mut self, unschedulable: bool, now: i64) {
        let key = "node.kubernetes.io/unschedulable";
        self.unschedulable = unschedulable;
        if !unschedulable {
            self.taints.retain(|t| t["key"] != key);
        } else if self.taints.iter().all(|t| t["key"] != key) {
            self.taints.push(json!({ "key": key, "effect": "NoSchedule", "timeAdded": rfc3339(now) }));
        }
    }

    /// Status, reason and message of the Ready condition.
    pub fn condition(&self, world: &World) -> [&'static str; 3] {
        let now = world.clock.now();
        let ready = ["True", "KubeletReady", "kubelet is posting ready status"];
        let silent = ["Unknown", "NodeStatusUnknown", "Kubelet stopped posting node status."];
        if let Some(since) = self.silent_since {
            return if now > since + SILENCE { silent } else { ready };
        }
        let is_online =
            |h: &&Host| h.power == Power::Up && !docker::cut_off(world, &self.host) && !endpoint::cuts_off(world, h);
        let Some(host) = world.hosts.get(&self.host).filter(is_online) else { return silent };
        if !docker::runtime_active(world, &self.host) {
            return ["False", "KubeletNotReady", "container runtime is down"];
        }
        let is_network = |p: &PathBuf| p.extension().is_some_and(|e| e == "conf" || e == "conflist");
        let networks = host.files.children(Path::new("/etc/cni/net.d"));
        if now >= self.registered + READY && networks.iter().any(is_network) {
            return ready;
        }
        let message = "runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady message:docker: network plugin is not ready: cni config uninitialized";
        ["False", "KubeletNotReady", message]
    }

    /// Node as in the API.
    pub fn json(&self, world: &World) -> Value {
        let [status, reason, message] = self.condition(world);
        let has_docker = world.hosts.get(&self.host).is_none_or(|host| host.units.contains_key("docker"));
        let runtime = if has_docker { "docker://20.10.24" } else { "containerd://2.2.10" };
        let mut spec = json!({});
        if !self.taints.is_empty() {
            spec["taints"] = json!(self.taints);
        }
        if self.unschedulable {
            spec["unschedulable"] = true.into();
        }
        let mut node = json!({
            "kind": "Node",
            "apiVersion": "v1",
            "metadata": {
                "name": self.name,
                "uid": uid(&[&self.name, &self.created.to_string()]),
                "resourceVersion": self.changed.to_string(),
                "creationTimestamp": rfc3339(self.created),
                "labels": self.labels,
                "annotations": self.annotations,
            },
            "spec": spec,
            "status": {
                "addresses": [
                    { "type": "InternalIP", "address": self.address.to_string() },
                    { "type": "Hostname", "address": self.name },
                ],
                "conditions": [{ "type": "Ready", "status": status, "reason": reason, "message": message }],
                "capacity": { "cpu": "4", "memory": "8388608Ki", "ephemeral-storage": "52428800Ki", "pods": "110" },
                "allocatable": { "cpu": "4", "memory": "8286208Ki", "ephemeral-storage": "47185920Ki", "pods": "110" },
                "images": [{ "names": ["registry.k8s.io/pause:3.10"] }],
                "nodeInfo": {
                    "kubeletVersion": self.version,
                    "kubeProxyVersion": self.version,
                    "containerRuntimeVersion": runtime,
                    "operatingSystem": "linux",
                    "architecture": "amd64",
                },
            },
        });
        if self.address.is_unspecified() {
            node["status"] = json!({});
        }
        node
    }

    /// Applies labels, taints and `unschedulable` from changed JSON.
    pub fn read(&mut self, value: &Value, now: i64) {
        let labels = value["metadata"]["labels"].as_object().into_iter().flatten();
        self.labels = labels.filter_map(|(k, v)| Some((k.clone(), v.as_str()?.to_owned()))).collect();
        self.annotations = serde_json::from_value(value["metadata"]["annotations"].clone()).unwrap_or_default();
        self.taints = value["spec"]["taints"].as_array().cloned().unwrap_or_default();
        self.cordon(value["spec"]["unschedulable"].as_bool().unwrap_or(false), now);
    }
}

impl Store {
    /// Stores a node, and returns it with its new version.
    pub fn put_node(&mut self, mut node: NodeObject) -> &NodeObject {
        self.version += 1;
        self.due = Some(Duration::ZERO);
        node.changed = self.version;
        self.unsaved.push(format!("{}{}", registry::NODES, node.name));
        self.nodes.entry(node.name.clone()).insert_entry(node).into_mut()
    }

    /// Removes a node and its agent.
    pub fn remove_node(&mut self, name: &str) {
        self.version += 1;
        self.agents.remove(name);
        self.nodes.remove(name);
        self.unsaved.push(format!("{}{name}", registry::NODES));
    }

    pub fn remove(&mut self, path: &str) {
        self.objects.remove(path);
        self.unsaved.push(path.to_owned());
    }

    /// Creates an object in a list; `None` if it already exists or has no name.
    pub fn create(&mut self, list: &str, mut value: Value, now: i64, sealing: &str) -> Option<Value> {
        let path = format!("{list}/{}", value["metadata"]["name"].as_str()?);
        if self.objects.contains_key(&path) {
            return None;
        }
        value["metadata"]["uid"] = uid(&[&path, &now.to_string(), &self.version.to_string()]).into();
        value["metadata"]["creationTimestamp"] = rfc3339(now).into();
        Some(self.put(&path, value, now, sealing))
    }

    /// Stores an object, and returns it with its new version.
    pub fn put(&mut self, path: &str, mut value: Value, now: i64, sealing: &str) -> Value {
        self.version += 1;
        value["metadata"]["resourceVersion"] = self.version.to_string().into();
        value["metadata"]["managedFields"] =
            json!([{ "manager": "kubectl", "operation": "Update", "time": rfc3339(now) }]);
        self.unsaved.push(path.to_owned());
        self.objects.insert(path.to_owned(), Object { value: value.clone(), sealed: sealing.to_owned() });
        value
    }

    pub(super) fn endpoints(&self) -> Option<String> {
        self.calico_setting("etcd_endpoints")
    }

    pub(super) fn calico_setting(&self, key: &str) -> Option<String> {
        let config = self.objects.get(&format!("/api/v1/namespaces/{NAMESPACE}/configmaps/calico-config"))?;
        config.value["data"][key].as_str().map(str::to_owned)
    }

    pub(super) fn has_agents(&self) -> bool {
        self.daemon_set().is_some()
    }

    pub(super) fn daemon_set(&self) -> Option<&Value> {
        Some(&self.objects.get(&format!("/apis/apps/v1/namespaces/{NAMESPACE}/daemonsets/{AGENT}"))?.value)
    }
}

/// Registers nodes, and updates the Calico agents.
pub fn settle(world: &mut World) {
    let now = world.clock.now();
    let is_due = |k: &Kubelet| !k.registered && now >= k.since + REGISTERS;
    let busy = world.kube.busy_kubelets.iter();
    let due = busy.filter(|name| world.kube.kubelets.get(*name).is_some_and(is_due));
    for name in due.cloned().collect::<Vec<_>>() {
        if let Some(etcd) = reached_by(world, &name) {
            register(world, &name, etcd);
        }
    }
    calico::settle(world);
    registry::save(world);
}

/// Registers the node of a kubelet. If two kubelets use the same name, the last one to register gets the node.
fn register(world: &mut World, name: &HostName, etcd: u64) {
    let now = world.clock.now();
    let (Some(host), Some(kubelet)) = (world.hosts.get(name), world.kube.kubelets.get_mut(name)) else { return };
    kubelet.registered = true;
    let store = world.kube.stores.entry(etcd).or_default();
    let new = || NodeObject::new(&kubelet.node, name, host.address, &kubelet.version, epoch_ms() / 1000);
    let mut node = store.nodes.get(&kubelet.node).cloned().unwrap_or_else(new);
    // A node stays Ready while its own kubelet restarts.
    if !store.nodes.contains_key(&kubelet.node) || node.host != *name || node.version.is_empty() {
        node.registered = now;
    }
    node.labels.extend(new().labels);
    node.host = name.clone();
    node.address = host.address;
    node.version.clone_from(&kubelet.version);
    node.silent_since = None;
    store.put_node(node);
}

/// Formats a time as the API does.
pub fn rfc3339(seconds: i64) -> String {
    jiff::Timestamp::from_second(seconds).unwrap_or_default().to_string()
}

/// Creates a UID from a hash of these texts.
pub fn uid(of: &[&str]) -> String {
    let print = sha256_hex(of.join("\n").as_bytes());
    format!("{}-{}-4{}-a{}-{}", &print[..8], &print[8..12], &print[13..16], &print[17..20], &print[20..32])
}

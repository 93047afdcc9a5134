//! Calico agents: the controller of their DaemonSet, and their pods.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};

use super::{
    objects::{Store, rfc3339, uid},
    process::Process,
};
use crate::{
    cluster::HostName,
    practice::{
        clock::epoch_ms,
        files::{Entry, Kind},
        host::{Host, Power},
        world::World,
    },
    remote::op::{Owner, sha256_hex},
};

/// Time until a deleted agent is gone, and until a new one is Ready.
const AGENT_ENDS: Duration = Duration::from_secs(1);
const AGENT_STARTS: Duration = Duration::from_secs(3);

/// Time until the next look for missing agents while no controller-manager runs.
const LOOKS_AGAIN: Duration = Duration::from_millis(500);

/// Name of the DaemonSet and of its container.
pub const AGENT: &str = "calico-node";
pub(super) const NAMESPACE: &str = "kube-system";

/// File that a new pod writes, if the ConfigMap has its text.
const NETWORK: &str = "/etc/cni/net.d/10-calico.conflist";

/// File from which an agent reads the name of its node.
pub const NODENAME: &str = "/var/lib/calico/nodename";

#[derive(Debug, Clone)]
pub struct Agent {
    /// Name of the pod.
    pub name: String,
    pub uid: String,
    pub host: HostName,
    /// etcd endpoints in its environment.
    pub endpoints: String,
    /// Variables whose values are in the DaemonSet.
    pub env: BTreeMap<String, String>,
    /// Whether the DaemonSet has changed since its creation.
    pub is_outdated: bool,
    /// Creation time in seconds since the epoch.
    pub created: i64,
    /// The last start of its container, in seconds since the epoch.
    pub started: i64,
    /// `resourceVersion` of its creation.
    pub version: u64,
    /// ID of its container; empty while it is stopped.
    pub container: String,
    /// Simulated time of the first start of its container.
    pub starts: Duration,
    /// Simulated time at which it becomes Ready; `None` if it keeps failing or is stopped.
    pub ready: Option<Duration>,
    /// Simulated time at which it is gone, after its deletion.
    pub ends: Option<Duration>,
}

impl Agent {
    /// Pod as in the API.
    pub fn json(&self, node: &str, world: &World) -> Value {
        let now = world.clock.now();
        let (phase, state) = match self.ready {
            None => ("Running", json!({ "waiting": { "reason": "CrashLoopBackOff" } })),
            Some(at) if at > now => ("Pending", json!({ "waiting": { "reason": "ContainerCreating" } })),
            Some(_) => ("Running", json!({ "running": { "startedAt": rfc3339(self.started) } })),
        };
        let ready = self.ready.is_some_and(|at| at <= now);
        let mut value = json!({
            "metadata": {
                "name": self.name,
                "namespace": NAMESPACE,
                "uid": self.uid,
                "ownerReferences": [{ "kind": "DaemonSet", "name": AGENT, "controller": true }],
                "resourceVersion": self.version.to_string(),
                "creationTimestamp": rfc3339(self.created),
                "labels": { "controller-revision-hash": "6f9c8d5d5b", "k8s-app": AGENT, "pod-template-generation": "1" },
            },
            "spec": {
                "nodeName": node, "hostNetwork": true, "serviceAccountName": AGENT,
                "containers": [{
                    "name": AGENT,
                    "readinessProbe": { "periodSeconds": 10 },
                    "envFrom": [{ "configMapRef": { "name": "calico-config" } }],
                    "volumeMounts": [{ "mountPath": "/var/run/secrets/kubernetes.io/serviceaccount" }],
                }],
                "volumes": [{ "secret": { "secretName": "calico-etcd-secrets" } }],
            },
            "status": {
                "phase": phase,
                "conditions": [{ "type": "Ready", "status": if ready { "True" } else { "False" } }],
                "containerStatuses": [{
                    "name": AGENT,
                    "ready": ready,
                    "restartCount": if self.ready.is_none() { restarts(now.saturating_sub(self.starts)) } else { 0 },
                    // A container that does not exist yet has no ID.
                    "containerID": if phase == "Pending" { String::new() } else { format!("docker://{}", self.container) },
                    "state": state,
                }],
            },
        });
        if self.ends.is_some() {
            value["metadata"]["deletionTimestamp"] = rfc3339(epoch_ms() / 1000).into();
        }
        value
    }

    pub fn log(&self, node: &str) -> String {
        match self.ready {
            Some(_) => format!("Felix is ready on {node}\n"),
            None => format!("Terminating\ncalico-node: the name in {NODENAME} is not that of node {node}\n"),
        }
    }

    pub fn is_ready(&self, now: Duration) -> bool {
        self.ends.is_none() && self.ready.is_some_and(|at| at <= now)
    }

    /// Removes its container. The pod is then not Ready.
    pub fn stop(&mut self) {
        self.ready = None;
        self.container = String::new();
    }
}

impl Store {
    /// Creates the agent of a node, under a pod name that is not in use.
    pub fn make_agent(&mut self, node: &str, host: &HostName, etcd: &str, created: i64, ready: Duration) -> &mut Agent {
        let (name, container) = loop {
            self.version += 1;
            let hash = sha256_hex(format!("{node} {created} {}", self.version).as_bytes());
            let name = format!("{AGENT}-{}", suffix(&hash));
            if self.agents.values().all(|a| a.name != name) {
                break (name, hash);
            }
        };
        let agent = Agent {
            name,
            uid: uid(&[node, &created.to_string(), &self.version.to_string()]),
            host: host.clone(),
            endpoints: etcd.to_owned(),
            env: self.agent_env(),
            is_outdated: false,
            created,
            started: created,
            version: self.version,
            container,
            starts: ready,
            ready: Some(ready),
            ends: None,
        };
        self.agents.entry(node.to_owned()).insert_entry(agent).into_mut()
    }

    fn agent_env(&self) -> BTreeMap<String, String> {
        let env = self.daemon_set().and_then(|set| set["spec"]["template"]["spec"]["containers"][0]["env"].as_array());
        let pair = |variable: &Value| Some((variable["name"].as_str()?.into(), variable["value"].as_str()?.into()));
        env.into_iter().flatten().filter_map(pair).collect()
    }

    /// Begins a rolling update.
    pub(super) fn outdate_agents(&mut self) {
        self.agents.values_mut().for_each(|agent| agent.is_outdated = true);
        self.due = Some(Duration::ZERO);
    }

    /// Deletes the next outdated agent, once the one before is Ready.
    fn roll(&mut self, now: Duration) {
        let Some(next) = self.agents.values().find(|agent| agent.is_outdated).map(|agent| agent.name.clone()) else {
            return;
        };
        self.due = Some(now + LOOKS_AGAIN);
        if self.agents.values().all(|agent| agent.is_outdated || agent.is_ready(now)) {
            self.end_agents(now, |agent| agent.name == next);
        }
    }

    /// Deletes agents. The DaemonSet creates new ones.
    pub fn end_agents(&mut self, now: Duration, which: impl Fn(&Agent) -> bool) {
        for agent in self.agents.values_mut().filter(|a| which(a)) {
            let at = *agent.ends.get_or_insert(now + AGENT_ENDS);
            self.due = Some(self.due.map_or(at, |due| due.min(at)));
        }
    }
}

/// Last part of a pod name: five of the characters that Kubernetes uses.
fn suffix(hash: &str) -> String {
    const LETTERS: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";
    let pairs = hash.as_bytes()[..10].chunks(2);
    pairs.map(|pair| char::from(LETTERS[(usize::from(pair[0]) * 7 + usize::from(pair[1])) % LETTERS.len()])).collect()
}

/// Whether the Calico agent accepts the name in the file of its host. A newline at the end counts as part of the name.
fn takes_name(host: Option<&Host>, node: &str) -> bool {
    host.and_then(|h| h.files.text(NODENAME)).is_none_or(|n| n == node)
}

/// Starts the stopped agents of a host, after its kubelet has started.
pub fn start_agents(world: &mut World, name: &HostName) {
    let ready = world.clock.now() + AGENT_STARTS;
    let host = world.hosts.get(name);
    for (node, agent) in world.kube.stores.values_mut().flat_map(|s| &mut s.agents) {
        if &agent.host == name && agent.container.is_empty() {
            agent.container = sha256_hex(format!("{} again", agent.uid).as_bytes());
            agent.started = host.map_or(agent.started, |host| host.epoch_ms() / 1000);
            agent.ready = takes_name(host, node).then_some(ready);
        }
    }
}

/// Number of restarts of a container that always fails: the first at once, then after 10 s, 20 s, 40 s, up to 5 min.
fn restarts(since: Duration) -> u32 {
    let mut count = 0;
    let mut at = 1;
    let mut wait = 10;
    while at <= since.as_secs() {
        count += 1;
        at += wait;
        wait = (wait * 2).min(300);
    }
    count
}

/// Simulates the DaemonSet controller, and removes deleted pods.
pub(super) fn settle(world: &mut World) {
    let now = world.clock.now();
    let World { hosts, kube, .. } = world;
    let is_controller = |p: &Process| p.program() == "kube-controller-manager" && p.serves(now);
    for store in kube.stores.values_mut().filter(|s| s.due.is_some_and(|at| at <= now)) {
        store.agents.retain(|_, a| a.ends.is_none_or(|at| at > now));
        let missing = store.nodes.values().filter(|n| !store.agents.contains_key(&n.name));
        let missing: Vec<_> = missing.map(|n| (n.name.clone(), n.host.clone())).collect();
        store.due = store.agents.values().filter_map(|a| a.ends).min();
        if !store.has_agents() || !kube.processes.iter().any(is_controller) {
            if !missing.is_empty() || store.agents.values().any(|agent| agent.is_outdated) {
                store.due = Some(now + LOOKS_AGAIN);
            }
            continue;
        }
        let endpoints = store.endpoints().unwrap_or_default();
        // The leading controller-manager creates pods through the apiserver of its own master.
        let master = kube.processes.iter().find(|p| is_controller(p)).and_then(|leader| hosts.get(&leader.host));
        let created = master.map_or_else(epoch_ms, Host::epoch_ms) / 1000;
        for (node, host) in missing {
            let agent = store.make_agent(&node, &host, &endpoints, created, now + AGENT_STARTS);
            if !takes_name(hosts.get(&host), &node) {
                agent.ready = None;
            }
            let host = hosts.get_mut(&host).filter(|host| host.power == Power::Up);
            if let Some((host, text)) = host.zip(store.calico_setting("cni_network_config")) {
                let entry =
                    Entry { kind: Kind::File(text.into()), mode: 0o644, owner: Owner::root(), mtime: host.files.now };
                host.files.lay(NETWORK.as_ref(), entry);
            }
        }
        store.roll(now);
    }
}

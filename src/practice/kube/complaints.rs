//! Error messages that repeat while a fault lasts, in kubelet's journal and in the logs of the apiservers.

use std::time::Duration;

use super::{
    apiserver::Apiserver,
    calico::{AGENT, Agent, NAMESPACE, NODENAME},
    docker,
    process::{klog, log},
};
use crate::{cluster::HostName, practice::world::World};

/// Time between two messages, in simulated time. It grows with the speed of the clock, to limit their number.
const EVERY: Duration = Duration::from_secs(10);
const FAST: u32 = 50;

/// Writes the messages that are due.
pub fn settle(world: &mut World) {
    let now = world.clock.now();
    if world.kube.complains > now {
        return;
    }
    world.kube.complains = now + EVERY * (world.clock.speed() / FAST).max(1);
    for (name, words) in agents(world).into_iter().chain(cut_off(world)) {
        if let (Some(host), Some(kubelet)) = (world.hosts.get_mut(&name), world.kube.kubelets.get(&name)) {
            let line = klog(host, 'E', &words);
            host.log(&kubelet.unit, line);
        }
    }
    for (name, letter, words) in apiservers(world) {
        if let Some(host) = world.hosts.get_mut(&name) {
            log(host, "kube-apiserver", letter, &words);
        }
    }
}

/// Messages of kubelets about Calico agents that keep failing.
fn agents(world: &World) -> Vec<(HostName, String)> {
    let failing = world.kube.stores.values().flat_map(|s| &s.agents).filter(|(_, a)| a.ready.is_none());
    let message = |(node, agent): (&String, &Agent)| {
        let uid = &agent.uid;
        let pod = format!("{}_{NAMESPACE}({uid})", agent.name);
        let text = world.hosts.get(&agent.host).and_then(|h| h.files.text(NODENAME));
        // The agent prints the name that it read, with escapes. If the name is right, the cause is another one.
        let why = text.filter(|t| t != node).map(|t| format!("; its last line: {t:?} is not the name of a node"));
        let why = why.unwrap_or_default();
        let words = format!(
            "pod_workers.go:191] Error syncing pod {uid} (\"{pod}\"), skipping: failed to \"StartContainer\" for \"{AGENT}\" with CrashLoopBackOff: \"back-off 5m0s restarting failed container={AGENT} pod={pod}\"{why}"
        );
        (agent.host.clone(), words)
    };
    failing.map(message).collect()
}

/// Messages of kubelets whose proxy reaches no master.
fn cut_off(world: &World) -> Vec<(HostName, String)> {
    let message = |node: &str| {
        format!(
            "kubelet_node_status.go:447] Error updating node status, will retry: error getting node {node:?}: Get \"https://127.0.0.1:6443/api/v1/nodes/{node}?timeout=10s\": EOF"
        )
    };
    let kubelets = world.kube.kubelets.iter().filter(|(host, _)| docker::cut_off(world, host));
    kubelets.map(|(host, kubelet)| (host.clone(), message(&kubelet.node))).collect()
}

/// Messages of apiservers about unreachable etcd members, and about credentials that most other apiservers accept.
/// Each has the letter of its severity in klog.
fn apiservers(world: &World) -> Vec<(HostName, char, String)> {
    let up = world.kube.processes.iter().filter_map(|p| Some((&p.host, p.api.as_ref().filter(|a| a.up)?)));
    let up: Vec<(&HostName, &Apiserver)> = up.collect();
    let mut lines = Vec::new();
    for (host, api) in &up {
        let mut add = |letter, words: String| lines.push(((*host).clone(), letter, words));
        for at in &api.etcd {
            let there = world.hosts.values().find(|h| h.address == at.ip()).map(|h| &h.name);
            let there = if at.ip().is_loopback() { Some(*host) } else { there };
            if there.is_none_or(|h| world.etcd.listener(h, at.port()).is_none()) {
                let words = format!(
                    "clientconn.go:1223] grpc: addrConn.createTransport failed to connect to {{https://{at}  <nil> 0 <nil>}}. Err :connection error: desc = \"transport: Error while dialing dial tcp {at}: connect: connection refused\". Reconnecting..."
                );
                add('W', words);
            }
        }
        let few = |same: &dyn Fn(&Apiserver) -> bool| up.iter().filter(|(_, other)| same(other)).count() * 2 < up.len();
        let refused = "authentication.go:53] Unable to authenticate the request due to an error:";
        if few(&|other| other.sa_key == api.sa_key) {
            let why = "[invalid bearer token, square/go-jose: error in cryptographic primitive]";
            add('E', format!("{refused} {why}"));
        }
        if few(&|other| other.ca == api.ca) {
            add('E', format!("{refused} x509: certificate signed by unknown authority"));
        }
    }
    lines
}

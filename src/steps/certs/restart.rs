//! Restarts the components that still use old certificates: first those that the API and the nodes need, then the others.
//! Without Ready nodes, a controller-manager would evict pods.

use futures::future::try_join_all;

use super::{
    hosts::{has_due, is_outage, now, read_hosts},
    readers::{is_older, is_stale},
    self_signed::{self, DuePair, is_made_by_kubelet, kubelet_of},
};
use crate::{
    actions::{
        conditions::{CertsServed, LeasesRenewed, NodesReady, SETTLES, ServedFrom},
        restart::{Daemon, RestartIdleKubelet},
        wait::Condition,
    },
    cluster::{Ports, Role},
    inspect::{Component, HostSeen, Ready, SOON_DAYS},
    remote::{Reader, Target, script::processes::Program},
    steps::prelude::*,
};

pub const NODES: About = About::new("certs.nodes", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const REST: About = About::new("certs.restart", Risk::Disruptive, EtcdNeed::NotNeeded);

/// Restarts kubelets, and apiservers that cannot continue.
pub struct RestartNodes;

/// Restarts all other components, and checks the certificate of each port.
pub struct RestartRest;

/// A component that must restart.
struct Stale {
    daemon: Daemon,
    /// Self-signed certificate that a kubelet makes again at this restart.
    pair: Option<DuePair>,
}

/// The components that must restart, and the state that the cluster must have afterwards.
pub struct Pending<C> {
    restarts: Vec<Stale>,
    goal: C,
    missing: Vec<String>,
}

impl<C: Condition> Pending<C> {
    async fn new(cx: &Ctx, restarts: Vec<Stale>, goal: C) -> Result<Self> {
        let missing = if restarts.is_empty() { cx.missing(&goal).await? } else { Vec::new() };
        Ok(Self { restarts, goal, missing })
    }

    fn probe(&self, done: &str) -> Probe {
        let old = join(
            self.restarts.iter().map(|Stale { daemon, .. }| format!("{} ({})", daemon.program.name(), daemon.host)),
        );
        if !old.is_empty() {
            Probe::Todo(tr!("these run with old certificates: {old}", old))
        } else if self.missing.is_empty() {
            Probe::Done(done.into())
        } else {
            Probe::Todo(self.missing.join("; "))
        }
    }

    fn unavailable(&self, cx: &Ctx) -> Option<String> {
        let has = |program| self.restarts.iter().any(|stale| stale.daemon.program == program);
        let api = match cx.answering().count() {
            1 => trs!("the whole API, for about 30 s"),
            _ => trs!("one apiserver at a time, for about 30 s"),
        };
        let has_controllers = has(Program::ControllerManager) || has(Program::Scheduler);
        let parts = [
            has(Program::Apiserver).then_some(api),
            has(Program::Kubelet).then_some(trs!("`kubectl logs` and `exec` on each node, for some seconds")),
            has_controllers.then_some(trs!("the scheduler and the controllers, for about 20 s")),
        ];
        let parts = parts.into_iter().flatten().collect::<Vec<_>>().join("; ");
        (!parts.is_empty()).then(|| tr!("{parts}. Pods keep running", parts))
    }
}

async fn kubelet_restart(cx: &Ctx, remote: &Reader, node: &Node, seen: &HostSeen) -> Result<Option<Stale>> {
    let backup = self_signed::backup(cx, node).await?;
    let pair = DuePair::find(cx, remote, node, seen, &backup).await?;
    if let Some(kubelet) = kubelet_of(seen) {
        let is_old =
            pair.is_some() || is_older(seen, kubelet, &backup) || is_stale(cx, remote, node, seen, kubelet).await?;
        let daemon = if is_old { cx.daemon(node, kubelet) } else { None };
        return Ok(daemon.map(|daemon| Stale { daemon, pair }));
    }
    // Its package can be installed there, but it has never been set up.
    if node.role == Role::Etcd {
        return Ok(None);
    }
    // A kubelet whose certificate has expired ends at its start. In a cluster that works, a stopped one stays stopped.
    let state = cx.on(&node.name).unit(&cx.layout(node).kube.kubelet_unit()).await?;
    let must_run = state.boots() && (is_outage(cx) || state.active != "inactive");
    Ok(must_run.then(|| Stale { daemon: cx.kubelet(&node.name), pair }))
}

/// Restarts of these programs. An apiserver is included if its loopback certificate has fewer `days` left.
async fn find_stale(
    cx: &Ctx,
    remote: &Reader,
    hosts: &[(&Node, HostSeen)],
    programs: &[Program],
    days: i64,
) -> Result<Vec<Stale>> {
    let mut checks = Vec::new();
    for program in programs {
        for (node, seen) in hosts {
            for component in seen.components.running().filter(|c| c.program == *program) {
                checks.push(async move {
                    let is_old = component.loopback_days(&seen.facts, now()).is_some_and(|left| left < days)
                        || is_stale(cx, remote, node, seen, component).await?;
                    Result::<_>::Ok(if is_old { cx.daemon(node, component) } else { None })
                });
            }
        }
    }
    Ok(try_join_all(checks).await?.into_iter().flatten().map(|daemon| Stale { daemon, pair: None }).collect())
}

/// Whether a node must be Ready afterwards. It may have had another problem before. A host for etcd alone is not a node.
fn must_be_ready(cx: &Ctx, node: &Node) -> bool {
    let mut before = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
    node.role != Role::Etcd && !before.any(|n| n.address == Some(node.address) && matches!(n.ready, Ready::No(_)))
}

impl StepOn<Cluster> for RestartNodes {
    const ABOUT: &'static About = &NODES;
    type State = Pending<NodesReady>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let remote = &cx.remote.cached();
        let hosts = read_hosts(cx, remote).await?;
        let kubelets = try_join_all(hosts.iter().map(|(node, seen)| kubelet_restart(cx, remote, node, seen)));
        let apiservers = find_stale(cx, remote, &hosts, &[Program::Apiserver], 0);
        let (kubelets, apiservers) = tokio::try_join!(kubelets, apiservers)?;
        let mut nodes = Vec::new();
        for ((node, seen), restart) in hosts.iter().zip(&kubelets) {
            let runs = seen.components.running().any(|c| c.program == Program::Kubelet);
            if (runs || restart.is_some()) && must_be_ready(cx, node) {
                nodes.push(node.address);
            }
        }
        let goal = NodesReady { apiservers: cx.answering().map(|master| cx.api_at(master)).collect(), nodes };
        let restarts = kubelets.into_iter().flatten().chain(apiservers).collect();
        Pending::new(cx, restarts, goal).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Self::State) -> Probe {
        seen.probe(trs!("the API answers, and the nodes are Ready"))
    }

    fn follows(&self, cx: &Ctx, _: &Self::State) -> bool {
        has_due(cx)
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        plan.view.unavailable = if is_outage(cx) { None } else { seen.unavailable(cx) };
        if seen.restarts.iter().any(|stale| stale.pair.is_some()) {
            plan.note(trs!("a kubelet with a self-signed serving certificate makes a new one, with a new key"));
        }
        let is_kubelet = |stale: &&Stale| stale.daemon.program == Program::Kubelet;
        let kubelets: Vec<_> = seen.restarts.iter().filter(is_kubelet).map(|stale| stale.daemon.clone()).collect();
        let nodes = kubelets.iter().filter_map(|kubelet| cx.cluster.node(&kubelet.host));
        let names: Vec<_> =
            nodes.filter(|node| node.role != Role::Etcd).map(|node| cx.cluster.node_name(node)).collect();
        let mut in_turn = seen.restarts;
        if is_outage(cx) {
            // The API comes first. It needs no self-signed certificate, so these follow host by host.
            plan.in_parallel(kubelets.iter().map(|kubelet| RestartIdleKubelet(kubelet.restart())).collect());
            in_turn.retain(|stale| stale.pair.is_some() || !is_kubelet(&stale));
            in_turn.sort_by_key(|stale| stale.pair.is_some());
        }
        for Stale { daemon, pair } in in_turn {
            match pair {
                Some(pair) => pair.replace(cx, &daemon, plan),
                None => plan.restart(&daemon),
            }
        }
        plan.wait(seen.goal, SETTLES);
        // Without a controller-manager, a silent node stays Ready.
        if !names.is_empty() {
            plan.wait(LeasesRenewed { api: cx.api_at(cx.source()), namespace: "kube-node-lease", names }, SETTLES);
        }
        Ok(())
    }
}

/// Ports of a component, each with the file of its certificate.
fn served(cx: &Ctx, node: &Node, component: &Component) -> Vec<ServedFrom> {
    let Ports { etcd_client, etcd_peer, api } = cx.cluster.ports;
    let ports: &[(u16, &str)] = match component.program {
        Program::Apiserver => &[(api, "tls-cert-file")],
        Program::Etcd => &[(etcd_client, "cert-file"), (etcd_peer, "peer-cert-file")],
        _ => &[],
    };
    let with_file = |(port, flag): &(u16, &str)| {
        let port = Target { address: node.address, port: *port };
        Some(ServedFrom { host: node.name.clone(), port, file: component.file(flag)? })
    };
    // A second etcd, for events, has other ports.
    ports.iter().filter(|(port, _)| component.listens_on(*port)).filter_map(with_file).collect()
}

/// kubelet's port, if its process has made the certificate. An older file can be a leftover.
fn served_by_kubelet(node: &Node, seen: &HostSeen) -> Option<ServedFrom> {
    let port = Target { address: node.address, port: 10250 };
    let kubelet = kubelet_of(seen).filter(|kubelet| kubelet.listens_on(port.port))?;
    let (file, cert) = seen.readable_certificates().find(|(path, cert)| is_made_by_kubelet(path, cert))?;
    // It is valid from an hour before it was made.
    let is_current = cert.not_before + 3600 >= kubelet.started(&seen.facts)?;
    is_current.then(|| ServedFrom { host: node.name.clone(), port, file: file.clone() })
}

impl StepOn<Cluster> for RestartRest {
    const ABOUT: &'static About = &REST;
    type State = Pending<CertsServed>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let remote = &cx.remote.cached();
        let hosts = read_hosts(cx, remote).await?;
        let programs = [Program::ControllerManager, Program::Scheduler, Program::Proxy, Program::Apiserver];
        let restarts = find_stale(cx, remote, &hosts, &programs, SOON_DAYS).await?;
        let mut ports = Vec::new();
        for (node, seen) in &hosts {
            ports.extend(seen.components.running().flat_map(|component| served(cx, node, component)));
            ports.extend(served_by_kubelet(node, seen));
        }
        Pending::new(cx, restarts, CertsServed(ports)).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Self::State) -> Probe {
        seen.probe(trs!("no restart is left to do, and each port of etcd and the API serves its current certificate"))
    }

    fn follows(&self, cx: &Ctx, _: &Self::State) -> bool {
        has_due(cx)
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        plan.view.unavailable = seen.unavailable(cx);
        let mut names = Vec::new();
        for Stale { daemon, .. } in seen.restarts {
            if matches!(daemon.program, Program::ControllerManager | Program::Scheduler) {
                names.push(daemon.program.name().to_owned());
            }
            plan.restart(&daemon);
        }
        names.dedup();
        if !names.is_empty() {
            plan.wait(LeasesRenewed { api: cx.api_at(cx.source()), namespace: "kube-system", names }, SETTLES);
        }
        plan.wait(seen.goal, SETTLES);
        Ok(())
    }
}

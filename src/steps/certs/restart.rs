//! Restarts the components that still use old certificates: first those that the API and the nodes need, then the others.
//! Without Ready nodes, a controller-manager would evict pods.

use futures::future::try_join_all;

use super::{
    batches::restart_in_batches,
    controllers, faults,
    holders::{self, Holding},
    hosts::{DueWithin, is_outage, read_hosts},
    outdated::Outdated,
    reach::Before,
    readers::{is_stale, keeps_expired_connections},
    self_signed::{self, DuePair, is_made_by_kubelet, kubelet_of},
};
use crate::{
    actions::{
        conditions::{CertsServed, LeasesRenewed, NodesReady, SETTLES, ServedFrom, not_renewed},
        restart::{Daemon, RestartIdle},
        wait::Condition,
    },
    cluster::{Ports, Role},
    inspect::{
        Component, HostSeen, Ready, SOON_DAYS, api_in,
        kubelet::bound_address,
        leases::{Leaders, OF_LEADERS, OF_NODES},
        transition::ProcessId,
    },
    remote::{Reader, Target, kube::KubeLook, script::processes::Program},
    steps::prelude::*,
};

pub const NODES: About = About::new("certs.nodes", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const REST: About = About::new("certs.restart", Risk::Disruptive, EtcdNeed::NotNeeded);

/// Restarts kubelets, apiservers that cannot continue, and other static pods: one of them can hold the address of the API.
pub struct RestartNodes {
    pub due: DueWithin,
    pub outdated: Outdated,
}

/// Restarts all other components, and checks the certificate of each port, the Leases and the connections to the kubelets.
pub struct RestartRest {
    pub due: DueWithin,
    pub before: Before,
    pub outdated: Outdated,
}

/// A component that must restart.
struct Stale {
    daemon: Daemon,
    /// Self-signed certificate that a kubelet makes again at this restart.
    pair: Option<DuePair>,
}

/// The components that must restart, and the state that the cluster must have afterwards.
pub struct Pending<C> {
    restarts: Vec<Stale>,
    /// Other static pods, each with its restart.
    pods: Vec<Holding>,
    goal: C,
    missing: Vec<String>,
    /// Problems that the step does not fix.
    remarks: Vec<String>,
}

impl<C: Condition> Pending<C> {
    async fn new(cx: &Ctx, restarts: Vec<Stale>, pods: Vec<Holding>, goal: C) -> Result<Self> {
        let missing = if restarts.is_empty() && pods.is_empty() { cx.missing(&goal).await? } else { Vec::new() };
        Ok(Self { restarts, pods, goal, missing, remarks: Vec::new() })
    }

    fn probe(&self, cx: &Ctx, done: &str) -> Probe {
        let done =
            if faults::remaining(cx).is_empty() { done } else { trs!("done as far as the remaining faults allow") };
        let components =
            self.restarts.iter().map(|Stale { daemon, .. }| (daemon.program.name().to_owned(), &daemon.host));
        let pods = self.pods.iter().map(|pod| (pod.name(), &pod.host));
        let old = join(components.chain(pods).map(|(name, host)| format!("{name} ({host})")));
        if !old.is_empty() {
            Probe::Todo(tr!("still running with old certificates: {old}", old))
        } else if self.missing.is_empty() {
            Probe::Done([&[done.to_owned()], &self.remarks[..]].concat().join("; "))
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
            has(Program::Kubelet).then_some(trs!("`kubectl logs` and `exec` on each node, for a few seconds")),
            (!self.pods.is_empty()).then_some(trs!(
                "one of the listed static pods at a time, and any virtual IP that it holds, for a few seconds"
            )),
            has_controllers.then_some(trs!("the scheduler and the controllers, for about 20 s")),
        ];
        let parts = parts.into_iter().flatten().collect::<Vec<_>>().join("; ");
        (!parts.is_empty()).then(|| tr!("{parts}. Pods keep running", parts))
    }
}

async fn kubelet_restart(
    cx: &Ctx,
    remote: &Reader,
    node: &Node,
    seen: &HostSeen,
    RestartNodes { due, outdated }: &RestartNodes,
) -> Result<Option<Stale>> {
    // This also remembers the other components of the host, before the first of them restarts.
    let earlier = outdated.components(node, seen);
    if faults::stays_down(cx, node, Program::Kubelet) {
        return Ok(None);
    }
    let backup = self_signed::backup(cx, node).await?;
    let pair = DuePair::find(cx, remote, node, seen, &backup, *due).await?;
    if let Some(kubelet) = kubelet_of(seen) {
        let has_lost_pair = ProcessId::of(kubelet).is_some_and(|process| earlier.predates(process, &backup, false));
        let is_old = pair.is_some() || has_lost_pair || is_stale(cx, remote, node, seen, kubelet, outdated).await?;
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
    outdated: &Outdated,
) -> Result<Vec<Stale>> {
    let mut checks = Vec::new();
    for program in programs {
        for (node, seen) in hosts {
            for component in seen.components.running().filter(|c| c.program == *program) {
                checks.push(async move {
                    let is_old = component.loopback_days(&seen.facts, seen.now()).is_some_and(|left| left < days)
                        || keeps_expired_connections(cx, node, component)
                        || is_stale(cx, remote, node, seen, component, outdated).await?;
                    Result::<_>::Ok(if is_old { faults::restartable(cx, node, component) } else { None })
                });
            }
        }
    }
    Ok(try_join_all(checks).await?.into_iter().flatten().map(|daemon| Stale { daemon, pair: None }).collect())
}

/// Whether a node must be Ready afterwards. It may have had another problem before. A host for etcd alone is not a node.
fn must_be_ready(cx: &Ctx, node: &Node) -> bool {
    let mut before = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
    node.role != Role::Etcd
        && faults::can_report(cx, node)
        && !before.any(|n| n.address == Some(node.address) && matches!(n.ready, Ready::No(_)))
}

/// Whether a kubelet knows the API only at the address of a master that does not answer. No certificate helps it.
async fn is_cut_off(cx: &Ctx, remote: &Reader, node: &Node, seen: &HostSeen) -> Result<bool> {
    let silent: Vec<_> =
        cx.cluster.masters.keep.iter().filter(|master| cx.observed.host(&master.name).is_none()).collect();
    if silent.is_empty() {
        return Ok(false);
    }
    let api = match &seen.api {
        Some(api) => Some(api.clone()),
        None => api_in(remote, &node.name, &cx.layout(node).kube.dir.join("kubelet.conf")).await?,
    };
    let is_silent = |address| silent.iter().any(|master| master.address == address);
    Ok(api.is_some_and(|api| !api.addresses.is_empty() && api.addresses.into_iter().all(is_silent)))
}

impl StepOn<Cluster> for RestartNodes {
    const ABOUT: &'static About = &NODES;
    type State = Pending<NodesReady>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let remote = &cx.remote.cached();
        let hosts = read_hosts(cx, remote).await?;
        let kubelets = try_join_all(hosts.iter().map(|(node, seen)| kubelet_restart(cx, remote, node, seen, self)));
        let apiservers = find_stale(cx, remote, &hosts, &[Program::Apiserver], 0, &self.outdated);
        let (kubelets, apiservers, mut pods) =
            tokio::try_join!(kubelets, apiservers, holders::find_stale(cx, remote, &hosts, &self.outdated))?;
        self.outdated.let_files_age().await;
        let mut nodes = Vec::new();
        let mut cut_off = Vec::new();
        for ((node, seen), restart) in hosts.iter().zip(&kubelets) {
            let runs = seen.components.running().any(|c| c.program == Program::Kubelet);
            if !runs && restart.is_none() {
                // Nothing would start their containers again.
                pods.iter_mut().filter(|pod| pod.host == node.name).for_each(|pod| pod.restart = None);
            } else if is_cut_off(cx, remote, node, seen).await? {
                cut_off.push(&node.name);
            } else if must_be_ready(cx, node) {
                nodes.push(node.address);
            }
        }
        let goal =
            NodesReady { apiservers: cx.answering().filter_map(|master| faults::api_of(cx, master)).collect(), nodes };
        let restarts = kubelets.into_iter().flatten().chain(apiservers).collect();
        let (pods, others): (Vec<_>, Vec<_>) = pods.into_iter().partition(|pod| pod.restart.is_some());
        let cut_off = (!cut_off.is_empty()).then(|| {
            tr!(
                "these nodes connect to the API only through an unreachable master, and their pods may be \
                 evicted until you start or replace it: {hosts}",
                hosts = join(cut_off)
            )
        });
        let remarks = cut_off.into_iter().chain(holders::remark(&others)).collect();
        Ok(Pending { remarks, ..Pending::new(cx, restarts, pods, goal).await? })
    }

    /// A kubelet that works again starts pods, and the later steps need the API.
    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, seen: &Self::State) -> Probe {
        seen.probe(cx, trs!("the API responds, and the nodes are Ready"))
    }

    fn follows(&self, cx: &Ctx, _: &Self::State) -> bool {
        self.due.has_any(cx)
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        plan.view.unavailable = seen.unavailable(cx);
        for remark in seen.remarks {
            plan.warn(remark);
        }
        if seen.restarts.iter().any(|stale| stale.pair.is_some()) {
            plan.note(trs!("a kubelet with a self-signed serving certificate generates a new certificate and key"));
        } else {
            plan.show_no_undo(trs!("not needed: it only restarts components"));
        }
        let is_kubelet = |stale: &&Stale| stale.daemon.program == Program::Kubelet;
        let kubelets: Vec<_> = seen.restarts.iter().filter(is_kubelet).map(|stale| stale.daemon.clone()).collect();
        let nodes = kubelets.iter().filter_map(|kubelet| cx.cluster.node(&kubelet.host));
        let reporting = nodes.filter(|node| seen.goal.nodes.contains(&node.address));
        let names: Vec<_> = reporting.map(|node| node_name(cx, node)).collect();
        let mut in_turn = seen.restarts;
        if is_outage(cx) {
            // The API comes first. It needs no self-signed certificate, so these follow host by host.
            plan.in_batches(
                cx.cluster.batches_in_outage(),
                kubelets.iter().map(|kubelet| RestartIdle(kubelet.restart())),
            );
            in_turn.retain(|stale| stale.pair.is_some() || !is_kubelet(&stale));
        }
        let (apiservers, kubelets): (Vec<_>, Vec<_>) = in_turn.into_iter().partition(|stale| !is_kubelet(&stale));
        // The kubelets may need a pod's virtual IP, but the pod needs a kubelet that runs.
        let has_kubelet = |pod: &Holding| is_outage(cx) || cx.observed.host(&pod.host).and_then(kubelet_of).is_some();
        let (early, late): (Vec<_>, Vec<_>) = seen.pods.into_iter().partition(has_kubelet);
        restart_pods(early, plan);
        if is_outage(cx) {
            restart_in_turn(cx, apiservers.into_iter().chain(kubelets), plan);
        } else {
            restart_in_turn(cx, kubelets.into_iter().chain(apiservers), plan);
        }
        restart_pods(late, plan);
        let Some(api) = faults::any_api(cx) else { return Ok(()) };
        plan.wait(seen.goal, SETTLES);
        // Without a controller-manager, a silent node stays Ready.
        if !names.is_empty() {
            plan.wait(LeasesRenewed::new(api, OF_NODES, names), SETTLES);
        }
        Ok(())
    }
}

/// The name that the API has for a host, which can differ from that in the cluster file.
fn node_name(cx: &Ctx, node: &Node) -> String {
    let mut registered = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
    registered
        .find(|known| known.has_address(node.address))
        .map_or_else(|| cx.cluster.node_name(node), |n| n.name.clone())
}

fn restart_in_turn(cx: &Ctx, all: impl Iterator<Item = Stale>, plan: &mut Plan) {
    restart_in_batches(
        cx,
        all,
        |stale| &stale.daemon,
        plan,
        |plan, Stale { daemon, pair }| match pair {
            Some(pair) => pair.replace(cx, &daemon, plan),
            None => plan.restart(&daemon),
        },
    );
}

fn restart_pods(pods: Vec<Holding>, plan: &mut Plan) {
    for restart in pods.into_iter().filter_map(|pod| pod.restart) {
        plan.add(restart);
    }
}

/// The Leases of the controller-manager and the scheduler, if these ran before, or only the outage has stopped them.
pub(in crate::steps) fn leaders(cx: &Ctx) -> Option<LeasesRenewed> {
    let elects = |c: &Component| c.flag("leader-elect") != Some("false") && (c.is_running() || is_outage(cx));
    let must_lead = |program: &Program| {
        let able =
            cx.answering().filter(|master| faults::can_report(cx, master) && !faults::stays_down(cx, master, *program));
        able.filter_map(|master| cx.observed.host(&master.name)).any(|seen| seen.components.of(*program).any(elects))
    };
    let programs = [Program::ControllerManager, Program::Scheduler].into_iter().filter(must_lead);
    let names = programs.map(|program| program.name().to_owned()).collect();
    Some(LeasesRenewed::new(faults::any_api(cx)?, OF_LEADERS, names))
}

/// Describes those of the `wanted` programs that have no leader now.
async fn leaderless(cx: &Ctx, wanted: &LeasesRenewed) -> Vec<String> {
    let api = match KubeLook::open(&cx.remote, &wanted.api).await {
        Ok(api) => api,
        Err(why) => return vec![why.to_string()],
    };
    let is_led = Leaders::read(&api).await.judge(&api, &cx.cluster, &cx.observed).await;
    let lacks_leader = |name: &&String| is_led.iter().any(|(program, is_led)| program.name() == *name && !is_led);
    wanted.names.iter().filter(lacks_leader).map(|name| not_renewed(name)).collect()
}

/// Ports of a component, each with the file of its certificate.
fn served(cx: &Ctx, node: &Node, component: &Component) -> Vec<ServedFrom> {
    let Ports { etcd_client, etcd_peer, .. } = cx.cluster.ports;
    let api = cx.cluster.api_port(node);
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

/// kubelet's port, if this procedure has replaced its self-signed certificate. Any other such file can be a leftover.
async fn served_by_kubelet(cx: &Ctx, node: &Node, seen: &HostSeen) -> Result<Option<ServedFrom>> {
    let port = Target { address: node.address, port: 10250 };
    let listens = kubelet_of(seen).is_some_and(|kubelet| kubelet.listens_on(port.port));
    let made = seen.readable_certificates().find(|(path, cert)| is_made_by_kubelet(path, cert));
    let Some((file, _)) = made.filter(|_| listens) else { return Ok(None) };
    let is_replaced = self_signed::backup(cx, node).await?.kind == FileKind::File;
    Ok(is_replaced.then(|| ServedFrom { host: node.name.clone(), port, file: file.clone() }))
}

impl StepOn<Cluster> for RestartRest {
    const ABOUT: &'static About = &REST;
    type State = Pending<CertsServed>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let remote = &cx.remote.cached();
        let hosts = read_hosts(cx, remote).await?;
        let programs = [Program::ControllerManager, Program::Scheduler, Program::Proxy, Program::Apiserver];
        let restarts = find_stale(cx, remote, &hosts, &programs, SOON_DAYS, &self.outdated).await?;
        let mut ports = Vec::new();
        for (node, seen) in hosts.iter().filter(|(node, _)| !faults::is_api_broken(cx, node)) {
            ports.extend(seen.components.running().flat_map(|component| served(cx, node, component)));
            if let Some((mut served, kubelet)) = served_by_kubelet(cx, node, seen).await?.zip(kubelet_of(seen)) {
                // On a host of etcd alone, it listens only on loopback.
                served.port.address = bound_address(remote, &node.name, kubelet).await?.unwrap_or(node.address);
                ports.push(served);
            }
        }
        let mut pending = Pending::new(cx, restarts, Vec::new(), CertsServed(ports)).await?;
        if pending.restarts.is_empty() && pending.missing.is_empty() {
            if let Some(leaders) = leaders(cx) {
                pending.missing = leaderless(cx, &leaders).await;
            }
            let reached = self.before.compare(cx).await;
            pending.missing.extend(reached.missing);
            let all_reached = faults::remaining(cx).is_empty().then(|| tr!("each apiserver reaches the kubelets"));
            pending.remarks.extend(reached.warning.or(all_reached));
        }
        Ok(pending)
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, seen: &Self::State) -> Probe {
        seen.probe(cx, trs!("no restarts are pending, and every etcd and API port serves its current certificate"))
    }

    fn follows(&self, cx: &Ctx, _: &Self::State) -> bool {
        self.due.has_any(cx)
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        plan.view.unavailable = seen.unavailable(cx);
        let is_idle = |stale: &Stale| is_outage(cx) && controllers::PROGRAMS.contains(&stale.daemon.program);
        let (idle, working): (Vec<_>, Vec<_>) = seen.restarts.into_iter().partition(is_idle);
        let idle: Vec<_> = idle.into_iter().map(|stale| stale.daemon).collect();
        controllers::restart_together(cx, &idle, plan).await;
        restart_in_turn(cx, working.into_iter(), plan);
        if let Some(leaders) = leaders(cx).filter(|leaders| !leaders.names.is_empty()) {
            plan.wait(leaders, SETTLES);
        }
        plan.wait(seen.goal, SETTLES);
        let reached = self.before.goal(cx);
        if !reached.apiservers.is_empty() {
            plan.wait(reached, SETTLES);
        }
        Ok(())
    }
}

//! Compares what each host should run with its processes.

use std::collections::BTreeMap;

use futures::StreamExt as _;
use tokio::sync::OnceCell;

use super::{ApiState, Cause, LogLine, Outage, State};
use crate::cluster::Installed;
use crate::{
    cluster::{Cluster, Node, Role},
    inspect::{Component, HostSeen, Observed, Ready, Runs, leases::LEADS_FOR, side_by_side},
    remote::{HostReader, Reader, script::processes::Program},
};

/// Adds the outages and the complaints to each host that could be read. `now` is the operator's clock, in seconds.
pub(in crate::inspect) async fn add_to(
    observed: &mut Observed,
    cluster: &Cluster,
    remote: &Reader,
    api: &ApiState,
    now: i64,
) {
    let mut searches = Vec::new();
    for (index, (node, host)) in cluster.hosts().zip(&observed.hosts).enumerate() {
        let is_readable = |seen: &&HostSeen| seen.unread.is_none() && seen.facts.uid == 0;
        let Some(seen) = host.seen.as_ref().ok().filter(is_readable) else { continue };
        if !matches!(node.role, Role::New | Role::Removed) {
            let now = now.saturating_add(seen.clock_offset());
            let search = Search { cluster, observed, remote, api, node, seen, now, kubelet_journal: OnceCell::new() };
            searches.push(Box::pin(async move { (index, search.run().await) }));
        }
    }
    let all: Vec<_> = side_by_side(searches).collect().await;
    for (index, found) in all {
        if let Ok(seen) = &mut observed.hosts[index].seen {
            seen.outages = found.outages;
            seen.complaints = found.complaints;
        }
    }
}

struct Found {
    outages: Vec<Outage>,
    complaints: BTreeMap<Program, LogLine>,
}

/// The search on one host. A log that cannot be read leaves an outage without its line.
pub(super) struct Search<'a> {
    pub cluster: &'a Cluster,
    pub observed: &'a Observed,
    pub remote: &'a Reader,
    pub api: &'a ApiState,
    pub node: &'a Node,
    pub seen: &'a HostSeen,
    /// By the clock of this host.
    pub now: i64,
    pub kubelet_journal: OnceCell<String>,
}

impl Search<'_> {
    pub fn host(&self) -> HostReader<'_> {
        self.remote.on(&self.node.name)
    }

    async fn run(&self) -> Found {
        let mut outages = Vec::from_iter(self.kubelet().await);
        let (etcd, apiserver, manager, scheduler, others) = tokio::join!(
            self.etcd(),
            self.control_plane(Program::Apiserver),
            self.control_plane(Program::ControllerManager),
            self.control_plane(Program::Scheduler),
            self.other_pods(),
        );
        outages.extend([etcd, apiserver, manager, scheduler].into_iter().flatten().chain(others));
        let runtime = self.runtime(!outages.is_empty()).await;
        outages.extend(runtime);
        let complaints = self.complaints(&outages).await;
        Found { outages, complaints }
    }

    async fn etcd(&self) -> Option<Outage> {
        let etcd = self.seen.etcd.as_ref()?;
        let port = self.cluster.ports.etcd_client;
        let listens = self
            .seen
            .facts
            .listeners
            .iter()
            .any(|(at, program)| *at == port && (program.is_empty() || program == Program::Etcd.name()));
        let manifests = self.seen.kube.as_ref().map(|kube| &kube.manifests);
        // If no master has a valid manifest, the layout does not know that etcd is a pod.
        let was_pod = etcd.unit.load == "not-found"
            && (manifests.is_some_and(|all| all.broken(Program::Etcd).is_some())
                || (!listens && self.cluster.installed() == Installed::Kubeadm));
        if !etcd.layout.is_pod() && !was_pod {
            // A unit that does not exist is a fault of the cluster file.
            return if etcd.unit.load == "not-found" {
                None
            } else {
                self.stopped_unit(Program::Etcd, &etcd.layout.unit, &etcd.unit).await
            };
        }
        match self.seen.components.get(Program::Etcd) {
            _ if listens => None,
            Some(component) if component.is_running() => Some(self.unready(component, State::NotReady, None).await),
            _ => Some(self.stopped_pod(Program::Etcd).await),
        }
    }

    async fn control_plane(&self, program: Program) -> Option<Outage> {
        let components = &self.seen.components;
        // Without both, there is only etcd.
        let has_kubernetes = components.get(Program::Kubelet).or(components.get(Program::Apiserver)).is_some();
        if self.node.role != Role::Existing || !has_kubernetes {
            return None;
        }
        match components.get(program) {
            Some(component) if component.is_running() => self.check_running(component).await,
            // For example, from a Deployment.
            None if components.runs(program) => None,
            // A Lease outlasts its holder, so a manifest that was moved aside is the better evidence.
            None if self.leads_elsewhere(program) => {
                Some(self.stopped_pod(program).await).filter(|outage| outage.state != State::NoManifest(None))
            }
            Some(Component { runs: Runs::Unit(name), .. }) => self.unit(program, name).await,
            None if self.has_units() => self.unit(program, program.name()).await,
            _ => Some(self.stopped_pod(program).await),
        }
    }

    /// Whether the control plane of this host runs in units.
    fn has_units(&self) -> bool {
        let programs = [Program::Apiserver, Program::ControllerManager, Program::Scheduler];
        programs.into_iter().flat_map(|p| self.seen.components.of(p)).any(|c| matches!(c.runs, Runs::Unit(_)))
    }

    async fn check_running(&self, component: &Component) -> Option<Outage> {
        let failed = self.api.unready.get(&self.node.name).filter(|_| component.program == Program::Apiserver);
        let has_port = component.flag("secure-port") != Some("0");
        if failed.is_some() || (has_port && !component.is_listening()) {
            return Some(self.unready(component, State::NotReady, failed.and_then(Option::as_deref)).await);
        }
        if self.has_no_leader(component) {
            return Some(self.unready(component, State::NoLeader, None).await);
        }
        None
    }

    /// Whether the lease has expired, although this process and an apiserver have had time to take it.
    fn has_no_leader(&self, component: &Component) -> bool {
        let has_usual_lease = component.flag("leader-elect") != Some("false")
            && !component.flags.keys().any(|flag| flag.starts_with("leader-elect-resource"));
        let is_old = |component: &Component, seen: &HostSeen| {
            component.started(&seen.facts).is_some_and(|start| seen.now().saturating_sub(start) > LEADS_FOR)
        };
        let has_old_apiserver =
            |seen: &HostSeen| seen.components.get(Program::Apiserver).is_some_and(|api| is_old(api, seen));
        has_usual_lease
            && self.is_led(component.program) == Some(false)
            && is_old(component, self.seen)
            && self.masters().any(has_old_apiserver)
    }

    /// Whether a program has a leader, although no master has it.
    fn leads_elsewhere(&self, program: Program) -> bool {
        let is_here = |seen: &HostSeen| seen.components.get(program).is_some();
        let manifests = self.seen.kube.as_ref().map(|kube| &kube.manifests);
        self.is_led(program) == Some(true)
            && !self.masters().any(is_here)
            && manifests.is_none_or(|all| all.broken(program).is_none())
    }

    /// `None` if its Lease is unknown.
    fn is_led(&self, program: Program) -> Option<bool> {
        self.api.is_led.get(&program).copied()
    }

    fn masters(&self) -> impl Iterator<Item = &HostSeen> {
        self.cluster.masters.all().filter_map(|node| self.observed.host(&node.name))
    }

    /// The state of each Node that has the name or the address of this host.
    pub fn readiness(&self) -> impl Iterator<Item = &Ready> {
        let name = self.cluster.node_name(self.node);
        let nodes = self.observed.nodes.iter().flat_map(|seen| &seen.nodes).filter(|node| node.superseded_by.is_none());
        nodes.filter(move |node| node.name == name || node.has_address(self.node.address)).map(|node| &node.ready)
    }

    /// The last errors of an etcd whose member is not healthy, and of a kubelet that no longer reports to the API.
    async fn complaints(&self, outages: &[Outage]) -> BTreeMap<Program, LogLine> {
        let is_silent = self.readiness().any(|ready| matches!(ready, Ready::Unknown(_)));
        let is_unhealthy = self.observed.member(self.cluster, self.node).is_some_and(|member| !member.healthy());
        let mut complaints = BTreeMap::new();
        for (program, is_ill) in [(Program::Etcd, is_unhealthy), (Program::Kubelet, is_silent)] {
            let has_outage = outages.iter().any(|outage| outage.is(program));
            if let Some(component) = self.seen.components.get(program).filter(|_| is_ill && !has_outage) {
                let line = self.unready(component, State::NotReady, None).await.line;
                complaints.extend(line.map(|line| (program, line)));
            }
        }
        complaints
    }

    /// The outage of a component whose process runs. `failed` is its own answer to a health check.
    async fn unready(&self, component: &Component, state: State, failed: Option<&str>) -> Outage {
        let mut outage = match &component.runs {
            Runs::Unit(name) => self.running_unit(component, name, state).await,
            _ => self.running_pod(component, state).await,
        };
        if let Some(failed) = failed {
            let checks = LogLine::new(&failed.replace(" failed: reason withheld", ""), false);
            let both = outage.line.take().map(|line| LogLine::new(&format!("{}; {}", checks.text, line.text), false));
            // Any error that it has survived can be in the log, so the checks say whether etcd is the cause.
            let is_etcd = failed.contains("[-]etcd");
            let line = both.unwrap_or_else(|| checks.clone());
            outage.line = Some(if is_etcd && line.cause != Some(Cause::EtcdAuth) {
                LogLine { cause: checks.cause, ..line }
            } else {
                line
            });
        }
        outage
    }

    /// Seconds since the start of a component's process.
    pub fn age(&self, component: &Component) -> Option<i64> {
        Some(self.now.saturating_sub(component.started(&self.seen.facts)?))
    }
}

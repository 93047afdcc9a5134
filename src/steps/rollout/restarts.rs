//! The one order of restarts: the masters' kubelets, etcd and the apiservers, other static pods, the workers' kubelets, and then
//! everything that needs the API. During an outage, all kubelets come first.

use super::{
    readers::{LEADERS, SERVERS},
    restart_in_batches,
};
use crate::{
    actions::{
        batch::Batch,
        conditions::{ApiserverHealthy, SETTLES},
        detour::{BeginDetours, Detour},
        recycle::{AtOnce, Outdated, Recycle, RecycleLeaders},
        restart::{Daemon, RestartIdle},
        restart_in_pod::RestartInPod,
        restore::Part,
        run::RunOps,
        shutdown::ShutDown,
    },
    cluster::Role,
    inspect::{Component, Runs, transition::ProcessId},
    remote::{
        Program,
        etcd::Member,
        kube::ApiAt,
        op::{RestoreOp, UnitVerb},
    },
    steps::prelude::*,
};

/// What happens to the kubelet of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kubelet {
    Stays,
    /// It is up to date, but its restart makes it read the manifests and forget the back-off of its pods.
    Refreshes,
    Restarts,
    /// It should run, and does not.
    Starts,
}

/// What is outdated or stopped on one host.
#[derive(Clone)]
pub struct HostRestarts {
    pub(in crate::steps) node: Node,
    pub(in crate::steps) kubelet: Kubelet,
    pub(super) kubelet_process: Option<ProcessId>,
    /// The other components.
    pub(in crate::steps) components: Vec<Component>,
    /// The containers of other static pods, each with its outdated process.
    pub(in crate::steps) containers: Vec<(RestartInPod, ProcessId)>,
    /// Whether systemd has to read the units again.
    pub(in crate::steps) has_new_units: bool,
    /// Whether the apiserver may end before the files are written, because it reads none of them, or kubelet replaces it anyway.
    pub(in crate::steps) can_stop_first: bool,
}

impl HostRestarts {
    pub(in crate::steps) fn none(node: &Node) -> Self {
        Self {
            node: node.clone(),
            kubelet: Kubelet::Stays,
            components: Vec::new(),
            containers: Vec::new(),
            kubelet_process: None,
            has_new_units: false,
            can_stop_first: false,
        }
    }

    pub(in crate::steps) fn with<'c>(node: &Node, components: impl IntoIterator<Item = &'c Component>) -> Self {
        let mut host = Self::none(node);
        components.into_iter().for_each(|component| host.add(component));
        host
    }

    pub(in crate::steps) fn add(&mut self, component: &Component) {
        if component.program == Program::Kubelet {
            self.kubelet = Kubelet::Restarts;
            self.kubelet_process = ProcessId::of(component);
        } else {
            self.components.push(component.clone());
        }
    }

    /// Restarts an apiserver together with the only etcd member that it uses. Otherwise, it would accept requests without answering
    /// them, which delays kubelet's start of the new member by minutes, and would take as long again to reconnect.
    pub(super) fn add_dependent_apiserver(&mut self, running: &[Component]) {
        let depends = |one: &&Component| {
            one.program == Program::Apiserver
                && one.is_managed()
                && one.flag("etcd-servers").is_some_and(|all| !all.contains(','))
        };
        if !self.of(&[Program::Etcd]).is_empty() && self.of(&[Program::Apiserver]).is_empty() {
            self.components.extend(running.iter().find(depends).cloned());
            self.can_stop_first = self.of(&[Program::Etcd]).into_iter().any(is_pod);
        }
    }

    pub(in crate::steps) fn processes(&self) -> Vec<ProcessId> {
        let components = self.components.iter().filter_map(ProcessId::of);
        components.chain(self.kubelet_process).chain(self.containers.iter().map(|(_, process)| *process)).collect()
    }

    /// Makes kubelet start the static pods among the components without delay.
    pub(in crate::steps) fn hasten_pods(&mut self) {
        if self.kubelet == Kubelet::Stays && self.components.iter().any(is_pod) {
            self.kubelet = Kubelet::Refreshes;
        }
    }

    pub(in crate::steps) fn of(&self, programs: &[Program]) -> Vec<&Component> {
        self.components.iter().filter(|one| programs.contains(&one.program)).collect()
    }

    pub(in crate::steps) fn has_outdated_kubelet(&self) -> bool {
        matches!(self.kubelet, Kubelet::Restarts | Kubelet::Starts)
    }

    /// Each outdated component and container, with the name of the host.
    pub(in crate::steps) fn names(&self) -> Vec<String> {
        let kubelet = self.has_outdated_kubelet().then_some(Program::Kubelet);
        let programs = kubelet.into_iter().chain(self.components.iter().map(|one| one.program));
        let pods = self.containers.iter().map(|(one, _)| format!("{}/{}", one.container.namespace, one.container.pod));
        let all = programs.map(|program| program.name().to_owned()).chain(pods);
        all.map(|name| format!("{name} ({})", self.node.name)).collect()
    }

    /// The restart of those among its components that are one of these programs.
    pub(super) fn recycle(&self, cx: &Ctx, programs: &[Program], outdated: Outdated) -> Option<Recycle> {
        let node = &self.node;
        let mut components = self.of(programs);
        // The apiserver ends first, so that its clients move on instead of waiting for its etcd.
        components.sort_by_key(|one| one.program != Program::Apiserver);
        let apiserver = Some(components.first()?).filter(|one| one.program == Program::Apiserver);
        let serves = apiserver.is_some_and(|one| one.is_listening()) && cx.answering().count() > 1;
        Some(Recycle {
            host: node.name.to_string(),
            parts: components.iter().filter_map(|one| Part::of(one, cx.layout(node).kube.kubelet_unit())).collect(),
            outdated,
            delay: apiserver.map_or(0, |one| one.shutdown_delay()),
            api: apiserver.map(|_| cx.api_at(node)),
            detours: if serves {
                Detour::around(&cx.observed.balancers, &node.name, cx.cluster.api_port(node))
            } else {
                Vec::new()
            },
        })
    }

    /// Takes a serving apiserver out of service before kubelet gets a reason to stop it or its etcd. Requests would otherwise hang
    /// or fail. The restart of the apiserver ends the detours.
    pub(in crate::steps) fn withdraw(&self, cx: &Ctx, plan: &mut Plan) {
        let Some(mut restart) = self.recycle_outdated(cx, &[Program::Apiserver]) else { return };
        let mut detours = std::mem::take(&mut restart.detours);
        detours.retain(Detour::pauses_server);
        if !detours.is_empty() && (self.can_stop_first || self.of(&[Program::Etcd]).into_iter().any(is_pod)) {
            plan.add(BeginDetours(detours));
        }
        let serves = self.of(&[Program::Apiserver]).iter().any(|one| is_pod(one) && one.is_listening());
        if self.can_stop_first && serves && restart.delay > 0 && cx.answering().count() > 1 {
            plan.add(ShutDown(restart));
        }
    }

    fn recycle_outdated(&self, cx: &Ctx, programs: &[Program]) -> Option<Recycle> {
        self.recycle(cx, programs, Outdated::Only(self.processes()))
    }

    /// The components outside of the control plane, such as kube-proxy.
    pub(super) fn others(&self) -> impl Iterator<Item = &Component> {
        self.components.iter().filter(|one| !SERVERS.contains(&one.program) && !LEADERS.contains(&one.program))
    }

    /// Restarts them while no other host changes, and waits until each one works.
    pub(in crate::steps) fn plan_alone(&self, cx: &Ctx, plan: &mut Plan) {
        if self.has_new_units {
            plan.run(&self.node.name, Do::DaemonReload);
        }
        if self.kubelet != Kubelet::Stays {
            plan.restart(&cx.kubelet(&self.node.name));
        }
        for restart in [SERVERS, LEADERS].iter().filter_map(|programs| self.recycle_outdated(cx, programs)) {
            plan.add(restart);
        }
        for daemon in self.others().filter_map(|one| cx.daemon(&self.node, one)) {
            plan.restart(&daemon);
        }
    }

    /// Restarts a unit, whichever process it has by then, and waits until it works.
    pub(in crate::steps) fn of_any_process(cx: &Ctx, node: &Node, unit: &Component, plan: &mut Plan) {
        let restart = Self::with(node, [unit]).recycle(cx, &[unit.program], Outdated::AllBut(Vec::new()));
        match (restart.filter(|_| unit.program != Program::Proxy), cx.daemon(node, unit)) {
            (Some(restart), _) => plan.add(restart),
            (None, Some(daemon)) => plan.restart(&daemon),
            (None, None) => {}
        }
    }

    /// Restarts them without a wait, because they may depend on something that is still broken. Returns whether kubelet has
    /// to start a pod again.
    pub(in crate::steps) fn plan_unwatched(&self, cx: &Ctx, plan: &mut Plan) -> bool {
        if self.kubelet != Kubelet::Stays {
            plan.restart_without_wait(&cx.kubelet(&self.node.name));
        }
        for component in &self.components {
            let program = component.program;
            let Some((daemon, process)) = cx.daemon(&self.node, component).zip(ProcessId::of(component)) else {
                continue;
            };
            if daemon.is_unit() || program == Program::Etcd {
                plan.restart_without_wait(&daemon);
            } else {
                // Without the API, kubelet takes minutes to stop a pod, or does not stop it at all.
                plan.run(&self.node.name, RestoreOp::EndProcess { program, pid: process.pid, start: process.start });
            }
        }
        self.components.iter().any(is_pod)
    }

    /// Tells the operator what these restarts interrupt in this cluster.
    pub(in crate::steps) fn announce(cx: &Ctx, hosts: &[Self], plan: &mut Plan) {
        let any = |has: &dyn Fn(&Self) -> bool| hosts.iter().any(has);
        let restarts = |programs: &[Program]| any(&|host| !host.of(programs).is_empty());
        let restarts_master = any(&|host| host.node.role != Role::Etcd && !host.of(&SERVERS).is_empty());
        let is_alone = cx.answering().count() == 1 && (restarts_master || cx.cluster.members().count() <= 2);
        let servers = match (is_alone, restarts(&[Program::Etcd])) {
            (false, true) if !restarts_master => trs!("one etcd member at a time, for about 30 s"),
            (true, _) => trs!("the whole API, for about 30 s"),
            (false, true) => trs!("one master at a time, for about 30 s"),
            (false, false) => trs!("one apiserver at a time, for about 30 s"),
        };
        let parts = [
            restarts(&SERVERS).then_some(servers),
            any(&|host| host.kubelet != Kubelet::Stays)
                .then_some(trs!("`kubectl logs` and `exec` on each node, for a few seconds")),
            any(&|host| !host.containers.is_empty()).then_some(trs!(
                "one of the listed static pods at a time, and any virtual IP that it holds, for a few seconds"
            )),
            restarts(&LEADERS).then_some(trs!("the scheduler and the controllers, for about 20 s")),
        ];
        let parts = parts.into_iter().flatten().collect::<Vec<_>>().join("; ");
        plan.view.unavailable = (!parts.is_empty()).then(|| tr!("{parts}. Pods keep running", parts));
        plan.view.stops_api = is_alone && restarts(&SERVERS);
    }
}

fn is_pod(component: &Component) -> bool {
    matches!(component.runs, Runs::StaticPod(_))
}

/// The restarts on all hosts, after all files have been written.
pub struct Restarts<'a> {
    pub hosts: &'a [HostRestarts],
    /// Whether the API was down at the start of the run. Then a kubelet serves nobody, and all can restart together.
    pub is_outage: bool,
    /// The apiservers that can become ready.
    pub apis: Vec<ApiAt>,
    /// One of them that banister can use as an administrator.
    pub admin: Option<ApiAt>,
}

impl Restarts<'_> {
    pub async fn plan(&self, cx: &Ctx, plan: &mut Plan) {
        HostRestarts::announce(cx, self.hosts, plan);
        let reload = |host: &HostRestarts| RunOps {
            host: host.node.name.clone(),
            title: Do::DaemonReload.summary(),
            ops: vec![Do::DaemonReload.into()],
        };
        plan.in_parallel(self.hosts.iter().filter(|host| host.has_new_units).map(reload).collect());
        let due = self.hosts.iter().filter(|host| host.kubelet != Kubelet::Stays);
        let (workers, first): (Vec<_>, Vec<_>) =
            due.partition(|host| host.node.role == Role::Worker && !self.is_outage);
        self.kubelets(cx, &first, plan);
        self.servers(cx, plan).await;
        // One of these can hold the address of the API.
        for (container, _) in self.hosts.iter().flat_map(|host| &host.containers) {
            plan.add(container.clone());
        }
        // Without Ready nodes, a controller-manager would evict pods.
        self.kubelets(cx, &workers, plan);
        self.leaders(cx, plan);
        let others = self.hosts.iter().flat_map(|host| host.others().filter_map(|one| cx.daemon(&host.node, one)));
        in_turn(cx, others.collect(), plan);
    }

    fn kubelets(&self, cx: &Ctx, hosts: &[&HostRestarts], plan: &mut Plan) {
        for host in hosts.iter().filter(|host| host.kubelet == Kubelet::Starts) {
            let unit = cx.layout(&host.node).kube.kubelet_unit();
            plan.run(&host.node.name, Do::Systemctl { verb: UnitVerb::ResetFailed, unit });
        }
        let kubelets = hosts.iter().map(|host| cx.kubelet(&host.node.name));
        if self.is_outage {
            plan.in_batches(cx.cluster.batches_in_outage(), kubelets.map(|kubelet| RestartIdle(kubelet.restart())));
        } else {
            in_turn(cx, kubelets.collect(), plan);
        }
    }

    /// The hosts that serve nobody restart together, because they need each other for quorum. The others take turns.
    async fn servers(&self, cx: &Ctx, plan: &mut Plan) {
        let mut due: Vec<_> =
            self.hosts.iter().filter_map(|host| Some((host, host.recycle_outdated(cx, &SERVERS)?))).collect();
        if due.is_empty() {
            return;
        }
        let with_etcd = due.iter().filter(|(_, restart)| restart.has_etcd());
        let with_etcd: Vec<_> = with_etcd.map(|(host, _)| host.node.name.clone()).collect();
        let untouched: Vec<_> =
            self.apis.iter().filter(|api| due.iter().all(|(_, restart)| restart.host != api.host)).collect();
        // A member that worked during the preflight check still takes its turn if there is an election right now.
        let now = cx.etcd.glance().await;
        let views: Vec<_> = now.iter().chain(&cx.observed.etcd).filter(|seen| seen.leader().is_some()).collect();
        due.sort_by_key(|(host, _)| host.of(&SERVERS).iter().all(|one| one.is_listening()));
        let mut idle = Vec::new();
        let mut serving = Vec::new();
        for (host, mut restart) in due {
            let own = self.apis.iter().find(|api| api.host == restart.host);
            restart.api = restart.api.take().map(|usual| own.cloned().unwrap_or(usual));
            if views.iter().any(|seen| !restart.has_etcd() || seen.on(&host.node.name).is_some_and(Member::in_quorum)) {
                serving.push(restart);
            } else {
                restart.detours.clear();
                idle.push(AtOnce(restart));
            }
        }
        if views.is_empty() {
            plan.view.unavailable = Some(tr!("etcd and the whole API, for about 30 s. Pods keep running"));
        }
        // Until a restore is complete, the cluster file still lists the masters that it has left out.
        let voters = cx.cluster.members().filter(|node| !cx.observed.is_lost(&cx.cluster, node.address)).count();
        // Without quorum, there is none to show. But one or two voters can regain it before their restart, which then pauses it.
        if !views.is_empty() || voters <= 2 {
            plan.restarts_members(with_etcd, voters);
        }
        plan.in_parallel(idle);
        // An interrupted run can have left one of them starting.
        for api in untouched {
            plan.wait(ApiserverHealthy(api.clone()), SETTLES);
        }
        for restart in serving {
            plan.add(restart);
        }
    }

    /// Together, they cost one election instead of one for each master.
    fn leaders(&self, cx: &Ctx, plan: &mut Plan) {
        let due = self.hosts.iter().filter_map(|host| host.recycle(cx, &LEADERS, Outdated::AllBut(Vec::new())));
        let batch: Vec<_> = due.map(AtOnce).collect();
        let Some(at) = self.admin.clone().filter(|_| !batch.is_empty()) else { return plan.in_parallel(batch) };
        let is_whole = |program: &Program| {
            self.hosts.iter().filter(|host| !host.of(&[*program]).is_empty()).count() == cx.cluster.masters.keep.len()
        };
        let seen = cx.answering().filter_map(|master| cx.observed.host(&master.name));
        plan.add(RecycleLeaders {
            batch: Batch(batch),
            at,
            whole: LEADERS.into_iter().filter(is_whole).collect(),
            hostnames: seen.map(|seen| seen.facts.hostname.clone()).collect(),
        });
    }
}

fn in_turn(cx: &Ctx, daemons: Vec<Daemon>, plan: &mut Plan) {
    restart_in_batches(cx, daemons, |daemon| daemon, plan, |plan, daemon| plan.restart(&daemon));
}

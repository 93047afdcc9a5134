//! Restarts the readers of a transition's files: kubelets, then etcd and the apiservers, then everything that needs the API.

use std::sync::Arc;

use futures::TryStreamExt;

use super::{
    Transition,
    readers::{LEADERS, SERVERS, is_pod, recycle},
    record,
};
use crate::{
    actions::{
        batch::Batch,
        conditions::{ApiserverHealthy, SETTLES},
        recycle::{AtOnce, Outdated, RecycleLeaders},
        restart::{Daemon, RestartIdle},
        restart_in_pod::RestartInPod,
        run::RunOps,
    },
    cluster::{Role, quorum},
    formats::addresses,
    inspect::{
        Component, Components, read_running, side_by_side,
        transition::{ProcessId, Record, Runner, Wave, Work},
    },
    remote::{
        Program, clean,
        etcd::{Member, Membership},
        op::UnitVerb,
    },
    steps::{certs::batches::restart_in_batches, prelude::*},
};

pub const READERS: About = About::new("change.restart", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const TOKENS: About = READERS.renamed("change.tokens");

pub struct Restart {
    pub about: &'static About,
    pub transition: Arc<Transition>,
}

/// What is outdated or stopped on one host.
struct Stale {
    node: Node,
    components: Vec<Component>,
    /// Whether kubelet should run, and does not.
    lacks_kubelet: bool,
    containers: Vec<RestartInPod>,
    processes: Vec<ProcessId>,
}

impl Stale {
    fn of(&self, programs: &[Program]) -> Vec<&Component> {
        self.components.iter().filter(|one| programs.contains(&one.program)).collect()
    }

    fn names(&self) -> Vec<String> {
        let programs =
            self.components.iter().map(|one| one.program).chain(self.lacks_kubelet.then_some(Program::Kubelet));
        let all = programs
            .map(|program| program.name().to_owned())
            .chain(self.containers.iter().map(|one| one.container.name.clone()));
        all.map(|name| format!("{name} ({})", self.node.name)).collect()
    }
}

pub struct State {
    record: Record,
    hosts: Vec<Stale>,
}

impl Restart {
    fn wave<'r>(&self, record: &'r mut Record) -> Option<&'r mut Wave> {
        let pending = record.pending.get_mut(&self.transition.work?)?;
        Some(if *self.about == TOKENS { &mut pending.token_holders } else { &mut pending.readers })
    }

    /// Whether kubelet has already started it from the manifest with the new addresses, which was written last.
    fn has_followed(&self, component: &Component) -> bool {
        let moves = &self.transition.substitution.addresses;
        let flags = join(component.flags.iter().map(|(flag, value)| format!("--{flag}={value} ")));
        let used: Vec<_> = addresses::used_in(&flags).collect();
        // systemd keeps starting an etcd that fails, and etcd reads its certificates at each handshake.
        let has_all_files =
            is_pod(component) || (component.program == Program::Etcd && component.config_file().is_none());
        has_all_files && moves.values().any(|new| used.contains(new)) && moves.keys().all(|old| !used.contains(old))
    }

    async fn read_host(&self, cx: &Ctx, node: &Node, wave: &Wave) -> Result<Stale> {
        let host = &node.name;
        let remote = cx.remote.cached();
        let running = Components::from(read_running(&remote, host).await?);
        let installed = |program| cx.observed.host(host)?.components.get(program).cloned();
        let mut stale = Stale {
            node: node.clone(),
            components: Vec::new(),
            lacks_kubelet: false,
            containers: Vec::new(),
            processes: Vec::new(),
        };
        for runner in wave.on(host) {
            match runner {
                Runner::Component(Program::Kubelet) if !running.runs(Program::Kubelet) => {
                    stale.lacks_kubelet = remote.on(host).unit(&cx.layout(node).kube.kubelet_unit()).await?.boots();
                }
                Runner::Component(program) if running.get(*program).is_none() => {
                    stale.components.extend(installed(*program).map(|mut stopped| {
                        stopped.process = None;
                        stopped
                    }));
                }
                Runner::Component(program) => {
                    for component in running.of(*program).filter(|one| !self.has_followed(one)) {
                        let Some(process) = ProcessId::of(component).filter(|id| wave.is_outdated(host, *id)) else {
                            continue;
                        };
                        stale.processes.push(process);
                        // A process with the flags of an older manifest is not recognized as its pod.
                        stale.components.extend(if component.is_managed() {
                            Some(component.clone())
                        } else {
                            installed(*program)
                        });
                    }
                }
                Runner::Container(container) => {
                    let all = remote.on(host).holders(Vec::new()).await?;
                    let main = all.iter().find(|one| one.container.as_ref() == Some(container));
                    if let Some(process) = main
                        .map(|one| ProcessId { pid: one.pid, start: one.start })
                        .filter(|id| wave.is_outdated(host, *id))
                    {
                        stale.processes.push(process);
                        stale.containers.push(RestartInPod {
                            host: host.to_string(),
                            container: container.clone(),
                            api: None,
                        });
                    }
                }
            }
        }
        if self.transition.precedes_restore || cx.observed.has_unusable_data(host) {
            // The others could not become healthy without etcd. Their processes are still recorded as outdated.
            stale.components.retain(|one| one.program == Program::Kubelet);
        }
        Ok(stale)
    }
}

/// The names of the voters that are down, if a working etcd cannot restart a member without them. Those on the `restarted`
/// hosts do not count, because they start first.
pub(in crate::steps) fn missing_voters(etcd: &Membership, restarted: &[&HostName]) -> Vec<String> {
    let is_restarted = |member: &Member| member.host.as_ref().is_some_and(|host| restarted.contains(&host));
    let down = etcd.members.iter().filter(|one| !one.learner && !one.in_quorum() && !is_restarted(one));
    let names: Vec<_> = down.map(|member| clean::line(&member.name)).collect();
    let total = etcd.voters().total;
    if etcd.leader().is_some() && total - names.len() <= quorum(total) { names } else { Vec::new() }
}

/// A kubelet that restarts also reads the manifests, and forgets the back-off of its pods.
fn restart_kubelets(cx: &Ctx, hosts: &[&Stale], is_outage: bool, plan: &mut Plan) {
    let due = hosts.iter().filter(|host| {
        host.lacks_kubelet || host.components.iter().any(|one| one.program == Program::Kubelet || is_pod(one))
    });
    let kubelets: Vec<_> = due.map(|host| cx.kubelet(&host.node.name)).collect();
    for host in hosts.iter().filter(|host| host.lacks_kubelet) {
        plan.run(
            &host.node.name,
            Do::Systemctl { verb: UnitVerb::ResetFailed, unit: cx.layout(&host.node).kube.kubelet_unit() },
        );
    }
    if is_outage {
        plan.in_batches(cx.cluster.batches_in_outage(), kubelets.iter().map(|kubelet| RestartIdle(kubelet.restart())));
    } else {
        restart_in_turn(cx, kubelets, plan);
    }
}

fn restart_in_turn(cx: &Ctx, daemons: Vec<Daemon>, plan: &mut Plan) {
    restart_in_batches(cx, daemons, |daemon| daemon, plan, |plan, daemon| plan.restart(&daemon));
}

/// The hosts that serve nobody restart together, because they need each other for quorum. The others take turns.
async fn restart_servers(cx: &Ctx, hosts: &[Stale], plan: &mut Plan) {
    let due: Vec<_> =
        hosts.iter().map(|host| (host, host.of(&SERVERS))).filter(|(_, servers)| !servers.is_empty()).collect();
    if due.is_empty() {
        return;
    }
    // A member that worked during the preflight check still takes its turn if there is an election right now.
    let now = cx.etcd.glance().await;
    let views: Vec<_> = now.iter().chain(&cx.observed.etcd).filter(|seen| seen.leader().is_some()).collect();
    let mut idle = Vec::new();
    let mut serving = Vec::new();
    for (host, servers) in &due {
        let mut restart = recycle(cx, &host.node, servers, Outdated::Only(host.processes.clone()));
        let has_quorum =
            views.iter().any(|seen| !restart.has_etcd() || seen.on(&host.node.name).is_some_and(Member::in_quorum));
        if has_quorum {
            serving.push(restart);
        } else {
            restart.detours.clear();
            idle.push(AtOnce(restart));
        }
    }
    plan.view.unavailable = Some(match cx.answering().count() {
        count if count == 1 || views.is_empty() => tr!("etcd and the whole API, for about 30 s. Pods keep running"),
        _ => tr!("one master at a time, for about 30 s; then the controllers and the scheduler. Pods keep running"),
    });
    let with_etcd = due.iter().filter(|(host, _)| !host.of(&[Program::Etcd]).is_empty());
    // Until a restore is complete, the cluster file still lists the masters that it has left out.
    let voters = cx.cluster.members().filter(|node| !cx.observed.is_lost(&cx.cluster, node.address)).count();
    // Without quorum, there is none to show. But one or two voters can regain it before their restart, which then pauses it.
    if !views.is_empty() || voters <= 2 {
        plan.restarts_members(with_etcd.map(|(host, _)| host.node.name.clone()).collect(), voters);
    }
    plan.in_parallel(idle);
    // An interrupted run can have left one of them starting.
    let able = cx.answering().filter(|master| !cx.observed.has_unusable_data(&master.name));
    for master in able.filter(|master| due.iter().all(|(host, _)| host.node != **master)) {
        plan.wait(ApiserverHealthy(cx.api_at(master)), SETTLES);
    }
    serving.sort_by_key(|restart| {
        hosts.iter().any(|host| {
            host.node.name.as_str() == restart.host && host.of(&SERVERS).iter().all(|one| one.is_listening())
        })
    });
    for restart in serving {
        plan.add(restart);
    }
}

fn restart_leaders(cx: &Ctx, hosts: &[Stale], plan: &mut Plan) {
    let due = hosts.iter().filter(|host| !host.of(&LEADERS).is_empty());
    let batch: Vec<_> =
        due.map(|host| AtOnce(recycle(cx, &host.node, &host.of(&LEADERS), Outdated::AllBut(Vec::new())))).collect();
    let is_whole = |program: &Program| {
        hosts.iter().filter(|host| !host.of(&[*program]).is_empty()).count() == cx.cluster.masters.keep.len()
    };
    if !batch.is_empty() {
        plan.add(RecycleLeaders {
            batch: Batch(batch),
            at: cx.api_at(cx.source()),
            whole: LEADERS.into_iter().filter(is_whole).collect(),
            hostnames: cx
                .answering()
                .filter_map(|master| Some(cx.observed.host(&master.name)?.facts.hostname.clone()))
                .collect(),
        });
    }
}

impl StepOn<Cluster> for Restart {
    const ABOUT: &'static About = &READERS;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let mut record = record::current(cx, &self.transition).await?;
        let wave = self.wave(&mut record).cloned().unwrap_or_default();
        let due = cx.staying_hosts().filter(|node| wave.on(&node.name).next().is_some());
        let reads: Vec<_> = due.map(|node| self.read_host(cx, node, &wave)).collect();
        let hosts = side_by_side(reads).try_collect().await?;
        Ok(State { record, hosts })
    }

    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        let etcd = cx.observed.etcd.as_ref().ok().filter(|etcd| !missing_voters(etcd, &[]).is_empty());
        let Some(etcd) = etcd else { return Ok(Vec::new()) };
        let hosts = self.read(cx, cluster).await?.hosts;
        let due = hosts.iter().filter(|host| !host.of(&[Program::Etcd]).is_empty());
        let restarted: Vec<_> = due.map(|host| &host.node.name).collect();
        let down = missing_voters(etcd, &restarted);
        let stops_voter = restarted.iter().any(|host| etcd.on(host).is_some_and(Member::in_quorum));
        Ok(Vec::from_iter((stops_voter && !down.is_empty()).then(|| {
            Finding::block(
                None,
                tr!("etcd would lose quorum during its restart, because these members are down: {names}", names = join(down)),
                trs!("The run would stop after it has written the files."),
                trs!("Start them. If a master is permanently lost, power it off and remove it with `banister remove`. Then run again."),
            )
        })))
    }

    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        let names: Vec<_> = state.hosts.iter().flat_map(Stale::names).collect();
        if names.is_empty() {
            Probe::Done(tr!("all affected components have restarted"))
        } else {
            Probe::Todo(tr!("not restarted yet: {names}", names = some_of(&names)))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, State { mut record, hosts }: State, plan: &mut Plan) -> Result<()> {
        if let Some(wave) = self.wave(&mut record).filter(|wave| wave.outdated.is_none()) {
            wave.outdated =
                Some(hosts.iter().map(|host| (host.node.name.to_string(), host.processes.clone())).collect());
            record.serial += 1;
            record::write(cx, &record, plan)?;
        }
        self.transition.show_way_back(plan);
        let is_move = self.transition.work == Some(Work::Move);
        let has_new_unit =
            |host: &&Stale| is_move || host.of(&[Program::ControllerManager]).into_iter().any(|one| !is_pod(one));
        let reload = |host: &Stale| RunOps {
            host: host.node.name.clone(),
            title: Do::DaemonReload.summary(),
            ops: vec![Do::DaemonReload.into()],
        };
        plan.in_parallel(hosts.iter().filter(has_new_unit).map(reload).collect());
        plan.view.unavailable = Some(trs!("`kubectl logs` and `exec` on each node, for a few seconds").into());

        let is_outage = cx.observed.nodes.is_err();
        let (workers, masters): (Vec<_>, Vec<_>) = hosts.iter().partition(|host| host.node.role == Role::Worker);
        restart_kubelets(cx, &masters, is_outage, plan);
        restart_servers(cx, &hosts, plan).await;
        // One of these can hold the address of the API.
        for container in hosts.iter().flat_map(|host| &host.containers) {
            plan.add(container.clone());
        }
        // Without Ready nodes, a controller-manager would evict pods.
        restart_kubelets(cx, &workers, is_outage, plan);
        restart_leaders(cx, &hosts, plan);
        let proxies = hosts.iter().filter_map(|host| cx.daemon(&host.node, host.of(&[Program::Proxy]).first()?));
        restart_in_turn(cx, proxies.collect(), plan);
        Ok(())
    }
}

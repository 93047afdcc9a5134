//! Finds the readers that a transition has recorded and that have not restarted yet, and restarts them.

use std::{collections::BTreeMap, sync::Arc};

use futures::TryStreamExt;

use super::{Transition, record};
use crate::{
    actions::restart_in_pod::RestartInPod,
    cluster::quorum,
    formats::addresses,
    inspect::{
        Component, Components, Runs, read_running, side_by_side,
        transition::{ProcessId, Record, Runner, Wave, Work},
    },
    remote::{
        Program, clean,
        etcd::{Member, Membership},
    },
    steps::{
        prelude::*,
        rollout::{HostRestarts, Kubelet, Restarts},
    },
};

pub const READERS: About = About::new("change.restart", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const TOKENS: About = READERS.renamed("change.tokens");

pub struct Restart {
    pub about: &'static About,
    pub transition: Arc<Transition>,
}

pub struct State {
    record: Record,
    hosts: Vec<HostRestarts>,
    /// The outdated processes of each host, including those that a later run restarts.
    processes: BTreeMap<String, Vec<ProcessId>>,
}

fn is_pod(component: &Component) -> bool {
    matches!(component.runs, Runs::StaticPod(_))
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

    async fn read_host(&self, cx: &Ctx, node: &Node, wave: &Wave) -> Result<HostRestarts> {
        let host = &node.name;
        let remote = cx.remote.cached();
        let running = Components::from(read_running(&remote, host).await?);
        // A process with the flags of an older manifest is not recognized as its pod.
        let installed = |program, process| {
            let mut component = cx.observed.host(host)?.components.get(program).cloned()?;
            component.process = process;
            Some(component)
        };
        let mut due = HostRestarts::none(node);
        for runner in wave.on(host) {
            match runner {
                Runner::Component(Program::Kubelet) if !running.runs(Program::Kubelet) => {
                    if remote.on(host).unit(&cx.layout(node).kube.kubelet_unit()).await?.boots() {
                        due.kubelet = Kubelet::Starts;
                    }
                }
                Runner::Component(program) if running.get(*program).is_none() => {
                    due.components.extend(installed(*program, None));
                }
                Runner::Component(program) => {
                    let is_outdated = |one: &&Component| {
                        !self.has_followed(one) && ProcessId::of(one).is_some_and(|id| wave.is_outdated(host, id))
                    };
                    for one in running.of(*program).filter(is_outdated) {
                        let known =
                            if one.is_managed() { Some(one.clone()) } else { installed(*program, one.process.clone()) };
                        if let Some(component) = known {
                            due.add(&component);
                        }
                    }
                }
                Runner::Container(container) => {
                    let all = remote.on(host).holders(Vec::new()).await?;
                    let main = all.iter().find(|one| one.container.as_ref() == Some(container));
                    let process = main.map(|one| ProcessId { pid: one.pid, start: one.start });
                    let restart = RestartInPod { host: host.to_string(), container: container.clone(), api: None };
                    due.containers.extend(process.filter(|id| wave.is_outdated(host, *id)).map(|id| (restart, id)));
                }
            }
        }
        Ok(due)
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

impl StepOn<Cluster> for Restart {
    const ABOUT: &'static About = &READERS;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let mut record = record::current(cx, &self.transition).await?;
        let wave = self.wave(&mut record).cloned().unwrap_or_default();
        let due = cx.staying_hosts().filter(|node| wave.on(&node.name).next().is_some());
        let reads: Vec<_> = due.map(|node| self.read_host(cx, node, &wave)).collect();
        let mut hosts: Vec<HostRestarts> = side_by_side(reads).try_collect().await?;
        let processes = hosts.iter().map(|host| (host.node.name.to_string(), host.processes())).collect();
        for host in &mut hosts {
            if self.transition.precedes_restore || cx.observed.has_unusable_data(&host.node.name) {
                // They could not become healthy without etcd.
                host.components.clear();
            }
            host.hasten_pods();
            host.has_new_units = self.transition.work == Some(Work::Move)
                || host.of(&[Program::ControllerManager]).into_iter().any(|one| !is_pod(one));
        }
        Ok(State { record, hosts, processes })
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
        let names: Vec<_> = state.hosts.iter().flat_map(HostRestarts::names).collect();
        if names.is_empty() {
            Probe::Done(tr!("all affected components have restarted"))
        } else {
            Probe::Todo(tr!("not restarted yet: {names}", names = some_of(&names)))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, state: State, plan: &mut Plan) -> Result<()> {
        let State { mut record, hosts, processes } = state;
        if let Some(wave) = self.wave(&mut record).filter(|wave| wave.outdated.is_none()) {
            wave.outdated = Some(processes);
            record.serial += 1;
            record::write(cx, &record, plan)?;
        }
        self.transition.show_way_back(plan);
        let able = cx.answering().filter(|master| !cx.observed.has_unusable_data(&master.name));
        let restarts = Restarts {
            hosts: &hosts,
            is_outage: cx.observed.nodes.is_err(),
            apis: able.map(|master| cx.api_at(master)).collect(),
            admin: Some(cx.api_at(cx.source())),
        };
        restarts.plan(cx, plan).await;
        Ok(())
    }
}

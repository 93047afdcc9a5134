//! Drains, patches, reboots and verifies one host, or workers in batches.

use std::{collections::HashMap, sync::Arc};

use futures::TryStreamExt as _;

use super::{Turn, Work, check_other_apiserver, held_nodes, round::Round, take_turns};
use crate::{
    actions::{
        conditions::{ApiserverHealthy, LeasesRenewed, SETTLES},
        detour::{BeginDetours, Detour, EndDetours},
        etcd::{MemberInSync, MoveLeaderAway},
        proof::PROVES_WITHIN,
        upkeep::{CheckBoot, NodeIsBack, RebootHost, Uncordon},
        virtual_ip::AddressesServed,
    },
    change::{ApiTest, Claim, Proof},
    cluster::Role,
    inspect::{Runs, drain::Job, leases::OF_NODES, side_by_side},
    remote::{
        Program,
        op::{BootQuestion, Shutdown, Stop},
    },
    steps::{prelude::*, step::Target},
};

pub const MASTER: About = About::new("reboot.master", Risk::Quorum, EtcdNeed::CanLoseOne);
pub const WORKER: About = About::new("reboot.worker", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const WORKERS: About = WORKER.renamed("reboot.workers");

/// kubelet goes first, so that it restarts no static pod. The virtual IP moves next. The apiserver needs etcd to take itself out
/// of the Service `kubernetes`.
const STOPS: [Program; 7] = [
    Program::Kubelet,
    Program::Keepalived,
    Program::KubeVip,
    Program::ControllerManager,
    Program::Scheduler,
    Program::Apiserver,
    Program::Etcd,
];

/// The seconds that a component gets to end. Open watches would keep an apiserver for a minute.
const GRACE: u32 = 5;

pub struct Reboot {
    pub round: Arc<Round>,
    pub batches: Vec<Vec<Node>>,
}

impl Reboot {
    /// The host, unless this step is for workers.
    fn master(&self) -> Option<&Node> {
        self.batches.first()?.first().filter(|host| host.role != Role::Worker)
    }

    /// Whether etcd or the API is down during this step.
    fn is_outage(&self, cx: &Ctx) -> bool {
        self.master().is_some_and(|host| {
            (cx.cluster.has_etcd(host) && cx.cluster.members().count() <= 2)
                || (host.role == Role::Existing && cx.answering().count() == 1)
        })
    }
}

fn stops(cx: &Ctx, host: &Node) -> Vec<Stop> {
    let stop = |program: Program| {
        let mut balancers = cx.observed.balancers.running(program).filter(|setup| setup.host == host.name);
        if let Some(setup) = balancers.next() {
            return Some(Stop { program, unit: setup.balancer.unit().map(str::to_owned), grace: GRACE });
        }
        let component = cx.observed.host(&host.name)?.components.get(program).filter(|one| one.is_managed())?;
        let unit = if let Runs::Unit(unit) = &component.runs { Some(unit.clone()) } else { None };
        // After its delay, an apiserver with the preset needs the same time again to end its watches.
        let delay = component.shutdown_delay();
        Some(Stop { program, unit, grace: if delay == 0 { GRACE } else { delay + 2 * GRACE } })
    };
    // On a worker, kubelet's own graceful shutdown has to see the reboot.
    STOPS.into_iter().filter(|_| host.role != Role::Worker).filter_map(stop).collect()
}

/// A [`Reboot`] with what its plan has read.
struct Planning<'a> {
    round: &'a Round,
    detours: Vec<Detour>,
    peer_url: Option<String>,
    addresses: Option<AddressesServed>,
    /// The programs that have to run on a master afterward.
    programs: Vec<Program>,
}

impl Work for Planning<'_> {
    const JOB: Job = Job::Reboot;

    fn serve(&self, cx: &Ctx, host: &Node, give_up: &Uncordon, plan: &mut Plan) {
        let name = &host.name;
        let has_node = !give_up.nodes.is_empty();
        let result = if has_node {
            tr!("{host} has not rebooted, and its cordon is as it was before", host = name)
        } else {
            tr!("{host} has not rebooted", host = name)
        };
        plan.or_else(
            |plan| {
                if has_node {
                    plan.add(give_up.clone());
                }
            },
            result,
            |plan| {
                if let Some(command) = self.round.request.command.clone() {
                    plan.run(name, Do::RunCommand { command });
                }
                if let Some(check) = self.round.checks.get(name) {
                    plan.add(CheckBoot(check.clone()));
                }
                if self.peer_url.is_some() && cx.cluster.members().count() > 1 {
                    plan.add(MoveLeaderAway { host: name.clone() });
                }
            },
        );
        if !self.detours.is_empty() {
            plan.add(BeginDetours(self.detours.clone()));
        }
        let shutdown = Shutdown { round: self.round.id, stops: stops(cx, host) };
        plan.add(RebootHost { host: name.clone(), shutdown, limit: self.round.request.patience });
    }

    fn verify(&self, cx: &Ctx, host: &Node, back: Option<NodeIsBack>, plan: &mut Plan) {
        if let Some(peer_url) = self.peer_url.clone() {
            plan.wait(MemberInSync { host: host.name.clone(), peer_url, voter: true }, SETTLES);
        }
        let api = cx.api_at(if host.role == Role::Existing { host } else { cx.source() });
        let proof = |claim| Proof { host: host.name.clone(), api: api.clone(), claim };
        if host.role != Role::Worker {
            plan.wait(ApiserverHealthy(api.clone()), SETTLES);
        }
        if !self.detours.is_empty() {
            plan.add(EndDetours(self.detours.clone()));
        }
        for program in self.programs.iter().copied() {
            plan.wait(
                proof(Claim::Runs { program, flags: std::collections::BTreeMap::new(), ports: Vec::new(), seconds: 0 }),
                SETTLES,
            );
        }
        if let Some(back) = back {
            // The Ready condition can still be from before the reboot.
            plan.wait(LeasesRenewed::new(back.at.clone(), OF_NODES, vec![back.node.clone()]), SETTLES);
            plan.wait(NodeIsBack { round: Some(self.round.id), ..back }, SETTLES);
        }
        if host.role == Role::Existing {
            plan.wait(proof(Claim::Api(ApiTest::ReadsSecrets)), PROVES_WITHIN);
        }
        if let Some(addresses) = self.addresses.clone() {
            plan.wait(addresses, SETTLES);
        }
    }

    fn needs_canary(&self, _: &Node) -> bool {
        true
    }
}

impl<T: Target> StepOn<T> for Reboot {
    const ABOUT: &'static About = &MASTER;
    type State = Vec<Vec<Turn>>;

    async fn read(&self, cx: &Ctx, _: &T) -> Result<Self::State> {
        let (_, held) = held_nodes(cx).await?;
        let read = |host: &Node| {
            let host = host.name.clone();
            async move { cx.on(&host).boot(BootQuestion::default()).await.map(|boot| (host.clone(), boot)) }
        };
        let reads: Vec<_> = self.batches.iter().flatten().map(read).collect();
        let boots: HashMap<_, _> = side_by_side(reads).try_collect().await?;
        let turn = |host: &Node| {
            let is_served = boots.get(&host.name)?.rebooted_in(self.round.id).is_some();
            let is_held = self.round.schedule.node(host).is_some_and(|node| held.contains(&node.name));
            (!is_served || is_held).then(|| Turn { host: host.clone(), is_served })
        };
        Ok(self.batches.iter().map(|batch| batch.iter().filter_map(turn).collect()).collect())
    }

    fn risk(&self, cx: &Ctx) -> Risk {
        if self.is_outage(cx) { Risk::Quorum } else { Risk::Disruptive }
    }

    fn etcd_need(&self, _: &Ctx) -> EtcdNeed {
        if self.master().is_some() { MASTER.etcd } else { WORKER.etcd }
    }

    async fn safety_check(&self, cx: &Ctx, _: &T) -> Result<Vec<Finding>> {
        match self.master() {
            Some(master) => check_other_apiserver(cx, master).await,
            None => Ok(Vec::new()),
        }
    }

    fn probe(&self, _: &Ctx, _: &T, turns: &Self::State) -> Probe {
        let hosts: Vec<_> = turns.iter().flatten().map(|turn| &turn.host.name).collect();
        if !hosts.is_empty() {
            return Probe::Todo(tr!("not rebooted and back in service yet: {hosts}", hosts = some_of(&hosts)));
        }
        let hosts: Vec<_> = self.batches.iter().flatten().map(|host| &host.name).collect();
        Probe::Done(tr!("rebooted and back in service: {hosts}", hosts = some_of(&hosts)))
    }

    async fn preview(&self, cx: &Ctx, _: &T, turns: Self::State, plan: &mut Plan) -> Result<()> {
        let mut work =
            Planning { round: &self.round, detours: Vec::new(), peer_url: None, addresses: None, programs: Vec::new() };
        plan.view.risk = StepOn::<T>::risk(self, cx);
        plan.view.unavailable =
            Some(tr!("each evicted pod until it runs elsewhere, and each staying pod until its host is back"));
        if let Some(host) = self.master() {
            let balancers = &cx.observed.balancers;
            // A virtual IP moves as part of the shutdown. A pause of its static pod would outlast the reboot.
            if host.role == Role::Existing
                && cx.answering().count() > 1
                && balancers.running(Program::Haproxy).next().is_some()
            {
                work.detours = Detour::around(balancers, &host.name, cx.cluster.api_port(host));
                work.detours.retain(Detour::pauses_server);
            }
            if !balancers.virtual_ips.is_empty() {
                work.addresses = Some(cx.addresses_served(balancers).await?);
            }
            let components = cx.observed.host(&host.name).into_iter().flat_map(|seen| seen.components.iter());
            let others = components.filter(|one| one.is_running() && one.is_managed()).map(|one| one.program);
            work.programs =
                others.filter(|one| matches!(one, Program::ControllerManager | Program::Scheduler)).collect();
            plan.view.unavailable = Some(tr!("this host and its pods, until it is back"));
            if cx.cluster.has_etcd(host) {
                work.peer_url = Some(cx.peer_url(&cx.membership().await?, host));
                plan.restarts_members(vec![host.name.clone()], cx.cluster.members().count());
            }
            if self.is_outage(cx) {
                plan.view.stops_api = true;
                plan.view.unavailable = Some(tr!(
                    "the whole API, until {host} is back. Pods on other nodes keep running",
                    host = host.name
                ));
                plan.warn(tr!(
                    "if {host} does not come back, the cluster has no API until you restore the backup",
                    host = host.name
                ));
            }
        }
        take_turns(cx, &self.round.schedule, &turns, &work, plan).await
    }
}

//! Replaces components with a different version, one host at a time and on probation: a static pod gets a new manifest, and a
//! unit gets a new binary.

use std::sync::Arc;

use futures::TryStreamExt as _;

use super::{Aim, Route, fetch::tools_of, manifests};
use crate::{
    actions::{
        conditions::{ApiserverHealthy, SETTLES},
        etcd::{MemberInSync, MoveLeaderAway},
        proof::PROVES_WITHIN,
    },
    change::{Claim, Diff, FileChange, Order, Proof, Rollout, WayBack},
    cluster::{OnHost, Role},
    inspect::{Runs, side_by_side, upgrade::HostVersions},
    remote::{
        Program,
        etcd::Version,
        op::{RollbackTimer, Stage, UpgradeOp},
    },
    steps::{
        prelude::*,
        rollout::{HostRestarts, Progress},
        settings::{Draft, Prover},
        step::Target,
        upkeep::check_other_apiserver,
    },
};

pub const ETCD_PATCH: About = ETCD.renamed("upgrade.etcd-patch");
pub const ETCD: About = About::new("upgrade.etcd", Risk::Disruptive, EtcdNeed::TouchesMember);
pub const APISERVER: About = About::new("upgrade.apiserver", Risk::Disruptive, EtcdNeed::CanLoseOne);
pub const CONTROLLERS: About = About::new("upgrade.controllers", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const PROXY: About = CONTROLLERS.renamed("upgrade.proxy");

/// The seconds until a host rolls a unit back by itself.
const PROBATION: u32 = 180;

pub struct Replace {
    pub route: Arc<Route>,
    pub about: &'static About,
    pub programs: &'static [Program],
    pub hosts: Vec<Node>,
    pub aim: Aim,
    /// Whether the operator is asked again afterward.
    pub pauses: bool,
    /// The backup of this run.
    pub backup: PathBuf,
}

/// A unit whose binary has to change.
pub struct Unit {
    host: Node,
    program: Program,
    binary: PathBuf,
}

pub enum State {
    /// The version is known only after the download.
    Unknown,
    Known(Box<Due>),
}

pub struct Due {
    version: Version,
    pods: Progress,
    units: Vec<Unit>,
    is_provisional: bool,
    /// Whether the old binary could not read the data afterward: etcd changes its format when its last member has the new minor
    /// version.
    is_final: bool,
}

#[derive(Default)]
struct OfHost {
    files: Vec<FileChange>,
    proofs: Vec<Proof>,
    units: Vec<Unit>,
    is_provisional: bool,
}

impl Replace {
    fn is_etcd(&self) -> bool {
        self.programs == [Program::Etcd]
    }

    async fn proofs(cx: &Ctx, host: &Node, program: Program, version: Version) -> Result<Vec<Proof>> {
        let mut prover = Prover::default();
        if let Some(draft) = Draft::new(cx, host) {
            prover.demand(&draft, Claim::HasVersion(program, version));
            prover.demand_running(&draft, manifests::component(cx, host, program)?, &[]).await?;
        }
        Ok(prover.proofs)
    }

    async fn read_host(&self, cx: &Ctx, host: &Node, version: Version) -> Result<OfHost> {
        let mut own = OfHost::default();
        let Some(mut draft) = Draft::new(cx, host) else { return Ok(own) };
        let (running, unconfirmed) = tokio::try_join!(
            HostVersions::read(&cx.remote, &host.name, self.programs),
            cx.on(&host.name).unconfirmed_files()
        )?;
        for &program in self.programs {
            let Some(part) = self.route.versions.part(&host.name, program) else { continue };
            let component = manifests::component(cx, host, program)?;
            let now = running.version(program);
            let is_outdated = now.is_none_or(|now| Route::is_outdated(program, now, version));
            let file = if let Runs::StaticPod(path) = &component.runs { Some(path) } else { part.binary.as_ref() };
            // A timer can also be waiting for the confirmation of a later round.
            let is_on_probation = now == Some(version) && file.is_some_and(|file| unconfirmed.contains(file));
            if !is_outdated && !is_on_probation {
                continue;
            }
            if let Some(binary) = part.binary.clone() {
                own.units.push(Unit { host: host.clone(), program, binary });
                continue;
            }
            let new = manifests::upgraded(cx, &self.route, host, program, self.aim, version).await?;
            let change = draft.put(draft.read_text(&new.path).await?, new.text.into(), Some(component));
            (change.may_be_unread, change.diff) = (is_outdated, Diff::ChangedLines);
            own.is_provisional |= new.is_provisional;
            own.proofs.extend(Self::proofs(cx, host, program, version).await?);
        }
        Ok(OfHost { files: draft.files, ..own })
    }

    async fn is_final(&self, cx: &Ctx, version: Version) -> Result<bool> {
        if !self.is_etcd() {
            return Ok(false);
        }
        let members = cx.membership().await?.members;
        let is_old = |member: &&crate::remote::etcd::Member| {
            member
                .status
                .as_ref()
                .ok()
                .and_then(|status| Version::parse(&status.version))
                .is_none_or(|own| own.minor() < version.minor())
        };
        let mut old = members.iter().filter(is_old);
        Ok(old.next().is_some_and(|only| self.hosts.iter().any(|host| cx.runs_on(only, host))) && old.next().is_none())
    }

    fn plan_unit(cx: &Ctx, unit: &Unit, proofs: &[Proof], due: &Due, plan: &mut Plan) {
        let Unit { host, program, binary } = unit;
        let Ok(component) = manifests::component(cx, host, *program) else { return };
        let replace = |plan: &mut Plan| {
            let tools = tools_of(*program).iter().map(ToString::to_string).collect();
            plan.run(
                &host.name,
                UpgradeOp::Install { stage: Stage::of(*program, due.version), target: binary.clone(), tools },
            );
            HostRestarts::of_any_process(cx, host, component, plan);
            for proof in proofs {
                plan.wait(proof.clone(), PROVES_WITHIN);
            }
        };
        let (Runs::Unit(name), false) = (&component.runs, due.is_final) else { return replace(plan) };
        let timer = RollbackTimer {
            seconds: PROBATION,
            files: vec![binary.clone()],
            units: vec![name.clone()],
            pods: Vec::new(),
        };
        let serves = matches!(program, Program::Etcd | Program::Apiserver) && host.role == Role::Existing;
        plan.on_probation(&host.name, timer, serves.then(|| ApiserverHealthy(cx.api_at(host))), replace);
    }

    /// What the operator can still do if this step goes wrong.
    fn way_back(&self, cx: &Ctx, due: &Due) -> String {
        if due.is_final {
            tr!(
                "after this step, the old etcd can no longer read its data; the way back is the backup {path}, which loses all later writes",
                path = self.backup.display()
            )
        } else if self.is_etcd() {
            tr!("a member that fails its checks gets its old version back, even if banister has been killed by then")
        } else {
            tr!(
                "a host that fails its checks is rolled back. Later, {way}",
                way = self.route.way_back(cx, &self.backup)
            )
        }
    }
}

impl<T: Target> StepOn<T> for Replace {
    const ABOUT: &'static About = &APISERVER;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &T) -> Result<State> {
        let Some(version) = self.route.resolve(cx, self.aim).await? else { return Ok(State::Unknown) };
        let reads: Vec<_> = self.hosts.iter().map(|host| self.read_host(cx, host, version)).collect();
        let hosts: Vec<_> = side_by_side(reads).try_collect().await?;
        let is_final = self.is_final(cx, version).await?;
        let order = if is_final { Order::HostByHost } else { Order::OnProbation };
        let attempt = u64::from(version.1) * 1000 + u64::from(version.2);
        let mut rollout = Rollout { order, way_back: WayBack::Forward { attempt }, ..Rollout::default() };
        let (mut units, mut is_provisional) = (Vec::new(), false);
        for host in hosts {
            rollout.files.extend(host.files);
            rollout.proofs.extend(host.proofs);
            units.extend(host.units);
            is_provisional |= host.is_provisional;
        }
        let pods = Progress::read(cx, self.about, rollout).await?;
        Ok(State::Known(Box::new(Due { version, pods, units, is_provisional, is_final })))
    }

    fn etcd_need(&self, _: &Ctx) -> EtcdNeed {
        self.about.etcd
    }

    fn ends_question(&self, _: &Ctx, _: &T) -> bool {
        self.pauses
    }

    /// The last member of etcd and a second round are planned from the results of the steps before them.
    fn starts_question(&self, _: &Ctx) -> bool {
        self.is_etcd()
    }

    async fn safety_check(&self, cx: &Ctx, _: &T) -> Result<Vec<Finding>> {
        match &self.hosts[..] {
            [master] if self.about.etcd != EtcdNeed::NotNeeded => check_other_apiserver(cx, master).await,
            _ => Ok(Vec::new()),
        }
    }

    fn probe(&self, _: &Ctx, _: &T, state: &State) -> Probe {
        let names = listed(self.programs.iter().map(|program| program.name()));
        let State::Known(due) = state else {
            return Probe::Todo(tr!("the new kubeadm determines the version of {names}", names));
        };
        let hosts: Vec<_> = self.hosts.iter().map(|host| &host.name).collect();
        match due.pods.probe(|| {
            tr!("{names} on {hosts}: up to date with {version}", names, hosts = some_of(&hosts), version = due.version)
        }) {
            Probe::Done(_) if !due.units.is_empty() => {
                Probe::Todo(tr!("{names} does not run version {version} yet", names, version = due.version))
            }
            probe => probe,
        }
    }

    async fn preview(&self, cx: &Ctx, _: &T, state: State, plan: &mut Plan) -> Result<()> {
        plan.view.undo = Plan::of(self.about).view.undo;
        if !self.is_etcd() {
            self.route.show_price_of_return(plan);
        }
        let due = match state {
            State::Known(due) if plan.is_forecast || !due.is_provisional => due,
            _ if plan.is_forecast => {
                plan.note(tr!("the version and the diff are known after the download; run with --stop-after download to see them first"));
                return Ok(());
            }
            _ => return fail(tr!("the new kubeadm is missing on a master; run again")),
        };
        if due.is_provisional {
            plan.note(tr!(
                "the new kubeadm can add changes to this diff; run with --stop-after download to see them first"
            ));
        }
        if let (true, [member], 2..) = (self.is_etcd(), &self.hosts[..], cx.cluster.members().count()) {
            plan.add(MoveLeaderAway { host: member.name.clone() });
        }
        due.pods.plan(cx, self.about, cx.cluster.worker_batches(), plan).await?;
        let mut units = Vec::new();
        for unit in &due.units {
            units.push((unit, Self::proofs(cx, &unit.host, unit.program, due.version).await?));
        }
        for batch in cx.cluster.in_batches(units, |(unit, _)| unit.host.name.clone()) {
            let batch: Vec<OnHost<_>> = batch;
            plan.batch(batch, |plan, (unit, proofs)| Self::plan_unit(cx, unit, &proofs, &due, plan));
        }
        let restarts = due.units.iter().filter_map(|unit| {
            Some(HostRestarts::with(&unit.host, [manifests::component(cx, &unit.host, unit.program).ok()?]))
        });
        if plan.view.unavailable.is_none() {
            HostRestarts::announce(cx, &restarts.collect::<Vec<_>>(), plan);
        }
        for member in self.hosts.iter().filter(|_| self.is_etcd()) {
            // Only a rollout on probation runs the proofs itself.
            if due.is_final && due.units.is_empty() {
                for proof in Self::proofs(cx, member, Program::Etcd, due.version).await? {
                    plan.wait(proof, PROVES_WITHIN);
                }
            }
            plan.restarts_members(vec![member.name.clone()], cx.cluster.members().count());
            let peer_url = cx.peer_url(&cx.membership().await?, member);
            plan.wait(MemberInSync { host: member.name.clone(), peer_url, voter: true }, SETTLES);
        }
        plan.warn(self.way_back(cx, &due));
        Ok(())
    }
}

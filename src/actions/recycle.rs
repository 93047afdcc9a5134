//! Restarts the control plane of a host by ending its processes. Unlike a renamed manifest, this works while kubelet cannot
//! reach the API.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    Action, ActionContext, ActionError, ShortCommand, Shown,
    batch::{Batch, PerHost},
    conditions::{SETTLES, check_health},
    crashes::{Watched, watching},
    detour::{BeginDetours, Detour, EndDetours},
    etcd::MoveLeaderAway,
    kube::FreeLease,
    restore::processes::{Part, Starter, names},
    run::run_op,
    sequence::scripts_of_hosts,
    wait::{Check, Timer, poll},
};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::{Component, transition::ProcessId},
    remote::{
        Do, Program,
        etcd::Member,
        kube::{ApiAt, KubeLook},
        op::RestoreOp,
        script::processes,
    },
};

/// The seconds that a process gets to finish its requests. etcd's log already has each write that it has confirmed.
const GRACE: u32 = 2;

/// The processes that have to end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outdated {
    Only(Vec<ProcessId>),
    AllBut(Vec<ProcessId>),
}

/// Ends the outdated processes, starts the stopped units, and waits until all of them work. Run logs have it in this form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recycle {
    pub host: String,
    /// In the order in which they end.
    pub parts: Vec<Part>,
    pub outdated: Outdated,
    /// The seconds of the apiserver's `--shutdown-delay-duration`, in which a load balancer notices its end.
    pub delay: u32,
    pub api: Option<ApiAt>,
    pub detours: Vec<Detour>,
}

impl Recycle {
    pub fn has_etcd(&self) -> bool {
        self.parts.iter().any(|part| part.program == Program::Etcd)
    }

    fn grace(&self, part: &Part) -> u32 {
        if part.program == Program::Apiserver { GRACE + self.delay } else { GRACE }
    }

    fn op(&self, part: &Part, ProcessId { pid, start }: ProcessId) -> Do {
        Do::RestartProcess { program: part.program, unit: unit_of(part), pid, start, grace: self.grace(part) }
    }

    fn must_end(&self, component: &Component) -> Option<ProcessId> {
        ProcessId::of(component).filter(|id| match &self.outdated {
            Outdated::Only(listed) => listed.contains(id),
            Outdated::AllBut(listed) => !listed.contains(id),
        })
    }

    /// Ends the outdated ones among the running processes, and starts the stopped units.
    pub(super) async fn end(&self, cx: &ActionContext, running: &[Component]) -> Result<(), ActionError> {
        for part in &self.parts {
            let own: Vec<_> = running.iter().filter(|one| part.has(one)).collect();
            let mut ops: Vec<_> = own.iter().filter_map(|one| Some(self.op(part, self.must_end(one)?))).collect();
            ops.extend(unit_of(part).filter(|_| own.is_empty()).map(|unit| Do::from(RestoreOp::LaunchUnit { unit })));
            for op in ops {
                run_op(cx, &HostName::new(&self.host), &op.into()).await?;
            }
        }
        Ok(())
    }

    /// Hands over etcd's leadership. Returns whether the member is part of a quorum.
    async fn step_down(&self, cx: &ActionContext, host: &HostName) -> Result<bool, ActionError> {
        let Ok(seen) = cx.etcd.look().await else { return Ok(false) };
        let Some(member) = seen.on(host).filter(|member| member.in_quorum()) else { return Ok(false) };
        if seen.leader() == Some(member.id) && seen.voters().healthy > 1 {
            MoveLeaderAway { host: host.clone() }.run(cx).await?;
        }
        Ok(true)
    }

    async fn check_processes(
        &self,
        cx: &ActionContext,
        host: &HostName,
        ended: &[ProcessId],
    ) -> Result<Check, ActionError> {
        let mut running = Part::running(&cx.reader(), host, &self.parts).await?;
        running.retain(|one| one.is_listening() && ProcessId::of(one).is_some_and(|id| !ended.contains(&id)));
        let late = self.parts.iter().find(|part| !running.iter().any(|one| part.has(one)));
        Ok(Check::unless(late.map(|part| tr!("{host}: {name} has not started yet", host, name = part.program.name()))))
    }

    async fn check_service(&self, cx: &ActionContext, host: &HostName, was_voting: bool) -> Result<Check, ActionError> {
        if let Some(api) = &self.api
            && let Err(why) = check_health(&cx.reader(), api).await
        {
            return Ok(Check::NotYet(why.to_string()));
        }
        let is_back =
            !was_voting || cx.etcd.look().await.is_ok_and(|seen| seen.on(host).is_some_and(Member::in_quorum));
        Ok(Check::unless((!is_back).then(|| tr!("{host}: {name} has not started yet", host, name = "etcd"))))
    }
}

fn unit_of(part: &Part) -> Option<String> {
    if let Starter::Unit(unit) = &part.starter { Some(unit.clone()) } else { None }
}

impl Action for Recycle {
    fn impacts(&self) -> Vec<Impact> {
        let ops = self.parts.iter().map(|part| self.op(part, ProcessId::default()));
        [Detour::impacts(&self.detours), Impact::of(&HostName::new(&self.host), ops)].concat()
    }

    fn shown(&self) -> Shown {
        let host = HostName::new(&self.host);
        let mut scripts =
            Vec::from_iter(self.has_etcd().then(|| MoveLeaderAway { host: host.clone() }.shown().commands));
        let mut short = Vec::new();
        for part in &self.parts {
            let pid = format!("PID-OF-{}", part.program.name());
            scripts.push(processes::restart(unit_of(part).as_deref(), &pid, "ITS-START", self.grace(part)));
            match unit_of(part) {
                Some(unit) => {
                    scripts.push(tr!(
                        "# if the unit is stopped:\n{script}",
                        script = RestoreOp::LaunchUnit { unit }.script()
                    ));
                    short.extend(ShortCommand::of(&host, [self.op(part, ProcessId::default())]));
                }
                None => short.push(ShortCommand::on(&host, part.kill_command(true))),
            }
        }
        Shown {
            host: Some(host),
            title: tr!("restart {name}", name = names(&self.parts)),
            commands: Detour::script_around(&self.detours, scripts.join("\n")),
            short: Detour::short_around(&self.detours, short),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let host = &HostName::new(&self.host);
        let running = Part::running(&cx.reader(), host, &self.parts).await?;
        let ended: Vec<_> = running.iter().filter_map(|one| self.must_end(one)).collect();
        let was_voting = self.has_etcd() && !ended.is_empty() && self.step_down(cx, host).await?;
        let mut detours = self.detours.clone();
        if ended.is_empty() {
            // An earlier action can have begun these.
            detours.retain(Detour::pauses_server);
        } else {
            BeginDetours(detours.clone()).run(cx).await?;
        }
        self.end(cx, &running).await?;
        let timer = Timer::start(SETTLES, Duration::from_millis(750));
        let wait = async {
            poll(cx, timer, || self.check_processes(cx, host, &ended)).await?;
            poll(cx, timer, || self.check_service(cx, host, was_voting)).await
        };
        let watched: Vec<_> = self.parts.iter().map(|part| Watched::program(host, part.program)).collect();
        watching(cx, &watched, Box::pin(wait)).await?;
        EndDetours(detours).run(cx).await
    }
}

/// A [`Recycle`] that does not have to wait for those on other hosts.
#[derive(Debug, Clone)]
pub struct AtOnce(pub Recycle);

impl PerHost for AtOnce {
    fn host(&self) -> HostName {
        HostName::new(&self.0.host)
    }

    fn impacts(&self) -> Vec<Impact> {
        self.0.impacts()
    }

    fn shown(batch: &[Self]) -> Shown {
        let all: Vec<_> = batch.iter().map(|one| (one.host(), one.0.shown())).collect();
        let name = names(batch.iter().flat_map(|one| &one.0.parts));
        Shown {
            host: None,
            title: tr!(
                "restart {name} on {hosts}",
                name,
                hosts = crate::lang::listed(all.iter().map(|(host, _)| host))
            ),
            commands: scripts_of_hosts(all.iter().map(|(host, shown)| (host, shown.commands.clone()))),
            short: ShortCommand::in_parallel(all.into_iter().map(|(_, shown)| shown.short)),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        self.0.run(cx).await
    }
}

/// Restarts controller-managers and schedulers together, which costs one election instead of one for each master.
#[derive(Debug)]
pub struct RecycleLeaders {
    pub batch: Batch<AtOnce>,
    pub at: ApiAt,
    /// The programs whose processes all end, so that their Leases can be released.
    pub whole: Vec<Program>,
    pub hostnames: Vec<String>,
}

impl Action for RecycleLeaders {
    fn impacts(&self) -> Vec<Impact> {
        self.batch.impacts()
    }

    fn shown(&self) -> Shown {
        let mut shown = self.batch.shown();
        for program in &self.whole {
            shown.commands.extend(["\n", &FreeLease::shown_for(&self.at, *program).commands]);
        }
        shown
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = KubeLook::open(&cx.reader(), &self.at).await?;
        let hostnames: Vec<_> = self.hostnames.iter().map(String::as_str).collect();
        let mut leases = Vec::new();
        for program in &self.whole {
            leases.extend(FreeLease::after_restarts(&api, &self.at, *program, &hostnames).await);
        }
        self.batch.run(cx).await?;
        for lease in leases {
            lease.run(cx).await?;
        }
        Ok(())
    }
}

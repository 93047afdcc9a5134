//! Restarts the controller-managers and the schedulers after an outage. None of them works, so they need not take turns.

use crate::{
    actions::{
        kube::FreeLease,
        restart::{Daemon, RestartIdle},
    },
    remote::script::processes::Program,
    steps::prelude::*,
};

pub(super) const PROGRAMS: [Program; 2] = [Program::ControllerManager, Program::Scheduler];

pub(super) async fn restart_together(cx: &Ctx, daemons: &[Daemon], plan: &mut Plan) {
    for program in PROGRAMS {
        let own: Vec<_> = daemons.iter().filter(|daemon| daemon.program == program).collect();
        if own.is_empty() {
            continue;
        }
        plan.in_parallel(own.iter().map(|daemon| RestartIdle(daemon.restart())).collect());
        if let Some(free) = free_lease(cx, program, &own).await {
            plan.add(free);
        }
    }
}

/// Two masters can have the same hostname, so the leader has surely ended only if all restart.
async fn free_lease(cx: &Ctx, program: Program, restarted: &[&Daemon]) -> Option<FreeLease> {
    let mut hostnames = Vec::new();
    for master in &cx.cluster.masters.keep {
        restarted.iter().find(|daemon| daemon.host == master.name)?;
        hostnames.push(cx.observed.host(&master.name)?.facts.hostname.as_str());
    }
    let (at, api) = cx.kube().await.ok()?;
    FreeLease::after_restarts(&api, &at, program, &hostnames).await
}

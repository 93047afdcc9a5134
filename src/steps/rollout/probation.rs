//! Changes one host under a timer that rolls it back, and confirms the change only after its proofs have passed.

use std::collections::HashSet;

use super::{HostRestarts, Kubelet, Progress, progress::HostProgress};
use crate::{
    actions::{
        conditions::ApiserverHealthy, proof::PROVES_WITHIN, recycle::Outdated, shutdown::WatchShutdown,
        write_files::HostWrites,
    },
    change::Claim,
    inspect::{Component, Runs},
    remote::{Program, op::RollbackTimer},
    steps::prelude::*,
};

/// Enough for a restart and its proofs on a slow host. A single master with a bad setting is down for at most this long.
const SECONDS: u32 = 180;

impl Progress {
    fn paths_on(&self, host: &HostName) -> impl Iterator<Item = &Path> {
        self.files_of.get(host).into_iter().flatten().map(PathBuf::as_path)
    }

    /// The blocker for a timer of a different change. Confirming this change would confirm that one without its proofs.
    pub(super) fn foreign_timer(&self) -> Option<Finding> {
        self.hosts.iter().find_map(|progress| {
            let host = &progress.restarts.node.name;
            let own: HashSet<_> = self.paths_on(host).collect();
            let path = progress.unconfirmed.iter().find(|path| !own.contains(path.as_path()))?;
            Some(Finding::block(
                Some(host),
                tr!(
                    "an interrupted run has left an unconfirmed change of {path}",
                    path = crate::remote::clean::line(&path.display().to_string())
                ),
                trs!("A timer on this host is about to roll that change back."),
                tr!("Repeat the interrupted command, or wait {seconds} s and run again.", seconds = SECONDS),
            ))
        })
    }

    /// Whether etcd restarts on a host, or may do so when its timer fires.
    pub(super) fn restarts_etcd(&self, progress: &HostProgress) -> bool {
        let mut proofs = self.proofs_of.get(&progress.restarts.node.name).into_iter().flatten();
        !progress.restarts.of(&[Program::Etcd]).is_empty()
            || (!progress.unconfirmed.is_empty() && proofs.any(|proof| proof.claim.program() == Some(Program::Etcd)))
    }

    pub(super) fn plan_probation(&self, cx: &Ctx, progress: &HostProgress, writes: &HostWrites, plan: &mut Plan) {
        let restarts = &progress.restarts;
        let host = &restarts.node.name;
        let proofs = || self.proofs_of.get(host).into_iter().flatten();
        let timer = self.timer(cx, progress);
        let is_server = timer
            .pods
            .iter()
            .chain(restarts.components.iter().map(|one| &one.program))
            .any(|program| matches!(program, Program::Apiserver | Program::Etcd));
        let recovery = (is_server && cx.answering().any(|master| master.name == *host))
            .then(|| ApiserverHealthy(cx.api_at(&restarts.node)));
        plan.on_probation(host, timer, recovery, |plan| {
            if !progress.files.is_empty() {
                restarts.withdraw(cx, plan);
                plan.in_parallel(vec![writes.clone()]);
            }
            restarts.plan_alone(cx, plan);
            for proof in proofs() {
                if proof.claim != Claim::ShutsDownGracefully {
                    plan.wait(proof.clone(), PROVES_WITHIN);
                } else if let Some(restart) = restart_again(
                    cx,
                    &restarts.node,
                    &proofs().filter_map(|one| one.claim.flag("shutdown-delay-duration")).collect::<String>(),
                ) {
                    plan.add(WatchShutdown(restart));
                }
            }
        });
    }
}

/// The restart of an apiserver that already has its new shutdown delay.
fn restart_again(cx: &Ctx, node: &Node, delay: &str) -> Option<crate::actions::recycle::Recycle> {
    let mut apiserver = cx.observed.host(&node.name)?.components.get(Program::Apiserver)?.clone();
    apiserver.flags.insert("shutdown-delay-duration".into(), delay.into());
    HostRestarts::with(node, [&apiserver]).recycle(cx, &[Program::Apiserver], Outdated::AllBut(Vec::new()))
}

impl Progress {
    /// The timer of a host. It restarts whatever has read the files.
    fn timer(&self, cx: &Ctx, progress: &HostProgress) -> RollbackTimer {
        let restarts = &progress.restarts;
        let host = &restarts.node.name;
        let mut files = progress.unconfirmed.clone();
        let written = progress.files.iter().map(|(change, _)| change.path().to_owned());
        files.extend(written.filter(|path| !progress.unconfirmed.contains(path)));
        // After an interruption, the programs with proofs can have restarted already.
        let proofs = self.proofs_of.get(host).into_iter().flatten().filter(|_| !progress.unconfirmed.is_empty());
        let tested = proofs.filter_map(|proof| proof.claim.program());
        let mut programs: Vec<_> = tested.chain(restarts.components.iter().map(|one| one.program)).collect();
        let has_manifest = files.iter().any(|path| path.starts_with(&cx.layout(host).kube.manifests));
        programs.extend((has_manifest || restarts.kubelet != Kubelet::Stays).then_some(Program::Kubelet));
        programs.sort();
        programs.dedup();
        let components: Vec<&Component> =
            programs.into_iter().filter_map(|program| cx.observed.host(host)?.components.get(program)).collect();
        let unit = |one: &&Component| if let Runs::Unit(unit) = &one.runs { Some(unit.clone()) } else { None };
        RollbackTimer {
            seconds: SECONDS,
            files,
            units: components.iter().filter_map(unit).collect(),
            pods: components.iter().filter(|one| unit(one).is_none()).map(|one| one.program).collect(),
        }
    }
}

//! The undo of a rollout: it restores the files, and restarts what has read the new ones.

use super::{
    HostRestarts, Progress,
    progress::HostProgress,
    readers::{LEADERS, SERVERS},
};
use crate::{
    actions::{recycle::Outdated, restart::Daemon},
    change::{FileChange, Order},
    cluster::Role,
    inspect::transition::ProcessId,
    pki::now,
    remote::Program,
    steps::prelude::*,
};

/// Adds the undo of a rollout.
pub(super) fn undo(cx: &Ctx, step: &About, progress: &Progress, plan: &mut Plan) {
    let Some(latest) = progress.rollout.way_back.until() else { return };
    let until = |change: &FileChange| change.old_expiry().map_or(latest, |expiry| expiry.min(latest));
    let restorable = || progress.unwritten().filter(|change| change.is_restorable);
    // An interrupted run can have written all files.
    let restores = progress.unwritten().next().is_none() || restorable().any(|change| until(change) > now());
    let restore = |hosts: &[&HostProgress], plan: &mut Plan| {
        for (change, _) in hosts.iter().flat_map(|host| &host.files).filter(|(change, _)| change.is_restorable) {
            let path = change.path().to_owned();
            let backup = progress.copy_of(cx, step, &path);
            // An expired one is listed too, or else `banister undo` would roll back an earlier procedure.
            plan.undo(match until(change) {
                i64::MAX => UndoAction::run(&change.host, Do::RestoreFile { path, backup }),
                until => UndoAction::RestoreCert { host: change.host.to_string(), path, backup, until },
            });
        }
    };
    let hosts: Vec<_> = progress.hosts.iter().collect();
    if !restores || progress.rollout.order == Order::WriteAllThenRestart {
        restore(&hosts, plan);
    } else {
        // kubelet restarts a pod as soon as its manifest is restored, so each master must be back before the next one begins.
        let is_worker = |host: &HostProgress| host.restarts.node.role == Role::Worker;
        for group in hosts.chunk_by(|one, next| is_worker(one) && is_worker(next)).rev() {
            restore(group, plan);
            undo_restarts(cx, &group.iter().rev().map(|host| host.restarts.clone()).collect::<Vec<_>>(), plan);
        }
    }
    if !restores {
        plan.show_no_undo(if restorable().next().is_some() {
            trs!("not needed: the old certificates have expired")
        } else {
            trs!("not needed: it only replaces missing or unusable files")
        });
    }
}

/// Restarts each of these whose process is no longer the one from before the change.
pub fn undo_restarts(cx: &Ctx, hosts: &[HostRestarts], plan: &mut Plan) {
    let restart = |daemon: Daemon, old: ProcessId| UndoAction::Restart {
        restart: daemon.restart().into(),
        unless: (old.pid, old.start),
    };
    for host in hosts {
        if host.has_new_units {
            plan.undo_run(&host.node.name, Do::DaemonReload);
        }
        if let Some(old) = host.kubelet_process {
            plan.undo(restart(cx.kubelet(&host.node.name), old));
        }
        for (daemon, old) in host.others().filter_map(|one| cx.daemon(&host.node, one).zip(ProcessId::of(one))) {
            plan.undo(restart(daemon, old));
        }
    }
    let recycle = |programs: &[Program], plan: &mut Plan| {
        for one in hosts.iter().filter_map(|host| host.recycle(cx, programs, Outdated::AllBut(host.processes()))) {
            plan.undo(UndoAction::Recycle { recycle: one.into() });
        }
    };
    recycle(&SERVERS, plan);
    for (container, old) in hosts.iter().flat_map(|host| &host.containers) {
        plan.undo(UndoAction::RestartInPod { restart: container.clone().into(), unless: (old.pid, old.start) });
    }
    recycle(&LEADERS, plan);
}

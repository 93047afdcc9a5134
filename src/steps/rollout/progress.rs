//! How far a rollout has come. It is read from the hosts, so that any machine can resume.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;

use super::{
    HostRestarts,
    earlier::{Earlier, stat_written},
    readers::{is_defined_by, must_restart},
};
use crate::{
    change::{FileChange, Order, Proof, Rollout},
    inspect::{Runs, read_running, side_by_side, transition::ProcessId},
    remote::Program,
    steps::prelude::*,
};

/// What remains of a rollout.
pub struct Progress {
    pub(super) rollout: Rollout,
    /// The hosts that have something to do.
    pub(super) hosts: Vec<HostProgress>,
    /// The paths and the proofs of each host, if the rollout is on probation.
    pub(super) files_of: BTreeMap<HostName, Vec<PathBuf>>,
    pub(super) proofs_of: BTreeMap<HostName, Vec<Proof>>,
}

pub(super) struct HostProgress {
    /// The files that remain to be written, each with its current state.
    pub files: Vec<(FileChange, FileState)>,
    /// The restarts that belong to these writes. With [`Order::WriteAllThenRestart`], a later step has most of them.
    pub restarts: HostRestarts,
    /// The files of an earlier run that a timer on the host is going to roll back.
    pub unconfirmed: Vec<PathBuf>,
}

pub fn changed_since(host: Option<&HostName>, path: &Path) -> Finding {
    Finding::block(
        host,
        tr!("{thing} has changed since the plan was shown", thing = path.display()),
        trs!("banister would overwrite or delete the work of another person or program"),
        trs!("run again, and check the new plan"),
    )
}

impl Progress {
    /// `step` names the directory of the rollback copies.
    pub(in crate::steps) async fn read(cx: &Ctx, step: &About, mut rollout: Rollout) -> Result<Self> {
        let files = std::mem::take(&mut rollout.files);
        let own = files.chunk_by(|a, b| a.host == b.host).filter_map(|own| Some((cx.cluster.node(&own[0].host)?, own)));
        let reads: Vec<_> = own.map(|(node, own)| HostProgress::read(cx, step, rollout.order, node, own)).collect();
        let mut hosts: Vec<_> = side_by_side(reads).try_collect().await?;
        hosts
            .retain(|host| !host.files.is_empty() || !host.restarts.names().is_empty() || !host.unconfirmed.is_empty());
        let mut progress = Self { files_of: BTreeMap::new(), proofs_of: BTreeMap::new(), rollout, hosts };
        for change in files.iter().filter(|_| progress.rollout.order == Order::OnProbation) {
            progress.files_of.entry(change.host.clone()).or_default().push(change.path().to_owned());
        }
        for proof in std::mem::take(&mut progress.rollout.proofs) {
            progress.proofs_of.entry(proof.host.clone()).or_default().push(proof);
        }
        Ok(progress)
    }

    pub(in crate::steps) fn unwritten(&self) -> impl Iterator<Item = &FileChange> {
        self.hosts.iter().flat_map(|host| &host.files).map(|(change, _)| change)
    }

    /// The first file that has neither its old nor its new content.
    pub(in crate::steps) fn unexpected(&self) -> Option<&FileChange> {
        let mut all = self.hosts.iter().flat_map(|host| &host.files);
        let found = all.find(|(change, now)| now.sha256 != change.old.file.sha256);
        found.map(|(change, _)| change)
    }

    /// The hosts that are not done. An optional file does not count.
    pub(in crate::steps) fn hosts(&self) -> impl Iterator<Item = &HostName> {
        let is_open = |host: &&HostProgress| {
            host.files.iter().any(|(change, _)| !change.is_optional) || !host.restarts.names().is_empty()
        };
        self.hosts.iter().filter(is_open).map(|host| &host.restarts.node.name)
    }
}

impl HostProgress {
    async fn read(cx: &Ctx, step: &About, order: Order, node: &Node, changes: &[FileChange]) -> Result<Self> {
        let paths: Vec<_> = changes.iter().map(|change| change.path().to_owned()).collect();
        let states = match order {
            Order::HostByHost | Order::OnProbation => stat_written(cx, step, &node.name, paths).await?,
            Order::WriteAllThenRestart => {
                cx.on(&node.name).stat_all(paths).await?.into_iter().map(|now| (now, false)).collect()
            }
        };
        let all = || changes.iter().zip(&states);
        let unwritten = all().filter(|(change, (now, _))| !change.is_written(now));
        let files = unwritten.map(|(change, (now, _))| (change.clone(), now.clone())).collect();
        let mut restarts = HostRestarts::none(node);
        let unconfirmed = match order {
            Order::OnProbation => cx.on(&node.name).unconfirmed_files().await?,
            Order::HostByHost | Order::WriteAllThenRestart => Vec::new(),
        };
        let Some(seen) = cx.observed.host(&node.name).filter(|_| order != Order::WriteAllThenRestart) else {
            return Ok(Self { files, restarts, unconfirmed });
        };
        let earlier = Earlier::of_check(seen);
        let processes = read_running(&cx.remote.cached(), &node.name).await?;
        for running in processes.iter().filter(|one| one.is_managed()) {
            // Only the preflight check has read the units.
            let installed = seen.components.get(running.program).unwrap_or(running);
            let is_missed = |file: &FileState, is_written| {
                ProcessId::of(running).is_some_and(|process| earlier.predates(process, file, is_written))
            };
            let mut new = all().filter(|(change, (now, is_written))| {
                // kubelet writes its own kubeconfig after its first start, so the time of a file alone tells nothing.
                let may_be_unread = *is_written || change.may_be_unread || unconfirmed.contains(&now.path);
                !change.is_written(now) || (may_be_unread && is_missed(now, *is_written))
            });
            let is_reader = |change: &FileChange| {
                change.defines == Some(running.program)
                    || [running, installed].iter().any(|one| must_restart(seen, one, change.path(), change.holds))
            };
            if new.clone().any(|(change, _)| is_reader(change)) {
                restarts.add(running);
            }
            if new.any(|(change, _)| change.defines == Some(running.program) || is_defined_by(installed, change.path()))
            {
                if let Runs::Unit(_) = installed.runs {
                    restarts.has_new_units = true;
                } else {
                    restarts.hasten_pods();
                    restarts.can_stop_first |= running.program == Program::Apiserver;
                }
            }
        }
        if order != Order::WriteAllThenRestart {
            restarts.add_dependent_apiserver(&processes);
        }
        Ok(Self { files, restarts, unconfirmed })
    }
}

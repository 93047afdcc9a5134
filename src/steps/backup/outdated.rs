//! Deletes the snapshots, kubeconfigs and rollback copies of earlier changes, on the hosts and on this machine.

use std::collections::BTreeSet;

use futures::TryStreamExt as _;

use super::{files, snapshot};
use crate::{
    actions::{local::DeleteLocalDirs, run::RunOps},
    backups,
    cluster::BackupName,
    inspect::side_by_side,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("backup.outdated", Risk::Reversible, EtcdNeed::NotNeeded);

/// A complete change that is not among the latest ones.
pub struct Outdated {
    pub name: BackupName,
    /// If so, it keeps the rollback copies that its undo reads.
    pub can_roll_back: bool,
}

pub struct DeleteOutdated(pub Vec<Outdated>);

pub struct Copies {
    on_hosts: Vec<RunOps>,
    local: Vec<PathBuf>,
    /// Whether this run has made copies of its own. If not, it is not one of the latest changes.
    has_own: bool,
}

fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// The directories of changes on this machine.
fn local_dirs(cx: &Ctx) -> Vec<(BackupName, PathBuf)> {
    let named = |path: PathBuf| Some((BackupName::parse(path.file_name()?.to_str()?)?, path));
    entries(&cx.local_dir).filter_map(named).collect()
}

async fn deletions_on(cx: &Ctx, node: &Node, due: &[&Outdated]) -> Result<RunOps> {
    let mut paths = Vec::new();
    for dir in cx.rollback_dirs(&node.name).await? {
        match due.iter().find(|one| one.name == dir.name) {
            Some(Outdated { can_roll_back: false, .. }) => paths.push(dir.path),
            Some(_) if !cx.cluster.is_worker(&node.name) => {
                let mut names = cx.on(&node.name).names(&dir.path).await?;
                names.retain(|name| name == files::DIR || *name == snapshot::file_name(&node.name));
                paths.extend(names.iter().map(|name| dir.path.join(name)));
            }
            _ => {}
        }
    }
    Ok(RunOps {
        host: node.name.clone(),
        title: tr!("delete the outdated copies in {dir}", dir = cx.cluster.backup_dir.display()),
        ops: paths.into_iter().map(|path| Do::RemoveTree { path }.into()).collect(),
    })
}

impl StepOn<Cluster> for DeleteOutdated {
    const ABOUT: &'static About = &ABOUT;
    const HAS_FIXED_PLAN: bool = true;
    const IS_OPTIONAL: bool = true;
    type State = Copies;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Copies> {
        let mut names = BTreeSet::new();
        for master in cx.answering() {
            names.extend(cx.on(&master.name).names(&cx.cluster.backup_dir).await?);
        }
        let here = local_dirs(cx);
        // A restore can need the latest snapshot, even if several changes without one have followed.
        let with_snapshot = here.iter().filter(|(_, dir)| entries(dir).any(|file| backups::is_snapshot(&file)));
        let latest_snapshot = with_snapshot.map(|(name, _)| name).max_by_key(|name| name.at);
        // Without its mark, the directory tells that an addition has to continue.
        let is_marked =
            |name: &BackupName| name.hosts.is_empty() || names.contains(&BackupName::complete(&name.to_string()));
        let due: Vec<_> =
            self.0.iter().filter(|one| Some(&one.name) != latest_snapshot && is_marked(&one.name)).collect();

        let reads: Vec<_> = cx.staying_hosts().map(|node| deletions_on(cx, node, &due)).collect();
        let mut on_hosts: Vec<_> = side_by_side(reads).try_collect().await?;
        on_hosts.retain(|one| !one.ops.is_empty());
        let is_due = |name: &BackupName| due.iter().any(|one| one.name == *name);
        let mut local: Vec<_> = here.iter().filter(|(name, _)| is_due(name)).map(|(_, dir)| dir.clone()).collect();
        local.sort();
        let has_own = names.contains(&cx.backup_name) || cx.local_dir.join(&cx.backup_name).exists();
        Ok(Copies { on_hosts, local, has_own })
    }

    fn follows(&self, _: &Ctx, copies: &Copies) -> bool {
        !copies.on_hosts.is_empty() || !copies.local.is_empty()
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, copies: &Copies) -> Probe {
        if copies.has_own && self.follows(cx, copies) {
            Probe::Todo(tr!("earlier changes have left copies of keys and Secrets"))
        } else {
            Probe::Done(tr!("no copies of earlier changes are due for deletion"))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, copies: Copies, plan: &mut Plan) -> Result<()> {
        if !copies.local.is_empty() {
            plan.add(DeleteLocalDirs(copies.local));
        }
        plan.in_batches(cx.cluster.worker_batches(), copies.on_hosts);
        Ok(())
    }
}

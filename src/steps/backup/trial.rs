//! Runs the trial restore for an existing backup, in a temporary directory on one etcd host.

use super::save::no_space;
use crate::{
    backups::Blob,
    inspect::restore::LocalSnapshot,
    remote::{
        etcd::Version,
        op::{FirstMember, Owner, RestoreOp},
        script::processes::Program,
    },
    steps::{
        prelude::*,
        restore::trial::{Trial, add_tools, add_upload, check_tools},
    },
};

pub const ABOUT: About = About::new("backup.trial", Risk::Reversible, EtcdNeed::NotNeeded);

/// The snapshot, its restored copy, and the copy that a defragmentation writes.
const COPIES: u64 = 3;
/// Bytes for etcd's binaries, and for the write-ahead logs of the temporary and the running etcd.
const RESERVE: u64 = 384 << 20;
/// Any distance tests that the revision can be raised.
const BUMP: i64 = 1_000_000_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrialRestore {
    pub file: LocalSnapshot,
    pub snapshot: Blob,
    pub revision: i64,
    /// Of the etcd that wrote the snapshot.
    pub version: Option<Version>,
}

impl StepOn<Node> for TrialRestore {
    const ABOUT: &'static About = &ABOUT;
    /// The number of keys, once the trial has passed.
    type State = Option<u64>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        Trial::counted_keys(cx, &node.name).await
    }

    fn probe(&self, _: &Ctx, _: &Node, keys: &Self::State) -> Probe {
        match keys {
            Some(keys) => Probe::Done(tr!("a temporary etcd has served the {keys} keys of the backup", keys)),
            None => Probe::Todo(tr!("the backup has not been restored yet")),
        }
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let host = &node.name;
        let dir = &cx.cluster.backup_dir;
        let needed = self.snapshot.size.saturating_mul(COPIES).saturating_add(RESERVE);
        let free = cx.on(host).facts(&[], vec![dir.clone()]).await?.free.get(dir).copied();
        let full = free.filter(|free| *free < needed).map(|free| no_space(Some(host), dir, free, needed));
        let other_version = crate::inspect::restore::check_version(&cx.observed, host, self.version);
        Ok(full.into_iter().chain(other_version).chain(check_tools(cx, host).await?).collect())
    }

    async fn preview(&self, cx: &Ctx, node: &Node, _: Self::State, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let dir = cx.backup_dir();
        let etcd = cx.observed.host(host).and_then(|seen| seen.components.get(Program::Etcd)?.process.as_ref());
        let bin = add_tools(cx, host, etcd.map(|process| process.pid), plan).await?;
        // The search for sources skips hidden files, so no restore relies on this temporary one.
        let snapshot = dir.join(".snapshot");
        add_upload(cx, &self.file, self.snapshot.clone(), host, &snapshot, plan);
        let member = FirstMember {
            name: "trial".into(),
            peer_urls: vec!["http://localhost:2380".into()],
            token: cx.backup_name.clone(),
            revision: self.revision.saturating_add(BUMP),
            owner: Owner::root(),
        };
        let quota = cx.cluster.members().filter_map(|node| cx.observed.quota_in_flags(&node.name)).min();
        let size = self.snapshot.size;
        let trial =
            Trial { host: host.clone(), bin, snapshot, size, data: dir.clone(), member, quota, clears_corrupt: false };
        trial.add_to(cx, plan);
        plan.run(host, RestoreOp::DropStaged { data: dir.clone() });
        plan.undo_run(host, RestoreOp::DropStaged { data: dir.clone() }.into());
        plan.undo_run(host, Do::RemoveTree { path: dir });
        Ok(())
    }
}

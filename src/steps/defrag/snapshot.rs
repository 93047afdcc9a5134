//! Saves a snapshot before the history is dropped.

use std::sync::Arc;

use super::{Work, blockers, work::follower};
use crate::{
    actions::stream_snapshot::StreamSnapshot,
    steps::{
        backup::snapshot::{self, Snapshot, SnapshotState},
        prelude::*,
    },
};

pub const EXTERNAL: About = About::new("defrag.snapshot", Risk::Reversible, EtcdNeed::NotNeeded);

/// The usual snapshot, but a NOSPACE alarm does not block it.
pub struct OnMaster(pub Arc<Work>);

impl StepOn<Cluster> for OnMaster {
    const ABOUT: &'static About = &snapshot::ABOUT;
    type State = SnapshotState;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<SnapshotState> {
        Snapshot.read(cx, cluster).await
    }

    fn probe(&self, cx: &Ctx, cluster: &Cluster, state: &SnapshotState) -> Probe {
        Snapshot.probe(cx, cluster, state)
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, state: SnapshotState, plan: &mut Plan) -> Result<()> {
        self.0.show_usage(cx, plan).await;
        Snapshot.preview(cx, cluster, state, plan).await
    }

    fn etcd_need(&self, _: &Ctx) -> EtcdNeed {
        EtcdNeed::NotNeeded
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        blockers::now(cx).await
    }
}

/// For an etcd on hosts of its own, where banister may have no login.
pub struct External(pub Arc<Work>);

fn file(cx: &Ctx) -> PathBuf {
    cx.local_dir.join(&cx.backup_name).join("etcd-external.db")
}

impl StepOn<Cluster> for External {
    const ABOUT: &'static About = &EXTERNAL;
    /// Whether a recent file exists.
    type State = bool;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<bool> {
        let written = tokio::fs::metadata(file(cx)).await.and_then(|found| found.modified());
        Ok(written.is_ok_and(|at| at.elapsed().unwrap_or_else(|e| e.duration()) < snapshot::FRESH))
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, exists: &bool) -> Probe {
        if *exists {
            Probe::Done(tr!("the snapshot is in {file}", file = file(cx).display()))
        } else {
            Probe::Todo(tr!("no verified snapshot from the last hour on this machine"))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        self.0.show_usage(cx, plan).await;
        let Some(of) = cx.observed.database(follower(&cx.membership().await?)?) else {
            return fail(tr!("etcd does not answer"));
        };
        plan.add(StreamSnapshot { of, file: file(cx) });
        plan.note(trs!("the snapshot contains every Secret of the cluster: protect the local copy like a private key"));
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        blockers::now(cx).await
    }
}

//! Saves a snapshot before the history is dropped.

use std::sync::Arc;

use super::{Work, blockers};
use crate::steps::{
    backup::{
        external,
        snapshot::{self, Snapshot, SnapshotState},
    },
    prelude::*,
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

impl StepOn<Cluster> for External {
    const ABOUT: &'static About = &EXTERNAL;
    /// Whether a recent file exists.
    type State = bool;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<bool> {
        external::External.read(cx, cluster).await
    }

    fn probe(&self, cx: &Ctx, cluster: &Cluster, exists: &bool) -> Probe {
        external::External.probe(cx, cluster, exists)
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, exists: bool, plan: &mut Plan) -> Result<()> {
        self.0.show_usage(cx, plan).await;
        external::External.preview(cx, cluster, exists, plan).await
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        blockers::now(cx).await
    }
}

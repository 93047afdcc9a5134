//! Drops the old revisions of all keys.

use std::sync::Arc;

use super::{Work, blockers};
use crate::steps::prelude::*;

pub const ABOUT: About = About::new("defrag.compact", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct CompactHistory(pub Arc<Work>);

impl StepOn<Cluster> for CompactHistory {
    const ABOUT: &'static About = &ABOUT;
    /// Whether they are gone.
    type State = bool;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<bool> {
        Ok(cx.etcd.is_compacted_to(&cx.membership().await?, self.0.compact.revision).await?)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, is_compacted: &bool) -> Probe {
        let revision = self.0.compact.revision;
        if *is_compacted {
            Probe::Done(tr!("etcd has no history before revision {revision}", revision))
        } else {
            Probe::Todo(tr!("etcd has history before revision {revision}", revision))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        self.0.show_usage(cx, plan).await;
        plan.call_etcd(&cx.etcdctl(), self.0.compact.clone());
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        blockers::now(cx).await
    }
}

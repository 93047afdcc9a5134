//! Backs up an etcd on hosts of its own, where banister may have no login.

use super::snapshot::{FRESH, describe_protection};
use crate::{
    actions::stream_snapshot::StreamSnapshot,
    steps::{defrag::follower, prelude::*},
};

pub const ABOUT: About = About::new("backup.external", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct External;

fn file(cx: &Ctx) -> PathBuf {
    cx.local_file("etcd-external.db")
}

impl StepOn<Cluster> for External {
    const ABOUT: &'static About = &ABOUT;
    /// Whether a recent file exists.
    type State = bool;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<bool> {
        let written = tokio::fs::metadata(file(cx)).await.and_then(|found| found.modified());
        Ok(written.is_ok_and(|at| at.elapsed().unwrap_or_else(|e| e.duration()) < FRESH))
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, exists: &bool) -> Probe {
        if *exists {
            Probe::Done(tr!("the snapshot is in {file}", file = file(cx).display()))
        } else {
            Probe::Todo(tr!("no verified snapshot from the last hour on this machine"))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        let Some(of) = cx.observed.database(follower(&cx.membership().await?)?) else {
            return fail(tr!("etcd does not respond"));
        };
        plan.call_etcd(&cx.etcdctl(), StreamSnapshot { of, file: file(cx), encrypt_to: cx.cluster.encrypt_to.clone() });
        describe_protection(cx, plan);
        Ok(())
    }
}

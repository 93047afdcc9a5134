//! Stops masters that have returned with their data from before the restore.

use std::sync::Arc;

use super::parts::{is_placed, parts, stop_all};
use crate::{
    actions::restore::{Part, Starter},
    inspect::{
        POD_PROGRAMS,
        restore::{Recovery, Survivor},
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("restore.fence", Risk::Quorum, EtcdNeed::NotNeeded);

pub struct Fence(pub Arc<Recovery>);

/// Whether a component runs, or can start by itself.
async fn is_active(cx: &Ctx, one: &Survivor) -> Result<bool> {
    let parts = parts(cx, one, &POD_PROGRAMS);
    for part in &parts {
        let starts = match &part.starter {
            Starter::Unit(unit) => cx.on(one.host()).unit(unit).await?.enabled == "enabled",
            Starter::Pod { manifest, .. } => cx.on(one.host()).stat(manifest).await?.kind == FileKind::File,
        };
        if starts {
            return Ok(true);
        }
    }
    Ok(!Part::running(&cx.remote, one.host(), &parts).await?.is_empty())
}

impl StepOn<Cluster> for Fence {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<Survivor>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let members = cx.observed.etcd.as_ref().ok().filter(|seen| seen.cluster_id == self.0.record.cluster);
        let mut old = Vec::new();
        for one in self.0.others() {
            let is_joining = members.is_some_and(|seen| seen.by_peer_url(&one.peer_urls()[0]).is_some());
            if !is_joining && !is_placed(cx, &self.0, one).await? && is_active(cx, one).await? {
                old.push(one.clone());
            }
        }
        Ok(old)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, old: &Self::State) -> Probe {
        if old.is_empty() {
            return Probe::Done(tr!("no reachable master can start with old data"));
        }
        Probe::Todo(tr!("{hosts} may serve stale data", hosts = join(old.iter().map(Survivor::host))))
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, old: Self::State, plan: &mut Plan) -> Result<()> {
        let hosts = join(old.iter().map(Survivor::host));
        stop_all(cx, &self.0, &old, plan);
        if self.0.ends_quorum {
            plan.warn(tr!(
                "{hosts} formed a separate quorum: data written there will not be merged into the cluster",
                hosts
            ));
        }
        plan.view.word = Some(cluster.name.clone());
        plan.view.unavailable = Some(tr!("the API on {host}; its clients connect to the other masters", host = hosts));
        Ok(())
    }
}

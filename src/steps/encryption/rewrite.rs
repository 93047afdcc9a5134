//! Encrypts the stored objects with the new key, and verifies the result of the whole change.

use std::sync::Arc;

use super::KeyChange;
use crate::{
    actions::rewrite::{CompactAll, Rewrite, api_path},
    formats::encryption::KeyRound,
    inspect::encryption::Census,
    remote::kube::KubeLook,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("encryption.rewrite", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const VERIFY: About = About::new("encryption.verify", Risk::ReadOnly, EtcdNeed::NotNeeded);

pub struct RewriteAll(pub Arc<KeyChange>);
pub struct Verify(pub Arc<KeyChange>);

pub struct Rewritten {
    census: Census,
    /// Whether every apiserver writes with the new key.
    is_due: bool,
    is_compacted: bool,
}

impl KeyChange {
    async fn census(&self, cx: &Ctx) -> Result<Census> {
        Ok(self.scope.count(&cx.etcd, std::slice::from_ref(&self.key)).await?)
    }

    fn probe(&self, census: &Census) -> Probe {
        if !census.others.is_empty() {
            return Probe::Todo(tr!(
                "etcd still has objects without the new key: {counts}",
                counts = Census::words(&census.others)
            ));
        }
        let count: u64 = census.readable.values().sum();
        let resources = listed(&self.scope.resources);
        Probe::Done(tr!(
            "etcd stores all {resources} with the key {name} ({count} objects)",
            resources,
            name = self.key.name(),
            count
        ))
    }
}

impl StepOn<Cluster> for RewriteAll {
    const ABOUT: &'static About = &ABOUT;
    type State = Rewritten;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Rewritten> {
        // An interrupted run can have stored all objects, but left their old values in the history.
        let members = cx.observed.etcd.iter().flat_map(|seen| &seen.members);
        let revision = members.flat_map(|member| &member.status).map(|status| status.revision).min().unwrap_or(1);
        let is_compacted = async { Ok(cx.etcd.is_compacted_to(&cx.membership().await?, revision).await?) };
        let (census, behind, is_compacted) =
            tokio::try_join!(self.0.census(cx), self.0.behind(cx, KeyRound::Promote), Box::pin(is_compacted))?;
        Ok(Rewritten { census, is_due: behind.is_none(), is_compacted })
    }

    fn follows(&self, _: &Ctx, state: &Rewritten) -> bool {
        !state.is_due
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &Rewritten) -> Probe {
        match self.0.probe(&state.census) {
            Probe::Done(_) if !state.is_compacted => Probe::Todo(tr!("etcd's history still has the old values")),
            other => other,
        }
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        Ok(Vec::from_iter(self.0.behind(cx, KeyRound::Promote).await?))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: Self::State, plan: &mut Plan) -> Result<()> {
        let apis = self.0.files.iter().map(|(node, _)| cx.api_at(node)).collect();
        plan.add(Rewrite { apis, scope: self.0.scope.clone(), key: self.0.key.clone() });
        plan.call_etcd(&cx.etcdctl(), CompactAll);
        plan.view.unavailable =
            Some(tr!("nothing, but clients that watch these objects receive an update for each one"));
        Ok(())
    }
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &VERIFY;
    /// The result of the scan, or what is missing.
    type State = Result<Census, String>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let last = if self.0.first.is_some() { KeyRound::Retire } else { KeyRound::Promote };
        if let Some(late) = self.0.behind(cx, last).await? {
            return Ok(Err(late.headline()));
        }
        let read_all = |at| async move {
            let api = KubeLook::open(&cx.remote, &at).await?;
            for resource in &self.0.scope.resources {
                let Some((base, name)) = api_path(&api, resource).await? else { continue };
                api.list(&format!("{base}/{name}"), |_| None::<()>).await?;
            }
            Result::<()>::Ok(())
        };
        let reads: Vec<_> = self.0.files.iter().map(|(node, _)| read_all(cx.api_at(node))).collect();
        futures::future::try_join_all(reads).await?;
        self.0.census(cx).await.map(Ok)
    }

    fn follows(&self, _: &Ctx, state: &Self::State) -> bool {
        !state.as_ref().is_ok_and(|census| census.others.is_empty())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &Self::State) -> Probe {
        state.as_ref().map_or_else(|why| Probe::Todo(why.clone()), |census| self.0.probe(census))
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, _: Self::State, _: &mut Plan) -> Result<()> {
        Ok(())
    }

    fn remarks(&self, cx: &Ctx, state: &Self::State) -> Vec<Remark> {
        let Probe::Done(stored) = self.probe(cx, &cx.cluster, state) else { return Vec::new() };
        let read = tr!("every apiserver has read all {resources}", resources = listed(&self.0.scope.resources));
        [stored, read].map(Remark::Verified).into_iter().chain(self.0.remarks.iter().cloned()).collect()
    }
}

//! Updates `--initial-cluster` in every etcd.conf, without a restart. etcd ignores the flag once it has data, but you
//! need the right list when you rebuild a member.

use std::collections::BTreeSet;

use crate::{
    formats::{EditError, etcd_conf},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("etcd.conf", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct UpdateConf(pub MasterList);

/// The text with these members in its list, unless it has them already in any order, or has no list.
fn with_members(text: &str, members: &[(String, String)]) -> Result<String, EditError> {
    let listed = etcd_conf::initial_cluster(text)?;
    let is_stale = listed.is_some_and(|listed| BTreeSet::from_iter(&listed) != BTreeSet::from_iter(members));
    if is_stale { etcd_conf::with_initial_cluster(text, members) } else { Ok(text.to_owned()) }
}

impl StepOn<Cluster> for UpdateConf {
    const ABOUT: &'static About = &ABOUT;
    /// Each etcd.conf whose list differs from etcd's members.
    type State = Vec<Edit>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let members = super::members::initial_cluster(cx, &cx.membership().await?, &self.0.new);
        let mut stale = Vec::new();
        for node in self.0.hosts(cx) {
            let path = &cx.layout(node).etcd.config;
            // A new master without this file gets it when it joins.
            stale.extend(cx.edit(&ABOUT, &node.name, path, |text| with_members(text, &members)).await?);
        }
        Ok(stale)
    }

    fn follows(&self, cx: &Ctx, _: &Self::State) -> bool {
        cx.cluster.masters.remove.iter().any(|node| cx.observed.member(&cx.cluster, node).is_some())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, stale: &Self::State) -> Probe {
        if stale.is_empty() {
            return Probe::Done(trs!("every etcd.conf lists all members").into());
        }
        let hosts = join(stale.iter().map(|s| &s.host));
        Probe::Todo(tr!("--initial-cluster is out of date on {hosts}", hosts))
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, stale: Self::State, plan: &mut Plan) -> Result<()> {
        for edit in stale {
            plan.write(edit);
        }
        plan.note(trs!("etcd is not restarted: it ignores this flag once it has data"));
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, _: &Cluster, _: Self::State, _: String) -> Result<Vec<String>> {
        let seen = cx.membership().await?;
        let unhealthy: Vec<_> = seen.members.iter().filter(|m| !m.healthy()).map(|m| &m.name).collect();
        if !unhealthy.is_empty() {
            return fail(tr!("not healthy: {unhealthy}; check their journals", unhealthy = join(unhealthy)));
        }
        Ok(vec![trs!("every etcd.conf lists all members, and no etcd was restarted").into(), seen.voters().sentence()])
    }
}

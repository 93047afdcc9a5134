//! Updates `--initial-cluster` in every etcd.conf, without a restart. etcd ignores the flag once it has data, but you
//! need the right list when you rebuild a member.

use std::collections::BTreeSet;

use crate::{
    formats::etcd_conf,
    steps::{context::cannot_edit, prelude::*},
};

pub const ABOUT: About = About::new("etcd.conf", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct UpdateConf;

/// An etcd.conf whose list differs from etcd's members.
pub struct Stale {
    host: HostName,
    before: String,
    after: String,
}

impl StepOn<Cluster> for UpdateConf {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<Stale>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let path = &cx.cluster.etcd.config;
        let members = super::members::initial_cluster(cx, &cx.membership().await?, &cx.cluster.masters.add);
        let mut stale = Vec::new();
        for node in cx.with_new() {
            // A new master without this file gets it when it joins.
            let Some(before) = cx.on(&node.name).text(path).await? else { continue };
            let cannot_edit = cannot_edit(&node.name, path);
            let Some(listed) = etcd_conf::initial_cluster(&before).map_err(&cannot_edit)? else { continue };
            if listed.iter().collect::<BTreeSet<_>>() != members.iter().collect::<BTreeSet<_>>() {
                let after = etcd_conf::with_initial_cluster(&before, &members).map_err(&cannot_edit)?;
                stale.push(Stale { host: node.name.clone(), before, after });
            }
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

    async fn preview(&self, cx: &Ctx, _: &Cluster, stale: Self::State, plan: &mut Plan) -> Result<()> {
        let path = &cx.cluster.etcd.config;
        for Stale { host, before, after } in stale {
            let state = cx.on(&host).stat(path).await?;
            plan.edit_file(&host, &state, before, after, cx.kept(ABOUT.kind, path));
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

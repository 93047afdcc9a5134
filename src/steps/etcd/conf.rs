//! Updates `--initial-cluster` in every etcd.conf, without a restart. etcd ignores the flag once it has data, but you
//! need the right list when you rebuild a member.

use std::collections::BTreeSet;

use crate::{formats::etcd_conf, inspect::FlagSource, steps::prelude::*};

pub const ABOUT: About = About::new("etcd.conf", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct UpdateConf(pub MasterList);

/// A list of these members: the old one, if it has them already in any order.
fn with_members(old: &str, members: &[(String, String)]) -> String {
    let listed: BTreeSet<_> = old.split(',').filter_map(|entry| entry.split_once('=')).collect();
    let wanted: BTreeSet<_> = members.iter().map(|(name, url)| (name.as_str(), url.as_str())).collect();
    if listed == wanted { old.to_owned() } else { etcd_conf::join(members) }
}

impl StepOn<Cluster> for UpdateConf {
    const ABOUT: &'static About = &ABOUT;
    /// Each etcd.conf whose list differs from etcd's members.
    type State = Vec<Edit>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let members = super::members::initial_cluster(cx, &cx.membership().await?, &self.0.new);
        let mut stale = Vec::new();
        for node in self.0.hosts(cx) {
            let source = FlagSource::of_etcd(&cx.layout(node).etcd);
            // A new master without this file gets it when it joins.
            let list =
                cx.set_flag(&ABOUT, &node.name, &source, "initial-cluster", |old| with_members(old, &members)).await?;
            stale.extend(list.and_then(|list| list.edit));
        }
        Ok(stale)
    }

    fn follows(&self, cx: &Ctx, _: &Self::State) -> bool {
        cx.cluster.etcd().remove.iter().any(|node| cx.observed.member(&cx.cluster, node).is_some())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, stale: &Self::State) -> Probe {
        if stale.is_empty() {
            return Probe::Done(trs!("every etcd.conf lists all members").into());
        }
        let hosts = join(stale.iter().map(|s| &s.host));
        Probe::Todo(tr!("--initial-cluster is out of date on {hosts}", hosts))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, stale: Self::State, plan: &mut Plan) -> Result<()> {
        for edit in stale {
            let host = edit.host.clone();
            let is_unit = edit.file.path == cx.layout(&host).etcd.unit_file;
            plan.write(edit);
            if is_unit {
                plan.run(&host, Do::DaemonReload);
                plan.undo_run(&host, Do::DaemonReload);
            }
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

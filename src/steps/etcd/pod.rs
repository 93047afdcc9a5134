//! Takes removed members out of `--initial-cluster` in etcd's static pod. kubelet restarts the pod for that, and its apiserver
//! has no etcd during that time. So the cluster file must allow it.

use crate::{
    actions::{
        conditions::{EtcdRestarted, SETTLES},
        etcd::MoveLeaderAway,
    },
    formats::manifest,
    steps::{
        context::cannot_edit,
        control_plane::{apiserver::find_down, rollout::second_failure},
        prelude::*,
        safety::unhealthy,
    },
};

pub const ABOUT: About = About::new("leave.etcd-pod", Risk::Disruptive, EtcdNeed::TouchesMember);

const FLAG: &str = "initial-cluster";

pub struct UpdatePod;

pub struct Stale {
    before: String,
    after: String,
    goal: EtcdRestarted,
}

impl StepOn<Node> for UpdatePod {
    const ABOUT: &'static About = &ABOUT;
    type State = Option<Stale>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let host = &node.name;
        let path = &cx.layout(node).etcd.config;
        let cannot_edit = cannot_edit(&node.name, path);
        let Some(before) = cx.on(host).text(path).await? else { return Ok(None) };
        let Some(old) = manifest::flag(&before, FLAG).map_err(&cannot_edit)? else { return Ok(None) };
        let mut staying = cx.membership().await?;
        staying.members.retain(|member| !cx.is_leaving(member));
        let members: Vec<_> = staying.initial_cluster().iter().map(|(name, url)| format!("{name}={url}")).collect();
        let (after, list) = if old.split(',').all(|entry| members.iter().any(|member| member == entry)) {
            (before.clone(), old)
        } else {
            let list = members.join(",");
            (manifest::set_flag(&before, FLAG, &list).map_err(&cannot_edit)?, list)
        };
        let goal = EtcdRestarted { api: cx.api_at(node), initial_cluster: list };
        let is_stale = before != after || !cx.missing(&goal).await?.is_empty();
        Ok(is_stale.then_some(Stale { before, after, goal }))
    }

    fn probe(&self, cx: &Ctx, node: &Node, stale: &Self::State) -> Probe {
        if stale.is_none() {
            return Probe::Done(tr!("--initial-cluster has no removed member"));
        }
        if cx.cluster.masters.target().count() < 3 {
            return Probe::Blocked(vec![Finding::block(
                Some(&node.name),
                trs!("a restart of etcd needs at least three masters"),
                trs!("with fewer, etcd has no quorum during the restart"),
                trs!("remove `restart_etcd` from the cluster file, or add a master"),
            )]);
        }
        Probe::Todo(tr!("--initial-cluster is out of date on {hosts}", hosts = node.name))
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let others: Vec<_> = cx.answering().filter(|other| *other != node).collect();
        Ok(find_down(cx, others).await?.iter().map(|(other, seen)| second_failure(other, seen)).collect())
    }

    async fn preview(&self, cx: &Ctx, node: &Node, stale: Self::State, plan: &mut Plan) -> Result<()> {
        let (host, Some(Stale { before, after, goal })) = (&node.name, stale) else { return Ok(()) };
        if before != after {
            let path = &cx.layout(node).etcd.config;
            plan.add(MoveLeaderAway { host: host.clone() });
            plan.restarts_etcd(host);
            let edit = cx.overwrite(&ABOUT, host, path, Content::Text(after.clone())).await?;
            // An undo would restart all members without a wait, for a list that is wrong.
            plan.write_without_undo(edit.with_diff(before, after));
        }
        plan.wait(goal, SETTLES);
        plan.view.unavailable =
            Some(tr!("etcd and the API on {host}, for about a minute; requests to it can fail", host));
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, _: Self::State, found: String) -> Result<Vec<String>> {
        let seen = cx.membership().await?;
        match cx.member(&seen, node).filter(|member| !member.healthy()) {
            Some(member) => fail(unhealthy(member)),
            None => Ok(vec![found, seen.voters().sentence()]),
        }
    }
}

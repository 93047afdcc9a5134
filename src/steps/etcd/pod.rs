//! Takes removed members out of `--initial-cluster` in etcd's static pod. kubelet restarts the pod for that, and its apiserver
//! has no etcd during that time. So the cluster file must allow it.

use crate::{
    actions::{
        conditions::{EtcdRestarted, SETTLES},
        etcd::{MemberInSync, MoveLeaderAway},
        restart::Daemon,
        wait::Wait,
    },
    inspect::{FlagSource, leaving::check_restart},
    remote::script::processes::Program,
    steps::{
        control_plane::{apiserver::find_down, rollout::second_failure},
        prelude::*,
        safety::unhealthy,
    },
};

pub const ABOUT: About = About::new("leave.etcd-pod", Risk::Disruptive, EtcdNeed::TouchesMember);

const FLAG: &str = "initial-cluster";

pub struct UpdatePod;

/// What remains to be done until an etcd pod runs with the right list of members.
pub struct PendingPodUpdate {
    /// `None` if the manifest is up to date, but etcd has not restarted yet.
    edit: Option<Edit>,
    goal: EtcdRestarted,
}

impl StepOn<Node> for UpdatePod {
    const ABOUT: &'static About = &ABOUT;
    type State = Option<PendingPodUpdate>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let mut staying = cx.membership().await?;
        staying.members.retain(|member| !cx.is_leaving(member));
        let members: Vec<_> = staying.initial_cluster().iter().map(|(name, url)| format!("{name}={url}")).collect();
        let without_removed = |old: &str| {
            let all_stay = old.split(',').all(|entry| members.iter().any(|member| member == entry));
            if all_stay { old.to_owned() } else { members.join(",") }
        };
        let source = FlagSource::of_etcd(&cx.layout(node).etcd);
        let Some(list) = cx.set_flag(&ABOUT, &node.name, &source, FLAG, without_removed).await? else {
            return Ok(None);
        };
        let api = cx.api_at(if cx.cluster.is_etcd_host(node) { cx.source() } else { node });
        let goal = EtcdRestarted { host: node.name.clone(), api, initial_cluster: list.value };
        let is_stale = list.edit.is_some() || !cx.missing(&goal).await?.is_empty();
        Ok(is_stale.then_some(PendingPodUpdate { edit: list.edit, goal }))
    }

    fn probe(&self, cx: &Ctx, node: &Node, stale: &Self::State) -> Probe {
        if stale.is_none() {
            return Probe::Done(tr!("--initial-cluster does not list a removed member"));
        }
        if let Some(finding) = check_restart(&cx.cluster, Some(&node.name)) {
            return Probe::Blocked(vec![finding]);
        }
        Probe::Todo(tr!("--initial-cluster is out of date on {hosts}", hosts = node.name))
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let others: Vec<_> = cx.answering().filter(|other| *other != node).collect();
        Ok(find_down(cx, others).await?.iter().map(|(other, seen)| second_failure(other, seen)).collect())
    }

    async fn preview(&self, cx: &Ctx, node: &Node, stale: Self::State, plan: &mut Plan) -> Result<()> {
        let Some(PendingPodUpdate { edit, goal }) = stale else { return Ok(()) };
        let host = &node.name;
        if let Some(edit) = edit {
            plan.call_etcd(&cx.etcdctl_on(node), MoveLeaderAway { host: host.clone() });
            plan.restarts_etcd(host);
            let etcd = Daemon::static_pod(host, Program::Etcd, edit.file.path.clone(), SETTLES);
            // An undo would restart all members without a wait, for a list that is wrong.
            plan.reconfigure(&etcd, edit, Wait { condition: goal, limit: SETTLES }, None);
        } else {
            plan.wait(goal, SETTLES);
        }
        if cx.cluster.is_etcd_host(node) {
            let peer_url = cx.peer_url(&cx.membership().await?, node);
            plan.wait(MemberInSync { host: host.clone(), peer_url, voter: true }, SETTLES);
            plan.view.unavailable = Some(tr!("etcd on {host}, for about a minute", host));
            return Ok(());
        }
        cx.add_detours(node, plan).await?;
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

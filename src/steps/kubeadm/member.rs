//! Joins a new master to etcd with kubeadm, which adds a learner, starts it, and promotes it when it has caught up.

use super::join::{kubeadm_join, undo_join};
use crate::{
    actions::etcd::MemberInSync,
    cluster::Voters,
    engine::plan::QuorumChange,
    remote::etcd::{Member, Membership},
    remote::op::JoinPhase,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kubeadm.etcd", Risk::Quorum, EtcdNeed::AddsMember);

/// Time for the new voter to answer.
const ANSWERS: Duration = Duration::from_mins(2);

pub struct JoinEtcd;

impl StepOn<Node> for JoinEtcd {
    const ABOUT: &'static About = &ABOUT;
    type State = Membership;

    async fn read(&self, cx: &Ctx, _: &Node) -> Result<Membership> {
        cx.members_at_join().await
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &Membership) -> Probe {
        match cx.member(seen, node) {
            None => Probe::Todo(trs!("not a member yet").into()),
            Some(m) if !m.started() => Probe::Todo(trs!("added, but not started yet").into()),
            Some(m) if m.learner => Probe::Todo(trs!("still a learner").into()),
            Some(m) if !m.healthy() => Probe::Todo(super::super::safety::unhealthy(m)),
            Some(_) => Probe::Done(trs!("a healthy voter").into()),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Membership, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let etcd = &cx.layout(node).etcd;
        let peer_url = cx.peer_url(&seen, node);
        let before = seen.voters();
        let is_voter = cx.member(&seen, node).is_some_and(|m| !m.learner);
        let more = usize::from(!is_voter);
        plan.view.quorum = Some(QuorumChange {
            before,
            during: Voters { learners: before.learners + more, ..before },
            after: Voters { total: before.total + more, healthy: before.healthy + more, learners: 0 },
        });
        kubeadm_join(cx, node, &[JoinPhase::JoinEtcd], plan).await?;
        let in_sync = MemberInSync {
            host: host.clone(),
            unit: cx.layout(node).kube.kubelet_unit(),
            peer_url: peer_url.clone(),
            voter: true,
        };
        plan.wait(in_sync, ANSWERS);
        plan.undo(UndoAction::MemberRemove { host: cx.source().name.to_string(), name: host.to_string(), peer_url });
        plan.undo_run(host, Do::RemoveFiles { paths: etcd.manifest().into_iter().cloned().collect() });
        plan.undo_run(host, cx.move_etcd_data(node));
        undo_join(cx, node, plan);
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: Membership, found: String) -> Result<Vec<String>> {
        if !cx.member(&seen, node).is_some_and(Member::healthy) {
            return fail(tr!("{name}: not a healthy voter; check its journal", name = node.name));
        }
        Ok(vec![found, seen.voters().sentence()])
    }
}

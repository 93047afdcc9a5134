//! Promotes a learner that has caught up to voter.

use super::members::joining;
use crate::{
    remote::etcd::{Member, Membership},
    steps::{host::inputs, prelude::*},
};

pub const ABOUT: About = About::new("etcd.promote", Risk::Quorum, EtcdNeed::AddsMember);

pub struct Promote;

impl StepOn<Node> for Promote {
    const ABOUT: &'static About = &ABOUT;
    type State = Membership;

    async fn read(&self, cx: &Ctx, _: &Node) -> Result<Membership> {
        cx.members_at_join().await
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &Membership) -> Probe {
        match cx.member(seen, node) {
            Some(_) if cx.is_voter(seen, node) => Probe::Done(trs!("already a voter").into()),
            Some(_) => Probe::Todo(trs!("still a learner").into()),
            None => Probe::Todo(trs!("not a member yet").into()),
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        inputs::check_before_installation(cx, node).await
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Membership, plan: &mut Plan) -> Result<()> {
        // No undo here: a voter cannot become a learner again. The undo of the join step removes the member.
        plan.promote_member(&joining(cx, &seen, node));
        if let Some(quorum) = &mut plan.view.quorum {
            // In a forecast, the step before this one has not added the learner yet.
            quorum.before.learners += usize::from(cx.member(&seen, node).is_none());
        }
        super::assume_earlier_changes(cx, &seen, node, plan);
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: Membership, _: String) -> Result<Vec<String>> {
        if !cx.member(&seen, node).is_some_and(Member::healthy) {
            return fail(tr!("{name}: not a healthy voter; check its journal", name = node.name));
        }
        Ok(vec![tr!("{name} is a voter", name = node.name), seen.voters().sentence()])
    }
}

//! The voters that a step will find, when earlier steps of the same run add or remove members.

use crate::{cluster::Voters, remote::etcd::Membership, steps::prelude::*};

/// The hosts whose members change before that of `node`, each with whether it joins. Those that do not work leave first,
/// then the new ones join, and the working ones leave last.
fn earlier<'c>(cx: &'c Ctx, node: &Node) -> Vec<(&'c Node, bool)> {
    let hosts = cx.cluster.etcd();
    let (living, mut down): (Vec<_>, Vec<_>) = hosts.remove.iter().partition(|old| cx.observed.works(&cx.cluster, old));
    down.sort_by_key(|old| cx.observed.host(&old.name).is_some());
    let leaves = |old| (old, false);
    let joining = hosts.add.iter().map(|new| (new, true));
    let mut all: Vec<_> = down.into_iter().map(leaves).chain(joining).chain(living.into_iter().map(leaves)).collect();
    all.truncate(all.iter().position(|(other, _)| other.name == node.name).unwrap_or(0));
    all
}

/// Corrects the quorum change in a forecast for `node`, which was calculated from the members that etcd has now.
pub fn assume_earlier_changes(cx: &Ctx, seen: &Membership, node: &Node, plan: &mut Plan) {
    let Some(quorum) = plan.view.quorum.as_mut().filter(|_| plan.is_forecast) else { return };
    let earlier = earlier(cx, node);
    let joined = earlier.iter().filter(|(_, joins)| *joins).count();
    let (learners, voters): (Vec<_>, Vec<_>) =
        earlier.iter().filter_map(|(other, _)| cx.member(seen, other)).partition(|member| member.learner);
    let healthy = voters.iter().filter(|member| member.healthy()).count();
    for now in [&mut quorum.before, &mut quorum.during, &mut quorum.after] {
        *now = Voters {
            total: (now.total + joined).saturating_sub(voters.len()),
            healthy: (now.healthy + joined).saturating_sub(healthy),
            learners: now.learners.saturating_sub(learners.len()),
        };
    }
}

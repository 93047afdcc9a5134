//! The quorum safety check: reads etcd's current state before each step that changes something.

use super::prelude::*;
use crate::{
    inspect::differing_lists,
    remote::etcd::{Member, Membership},
};

/// Reads etcd's current state and returns the findings that block a step. `node` is its host, if it has a single one.
/// It needs the members of the masters in `needed`.
pub(super) async fn check_quorum(
    cx: &Ctx,
    need: EtcdNeed,
    node: Option<&Node>,
    needed: &[Node],
) -> Result<Vec<Finding>> {
    if need == EtcdNeed::NotNeeded {
        return Ok(Vec::new());
    }
    let seen = cx.membership().await?;
    let mut findings = differing_lists(&seen);
    findings.extend(check_alarms(&seen));
    // Quorum is lost only because the new masters do not run yet. Continuing the run restores it.
    if need != EtcdNeed::TouchesMember && cx.waits_for_new_masters(&seen) {
        return Ok(findings);
    }
    findings.extend(check_leader(&seen));
    if need == EtcdNeed::AddsMember {
        // The unfinished state of the new member does not block.
        let others = seen.members.iter().filter(|member| !node.is_some_and(|node| cx.runs_on(member, node)));
        findings.extend(others.filter_map(check_healthy_voter));
    } else {
        findings.extend(check_spare_voter(cx, &seen, need, node, needed));
    }
    Ok(findings)
}

fn check_alarms(seen: &Membership) -> impl Iterator<Item = Finding> {
    seen.alarms.iter().map(|alarm| {
        Finding::block(
            None,
            tr!("alarm {kind} is active", kind = alarm.kind),
            trs!("etcd refuses writes while an alarm is active"),
            trs!("run `banister check`, follow its advice for the alarm, then run again"),
        )
    })
}

pub(super) fn check_leader(seen: &Membership) -> Option<Finding> {
    if seen.leader().is_some() {
        return None;
    }
    Some(Finding::block(
        None,
        trs!("the members do not agree on a leader"),
        trs!("without a leader, etcd accepts no writes and no new members"),
        trs!("wait until the election ends, or fix the network between the members; then run again"),
    ))
}

/// Blocks the addition of another member unless this one is a healthy voter.
pub(super) fn check_healthy_voter(member: &Member) -> Option<Finding> {
    let name = name_of(member);
    if !member.healthy() {
        let fix = if member.started() {
            tr!("fix {name} (check its journal), or remove it if its host is permanently gone; then run again", name)
        } else {
            tr!("{first}, then run again", first = fix(member))
        };
        let why = trs!("adding a member while another is down leaves etcd one failure away from losing quorum");
        return Some(Finding::block(None, unhealthy(member), why, fix));
    }
    if !member.learner {
        return None;
    }
    Some(Finding::block(
        None,
        tr!("{name} is still a learner", name),
        trs!("members join one at a time: this one must be a voter before the next one is added"),
        tr!("promote {name} or remove it, then run again", name),
    ))
}

/// Blocks unless etcd can lose a voter.
fn check_spare_voter(
    cx: &Ctx,
    seen: &Membership,
    need: EtcdNeed,
    node: Option<&Node>,
    needed: &[Node],
) -> Option<Finding> {
    let voters = seen.voters();
    let down: Vec<_> = seen.members.iter().filter(|m| !m.learner && !m.healthy()).collect();
    // One or two voters can never lose one. If that blocked, you could not add masters to such a cluster.
    let spare = voters.margin() >= 1 || (voters.total <= 2 && voters.healthy == voters.total);
    // Only continuing the run fixes new voters that do not run yet, and dead masters that it removes.
    let is_needed = |member| needed.iter().any(|node| cx.runs_on(member, node));
    let own_work = need == EtcdNeed::CanLoseOne
        && voters.margin() >= 0
        && !down.is_empty()
        && down.iter().all(|m| (cx.is_joining(m) || cx.is_leaving(m)) && !is_needed(m));
    if spare || own_work {
        return None;
    }
    let what = tr!("etcd cannot lose another voter: {now}", now = voters.sentence());
    let first = if down.is_empty() {
        trs!("fix the unhealthy member first").to_owned()
    } else {
        down.into_iter().map(fix).collect::<Vec<_>>().join("; ")
    };
    Some(match node {
        Some(node) if need == EtcdNeed::TouchesMember => Finding::block(
            None,
            what,
            trs!("if this member fails during the step, etcd loses quorum"),
            tr!("{first}, then run again to continue with {host}", first, host = node.name),
        ),
        _ => Finding::block(
            None,
            what,
            trs!("if another voter fails during this step, etcd loses quorum"),
            tr!("{first}, then run again", first),
        ),
    })
}

/// Blocks unless etcd on a new master is a healthy voter: an apiserver needs one, and a learner rejects its reads.
pub(super) fn check_voter(cx: &Ctx, new_master: &Node, seen: &Membership) -> Option<Finding> {
    let why = match cx.member(seen, new_master) {
        None if !cx.cluster.has_etcd(new_master) => return None,
        None => trs!("is not a member yet").to_owned(),
        Some(m) if m.learner => trs!("is still a learner").to_owned(),
        Some(m) if !m.healthy() => tr!("is not healthy: {why}", why = m.why_unhealthy()),
        Some(_) => return None,
    };
    Some(Finding::block(
        Some(&new_master.name),
        tr!("{name}'s etcd {why}", name = new_master.name, why),
        trs!("an apiserver can hang if one of its etcd members does not respond"),
        trs!("fix its etcd, or run again to complete its join"),
    ))
}

fn name_of(member: &Member) -> String {
    if member.started() { member.name.clone() } else { member.peer_urls.join(", ") }
}

/// Description of an unhealthy member.
pub(super) fn unhealthy(member: &Member) -> String {
    tr!("member {name} is not healthy: {why}", name = name_of(member), why = member.why_unhealthy())
}

/// Advice for an unhealthy member.
fn fix(member: &Member) -> String {
    if member.started() {
        return tr!("fix {name} first (check its journal)", name = member.name);
    }
    tr!(
        "start the member at {urls}, which was added but never started, or remove it with `etcdctl member remove {id}`",
        urls = member.peer_urls.join(", "),
        id = format_args!("{:x}", member.id)
    )
}

/// Returns all values, or all findings if there are any.
pub(super) fn all_or_findings<T>(
    results: impl IntoIterator<Item = Result<T, Finding>>,
) -> Result<Vec<T>, Vec<Finding>> {
    let mut values = Vec::new();
    let mut findings = Vec::new();
    for result in results {
        match result {
            Ok(value) => values.push(value),
            Err(finding) => findings.push(finding),
        }
    }
    if findings.is_empty() { Ok(values) } else { Err(findings) }
}

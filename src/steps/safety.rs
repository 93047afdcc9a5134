//! The quorum safety check: reads etcd's current state before each step that changes something.

use super::prelude::*;
use crate::{
    inspect::differing_lists,
    remote::etcd::{Member, Membership},
};

/// The planned change. It decides how strict the check is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Change<'a> {
    /// A change to a host or the cluster. etcd must be able to lose a voter during it.
    Other,
    /// A change to this member, which can make it fail.
    Touch(&'a Node),
    /// This new master is added, started or promoted. Its own unfinished state does not block.
    Add(&'a Node),
}

/// Reads etcd's current state and returns the findings that block the change.
pub async fn quorum(cx: &Ctx, change: Change<'_>) -> Result<Vec<Finding>> {
    let seen = cx.membership().await?;
    let mut findings = differing_lists(&seen);
    let mut block = |what: String, why: &str, fix: String| findings.push(Finding::block(None, what, why, fix));
    for alarm in &seen.alarms {
        block(
            tr!("alarm {kind} is on", kind = alarm.kind),
            trs!("etcd refuses writes while an alarm is on"),
            trs!("fix the cause, run `etcdctl alarm disarm`, then run again").into(),
        );
    }
    // Quorum is lost only because the new masters do not run yet. Continuing the run restores it.
    if !matches!(change, Change::Touch(_)) && cx.waits_for_new_masters(&seen) {
        return Ok(findings);
    }
    if seen.leader().is_none() {
        block(
            trs!("the members do not agree on a leader").into(),
            trs!("without a leader, etcd accepts no writes and no new members"),
            trs!("wait until the election ends, or fix the network between the members; then run again").into(),
        );
    }
    if let Change::Add(new_master) = change {
        for member in seen.members.iter().filter(|m| !cx.runs_on(m, new_master)) {
            let name = name_of(member);
            if !member.healthy() {
                let fix = if member.started() {
                    tr!(
                        "fix {name} (check its journal), or remove it if its host is gone for good; then run again",
                        name
                    )
                } else {
                    tr!("{first}, then run again", first = fix(member))
                };
                let why = trs!("adding a member while another is down leaves etcd one failure away from losing quorum");
                block(unhealthy(member), why, fix);
            } else if member.learner {
                block(
                    tr!("{name} is still a learner", name),
                    trs!("members join one at a time: this one must be a voter before the next one is added"),
                    tr!("promote {name} or remove it, then run again", name),
                );
            }
        }
        return Ok(findings);
    }
    let voters = seen.voters();
    let down: Vec<_> = seen.members.iter().filter(|m| !m.learner && !m.healthy()).collect();
    // One or two voters can never lose one. If that blocked, you could not add masters to such a cluster.
    let spare = voters.margin() >= 1 || (voters.total <= 2 && voters.healthy == voters.total);
    // Only continuing the run fixes new voters that do not run yet, and dead masters that it removes.
    let own_work = matches!(change, Change::Other)
        && voters.margin() >= 0
        && !down.is_empty()
        && down.iter().all(|m| cx.is_joining(m) || cx.is_leaving(m));
    if !spare && !own_work {
        let first = if down.is_empty() {
            trs!("fix the unhealthy member first").to_owned()
        } else {
            down.into_iter().map(fix).collect::<Vec<_>>().join("; ")
        };
        let (why, fix) = match change {
            Change::Touch(node) => (
                trs!("if this member fails during the step, etcd loses quorum"),
                tr!("{first}, then run again to continue with {host}", first, host = node.name),
            ),
            _ => (
                trs!("if another voter fails during this step, etcd loses quorum"),
                tr!("{first}, then run again", first),
            ),
        };
        block(tr!("etcd cannot lose another voter: {now}", now = voters.sentence()), why, fix);
    }
    Ok(findings)
}

/// Blocks unless etcd on a new master is a healthy voter: an apiserver needs one, and a learner rejects its reads.
pub fn check_voter(cx: &Ctx, new_master: &Node, seen: &Membership) -> Option<Finding> {
    let why = match cx.member(seen, new_master) {
        None => trs!("is not a member yet").to_owned(),
        Some(m) if m.learner => trs!("is still a learner").to_owned(),
        Some(m) if !m.healthy() => tr!("is not healthy: {why}", why = m.why_unhealthy()),
        Some(_) => return None,
    };
    Some(Finding::block(
        Some(&new_master.name),
        tr!("{name}'s etcd {why}", name = new_master.name, why),
        trs!("an apiserver can hang if one of its etcd members does not answer"),
        trs!("fix its etcd, or run again to complete phase 2"),
    ))
}

fn name_of(member: &Member) -> String {
    if member.started() { member.name.clone() } else { member.peer_urls.join(", ") }
}

/// Description of an unhealthy member.
pub fn unhealthy(member: &Member) -> String {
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

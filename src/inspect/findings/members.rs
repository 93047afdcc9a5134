//! Findings from etcd itself: members, health, alarms, versions.

use super::{Code, View};
use crate::{
    cluster::{Node, Role, Voters, quorum, tolerated},
    inspect::{Finding, Observed, Remedy, Severity, Subject, owner::owner},
    remote::{
        clean,
        etcd::{Differing, Member, Membership, Version},
        script::processes::Program,
    },
};

pub(super) fn check(view: &View<'_>) {
    check_size(view);
    let Some(etcd) = view.etcd else { return };
    for member in &etcd.members {
        check_member(view, etcd, member);
    }
    if view.cluster.masters.keep.is_empty() {
        view.on(None).block(
            Code::ClusterWithoutMaster,
            trs!("no master in the cluster file is part of this cluster"),
            trs!("banister adds masters to a running cluster, and copies files from one of its masters."),
            trs!(
                "Compare the names and addresses in the cluster file with `etcdctl member list`, and correct the file."
            ),
        );
    }
    for node in view.cluster.members().filter(|node| view.member(node).is_none()) {
        view.on(node).block(
            Code::EtcdNotMember,
            trs!("is not a member of this etcd cluster"),
            trs!(
                "Its address in the cluster file may be wrong, in which case banister would not take its \
                 failure into account."
            ),
            trs!("Compare its address in the cluster file with `etcdctl member list`, and correct the file."),
        );
    }
    view.found.borrow_mut().extend(differing_lists(etcd));
    check_alarms(view, etcd);

    if waits_for_new_masters(view) {
        view.on(None).warn(
            Code::EtcdNoQuorum,
            trs!("etcd has no quorum until it runs on the new masters"),
            trs!(
                "They were added as voters but do not respond. Until one more of them does, etcd refuses \
                 writes and the Kubernetes API is down."
            ),
            trs!("No action needed: banister starts them next."),
        );
    } else if etcd.leader().is_none() && etcd.voters().margin() < 0 && runs_everywhere(view, etcd) {
        view.on(None).in_brief(tr!("etcd has lost quorum")).block(
            Code::EtcdNoQuorum,
            tr!("etcd has lost quorum, although it runs on all its hosts: {now}", now = etcd.voters().sentence()),
            trs!("The Kubernetes API is down. Pods keep running, but nothing can be changed."),
            trs!("Find out from etcd's log why the members do not reach each other or respond late. Keep their data."),
        );
    } else if etcd.leader().is_none() && etcd.voters().margin() < 0 {
        view.on(None).fixed_by(Remedy::Restore).in_brief(tr!("etcd has lost quorum")).block(
            Code::EtcdNoQuorum,
            match etcd.members.iter().find(|member| !member.started() && !member.learner) {
                Some(new) => tr!(
                    "etcd has lost quorum, and the member {member} was added but has never started: {now}",
                    member = label(new),
                    now = etcd.voters().sentence()
                ),
                None => tr!("etcd has lost quorum: {now}", now = etcd.voters().sentence()),
            },
            trs!("The Kubernetes API is down. Pods keep running, but nothing can be changed."),
            trs!(
                "Start the masters that are down. If they are permanently lost, run `banister repair`, which \
                 fixes what `banister restore` needs and then runs it. Do not restart etcd on the others."
            ),
        );
    } else if etcd.leader().is_none() {
        view.on(None).block(
            Code::EtcdNoLeader,
            trs!("the members do not agree on a leader"),
            trs!("Without a leader, etcd refuses writes and cannot add members."),
            trs!("Wait for the election to end, then check again. If there is still no leader, check etcd's journal on each master and the network between them."),
        );
    }
    compare_versions(view, etcd);
    check_learner_support(view, etcd);
}

/// Whether each member has a process and its data, so that there is nothing to start or to restore.
fn runs_everywhere(view: &View<'_>, etcd: &Membership) -> bool {
    let running = view.current().filter(|(_, seen)| seen.components.runs(Program::Etcd) && !seen.lacks_etcd_data());
    running.filter(|(node, _)| view.member(node).is_some()).count() == etcd.members.len()
}

/// Blocks changes that have no safe order within one run.
pub(super) fn check_order(view: &View<'_>, observed: &Observed) {
    let cluster = view.cluster;
    for old in cluster.removed_hosts().filter(|old| observed.works(cluster, old)) {
        if cluster.takes_name(old).is_some() {
            view.on(old).block(
                Code::ClusterOrder,
                trs!("is still running, so no other master can take its name"),
                trs!("Nodes with the same name overwrite each other in Kubernetes."),
                trs!("Give the new master a different name, or remove this one in a separate run first."),
            );
        }
    }
}

/// Findings for masters whose member list differs from that of the others.
pub fn differing_lists(etcd: &Membership) -> Vec<Finding> {
    let finding = |d: &Differing| Finding {
        fix_by_hand: None,
        acknowledged: None,
        corrections: Vec::new(),
        objects: Box::default(),
        pods: Box::default(),
        code: Code::EtcdListsDiffer,
        severity: Severity::Block,
        host: Some(d.host.clone()),
        what: tr!("its etcd member list differs from that of {other}: {what}", other = d.from, what = d.what),
        why: trs!("An incorrect list may omit a member, so the number of members required for quorum is unknown.")
            .into(),
        fix: tr!("Compare `etcdctl member list` on all masters, fix etcd on {host}, then run again.", host = d.host),
        subject: None,
        remedy: None,
        brief: None,
        causes: Vec::new(),
    };
    etcd.differing.iter().map(finding).collect()
}

/// Whether etcd has no quorum only because new masters do not run yet. Continuing the run fixes that.
pub(super) fn waits_for_new_masters(view: &View<'_>) -> bool {
    let is_new = |member: &Member| owner(view.cluster, member).is_some_and(|node| node.role == Role::New);
    view.etcd.is_some_and(|etcd| etcd.waits_for(is_new))
}

/// Name of a member in messages.
fn label(member: &Member) -> String {
    let urls = member.peer_urls.join(", ");
    clean::line(&if member.started() {
        format!("{} ({urls})", member.name)
    } else {
        tr!("without a name ({urls})", urls)
    })
}

fn check_member(view: &View<'_>, etcd: &Membership, member: &Member) {
    let owner = owner(view.cluster, member);
    if member.peer_urls.iter().any(|u| u.starts_with("http://")) {
        view.on(owner).block(
            Code::EtcdWithoutTls,
            tr!("member {member} uses peer URLs without TLS", member = label(member)),
            trs!("New members use TLS for peer connections and cannot connect to a member without it."),
            trs!("First enable TLS between the members, one at a time: set the https URL with `etcdctl member update`, then restart the member with its peer certificate."),
        );
    }
    match owner.map(|node| (node, node.role)) {
        None => check_unknown(view, member),
        Some((node, Role::Worker)) => view.on(node).block(
            Code::EtcdMemberOnWorker,
            tr!("member {member} runs on a worker", member = label(member)),
            trs!("banister checks and re-issues certificates only on masters."),
            trs!("Move this host to `masters` in the cluster file, or remove the member."),
        ),
        Some((node, Role::Existing | Role::Etcd)) => check_existing(view, node, member),
        // That it is down is the reason to remove it.
        Some((_, Role::Removed)) => {}
        Some((node, Role::New)) => check_new_master(view, etcd, node, member),
    }
}

fn check_unknown(view: &View<'_>, member: &Member) {
    let (state, fix) = match member {
        m if m.learner => (
            trs!("is a learner"),
            trs!("Promote it with `etcdctl member promote`, or remove it with `etcdctl member remove`"),
        ),
        m if !m.started() => (trs!("has never started"), trs!("Start it, or remove it with `etcdctl member remove`")),
        _ => (
            trs!("is not on any host in the cluster file"),
            trs!("Add its host to `masters` in the cluster file, or remove the member if that host no longer exists"),
        ),
    };
    view.on(None).about(Subject::Member(member.id)).block(
        Code::EtcdMemberUnknown,
        tr!("member {member} {state}", member = label(member), state),
        trs!("banister cannot check this member or re-issue its certificates, so adding masters may be unsafe."),
        tr!("{fix}; then check again. Member ID: {id}.", fix, id = format_args!("{:x}", member.id)),
    );
}

fn check_existing(view: &View<'_>, node: &Node, member: &Member) {
    if !member.started() {
        view.on(node).block(
            Code::EtcdMemberNotStarted,
            trs!("its etcd member has never started"),
            trs!(
                "It counts toward quorum but cannot vote, so etcd tolerates one failure fewer than the member \
                 count suggests."
            ),
            trs!("Start etcd on this host before you add masters, or remove the member and add it again."),
        );
        return;
    }
    if member.learner {
        view.on(node).block(
            Code::EtcdLearner,
            trs!("its etcd member is a learner"),
            trs!("The cluster file lists it as an existing master, and etcd allows only one learner at a time."),
            tr!(
                "Wait until it has caught up, then run `etcdctl member promote {id}`.",
                id = format_args!("{:x}", member.id)
            ),
        );
    }
    if !waits_for_new_masters(view) {
        check_health(view, node, member);
    }
    check_name(view, node, member);
    if !member.peer_urls.iter().any(|url| is_peer_url_of(view, node, url)) {
        view.on(node).warn(
            Code::EtcdPeerUrl,
            tr!(
                "its peer URL is {url}, but the cluster file says {expected}",
                url = clean::line(&member.peer_urls.join(", ")),
                expected = view.cluster.peer_url(node)
            ),
            trs!("The other members connect to this URL, so its certificate must contain the name in it."),
            trs!("If the cluster file is wrong, correct the address or `layout.etcd.peer_port`. If not, check that the new masters can resolve the name."),
        );
    }
}

/// Whether a URL has the peer port, and the address of a host or a name that the hosts have for it.
fn is_peer_url_of(view: &View<'_>, node: &Node, url: &str) -> bool {
    let cluster = view.cluster;
    let by_name = |name| url.eq_ignore_ascii_case(&format!("https://{name}:{}", cluster.ports.etcd_peer));
    url == cluster.peer_url(node) || cluster.dns_names.of(node.address).any(by_name)
}

/// Checks the member's name. It can differ from the host's, but the name of another host may be a mistake.
fn check_name(view: &View<'_>, node: &Node, member: &Member) {
    if member.name == node.name.as_str() {
        return;
    }
    let name = clean::line(&member.name);
    match view.cluster.hosts().find(|n| n.name.as_str() == member.name) {
        Some(other) => view.on(node).add(
            Code::EtcdMemberName,
            // The new master joins under its own name, so that name must be free.
            if other.role == Role::New && view.member(other).is_none() { Severity::Block } else { Severity::Warn },
            tr!("its etcd member name is {name}, another host in the cluster file", name),
            tr!(
                "The addresses of {name} and {other} may be swapped in the cluster file.",
                name = node.name,
                other = other.name
            ),
            trs!("Compare the cluster file with `etcdctl member list` and correct it."),
        ),
        None => view.on(node).info(
            Code::EtcdMemberName,
            tr!("its etcd member name is {name}", name),
            trs!("The name differs from the cluster file. banister uses etcd's name in `--initial-cluster`."),
            trs!("No action needed."),
        ),
    }
}

fn check_health(view: &View<'_>, node: &Node, member: &Member) {
    let (code, why) = match &member.status {
        _ if member.healthy() => return,
        // Each member reports the alarms of the others, too.
        _ if member.in_quorum()
            && view.etcd.is_some_and(|etcd| etcd.alarms.iter().all(|alarm| alarm.member != member.id)) =>
        {
            return;
        }
        Err(error) => (Code::EtcdMemberDown, error.clone()),
        Ok(status) if status.errors.is_empty() => (Code::EtcdMemberUnhealthy, trs!("it reports no leader").into()),
        Ok(status) => (Code::EtcdMemberUnhealthy, status.errors.join("; ")),
    };
    view.on(node).in_brief(tr!("its etcd member is not healthy")).block(
        code,
        view.with_complaint(node, Program::Etcd, tr!("its etcd member is not healthy: {why}", why = clean::line(&why))),
        trs!("Adding a master while a member is down can leave etcd one failure away from losing quorum."),
        view.etcd_advice(trs!(
            "Fix it first: on this host, check `systemctl status etcd`, `journalctl -u etcd`, the disk and the network."
        )),
    );
}

fn check_new_master(view: &View<'_>, etcd: &Membership, node: &Node, member: &Member) {
    if member.started() {
        check_name(view, node, member);
    }
    let voters = etcd.voters();
    if member.learner {
        view.on(node).info(
            Code::EtcdLearner,
            trs!("is already a learner"),
            trs!("An earlier run added it. A learner does not count toward quorum."),
            if member.status.is_ok() {
                trs!("No action needed: banister waits until it has caught up, and promotes it.")
            } else {
                trs!("No action needed: banister starts it, waits until it has caught up, and promotes it.")
            },
        );
    } else if !member.started() {
        view.on(node).add(
            Code::EtcdMemberNotStarted,
            if voters.margin() <= 0 { Severity::Warn } else { Severity::Info },
            trs!("was added but has not started"),
            tr!("An earlier run added it, and it already counts toward quorum: {now}.", now = voters.sentence()),
            tr!(
                "No action needed: banister starts it next. To remove it instead, run `etcdctl member remove {id}`.",
                id = format_args!("{:x}", member.id)
            ),
        );
    } else if member.healthy() {
        view.on(node).info(
            Code::EtcdAlreadyVoter,
            trs!("is already a healthy voter"),
            trs!("It was added by an earlier run or manually."),
            trs!("No action needed: banister skips finished steps."),
        );
    } else if !waits_for_new_masters(view) {
        check_health(view, node, member);
    }
}

fn check_alarms(view: &View<'_>, etcd: &Membership) {
    for alarm in &etcd.alarms {
        let member = etcd.members.iter().find(|m| m.id == alarm.member);
        let fix = match alarm.kind.as_str() {
            "NOSPACE" => super::database::how_to_free_space(&etcd.clone().without(view.absent_members)),
            "CORRUPT" => tr!(
                "Do not add masters. Back up the data directories, find the member whose data differs, and replace it. Then run `etcdctl alarm disarm`."
            ),
            _ => tr!("Look up the alarm in etcd's documentation and fix the cause. Run `etcdctl alarm disarm` only \
                 if `etcdctl alarm list` shows no CORRUPT: it clears all alarms."),
        };
        view.on(member.and_then(|m| owner(view.cluster, m)))
            .fixed_by((alarm.kind == "NOSPACE").then_some(Remedy::Defrag))
            .block(
                Code::EtcdAlarm,
                tr!("alarm {kind} is active", kind = clean::line(&alarm.kind)),
                trs!("While an alarm is active, etcd refuses writes, so nothing in the cluster can be changed."),
                fix,
            );
    }
}

fn compare_versions(view: &View<'_>, etcd: &Membership) {
    let existing = etcd.members.iter().filter(|m| owner(view.cluster, m).is_none_or(|n| n.role != Role::New));
    let version = |m: &Member| Some((clean::line(&m.name), Version::parse(&m.status.as_ref().ok()?.version)?));
    let running: Vec<(String, Version)> = existing.filter_map(version).collect();
    let Some((_, first)) = running.first() else { return };
    if running.iter().all(|(_, v)| v == first) {
        return;
    }
    let same_minor = running.iter().all(|(_, v)| (v.0, v.1) == (first.0, first.1));
    let list = running.iter().map(|(name, v)| format!("{name} {v}")).collect::<Vec<_>>().join(", ");
    view.on(None).add(
        Code::EtcdVersionsDiffer,
        if same_minor { Severity::Warn } else { Severity::Block },
        tr!("the members run different versions: {list}", list),
        trs!("An upgrade is probably unfinished. Do not add masters during an upgrade."),
        trs!(
            "Upgrade all members to the same version first. If `banister upgrade` was interrupted, repeat that command."
        ),
    );
}

fn check_learner_support(view: &View<'_>, etcd: &Membership) {
    // All new masters have joined, so this does not matter any more.
    if view.cluster.etcd().add.iter().all(|node| view.serves(node)) {
        return;
    }
    if let Some(lowest) = etcd.lowest_version().filter(|v| (Version(3, 5, 1)..=Version(3, 5, 19)).contains(v)) {
        view.on(None).warn(
            Code::EtcdForgetsPromotion,
            tr!("etcd {lowest} does not fully persist learner promotions", lowest),
            trs!("After an upgrade to 3.6, new masters revert to learners, and etcd may not start."),
            trs!("No action needed now. Upgrade all members to 3.5.32 or later before you upgrade to 3.6."),
        );
    }
    let Some(lowest) = etcd.lowest_version().filter(|v| !v.has_learners()) else { return };
    let voters = etcd.voters();
    let during = Voters { total: voters.total + 1, healthy: voters.healthy, learners: 0 };
    view.on(None).warn(
        Code::EtcdNoLearners,
        tr!("etcd {lowest} does not support learners", lowest),
        tr!(
            "Each new member counts toward quorum as soon as it is added. Until it has started: {now}.",
            now = during.sentence()
        ),
        trs!("No action needed: banister tests TLS first, and you confirm the join by typing the host name. Upgrading etcd to 3.4 before you add masters is safer."),
    );
    if lowest < Version(3, 2, 0) {
        view.on(None).warn(
            Code::EtcdCertsReadAtStart,
            tr!("etcd {lowest} reads its certificates only at startup", lowest),
            trs!("New certificates take effect only after each member has restarted."),
            trs!("No action needed: banister restarts the members one at a time. To avoid the restarts, upgrade etcd to 3.2 or later first."),
        );
    }
}

/// Remarks about the number of voters after masters are added.
fn check_size(view: &View<'_>) {
    let living = view.cluster.etcd().remove.iter().filter(|old| view.member(old).is_some_and(Member::healthy));
    let now = view.cluster.members().count() + living.count();
    let then = view.cluster.etcd().target().count();
    if then > 0 && then.is_multiple_of(2) {
        view.on(None).warn(
            Code::EtcdVoterCount,
            if now == then {
                tr!("etcd has {total} voters, an even number", total = then)
            } else {
                tr!("the cluster will have {total} voters, an even number", total = then)
            },
            tr!(
                "Quorum is {quorum}, so etcd can lose {margin}, the same as with {n} voter."
                    | "Quorum is {quorum}, so etcd can lose {margin}, the same as with {n} voters." % then - 1,
                quorum = quorum(then),
                margin = tolerated(then)
            ),
            tr!(
                "This works. With {total} voters, etcd could lose {margin}.",
                total = then + 1,
                margin = tolerated(then + 1)
            ),
        );
    }
    if now == then {
        return;
    }
    if now <= 2 {
        view.on(None).info(
            Code::EtcdVoterCount,
            tr!("etcd has only {n} voter now" | "etcd has only {n} voters now" % now),
            trs!("While there are 2 voters, etcd stops if either of them fails. With 3 voters, 1 can fail."),
            trs!("No action needed: banister adds one member at a time and checks the others before each addition."),
        );
    }
    if then > 7 {
        view.on(None).warn(
            Code::EtcdVoterCount,
            tr!("the cluster will have {total} voters", total = then),
            tr!(
                "etcd recommends at most 7: each write waits until {quorum} of them have stored it.",
                quorum = quorum(then)
            ),
            trs!("Remove masters from the cluster file, unless you need them."),
        );
    }
}

#[cfg(test)]
mod tests;

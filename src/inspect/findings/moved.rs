//! Findings about a host that has the data or settings of an etcd member, but not its address. The other rules match hosts
//! and members by address, so they take such a host for a dead master and a new one.

use std::net::IpAddr;

use super::{Code, View};
use crate::{
    cluster::{Node, Role},
    inspect::Remedy,
    inspect::{
        EtcdOnHost, Finding, HostSeen, Severity, Subject,
        moved::{former_address, member_with},
    },
    remote::etcd::Member,
};

/// The findings whose advice removes etcd's data from a host.
const CLEARS_HOST: [Code; 4] = [Code::EtcdDataLeft, Code::EtcdOtherCluster, Code::HostOtherCluster, Code::NodeIsWorker];

/// The findings that are wrong about a host whose address has changed.
const MISTAKEN: [Code; 4] = [Code::EtcdNotMember, Code::HostAddress, Code::HostPortTaken, Code::NodeNameTaken];

/// Runs after the other rules, because it corrects their findings.
pub(super) fn check(view: &View<'_>) {
    for (node, seen) in view.masters() {
        let Some(etcd) = &seen.etcd else { continue };
        if etcd.data_entries.unwrap_or(0) == 0 {
            check_without_data(view, node, seen);
            continue;
        }
        let member = member_with(etcd.stored, view.etcd);
        // The host is a clone: the member itself works on another one.
        if member.is_some_and(|member| member.healthy() && member.host.as_ref() != Some(&node.name)) {
            continue;
        }
        if let Some(old) = old_address(view, node, seen, member) {
            report(view, node, old, member);
        } else if may_be_voter(view, etcd, member) {
            keep_data(view, node);
        }
    }
}

/// A restore would start this host's etcd with an address that it cannot bind.
fn check_without_data(view: &View<'_>, node: &Node, seen: &HostSeen) {
    let Some(old) = old_address(view, node, seen, None) else { return };
    // A master that was being added can still have the settings of the one from which it was copied.
    let is_copied = view.masters().any(|(_, other)| other.facts.addresses.contains(&old));
    if node.role != Role::Removed && !is_copied {
        report(view, node, old, None);
    }
}

fn old_address(view: &View<'_>, node: &Node, seen: &HostSeen, member: Option<&Member>) -> Option<IpAddr> {
    let etcd = seen.etcd.as_ref()?;
    if member.is_none() && (view.etcd.is_some() || node.role == Role::New) {
        return None;
    }
    let old = former_address(member, etcd.flags.as_ref(), &seen.facts.addresses, node.address)?;
    let is_original = |other: &HostSeen| {
        other.facts.addresses.contains(&old) && other.etcd.as_ref().is_some_and(|theirs| theirs.stored == etcd.stored)
    };
    (!view.masters().any(|(_, other)| is_original(other))).then_some(old)
}

fn may_be_voter(view: &View<'_>, etcd: &EtcdOnHost, member: Option<&Member>) -> bool {
    match (view.etcd, etcd.stored) {
        (None, _) => true,
        (Some(_), Some(_)) => member.is_some_and(|member| !member.learner),
        (Some(seen), None) => seen.members.iter().any(|other| other.started() && !other.learner && !other.healthy()),
    }
}

fn keep_data(view: &View<'_>, node: &Node) {
    for finding in view.found.borrow_mut().iter_mut() {
        if finding.host.as_ref() == Some(&node.name) && CLEARS_HOST.contains(&finding.code) {
            finding.fix =
                tr!("Leave etcd's data on this host in place: it may belong to a voter of this cluster. Start the \
                 members that are down, or remove those that are permanently lost in a separate run. Then check \
                 again.");
        }
    }
}

fn report(view: &View<'_>, node: &Node, old: IpAddr, member: Option<&Member>) {
    let id = member.map(|member| format!("{:x}", member.id));
    let old_entry = view.cluster.hosts().find(|other| other.address == old && other.name != node.name);
    let is_mistaken = |finding: &Finding| match (&finding.host, finding.code) {
        (Some(host), code) if *host == node.name => CLEARS_HOST.contains(&code) || MISTAKEN.contains(&code),
        (Some(host), Code::HostNoAnswer) => old_entry.is_some_and(|entry| entry.name == *host),
        (None, Code::EtcdMemberUnknown) => {
            member.is_some_and(|member| finding.subject == Some(Subject::Member(member.id)))
        }
        _ => false,
    };
    let mistaken: Vec<_> = view.found.borrow_mut().extract_if(.., |finding| is_mistaken(finding)).collect();
    let works = member.is_some_and(Member::healthy);
    let blocks = !works || mistaken.iter().any(|finding| finding.severity == Severity::Block);

    let what = match [node.address].into_iter().chain(node.ssh_address()).find(|address| *address != old) {
        Some(new) => tr!("its address has changed from {old} to {new}", old, new),
        None => tr!("its address has changed: it no longer has {old}", old),
    };
    let why = match id {
        Some(id) => {
            tr!("This host has the data of etcd member {id}, which the other members expect at {old}.", id, old)
        }
        None => tr!("The etcd member on this host is configured for {old}.", old),
    };
    let advice = tr!(
        "Leave etcd's data in place. Make sure that no other machine uses {old}, give that address back to this host as a static address or a DHCP reservation, then run `banister check` with it.",
        old
    );
    let fix = if !works && view.etcd.is_some_and(|etcd| etcd.voters().margin() >= 0) {
        tr!(
            "{advice} If that is impossible, power the host off, list it only with {old} and `remove: true` in the cluster file, and run `banister apply`. After that removal, you can reinstall it and add it as a new master.",
            advice,
            old
        )
    } else {
        advice
    };
    view.on(node).about(Subject::FormerAddress(old)).fixed_by(Remedy::FollowAddresses).add(
        Code::HostAddressChanged,
        if blocks { Severity::Block } else { Severity::Warn },
        what,
        why,
        fix,
    );
}

//! Links between findings: some explain others, so that a dead host is one finding and not five.

use std::collections::HashMap;

use super::Code;
use crate::inspect::Finding;

/// A finding with the first code explains those with the other codes on the same host, or on all hosts if it concerns
/// the whole cluster. The deepest cause comes first. The rule for outages links those itself, because it needs their logs.
const EXPLAINS: &[(Code, &[Code])] = &[
    (
        Code::HostAddressChanged,
        &[
            Code::EtcdMemberDown,
            Code::EtcdPodDown,
            Code::EtcdUnitDown,
            Code::ApiserverDown,
            Code::NodeNotReady,
            Code::MastersDiffer,
        ],
    ),
    (Code::TransitionUnfinished, &[]),
    // Its rule chooses the nodes that it explains.
    (Code::ApiEndpointLost, &[]),
    (Code::HostNoAnswer, &[Code::EtcdMemberDown, Code::EtcdMemberUnhealthy, Code::NodeNotReady]),
    (Code::EtcdDataMissing, &[Code::EtcdPodDown, Code::EtcdUnitDown, Code::EtcdMemberDown, Code::EtcdMemberUnhealthy]),
    (Code::CertExpired, &[Code::EtcdNoAnswer, Code::EtcdMemberDown, Code::ApiNoAnswer, Code::NodeNotReady]),
    (Code::CertNotYetValid, &[Code::EtcdNoAnswer, Code::EtcdMemberDown, Code::ApiNoAnswer, Code::NodeNotReady]),
    (Code::CertUnsupported, &[Code::EtcdNoAnswer, Code::ApiNoAnswer]),
    (Code::CertOfKubeletLost, &[Code::NodeNotReady]),
    (Code::EtcdNoAnswer, &[Code::ApiNoAnswer]),
    (Code::EtcdNoQuorum, &[Code::EtcdMemberUnhealthy, Code::ApiNoAnswer]),
    (Code::EtcdNoLeader, &[Code::EtcdMemberUnhealthy, Code::ApiNoAnswer]),
    (Code::EtcdAlarm, &[Code::EtcdMemberUnhealthy]),
    (Code::CaDiffers, &[Code::CertOtherCa, Code::EtcdMemberDown]),
    (Code::CertOtherCa, &[Code::EtcdMemberDown]),
    (Code::CertKeyMismatch, &[Code::EtcdMemberDown]),
    (Code::EtcdListenPort, &[Code::EtcdMemberDown, Code::EtcdMemberUnhealthy]),
    (Code::ApiserverOneEtcd, &[]),
    (Code::VirtualIpLost, &[Code::NodeNotReady]),
    (Code::ProxyStale, &[Code::NodeNotReady]),
    (Code::MasterEmpty, &[Code::NodeNotReady]),
    (Code::EtcdDeadVoter, &[Code::NodeNotReady]),
    (Code::EtcdMemberNotStarted, &[]),
    (Code::ManifestTwice, &[Code::MastersDiffer]),
    (Code::RuntimeDown, &[]),
    (Code::KubeletDown, &[]),
    (Code::EtcdUnitDown, &[]),
    (Code::EtcdPodDown, &[]),
    (Code::ApiserverDown, &[]),
    (Code::ControllerManagerDown, &[]),
    (Code::SchedulerDown, &[]),
    (Code::HostProgramsMissing, &[Code::EtcdVersionUnknown]),
    (Code::UpgradeUnfinished, &[Code::MastersDiffer]),
];

/// Position in the list of findings with the same severity.
pub(super) fn rank(code: Code) -> usize {
    EXPLAINS.iter().position(|(cause, _)| *cause == code).unwrap_or(EXPLAINS.len())
}

/// Moves each finding that an earlier one explains into the `causes` of that one. They are sorted by severity first, so
/// a warning never hides a blocker.
pub(super) fn sort_out(sorted: Vec<Finding>) -> Vec<Finding> {
    let mut roots: Vec<Finding> = Vec::new();
    let mut by_host = HashMap::<_, Vec<usize>>::new();
    for finding in sorted {
        let near = [&None, &finding.host].into_iter().filter_map(|host| by_host.get(host)).flatten().copied();
        match near.filter(|root| explains(&roots[*root], &finding)).min() {
            Some(root) => roots[root].explain(finding),
            None => {
                by_host.entry(finding.host.clone()).or_default().push(roots.len());
                roots.push(finding);
            }
        }
    }
    roots
}

fn explains(cause: &Finding, other: &Finding) -> bool {
    EXPLAINS.iter().any(|(code, codes)| *code == cause.code && codes.contains(&other.code))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cluster::HostName,
        inspect::{Severity, findings::fixture::Base},
        remote::{RemoteError, script::processes::Program},
    };

    /// Words of the blockers, each with those that it explains.
    fn blockers(change: fn(&mut Base)) -> Vec<String> {
        let found = Base::with(change).findings();
        let word = |f: &Finding| f.host.as_ref().map_or(String::new(), |host| format!("{host} ")) + f.code.word();
        let line = |f: &Finding| f.with_causes().map(word).collect::<Vec<_>>().join(" > ");
        found.iter().filter(|f| f.severity == Severity::Block).map(line).collect()
    }

    #[test]
    fn a_cause_comes_first_and_names_what_it_explains() {
        fn silent(base: &mut Base, host: &str) {
            base.member(host).status = Err("no route to host".into());
        }
        type Case<'a> = (fn(&mut Base), &'a [&'a str]);
        let cases: [Case<'_>; 6] = [
            (
                |b| {
                    b.down("master03");
                    silent(b, "master03");
                    b.on("master01").data_entries = None;
                },
                &["master03 host.no-answer > master03 etcd.member-down", "master01 etcd.data-missing"],
            ),
            (
                |b| {
                    b.unit_fails("master02", Program::Etcd, "a fault");
                    silent(b, "master02");
                },
                &["master02 etcd.unit-down > master02 etcd.member-down"],
            ),
            (
                |b| {
                    for host in ["master02", "master03"] {
                        b.down(host);
                        silent(b, host);
                    }
                    b.status("master01").leader = 0;
                },
                &[
                    "master02 host.no-answer > master02 etcd.member-down",
                    "master03 host.no-answer > master03 etcd.member-down",
                    "etcd.no-quorum > master01 etcd.member-unhealthy",
                ],
            ),
            // Another host explains nothing.
            (
                |b| {
                    b.down("master03");
                    silent(b, "master02");
                },
                &["master03 host.no-answer", "master02 etcd.member-down"],
            ),
            // A login that was refused does not stop etcd.
            (
                |b| {
                    let host = HostName::new("master02");
                    let user = "ops".into();
                    let why = "no key was accepted".into();
                    b.hosts[1].seen =
                        Err(RemoteError::Auth { host, user, why, fix: "load the key with `ssh-add`".into() });
                    silent(b, "master02");
                },
                &["master02 host.login-refused", "master02 etcd.member-down"],
            ),
            (|_| {}, &[]),
        ];
        for (change, expected) in cases {
            assert_eq!(blockers(change), expected);
        }
    }

    #[test]
    fn a_warning_never_hides_a_blocker() {
        let finding = |code, severity| Finding { code, severity, ..Finding::block(None, "", "", "") };
        let down = Code::EtcdMemberDown;
        let expired = Code::CertExpired;
        let sorted = vec![finding(down, Severity::Block), finding(expired, Severity::Warn)];
        assert_eq!(sort_out(sorted.clone()), sorted);
    }
}

//! Chooses the versions that etcd passes through.

use super::{Aim, Route, route::finding};
use crate::{
    inspect::{Code, Severity},
    remote::{Program, etcd::Version},
    steps::prelude::*,
};

/// The patch releases that all members need before the next minor version. Earlier ones can bring back removed members, or turn
/// voters into learners.
const NEEDED_BEFORE_NEXT: [Version; 2] = [Version(3, 5, 32), Version(3, 6, 11)];

/// The minor version of etcd that kubeadm installs with a version of Kubernetes.
fn of_kubeadm(kubernetes: Version) -> Version {
    let minor = [(37, 7), (34, 6), (22, 5), (17, 4)].into_iter().find(|(since, _)| kubernetes.1 >= *since);
    Version(3, minor.map_or(3, |(_, minor)| minor), 0)
}

/// The version that etcd ends with. For kubeadm's choice, only its minor version is right.
pub(super) fn expected(route: &Route, aim: Aim) -> Version {
    if let Aim::Exactly(version) = aim { version } else { of_kubeadm(route.to) }
}

/// The place of a member in the upgrade from 3.5 to 3.6. `age` is the time since its process started.
///
/// A patched member corrects its record of another one only when that one starts. Until then, it can have a promoted voter on
/// record as a learner, and 3.6 refuses to start with two of those. So a member has to wait until all others have started after it.
fn place(own: Version, patch: Version, age: i64) -> (u8, i64) {
    match own {
        _ if own >= Version(3, 6, 0) => (0, 0),
        _ if own >= patch => (1, -age),
        // These keep the order in which this run patches them.
        _ => (2, 0),
    }
}

/// The members in the order in which they get a version.
pub fn members_in_order(cx: &Ctx, route: &Route, aim: Aim) -> Vec<Node> {
    let mut hosts = route.hosts_of(cx, &[Program::Etcd]);
    let patch = route.etcd_patch.map_or(NEEDED_BEFORE_NEXT[0], |patch| expected(route, patch));
    if expected(route, aim).1 == 6 && route.versions.of(&[Program::Etcd]).first().is_some_and(|oldest| oldest.1 == 5) {
        hosts.sort_by_key(|host| {
            let seen = cx.observed.host(&host.name)?;
            let age = seen.now() - seen.components.get(Program::Etcd)?.started(&seen.facts)?;
            Some(place(route.versions.part(&host.name, Program::Etcd)?.version, patch, age))
        });
    }
    hosts
}

pub(super) fn choose(route: &mut Route) {
    let running = route.versions.of(&[Program::Etcd]);
    let Some(oldest) = running.first().copied() else { return };
    let manages = route.kubeadm.as_ref().is_some_and(|own| own.generates(Program::Etcd) && own.etcd_tag().is_none());
    let usual = of_kubeadm(route.to);
    let aim = match route.request.etcd.last() {
        _ if route.installer.is_some() || route.leads_back() => return,
        Some(version) => Aim::Exactly(*version),
        // Completing the kubelets is no reason for a patch release of etcd.
        None if route.from == route.to && running.len() == 1 && oldest >= usual => return,
        None if manages => Aim::EtcdOfKubeadm,
        // This completes an upgrade of etcd that has begun.
        None if running.len() > 1 => Aim::Exactly(running.last().copied().unwrap_or(oldest)),
        None => {
            route.findings.extend((oldest < usual).then(|| {
                let what = tr!(
                    "etcd stays at {oldest}, although Kubernetes {to} is tested with 3.{minor}",
                    oldest,
                    to = route.to,
                    minor = usual.1
                );
                let why = trs!("kubeadm does not manage this etcd, or its image tag is pinned.");
                finding(Code::UpgradeNote, Severity::Warn, what, why, trs!("To upgrade it too, add --etcd VERSION."))
            }));
            return;
        }
    };
    let last = expected(route, aim);
    let needed =
        NEEDED_BEFORE_NEXT.into_iter().find(|needed| needed.minor() == oldest.minor() && last.minor() > oldest.minor());
    let named = route.request.etcd.first().copied().filter(|_| route.request.etcd.len() > 1);
    // If all members have it, the last one can still be waiting for its confirmation.
    let patch = named.or(needed).filter(|patch| oldest <= *patch);
    let (what, fix) = if let Some(first) = named.filter(|first| *first > last) {
        let (needed, newest) = (last, first);
        (
            tr!("etcd {oldest} cannot go back to {last}", oldest = newest, last),
            tr!("Use --etcd {needed},{last}.", needed, last = newest),
        )
    } else if last.0 != oldest.0 || last.1 > oldest.1 + 1 {
        let what = tr!(
            "etcd {oldest} cannot be upgraded to {major}.{minor} in one run",
            oldest,
            major = last.0,
            minor = last.1
        );
        (
            what,
            tr!(
                "Run `banister upgrade` with the current version of Kubernetes, and --etcd with a release of 3.{next}.",
                next = oldest.1 + 1
            ),
        )
    } else if aim != Aim::EtcdOfKubeadm && last < oldest {
        (tr!("etcd {oldest} cannot go back to {last}", oldest, last), tr!("Leave out --etcd."))
    } else if patch.is_some_and(|patch| patch.minor() != oldest.minor())
        || needed.is_some_and(|needed| patch.unwrap_or(oldest) < needed)
    {
        let needed = needed.unwrap_or(oldest);
        (
            tr!("etcd needs a patch release of at least {needed} before {last}", needed, last),
            tr!("Use --etcd {needed},{last}.", needed, last),
        )
    } else {
        (route.etcd_patch, route.etcd) = (patch.map(Aim::Exactly), Some(aim));
        return;
    };
    let why = trs!("etcd supports only one minor version at a time, from its latest patch releases.");
    route.findings.push(finding(Code::UpgradeVersion, Severity::Block, what, why, fix));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_gets_3_6_only_after_all_others_have_started_since_its_patch() {
        let patch = NEEDED_BEFORE_NEXT[0];
        let mut members = [
            ("unpatched", Version(3, 5, 16), 900),
            ("last", patch, 10),
            ("first", patch, 90),
            ("done", Version(3, 6, 5), 5),
        ];
        members.sort_by_key(|(_, own, age)| place(*own, patch, *age));
        assert_eq!(members.map(|(name, ..)| name), ["done", "first", "last", "unpatched"]);
    }
}

//! Findings about etcd's database: its size, and whether the next minor version can read it.

use super::{Code, View};
use crate::{
    inspect::{Database, Observed, Remedy, Severity},
    remote::{
        clean,
        etcd::{Alarm, Membership, Version},
    },
};

/// The lowest versions from which etcd supports an upgrade to the next minor version.
const UPGRADABLE: [Version; 2] = [Version(3, 5, 32), Version(3, 6, 11)];

pub(super) fn check(view: &View<'_>, observed: &Observed) {
    let Some(etcd) = view.etcd else { return };
    // The alarm has the same fix.
    if !etcd.alarms.iter().any(Alarm::is_no_space) {
        check_size(view, etcd, &observed.databases());
    }
    if let Some(lowest) = etcd.lowest_version() {
        check_upgrade(view, lowest);
    }
}

/// One finding for all members: they fill up together.
fn check_size(view: &View<'_>, etcd: &Membership, databases: &[Database]) {
    let percent = view.cluster.thresholds.db_percent;
    let Some(fullest) = databases.iter().filter(|db| db.reaches(percent.warning)).max_by_key(|db| db.percent()) else {
        return;
    };
    view.on(None).fixed_by(Remedy::Defrag).add(
        Code::EtcdDatabaseFull,
        if fullest.reaches(percent.blocker) { Severity::Block } else { Severity::Warn },
        fullest.to_string(),
        trs!("At 100 %, etcd refuses writes. Old revisions and free pages also count toward the quota."),
        how_to_free_space(etcd),
    );
}

/// A defragmentation requires that all members are running voters, so the advice begins with what would block it.
pub(super) fn how_to_free_space(etcd: &Membership) -> String {
    if etcd.leader().is_none() {
        return tr!("Bring back etcd's quorum first. Then run `banister defrag` to free up space.");
    }
    if !etcd.alarms.iter().all(Alarm::is_no_space) {
        return tr!("Resolve etcd's other alarm first. Then run `banister defrag` to free up space.");
    }
    let Some(member) = etcd.members.iter().find(|member| member.learner || !member.in_quorum()) else {
        return tr!("Run `banister defrag`: it shows which resources fill the database, and frees up space.");
    };
    let id = format!("{:x}", member.id);
    let name = if member.started() { clean::line(&member.name) } else { id.clone() };
    tr!(
        "Make sure that {name} is a running voter, or remove it with `etcdctl member remove {id}`. Then run `banister defrag` to free up space.",
        name,
        id
    )
}

fn check_upgrade(view: &View<'_>, lowest: Version) {
    let Some(needed) =
        UPGRADABLE.into_iter().find(|needed| (Version(needed.0, needed.1, 0)..*needed).contains(&lowest))
    else {
        return;
    };
    if view.found.borrow().iter().any(|finding| finding.code == Code::EtcdForgetsPromotion) {
        return;
    }
    let next = format!("{}.{}", needed.0, needed.1 + 1);
    view.on(None).info(
        Code::EtcdUpgradePath,
        tr!("etcd {lowest} is too old for a direct upgrade to {next}", lowest, next),
        trs!("After such an upgrade, etcd may not start."),
        tr!("No action needed now. Upgrade all members to {needed} or later first.", needed),
    );
}

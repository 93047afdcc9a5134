//! What makes a defragmentation unsafe or useless.

use super::Work;
use crate::{
    inspect::{Database, Observed, differing_lists, show::bytes},
    remote::etcd::{Member, Membership, Resource, Version},
    steps::{
        prelude::*,
        safety::{check_leader, unhealthy},
    },
};

/// From this part of the quota on, the alarm would soon return.
const NEARLY_FULL_PERCENT: u16 = 90;

/// Disk space for the next file of the write-ahead log.
const MARGIN: u64 = 64 << 20;

/// All members but the absent ones must be voters that serve, with no alarm but NOSPACE.
pub fn of_members(observed: &Observed, seen: &Membership) -> Vec<Finding> {
    let seen = &seen.clone().without(&observed.absent_members);
    let alarms = seen.alarms.iter().filter(|alarm| !alarm.is_no_space()).map(|alarm| {
        Finding::block(
            None,
            tr!("alarm {kind} is active", kind = alarm.kind),
            trs!("a compaction would delete the history that shows which data is right"),
            trs!("run `banister check`, follow its advice for the alarm, then run again"),
        )
    });
    alarms
        .chain(seen.members.iter().filter_map(of_member))
        .chain(check_leader(seen))
        .chain(differing_lists(seen))
        .collect()
}

fn of_member(member: &Member) -> Option<Finding> {
    let name = if member.started() { member.name.clone() } else { member.peer_urls.join(", ") };
    if member.learner {
        let fix = tr!("promote {name} or remove it, then run again", name);
        return Some(Finding::block(
            None,
            tr!("{name} is still a learner", name),
            trs!("etcd cannot defragment a learner"),
            fix,
        ));
    }
    if member.in_quorum() {
        return None;
    }
    Some(Finding::block(
        None,
        unhealthy(member),
        trs!("each member pauses during its defragmentation, so all others must be healthy"),
        tr!(
            "if {name} is still being defragmented, wait; otherwise start it, or remove it with `etcdctl member remove {id}`; then run again",
            name,
            id = format_args!("{:x}", member.id)
        ),
    ))
}

pub(super) async fn now(cx: &Ctx) -> Result<Vec<Finding>> {
    Ok(of_members(&cx.observed, &cx.membership().await?))
}

/// A defect of etcd 3.5.0 to 3.5.5.
pub fn of_version(cx: &Ctx, seen: &Membership) -> Option<Finding> {
    let statuses = seen.members.iter().flat_map(|member| &member.status);
    let mut versions = statuses.filter_map(|status| Version::parse(&status.version));
    let version = versions.find(|version| (Version(3, 5, 0)..=Version(3, 5, 5)).contains(version))?;
    Some(Finding::block(
        None,
        tr!(
            "if etcd {version} crashes during a defragmentation, its data may become inconsistent; 3.5.6 fixes this",
            version
        ),
        trs!("A member with inconsistent data gives clients wrong results, and has to be replaced."),
        tr!(
            "Upgrade etcd first, or run `banister defrag {cluster} --accept-corruption-risk`, which saves a snapshot \
             before it starts and compares the members' data afterward.",
            cluster = cx.cluster.argument()
        ),
    ))
}

/// The host of a database, if banister can log in there.
pub(super) fn readable_host<'d>(cx: &Ctx, db: &'d Database) -> Option<&'d HostName> {
    db.host.as_ref().filter(|host| cx.observed.host(host).is_some())
}

/// etcd writes the new file beside the old one.
pub async fn of_disks(cx: &Ctx, work: &Work, seen: &Membership) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    for db in cx.observed.databases_in(seen) {
        let Some(host) = readable_host(cx, &db).filter(|_| work.open().any(|open| open.id == db.id)) else { continue };
        let dir = &cx.layout(host).etcd.data;
        let need = db.in_use.unwrap_or(db.size).saturating_add(MARGIN);
        let facts = cx.on(host).facts(&[], vec![dir.clone()]).await?;
        let shown = dir.display();
        let what = match facts.free.get(dir) {
            Some(free) if *free >= need => continue,
            Some(free) => tr!("{free} free in {shown}, {need} needed", free = bytes(*free), shown, need = bytes(need)),
            None => tr!("free space in {shown} is unknown", shown),
        };
        let why = trs!("etcd writes a second copy of its database, and a full disk can stop it");
        findings.push(Finding::block(Some(host), what, why, tr!("free up space in {shown}, then run again", shown)));
    }
    Ok(findings)
}

/// Current objects stay, however often etcd is defragmented.
pub(super) async fn of_current_data(cx: &Ctx, work: &Work, seen: &Membership) -> Option<Finding> {
    let usage = work.usage(cx).await.as_ref().ok()?;
    let databases = cx.observed.databases_in(seen);
    let quota = databases.iter().filter_map(|db| db.quota).min()?;
    let at_most = databases.iter().map(|db| db.in_use.unwrap_or(db.size)).min()?;
    let size = usage.resources.iter().map(Resource::bytes).fold(0, u64::saturating_add).min(at_most);
    if work.is_forced || size < quota / 100 * u64::from(NEARLY_FULL_PERCENT) {
        return None;
    }
    let what =
        tr!("current objects take about {size} of etcd's quota of {quota}", size = bytes(size), quota = bytes(quota));
    Some(too_full(cx, work, seen, what).await)
}

/// Names what to delete.
pub(super) async fn too_full(cx: &Ctx, work: &Work, seen: &Membership, what: String) -> Finding {
    let describe = |resource: &Resource| format!("{} ({}, {})", resource.name, resource.keys, bytes(resource.bytes()));
    let largest = match work.usage(cx).await {
        Ok(usage) => join(usage.resources.iter().take(3).map(describe)),
        Err(why) => why.to_string(),
    };
    // Older versions refuse the apiserver's deletions during the alarm.
    let deletes = |version| version >= Version(3, 5, 7) || (Version(3, 4, 20)..Version(3, 5, 0)).contains(&version);
    let command = if seen.alarms.is_empty() || seen.lowest_version().is_some_and(deletes) {
        "kubectl delete"
    } else {
        "etcdctl del"
    };
    Finding::block(
        None,
        what,
        trs!("a defragmentation frees up only old revisions and free pages, so etcd would soon be full again"),
        tr!(
            "delete objects with `{command}`, or raise the quota with `banister config set {cluster} --preset etcd-quota`; then run again. The largest resources: {largest}",
            command,
            cluster = cx.cluster.argument(),
            largest
        ),
    )
}

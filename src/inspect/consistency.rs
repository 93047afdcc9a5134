//! Findings about etcd that need further reads: whether all voters have the same data, and whether a learner was forgotten.

use std::time::Duration;

use super::{Code, Finding, Observed, Severity, show::bytes};
use crate::{
    cluster::{Cluster, backup_name},
    remote::{
        Reader,
        etcd::{EtcdLook, Hashes, Member, Membership, Version},
        timeout,
    },
};

/// Time for the hashes, and the size that adds a second to it.
const HASH_WITHIN: Duration = Duration::from_secs(3);
const BYTES_PER_SECOND: u64 = 50 << 20;

/// `None` if they agree.
pub fn differing_hashes(hashes: &Hashes) -> Option<Finding> {
    if hashes.agree() {
        return None;
    }
    let why = trs!("Clients get different results from different members.");
    let fix = trs!(
        "Back up the data directories. Then remove the master whose hash differs from the others, and add it again."
    );
    Some(Finding { code: Code::EtcdHashesDiffer, ..Finding::block(None, hashes.to_string(), why, fix) })
}

/// Whether the members can give hashes, and compute them in the same way.
pub fn has_comparable_hashes(seen: &Membership) -> bool {
    let lowest = seen.lowest_version();
    let mut statuses = seen.members.iter().flat_map(|member| &member.status);
    lowest >= Some(Version(3, 3, 0)) && statuses.all(|status| Version::parse(&status.version) == lowest)
}

/// Compares nothing while a member is down, which has its own finding: each round would wait for it.
pub(super) async fn compare_hashes(cluster: &Cluster, seen: &Membership, etcd: &EtcdLook) -> Option<Finding> {
    if seen.voters().total < 2 || !seen.members.iter().all(Member::in_quorum) || !has_comparable_hashes(seen) {
        return None;
    }
    let size = seen
        .members
        .iter()
        .flat_map(|member| &member.status)
        .map(|status| status.db_in_use.unwrap_or(status.db_size.unsigned_abs()))
        .max()?;
    if size > u64::from(cluster.thresholds.hash_mib) << 20 {
        return Some(not_compared(&tr!("{size} is in use, which exceeds --hash-mib", size = bytes(size))));
    }
    let compare = async {
        match etcd.hashes_of(seen).await? {
            Some(hashes) if hashes.agree() => Ok(hashes),
            _ => etcd.same_hash().await,
        }
    };
    match timeout(HASH_WITHIN + Duration::from_secs(size / BYTES_PER_SECOND), compare).await {
        Ok(Ok(hashes)) => differing_hashes(&hashes),
        Ok(Err(error)) => Some(not_compared(&error.to_string())),
        Err(_) => Some(not_compared(trs!("no response"))),
    }
}

fn not_compared(why: &str) -> Finding {
    let what = tr!("the members' data was not compared: {why}", why);
    let why = trs!("To compute its hash, each member has to read its entire database.");
    let fix = trs!("When the load is low, run `banister check --hash-mib 8192`.");
    Finding { code: Code::EtcdHashesUnknown, severity: Severity::Info, ..Finding::block(None, what, why, fix) }
}

/// etcd does not store when a member was added. The name of the backup directory tells when its run began.
pub(super) async fn warn_of_old_learners(cluster: &Cluster, observed: &mut Observed, remote: &Reader) {
    let Some(master) = cluster.masters.keep.iter().find(|node| observed.host(&node.name).is_some()) else { return };
    for finding in &mut observed.findings {
        if finding.code != Code::EtcdLearner || finding.severity != Severity::Info {
            continue;
        }
        let names = remote.on(&master.name).names(&cluster.backup_dir).await.into_iter().flatten().collect();
        let Some((begun, false)) = finding.host.as_ref().and_then(|host| backup_name::latest(&names, host)) else {
            continue;
        };
        let minutes = jiff::Timestamp::now().duration_since(begun.at).as_mins();
        if minutes >= cluster.thresholds.learner_minutes.into() {
            finding.severity = Severity::Warn;
            finding.what = tr!("is still a learner {minutes} min after the run started", minutes);
            finding.fix = tr!("Finish the run with `banister apply`, or roll it back.");
        }
    }
}

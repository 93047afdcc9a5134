//! Findings about etcd that need further reads: whether all voters have the same data, and whether a learner was forgotten.

use std::{sync::Arc, time::Duration};

use super::{Checked, Code, Finding, Observed, Severity, show::bytes};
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

/// Says why it has not compared the data, unless there is only one voter to ask.
pub(super) async fn compare_hashes(cluster: &Cluster, seen: &Membership, etcd: &EtcdLook) -> Option<Finding> {
    if seen.members.iter().filter(|member| !member.learner && member.in_quorum()).count() < 2 {
        return None;
    }
    if !has_comparable_hashes(seen) {
        let why = trs!("the members run different versions of etcd, or one older than 3.3");
        return Some(Finding { fix: tr!("Upgrade all members to the same version."), ..not_compared(why) });
    }
    // Each round would wait for that member.
    if !seen.members.iter().all(Member::in_quorum) {
        let why = trs!("not all members are healthy");
        return Some(Finding { fix: tr!("Check again when all members are healthy."), ..not_compared(why) });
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

impl Checked {
    /// Compares the data of the voters that respond, whatever its size, if the preflight check has not done so.
    pub async fn compare_data(&mut self) {
        let is_open = |finding: &Finding| finding.code == Code::EtcdHashesUnknown;
        let Some(note) = self.observed.findings.iter().find(|finding| is_open(finding)) else { return };
        let (Some(etcd), Ok(seen)) = (&self.etcd, &self.observed.etcd) else { return };
        let warning = |note| Some(Finding { severity: Severity::Warn, ..note });
        let result = if has_comparable_hashes(seen) {
            match etcd.same_hash().await {
                Ok(hashes) => differing_hashes(&hashes),
                Err(error) => warning(not_compared(&error.to_string())),
            }
        } else {
            warning(note.clone())
        };
        let findings = &mut Arc::make_mut(&mut self.observed).findings;
        findings.retain(|finding| !is_open(finding));
        findings.extend(result);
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

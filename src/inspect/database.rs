//! The size of each member's database, compared with its quota.

use std::fmt;

use super::{Code, Observed, findings::unread, owner::owner, show::bytes};
use crate::{
    cluster::{Cluster, HostName},
    remote::{
        etcd::{Alarm, Member, Membership},
        script::processes::Program,
    },
};

/// Without `--quota-backend-bytes`, or with 0.
const DEFAULT_QUOTA: u64 = 2 << 30;

/// Free pages of a smaller file do not matter.
const LARGE: u64 = 100 << 20;

/// The database file of a member. Sizes are in bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Database {
    pub id: u64,
    pub name: String,
    pub host: Option<HostName>,
    pub size: u64,
    /// Includes history. `None` before etcd 3.4.
    pub in_use: Option<u64>,
    /// `None` if it is off, or unknown.
    pub quota: Option<u64>,
}

impl Database {
    /// Of its quota.
    pub fn percent(&self) -> Option<u64> {
        self.size.saturating_mul(100).checked_div(self.quota?)
    }

    pub fn reaches(&self, percent: u16) -> bool {
        self.percent() >= Some(percent.into())
    }

    /// Whether more than half of a large file is free.
    pub fn is_fragmented(&self) -> bool {
        self.size >= LARGE && self.in_use.is_some_and(|in_use| in_use < self.size / 2)
    }
}

impl fmt::Display for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        let size = bytes(self.size);
        f.write_str(&match self.percent() {
            Some(percent) => tr!("the database of {name} is {size}, {percent} % of its quota", name, size, percent),
            None => tr!("the database of {name} is {size}", name, size),
        })
    }
}

impl Observed {
    /// Of the members that have answered the preflight check.
    pub fn databases(&self) -> Vec<Database> {
        self.etcd.iter().flat_map(|seen| self.databases_in(seen)).collect()
    }

    /// Of the members that answer in a later list.
    pub fn databases_in(&self, seen: &Membership) -> Vec<Database> {
        seen.members.iter().filter_map(|member| self.database(member)).collect()
    }

    pub fn database(&self, member: &Member) -> Option<Database> {
        let status = member.status.as_ref().ok()?;
        Some(Database {
            id: member.id,
            name: member.name.clone(),
            host: member.host.clone(),
            size: status.db_size.try_into().ok()?,
            in_use: status.db_in_use,
            quota: status.quota.or_else(|| self.quota_in_flags(member.host.as_ref()?)),
        })
    }

    /// Those of the process count: its files can have changed since its start. On a new master, only the files are read.
    pub fn quota_in_flags(&self, host: &HostName) -> Option<u64> {
        let seen = self.host(host)?;
        let running = seen.components.get(Program::Etcd).map(|etcd| &etcd.flags);
        quota_of(running.or_else(|| seen.etcd.as_ref()?.flags.as_ref())?)
    }
}

/// The voters of a full etcd that are down, and whose host is unreachable or has lost its data. They cannot be replaced
/// until etcd accepts writes, so they must not block its defragmentation.
pub(super) fn absent_members(cluster: &Cluster, observed: &Observed) -> Vec<u64> {
    let Ok(etcd) = &observed.etcd else { return Vec::new() };
    let Some(leader) = etcd.leader() else { return Vec::new() };
    if !etcd.alarms.iter().any(Alarm::is_no_space) {
        return Vec::new();
    }
    let cannot_start = |member: &&Member| {
        let host = owner(cluster, member).and_then(|node| observed.hosts.named(&node.name));
        host.is_some_and(|host| match &host.seen {
            Ok(seen) => seen.lacks_etcd_data() || seen.data_damage.is_some(),
            Err(error) => unread(error) == Code::HostNoAnswer,
        })
    };
    // A leader is running, even if banister cannot reach it.
    let voters = etcd.members.iter().filter(|member| member.started() && !member.learner && member.id != leader);
    voters.filter(|member| member.status.is_err()).filter(cannot_start).map(|member| member.id).collect()
}

/// The quota that etcd's flags set, in bytes. `None` if it is off.
pub fn quota_of(flags: &crate::formats::flags::Flags) -> Option<u64> {
    match flags.get("quota-backend-bytes").map(String::as_str) {
        None | Some("0") => Some(DEFAULT_QUOTA),
        // A negative number turns it off.
        Some(quota) => quota.parse().ok(),
    }
}

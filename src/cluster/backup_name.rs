//! Names of backup directories, such as `banister-20261123T180000Z-add-master04+master05`. They tell which masters a
//! procedure changes, also to a run from another machine.

use std::{collections::BTreeSet, fmt, time::Duration};

use super::{Cluster, HostName};
use crate::pki::sha256_hex;

const PREFIX: &str = "banister-";
const COMPLETE: &str = ".complete";
/// The procedure that adds masters.
pub const ADD: &str = "add";
/// The procedure that rotates the CAs.
pub const ROTATE: &str = "rotate";
/// The procedure that follows masters to new addresses.
pub const MOVE: &str = "move";
const TIME: &str = "%Y%m%dT%H%M%SZ";

/// Maximum age of a directory that a run continues with, if only its name tells about it.
const RECENT: Duration = Duration::from_hours(24);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupName {
    pub at: jiff::Timestamp,
    /// Its id, such as [`ADD`].
    pub procedure: String,
    /// The masters that it adds or removes, if any. A change of settings has their digest here.
    pub hosts: Vec<HostName>,
}

impl BackupName {
    pub fn parse(name: &str) -> Option<Self> {
        let mut parts = name.strip_prefix(PREFIX)?.splitn(3, '-');
        let at = jiff::civil::DateTime::strptime(TIME, parts.next()?).ok()?.in_tz("UTC").ok()?.timestamp();
        let procedure = parts.next()?.to_owned();
        let hosts = parts.next();
        if hosts.unwrap_or(&procedure).ends_with(COMPLETE) {
            return None;
        }
        let hosts = hosts.into_iter().flat_map(|hosts| hosts.split('+')).map(HostName::new).collect();
        Some(Self { at, procedure, hosts })
    }

    /// Like [`Self::parse`], but also finds procedure and hosts of a name in the first released form, such as
    /// `banister-20261123T180000Z-3f9a1c`. That has only a checksum of the masters, so it needs their cluster file.
    pub fn of_cluster(name: &str, cluster: &Cluster) -> Option<Self> {
        let parsed = Self::parse(name)?;
        let masters: Vec<_> = cluster.masters.target().map(|node| node.name.as_str()).collect();
        let matches = |first_new: &usize| {
            let (existing, new) = masters.split_at(*first_new);
            sha256_hex(format!("{}+{}", existing.join(","), new.join(",")).as_bytes())[..6] == parsed.procedure
        };
        let Some(first_new) = (1..masters.len()).find(matches) else { return Some(parsed) };
        Some(Self {
            at: parsed.at,
            procedure: ADD.into(),
            hosts: masters[first_new..].iter().map(HostName::new).collect(),
        })
    }

    /// Whether both are of the same procedure, for the same masters.
    pub fn has_same_work(&self, other: &Self) -> bool {
        self.procedure == other.procedure && self.hosts == other.hosts
    }

    pub fn is_recent(&self, now: jiff::Timestamp) -> bool {
        now.duration_since(self.at).unsigned_abs() < RECENT
    }

    /// Directory next to the backups that marks the procedure as complete.
    pub fn complete(name: &str) -> String {
        format!("{name}{COMPLETE}")
    }
}

impl fmt::Display for BackupName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}-{}", self.at.strftime(TIME), self.procedure)?;
        let hosts: Vec<_> = self.hosts.iter().map(HostName::as_str).collect();
        if hosts.is_empty() { Ok(()) } else { write!(f, "-{}", hosts.join("+")) }
    }
}

/// The latest procedure for a host, and whether it is complete. `names` are the entries of backup directories.
pub fn latest(names: &BTreeSet<String>, host: &HostName) -> Option<(BackupName, bool)> {
    latest_by(names, host, BackupName::parse)
}

/// Whether the latest procedure for a master adds it, and is not complete.
pub fn is_adding(names: &BTreeSet<String>, host: &HostName, cluster: &Cluster) -> bool {
    let latest = latest_by(names, host, |name| BackupName::of_cluster(name, cluster));
    latest.is_some_and(|(parsed, is_complete)| parsed.procedure == ADD && !is_complete)
}

fn latest_by<'a>(
    names: &'a BTreeSet<String>,
    host: &HostName,
    parse: impl Fn(&str) -> Option<BackupName>,
) -> Option<(BackupName, bool)> {
    let of_mark = |n: &'a String| n.strip_suffix(COMPLETE).unwrap_or(n);
    let parsed = names.iter().map(of_mark).filter_map(|n| Some((parse(n)?, names.contains(&BackupName::complete(n)))));
    parsed.filter(|(s, _)| s.hosts.contains(host)).max_by_key(|(s, _)| s.at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_tells_time_procedure_and_hosts() {
        let name = "banister-20261123T180000Z-add-master-04+m5";
        let parsed = BackupName::parse(name).unwrap();
        assert_eq!((parsed.procedure.as_str(), parsed.hosts.len()), ("add", 2));
        assert_eq!(parsed.hosts[0].as_str(), "master-04");
        assert_eq!(parsed.to_string(), name);
        let renew = "banister-20261123T180000Z-renew";
        assert_eq!(BackupName::parse(renew).unwrap().to_string(), renew);
        for other in ["x", "banister-yesterday-add-m4", &BackupName::complete(name), &BackupName::complete(renew)] {
            assert_eq!(BackupName::parse(other), None, "{other}");
        }
    }

    #[test]
    fn the_cluster_file_tells_the_hosts_of_a_name_with_a_checksum() {
        let cluster = |last: &str| {
            let text = format!(
                "cluster: c\nmasters: [{{ name: a, address: 10.0.0.1 }}, {{ name: b, address: 10.0.0.2 }}, {{ name: {last}, address: 10.0.0.3 }}]"
            );
            crate::cluster::file::parse(&text, "c.yaml".as_ref(), None).unwrap()
        };
        let name = "banister-20261123T180000Z-830da1";
        let mut names = BTreeSet::from([name.to_owned()]);
        let adding = |names: &BTreeSet<String>, last| {
            ["a", "b", "c"].map(|host| is_adding(names, &HostName::new(host), &cluster(last)))
        };
        assert_eq!(adding(&names, "c"), [false, true, true]);
        assert_eq!(adding(&names, "d"), [false; 3], "another cluster file");
        names.insert(BackupName::complete(name));
        assert_eq!(adding(&names, "c"), [false; 3]);
    }

    #[test]
    fn the_latest_procedure_of_a_host_counts() {
        let mut names =
            BTreeSet::from(["banister-20261121T180000Z-add-a+b", "banister-20261122T180000Z-add-a"].map(str::to_owned));
        let complete = |names: &BTreeSet<String>, host: &str| latest(names, &HostName::new(host)).map(|(_, done)| done);
        names.insert(BackupName::complete("banister-20261122T180000Z-add-a"));
        assert_eq!(["a", "b", "c"].map(|h| complete(&names, h)), [Some(true), Some(false), None]);
    }
}

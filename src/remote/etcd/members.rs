//! The members of etcd, with their status.

use std::time::Duration;

use super::{Version, look};
use crate::cluster::{HostName, Voters};

/// A member of the member list, with its status.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    pub id: u64,
    /// Empty until the member has started once.
    pub name: String,
    pub peer_urls: Vec<String>,
    /// Empty until the member has started once.
    pub client_urls: Vec<String>,
    pub learner: bool,
    /// Host in the cluster file that the member runs on.
    pub host: Option<HostName>,
    /// Status, or why there is none.
    pub status: Result<MemberStatus, String>,
}

impl Member {
    /// Whether the member has ever started: only then does it have a name.
    pub fn started(&self) -> bool {
        !self.name.is_empty()
    }

    /// Whether the member answered, sees a leader and reports no errors.
    pub fn healthy(&self) -> bool {
        self.status.as_ref().is_ok_and(|s| s.leader != 0 && s.errors.is_empty())
    }

    /// Reason why the member is not healthy, as text.
    pub fn why_unhealthy(&self) -> String {
        match &self.status {
            Err(e) => e.clone(),
            Ok(s) if s.leader == 0 => trs!("it reports no leader").into(),
            Ok(s) if !s.errors.is_empty() => s.errors.join(", "),
            Ok(_) if !self.started() => trs!("it has not started").into(),
            Ok(_) => trs!("healthy").into(),
        }
    }

    /// Whether the member counts for quorum: it answered, sees a leader, and reports no errors except alarms. Every
    /// member reports all alarms of the cluster, and still votes.
    pub fn in_quorum(&self) -> bool {
        self.status.as_ref().is_ok_and(|s| s.leader != 0 && s.errors.iter().all(|e| look::alarm_in(e).is_some()))
    }
}

/// Answer of a member to `Status`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberStatus {
    /// Such as `3.4.23`.
    pub version: String,
    /// Member id of the leader as this member sees it; 0 if there is none.
    pub leader: u64,
    pub revision: i64,
    pub raft_index: u64,
    /// In bytes.
    pub db_size: i64,
    /// The part of it without free pages. `None` before 3.4.
    pub db_in_use: Option<u64>,
    /// `None` before 3.6.
    pub quota: Option<u64>,
    /// Errors that the member reports, including alarms.
    pub errors: Vec<String>,
    pub latency: Duration,
}

/// An active alarm.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Alarm {
    /// Id of the member that raised it.
    pub member: u64,
    /// `NOSPACE` or `CORRUPT`.
    pub kind: String,
}

impl Alarm {
    pub fn is_no_space(&self) -> bool {
        self.kind == "NOSPACE"
    }
}

/// The member list, with the status of each member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Membership {
    pub cluster_id: u64,
    /// Host that gave the list.
    pub asked: HostName,
    pub members: Vec<Member>,
    pub alarms: Vec<Alarm>,
    /// Masters whose member list still differs after a second read.
    pub differing: Vec<Differing>,
}

/// A master whose member list differs from that of most others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Differing {
    pub host: HostName,
    /// A master with the list that most others have.
    pub from: HostName,
    /// Description of the first difference.
    pub what: String,
}

impl Membership {
    /// Counts voters, healthy voters and learners.
    pub fn voters(&self) -> Voters {
        let voting = || self.members.iter().filter(|m| !m.learner);
        Voters {
            total: voting().count(),
            healthy: voting().filter(|m| m.in_quorum()).count(),
            learners: self.members.iter().filter(|m| m.learner).count(),
        }
    }

    /// Id of the leader, if all members that count for quorum agree on it.
    pub fn leader(&self) -> Option<u64> {
        let voting = self.members.iter().filter(|m| m.in_quorum());
        let mut ids = voting.filter_map(|m| Some(m.status.as_ref().ok()?.leader));
        let first = ids.next()?;
        ids.all(|id| id == first).then_some(first)
    }

    /// Whether quorum is lost only because these voters do not answer.
    pub fn waits_for(&self, is_joining: impl Fn(&Member) -> bool) -> bool {
        let mut silent = self.members.iter().filter(|m| !m.learner && m.status.is_err()).peekable();
        self.leader().is_none() && silent.peek().is_some() && silent.all(is_joining)
    }

    /// The list without these members, unless they have answered.
    #[must_use]
    pub fn without(mut self, absent: &[u64]) -> Self {
        self.members.retain(|m| m.status.is_ok() || !absent.contains(&m.id));
        self
    }

    pub fn on(&self, host: &HostName) -> Option<&Member> {
        self.members.iter().find(|m| m.host.as_ref() == Some(host))
    }

    pub fn by_id(&self, id: u64) -> Option<&Member> {
        self.members.iter().find(|m| m.id == id)
    }

    /// Not for the member of a host, whose URL can have a DNS name or another port.
    pub fn by_peer_url(&self, url: &str) -> Option<&Member> {
        self.members.iter().find(|m| m.peer_urls.iter().any(|u| u == url))
    }

    /// Names and peer URLs of the started members, for `--initial-cluster`.
    pub fn initial_cluster(&self) -> Vec<(String, String)> {
        let started = self.members.iter().filter(|m| m.started());
        started.flat_map(|m| m.peer_urls.iter().map(|u| (m.name.clone(), u.clone()))).collect()
    }

    /// Lowest server version among the members that answered.
    pub fn lowest_version(&self) -> Option<Version> {
        self.members.iter().filter_map(|m| m.status.as_ref().ok()).filter_map(|s| Version::parse(&s.version)).min()
    }
}

//! The record of transitions that each master keeps, so that any machine can continue one. It holds no secrets.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Replaced, Rotation, Round};
use crate::{
    cluster::HostName,
    formats::addresses::Moves,
    inspect::{Component, Observed},
    pki::CertInfo,
    remote::{Program, Reader, RemoteError, script::holders::PodContainer},
};

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Record {
    /// Counts the versions. If an interrupted write has left different ones on the masters, the highest counts.
    pub serial: u64,
    pub pending: BTreeMap<Work, Pending>,
    /// The latest rotation, whether or not it has ended.
    pub rotation: Option<Rotation>,
    /// The CAs that earlier rotations have replaced, oldest first. They identify older backups.
    pub retired: Vec<Replaced<CertInfo>>,
    /// The former addresses of the masters, which older backups still contain.
    pub moved: Moves,
    /// The last restart of workloads, which the restore of an older backup has to repeat.
    pub pods: Pods,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Work {
    Extension,
    Rotation,
    Move,
}

/// What an unfinished transition has to do after it has written the files, which then no longer tell.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Pending {
    /// The readers of the changed files.
    pub readers: Wave,
    /// The kubelets that have to request new tokens for their pods, once all apiservers sign with the new key.
    pub token_holders: Wave,
    pub pods: Pods,
    pub moves: Moves,
    /// Whether the members may have NAT rules for these moves.
    pub has_redirects: bool,
}

/// The restarts of one step.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Wave {
    pub due: Vec<Due>,
    /// The processes on each host that ran when the step began. Any other one has started later, whatever the clocks say.
    pub outdated: Option<BTreeMap<String, Vec<ProcessId>>>,
}

impl Wave {
    pub fn add(&mut self, host: &HostName, runner: Runner) {
        let due = Due { host: host.to_string(), runner };
        self.outdated = None;
        if !self.due.contains(&due) {
            self.due.push(due);
        }
    }

    pub fn on<'a>(&'a self, host: &'a HostName) -> impl Iterator<Item = &'a Runner> {
        self.due.iter().filter(|due| due.host == host.as_str()).map(|due| &due.runner)
    }

    pub fn is_outdated(&self, host: &HostName, process: ProcessId) -> bool {
        self.outdated.as_ref().is_none_or(|all| all.get(host.as_str()).is_some_and(|own| own.contains(&process)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    pub host: String,
    pub runner: Runner,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Runner {
    Component(Program),
    /// A container of any other static pod, such as kube-vip.
    Container(PodContainer),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct ProcessId {
    pub pid: u32,
    /// In clock ticks since the boot.
    pub start: u64,
}

impl ProcessId {
    pub fn of(component: &Component) -> Option<Self> {
        component.process.as_ref().map(|process| Self { pid: process.pid, start: process.start })
    }
}

/// The workloads to restart.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Pods {
    /// The time at which the transition began, in milliseconds since the epoch. It identifies its restarts.
    pub stamp: i64,
    /// Whether the clients of the API restart.
    pub api_clients: bool,
    /// Whether workloads outside of the system namespaces are left to the operator.
    pub only_system: bool,
    /// Whether only workloads in the system namespaces hold what changes.
    #[serde(default)]
    pub spares_applications: bool,
    #[serde(default)]
    pub keys: Option<NewKeys>,
    /// The system workloads that use a ConfigMap or a Secret with one of these names restart, too.
    pub using: BTreeSet<String>,
    /// The workloads that were not Ready before, and so do not have to be afterward.
    pub unready: BTreeSet<String>,
}

/// The CAs or keys that a pod learns when it restarts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewKeys {
    /// The fingerprint of one of them. It stays the same in all rounds of a rotation.
    pub id: String,
    /// When the old CA of an extension expires, in seconds since the epoch.
    pub deadline: Option<i64>,
}

impl Pods {
    /// Whether no workload is affected.
    pub fn is_empty(&self) -> bool {
        !self.api_clients && self.using.is_empty()
    }

    /// The value of the annotation that starts the rolling updates.
    pub fn restarted_at(&self) -> String {
        jiff::Timestamp::from_millisecond(self.stamp).unwrap_or_default().to_string()
    }
}

impl Record {
    pub const DIR: &str = "/var/lib/banister";
    pub const PATH: &str = "/var/lib/banister/transitions.json";

    /// The record of one master. The inner error is the reason why it cannot be parsed.
    pub async fn read(remote: &Reader, host: &HostName) -> Result<Option<Result<Box<Self>, String>>, RemoteError> {
        let place =
            |why: serde_json::Error| tr!("line {line}, column {column}", line = why.line(), column = why.column());
        Ok(remote.on(host).bytes(Self::PATH.as_ref()).await?.map(|bytes| serde_json::from_slice(&bytes).map_err(place)))
    }

    /// The rotation, while it is between its first and its last change.
    pub fn open_rotation(&self) -> Option<&Rotation> {
        let is_paused = |rotation: &Rotation| matches!(rotation.round, Round::Trust | Round::Switch);
        self.rotation.as_ref().filter(|rotation| is_paused(rotation) || self.pending.contains_key(&Work::Rotation))
    }

    /// The key fingerprints of all CAs that a rotation has added or removed.
    pub fn rotated_keys(&self) -> BTreeSet<String> {
        let latest = self.rotation.iter().flat_map(|rotation| &rotation.cas).map(|ca| &ca.certs);
        let all = self.retired.iter().chain(latest).flat_map(|pair| [&pair.old, &pair.new]);
        all.map(|ca| ca.key_fingerprint.clone()).collect()
    }
}

impl Observed {
    /// The newest record on the masters.
    pub fn transitions(&self) -> Record {
        let records = self.hosts.iter().flat_map(|host| &host.seen).flat_map(|seen| &seen.transitions).flatten();
        records.max_by_key(|record| record.serial).map(|record| (**record).clone()).unwrap_or_default()
    }
}

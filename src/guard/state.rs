//! Reads the checksums of files and objects, so that the guard can tell later whether they have changed.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::{Path, PathBuf},
    time::Duration,
};

use futures::StreamExt as _;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{GuardError, Impact, Site};
use crate::{
    cluster::HostName,
    inspect::side_by_side,
    pki::sha256_hex,
    remote::{
        FileKind, FileState, RemoteError, clean,
        kube::{KubeLook, Node, changed_at},
    },
};

/// Time for the checksums of programs on a slow host.
const CHECKSUMS: Duration = Duration::from_mins(2);

/// Stands for the checksum of a thing that exists, but has none.
pub(super) const THERE: &str = "present";

/// Directories in which kubelet and the network plugin write while they run.
const OF_PROGRAMS: [&str; 4] = ["/var", "/run", "/etc/cni", "/opt/cni"];

/// Files that kubelet writes or removes while it starts.
const OF_KUBELET: [&str; 2] = ["kubelet.conf", "bootstrap-kubelet.conf"];

/// Something that an action can replace or delete. The names are part of the run log's format.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Thing {
    /// Also a directory.
    File {
        host: String,
        path: PathBuf,
    },
    /// A Secret or a ConfigMap, by its path in the API.
    Object {
        path: String,
    },
    Node {
        name: String,
    },
    Member {
        peer_url: String,
    },
}

impl Thing {
    pub fn file(host: &HostName, path: &Path) -> Self {
        Self::File { host: host.to_string(), path: path.to_owned() }
    }

    /// Whether `other` is this thing, or a file in this directory.
    pub(super) fn contains(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::File { host, path }, Self::File { host: on, path: below }) => host == on && below.starts_with(path),
            _ => self == other,
        }
    }

    /// Whether a running program changes it by itself. Then only its existence can be compared.
    pub(super) fn is_live(&self) -> bool {
        match self {
            Self::File { path, .. } => {
                OF_PROGRAMS.iter().any(|dir| path.starts_with(dir))
                    || OF_KUBELET.iter().any(|name| path.ends_with(name))
            }
            Self::Object { .. } | Self::Node { .. } | Self::Member { .. } => false,
        }
    }

    pub(super) fn host(&self) -> Option<HostName> {
        if let Self::File { host, .. } = self { Some(HostName::new(host)) } else { None }
    }
}

impl fmt::Display for Thing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&match self {
            Self::File { host, path } => tr!("{path} on {host}", path = path.display(), host),
            Self::Object { path } => path.trim_start_matches("/api/v1/namespaces/").to_owned(),
            Self::Node { name } => tr!("node {name}", name),
            Self::Member { peer_url } => tr!("the member at {peer_url}", peer_url),
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct State {
    /// sha256 of a file or of an object's data, or the ID of a member or node. `None` if it does not exist.
    pub sum: Option<String>,
    /// Time of the last change by this machine's clock, in seconds since the epoch. `None` if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changed: Option<i64>,
    /// Size of a file in bytes.
    #[serde(skip)]
    pub(super) size: u64,
    #[serde(skip)]
    pub(super) is_dir: bool,
}

/// A thing and its state, as the run log records them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sighting {
    #[serde(flatten)]
    pub thing: Thing,
    #[serde(flatten)]
    pub state: State,
}

/// A directory has an entry for itself and, unless [it is live](Thing::is_live), one for each of its files.
pub(super) type States = BTreeMap<Thing, State>;

/// Checksum of the part of an object that banister changes.
pub(super) fn data_sum(object: &Value) -> String {
    let entries: BTreeMap<_, _> = object["data"].as_object().into_iter().flatten().collect();
    sha256_hex(&serde_json::to_vec(&entries).unwrap_or_default())
}

impl Site {
    fn state_of(&self, host: &HostName, file: FileState) -> State {
        if file.kind == FileKind::Absent {
            return State::default();
        }
        let sum = Some(file.sha256.unwrap_or_else(|| THERE.into()));
        let changed = Some(self.own_time(host, file.changed));
        State { sum, changed, size: file.size, is_dir: file.kind == FileKind::Dir }
    }

    /// States of files and directories. A directory without files counts as missing.
    pub(super) async fn read_files(&self, host: &HostName, paths: BTreeSet<PathBuf>) -> Result<States, RemoteError> {
        let mut states = States::new();
        if paths.is_empty() {
            return Ok(states);
        }
        let reader = self.remote.on(host).within(CHECKSUMS);
        let found = reader.stat_any_mode(paths.iter().cloned().collect()).await?;
        for (path, file) in paths.into_iter().zip(found) {
            let thing = Thing::file(host, &path);
            let mut state = self.state_of(host, file);
            if state.is_dir && thing.is_live() {
                let names = self.remote.on(host).names(&path).await?;
                state.sum.take_if(|_| names.is_empty());
            } else if state.is_dir {
                let mut files = reader.tree(&path).await?;
                files.retain(|file| file.kind != FileKind::Dir && file.path.starts_with(&path));
                state.sum.take_if(|_| files.is_empty());
                states.extend(files.into_iter().map(|file| (Thing::file(host, &file.path), self.state_of(host, file))));
            }
            states.insert(thing, state);
        }
        Ok(states)
    }

    /// State of the thing that an impact changes through an API.
    pub(super) async fn read_through_api(&self, impact: &Impact) -> Result<State, GuardError> {
        let (sum, changed) = match impact {
            Impact::OnHost(..) | Impact::PausesMember(_) | Impact::ChangesNode { .. } | Impact::ReplacesEtcd(_) => {
                (None, None)
            }
            Impact::RemovesMember(key) => {
                let seen = self.etcd.look().await.map_err(|error| RemoteError::Unexpected {
                    host: HostName::new("etcd"),
                    what: "member list".into(),
                    why: error.to_string(),
                })?;
                (key.find(&seen).map(|member| format!("{:x}", member.id)), None)
            }
            Impact::DeletesNode { at, node } => {
                let found = KubeLook::open(&self.remote, at).await?.find(&Node::path(node)).await?;
                let created =
                    |node: &Value| node["metadata"]["creationTimestamp"].as_str()?.parse::<jiff::Timestamp>().ok();
                let created = found.as_ref().and_then(created).map(jiff::Timestamp::as_second);
                let uid = found.map(|node| clean::line(node["metadata"]["uid"].as_str().unwrap_or(THERE)));
                (uid, created.map(|time| self.own_time(&HostName::new(&at.host), time)))
            }
            Impact::ChangesObject { at, object } | Impact::RestoresObject { at, object, .. } => {
                let found = KubeLook::open(&self.remote, at).await?.find(object).await?;
                let changed = found.as_ref().and_then(changed_at);
                (found.as_ref().map(data_sum), changed.map(|time| self.own_time(&HostName::new(&at.host), time)))
            }
        };
        Ok(State { sum, changed, ..State::default() })
    }

    /// States of everything that these impacts replace or delete.
    pub(super) async fn read_states(&self, impacts: &[Impact]) -> Result<States, GuardError> {
        let mut states = States::new();
        let mut paths = BTreeMap::<_, BTreeSet<_>>::new();
        for impact in impacts {
            match impact.thing() {
                Some(Thing::File { host, path }) => {
                    paths.entry(HostName::new(host)).or_default().insert(path);
                }
                Some(thing) if !states.contains_key(&thing) => {
                    states.insert(thing, self.read_through_api(impact).await?);
                }
                _ => {}
            }
        }
        let reads = paths.into_iter().map(|(host, paths)| async move { self.read_files(&host, paths).await });
        let mut results = side_by_side(reads);
        while let Some(files) = results.next().await {
            states.extend(files?);
        }
        Ok(states)
    }
}

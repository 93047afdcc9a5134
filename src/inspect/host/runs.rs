//! How a component is started. For a process, its cgroup tells that.

use std::{fmt, path::PathBuf};

/// How a component is started, stopped and restarted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Runs {
    /// systemd unit, without `.service`.
    Unit(String),
    /// Manifest of a static pod.
    StaticPod(PathBuf),
    /// UID of a pod without a known manifest. It has dashes if the pod was created through the API.
    Pod(String),
    /// ID of a container that belongs to no known pod.
    Container(String),
    /// Cgroup of any other process, for example of one that a user started by hand.
    Other(String),
}

impl Runs {
    pub fn of(cgroup: &str) -> Self {
        // Users can give any name to their own units, which are in this slice.
        if cgroup.contains("/user.slice/") {
            return Self::Other(cgroup.to_owned());
        }
        let pod = pod_uid(cgroup).map(Self::Pod);
        let found = pod.or_else(|| cgroup.rsplit('/').find_map(unit_or_container));
        found.unwrap_or_else(|| Self::Other(cgroup.to_owned()))
    }
}

impl fmt::Display for Runs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unit(unit) => write!(f, "{unit}.service"),
            Self::StaticPod(manifest) => write!(f, "{}", manifest.display()),
            Self::Pod(id) | Self::Container(id) | Self::Other(id) => f.write_str(id),
        }
    }
}

/// UID in the cgroup of a pod. systemd's names have `_` instead of `-`.
fn pod_uid(cgroup: &str) -> Option<String> {
    let (_, below) = cgroup.split_once("kubepods")?;
    let in_uid = |c: &char| c.is_ascii_hexdigit() || matches!(c, '-' | '_');
    let uids = below.split("pod").map(|text| text.chars().take_while(in_uid).collect::<String>());
    uids.map(|uid| uid.replace('_', "-")).find(|uid| uid.len() >= 32)
}

/// Parses one name in a cgroup's path: `NAME.service`, `ID`, `docker-ID.scope` or `…:cri-containerd:ID`.
fn unit_or_container(name: &str) -> Option<Runs> {
    if let Some(unit) = name.strip_suffix(".service") {
        return Some(Runs::Unit(unit.to_owned()));
    }
    let id = name.trim_end_matches(".scope").rsplit(['-', ':']).next()?;
    (id.len() == 64 && id.chars().all(|c| c.is_ascii_hexdigit())).then(|| Runs::Container(id.to_owned()))
}

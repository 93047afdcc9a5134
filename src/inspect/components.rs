//! How each component of a host runs, and with which flags. Both come from its process, so no layout is assumed.

use std::{
    collections::BTreeMap,
    fmt,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::{
    collect::ask,
    kube::{Manifests, StaticPod, on_host, read_manifests},
};
use crate::{
    cluster::{HostName, KubeLayout},
    formats::{etcd_conf, flags::flags, yaml},
    remote::{
        Facts, Look, Reader, RemoteError,
        script::processes::{Process, Program, parse_processes},
    },
};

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
    fn of(cgroup: &str) -> Self {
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

/// A running component.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Component {
    pub program: Program,
    pub runs: Runs,
    pub pid: u32,
    /// Start time in clock ticks since the host's boot.
    pub start: u64,
    /// TCP ports that it listens on.
    pub ports: Vec<u16>,
    /// Values of its flags by name without dashes, from its arguments and, for etcd, also from its variables. If etcd
    /// has a `config-file`, this is the only one, because etcd ignores all others.
    pub flags: BTreeMap<String, String>,
    /// Paths on the host, by their paths in the static pod.
    mounts: BTreeMap<PathBuf, PathBuf>,
}

impl From<Process> for Component {
    fn from(process: Process) -> Self {
        let Process { program, pid, start, cgroup, ports, args, env } = process;
        let mut flags = flags(&args);
        for (variable, value) in env {
            // A unit can pass `ETCD_OPTS="--name …"` as arguments. etcd ignores empty variables.
            if !value.is_empty()
                && !value.starts_with('-')
                && let Some(flag) = etcd_conf::flag_of(&variable)
            {
                flags.entry(flag).or_insert(value);
            }
        }
        if program == Program::Etcd && flags.contains_key("config-file") {
            flags.retain(|flag, _| flag == "config-file");
        }
        Self { program, runs: Runs::of(&cgroup), pid, start, ports, flags, mounts: BTreeMap::new() }
    }
}

impl Component {
    /// Path on the host of the file or directory that a flag names. `None` also if the component is in a container
    /// whose mounts are unknown, or if any user can have started it.
    pub fn file(&self, flag: &str) -> Option<PathBuf> {
        let is_known = matches!(self.runs, Runs::Unit(_) | Runs::StaticPod(_));
        on_host(self.flags.get(flag).filter(|_| is_known)?, &self.mounts)
    }

    /// Whether one of its flags names this file.
    pub fn names(&self, path: &Path) -> bool {
        self.flags.values().any(|value| on_host(value, &self.mounts).is_some_and(|file| file == path))
    }

    /// Whether a file is mounted without its directory. Then the container still has the old one after it is replaced.
    pub fn mounts_alone(&self, path: &Path) -> bool {
        self.mounts.values().any(|mounted| mounted == path)
    }

    /// Start time in seconds since the epoch. Linux has 100 ticks in a second on all platforms of Kubernetes.
    pub fn started(&self, host: &Facts) -> i64 {
        host.boot.saturating_add_unsigned(self.start / 100)
    }

    /// Days left for the certificate that an apiserver creates in memory at its start. In many versions, it lasts a year.
    pub fn loopback_days(&self, host: &Facts, now: i64) -> Option<i64> {
        let days = now.saturating_sub(self.started(host)) / 86_400;
        (self.program == Program::Apiserver && host.boot > 0).then_some(364 - days)
    }

    /// Whether it can be in a static pod.
    fn can_be_static(&self) -> bool {
        match &self.runs {
            Runs::Pod(uid) => !uid.contains('-'),
            // Some kubelets create no cgroups for pods (`--cgroups-per-qos=false`).
            Runs::Container(_) => true,
            Runs::Unit(_) | Runs::StaticPod(_) | Runs::Other(_) => false,
        }
    }

    /// Finds the manifest of a static pod: of those with this program, the one with the most flags in common.
    fn find_manifest(&mut self, dir: &Path, manifests: &Manifests) {
        let can_be_static = self.can_be_static();
        let in_common = |pod: &StaticPod| pod.flags.iter().filter(|(f, v)| self.flags.get(*f) == Some(*v)).count();
        let pods = manifests.iter().filter_map(|(name, pod)| Some((name, pod.as_ref().ok()?)));
        let own = pods.filter(|(_, pod)| can_be_static && pod.component == self.program.name());
        // If several files are equal, kubelet uses the last one, too.
        if let Some((name, pod)) = own.max_by_key(|(_, pod)| in_common(pod)) {
            self.runs = Runs::StaticPod(dir.join(name));
            self.mounts.clone_from(&pod.mounts);
        }
    }
}

/// Reads the running components of a host.
pub async fn read_components(remote: &Reader, host: &HostName) -> Result<Vec<Component>, RemoteError> {
    let out = remote.ok(host, &Look::Components { programs: Program::ALL.into() }).await?;
    let mut components: Vec<_> = parse_processes(&out.text()).into_iter().map(Component::from).collect();
    if components.iter().any(Component::can_be_static)
        && let Some(dir) = manifests_dir(remote, host, &components).await?
    {
        let manifests = read_manifests(remote, host, &dir).await?;
        for component in &mut components {
            component.find_manifest(&dir, &manifests);
        }
    }
    // That of a DaemonSet has a token, and no files on the host.
    components.retain(|c| c.program != Program::Proxy || matches!(c.runs, Runs::Unit(_) | Runs::StaticPod(_)));
    Ok(components)
}

/// Directory of the static pods, from kubelet's flags or its configuration file. A flag wins.
pub(super) async fn manifests_dir(
    remote: &Reader,
    host: &HostName,
    components: &[Component],
) -> Result<Option<PathBuf>, RemoteError> {
    let mut units = components.iter().filter(|c| matches!(c.runs, Runs::Unit(_)));
    let Some(kubelet) = units.find(|c| c.program == Program::Kubelet) else {
        // Its pods continue when a kubelet ends, for example because its certificate has expired. This is the best guess.
        return Ok(Some(KubeLayout::default().manifests));
    };
    if let Some(dir) = kubelet.file("pod-manifest-path") {
        return Ok(Some(dir));
    }
    let Some(path) = kubelet.file("config") else { return Ok(None) };
    let config = ask(remote, host, &Look::ReadFile { path }).await?;
    Ok(config.bytes().and_then(static_pod_path))
}

fn static_pod_path(config: &[u8]) -> Option<PathBuf> {
    let config: Value = yaml::parse(std::str::from_utf8(config).ok()?).ok()?;
    config["staticPodPath"].as_str().map(PathBuf::from).filter(|path| path.is_absolute())
}

#[cfg(test)]
mod tests;

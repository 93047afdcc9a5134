//! Components of a master with their flags, also those that have a manifest but do not run now.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    path::{Path, PathBuf},
};

use crate::{
    cluster::HostName,
    inspect::{
        Component, Runs, StaticPod,
        components::{manifests_dir, read_components},
        kube::{Manifests, read_manifests},
    },
    remote::{Reader, RemoteError, script::processes::Program},
};

/// How a component was started, or would be started by its manifest.
#[derive(Debug, Clone)]
pub(super) struct Part {
    pub runs: Runs,
    flags: BTreeMap<String, String>,
    /// Paths on the host, by the flag that names them.
    files: BTreeMap<String, PathBuf>,
}

impl Part {
    fn new(runs: Runs, flags: &BTreeMap<String, String>, file: impl Fn(&str) -> Option<PathBuf>) -> Self {
        let files = flags.keys().filter_map(|flag| Some((flag.clone(), file(flag)?))).collect();
        Self { runs, flags: flags.clone(), files }
    }

    pub fn flag(&self, name: &str) -> Option<&str> {
        self.flags.get(name).map(String::as_str)
    }

    pub fn file(&self, flag: &str) -> Option<&Path> {
        self.files.get(flag).map(PathBuf::as_path)
    }

    /// Directory of the file that a flag names.
    pub fn dir(&self, flag: &str) -> Option<PathBuf> {
        self.file(flag).and_then(Path::parent).map(Path::to_owned)
    }

    /// URLs with an IP address in the value of a flag.
    pub fn urls(&self, flag: &str) -> Vec<Url> {
        self.flag(flag).map(urls).unwrap_or_default()
    }
}

/// The components that tell where everything is.
pub(super) struct Parts {
    pub etcd: Option<Part>,
    pub apiserver: Option<Part>,
    pub manager: Option<Part>,
    pub kubelet: Option<Part>,
}

impl Parts {
    pub async fn read(remote: &Reader, host: &HostName) -> Result<Self, RemoteError> {
        let components = read_components(remote, host).await?;
        let dir = manifests_dir(remote, host, &components).await?.unwrap_or_default();
        let manifests = if dir.is_absolute() { read_manifests(remote, host, &dir).await? } else { Manifests::new() };
        let find = |program: Program| {
            // Applications have their own etcd, in a pod without a manifest.
            let is_own = |c: &&Component| c.program == program && !matches!(c.runs, Runs::Pod(_) | Runs::Other(_));
            let running = components.iter().find(is_own).map(|c| Part::new(c.runs.clone(), &c.flags, |f| c.file(f)));
            running.or_else(|| {
                let is_own = |pod: &&StaticPod| pod.component == program.name();
                let pods = manifests.iter().filter_map(|(name, pod)| Some((name, pod.as_ref().ok().filter(is_own)?)));
                let stopped = |(name, pod): (&String, &StaticPod)| {
                    Part::new(Runs::StaticPod(dir.join(name)), &pod.flags, |f| pod.file(f))
                };
                pods.map(stopped).next()
            })
        };
        Ok(Self {
            etcd: find(Program::Etcd),
            apiserver: find(Program::Apiserver),
            manager: find(Program::ControllerManager),
            kubelet: find(Program::Kubelet),
        })
    }
}

/// Address and port of a URL. In `--initial-cluster`, it has a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Url {
    pub name: String,
    pub address: IpAddr,
    pub port: u16,
}

/// Parses a list such as `https://10.0.0.1:2379,https://10.0.0.2:2379` or `m1=https://10.0.0.1:2380`. Leaves out URLs
/// with a DNS name or without a port.
pub(super) fn urls(list: &str) -> Vec<Url> {
    let parse = |item: &str| {
        let (name, url) = item.split_once('=').unwrap_or(("", item));
        let url: hyper::Uri = url.trim().parse().ok()?;
        let address = url.host()?.trim_matches(['[', ']']).parse().ok()?;
        Some(Url { name: name.trim().to_owned(), address, port: url.port_u16()? })
    };
    list.split(',').filter_map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_read_with_and_without_names() {
        for (list, expected) in [
            ("https://10.0.0.1:2379,https://[fd00::1]:2379", " 10.0.0.1 2379, fd00::1 2379"),
            ("m1=https://10.0.0.1:2380, m2=https://10.0.0.2:2381", "m1 10.0.0.1 2380,m2 10.0.0.2 2381"),
            ("https://etcd.example.com:2379,https://10.0.0.1", ""),
            ("", ""),
        ] {
            let found: Vec<_> = urls(list).iter().map(|u| format!("{} {} {}", u.name, u.address, u.port)).collect();
            assert_eq!(found.join(","), expected, "{list}");
        }
    }
}

//! The version of each component, as its running process reports it.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use futures::TryStreamExt as _;
use serde_json::Value;

use crate::{
    cluster::{Cluster, HostName},
    inspect::{Component, Observed, Runs, read_running, side_by_side},
    remote::{
        Program, Reader, RemoteError, clean,
        etcd::Version,
        kube::{KubeError, KubeLook, Object},
    },
};

/// The components that an upgrade replaces.
pub const UPGRADED: [Program; 6] = [
    Program::Etcd,
    Program::Apiserver,
    Program::ControllerManager,
    Program::Scheduler,
    Program::Kubelet,
    Program::Proxy,
];

/// A unit or a static pod that is running.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Part {
    pub version: Version,
    /// The binary of a unit. `None` for a static pod.
    pub binary: Option<PathBuf>,
}

#[derive(Debug, Clone, Default)]
pub struct HostVersions {
    pub parts: BTreeMap<Program, Part>,
    pub has_rpms: bool,
}

impl HostVersions {
    /// Each of the `programs` has to start once to print its version, which takes about 0.15 s.
    pub async fn read(remote: &Reader, host: &HostName, programs: &[Program]) -> Result<Self, RemoteError> {
        let running = read_running(remote, host).await?;
        Self::of(remote, host, running.iter().filter(|one| programs.contains(&one.program))).await
    }

    async fn of<'c>(
        remote: &Reader,
        host: &HostName,
        all: impl Iterator<Item = &'c Component>,
    ) -> Result<Self, RemoteError> {
        let own = all.filter(|one| UPGRADED.contains(&one.program) && one.is_managed());
        let mut own: Vec<_> = own.filter_map(|one| Some((one, one.process.as_ref()?))).collect();
        // An old process can still be shutting down.
        own.sort_by_key(|(_, process)| process.start);
        let binaries = remote.on(host).binaries(own.iter().map(|(_, process)| process.pid).collect()).await?;
        let parts = own.iter().filter_map(|(one, process)| {
            let found = binaries.running.get(&process.pid)?;
            let binary = matches!(one.runs, Runs::Unit(_)).then(|| found.path.clone());
            Some((one.program, Part { version: found.version, binary }))
        });
        Ok(Self { parts: parts.collect(), has_rpms: binaries.has_rpms })
    }

    pub fn version(&self, program: Program) -> Option<Version> {
        Some(self.parts.get(&program)?.version)
    }
}

/// A workload in `kube-system` with one container that an upgrade replaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Addon {
    pub object: Object,
    pub image: String,
}

impl Addon {
    /// kube-proxy and CoreDNS, as far as the cluster has them under kubeadm's names.
    pub async fn read(api: &KubeLook) -> Result<Vec<Self>, KubeError> {
        let mut all = Vec::new();
        for (kind, name) in [("daemonset", "kube-proxy"), ("deployment", "coredns")] {
            let object = Object::new(kind, "kube-system", name);
            // Helm would revert a change.
            let own = api
                .find(&object.path())
                .await?
                .filter(|one| one["metadata"]["annotations"]["meta.helm.sh/release-name"].is_null());
            all.extend(own.as_ref().and_then(Self::image_in).map(|image| Self { object, image }));
        }
        Ok(all)
    }

    pub fn image_in(workload: &Value) -> Option<String> {
        workload["spec"]["template"]["spec"]["containers"][0]["image"].as_str().map(clean::line)
    }

    pub fn is_proxy(&self) -> bool {
        self.object.name == "kube-proxy"
    }

    pub fn version(&self) -> Option<Version> {
        Version::parse(self.image.rsplit_once(':')?.1)
    }
}

/// The same image in a different version. `None` unless a tag alone names its version.
pub fn with_version(image: &str, version: Version) -> Option<String> {
    let (name, tag) = image.rsplit_once(':').filter(|_| !image.contains('@'))?;
    let old = Version::parse(tag)?;
    Some(format!("{name}:{}", tag.replacen(&old.to_string(), &version.to_string(), 1)))
}

#[derive(Debug, Clone, Default)]
pub struct Versions {
    /// Of the reachable hosts.
    pub hosts: BTreeMap<HostName, HostVersions>,
    pub addons: Vec<Addon>,
}

impl Versions {
    pub async fn read(
        cluster: &Cluster,
        observed: &Observed,
        remote: &Reader,
        addons: Vec<Addon>,
    ) -> Result<Self, RemoteError> {
        let read = |host: &HostName| {
            let (host, components) = (host.clone(), observed.host(host)?.components.running().collect::<Vec<_>>());
            Some(
                async move { HostVersions::of(remote, &host, components.into_iter()).await.map(|own| (host.clone(), own)) },
            )
        };
        let reads: Vec<_> = cluster.hosts().filter_map(|node| read(&node.name)).collect();
        Ok(Self { hosts: side_by_side(reads).try_collect().await?, addons })
    }

    pub fn part(&self, host: &HostName, program: Program) -> Option<&Part> {
        self.hosts.get(host)?.parts.get(&program)
    }

    /// The versions in which these programs run.
    pub fn of(&self, programs: &[Program]) -> BTreeSet<Version> {
        self.hosts.values().flat_map(|host| programs.iter().filter_map(|program| host.version(*program))).collect()
    }

    /// The hosts of each program and version.
    pub fn groups(&self) -> BTreeMap<(Program, Version), Vec<&HostName>> {
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for (host, own) in &self.hosts {
            own.parts.iter().for_each(|(program, part)| groups.entry((*program, part.version)).or_default().push(host));
        }
        groups
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_image_keeps_its_registry_and_the_form_of_its_tag() {
        let of = |image| with_version(image, Version(3, 5, 32));
        assert_eq!(of("mirror:5000/etcd:3.5.16-0").unwrap(), "mirror:5000/etcd:3.5.32-0");
        assert_eq!(of("quay.io/coreos/etcd:v3.5.9").unwrap(), "quay.io/coreos/etcd:v3.5.32");
        assert_eq!([of("etcd:latest"), of("etcd:3.5.9@sha256:3.5.9"), of("mirror:5000/etcd")], [None, None, None]);
    }
}

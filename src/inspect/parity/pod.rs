//! The static pods of a master, with all their containers and mounts.

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    path::{Path, PathBuf},
};

use serde_json::Value;

use crate::{
    cluster::HostName,
    formats::{
        flags::{Flags, flags},
        yaml,
    },
    inspect::{Components, Manifests, POD_PROGRAMS, StaticPod, host::container_words},
    remote::{Reader, RemoteError, clean, script::processes::Program},
};

/// Programs whose settings differ on each master, and which have steps of their own.
const BALANCERS: [&str; 2] = ["haproxy", "keepalived"];

/// A manifest of a static pod.
#[derive(Clone)]
pub struct PodFile {
    /// That of the program for the control plane and etcd, or else that of the pod.
    pub name: String,
    pub path: PathBuf,
    /// Can contain secrets.
    pub text: String,
    pub pod: StaticPod,
    pub(super) containers: Vec<Container>,
}

#[derive(Clone)]
pub(super) struct Container {
    pub name: String,
    pub image: String,
    /// Command and arguments.
    pub words: Vec<String>,
    pub env: BTreeMap<String, String>,
    pub mounts: Vec<Mount>,
}

/// A file or directory of the host in a container.
#[derive(Clone)]
pub(super) struct Mount {
    pub inside: PathBuf,
    pub on_host: PathBuf,
    pub is_writable: bool,
    /// Whether kubelet refuses to start the pod without it.
    pub must_exist: bool,
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    clean::line(value.as_str().unwrap_or_default())
}

impl Container {
    fn read(container: &Value, volumes: &Value) -> Self {
        let mount = |mount: &Value| {
            let source = &items(volumes).find(|volume| volume["name"] == mount["name"])?["hostPath"];
            let below = Path::new(mount["subPath"].as_str().unwrap_or_default());
            let kind = source["type"].as_str().unwrap_or_default();
            Some(Mount {
                inside: Path::new(mount["mountPath"].as_str()?).components().collect(),
                on_host: Path::new(source["path"].as_str()?).join(below).components().collect(),
                is_writable: mount["readOnly"] != true,
                must_exist: !kind.is_empty() && !kind.ends_with("OrCreate"),
            })
        };
        Self {
            name: text(&container["name"]),
            image: text(&container["image"]),
            words: container_words(container),
            env: items(&container["env"]).map(|entry| (text(&entry["name"]), text(&entry["value"]))).collect(),
            mounts: items(&container["volumeMounts"]).filter_map(mount).collect(),
        }
    }

    pub fn flags(&self) -> Flags {
        flags(&self.words)
    }
}

impl PodFile {
    fn parse(path: PathBuf, content: String) -> Option<Self> {
        let manifest: Value = yaml::parse(&content).ok()?;
        let spec = &manifest["spec"];
        let containers = items(&spec["containers"]).chain(items(&spec["initContainers"]));
        Some(Self {
            name: text(&manifest["metadata"]["name"]),
            path,
            pod: StaticPod::parse(&content).ok()?,
            containers: containers.map(|container| Container::read(container, &spec["volumes"])).collect(),
            text: content,
        })
    }

    /// `None` unless it is a part of the control plane or etcd.
    pub fn program(&self) -> Option<Program> {
        POD_PROGRAMS.into_iter().find(|program| program.name() == self.name)
    }

    /// Whether its name is that of a backup, such as `kube-apiserver.yaml.bak`.
    fn is_copy(&self) -> bool {
        let extension = self.path.extension().and_then(OsStr::to_str);
        extension.is_some_and(|extension| !["yaml", "yml", "json", "manifest"].contains(&extension))
            || self.path.to_string_lossy().ends_with('~')
    }

    fn has_usual_name(&self) -> bool {
        self.path.file_stem().is_some_and(|stem| stem == self.name.as_str())
    }

    fn is_balancer(&self) -> bool {
        let images = self.containers.iter().filter_map(|container| container.image.rsplit('/').next());
        images.chain([self.name.as_str()]).any(|name| BALANCERS.iter().any(|program| name.contains(program)))
    }

    /// The images of all containers, including init containers.
    pub fn images(&self) -> impl Iterator<Item = String> {
        self.containers.iter().map(|container| container.image.clone())
    }

    pub(super) fn mounts(&self) -> impl Iterator<Item = &Mount> {
        self.containers.iter().flat_map(|container| &container.mounts)
    }

    /// Network interfaces on which kube-vip announces addresses.
    pub(super) fn interfaces(&self) -> Vec<String> {
        let of_kube_vip = self.containers.iter().filter(|c| c.image.contains("kube-vip") || c.name == "kube-vip");
        let settings = of_kube_vip.flat_map(|container| container.flags().into_iter().chain(container.env.clone()));
        settings.filter(|(key, value)| is_interface(key) && !value.is_empty()).map(|(_, value)| value).collect()
    }
}

/// Whether a setting names a network interface. Those of two hosts need not have the same name.
pub(super) fn is_interface(key: &str) -> bool {
    key.to_lowercase().ends_with("interface")
}

/// The static pods in a directory by name, without haproxy and keepalived. Of several files for one pod, that of the
/// running process counts, and then that with the usual name.
pub async fn read_pods(
    remote: &Reader,
    host: &HostName,
    dir: &Path,
    components: &Components,
) -> Result<BTreeMap<String, PodFile>, RemoteError> {
    let manifests = Manifests::read(remote, host, dir).await?;
    let mut files = Vec::new();
    for (name, pod) in &manifests.files {
        let path = dir.join(name);
        if pod.is_ok()
            && let Some(content) = remote.on(host).lossy_text(&path).await?
        {
            files.extend(PodFile::parse(path, content));
        }
    }
    for program in POD_PROGRAMS {
        // Beside a pod with the usual name, another one with the same program is a further pod, such as a second scheduler.
        if files.iter().all(|file| file.name != program.name()) {
            files.iter_mut().filter(|file| file.pod.is(program)).for_each(|file| file.name = program.name().into());
        }
    }
    let runs = |file: &PodFile| {
        let component = file.program().and_then(|program| components.get(program));
        component.is_some_and(|component| component.is_running() && component.flags == file.pod.flags)
    };
    files.retain(|file| !file.is_balancer() && (file.program().is_some() || !file.is_copy()));
    files.sort_by_key(|file| (runs(file), !file.is_copy(), file.has_usual_name()));
    Ok(files.into_iter().map(|file| (file.name.clone(), file)).collect())
}

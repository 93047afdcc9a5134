//! The static pods of a host, and the one rule that finds the manifest of a program among them.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::{
    Mounts, POD_PROGRAMS,
    answer::{Answer, ask, or_default},
    mounts::named_file,
};
use crate::{
    cluster::HostName,
    formats::{
        flags::{Flags, flags},
        yaml,
    },
    remote::{
        Reader, RemoteError, clean,
        script::{container::unparked, pod_log::StaticContainer, processes::Program},
    },
};

/// Maximum number of files that are read from the manifests directory.
const MOST: usize = 32;

/// The manifests directory of a host.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Manifests {
    pub dir: PathBuf,
    /// Static pods by file name, or the reason why a file is not a pod.
    pub files: BTreeMap<String, Result<StaticPod, String>>,
}

impl Manifests {
    /// Reads the files that kubelet uses; none if the directory does not exist.
    pub async fn read(remote: &Reader, host: &HostName, dir: &Path) -> Result<Self, RemoteError> {
        let mut manifests = Self { dir: dir.to_owned(), files: BTreeMap::new() };
        let names = or_default(remote.on(host).names(dir).await)?;
        // kubelet ignores only files whose names begin with a dot.
        let names: Vec<_> = names.iter().filter(|n| !n.is_empty() && !n.starts_with('.')).take(MOST).collect();
        remote.on(host).prepare_files(names.iter().map(|name| dir.join(name)).collect()).await;
        for name in names {
            let pod = match ask(remote, host, &dir.join(name)).await? {
                Answer::There(text) => StaticPod::parse(&String::from_utf8_lossy(&text)),
                Answer::Absent => continue,
                Answer::Refused(why) => Err(clean::line(&why)),
            };
            manifests.files.insert(clean::line(name), pod);
        }
        Ok(manifests)
    }

    /// Like [`Self::read`], and with the manifests that banister has parked, under their own names.
    pub async fn read_with_parked(remote: &Reader, host: &HostName, dir: &Path) -> Result<Self, RemoteError> {
        let mut manifests = Self::read(remote, host, dir).await?;
        for name in or_default(remote.on(host).names(dir).await)?.iter().take(MOST) {
            if let Some(own) = unparked(Path::new(name))
                && let Answer::There(text) = ask(remote, host, &dir.join(name)).await?
            {
                let pod = StaticPod::parse(&String::from_utf8_lossy(&text));
                manifests.files.entry(clean::line(&own.to_string_lossy())).or_insert(pod);
            }
        }
        Ok(manifests)
    }

    /// Names and pods of all files that define a program's pod.
    pub fn defining(&self, program: Program) -> impl Iterator<Item = (&String, &StaticPod)> {
        let pods = self.files.iter().filter_map(|(name, pod)| Some((name, pod.as_ref().ok()?)));
        pods.filter(move |(_, pod)| pod.is(program))
    }

    /// Path and pod of a program's manifest. Of several files, kubelet uses the last one.
    pub fn of(&self, program: Program) -> Option<(PathBuf, &StaticPod)> {
        self.started(program, &Flags::new())
    }

    /// Like [`Self::of`], for a process with these flags: the file with most of them has started it.
    pub fn started(&self, program: Program, flags: &Flags) -> Option<(PathBuf, &StaticPod)> {
        let in_common =
            |pod: &StaticPod| pod.flags.iter().filter(|(flag, value)| flags.get(*flag) == Some(value)).count();
        let (name, pod) = self.defining(program).max_by_key(|(_, pod)| (pod.flags == *flags, in_common(pod)))?;
        Some((self.dir.join(name), pod))
    }

    pub fn pod(&self, program: Program) -> Option<&StaticPod> {
        self.of(program).map(|(_, pod)| pod)
    }

    /// Names and pods of the files, in groups that define the same pod.
    pub fn by_pod(&self) -> impl Iterator<Item = Vec<(&String, &StaticPod)>> {
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (name, pod) in self.files.iter().filter_map(|(name, pod)| Some((name, pod.as_ref().ok()?))) {
            groups.entry((&pod.namespace, &pod.name)).or_default().push((name, pod));
        }
        groups.into_values()
    }

    /// Path and pod of each manifest that kubelet uses.
    pub fn used(&self) -> Vec<(PathBuf, &StaticPod)> {
        self.by_pod().filter_map(|mut files| files.pop()).map(|(name, pod)| (self.dir.join(name), pod)).collect()
    }

    /// Path of a file that has the name of a program's manifest but is not a pod, and the reason.
    pub fn broken(&self, program: Program) -> Option<(PathBuf, &str)> {
        let is_its = |name: &str| Self::stem(name).is_some_and(|stem| is_name_of(program, stem));
        let mut own = self.files.iter().filter(|(name, _)| is_its(name));
        own.find_map(|(name, pod)| Some((self.dir.join(name), pod.as_ref().err()?.as_str())))
    }

    /// The name of a file without its extension, if that is one of a manifest.
    pub fn stem(name: &str) -> Option<&str> {
        [".yaml", ".yml", ".json", ".manifest"].into_iter().find_map(|extension| name.strip_suffix(extension))
    }
}

/// Whether a directory has the manifest of an apiserver, or what can be one: a file that is broken, or hidden by an
/// interrupted restart, only has its name to tell.
pub(super) async fn has_apiserver(remote: &Reader, host: &HostName, dir: &Path) -> Result<bool, RemoteError> {
    let names = or_default(remote.on(host).names(dir).await)?;
    Ok(names.iter().any(|name| name.contains("apiserver"))
        || Manifests::read(remote, host, dir).await?.of(Program::Apiserver).is_some())
}

/// A static pod, read from its manifest and without control characters.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StaticPod {
    /// `kube-apiserver`, …; for other pods the name of the container.
    pub component: String,
    /// Name of the pod, to which kubelet appends that of the node.
    pub name: String,
    pub namespace: String,
    /// Names of its containers, first that of the component.
    pub containers: Vec<String>,
    /// With its registry and tag.
    pub image: String,
    /// Tag of the image, or the whole image name if it has no tag.
    pub version: String,
    pub flags: Flags,
    pub mounts: Mounts,
}

/// Whether a word is the name of a program, or its path. hyperkube's subcommands have no `kube-` prefix.
fn is_name_of(program: Program, word: &str) -> bool {
    let name = word.rsplit('/').next().unwrap_or(word);
    name == program.name() || program.name().strip_prefix("kube-") == Some(name)
}

/// Program that a command starts. If that is a script, the name of the pod tells.
fn program(words: &[String], pod: &str) -> Option<Program> {
    let command = words.iter().take_while(|word| !word.starts_with("--"));
    let started = POD_PROGRAMS.into_iter().find(|program| command.clone().any(|word| is_name_of(*program, word)));
    started.or_else(|| POD_PROGRAMS.into_iter().find(|program| is_name_of(*program, pod)))
}

fn list(value: &Value) -> Vec<&Value> {
    value.as_array().into_iter().flatten().collect()
}

/// Command and arguments. A command line for a shell is split into words.
pub fn container_words(container: &Value) -> Vec<String> {
    let items = ["command", "args"].into_iter().flat_map(|key| list(&container[key])).filter_map(Value::as_str);
    let words = |item: String| match item.contains(" --").then(|| shell_words::split(&item)) {
        Some(Ok(words)) => words,
        _ => vec![item],
    };
    items.map(clean::text).flat_map(words).collect()
}

impl StaticPod {
    /// Parses a manifest. Uses its first container with flags, or else the first one. The error says why it is not a
    /// pod.
    pub fn parse(text: &str) -> Result<Self, String> {
        let manifest: Value = yaml::parse(text).map_err(|e| e.to_string())?;
        let containers = list(&manifest["spec"]["containers"]);
        let has_flags = |c: &&&Value| container_words(c).iter().any(|w| w.starts_with("--"));
        let container = containers.iter().find(has_flags).or(containers.first());
        let container = container.ok_or_else(|| trs!("it defines no container").to_owned())?;
        let words = container_words(container);
        let image = clean::line(container["image"].as_str().unwrap_or_default());
        // A colon before the last slash belongs to the registry's port.
        let tag = image.rsplit('/').next().and_then(|name| name.split_once(':')).map(|(_, tag)| tag.to_owned());
        let program = program(&words, manifest["metadata"]["name"].as_str().unwrap_or_default());
        let name = program.map(Program::name).or(container["name"].as_str()).unwrap_or_default();
        let text = |value: &Value| value.as_str().map(clean::line);
        let others = containers.iter().filter(|other| other["name"] != container["name"]);
        Ok(Self {
            component: clean::line(name),
            name: text(&manifest["metadata"]["name"]).unwrap_or_default(),
            namespace: text(&manifest["metadata"]["namespace"]).unwrap_or_else(|| "default".into()),
            containers: [container].into_iter().chain(others).filter_map(|c| text(&c["name"])).collect(),
            version: tag.unwrap_or_else(|| image.clone()),
            image,
            flags: flags(&words),
            mounts: Mounts::of_container(&manifest, container),
        })
    }

    pub fn is(&self, program: Program) -> bool {
        self.component == program.name()
    }

    pub fn container(&self, name: &str) -> StaticContainer {
        StaticContainer { namespace: self.namespace.clone(), pod: self.name.clone(), container: name.to_owned() }
    }

    /// The container of the component.
    pub fn main_container(&self) -> StaticContainer {
        self.container(self.containers.first().unwrap_or(&self.component))
    }

    /// Path on the host of the file that a flag names, according to the pod's mounts.
    pub fn file(&self, flag: &str) -> Option<PathBuf> {
        named_file(self.flags.get(flag)?, Some(&self.mounts))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const YAML: &str = "apiVersion: v1\nkind: Pod\nmetadata: {name: kube-apiserver}\nspec:\n  containers:\n  - name: apiserver\n    image: registry:5000/kube-apiserver:v1.20.2\n    command:\n    - kube-apiserver\n    - --client-ca-file=/srv/pki/ca.pem\n    - --secure-port\n    - \"6443\"\n    - --profiling\n    volumeMounts:\n    - {name: k, mountPath: /srv}\n    - {name: p, mountPath: /srv/pki}\n  volumes:\n  - {name: k, hostPath: {path: /etc/kubernetes}}\n  - {name: p, hostPath: {path: /opt/pki}}\n";

    #[test]
    fn a_manifest_is_read_as_kubelet_would_and_its_files_are_found_on_the_host() {
        let pod = StaticPod::parse(YAML).unwrap();
        assert_eq!((pod.component.as_str(), pod.version.as_str()), ("kube-apiserver", "v1.20.2"));
        assert_eq!(pod.flags["secure-port"], "6443");
        assert_eq!(pod.flags["profiling"], "true");
        assert_eq!(pod.file("client-ca-file"), Some("/opt/pki/ca.pem".into()));
        assert_eq!(pod.file("profiling"), None);
        let json = serde_json::to_string(&serde_yaml::from_str::<Value>(YAML).unwrap()).unwrap();
        assert_eq!(StaticPod::parse(&json).unwrap(), pod);
    }

    #[test]
    fn a_command_line_for_a_shell_and_hyperkubes_words_are_understood() {
        let pod = |command: &str| {
            StaticPod::parse(&format!("spec: {{containers: [{{name: x, image: hyperkube, command: {command}}}]}}"))
                .unwrap()
        };
        let shell = pod(r#"["/bin/sh", "-c", "/usr/local/bin/kube-scheduler --leader-elect=true --v 2"]"#);
        assert_eq!(shell.component, "kube-scheduler");
        assert_eq!(shell.flags["v"], "2");
        assert_eq!(pod(r#"["/hyperkube", "controller-manager", "--v=2"]"#).component, "kube-controller-manager");
        assert_eq!(pod(r#"["nginx"]"#).component, "x");
        assert_eq!(pod(r#"["nginx"]"#).version, "hyperkube");
    }

    #[test]
    fn what_is_no_manifest_is_said_so() {
        assert!(StaticPod::parse("{").is_err());
        assert!(StaticPod::parse("kind: Pod").is_err());
        assert_eq!(StaticPod::parse("\u{1b}[2J: x").unwrap_err(), "line 1 cannot be parsed");
    }
}

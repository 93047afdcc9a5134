//! Finds everything on a host that its static pods and its kubelet read: the files that flags name, the files that those
//! name, and the content of mounted directories.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::{
    places::{Place, in_run, is_no_setting, is_pem, looks_like_setting, normal, place},
    pod::{Container, Mount},
};
use crate::{
    cluster::{HostName, Installed, Layout},
    formats::{flags::Flags, yaml},
    inspect::{POD_PROGRAMS, kubeadm::is_trust_store},
    remote::{FileKind, FileState, Reader, RemoteError, SecretBytes, script::stat::MOST_ENTRIES},
};

/// Flags that name something that a program writes.
const OUTPUTS: [&str; 14] = [
    "audit-log-path",
    "log-file",
    "log-dir",
    "log-outputs",
    "write-config-to",
    "cert-dir",
    "debug-socket-path",
    "data-dir",
    "wal-dir",
    "flex-volume-plugin-dir",
    "root-dir",
    "lock-file",
    "volume-plugin-dir",
    "podLogsDir",
];

/// Keys whose value can be relative to the file that has them.
const RELATIVE: [&str; 7] = [
    "path",
    "certificate-authority",
    "client-certificate",
    "client-key",
    "tokenFile",
    "tlsCertFile",
    "tlsPrivateKeyFile",
];

/// Number of files in a chain in which each names the next one.
const DEPTH: usize = 5;

/// Maximum number of files whose content is read, and the size of each in bytes.
const MOST_READ: usize = 100;
const LARGEST_READ: u64 = 256 << 10;

/// What a program does with a path. If there are several uses, the last one here counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Use {
    /// It is in a directory that a pod can write, so it is a setting or data.
    Unclear,
    /// It is in a directory that a pod can only read.
    Mounted,
    /// It is mounted from among logs or temporary files. It becomes an output, unless a setting names it as an input.
    Writable,
    /// It belongs to the host, and must exist.
    OfHost,
    /// A setting names it, or it is mounted by itself.
    Named,
    /// The program writes it, or into it.
    Output,
    Socket,
}

/// A file or directory that programs use.
#[derive(Clone)]
pub(super) struct Input {
    pub state: FileState,
    pub usage: Use,
    /// Names of the pods, or `kubelet`.
    pub readers: BTreeSet<String>,
    /// The flag that names it.
    pub flag: Option<String>,
    /// The flag at the start of the chain of files that leads to it.
    pub origin: Option<String>,
    /// `None` if it is large, or not a file.
    pub content: Option<SecretBytes>,
    /// Whether it is a directory with more entries than are listed.
    pub is_crowded: bool,
}

impl Input {
    pub fn reader_names(&self) -> String {
        self.readers.iter().cloned().collect::<Vec<_>>().join(", ")
    }

    pub fn is_of_control_plane(&self) -> bool {
        self.readers.iter().any(|reader| is_control_plane(reader))
    }

    pub fn text(&self) -> Option<&str> {
        std::str::from_utf8(self.content.as_ref()?.expose()).ok()
    }
}

fn is_control_plane(reader: &str) -> bool {
    POD_PROGRAMS.iter().any(|program| program.name() == reader)
}

/// Which paths a search collects.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// The settings that masters must have in common. Most clusters have none, so that nothing is read.
    Settings,
    /// Everything that a new master needs besides the files that its installation creates.
    Copied,
    /// Every input that a setting names, wherever it is.
    Named,
}

/// How a program sees the files of its host.
#[derive(Clone)]
pub(super) struct View {
    pub reader: String,
    /// `None` if it does not run in a container.
    pub mounts: Option<Vec<Mount>>,
}

impl View {
    fn on_host(&self, path: &Path) -> Option<PathBuf> {
        let path = normal(path)?;
        let Some(mounts) = &self.mounts else { return Some(path) };
        let mount = mounts.iter().filter(|m| path.starts_with(&m.inside)).max_by_key(|m| m.inside.as_os_str().len())?;
        normal(&mount.on_host.join(path.strip_prefix(&mount.inside).ok()?))
    }

    fn inside(&self, path: &Path) -> Option<PathBuf> {
        let Some(mounts) = &self.mounts else { return Some(path.to_owned()) };
        mounts.iter().find_map(|mount| Some(mount.inside.join(path.strip_prefix(&mount.on_host).ok()?)))
    }
}

/// A path that has not been read yet.
#[derive(Clone)]
struct Lead {
    path: PathBuf,
    usage: Use,
    /// Index in [`Search::views`].
    view: usize,
    flag: Option<String>,
    origin: Option<String>,
    /// The use of its entries, if it is a directory. `None` if they do not count.
    entries: Option<Use>,
}

/// Collects the paths that programs use, and then reads them.
pub(super) struct Search<'a> {
    layout: &'a Layout,
    scope: Scope,
    views: Vec<View>,
    leads: Vec<Lead>,
}

impl<'a> Search<'a> {
    pub fn new(layout: &'a Layout, scope: Scope) -> Self {
        Self { layout, scope, views: Vec::new(), leads: Vec::new() }
    }

    pub fn add_container(&mut self, pod: &str, container: &Container) {
        self.views.push(View { reader: pod.to_owned(), mounts: Some(container.mounts.clone()) });
        let view = self.views.len() - 1;
        let first = self.leads.len();
        // Word by word, because a flag can be there several times.
        let mut flag = "";
        for word in &container.words {
            let value = match word.strip_prefix('-').map(|name| name.trim_start_matches('-')) {
                Some(name) => {
                    let (name, value) = name.split_once('=').unwrap_or((name, ""));
                    flag = name;
                    value
                }
                None => word,
            };
            self.add_value(view, flag, value, Some(flag), None);
        }
        for (name, value) in &container.env {
            self.add_value(view, name, value, None, None);
        }
        if self.scope == Scope::Named {
            return;
        }
        let outputs = self.leads[first..].iter().filter(|lead| lead.usage == Use::Output);
        let outputs: Vec<_> = outputs.map(|lead| lead.path.clone()).collect();
        for mount in &container.mounts {
            self.add_mount(view, mount, outputs.iter().any(|output| output.starts_with(&mount.on_host)));
        }
    }

    /// Adds a program that runs on the host itself. `config` is its configuration file with the path.
    pub fn add_unit(&mut self, name: &str, flags: &Flags, config: Option<(&Path, &Value)>) {
        self.views.push(View { reader: name.to_owned(), mounts: None });
        let view = self.views.len() - 1;
        for (flag, value) in flags {
            self.add_value(view, flag, value, Some(flag), None);
        }
        if let Some((path, config)) = config {
            self.add_document(view, path, "", config, None);
        }
    }

    fn add_mount(&mut self, view: usize, mount: &Mount, has_output: bool) {
        let Some(path) = normal(&mount.on_host) else { return };
        let (usage, entries) = match place(self.layout, &path) {
            Place::Known | Place::Wide => return,
            Place::Trusted if is_trust_store(&path) => return,
            Place::Trusted => (Use::Named, None),
            Place::Host if !mount.must_exist && path.starts_with("/usr/libexec") => return,
            Place::Host => (Use::OfHost, None),
            Place::Written => (Use::Writable, None),
            Place::Other if has_output => (Use::Output, None),
            Place::Other => (Use::Named, Some(if mount.is_writable { Use::Unclear } else { Use::Mounted })),
        };
        self.leads.push(Lead { path, usage, view, flag: None, origin: None, entries });
    }

    /// Adds the paths in the value of a setting. `origin` is that of the file with this setting.
    fn add_value(&mut self, view: usize, key: &str, value: &str, flag: Option<&str>, origin: Option<&str>) {
        let socket = value.strip_prefix("unix://").or((key == "udsName").then_some(value));
        let is_output = OUTPUTS.contains(&key.replace('_', "-").as_str());
        // As in `--tls-sni-cert-key=CERT,KEY:NAMES`.
        for item in socket.unwrap_or(value).split([',', ':']).filter(|item| !item.starts_with("//")) {
            let Some(path) = self.views[view].on_host(Path::new(item)) else { continue };
            let is_pod = self.views[view].mounts.is_some();
            let is_known = is_control_plane(&self.views[view].reader);
            let is_log = path.extension().is_some_and(|extension| extension == "log");
            let place = place(self.layout, &path);
            let usage = match place {
                _ if is_output && !is_pod => continue,
                _ if self.scope == Scope::Named && (is_output || is_log || socket.is_some()) => continue,
                _ if self.scope == Scope::Named => Use::Named,
                Place::Known if !is_output && self.is_beside_manifests(view, &path) => Use::Named,
                Place::Known => continue,
                _ if is_output => Use::Output,
                _ if socket.is_some() => Use::Socket,
                Place::Wide => continue,
                // The flags of other pods are unknown: such a path can be a log that they write or collect.
                Place::Written if is_pod && !is_known && !looks_like_setting(key, &path) => continue,
                // A copy would be gone after the next boot.
                Place::Written if in_run(&path).starts_with("/run") => Use::OfHost,
                Place::Host => Use::OfHost,
                Place::Other | Place::Written if is_log => Use::Output,
                Place::Trusted | Place::Other | Place::Written => Use::Named,
            };
            let is_listed = usage == Use::Named && place == Place::Other && (is_pod || key == "config-dir");
            let entries =
                (is_listed && self.scope != Scope::Named).then_some(if is_pod { Use::Unclear } else { Use::Mounted });
            let flag = flag.filter(|flag| !flag.is_empty()).map(str::to_owned);
            let origin = origin.map(str::to_owned).or_else(|| flag.clone());
            self.leads.push(Lead { path, usage, view, flag, origin, entries });
        }
    }

    /// Whether the control plane reads a file in the directory of the static pods, such as an audit policy.
    fn is_beside_manifests(&self, view: usize, path: &Path) -> bool {
        let manifests = &self.layout.kube.manifests;
        is_control_plane(&self.views[view].reader) && path.starts_with(manifests) && path != manifests
    }

    fn is_in_scope(&self, lead: &Lead) -> bool {
        self.scope == Scope::Copied || (lead.usage == Use::Named && !self.has_own_check(&lead.path))
    }

    /// Without kubeadm, the comparison of the masters leaves certificates and keys to other checks.
    fn has_own_check(&self, path: &Path) -> bool {
        self.scope == Scope::Settings && self.layout.kube.installed == Installed::Copies && is_pem(path)
    }

    /// Adds the paths in a part of `file`, which is a path as the program sees it.
    fn add_document(&mut self, view: usize, file: &Path, key: &str, value: &Value, origin: Option<&str>) {
        match value {
            Value::String(text) if RELATIVE.contains(&key) && !text.is_empty() => {
                let path = file.parent().unwrap_or(file).join(text);
                self.add_value(view, key, &path.to_string_lossy(), None, origin);
            }
            Value::String(text) => self.add_value(view, key, text, None, origin),
            Value::Array(items) => items.iter().for_each(|item| self.add_document(view, file, key, item, origin)),
            Value::Object(map) => map.iter().for_each(|(key, item)| self.add_document(view, file, key, item, origin)),
            _ => {}
        }
    }

    pub async fn read(mut self, remote: &Reader, host: &HostName) -> Result<BTreeMap<PathBuf, Input>, RemoteError> {
        let mut inputs: BTreeMap<PathBuf, Input> = BTreeMap::new();
        let mut followed = BTreeSet::new();
        for _ in 0..DEPTH {
            let mut leads = std::mem::take(&mut self.leads);
            leads.retain(|lead| self.is_in_scope(lead));
            if leads.is_empty() {
                break;
            }
            let found = self.list(remote, host, leads, &mut inputs).await?;
            read_contents(remote, host, self.scope, &mut inputs).await?;
            for lead in found {
                let Some(input) = inputs.get(&lead.path) else { continue };
                if followed.insert((lead.path.clone(), lead.view, lead.origin.clone())) {
                    self.follow(&lead, input);
                }
            }
        }
        for input in inputs.values_mut().filter(|input| input.usage == Use::Writable) {
            input.usage = Use::Output;
        }
        Ok(inputs)
    }

    /// Adds the paths and the entries of their directories to `inputs`, and returns all of them.
    async fn list(
        &self,
        remote: &Reader,
        host: &HostName,
        mut leads: Vec<Lead>,
        inputs: &mut BTreeMap<PathBuf, Input>,
    ) -> Result<Vec<Lead>, RemoteError> {
        let paths: BTreeSet<_> = leads.iter().map(|lead| lead.path.clone()).collect();
        let trees: BTreeSet<_> = leads.iter().filter(|l| l.entries.is_some()).map(|lead| lead.path.clone()).collect();
        let mut states = BTreeMap::new();
        if !trees.is_empty() || paths.iter().any(|path| !inputs.contains_key(path)) {
            states = remote.on(host).stat_small(paths.into_iter().collect(), trees.into_iter().collect()).await?;
        }
        let mut crowded = BTreeSet::new();
        let mut entries = Vec::new();
        for lead in &leads {
            let Some(usage) = lead.entries else { continue };
            let below: Vec<_> =
                states.keys().filter(|path| path.starts_with(&lead.path) && **path != lead.path).collect();
            if below.len() > MOST_ENTRIES {
                crowded.insert(lead.path.clone());
                continue;
            }
            let settings =
                below.into_iter().filter(|path| !is_no_setting(path) && place(self.layout, path) == Place::Other);
            let settings = settings.filter(|path| !self.has_own_check(path));
            entries.extend(settings.map(|path| Lead { path: path.clone(), usage, flag: None, ..lead.clone() }));
        }
        leads.extend(entries);
        for lead in &leads {
            let known = || inputs.get(&lead.path).map(|input| &input.state);
            let Some(state) = states.get(&lead.path).or_else(known).cloned() else { continue };
            let is_crowded = crowded.contains(&lead.path);
            // A crowded directory is one for data, if the pod can write it.
            let usage = if is_crowded && lead.entries == Some(Use::Unclear) { Use::Output } else { lead.usage };
            let readers = BTreeSet::new();
            let new = Input { state, usage, readers, flag: None, origin: None, content: None, is_crowded };
            let input = inputs.entry(lead.path.clone()).or_insert(new);
            input.usage = input.usage.max(usage);
            input.readers.insert(self.views[lead.view].reader.clone());
            input.flag = input.flag.take().or_else(|| lead.flag.clone());
            input.origin = input.origin.take().or_else(|| lead.origin.clone());
        }
        Ok(leads)
    }

    /// Adds the paths that a file names.
    fn follow(&mut self, lead: &Lead, input: &Input) {
        let Some((text, file)) = input.text().zip(self.views[lead.view].inside(&lead.path)) else { return };
        let documents = yaml::documents::<Value>(text).unwrap_or_default();
        for document in documents.iter().filter(|document| document.is_object()) {
            self.add_document(lead.view, &file, "", document, lead.origin.as_deref());
        }
    }
}

/// Reads the small files that can be settings, the named ones first.
async fn read_contents(
    remote: &Reader,
    host: &HostName,
    scope: Scope,
    inputs: &mut BTreeMap<PathBuf, Input>,
) -> Result<(), RemoteError> {
    let is_small = |input: &Input| input.state.kind == FileKind::File && input.state.size <= LARGEST_READ;
    let is_setting = |input: &Input| matches!(input.usage, Use::Named | Use::Mounted | Use::Unclear);
    let mut wanted: Vec<_> = inputs.values_mut().filter(|input| is_small(input) && is_setting(input)).collect();
    // Certificates and keys name no other files.
    wanted.retain(|input| scope != Scope::Named || !is_pem(&input.state.path));
    wanted.sort_by_key(|input| input.usage != Use::Named);
    wanted.truncate(MOST_READ);
    wanted.retain(|input| input.content.is_none());
    remote.on(host).prepare_secrets(wanted.iter().map(|input| input.state.path.clone()).collect()).await;
    for input in wanted {
        input.content = remote.on(host).secret(&input.state.path).await?;
    }
    Ok(())
}

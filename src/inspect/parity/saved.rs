//! The files of a master that a backup has: all that a restore onto an empty host needs.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use super::{
    Setup,
    inputs::{Input, Use},
    kubelet::UnitParts,
    places::{Place, in_run, is_no_setting, normal, place},
};
use crate::{
    backups::{Blob, Contents, Entry, Kind, LARGEST_PART},
    cluster::{Cluster, Layout, Node},
    formats::renaming::Words,
    inspect::{HostSeen, Observed, balancers::LocalProxy, read_unit},
    remote::{
        FileKind, FileState, Reader, RemoteError,
        script::{
            accounts::{Account, AccountKind},
            processes::Program,
            stat::LARGEST_FILE,
        },
    },
};

/// Limits for one host: the number of its files, and their size in bytes.
const MOST_FILES: usize = 2000;
const MOST_BYTES: u64 = 16 << 20;
/// The size in bytes of the large files that its components need, which do not count toward that limit.
const MOST_LARGE_BYTES: u64 = 256 << 20;
/// Number of paths in one command.
const AT_ONCE: usize = 100;
/// How the flags end that name a key, a certificate or settings.
const FILE_FLAGS: [&str; 4] = ["file", "key", "certificate", "config"];

#[derive(Default)]
pub struct Saved {
    /// Sorted by path.
    pub entries: Vec<Entry>,
    pub contents: Contents,
    /// Files and directories that are left out because of their size.
    pub too_large: Vec<PathBuf>,
}

fn entry(state: &FileState, kind: Kind) -> Entry {
    Entry { path: state.path.clone(), mode: state.mode, owner: state.owner(), kind }
}

impl Saved {
    pub async fn read(
        cluster: &Cluster,
        remote: &Reader,
        observed: &Observed,
        node: &Node,
    ) -> Result<Self, RemoteError> {
        let Some(seen) = observed.host(&node.name) else { return Ok(Self::default()) };
        let remote = &remote.cached();
        let layout = cluster.layout(node);
        let setup = Setup::read(cluster, remote, node, seen, &Words::default(), false).await?;
        let mut saved = Self::default();
        let mut paths = named_by_components(remote, node, seen).await?;
        paths.extend(of_other_units(remote, node, layout, observed.masters_have_proxy(cluster)).await?);
        let mut needed = paths.clone();
        let mut roots = roots(layout);
        for balancer in observed.balancers.all().filter(|balancer| balancer.host == node.name) {
            let is_setting = |path: &PathBuf| match place(layout, path) {
                Place::Other | Place::Known => true,
                Place::Host => path.starts_with("/usr/local") || path.starts_with("/usr/libexec"),
                Place::Trusted => path.extension().is_some(),
                Place::Written | Place::Wide => false,
            };
            roots.extend(balancer.paths().into_iter().filter(is_setting));
        }
        // kubeadm keeps copies of etcd's data in `tmp`.
        let mut except = vec![layout.etcd.data.clone(), layout.kube.dir.join("tmp"), cluster.backup_dir.clone()];
        for input in setup.inputs.values() {
            if matches!(input.usage, Use::Named | Use::Mounted | Use::Unclear) && !input.is_crowded {
                paths.insert(input.state.path.clone());
                needed.extend((input.usage != Use::Unclear).then(|| input.state.path.clone()));
            } else if let Some(below) = crowded_settings(remote, node, input).await? {
                needed.extend(below.clone());
                paths.extend(below);
            } else {
                except.push(input.state.path.clone());
                paths.remove(&input.state.path);
                saved.add_without_content(&setup, input);
            }
        }
        for root in roots {
            let below = remote.on(&node.name).listing(&root, &except).await?.into_keys();
            let below = below.filter_map(|path| normal(&root.join(path)));
            paths.extend(below.filter(|path| path.starts_with(&root) && !is_no_setting(path)));
            paths.insert(root);
        }
        let needed = needed.iter().filter_map(|path| normal(path)).collect();
        saved.add(remote, node, &needed, paths.iter().filter_map(|path| normal(path)).collect()).await?;
        saved.keep_ids_of_pods(remote, node, &setup).await?;
        saved.entries.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(saved)
    }

    /// Owners are saved by name, except those that a static pod runs as: it has the same ID on every host.
    async fn keep_ids_of_pods(&mut self, remote: &Reader, node: &Node, setup: &Setup) -> Result<(), RemoteError> {
        let ids = setup.ids_of_pods();
        for found in remote.on(&node.name).accounts(ids.iter().map(|id| id.name.clone()).collect()).await? {
            let id = Account { kind: found.account.kind, name: found.id.to_string() };
            for Entry { owner, .. } in &mut self.entries {
                let name = if id.kind == AccountKind::User { &mut owner.user } else { &mut owner.group };
                if *name == found.account.name && ids.contains(&id) {
                    name.clone_from(&id.name);
                }
            }
        }
        Ok(())
    }

    fn add_without_content(&mut self, setup: &Setup, Input { state, usage, .. }: &Input) {
        let is_mounted = setup.is_mounted(&state.path);
        let mut further = setup.pods.values().filter(|pod| pod.program().is_none());
        let is_served =
            further.any(|pod| pod.mounts().any(|mount| in_run(&state.path).starts_with(in_run(&mount.on_host))));
        let kind = match (usage, state.kind) {
            (Use::Output, FileKind::Dir) => Kind::Dir,
            (Use::Output, FileKind::File) if is_mounted => Kind::Output,
            (Use::Socket, _) if is_served => return,
            (_, FileKind::Absent | FileKind::Link) | (Use::Output | Use::Writable, _) => return,
            (Use::OfHost | Use::Socket, _) => Kind::Needed,
            (Use::Named | Use::Mounted | Use::Unclear, _) => {
                self.too_large.push(state.path.clone());
                Kind::Needed
            }
        };
        self.entries.push(entry(state, kind));
    }

    async fn add(
        &mut self,
        remote: &Reader,
        node: &Node,
        needed: &BTreeSet<PathBuf>,
        paths: Vec<PathBuf>,
    ) -> Result<(), RemoteError> {
        let host = remote.on(&node.name);
        if paths.len() > MOST_FILES {
            return Err(too_much(node));
        }
        let mut size = 0;
        let mut large = Vec::new();
        for some in paths.chunks(AT_ONCE) {
            let mut files = BTreeMap::new();
            for (path, state) in host.stat_small(some.to_vec(), Vec::new()).await? {
                match state.kind {
                    FileKind::Dir => self.entries.push(entry(&state, Kind::Dir)),
                    FileKind::File if state.size > LARGEST_FILE && needed.contains(&path) => large.push(state),
                    FileKind::File if state.size > LARGEST_FILE => self.too_large.push(path),
                    FileKind::File => drop(files.insert(path, state)),
                    FileKind::Absent | FileKind::Link | FileKind::Other => {}
                }
            }
            host.prepare_secrets(files.keys().cloned().collect()).await;
            for state in files.values() {
                let Some(content) = host.secret(&state.path).await? else { continue };
                let blob = Blob::of(content.expose());
                size += blob.size;
                if size > MOST_BYTES {
                    return Err(too_much(node));
                }
                self.contents.insert(blob.sha256.clone(), content);
                self.entries.push(entry(state, Kind::File(blob)));
            }
        }
        self.add_large(remote, node, large).await
    }

    /// Reads large files one at a time, the smallest first.
    async fn add_large(&mut self, remote: &Reader, node: &Node, mut files: Vec<FileState>) -> Result<(), RemoteError> {
        files.sort_by_key(|state| state.size);
        let mut room = MOST_LARGE_BYTES;
        for state in files {
            if state.size >= room.min(LARGEST_PART) {
                self.entries.push(entry(&state, Kind::Needed));
                self.too_large.push(state.path);
            } else if let Some(content) = remote.on(&node.name).secret(&state.path).await? {
                let blob = Blob::of(content.expose());
                room = room.saturating_sub(blob.size);
                self.contents.insert(blob.sha256.clone(), content);
                self.entries.push(entry(&state, Kind::File(blob)));
            }
        }
        Ok(())
    }
}

/// A directory that the control plane reads, and its entries, if they were too many for the search of inputs.
async fn crowded_settings(remote: &Reader, node: &Node, input: &Input) -> Result<Option<Vec<PathBuf>>, RemoteError> {
    if !(input.is_crowded && input.usage == Use::Named && input.is_of_control_plane()) {
        return Ok(None);
    }
    let dir = &input.state.path;
    let listing = remote.on(&node.name).listing(dir, &[]).await?;
    let size = listing.values().map(|entry| entry.size).filter(|size| *size <= LARGEST_FILE).sum::<u64>();
    let below = listing.into_keys().filter_map(|path| normal(&dir.join(path)));
    let paths: Vec<_> =
        below.filter(|path| path.starts_with(dir) && !is_no_setting(path)).chain([dir.clone()]).collect();
    Ok((paths.len() <= MOST_FILES / 2 && size <= MOST_BYTES / 2).then_some(paths))
}

fn too_much(node: &Node) -> RemoteError {
    RemoteError::Unexpected {
        host: node.name.clone(),
        what: tr!("read the settings of etcd and Kubernetes"),
        why: tr!(
            "the settings exceed {files} files or {size} MiB; move other data out of their directories",
            files = MOST_FILES,
            size = MOST_BYTES >> 20
        ),
    }
}

/// Files, and directories with all below them. Those inside others are there because they can be links.
fn roots(layout: &Layout) -> BTreeSet<PathBuf> {
    let inner = [&layout.kube.pki, &layout.kube.manifests, &layout.etcd.pki, &layout.kube.issue_dir];
    let of_clients = [layout.kube.admin_conf.clone(), "/etc/calico".into()];
    layout.configuration().into_iter().chain(inner.map(PathBuf::clone)).chain(of_clients).collect()
}

/// The units of the components, and the files in their flags.
pub async fn named_by_components(
    remote: &Reader,
    node: &Node,
    seen: &HostSeen,
) -> Result<BTreeSet<PathBuf>, RemoteError> {
    let used = seen.certificates.iter().map(|file| file.path.as_path());
    let mut paths: BTreeSet<_> = used.map(Path::to_owned).chain(seen.ca_keys.clone()).collect();
    for component in Program::ALL.into_iter().filter_map(|program| seen.components.get(program)) {
        let names_file = |flag: &&String| FILE_FLAGS.iter().any(|end| flag.ends_with(end)) && !flag.starts_with("log");
        paths.extend(component.flags.keys().filter(names_file).filter_map(|flag| component.file(flag)));
        if let Some(unit) = &component.unit {
            paths.insert(unit.file.clone());
            paths.extend(UnitParts::read(remote, &node.name, &unit.file).await?.texts.into_keys());
        }
    }
    Ok(paths)
}

/// The files of units that do not have to run now, and those of the nginx through which a master reaches the API.
pub async fn of_other_units(
    remote: &Reader,
    node: &Node,
    layout: &Layout,
    has_proxy: bool,
) -> Result<Vec<PathBuf>, RemoteError> {
    let host = &node.name;
    let mut paths = Vec::new();
    let mut units: Vec<_> = layout.kube.units.proxy.iter().map(|name| (Program::Proxy, name.clone())).collect();
    let proxies = if has_proxy { LocalProxy::read_all(remote, host).await? } else { Vec::new() };
    for LocalProxy { setup, .. } in proxies.iter().flatten() {
        if let Some(name) = setup.balancer.unit().filter(|_| setup.program() == Program::Nginx) {
            units.push((Program::Nginx, name.to_owned()));
            paths.extend(setup.files().map(|(path, _)| path.to_owned()));
        }
    }
    for (program, name) in units {
        let Some(component) = read_unit(remote, host, program, &name).await? else { continue };
        paths.extend(component.file("config"));
        if let Some(unit) = component.unit {
            paths.extend(UnitParts::read(remote, host, &unit.file).await?.texts.into_keys());
            paths.push(unit.file);
        }
    }
    Ok(paths)
}

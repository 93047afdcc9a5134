//! Lists of the files that are copied, never copied, or rewritten because they mention the source master.

use std::collections::BTreeSet;

use super::{identity, inputs};
use crate::{
    formats::{new_master::mentions, unit},
    inspect::{
        Component, drop_ins,
        parity::{self, copied::NEVER},
    },
    remote::{FileError, RemoteError, SecretBytes, script::processes::Program},
    steps::prelude::*,
};

/// Name of the program, and of the unit in its package.
pub(super) const KUBELET: &str = "kubelet";

/// A file of the source master.
#[derive(Debug)]
pub struct Existing {
    pub path: PathBuf,
    text: SecretBytes,
}

impl Existing {
    /// The text. `read` has checked that it is UTF-8.
    pub fn text(&self) -> &str {
        std::str::from_utf8(self.text.expose()).unwrap_or_default()
    }
}

/// Files of the source master that are not copied unchanged.
#[derive(Debug)]
pub struct Special {
    /// Files that mention the source master. `addresses` writes them for the new master.
    pub named: Vec<Existing>,
    /// kubelet's unit, drop-ins and environment files. `kubelet` writes them for the new master.
    pub kubelet: Vec<Existing>,
    /// The same for the other units. `services` writes them.
    pub units: Vec<Existing>,
    /// Certificates of the source master's own node. `kubelet` issues those of the new master.
    pub identities: Vec<identity::Own>,
    /// Further files that the units read, and that do not mention the source master. `pki` copies them.
    pub inputs: Vec<PathBuf>,
}

impl Special {
    /// The files that the new master gets in another way than as a copy.
    pub fn made(&self) -> impl Iterator<Item = &PathBuf> {
        let files = self.named.iter().chain(&self.kubelet).chain(&self.units).map(|file| &file.path);
        files.chain(self.identities.iter().flat_map(identity::Own::paths))
    }

    /// Paths to leave out when a directory is copied.
    pub fn left_out(&self, cx: &Ctx) -> Vec<PathBuf> {
        let mut paths = never(cx);
        for path in self.made() {
            if !paths.contains(path) {
                paths.push(path.clone());
            }
        }
        paths
    }
}

/// Directories to copy, Kubernetes' own one first.
pub(super) fn roots(cx: &Ctx) -> Vec<PathBuf> {
    parity::copied::roots(&cx.layout(cx.source()).kube, cx.observed.host(&cx.source().name))
}

/// Whether a path comes with the copied directories.
pub(super) fn is_in_trees(cx: &Ctx, path: &Path) -> bool {
    roots(cx).iter().any(|root| path.starts_with(root)) && !never(cx).iter().any(|left_out| path.starts_with(left_out))
}

/// etcd's files inside of Kubernetes' directory, on the source master.
fn files_of_etcd(cx: &Ctx) -> impl Iterator<Item = &Path> {
    let layout = cx.layout(cx.source());
    let all = layout.etcd.files.all().map(PathBuf::as_path).chain([layout.etcd.flags_file()]);
    all.filter(|path| !cx.cluster.has_external_etcd() && path.starts_with(&layout.kube.dir))
}

/// Whether etcd needs files in a directory that is replaced as a whole. That must happen before it starts.
pub fn holds_etcd(cx: &Ctx) -> bool {
    files_of_etcd(cx).next().is_some()
}

/// Paths that are never copied here. [`pki`](super::pki) copies the certificates, and etcd has its own steps.
pub(super) fn never(cx: &Ctx) -> Vec<PathBuf> {
    let pki = &cx.layout(cx.source()).kube.pki;
    let of_etcd: BTreeSet<_> = files_of_etcd(cx).filter(|path| !path.starts_with(pki)).collect();
    NEVER.iter().map(Path::new).chain([pki.as_path()]).chain(of_etcd).map(Path::to_owned).collect()
}

/// Finds the files on the source master that must not be copied unchanged.
pub async fn find_special(cx: &Ctx, new_master: &Node) -> Result<Special> {
    let host = &cx.source().name;
    let conversion = cx.conversion_for(new_master);
    let services = inputs::units(cx).await?;
    let config = inputs::config_of(cx, inputs::on_source(cx, Program::Kubelet)).await?;
    let mut special = Special {
        named: Vec::new(),
        kubelet: kubelet_files(cx, host).await?,
        units: files_of_units(cx, &services).await?,
        identities: identity::find(cx, &config).await?,
        inputs: Vec::new(),
    };
    let mut further = inputs::files(cx, &services, &config).await?;
    further.retain(|path| special.made().all(|made| made != path) && !is_of_etcd(cx, new_master, path));
    let mut paths = find_mentions(cx, host).await?;
    paths.retain(|path| special.made().all(|made| made != path));
    paths.extend(further.iter().cloned());
    special.named = read_all(cx, host, paths).await?;
    special.named.retain(|f| !mentions(f.text(), &conversion).is_empty());
    special.inputs = further.into_iter().filter(|path| special.named.iter().all(|file| file.path != *path)).collect();
    Ok(special)
}

/// The files that must not be copied ahead of the installation: it rewrites them, or copies them after a renewal.
pub fn written_later(cx: &Ctx, special: &Special) -> Vec<PathBuf> {
    let components = crate::inspect::CONTROL_PLANE.into_iter().filter_map(|program| inputs::on_source(cx, program));
    let mut credentials = Vec::new();
    for component in components {
        let is_credential = |flag: &&String| ["cert", "key", "kubeconfig"].iter().any(|word| flag.contains(word));
        credentials.extend(component.flags.keys().filter(is_credential).filter_map(|flag| component.file(flag)));
    }
    credentials.retain(|path| special.inputs.contains(path));
    special.made().cloned().chain(credentials).collect()
}

/// Whether the steps for etcd write this file on the new master. Its etcd runs with it.
pub(super) fn is_of_etcd(cx: &Ctx, new_master: &Node, path: &Path) -> bool {
    let files = &cx.layout(new_master).etcd.files;
    cx.cluster.has_etcd(new_master) && path != files.ca.key && files.all().any(|own| own == path)
}

/// Paths of the text files on a host that contain the address or name of the source master.
pub(super) async fn find_mentions(cx: &Ctx, host: &HostName) -> Result<BTreeSet<PathBuf>> {
    let source = cx.source();
    search(cx, host, roots(cx), vec![source.address.to_string(), source.name.to_string()]).await
}

/// Paths of the text files on a host that contain one of `words`.
pub(super) async fn search(
    cx: &Ctx,
    host: &HostName,
    roots: Vec<PathBuf>,
    words: Vec<String>,
) -> Result<BTreeSet<PathBuf>> {
    Ok(cx.on(host).mentions(roots, never(cx), words).await?.into_iter().collect())
}

pub async fn read_all(cx: &Ctx, host: &HostName, paths: BTreeSet<PathBuf>) -> Result<Vec<Existing>> {
    cx.on(host).prepare_secrets(paths.iter().cloned().collect()).await;
    let mut files = Vec::new();
    for path in paths {
        files.extend(read(cx, host, &path).await?);
    }
    Ok(files)
}

/// Reads a text file into memory only, because it can contain keys. `None` if it does not exist.
pub async fn read(cx: &Ctx, host: &HostName, path: &Path) -> Result<Option<Existing>> {
    let Some(text) = cx.on(host).secret(path).await? else { return Ok(None) };
    if std::str::from_utf8(text.expose()).is_err() {
        return Err(FileError::NotText { host: host.clone(), path: path.to_owned() }.into());
    }
    Ok(Some(Existing { path: path.to_owned(), text }))
}

async fn kubelet_files(cx: &Ctx, host: &HostName) -> Result<Vec<Existing>> {
    let kube = &cx.layout(host).kube;
    if !kube.has_kubelet {
        return Ok(Vec::new());
    }
    match unit_files(cx, host, &kube.kubelet_unit_file).await {
        Err(ActionError::Remote(RemoteError::File(FileError::Missing { path, .. }))) => fail(tr!(
            "{host}: {unit} does not exist; set `layout: {{ kubernetes: {{ kubelet_unit_file: … }} }}` to the path that `systemctl show -p FragmentPath kubelet` prints",
            host,
            unit = path.display()
        )),
        files => files,
    }
}

/// The files of these units on the source master, each once.
pub(super) async fn files_of_units(cx: &Ctx, units: &[Component]) -> Result<Vec<Existing>> {
    let mut all: Vec<Existing> = Vec::new();
    for unit in units.iter().filter_map(|component| component.unit.as_ref()).collect::<Vec<_>>() {
        for file in unit_files(cx, &cx.source().name, &unit.file).await? {
            if all.iter().all(|known| known.path != file.path) {
                all.push(file);
            }
        }
    }
    Ok(all)
}

/// A unit, its drop-ins, and the environment files that they name.
pub async fn unit_files(cx: &Ctx, host: &HostName, unit: &Path) -> Result<Vec<Existing>> {
    let missing = || FileError::Missing { host: host.clone(), path: unit.to_owned() };
    let mut files = vec![read(cx, host, unit).await?.ok_or_else(missing)?];
    for path in drop_ins(&cx.remote, host, unit).await? {
        files.extend(read(cx, host, &path).await?);
    }
    let text = files.iter().map(Existing::text).collect::<Vec<_>>().join("\n");
    let text = unit::with_specifiers(&text, &unit.file_stem().unwrap_or_default().to_string_lossy());
    for path in unit::environment_files(&text) {
        if !files.iter().any(|f| f.path == path) {
            files.extend(read(cx, host, &path).await?);
        }
    }
    Ok(files)
}

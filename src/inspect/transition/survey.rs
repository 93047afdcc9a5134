//! Reads the files that can contain a CA, a certificate, a key or an address. It searches by content, not by name.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use futures::TryStreamExt;

use crate::{
    cluster::{Cluster, Layout, Node, Role, is_shared_dir},
    formats::pem::{self, Block},
    inspect::{HostSeen, Observed, balancers::LocalProxy, is_rotated, side_by_side},
    pki::CertInfo,
    remote::{FileKind, FileState, Reader, RemoteError, SecretBytes, clean, op::Balancer, script::stat::LARGEST_FILE},
};

/// The directories that are searched besides those of the layout.
const DIRS: [&str; 5] = ["/var/lib/kubelet/pki", "/var/lib/kube-proxy", "/etc/cni/net.d", "/etc/calico", "/root/.kube"];

/// Files that can have an address, although no flag names them.
const SETTINGS: [&str; 5] = [
    "/etc/hosts",
    "/etc/default/kubelet",
    "/etc/sysconfig/kubelet",
    "/var/lib/kubelet/kubeadm-flags.env",
    "/var/lib/kubelet/config.yaml",
];

/// The words in a path that mark a copy which someone has put aside.
const OF_COPIES: [&str; 12] =
    ["bak", "backup", "backups", "old", "orig", "save", "rpmsave", "tmp", "cache", "log", "logs", "banister"];

const MOST_FILES: usize = 400;

/// A file on a host, with its content.
#[derive(Clone)]
pub struct Document {
    pub file: FileState,
    content: SecretBytes,
    pub blocks: Vec<Block>,
}

impl Document {
    pub fn new(file: FileState, text: String) -> Self {
        Self::of_bytes(file, SecretBytes::new(text.into_bytes()))
    }

    pub fn of_bytes(file: FileState, content: SecretBytes) -> Self {
        Self { file, blocks: pem::blocks(&String::from_utf8_lossy(content.expose())), content }
    }

    pub fn content(&self) -> &SecretBytes {
        &self.content
    }

    /// Its text without certificates and keys.
    pub fn settings(&self) -> String {
        pem::rewrite(self.text(), &mut |group| vec![Some(String::new()); group.len()])
    }

    pub fn text(&self) -> &str {
        std::str::from_utf8(self.content.expose()).unwrap_or_default()
    }

    pub fn certs(&self) -> impl Iterator<Item = &CertInfo> {
        self.blocks.iter().filter_map(Block::cert)
    }
}

#[derive(Clone)]
pub struct HostSurvey {
    pub node: Node,
    pub documents: Vec<Document>,
    /// The other paths of some documents, through links, each with the path that the document has.
    pub aliases: Vec<(PathBuf, PathBuf)>,
    /// The proxies and load balancers, if addresses were searched.
    pub balancers: Vec<Balancer>,
}

pub struct Survey(pub Vec<HostSurvey>);

impl Survey {
    /// Reads the files with certificates and keys on all reachable hosts, and those that have one of these `addresses`.
    pub async fn read(
        cluster: &Cluster,
        observed: &Observed,
        remote: &Reader,
        addresses: &[String],
    ) -> Result<Self, RemoteError> {
        let hosts = cluster.hosts().filter_map(|node| Some((node, observed.host(&node.name)?)));
        let reads: Vec<_> = hosts
            .map(|(node, seen)| Search { cluster, observed, node, seen, addresses }.read(remote.cached()))
            .collect();
        Ok(Self(side_by_side(reads).try_collect().await?))
    }

    /// The certificates and keys on the masters and etcd hosts. What a worker has is no evidence.
    pub fn trusted_blocks(&self) -> impl Iterator<Item = &Block> {
        self.0.iter().filter(|host| host.node.role != Role::Worker).flat_map(HostSurvey::blocks)
    }

    pub fn certs(&self) -> impl Iterator<Item = &CertInfo> {
        self.0.iter().flat_map(HostSurvey::blocks).filter_map(Block::cert)
    }
}

impl HostSurvey {
    pub fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.documents.iter().flat_map(|document| &document.blocks)
    }

    pub fn document(&self, path: &Path) -> Option<&Document> {
        let path = self.aliases.iter().find(|(alias, _)| alias == path).map_or(path, |(_, real)| real);
        self.documents.iter().find(|document| document.file.path == path)
    }

    /// All paths that lead to a document.
    pub fn paths_of<'a>(&'a self, path: &'a Path) -> impl Iterator<Item = &'a Path> {
        self.aliases.iter().filter(move |(_, real)| real == path).map(|(alias, _)| alias.as_path()).chain([path])
    }
}

#[derive(Clone, Copy)]
struct Search<'a> {
    cluster: &'a Cluster,
    observed: &'a Observed,
    node: &'a Node,
    seen: &'a HostSeen,
    addresses: &'a [String],
}

impl Search<'_> {
    async fn read(self, remote: Reader) -> Result<HostSurvey, RemoteError> {
        let host = remote.on(&self.node.name);
        let mut paths = self.named_files();
        let mut balancers = Vec::new();
        if !self.addresses.is_empty() {
            balancers = self.balancers(&remote).await?;
            paths.extend(balancers.iter().flat_map(|one| &one.files).map(|file| file.on_host.clone()));
            paths.extend(self.settings());
        }
        paths.extend(self.search(&remote).await?);
        if paths.len() > MOST_FILES {
            let why =
                tr!("more than {most} files match; move unused files to a different directory", most = MOST_FILES);
            return Err(RemoteError::Unexpected {
                host: self.node.name.clone(),
                what: tr!("the search for certificates"),
                why,
            });
        }
        let with_dirs: BTreeSet<_> =
            paths.iter().flat_map(|path| path.ancestors().take(3)).map(Path::to_owned).collect();
        let states = host.stat_small(with_dirs.into_iter().collect(), Vec::new()).await?;
        let is_linked =
            |file: &FileState| file.path.ancestors().any(|path| states.get(path).is_some_and(|one| one.link));
        let mut files: Vec<_> =
            states.values().filter(|one| one.kind == FileKind::File && one.size <= LARGEST_FILE).collect();
        files.sort_by_key(|file| is_linked(file));
        host.prepare_secrets(files.iter().map(|file| file.path.clone()).collect()).await;
        let mut found = HostSurvey { node: self.node.clone(), documents: Vec::new(), aliases: Vec::new(), balancers };
        for file in files {
            let is_twin = |other: &&FileState| {
                (&other.sha256, other.changed) == (&file.sha256, file.changed)
                    && (file.link || other.path.file_name() == file.path.file_name())
            };
            if let Some(real) = found.documents.iter().map(|one| &one.file).find(is_twin).filter(|_| is_linked(file)) {
                found.aliases.push((file.path.clone(), real.path.clone()));
            } else if let Ok(text) = String::from_utf8(host.need_secret(&file.path).await?.expose().to_vec()) {
                found.documents.push(Document::new(file.clone(), text));
            }
        }
        Ok(found)
    }

    /// The files that the components are known to use.
    fn named_files(&self) -> BTreeSet<PathBuf> {
        let seen = self.seen;
        let needs = seen.needs.iter();
        let mut paths: BTreeSet<_> = needs.clone().flat_map(|needs| needs.files.keys()).cloned().collect();
        paths.extend(seen.certificates.iter().map(|file| file.path.clone()));
        let guessed = seen
            .other_certificates
            .iter()
            .chain(&seen.user_certificates)
            .map(|file| &file.path)
            .chain(seen.kubeconfigs.keys())
            .chain(&seen.ca_keys);
        paths.extend(guessed.filter(|path| !path.file_name().is_some_and(|name| is_copy(name.as_ref()))).cloned());
        for component in seen.components.running().chain(needs.flat_map(|needs| &needs.components)) {
            paths.extend(
                ["kubeconfig", "config", "tls-private-key-file"].into_iter().filter_map(|flag| component.file(flag)),
            );
            paths.extend(component.source.iter().map(|source| source.path().to_owned()));
            paths.extend(component.unit.iter().map(|unit| unit.file.clone()));
            paths.extend(component.config_file());
        }
        paths
    }

    fn settings(&self) -> impl Iterator<Item = PathBuf> {
        let Layout { etcd, kube } = self.cluster.layout(self.node);
        let own = [&etcd.config, &kube.nginx_conf, &kube.kubelet_unit_file, &kube.calico.manifest];
        own.into_iter().cloned().chain(SETTINGS.map(PathBuf::from))
    }

    async fn balancers(&self, remote: &Reader) -> Result<Vec<Balancer>, RemoteError> {
        let host = &self.node.name;
        let of_masters = self
            .observed
            .balancers
            .all()
            .filter(|setup| setup.host == *host && setup.program() != crate::remote::Program::KubeVip);
        let mut all: Vec<_> = of_masters.map(|setup| setup.balancer.clone()).collect();
        if self.seen.proxy != Some(false) {
            all.extend(
                LocalProxy::read_all(remote, host).await?.into_iter().flatten().map(|proxy| proxy.setup.balancer),
            );
        }
        Ok(all)
    }

    async fn search(&self, remote: &Reader) -> Result<Vec<PathBuf>, RemoteError> {
        let Layout { etcd, kube } = self.cluster.layout(self.node);
        let of_layout =
            [&kube.dir, &kube.pki, &kube.manifests, &kube.issue_dir, &etcd.dir, &etcd.pki].map(PathBuf::clone);
        let mut roots: BTreeSet<_> = of_layout.into_iter().chain(DIRS.map(PathBuf::from)).collect();
        roots.extend(self.seen.certificates.iter().filter_map(|file| Some(file.path.parent()?.to_owned())));
        for unit in kube.units.all().chain([&kube.kubelet_unit(), &etcd.unit]) {
            roots.insert(format!("/etc/systemd/system/{unit}.service.d").into());
        }
        roots.retain(|dir| {
            !is_shared_dir(dir) && !dir.starts_with("/etc/ssl/certs") && dir != Path::new("/var/lib/kubelet")
        });
        let except = vec![
            etcd.data.join("member"),
            self.cluster.backup_dir.clone(),
            kube.dir.join("tmp"),
            "/root/.kube/cache".into(),
        ];
        let words = pem::MARKS.map(str::to_owned).into_iter().chain(self.addresses.iter().cloned()).collect();
        let mut found = remote.on(&self.node.name).mentions(roots.iter().cloned().collect(), except, words).await?;
        // The host must not choose a file elsewhere.
        found.retain(|path| {
            let is_plain =
                path.iter().all(|part| part != "..") && path.to_str().is_some_and(|text| clean::line(text) == text);
            is_plain && roots.iter().any(|root| path.strip_prefix(root).is_ok_and(|below| !is_copy(below)))
        });
        Ok(found)
    }
}

fn is_copy(path: &Path) -> bool {
    let text = path.to_string_lossy().to_lowercase();
    // kubelet keeps its earlier certificates. The current one is reached through a link.
    let is_dated =
        ["kubelet-client-2", "kubelet-server-2"].iter().any(|start| text.contains(start)) && !is_rotated(path);
    is_dated || text.ends_with('~') || text.split(|c: char| !c.is_alphabetic()).any(|word| OF_COPIES.contains(&word))
}

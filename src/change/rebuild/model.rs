//! The decision of a rebuild, which all of its steps follow.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use crate::{
    backups::{Entry, Master},
    cluster::{BackupName, Cluster, HostName, Node},
    inspect::{Code, Finding, kubeadm::KubeletSettings, restore::Lost},
    remote::{Reader, SecretBytes, clean, op::Owner, script::accounts::Account},
};

/// Of the procedure, in the names of its backup directories.
pub const ID: &str = "rebuild";

#[derive(Debug, Clone, PartialEq)]
pub struct NewMaster {
    pub node: Node,
    /// The master whose files it gets.
    pub old: Master,
    pub lost: Vec<Lost>,
    /// Fingerprints of the CAs in the backup. They identify the cluster while no master can.
    pub cas: BTreeSet<String>,
    /// The owners of its files that the host does not have yet.
    pub accounts: BTreeSet<Account>,
    /// Parents first.
    pub dirs: Vec<Entry>,
    pub files: Vec<File>,
    /// Those of the control plane, parked. etcd's is the last one.
    pub manifests: Vec<File>,
    /// The link to kubelet's client certificate. kubelet cannot renew it if that is a file.
    pub link: Option<PathBuf>,
    pub kubelet: KubeletSettings,
    pub images: Vec<String>,
    /// Whether haproxy listens on a virtual IP, also while the host does not hold it.
    pub binds_nonlocal: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub struct File {
    pub path: PathBuf,
    pub mode: u32,
    pub owner: Owner,
    pub content: SecretBytes,
}

impl File {
    pub(super) fn of_root(path: PathBuf, mode: u32, text: String) -> Self {
        Self { path, mode, owner: Owner::root(), content: SecretBytes::new(text.into_bytes()) }
    }

    /// Empty unless it is UTF-8.
    pub(super) fn text(&self) -> &str {
        std::str::from_utf8(self.content.expose()).unwrap_or_default()
    }

    pub(super) fn set_text(&mut self, text: String) {
        self.content = SecretBytes::new(text.into_bytes());
    }
}

impl NewMaster {
    /// Target of [`Self::link`].
    pub fn linked(link: &Path) -> PathBuf {
        link.with_file_name("kubelet-client-rebuilt.pem")
    }
}

/// The file with [`NewMaster::cas`] in the backup directory of a rebuild. It is written before all others.
pub fn cas_file(dir: &Path) -> PathBuf {
    dir.join("ca-fingerprints")
}

/// The [`NewMaster::cas`] of the last rebuild of a host.
pub async fn read_cas(cluster: &Cluster, remote: &Reader, host: &HostName) -> Option<BTreeSet<String>> {
    let names = remote.on(host).names(&cluster.backup_dir).await.ok()?;
    let all = names.iter().filter_map(|name| BackupName::parse(name));
    let last = all.filter(|name| name.procedure == ID && name.hosts.is_empty()).max_by_key(|name| name.at)?;
    let text = remote.on(host).lossy_text(&cas_file(&cluster.backup_dir.join(last.to_string()))).await.ok()??;
    Some(text.lines().map(clean::line).collect())
}

pub(super) fn blocker(host: Option<&HostName>, what: impl AsRef<str>, fix: impl Into<String>) -> Finding {
    let why = trs!("An empty host will replace one of the masters in the backup.");
    Finding { code: Code::RestoreRebuild, ..Finding::block(host, clean::line(what.as_ref()), why, fix) }
}

/// Blocks because a file of the backup cannot be converted.
pub(super) fn unfit<E: std::fmt::Display>(path: &Path) -> impl Fn(E) -> Finding {
    move |why| {
        blocker(
            None,
            tr!("{path} in the backup cannot be adapted to the new master: {why}", path = path.display(), why),
            trs!("Give the host the name and address of an old master, or unpack the backup there manually."),
        )
    }
}

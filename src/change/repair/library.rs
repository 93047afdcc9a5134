//! The files from which a repair can take replacements: those on the hosts, and those in the newest backup.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use futures::future::join_all;

use crate::{
    backups::{Backup, Entry, Kind},
    cluster::{HostName, Node},
    formats::renaming::Renaming,
    inspect::{
        Checked,
        history::BackupSearch,
        needs::{Fault, Format, HostNeeds},
    },
    remote::{Reader, SecretBytes},
};

/// The file in which kubelet keeps the client certificate that it rotates.
pub(super) const KUBELET_CLIENT: &str = "/var/lib/kubelet/pki/kubelet-client-current.pem";

pub(super) struct Library {
    pub on_hosts: BTreeMap<HostName, BTreeMap<PathBuf, SecretBytes>>,
    pub backup: Option<Backup>,
}

/// A possible content for a file.
#[derive(Clone)]
pub(super) struct Candidate {
    pub content: SecretBytes,
    /// Where it comes from, such as "copied from master02".
    pub origin: String,
}

impl Candidate {
    pub fn new(content: impl Into<Vec<u8>>, origin: String) -> Self {
        Self { content: SecretBytes::new(content.into()), origin }
    }

    pub fn text(&self) -> std::borrow::Cow<'_, str> {
        String::from_utf8_lossy(self.content.expose())
    }
}

impl Library {
    pub async fn read(checked: &Checked, remote: &Reader, search: &BackupSearch<'_>, faults: &[Fault]) -> Self {
        let hosts = checked.observed.needs(&checked.cluster);
        let reads = hosts.iter().filter(|_| !faults.is_empty()).map(|host| read_host(checked, remote, *host));
        let on_hosts = join_all(reads).await.into_iter().collect();
        let mut cas = BTreeSet::new();
        for HostNeeds { node, needs } in hosts.iter().filter(|host| host.is_witness()) {
            let is_right = |path: &&PathBuf| faults.iter().all(|fault| fault.host != node.name || fault.path != **path);
            let files = needs.anchors.iter().map(|anchor| &anchor.path).filter(is_right);
            cas.extend(files.flat_map(|path| needs.cas(path)).map(|ca| ca.key_fingerprint.clone()));
        }
        let listed = if cas.is_empty() { search.find() } else { search.with_ca(&cas) };
        // An older backup than the newest one could lack an encryption key.
        let newest = listed.iter().find(|one| search.has_listed_master(one) != Some(false));
        Self { on_hosts, backup: newest.and_then(|one| Backup::open(&one.path, search.identity).ok()) }
    }

    pub fn on_host(&self, host: &HostName, path: &Path) -> Option<&SecretBytes> {
        self.on_hosts.get(host)?.get(path)
    }

    /// The files that the backup has for a host.
    pub fn entries(&self, node: &Node) -> &[Entry] {
        let mut masters = self.backup.iter().flat_map(|backup| &backup.masters);
        masters.find(|master| master.address == node.address).map_or(&[], |master| &master.entries)
    }

    pub fn in_backup(&self, node: &Node, path: &Path) -> Option<Candidate> {
        let Kind::File(blob) = &self.entries(node).iter().find(|entry| entry.path == path)?.kind else { return None };
        self.of_backup(self.backup.as_ref()?.contents.get(&blob.sha256)?)
    }

    pub fn of_backup(&self, content: &SecretBytes) -> Option<Candidate> {
        let time = self.backup.as_ref()?.summary.taken.strftime("%Y-%m-%d %H:%M UTC");
        Some(Candidate { content: content.clone(), origin: tr!("taken from the backup of {time}", time) })
    }
}

async fn read_host(
    checked: &Checked,
    remote: &Reader,
    host: HostNeeds<'_>,
) -> (HostName, BTreeMap<PathBuf, SecretBytes>) {
    let name = &host.node.name;
    let needed = host.needs.files.iter().filter(|(_, file)| file.existing().is_some() && !file.is(Format::Executable));
    let mut paths: BTreeSet<_> = needed.map(|(path, _)| path.clone()).collect();
    paths.extend(checked.observed.host(name).iter().flat_map(|seen| seen.ca_keys.clone()));
    paths.insert(KUBELET_CLIENT.into());
    remote.on(name).prepare_secrets(paths.iter().cloned().collect()).await;
    let mut files = BTreeMap::new();
    for path in paths {
        if let Ok(Some(content)) = remote.on(name).secret(&path).await {
            files.insert(path, content);
        }
    }
    (name.clone(), files)
}

/// The name under which a host is, or would be, registered.
pub(super) fn node_name(Checked { cluster, observed, .. }: &Checked, node: &Node) -> String {
    let registered = observed.nodes.iter().flat_map(|seen| &seen.nodes).find(|one| one.has_address(node.address));
    let own = observed.host(&node.name).and_then(|seen| seen.kubelet.clone());
    registered.map(|one| one.name.clone()).or(own).unwrap_or_else(|| cluster.node_name(node))
}

/// Turns the names and the address of one master into those of another.
pub(super) fn renaming(checked: &Checked, from: &Node, to: &Node) -> Renaming {
    Renaming {
        blank: crate::inspect::parity::blanking(&checked.cluster, &checked.observed),
        names: vec![(node_name(checked, from), node_name(checked, to)), (from.name.to_string(), to.name.to_string())],
        addresses: vec![(from.address, to.address)],
        endpoint: checked.observed.endpoints.configured().map(crate::cluster::ApiEndpoint::url),
        ..Renaming::default()
    }
}

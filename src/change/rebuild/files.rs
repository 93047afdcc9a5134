//! Gives the files of an old master the name and address of the new one.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Component, Path, PathBuf},
};

use super::{
    certificates::Issuer,
    model::{File, NewMaster, blocker, unfit},
};
use crate::{
    backups::{Backup, Entry, Kind, Master},
    cluster::{Cluster, KubeLayout, Node, url},
    formats::{
        etcd_pod, flags,
        kubeconfig::Kubeconfig,
        renaming::{Renaming, Words},
        unit,
    },
    inspect::{
        CONTROL_PLANE, Checked, Finding, Manifests, POD_PROGRAMS, Severity, StaticPod,
        kubeadm::{KubeletSettings, SHARED},
        kubelet::NAME_FLAG,
        restore::{Lost, unread},
    },
    remote::{
        Reader, SecretBytes,
        script::{balancer::Address, container::parked, node_setup::is_image, processes::Program},
    },
};

const KUBELET_FLAGS: &str = "/var/lib/kubelet/kubeadm-flags.env";
const KUBELET_CONFIG: &str = "/var/lib/kubelet/config.yaml";
/// The host has its own: from its packages, or from its kubelet.
const NOT_COPIED: [&str; 5] =
    ["/lib", "/usr/lib", "/run", "/var/lib/kubelet/pki", "/etc/kubernetes/bootstrap-kubelet.conf"];

pub(super) type Files = BTreeMap<PathBuf, File>;

pub(super) struct Conversion<'a> {
    pub cluster: &'a Cluster,
    pub backup: &'a Backup,
    pub old: &'a Master,
    pub node: &'a Node,
    /// In Kubernetes.
    pub name: String,
    /// Those of its names that the host resolves to its address.
    pub dns_names: Vec<String>,
    pub addresses: Vec<Address>,
}

fn is_copied(path: &Path) -> bool {
    let is_plain = path.components().all(|part| part != Component::ParentDir)
        && !path.to_string_lossy().contains(char::is_control);
    path.is_absolute() && is_plain && NOT_COPIED.iter().all(|dir| !path.starts_with(dir))
}

fn files_of(backup: &Backup, master: &Master) -> Files {
    let file = |Entry { path, mode, owner, kind }: &Entry| {
        let content = match kind {
            Kind::File(blob) => backup.contents.get(&blob.sha256)?.clone(),
            Kind::Output => SecretBytes::new(Vec::new()),
            Kind::Dir | Kind::Needed => return None,
        };
        // No other user may write a setting of the control plane.
        Some((path.clone(), File { path: path.clone(), mode: mode & 0o775, owner: owner.clone(), content }))
    };
    master.entries.iter().filter(|entry| is_copied(&entry.path)).filter_map(file).collect()
}

/// Without hidden files, and without copies such as `etcd.yaml.bak`.
fn manifests_in(files: &Files) -> Manifests {
    let dir = KubeLayout::default().manifests;
    let pod = |file: &File| {
        let name = file.path.file_name()?.to_str().filter(|name| !name.starts_with('.'))?;
        Manifests::stem(name).map(|_| (name.to_owned(), StaticPod::parse(file.text())))
    };
    Manifests { files: files.values().filter(|file| file.path.parent() == Some(&dir)).filter_map(pod).collect(), dir }
}

/// Whether a file among the manifests is a setting that another file names, such as an audit policy.
fn is_input(files: &Files, path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_pod = files.get(path).is_some_and(|file| StaticPod::parse(file.text()).is_ok());
    !is_pod && files.values().any(|file| file.text().contains(&*name))
}

fn is_of_kubeadm(files: &Files) -> bool {
    let manifests = manifests_in(files);
    files.contains_key(Path::new(KUBELET_FLAGS)) && POD_PROGRAMS.iter().all(|program| manifests.of(*program).is_some())
}

fn kubelet_settings(files: &Files) -> KubeletSettings {
    let text = |path: &str| files.get(Path::new(path)).map_or("", File::text);
    let all = [KUBELET_FLAGS, "/etc/default/kubelet", "/etc/sysconfig/kubelet"].into_iter();
    let values = all.flat_map(|path| unit::variables(text(path)).into_values());
    let words: Vec<_> = values.flat_map(|value| shell_words::split(&value).unwrap_or_default()).collect();
    KubeletSettings::of(&flags::flags(&words), text(KUBELET_CONFIG))
}

impl<'a> Conversion<'a> {
    /// Chooses the old master with the host's address, or else with its name, or else the first one.
    pub async fn read(
        checked: &'a Checked,
        remote: &Reader,
        backup: &'a Backup,
        node: &'a Node,
    ) -> Result<Self, Finding> {
        let cluster = &*checked.cluster;
        let has_name = |old: &&Master| old.name == node.name.as_str();
        let usable = backup.masters.iter().filter(|old| is_of_kubeadm(&files_of(backup, old)));
        let old = usable.min_by_key(|old| (old.address != node.address, !has_name(old))).ok_or_else(|| {
            blocker(
                None,
                trs!("the backup contains no kubeadm master with etcd as a static pod"),
                trs!(
                    "Install a master manually, using the files that `tar x` extracts from the backup. Then run again."
                ),
            )
        })?;
        let name = backup
            .masters
            .iter()
            .find(has_name)
            .and_then(|old| old.node.clone())
            .unwrap_or_else(|| cluster.node_name(node));
        let host = remote.on(&node.name);
        let mut dns_names = Vec::new();
        for name in BTreeSet::from([name.clone(), node.name.to_string()]) {
            if host.resolve(&name).await.is_ok_and(|found| found.contains(&node.address)) {
                dns_names.push(name);
            }
        }
        let addresses = host.addresses().await.map_err(|error| unread(&error))?;
        Ok(Self { cluster, backup, old, node, name, dns_names, addresses })
    }

    /// Adds its warnings to `findings`.
    pub fn finish(&self, lost: Vec<Lost>, findings: &mut Vec<Finding>) -> Result<NewMaster, Finding> {
        let mut files = files_of(self.backup, self.old);
        let others = self.backup.masters.iter().filter(|other| *other != self.old);
        let peers: Vec<_> = others.map(|other| files_of(self.backup, other)).collect();
        // Some clusters have the keys of their CAs on one master only.
        for file in
            peers.iter().flat_map(Files::values).filter(|file| SHARED.iter().any(|name| file.path.ends_with(name)))
        {
            files.entry(file.path.clone()).or_insert_with(|| file.clone());
        }
        let pods = manifests_in(&files);
        let used = pods.used();
        let is_unused = |path: &&PathBuf| {
            path.parent() == Some(&pods.dir) && used.iter().all(|(used, _)| used != *path) && !is_input(&files, path)
        };
        let unused: Vec<_> = files.keys().filter(is_unused).cloned().collect();
        files.retain(|path, _| !unused.contains(path));
        let issuer = Issuer::new(self, &files);
        for file in files.values_mut().filter(|file| !file.text().is_empty()) {
            let theirs: Vec<_> = peers.iter().filter_map(|peer| Some(peer.get(&file.path)?.text())).collect();
            file.set_text(self.convert(file, &pods, &theirs).map_err(unfit(&file.path))?);
            findings.extend(issuer.renew(file).err());
            findings.extend(self.check_provider_id(file));
        }
        let link = issuer.add_kubelet_identity(&mut files)?;
        let binds_nonlocal = self.allow_nonlocal_bind(&mut files);
        let order = CONTROL_PLANE.into_iter().chain([Program::Etcd]);
        let manifests = order.filter_map(|program| files.remove(&pods.of(program)?.0));
        let manifests: Vec<_> = manifests.map(|file| File { path: parked(&file.path), ..file }).collect();
        let images: BTreeSet<_> =
            used.iter().map(|(_, pod)| pod.image.clone()).filter(|image| is_image(image)).collect();
        Ok(NewMaster {
            node: self.node.clone(),
            old: self.old.clone(),
            lost,
            cas: BTreeSet::new(),
            accounts: BTreeSet::new(),
            dirs: self.dirs(files.values().chain(&manifests)),
            kubelet: kubelet_settings(&files),
            files: files.into_values().collect(),
            manifests,
            link,
            images: images.into_iter().collect(),
            binds_nonlocal,
        })
    }

    fn dirs<'f>(&self, files: impl Iterator<Item = &'f File>) -> Vec<Entry> {
        let known: Vec<_> =
            self.old.entries.iter().filter(|entry| entry.kind == Kind::Dir && is_copied(&entry.path)).collect();
        let mut all: BTreeSet<_> = known.iter().flat_map(|dir| dir.path.ancestors()).map(Path::to_owned).collect();
        all.extend(files.flat_map(|file| file.path.ancestors().skip(1)).map(Path::to_owned));
        let entry = |path: PathBuf| match known.iter().find(|dir| dir.path == path) {
            Some(dir) => (*dir).clone(),
            None => Entry { path, mode: 0o755, owner: crate::remote::op::Owner::root(), kind: Kind::Dir },
        };
        all.into_iter().map(entry).collect()
    }

    pub fn renaming(&self) -> Renaming {
        let of_node = self.old.node.clone().map(|old| (old, self.name.clone()));
        let words = |old: &Master| [old.name.clone(), old.address.to_string()].into_iter().chain(old.node.clone());
        Renaming {
            names: of_node.into_iter().chain([(self.old.name.clone(), self.node.name.to_string())]).collect(),
            addresses: vec![(self.old.address, self.node.address)],
            blank: Words::blanking(self.backup.masters.iter().flat_map(words)),
            ..Renaming::default()
        }
    }

    /// `theirs` are the texts of this file on the other masters.
    fn convert(&self, file: &File, pods: &Manifests, theirs: &[&str]) -> Result<String, crate::formats::EditError> {
        let text = file.text();
        let renaming = self.renaming();
        if let Some(converted) = self.convert_balancer(file) {
            return converted;
        }
        if file.path == Path::new(KUBELET_FLAGS) && !text.contains(NAME_FLAG) {
            let start = "KUBELET_KUBEADM_ARGS=\"";
            let is_hostname = self.cluster.set_hostname && self.name == self.node.name.as_str();
            let flag = if is_hostname { String::new() } else { format!("--{NAME_FLAG}={} ", self.name) };
            return Ok(renaming.file(text, theirs)?.replacen(start, &format!("{start}{flag}"), 1));
        }
        if renaming.own(text) == text || text.starts_with("-----BEGIN ") {
            return Ok(text.to_owned());
        }
        if let Some((_, etcd)) = pods.of(Program::Etcd).filter(|(path, _)| *path == file.path) {
            return etcd_pod::for_new_member(text, self.old.address, &self.member(etcd));
        }
        // Its names are only labels, or belong to the endpoint.
        if Kubeconfig::parse(text.as_bytes()).is_ok_and(|config| config.server().is_some()) {
            return Ok(Renaming { names: Vec::new(), ..renaming }.own(text));
        }
        renaming.file(text, theirs)
    }

    fn member(&self, etcd: &StaticPod) -> etcd_pod::NewMember {
        let port = |flag: &str| etcd.flags.get(flag)?.rsplit(':').next()?.parse().ok();
        let address = self.node.address;
        let peer_url = url(address, port("initial-advertise-peer-urls").unwrap_or(self.cluster.ports.etcd_peer));
        etcd_pod::NewMember {
            name: self.name.clone(),
            address,
            client_url: url(address, port("advertise-client-urls").unwrap_or(self.cluster.ports.etcd_client)),
            members: vec![(self.name.clone(), peer_url.clone())],
            peer_url,
        }
    }

    fn check_provider_id(&self, file: &File) -> Option<Finding> {
        let is_id =
            |line: &str| line.contains("--provider-id") || (line.starts_with("providerID:") && line.contains("://"));
        file.text().lines().any(is_id).then(|| {
            let what = tr!("{path} contains the provider ID of the old machine", path = file.path.display());
            let fix = trs!("Run with `--stop-after prepare`, correct this file on the host, then run again.");
            Finding { severity: Severity::Warn, ..blocker(Some(&self.node.name), what, fix) }
        })
    }
}

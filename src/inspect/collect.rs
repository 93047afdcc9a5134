//! Reads all hosts in parallel, only with [`Look`] operations.

use std::{path::PathBuf, time::SystemTime};

use bytes::Bytes;
use futures::{StreamExt as _, stream};

use super::{
    CertOnDisk, EtcdOnHost, HostObserved, HostSeen, Observed,
    certificates::{self, ca_keys, certificate_looks, read_certificates},
    components::read_components,
    discover::read_layout,
    findings::findings,
    joining::{self, Joining},
    kube::{StaticPod, inspect_kube},
    kubelet::{self, ApiOfNode, Named},
    nodes::{Ready, apiservers, read_nodes},
};
use crate::{
    cluster::{Cluster, EtcdLayout, EtcdPair, HostName, Node, Role},
    pki::{self, CertInfo, PrivateKey},
    remote::{
        Asked, Facts, FileKind, FileState, Io, Look, Reader, RemoteError, SecretBytes,
        etcd::Membership,
        script::{container, etcd_version, facts, processes::Program, shell::NOT_THERE, stat, unit},
    },
};

/// Maximum number of hosts that are read at the same time.
pub const SIDE_BY_SIDE: usize = 16;

/// Reads all hosts, etcd and the nodes in parallel and derives the findings. Calls `progress` for each host that was read.
pub async fn preflight(
    cluster: &Cluster,
    remote: &Reader,
    etcd: impl Future<Output = Result<Membership, String>> + Send,
    progress: &(dyn Fn(&HostName) + Sync),
) -> Observed {
    let apiservers = apiservers(cluster);
    let mut last = None;
    let nodes = read_nodes(remote, &apiservers, &cluster.kube.admin_conf, &mut last);
    let (hosts, etcd, nodes) = tokio::join!(inspect_hosts(cluster, remote, progress), etcd, nodes);
    let mut observed = Observed { hosts, etcd, nodes, joining: Joining::default(), findings: Vec::new() };
    observed.joining = Box::pin(joining::read(cluster, remote, &observed, last.as_ref())).await;
    read_proxies(cluster, remote, &mut observed).await;
    observed.findings = findings(cluster, &observed, jiff::Timestamp::now().as_second());
    observed
}

/// Compares the proxy with its file on the workers that are not Ready. Asking docker on all of them would take long.
async fn read_proxies(cluster: &Cluster, remote: &Reader, observed: &mut Observed) {
    let lost: Vec<_> =
        observed.nodes.iter().flat_map(|seen| &seen.nodes).filter(|node| node.ready != Ready::Yes).collect();
    let mut looks = Vec::new();
    for (node, host) in cluster.hosts().zip(&mut observed.hosts) {
        let is_lost = lost.iter().any(|lost| lost.name == cluster.node_name(node));
        let Some(seen) = host.seen.as_mut().ok().filter(|seen| is_lost && seen.proxy == Some(true)) else { continue };
        looks.push(async move {
            let reader = HostReader { cluster, node, remote };
            let file = cluster.kube.nginx_conf.clone();
            let on_host = reader.file_states(Look::Stat { paths: vec![file.clone()] }).await.ok()?.pop()?.sha256?;
            let state = reader
                .text(Look::ContainerState { container: cluster.kube.nginx_container.clone(), file })
                .await
                .ok()??;
            seen.proxy_is_stale = container::ContainerState::parse(&state).sha256? != on_host;
            Some(())
        });
    }
    stream::iter(looks).buffered(SIDE_BY_SIDE).count().await;
}

/// Reads all hosts in parallel, and calls `progress` for each one.
pub async fn inspect_hosts(
    cluster: &Cluster,
    remote: &Reader,
    progress: &(dyn Fn(&HostName) + Sync),
) -> Vec<HostObserved> {
    // Created before the stream: a closure in it that borrows the node would make the whole future `!Send`.
    let looks: Vec<_> = cluster.hosts().map(|node| inspect_host(cluster, node, remote)).collect();
    stream::iter(looks).buffered(SIDE_BY_SIDE).inspect(|host| progress(&host.name)).collect().await
}

/// Reads one host: its facts, and on masters also etcd and kubelet's node name.
pub async fn inspect_host(cluster: &Cluster, node: &Node, remote: &Reader) -> HostObserved {
    let seen = HostReader { cluster, node, remote }.host().await;
    HostObserved { name: node.name.clone(), role: node.role, seen }
}

/// The operation that [`inspect_host`] runs first.
pub fn facts_op(cluster: &Cluster, node: &Node) -> Look {
    let etcd = &cluster.etcd;
    let mut programs = needed_programs(cluster, node.role);
    let space = match node.role {
        Role::Worker => return Look::Facts { ports: Vec::new(), space: Vec::new(), programs },
        Role::Existing | Role::Removed | Role::Etcd => vec![cluster.backup_dir.clone(), etcd.data.clone()],
        Role::New => vec![etcd.data.clone(), etcd.bin.clone()],
    };
    // These are optional.
    programs.push("journalctl".into());
    let mut ports = vec![etcd.client_port, etcd.peer_port];
    if node.role == Role::Existing {
        programs.push(etcd.bin.join("etcdutl").display().to_string());
        ports.push(cluster.kube.api_port);
    }
    Look::Facts { ports, space, programs }
}

/// Everything that [`inspect_host`] most likely reads besides facts, for [`Reader::prepare`]: a wrong guess costs little.
pub(super) fn usual_looks(cluster: &Cluster, node: &Node) -> Vec<Look> {
    let etcd = &cluster.etcd;
    let kube = &cluster.kube;
    let file = |path: PathBuf| Look::ReadFile { path };
    let secret = |path: PathBuf| Look::ReadSecret { path };
    let kubeconfigs = ["kubelet.conf", "bootstrap-kubelet.conf"].map(|name| kube.dir.join(name));
    let mut looks = vec![
        Look::Components { programs: Program::ALL.into() },
        Look::Stat { paths: ca_keys(cluster, &[]) },
        file(KUBELET_CONFIG.into()),
        secret(KUBELET_CLIENT.into()),
    ];
    looks.extend(kubeconfigs.map(secret));
    looks.extend(certificates::dirs(cluster, node).into_iter().map(|dir| Look::ListDir { dir }));
    if node.role == Role::Worker {
        looks.push(Look::Stat { paths: vec![kube.nginx_conf.clone()] });
        return looks;
    }
    let dirs = [&cluster.backup_dir, &kube.manifests, &etcd.data].map(PathBuf::clone);
    let dirs = dirs.into_iter().chain(kubelet::drop_in_dirs(&kube.kubelet_unit_file));
    looks.extend(dirs.map(|dir| Look::ListDir { dir }));
    looks.extend([etcd.unit.clone(), kube.kubelet_unit()].map(|unit| Look::UnitState { unit }));
    looks.extend([&etcd.config, &etcd.unit_file, &etcd.ca(), &kube.kubelet_unit_file].map(|path| file(path.clone())));
    looks.extend(EtcdPair::ALL.into_iter().flat_map(|pair| [file(etcd.cert(pair)), secret(etcd.key(pair))]));
    looks.extend([
        Look::EtcdVersion { bin: etcd.bin.clone() },
        Look::ListTree { dir: etcd.dir.clone() },
        secret(etcd.ca_key()),
        file(CALICO_NAME.into()),
    ]);
    looks
}

/// Programs that phases 1 and 2 need on a host of this role (see [`crate::remote::script::shell`]), by name or absolute path.
pub fn needed_programs(cluster: &Cluster, role: Role) -> Vec<String> {
    let names = match role {
        Role::Worker => "",
        Role::Existing | Role::Removed | Role::Etcd => "systemctl sha256sum stat find sed tar",
        Role::New => "systemctl sha256sum stat find sed getent groupadd useradd runuser",
    };
    let mut names: Vec<String> = names.split_whitespace().map(str::to_owned).collect();
    // In a static pod, etcd's programs are in its container.
    if role == Role::Existing && cluster.etcd.manifest.is_none() && cluster.etcd_hosts.is_empty() {
        names.extend(["etcd", "etcdctl"].map(|p| cluster.etcd.bin.join(p).display().to_string()));
    }
    if role == Role::New && cluster.set_hostname {
        names.push("hostnamectl".into());
    }
    names
}

const CALICO_NAME: &str = "/var/lib/calico/nodename";
/// Where kubelet's files are most often. Its flags tell where they really are.
const KUBELET_CONFIG: &str = "/var/lib/kubelet/config.yaml";
const KUBELET_CLIENT: &str = "/var/lib/kubelet/pki/kubelet-client-current.pem";

/// Result of reading something that may not exist.
pub(super) enum Answer {
    There(Bytes),
    Absent,
    Refused(String),
}

impl Answer {
    pub(super) fn bytes(&self) -> Option<&[u8]> {
        if let Self::There(bytes) = self { Some(bytes) } else { None }
    }
}

/// Runs an operation. Only a lost connection is an error; a failed command is an answer.
pub(super) async fn ask(remote: &Reader, host: &HostName, op: &Look) -> Result<Answer, RemoteError> {
    let out = remote.run(host, op, Io::default()).await?;
    Ok(match out.status {
        0 => Answer::There(out.stdout),
        NOT_THERE => Answer::Absent,
        status => Answer::Refused(tr!(
            "exit status {status}: {stderr}",
            status,
            stderr = crate::remote::clean::tail(&out.stderr, 3)
        )),
    })
}

/// Reads one host.
pub(super) struct HostReader<'a> {
    pub cluster: &'a Cluster,
    pub node: &'a Node,
    pub remote: &'a Reader,
}

impl HostReader<'_> {
    async fn host(&self) -> Result<HostSeen, RemoteError> {
        let name = &self.node.name;
        let role = self.node.role;
        let mut looks = vec![facts_op(self.cluster, self.node)];
        looks.extend(usual_looks(self.cluster, self.node));
        let asked = self.remote.prepare(name, looks).await;
        let mut seen = HostSeen { facts: self.facts(asked).await?, ..HostSeen::default() };
        if role != Role::New {
            match read_components(self.remote, name).await {
                Err(error @ RemoteError::Failed { .. }) => seen.unread = Some(error),
                components => seen.components = components?,
            }
            let (others, more_keys) = certificates::candidates(self.remote, self.node, self.cluster).await?;
            let mut keys = ca_keys(self.cluster, &seen.components);
            keys.extend(more_keys);
            keys.sort_unstable();
            keys.dedup();
            let mut looks = certificate_looks(&seen.components);
            looks.push(Look::Stat { paths: keys.clone() });
            looks.extend(others.iter().map(|path| Look::ReadSecret { path: path.clone() }));
            self.remote.prepare(name, looks).await;
            let keys = self.file_states(Look::Stat { paths: keys }).await?;
            seen.ca_keys = keys.into_iter().filter(|key| key.kind == FileKind::File).map(|key| key.path).collect();
            seen.certificates = read_certificates(self.remote, name, &seen.components).await?;
            seen.other_certificates = certificates::read_others(self.remote, name, &others, &seen.certificates).await?;
            seen.api = kubelet::read_api(self.remote, name, &seen.components).await?;
        }
        if role == Role::Worker {
            seen.proxy = self.has_proxy(seen.api.as_ref()).await?;
            return Ok(seen);
        }
        if role != Role::Existing || self.cluster.etcd_hosts.is_empty() {
            seen.etcd = Some(self.etcd(&seen.facts).await?);
        }
        if matches!(role, Role::Existing | Role::Removed) {
            seen.kubelet = self.kubelet(&seen.facts).await?;
        }
        if role == Role::Removed {
            seen.has_master_files = self.has_master_files(seen.etcd.as_ref()).await?;
        }
        if role == Role::Existing {
            seen.kube = inspect_kube(self.cluster, self.node, self.remote).await?;
            seen.calico_name = self.text(Look::ReadFile { path: CALICO_NAME.into() }).await?;
        }
        Ok(seen)
    }

    /// A removal moves the apiserver's certificate last, so one that was interrupted still finds it.
    async fn has_master_files(&self, etcd: Option<&EtcdOnHost>) -> Result<bool, RemoteError> {
        let kube = &self.cluster.kube;
        let etcd = etcd.map_or(&self.cluster.etcd, |etcd| &etcd.layout);
        for (dir, word) in [(&etcd.data, "member"), (&kube.manifests, "apiserver"), (&kube.pki, "apiserver")] {
            if self.text(Look::ListDir { dir: dir.clone() }).await?.is_some_and(|names| names.contains(word)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether a worker has a proxy for the API: kubelet connects to its own host, or nginx's file is there.
    async fn has_proxy(&self, api: Option<&ApiOfNode>) -> Result<Option<bool>, RemoteError> {
        let Some(api) = api else { return Ok(None) };
        let files = self.file_states(Look::Stat { paths: vec![self.cluster.kube.nginx_conf.clone()] }).await?;
        Ok(Some(api.is_on(self.node.address) || files.iter().any(|file| file.kind != FileKind::Absent)))
    }

    /// Node name of the kubelet after its next start; `None` if there is no kubelet or its files cannot be read.
    async fn kubelet(&self, facts: &Facts) -> Result<Option<String>, RemoteError> {
        match kubelet::named(self.remote, &self.node.name, &self.cluster.kube.kubelet_unit_file).await {
            Ok(Named::Flag(name)) => Ok(Some(name)),
            // kubelet converts it to lowercase.
            Ok(Named::Hostname) => Ok(Some(facts.hostname.to_lowercase())),
            Ok(Named::NoUnit) | Err(RemoteError::Failed { .. }) => Ok(None),
            Err(e) => Err(e),
        }
    }

    async fn facts(&self, asked: Option<Asked>) -> Result<Facts, RemoteError> {
        let op = facts_op(self.cluster, self.node);
        let asked_at = SystemTime::now();
        let out = self.remote.ok(&self.node.name, &op).await?;
        let (asked_at, answered_at) = asked.unwrap_or_else(|| (asked_at, SystemTime::now()));
        facts::parse(&out.text(), asked_at, answered_at).map_err(|why| self.unexpected(&op, why))
    }

    fn unexpected(&self, op: &Look, why: String) -> RemoteError {
        RemoteError::Unexpected { host: self.node.name.clone(), what: op.summary(), why }
    }

    pub(super) async fn ask(&self, op: &Look) -> Result<Answer, RemoteError> {
        ask(self.remote, &self.node.name, op).await
    }

    /// Unchanged output of an operation; `None` if it failed.
    async fn text(&self, op: Look) -> Result<Option<String>, RemoteError> {
        Ok(self.ask(&op).await?.bytes().map(|bytes| String::from_utf8_lossy(bytes).into_owned()))
    }

    /// Files from [`Look::Stat`] or [`Look::ListTree`]; none if the operation failed.
    async fn file_states(&self, op: Look) -> Result<Vec<FileState>, RemoteError> {
        let answer = self.ask(&op).await?;
        let text = String::from_utf8_lossy(answer.bytes().unwrap_or_default());
        stat::parse(&text).map_err(|why| self.unexpected(&op, why))
    }

    /// etcd's files, first where the cluster has them. If they are not there, how etcd runs on this host tells where.
    async fn etcd(&self, facts: &Facts) -> Result<EtcdOnHost, RemoteError> {
        let seen = self.etcd_at(facts, &self.cluster.etcd).await?;
        let is_there = seen.config.is_some() && seen.certs.contains_key(&EtcdPair::Peer);
        if is_there || self.node.role == Role::New {
            return Ok(seen);
        }
        match read_layout(self.remote, &self.node.name).await? {
            Some((own, _)) if own != self.cluster.etcd => self.etcd_at(facts, &own).await,
            _ => Ok(seen),
        }
    }

    async fn etcd_at(&self, facts: &Facts, layout: &EtcdLayout) -> Result<EtcdOnHost, RemoteError> {
        let (version, unit, config, unit_text, files, ca) = tokio::try_join!(
            self.text(Look::EtcdVersion { bin: layout.bin.clone() }),
            self.text(Look::UnitState { unit: layout.unit.clone() }),
            self.text(Look::ReadFile { path: layout.config.clone() }),
            self.text(Look::ReadFile { path: layout.unit_file.clone() }),
            self.files(layout),
            self.ask_file(layout.ca()),
        )?;
        let ca_pem = ca.bytes();
        let [server, peer, client] = EtcdPair::ALL.map(|pair| self.pair(layout, pair, ca_pem));
        let (ca_key, server, peer, client) = tokio::try_join!(self.key_of(layout.ca_key()), server, peer, client)?;
        let ca = on_disk(layout.ca(), &ca, &ca_key, ca_pem);
        let version = version.and_then(|text| etcd_version::parse(&text)).map(|v| v.to_string());
        let pod = config.as_deref().filter(|_| layout.manifest.is_some()).and_then(|text| StaticPod::parse(text).ok());
        Ok(EtcdOnHost {
            layout: layout.clone(),
            version: version.or(pod.map(|pod| pod.version)),
            unit: unit.map(|text| unit::parse(&text)).unwrap_or_default(),
            config,
            unit_text,
            data_entries: facts.entries.get(&layout.data).copied(),
            ca_key: match ca_key {
                Key::Absent => None,
                Key::Unreadable | Key::Of(_) => Some(ca.as_ref().is_some_and(|ca| ca.key_matches == Some(true))),
            },
            ca,
            certs: EtcdPair::ALL.into_iter().zip([server, peer, client]).filter_map(|(p, c)| Some((p, c?))).collect(),
            files,
        })
    }

    pub(super) async fn ask_file(&self, path: PathBuf) -> Result<Answer, RemoteError> {
        self.ask(&Look::ReadFile { path }).await
    }

    /// All files below the configuration directory, and below the certificate directory if that is elsewhere.
    async fn files(&self, layout: &EtcdLayout) -> Result<Vec<FileState>, RemoteError> {
        let mut files = self.file_states(Look::ListTree { dir: layout.dir.clone() }).await?;
        if !layout.pki.starts_with(&layout.dir) {
            files.extend(self.file_states(Look::ListTree { dir: layout.pki.clone() }).await?);
        }
        Ok(files)
    }

    async fn pair(
        &self,
        layout: &EtcdLayout,
        pair: EtcdPair,
        ca_pem: Option<&[u8]>,
    ) -> Result<Option<CertOnDisk>, RemoteError> {
        let path = layout.cert(pair);
        let (cert, key) = tokio::try_join!(self.ask_file(path.clone()), self.key_of(layout.key(pair)))?;
        Ok(on_disk(path, &cert, &key, ca_pem))
    }

    /// Reads a private key, keeps only the fingerprint of its public key, and erases the rest from memory.
    pub(super) async fn key_of(&self, path: PathBuf) -> Result<Key, RemoteError> {
        Ok(match self.ask(&Look::ReadSecret { path }).await? {
            Answer::Absent => Key::Absent,
            Answer::Refused(_) => Key::Unreadable,
            Answer::There(bytes) => {
                let pem = SecretBytes::from(bytes);
                PrivateKey::from_pem(pem.expose()).map_or(Key::Unreadable, |key| Key::Of(key.public_key_fingerprint()))
            }
        })
    }
}

/// Result of reading a private key file.
pub(super) enum Key {
    Absent,
    /// Encrypted, of an unknown type, or not readable.
    Unreadable,
    /// sha256 of the public key.
    Of(String),
}

pub(super) fn on_disk(path: PathBuf, pem: &Answer, key: &Key, ca_pem: Option<&[u8]>) -> Option<CertOnDisk> {
    let (pem, cert) = match pem {
        Answer::Absent => return None,
        Answer::Refused(why) => (None, Err(why.clone())),
        Answer::There(pem) => (Some(pem), CertInfo::from_pem(pem).map_err(|e| e.to_string())),
    };
    let ca_pem = ca_pem.filter(|ca| cert.is_ok() && CertInfo::from_pem(ca).is_ok());
    let key_matches = match (&cert, key) {
        (Ok(cert), Key::Of(fingerprint)) => Some(&cert.key_fingerprint == fingerprint),
        _ => None,
    };
    let issued_by_ca = pem.zip(ca_pem).map(|(pem, ca)| pki::is_signed_by(pem, ca));
    Some(CertOnDisk { path, cert, key_matches, issued_by_ca })
}

#[cfg(test)]
mod tests;

//! Reads what tells whether a host can become a master: what it belongs to now, and what its kubeadm would do.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use futures::future::join_all;

use super::{
    Observed,
    host::Presence,
    kubeadm::{Settings, Setup, SetupReader, shared_files, shared_names},
    prerequisites::Prerequisites,
    read_running,
};
use crate::{
    cluster::{Cluster, EtcdRuns, HostName, Installed, Node, PackageChoice},
    formats::{
        etcd_pod::{self, NewMember},
        kubeconfig::{Kubeconfig, Pem, decode},
    },
    pki::{CertInfo, pem_to_der},
    remote::{
        Reader, RemoteError,
        etcd::Member,
        kube::KubeLook,
        op::JoinPhase,
        script::{package::Programs, processes::Program},
    },
};

/// Where installers put the CA certificate. A node of another cluster need not have the layout of this one.
const USUAL_CAS: [&str; 4] = [
    "/etc/kubernetes/pki/ca.crt",
    "/etc/kubernetes/pki/ca.pem",
    "/etc/kubernetes/ssl/ca.crt",
    "/etc/kubernetes/ssl/ca.pem",
];

const ADMIN_BINDING: &str = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/kubeadm:cluster-admins";

/// State of the new masters that have not joined yet.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Joining {
    pub hosts: BTreeMap<HostName, Result<NewMaster, RemoteError>>,
    /// `Ok(None)` if the cluster has none. `None` if no master joins with kubeadm.
    pub settings: Option<Result<Option<Settings>, String>>,
    /// What each new master or etcd host lacks for the files that it gets.
    pub prerequisites: BTreeMap<HostName, Prerequisites>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewMaster {
    /// A file with a CA or key of another cluster.
    pub foreign: Option<PathBuf>,
    /// Whether kubelet has a kubeconfig.
    pub is_node: bool,
    /// Whether it has the manifest of an apiserver. A master that banister adds has it before kubelet starts.
    pub has_apiserver: bool,
    /// `None` if it joins without kubeadm, or if the settings are unknown.
    pub kubeadm: Option<Kubeadm>,
}

/// kubeadm and kubelet on a new master.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Kubeadm {
    pub programs: Programs,
    /// An existing master, and its programs.
    pub source: HostName,
    pub source_programs: Programs,
    /// Whether a step copies them with kubelet's unit, because no package has brought them there.
    pub copies_programs: bool,
    /// Phases that it cannot run on their own.
    pub missing_phases: Vec<JoinPhase>,
    /// Whether the `admin.conf` that it creates needs a binding that the cluster does not have.
    pub lacks_admin_binding: bool,
    /// Shared files that the best of the existing masters lacks.
    pub missing_keys: Vec<&'static str>,
    /// Why etcd's manifest of the source cannot be changed for this host.
    pub etcd_error: Option<String>,
    pub setup: Setup,
}

/// `api` is the apiserver that has listed the nodes.
pub(super) async fn read(cluster: &Cluster, remote: &Reader, observed: &Observed, api: Option<&KubeLook>) -> Joining {
    let is_reached = |node: &&Node| observed.host(&node.name).is_some();
    let joins_etcd_first = cluster.installed() == Installed::Kubeadm && cluster.etcd_runs() == EtcdRuns::Unit;
    let new = cluster.masters.add.iter().filter(is_reached);
    let new: Vec<_> = new.filter(|node| joins_etcd_first || observed.member(cluster, node).is_none()).collect();
    let mut existing: Vec<_> = cluster.masters.keep.iter().filter(is_reached).collect();
    // Without etcd, it is unknown which masters are new, and that blocks anyway.
    if new.is_empty() || existing.is_empty() || observed.etcd.is_err() {
        return Joining::default();
    }
    // The steps copy from the first healthy one.
    existing.sort_by_key(|node| !observed.member(cluster, node).is_some_and(Member::healthy));
    let settings = match (cluster.installed(), api) {
        (Installed::Copies, _) => None,
        (Installed::Kubeadm, Some(api)) => Some(Settings::read(api).await.map_err(|e| e.to_string())),
        (Installed::Kubeadm, None) => Some(Err(trs!("no apiserver responds").into())),
    };
    let known = settings.as_ref().and_then(|read| read.as_ref().ok()?.as_ref());
    let reader = JoinReader { cluster, remote, observed, api, existing, settings: known };
    let hosts = join_all(new.iter().map(|node| reader.new_master(node))).await;
    Joining { hosts: new.iter().map(|node| node.name.clone()).zip(hosts).collect(), settings, ..Joining::default() }
}

struct JoinReader<'a> {
    cluster: &'a Cluster,
    remote: &'a Reader,
    observed: &'a Observed,
    api: Option<&'a KubeLook>,
    /// Masters that stay and answer; at least one.
    existing: Vec<&'a Node>,
    settings: Option<&'a Settings>,
}

impl JoinReader<'_> {
    async fn new_master(&self, node: &Node) -> Result<NewMaster, RemoteError> {
        let host = &node.name;
        let kube = &self.cluster.layout(host).kube;
        let components = read_running(self.remote, host).await?;
        let kubelet = components.iter().find(|c| c.program == Program::Kubelet);
        let mut kubeconfigs = ["kubelet.conf", "bootstrap-kubelet.conf"].map(|name| kube.dir.join(name)).to_vec();
        kubeconfigs.extend(kubelet.and_then(|kubelet| kubelet.file("kubeconfig")));
        let usual = USUAL_CAS.into_iter().map(PathBuf::from).chain([kube.ca()]);
        let usual = usual.collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>();
        self.remote.on(host).prepare_secrets(usual.iter().chain(&kubeconfigs).cloned().collect()).await;

        let mut trusted = Vec::new();
        let mut is_node = false;
        for path in usual {
            trusted.push((self.ca_keys(host, &path).await?, path));
        }
        for path in kubeconfigs {
            let Some(text) = self.remote.on(host).secret(&path).await? else { continue };
            is_node = true;
            trusted.push((self.trusted_by(host, text.expose()).await?, path));
        }
        let mut foreign = self.other_ca(trusted).await?;
        if kube.installed == Installed::Kubeadm && foreign.is_none() {
            foreign = self.other_shared_file(host).await?;
        }
        if !is_node && kubelet.is_none() && self.has_unused_ca(host, foreign.as_deref()).await? {
            foreign = None;
        }
        let has_apiserver = Presence::read(self.remote, host, kube).await? == Presence::Enabled;
        let kubeadm = match self.settings {
            Some(settings) => Some(Box::pin(self.kubeadm(node, settings)).await?),
            None => None,
        };
        Ok(NewMaster { foreign, is_node, has_apiserver, kubeadm })
    }

    /// Whether this CA was created on the host itself, by following the runbook for a first master. Without kubeadm, the
    /// steps replace it and keep a backup.
    async fn has_unused_ca(&self, host: &HostName, ca: Option<&Path>) -> Result<bool, RemoteError> {
        let kube = &self.cluster.layout(host).kube;
        if kube.installed == Installed::Kubeadm || ca != Some(&kube.ca()) {
            return Ok(false);
        }
        Ok(self.checksums(host, kube.ca_keys().into()).await?.iter().any(Option::is_some))
    }

    /// Fingerprints of the keys of all certificates in a file; none if it does not exist.
    async fn ca_keys(&self, host: &HostName, path: &Path) -> Result<BTreeSet<String>, RemoteError> {
        Ok(self.remote.on(host).secret(path).await?.map(|pem| keys_in(pem.expose())).unwrap_or_default())
    }

    /// [`Self::ca_keys`] of the CAs that a kubeconfig contains or names.
    async fn trusted_by(&self, host: &HostName, kubeconfig: &[u8]) -> Result<BTreeSet<String>, RemoteError> {
        let config = Kubeconfig::parse(kubeconfig).unwrap_or_default();
        let mut keys = BTreeSet::new();
        for ca in config.cas() {
            match ca {
                Pem::Inside(data) => keys.extend(keys_in(&decode(data).unwrap_or_default())),
                Pem::File(path) if path.is_absolute() => keys.extend(self.ca_keys(host, path).await?),
                Pem::File(_) => {}
            }
        }
        Ok(keys)
    }

    /// The first of these files with CAs that no existing master has: neither as the cluster's CA, nor at the same path.
    async fn other_ca(&self, trusted: Vec<(BTreeSet<String>, PathBuf)>) -> Result<Option<PathBuf>, RemoteError> {
        for (keys, path) in trusted.into_iter().filter(|(keys, _)| !keys.is_empty()) {
            let mut ours = BTreeSet::new();
            for master in &self.existing {
                ours.extend(self.ca_keys(&master.name, &self.cluster.layout(master).kube.ca()).await?);
                if ours.is_disjoint(&keys) {
                    ours.extend(self.ca_keys(&master.name, &path).await?);
                }
            }
            if ours.is_disjoint(&keys) {
                return Ok(Some(path));
            }
        }
        Ok(None)
    }

    /// The first of the files that kubeadm would keep, if the existing masters have another one.
    async fn other_shared_file(&self, host: &HostName) -> Result<Option<PathBuf>, RemoteError> {
        let shared = |host: &HostName| shared_files(self.cluster.layout(host));
        let mine = self.checksums(host, shared(host)).await?;
        if mine.iter().all(Option::is_none) {
            return Ok(None);
        }
        let mut theirs = Vec::new();
        for master in &self.existing {
            theirs.push(self.checksums(&master.name, shared(&master.name)).await?);
        }
        let is_foreign = |file: &usize| {
            let sums: Vec<_> = theirs.iter().filter_map(|sums| sums.get(*file)?.as_ref()).collect();
            mine[*file].as_ref().is_some_and(|sum| !sums.is_empty() && !sums.contains(&sum))
        };
        Ok((0..mine.len()).find(is_foreign).map(|file| shared(host)[file].clone()))
    }

    /// sha256 of each of these files; `None` if it does not exist.
    async fn checksums(&self, host: &HostName, paths: Vec<PathBuf>) -> Result<Vec<Option<String>>, RemoteError> {
        Ok(self.remote.on(host).stat_any_mode(paths).await?.into_iter().map(|file| file.sha256).collect())
    }

    async fn kubeadm(&self, node: &Node, settings: &Settings) -> Result<Kubeadm, RemoteError> {
        let Self { cluster, remote, observed, .. } = *self;
        let source = self.existing[0];
        let names = ["kubeadm", "kubelet"];
        let setup = SetupReader { cluster, remote, observed, api: self.api, settings, source };
        let (programs, source_programs, missing_keys, setup) = tokio::try_join!(
            remote.on(&node.name).programs(&names),
            remote.on(&source.name).programs(&names),
            self.missing_keys(),
            setup.read(node)
        )?;
        let is_loose = |name: &&str| source_programs.get(name).is_some_and(|program| program.package.is_none());
        let copies_programs = names.iter().all(is_loose)
            && cluster.layout(source).kube.kubelet_unit_file.starts_with("/etc")
            && matches!(cluster.packages, PackageChoice::Auto | PackageChoice::Copy);
        let runs_on = if copies_programs { source } else { node };
        let kubeadm = remote.on(&runs_on.name).kubeadm().await?.unwrap_or_default();

        let lacks_admin_binding = match self.api {
            Some(api) if kubeadm.uses_admin_group => api.find(ADMIN_BINDING).await.is_ok_and(|found| found.is_none()),
            _ => false,
        };
        Ok(Kubeadm {
            copies_programs,
            programs,
            source: source.name.clone(),
            source_programs,
            missing_phases: JoinPhase::NEEDED.into_iter().filter(|phase| !kubeadm.phases.contains(phase)).collect(),
            lacks_admin_binding,
            missing_keys,
            etcd_error: self.etcd_error(node),
            setup,
        })
    }

    async fn missing_keys(&self) -> Result<Vec<&'static str>, RemoteError> {
        let mut best = shared_names(self.cluster.usual_layout());
        for master in &self.existing {
            let layout = self.cluster.layout(master);
            let sums = self.checksums(&master.name, shared_files(layout)).await?;
            let missing: Vec<_> = shared_names(layout)
                .into_iter()
                .zip(sums)
                .filter(|(_, sum)| sum.is_none())
                .map(|(name, _)| name)
                .collect();
            if missing.len() < best.len() {
                best = missing;
            }
            if best.is_empty() {
                break;
            }
        }
        Ok(best)
    }

    /// Tries the conversion that the step makes with the members of its time.
    fn etcd_error(&self, node: &Node) -> Option<String> {
        let source = self.existing[0];
        let etcd = self.observed.host(&source.name)?.etcd.as_ref().filter(|etcd| etcd.layout.is_pod())?;
        let (name, peer_url) = (node.name.to_string(), self.cluster.peer_url(node));
        let members = vec![(source.name.to_string(), self.cluster.peer_url(source)), (name.clone(), peer_url.clone())];
        let new =
            NewMember { name, address: node.address, peer_url, client_url: self.cluster.client_url(node), members };
        let error = etcd_pod::for_new_member(etcd.config.as_ref()?, source.address, &new).err()?;
        Some(format!("{}: {} {error}", source.name, etcd.layout.config.display()))
    }
}

fn keys_in(pem: &[u8]) -> BTreeSet<String> {
    let all = pem_to_der(pem).unwrap_or_default();
    all.iter().filter_map(|der| CertInfo::from_der(der).ok()).map(|cert| cert.key_fingerprint).collect()
}

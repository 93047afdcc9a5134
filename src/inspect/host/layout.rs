//! Computes the layout of a host. For each value, a key in the cluster file wins if its path exists there. Then comes what
//! the host's components tell, and last what is likely: the value of another master, or the default.

use std::path::{Path, PathBuf};

use super::{Component, Components, Runs, traces};
use crate::{
    cluster::{
        Cluster, EtcdFiles, EtcdLayout, EtcdRuns, HostName, Installed, KeyPair, Keys, KubeLayout, KubeUnits, Layout,
        is_shared_dir,
    },
    remote::{FileKind, FileState, Reader, RemoteError, script::processes::Program},
};

/// kubeconfig of a master without `admin.conf`.
const ROOT_KUBECONFIG: &str = "/root/.kube/config";

/// A host's components, and the paths that follow from them.
pub struct HostModel {
    pub components: Components,
    pub layout: Layout,
    /// The etcd of the control plane. A host can have a second one, for example for events.
    pub etcd: Option<Component>,
}

impl HostModel {
    /// The usual layout of `cluster` has the likely values.
    pub async fn read(cluster: &Cluster, remote: &Reader, host: &HostName) -> Result<Self, RemoteError> {
        let likely = cluster.usual_layout();
        let components = Components::read(remote, host, likely).await?;
        let etcd = main_etcd(cluster, &components).cloned();
        let apiserver = components.get(Program::Apiserver);
        let kubelet = components.get(Program::Kubelet);
        if etcd.is_none() && apiserver.is_none() && kubelet.is_none() {
            return Ok(Self { components, layout: likely.clone(), etcd });
        }
        let keys = cluster.layouts.keys();
        let is_unknown_master = apiserver.is_none()
            && likely.kube.installed != Installed::Kubeadm
            && cluster.masters.keep.iter().any(|master| master.name == *host);
        let mut paths = keys.paths();
        paths.extend(traces::paths(likely).into_iter().filter(|_| is_unknown_master));
        let given = Files::read(remote, host, paths).await?;
        let can_have_etcd_pod =
            !cluster.has_external_etcd() && !etcd.as_ref().is_some_and(|etcd| matches!(etcd.runs, Runs::Unit(_)));
        let traced = traces::of_kubeadm(likely, can_have_etcd_pod, |path| given.get(path).is_some());
        let likely = traced.as_ref().unwrap_or(likely);
        let keys = keys.existing(|path| given.get(path).is_some());
        let sources = Sources {
            keys: &keys,
            components: &components,
            etcd: etcd.as_ref(),
            apiserver,
            kubelet,
            likely,
            is_external: cluster.has_external_etcd(),
        };
        let files = Files::read(remote, host, sources.candidates()).await?;
        let layout = Layout { etcd: sources.etcd(&files), kube: sources.kube(&files) };
        Ok(Self { components, layout, etcd })
    }

    pub fn apiserver(&self) -> Option<&Component> {
        self.components.get(Program::Apiserver)
    }
}

fn main_etcd<'a>(cluster: &Cluster, components: &'a Components) -> Option<&'a Component> {
    let is_unit = |etcd: &Component, name: &String| etcd.runs == Runs::Unit(name.clone());
    components.of(Program::Etcd).rev().max_by_key(|etcd| {
        let is_given = cluster.layouts.keys().etcd.unit.as_ref().is_some_and(|name| is_unit(etcd, name));
        let is_pod = matches!(etcd.runs, Runs::StaticPod(_));
        let is_likely = is_unit(etcd, &cluster.usual_layout().etcd.unit);
        [is_given, etcd.listens_on(cluster.ports.etcd_client), is_pod, is_likely, etcd.is_running()]
    })
}

/// Files and directories that exist.
struct Files(Vec<FileState>);

impl Files {
    async fn read(remote: &Reader, host: &HostName, paths: Vec<PathBuf>) -> Result<Self, RemoteError> {
        if paths.is_empty() {
            return Ok(Self(Vec::new()));
        }
        let mut files = remote.on(host).stat_any_mode(paths).await?;
        files.retain(|file| matches!(file.kind, FileKind::File | FileKind::Dir));
        Ok(Self(files))
    }

    fn get(&self, path: &Path) -> Option<&FileState> {
        self.0.iter().find(|file| file.path == path)
    }

    fn first(&self, paths: impl IntoIterator<Item = PathBuf>) -> Option<PathBuf> {
        paths.into_iter().find(|path| self.get(path).is_some())
    }

    fn have_same_content(&self, one: &Path, other: &Path) -> bool {
        self.get(one).zip(self.get(other)).is_some_and(|(one, other)| one.sha256 == other.sha256)
    }
}

/// What tells the values of a layout.
struct Sources<'a> {
    /// Without the paths that do not exist on this host.
    keys: &'a Keys,
    components: &'a Components,
    etcd: Option<&'a Component>,
    apiserver: Option<&'a Component>,
    kubelet: Option<&'a Component>,
    likely: &'a Layout,
    /// Whether etcd and the apiserver are on different hosts.
    is_external: bool,
}

/// The order of the sources, for all values.
fn choose<T: Clone>(key: Option<&T>, on_host: Option<T>, likely: &T) -> T {
    key.cloned().or(on_host).unwrap_or_else(|| likely.clone())
}

/// `None` for a directory that the cluster file could not name either: steps move it, and change its owner.
fn own_dir(dir: &Path) -> Option<PathBuf> {
    let is_plain = dir.is_absolute() && dir.iter().all(|part| part != "..");
    (is_plain && !is_shared_dir(dir)).then(|| dir.components().collect())
}

/// Directory of the file that a flag names.
fn dir_of(component: Option<&Component>, flag: &str) -> Option<PathBuf> {
    own_dir(component?.file(flag)?.parent()?)
}

fn pair_of(component: Option<&Component>, cert: &str, key: &str) -> Option<KeyPair> {
    Some(KeyPair { cert: component?.file(cert)?, key: component?.file(key)? })
}

/// Where the key of a CA can be.
fn ca_keys(ca: &Path) -> [PathBuf; 4] {
    let own = ca.file_stem().unwrap_or_default().to_string_lossy();
    [&format!("{own}.key"), &format!("{own}-key.pem"), "ca.key", "ca-key.pem"].map(|name| ca.with_file_name(name))
}

impl Sources<'_> {
    /// Files whose existence or content decides a value.
    fn candidates(&self) -> Vec<PathBuf> {
        let pki = self.etcd_pki();
        let usual = EtcdFiles::usual(&pki);
        let mut paths = vec![pki, KubeLayout::usual_ca(&self.kube_pki())];
        for ca in self.named_ca().into_iter().chain([usual.ca.cert]) {
            paths.extend(ca_keys(&ca));
            paths.push(ca);
        }
        let named = [self.named_server(), self.named_peer()].into_iter().flatten();
        paths.extend(named.chain([usual.server, usual.peer, usual.client]).map(|pair| pair.cert));
        paths.extend(self.admin_confs());
        paths.sort_unstable();
        paths.dedup();
        paths
    }

    fn named_ca(&self) -> Option<PathBuf> {
        self.etcd.and_then(|etcd| etcd.file("trusted-ca-file")).or_else(|| self.apiserver?.file("etcd-cafile"))
    }

    fn named_server(&self) -> Option<KeyPair> {
        pair_of(self.etcd, "cert-file", "key-file")
    }

    fn named_peer(&self) -> Option<KeyPair> {
        pair_of(self.etcd, "peer-cert-file", "peer-key-file")
    }

    fn etcd_pki(&self) -> PathBuf {
        let of_client = if self.is_external { dir_of(self.apiserver, "etcd-cafile") } else { None };
        choose(self.keys.etcd.pki.as_ref(), dir_of(self.etcd, "cert-file").or(of_client), &self.likely.etcd.pki)
    }

    fn etcd_runs(&self) -> EtcdRuns {
        match self.etcd.map(|etcd| &etcd.runs) {
            Some(Runs::StaticPod(_)) => EtcdRuns::StaticPod,
            Some(Runs::Unit(_)) => EtcdRuns::Unit,
            _ => self.likely.etcd.runs,
        }
    }

    fn etcd(&self, files: &Files) -> EtcdLayout {
        let keys = &self.keys.etcd;
        let likely = &self.likely.etcd;
        let pki = self.etcd_pki();
        let source = self.etcd.and_then(|etcd| etcd.source.as_ref()).map(|source| source.path().to_owned());
        let mut layout = match self.etcd_runs() {
            // The keys about a unit and its programs say nothing about a container.
            EtcdRuns::StaticPod => EtcdLayout {
                runs: EtcdRuns::StaticPod,
                config: choose(None, source, &likely.config),
                ..EtcdLayout::default()
            },
            EtcdRuns::Unit => self.etcd_unit(source, files.get(&pki)),
        };
        let data = self.etcd.and_then(|etcd| own_dir(&etcd.file("data-dir")?));
        layout.data = choose(keys.data.as_ref(), data, &likely.data);
        let wal = self.etcd.map_or_else(|| likely.wal.clone(), |etcd| own_dir(&etcd.file("wal-dir")?));
        layout.wal = wal.filter(|wal| *wal != layout.data.join("member/wal"));
        layout.config_file = self.etcd.map_or_else(|| likely.config_file.clone(), Component::config_file);
        layout.dir = keys.dir.clone().unwrap_or_else(|| self.etcd_dir(layout.flags_file(), &pki));
        layout.files = self.etcd_files(&pki, files);
        layout.pki = pki;
        layout
    }

    /// The values that only a unit has.
    fn etcd_unit(&self, source: Option<PathBuf>, pki: Option<&FileState>) -> EtcdLayout {
        let keys = &self.keys.etcd;
        let likely = &self.likely.etcd;
        let name = match self.etcd.map(|etcd| &etcd.runs) {
            Some(Runs::Unit(name)) => Some(name.clone()),
            _ => None,
        };
        let given_name = if keys.unit_file.is_some() { keys.unit.as_ref() } else { None };
        let unit = self.etcd.and_then(|etcd| etcd.unit.as_ref());
        // A unit can start a script, and its program can be a link to that of one version.
        let running = self.etcd.and_then(Component::origin).map(|origin| origin.executable.as_path());
        let mut programs = unit.and_then(|unit| unit.executable.as_deref()).into_iter().chain(running);
        let program = programs.find(|path| path.is_absolute() && path.ends_with("etcd"));
        // An etcd that runs as root can have files of another user.
        let user = unit.and_then(|unit| unit.user.clone().or_else(|| Some(pki?.user.clone())));
        EtcdLayout {
            runs: EtcdRuns::Unit,
            unit: choose(given_name, name, &likely.unit),
            unit_file: choose(keys.unit_file.as_ref(), unit.map(|unit| unit.file.clone()), &likely.unit_file),
            config: choose(keys.config.as_ref(), source, &likely.config),
            bin: choose(keys.bin.as_ref(), program.and_then(Path::parent).map(Path::to_owned), &likely.bin),
            user: choose(keys.user.as_ref(), user, &likely.user),
            ..likely.clone()
        }
    }

    /// The directory of the configuration file, if it is etcd's own. Otherwise, one with the certificates.
    fn etcd_dir(&self, config: &Path, pki: &Path) -> PathBuf {
        let has_its_name = |dir: &Path| dir.file_name().is_some_and(|name| name.to_string_lossy().contains("etcd"));
        let of_config = config.parent().and_then(own_dir).filter(|dir| has_its_name(dir) || pki.starts_with(dir));
        let likely = &self.likely.etcd.dir;
        of_config.unwrap_or_else(|| if pki.starts_with(likely) { likely.clone() } else { pki.to_owned() })
    }

    fn etcd_files(&self, pki: &Path, files: &Files) -> EtcdFiles {
        let usual = EtcdFiles::usual(pki);
        let likely = if pki == self.likely.etcd.pki { &self.likely.etcd.files } else { &usual };
        let is_given = self.keys.etcd.pki.is_some();
        // A file with the usual name can be a link to the one that a flag names.
        let counts = |usual: &Path, named: &Path| {
            (is_given && files.get(usual).is_some()) || files.have_same_content(usual, named)
        };
        let pair = |named: Option<KeyPair>, usual: &KeyPair, likely: &KeyPair| match named {
            Some(named) if named.cert != usual.cert && counts(&usual.cert, &named.cert) => usual.clone(),
            Some(named) => named,
            None => likely.clone(),
        };
        let named_ca = self.named_ca().map(|cert| KeyPair { key: cert.with_file_name("ca.key"), cert });
        let mut ca = pair(named_ca, &usual.ca, &likely.ca);
        // Most masters do not have this key.
        let missing = if ca.cert == likely.ca.cert { likely.ca.key.clone() } else { ca.key };
        ca.key = files.first(ca_keys(&ca.cert)).unwrap_or(missing);
        // An installer with its own names has no client.crt, and no apiserver is left to name its client certificate.
        let lacks_client = self.apiserver.is_none()
            && likely.client == usual.client
            && self.named_peer().is_some_and(|peer| peer != usual.peer);
        // No flag names the certificate of etcdctl. Without one, that of the apiserver serves.
        let client = match pair_of(self.apiserver, "etcd-certfile", "etcd-keyfile") {
            _ if self.etcd_runs() == EtcdRuns::Unit && files.get(&usual.client.cert).is_some() => usual.client.clone(),
            // A member is a client of the others.
            None if self.is_external || lacks_client => self.named_peer().unwrap_or_else(|| likely.client.clone()),
            named => named.unwrap_or_else(|| likely.client.clone()),
        };
        EtcdFiles {
            ca,
            server: pair(self.named_server(), &usual.server, &likely.server),
            peer: pair(self.named_peer(), &usual.peer, &likely.peer),
            client,
        }
    }

    fn kube_pki(&self) -> PathBuf {
        choose(self.keys.kube.pki.as_ref(), dir_of(self.apiserver, "client-ca-file"), &self.likely.kube.pki)
    }

    /// That of kubelet's kubeconfig, unless the likely one has files of Kubernetes.
    fn kube_dir(&self) -> PathBuf {
        let likely = &self.likely.kube.dir;
        let of_kubelet = dir_of(self.kubelet, "kubeconfig");
        let used = [dir_of(self.apiserver, "client-ca-file"), self.components.static_pods.clone(), of_kubelet.clone()];
        let is_used = used.iter().flatten().any(|dir| dir.starts_with(likely));
        choose(self.keys.kube.dir.as_ref(), if is_used { None } else { of_kubelet }, likely)
    }

    fn admin_confs(&self) -> [PathBuf; 2] {
        [self.kube_dir().join("admin.conf"), ROOT_KUBECONFIG.into()]
    }

    /// The static pod of etcd, or the names of two files that only kubeadm uses together.
    fn installed(&self) -> Installed {
        if self.etcd_runs() == EtcdRuns::StaticPod {
            return Installed::Kubeadm;
        }
        let client = self.apiserver.and_then(|apiserver| apiserver.file("kubelet-client-certificate"));
        let kubeconfig = self.kubelet.and_then(|kubelet| kubelet.file("kubeconfig"));
        match client.zip(kubeconfig) {
            Some((client, kubeconfig))
                if client.ends_with("apiserver-kubelet-client.crt") && kubeconfig.ends_with("kubelet.conf") =>
            {
                Installed::Kubeadm
            }
            None if self.apiserver.is_none() => self.likely.kube.installed,
            _ => Installed::Copies,
        }
    }

    fn units(&self) -> KubeUnits {
        let likely = &self.likely.kube.units;
        let unit = |program, likely: &Option<String>| match self.components.get(program).map(|found| &found.runs) {
            Some(Runs::Unit(name)) => Some(name.clone()),
            Some(_) => None,
            None => likely.clone(),
        };
        KubeUnits {
            apiserver: unit(Program::Apiserver, &likely.apiserver),
            manager: unit(Program::ControllerManager, &likely.manager),
            scheduler: unit(Program::Scheduler, &likely.scheduler),
            proxy: unit(Program::Proxy, &likely.proxy),
        }
    }

    fn kube(&self, files: &Files) -> KubeLayout {
        let keys = &self.keys.kube;
        let likely = &self.likely.kube;
        let dir = self.kube_dir();
        let pki = self.kube_pki();
        let given_ca = keys.pki.as_ref().and_then(|pki| files.first([KubeLayout::usual_ca(pki)]));
        let named_ca = self.apiserver.and_then(|apiserver| apiserver.file("client-ca-file"));
        let static_pods = self.components.static_pods.as_deref().and_then(own_dir);
        let kubelet_unit = self.kubelet.and_then(|kubelet| Some(kubelet.unit.as_ref()?.file.clone()));
        let units = self.units();
        let mut layout = KubeLayout {
            has_kubelet: self.kubelet.is_some() || units.apiserver.is_none(),
            units,
            installed: self.installed(),
            manifests: choose(keys.manifests.as_ref(), static_pods, &likely.manifests),
            ca_file: choose(given_ca.as_ref(), named_ca, &likely.ca_file),
            admin_conf: choose(keys.admin_conf.as_ref(), files.first(self.admin_confs()), &likely.admin_conf),
            kubelet_unit_file: choose(keys.kubelet_unit_file.as_ref(), kubelet_unit, &likely.kubelet_unit_file),
            pki,
            dir,
            ..likely.clone()
        };
        if keys.calico_manifest.is_none() {
            layout.calico.manifest = layout.dir.join("addon/calico.yaml");
        }
        layout
    }
}

//! Paths and ports of etcd and Kubernetes, from the flags of their components and from their units.

use std::path::{Path, PathBuf};

use super::{parts::Parts, warning};
use crate::{
    cluster::{EtcdLayout, HostName, KubeLayout},
    formats::etcd_conf,
    inspect::{Finding, Runs, kubelet},
    remote::{FileKind, Look, Reader, RemoteError, script::stat},
};

/// Directories of unit files. If several contain a unit, systemd uses the first one.
const UNIT_DIRS: [&str; 5] = [
    "/etc/systemd/system",
    "/run/systemd/system",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
];

/// Reads the layout of one host.
pub(super) struct LayoutReader<'a> {
    pub remote: &'a Reader,
    pub host: &'a HostName,
    pub parts: &'a Parts,
    /// Parts that the layout types cannot express.
    pub findings: Vec<Finding>,
}

/// Layouts of a host, from how its components run. `None` if neither etcd nor an apiserver is there.
pub(in crate::inspect) async fn read_layout(
    remote: &Reader,
    host: &HostName,
) -> Result<Option<(EtcdLayout, KubeLayout)>, RemoteError> {
    let parts = Parts::read(remote, host).await?;
    if parts.etcd.is_none() && parts.apiserver.is_none() {
        return Ok(None);
    }
    let mut reader = LayoutReader { remote, host, parts: &parts, findings: Vec::new() };
    Ok(Some((reader.etcd().await?, reader.kubernetes().await?)))
}

impl LayoutReader<'_> {
    pub async fn etcd(&mut self) -> Result<EtcdLayout, RemoteError> {
        let mut etcd = EtcdLayout::default();
        let Some(part) = &self.parts.etcd else {
            // On other hosts. What is here belongs to its clients.
            let apiserver = self.parts.apiserver.iter();
            set(
                &mut etcd.client_port,
                apiserver.clone().flat_map(|p| p.urls("etcd-servers")).map(|url| url.port).next(),
            );
            for (name, flag) in
                [("ca.crt", "etcd-cafile"), ("client.crt", "etcd-certfile"), ("client.key", "etcd-keyfile")]
            {
                let file = apiserver.clone().find_map(|p| p.file(flag));
                etcd.renamed.extend(file.map(|file| (name.to_owned(), file.to_owned())));
            }
            return Ok(etcd);
        };
        let port = |flags: [&str; 2]| flags.iter().find_map(|flag| part.urls(flag).first().map(|url| url.port));
        set(&mut etcd.client_port, port(["advertise-client-urls", "listen-client-urls"]));
        set(&mut etcd.peer_port, port(["initial-advertise-peer-urls", "listen-peer-urls"]));
        set(&mut etcd.data, part.file("data-dir").map(Path::to_owned));
        set(&mut etcd.pki, part.dir("cert-file"));
        match &part.runs {
            Runs::Unit(unit) => self.etcd_unit(&mut etcd, unit).await?,
            Runs::StaticPod(manifest) => {
                etcd.config.clone_from(manifest);
                etcd.manifest = Some(manifest.clone());
            }
            other => self.undescribed("etcd", other),
        }
        let holder = etcd.config.parent().filter(|dir| etcd.pki.starts_with(dir) && *dir != Path::new("/etc"));
        etcd.dir = holder.unwrap_or(&etcd.pki).to_owned();
        for (name, part, flag) in [
            ("ca.crt", Some(part), "trusted-ca-file"),
            ("server.crt", Some(part), "cert-file"),
            ("server.key", Some(part), "key-file"),
            ("peer.crt", Some(part), "peer-cert-file"),
            ("peer.key", Some(part), "peer-key-file"),
            ("client.crt", self.parts.apiserver.as_ref(), "etcd-certfile"),
            ("client.key", self.parts.apiserver.as_ref(), "etcd-keyfile"),
        ] {
            if let Some(file) = part.and_then(|p| p.file(flag)).filter(|file| **file != *etcd.pki.join(name)) {
                etcd.renamed.insert(name.to_owned(), file.to_owned());
            }
        }
        let ca = etcd.ca();
        let keys = ["ca.key", "ca-key.pem"].map(|name| ca.with_file_name(name));
        if let Some(key) = self.first_file(keys.into()).await?.filter(|key| *key != etcd.ca_key()) {
            etcd.renamed.insert("ca.key".into(), key);
        }
        Ok(etcd)
    }

    /// Reads the unit with its drop-ins and environment files.
    async fn etcd_unit(&mut self, etcd: &mut EtcdLayout, unit: &str) -> Result<(), RemoteError> {
        unit.clone_into(&mut etcd.unit);
        let Some(file) = self.unit_file(unit).await? else { return Ok(()) };
        let mut texts = vec![self.text(&file).await?];
        for path in kubelet::drop_ins(self.remote, self.host, &file).await? {
            texts.push(self.text(&path).await?);
        }
        etcd.unit_file = file;
        setting(&texts, "User").unwrap_or("root").clone_into(&mut etcd.user);
        // `-`, `@`, `:`, `+` and `!` before the path have a meaning for systemd.
        let command = setting(&texts, "ExecStart").unwrap_or_default().trim_start_matches(['-', '@', ':', '+', '!']);
        let program = Path::new(command.split_whitespace().next().unwrap_or_default());
        if program.file_name().is_some_and(|name| name == "etcd") {
            set(&mut etcd.bin, program.parent().map(Path::to_owned));
        }
        for path in texts.iter().flat_map(|text| kubelet::environment_files(text)) {
            if !etcd_conf::flags(&self.text(&path).await?).is_empty() {
                etcd.config = path;
                return Ok(());
            }
        }
        // Then the flags are in the unit itself.
        etcd.config.clone_from(&etcd.unit_file);
        Ok(())
    }

    pub async fn kubernetes(&mut self) -> Result<KubeLayout, RemoteError> {
        let mut kube = KubeLayout::default();
        if let Some(part) = &self.parts.kubelet {
            if let Some(dir) = part.dir("kubeconfig") {
                kube.calico.manifest = dir.join("addon/calico.yaml");
                kube.dir = dir;
            }
            if let Runs::Unit(unit) = &part.runs {
                set(&mut kube.kubelet_unit_file, self.unit_file(unit).await?);
            }
        }
        if let Some(part) = &self.parts.apiserver {
            set(&mut kube.api_port, part.flag("secure-port").and_then(|port| port.parse().ok()));
            set(&mut kube.pki, part.dir("client-ca-file"));
            match &part.runs {
                Runs::StaticPod(manifest) => set(&mut kube.manifests, manifest.parent().map(Path::to_owned)),
                Runs::Unit(_) => {}
                other => self.undescribed("kube-apiserver", other),
            }
            kube.ca_file = part.file("client-ca-file").filter(|file| **file != *kube.ca()).map(Path::to_owned);
        }
        let candidates = vec![kube.dir.join("admin.conf"), "/root/.kube/config".into()];
        set(&mut kube.admin_conf, self.first_file(candidates).await?);
        Ok(kube)
    }

    async fn unit_file(&self, unit: &str) -> Result<Option<PathBuf>, RemoteError> {
        self.first_file(UNIT_DIRS.map(|dir| Path::new(dir).join(format!("{unit}.service"))).into()).await
    }

    /// The first of these files that exists.
    async fn first_file(&self, paths: Vec<PathBuf>) -> Result<Option<PathBuf>, RemoteError> {
        let look = Look::Stat { paths };
        let out = self.remote.ok(self.host, &look).await?;
        let files = stat::parse(&out.text()).map_err(|why| {
            let host = self.host.clone();
            let what = look.summary();
            RemoteError::Unexpected { host, what, why }
        })?;
        Ok(files.into_iter().find(|file| file.kind == FileKind::File).map(|file| file.path))
    }

    /// Text of a file; empty if it does not exist.
    async fn text(&self, path: &Path) -> Result<String, RemoteError> {
        let found = self.remote.find(self.host, &Look::ReadFile { path: path.to_owned() }).await?;
        Ok(found.map(|out| out.text().into_owned()).unwrap_or_default())
    }

    fn undescribed(&mut self, component: &str, runs: &Runs) {
        let what = tr!("banister does not support yet how {component} is started: {how}", component, how = runs);
        self.findings.push(warning(Some(self.host), &what));
    }
}

fn set<T>(value: &mut T, found: Option<T>) {
    if let Some(found) = found {
        *value = found;
    }
}

/// Value of a setting in a unit and its drop-ins. The last one counts.
fn setting<'a>(texts: &'a [String], key: &str) -> Option<&'a str> {
    let values = texts.iter().flat_map(|text| text.lines()).filter_map(|line| line.trim().strip_prefix(key));
    values.filter_map(|rest| rest.trim_start().strip_prefix('=')).map(str::trim).rfind(|v| !v.is_empty())
}

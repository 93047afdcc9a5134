//! What `kubeadm join` needs and creates in a cluster whose etcd it does not manage.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::{
    practice::{etcd::links::wrong_name, files::Entry, host::Host},
    remote::op::JoinPhase,
};

/// Files that all masters share. The real kubeadm makes new ones if they are missing; no step may rely on that.
const SHARED: [&str; 6] = ["ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.key", "sa.pub"];

const LEAVES: [&str; 3] = ["apiserver", "apiserver-kubelet-client", "front-proxy-client"];

/// Keys of `etcd.external`, and the apiserver's flags for them.
const CLIENT_FILES: [(&str, &str); 3] =
    [("caFile", "etcd-cafile"), ("certFile", "etcd-certfile"), ("keyFile", "etcd-keyfile")];

pub(super) struct External<'a> {
    /// `certificatesDir`.
    dir: &'a Path,
    etcd: &'a Value,
}

impl<'a> External<'a> {
    /// `None` if a `ClusterConfiguration` has a local etcd.
    pub fn of(settings: &'a Value) -> Option<Self> {
        let dir = Path::new(settings["certificatesDir"].as_str().unwrap_or("/etc/kubernetes/pki"));
        Some(Self { dir, etcd: settings["etcd"].get("external")? })
    }

    pub fn check_files(&self, host: &Host) -> Result<(), String> {
        let client = CLIENT_FILES.iter().filter_map(|(key, _)| self.etcd[key].as_str()).map(PathBuf::from);
        for path in SHARED.iter().map(|name| self.dir.join(name)).chain(client) {
            host.files.open(&path)?;
        }
        let own = host.files.read(&self.dir.join("apiserver.crt"));
        if own.is_ok_and(|cert| wrong_name(&cert, host.address, false).is_some()) {
            return Err(format!(
                "certificate apiserver is invalid: x509: certificate is not valid for {}",
                host.address
            ));
        }
        Ok(())
    }

    /// Where a phase puts a file that masters have; `None` if it does not create it.
    pub fn place(&self, phase: JoinPhase, path: &Path) -> Option<PathBuf> {
        let name = path.file_name()?.to_str()?;
        let creates = match phase {
            JoinPhase::Certificates => {
                return LEAVES.contains(&path.file_stem()?.to_str()?).then(|| self.dir.join(name));
            }
            JoinPhase::Kubeconfigs => ["admin.conf", "controller-manager.conf", "scheduler.conf"].contains(&name),
            JoinPhase::Manifests => super::process::CONTROL_PLANE.contains(&name.strip_suffix(".yaml")?),
            // The pod of the network plugin writes its settings.
            JoinPhase::StartKubelet => {
                name == "kubelet.conf" || path.starts_with("/var/lib/kubelet") || path.starts_with("/etc/cni")
            }
            _ => false,
        };
        creates.then(|| path.to_owned())
    }

    /// The apiserver's flags for etcd, in the form of `extraArgs`.
    pub fn flags(&self) -> Vec<Value> {
        let endpoints: Vec<_> =
            self.etcd["endpoints"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        let files = CLIENT_FILES.iter().map(|(key, flag)| json!({ "name": flag, "value": self.etcd[key] }));
        files.chain([json!({ "name": "etcd-servers", "value": endpoints.join(",") })]).collect()
    }

    /// Writes the CA certificate to the `caCertPath` of a `JoinConfiguration`, unless it is there.
    pub fn write_ca(&self, host: &mut Host, config: &[u8]) {
        let config: Value = serde_yaml::from_slice(config).unwrap_or_default();
        let path = host.files.real(config["caCertPath"].as_str().unwrap_or("/etc/kubernetes/pki/ca.crt").as_ref());
        let ca = host.files.followed(&self.dir.join("ca.crt")).cloned();
        if let Some((path, ca)) = path.filter(|path| host.files.entry(path).is_none()).zip(ca) {
            host.files.lay(&path, Entry { mtime: host.files.now, ..ca });
        }
    }
}

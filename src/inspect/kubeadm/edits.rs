//! A setting on a host that kubeadm would not write again, with what would make kubeadm keep it.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::{
    cluster::HostName,
    formats::{yaml, yaml_edit::field},
    inspect::{parity::changed_settings, settings::Key},
    remote::{Program, Reader, RemoteError, clean},
};

/// The directory for `kubeadm upgrade --patches`.
pub const PATCHES: &str = "/etc/kubernetes/patches";

/// It has no `Debug`, because a value can be a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct ManualEdit {
    /// For the operator. It has no value in it.
    pub name: String,
    pub kind: EditKind,
    /// The operations of a JSON patch that repeat it. There are none if no patch can.
    pub patch: Vec<Value>,
}

#[derive(Clone, PartialEq, Eq)]
pub enum EditKind {
    /// A flag with all of its values. There are none if it was removed.
    Flag { name: String, values: Vec<String> },
    /// A mount, with its entry for `extraVolumes` unless it was removed.
    Mount { inside: String, volume: Option<Value> },
    /// A field of kubelet's configuration. It is null if it was removed.
    Field { path: Vec<String>, value: Value },
    /// kubeadm's ConfigMaps have no place for it.
    Other,
}

pub(super) fn add(path: &str, value: &Value) -> Value {
    json!({ "op": "add", "path": path, "value": value })
}

impl ManualEdit {
    pub(super) fn new(name: &str, kind: EditKind, patch: Vec<Value>) -> Self {
        Self { name: clean::line(name), kind, patch }
    }

    /// How the configuration file of a kubelet differs from the `plain` one in kubeadm's ConfigMap.
    pub fn of_kubelet(plain: &str, own: &str) -> Vec<Self> {
        let all: Value = yaml::parse(own).unwrap_or_default();
        let edit = |name: String| {
            let path = Key::new(Program::Kubelet, &name).path();
            let pointer = format!("/{}", path[0]);
            let whole =
                all.get(&path[0]).map_or(json!({ "op": "remove", "path": pointer }), |value| add(&pointer, value));
            Self::new(&name, EditKind::Field { value: field(&all, &path).clone(), path }, vec![whole])
        };
        changed_settings(plain, own).into_iter().map(edit).collect()
    }

    /// The patch file in which `config adopt` keeps the edits of a program.
    pub fn patch_file(program: Program) -> PathBuf {
        let target = if program == Program::Kubelet { "kubeletconfiguration" } else { program.name() };
        Path::new(PATCHES).join(format!("{target}-banister+json.json"))
    }

    /// The operations in that file on a host.
    pub async fn read_patch(remote: &Reader, host: &HostName, program: Program) -> Result<Vec<Value>, RemoteError> {
        let file = remote.on(host).secret(&Self::patch_file(program)).await?;
        Ok(file.and_then(|file| serde_json::from_slice(file.expose()).ok()).unwrap_or_default())
    }

    pub fn is_in(&self, patch: &[Value]) -> bool {
        !self.patch.is_empty() && self.patch.iter().all(|operation| patch.contains(operation))
    }
}

//! Compares the masters with each other. The result has only names: a value can be a secret.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use serde_json::Value;

use super::{
    Setup,
    inputs::{Input, Use},
    kubelet::settings,
    pod::{PodFile, is_interface},
};
use crate::{
    cluster::HostName,
    formats::{flags::Flags, renaming::Words, yaml},
    inspect::kubeadm::{TRUST_STORES, is_compared_flag, is_system_mount},
    pki::CertInfo,
    remote::{FileKind, clean, op::sha256_hex, script::processes::Program},
};

/// Flags that depend on the host or on the time of its join, or that have a finding of their own.
const OWN_FLAGS: [&str; 15] = [
    "apiserver-count",
    "initial-cluster-token",
    "force-new-cluster",
    "strict-reconfig-check",
    "hostname-override",
    "node-ip",
    "node-labels",
    "register-with-taints",
    "provider-id",
    "resolv-conf",
    "container-runtime",
    "container-runtime-endpoint",
    "pod-infra-container-image",
    "network-plugin",
    "bootstrap-kubeconfig",
];

/// Parts of the flags with which two apiservers or controller-managers store other data, or give other rights.
const VITAL: [&str; 13] = [
    "encryption-provider-config",
    "etcd-prefix",
    "authorization-mode",
    "authorization-config",
    "authorization-webhook-config-file",
    "authentication-config",
    "authentication-token-webhook-config-file",
    "oidc-issuer-url",
    "token-auth-file",
    "service-account-issuer",
    "api-audiences",
    "service-cluster-ip-range",
    "cluster-cidr",
];

/// Something in which masters can differ.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Aspect {
    /// Whether the master has this pod.
    Pod,
    Flag(String),
    /// A variable, or a key in a configuration file.
    Setting(String),
    Mount(PathBuf),
    Image,
    Container(String),
    /// By the flag that names it, or else by its path.
    File {
        name: String,
        is_vital: bool,
    },
}

impl Aspect {
    fn words(&self) -> String {
        match self {
            Self::Pod => trs!("static pod").into(),
            Self::Flag(name) => format!("--{name}"),
            Self::Setting(name) => name.clone(),
            Self::Mount(path) => tr!("mount {path}", path = path.display()),
            Self::Image => trs!("image").into(),
            Self::Container(name) => tr!("container {name}", name),
            Self::File { name, .. } => tr!("content of {name}", name),
        }
    }

    fn is_vital(&self) -> bool {
        match self {
            Self::Flag(name) => is_vital_flag(name),
            Self::File { is_vital, .. } => *is_vital,
            _ => false,
        }
    }
}

fn is_vital_flag(name: &str) -> bool {
    VITAL.iter().any(|vital| name.ends_with(vital))
}

/// The values of one master, by component.
type Values = BTreeMap<String, BTreeMap<Aspect, String>>;

/// Masters that differ from the others in the same things.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Difference {
    pub odd: Vec<HostName>,
    /// Most masters are like these.
    pub usual: Vec<HostName>,
    /// Names of flags, files and so on, by component.
    pub names: BTreeMap<String, Vec<String>>,
    /// Whether the masters store other data, or give other rights.
    pub is_vital: bool,
}

impl Difference {
    pub fn words(&self) -> String {
        let of_component = |(component, names): (&String, &Vec<String>)| format!("{component} ({})", names.join(", "));
        clean::line(&self.names.iter().map(of_component).collect::<Vec<_>>().join(", "))
    }
}

/// `blank` hides the names and addresses of the masters. If there is no majority, the first master counts as usual.
pub fn differences(setups: &[Setup], blank: &Words) -> Vec<Difference> {
    let all: Vec<_> = setups.iter().map(|setup| (&setup.host, values(setup, blank))).collect();
    let aspects = all.iter().flat_map(|(_, values)| values).flat_map(|(name, of)| of.keys().map(move |a| (name, a)));
    let mut found: Vec<Difference> = Vec::new();
    for (component, aspect) in aspects.collect::<BTreeSet<_>>() {
        let mut groups: Vec<(Option<&String>, Vec<HostName>)> = Vec::new();
        for (host, values) in &all {
            let value = values.get(component).map(|of| of.get(aspect));
            // What causes a missing component or file is reported instead.
            let value = match (aspect, value) {
                (Aspect::Pod, value) => value.flatten(),
                (Aspect::File { .. }, Some(None)) | (_, None) => continue,
                (_, Some(value)) => value,
            };
            match groups.iter_mut().find(|(other, _)| *other == value) {
                Some((_, hosts)) => hosts.push((*host).clone()),
                None => groups.push((value, vec![(*host).clone()])),
            }
        }
        groups.sort_by_key(|(_, hosts)| Reverse(hosts.len()));
        let Some(((_, usual), others)) = groups.split_first().filter(|(_, others)| !others.is_empty()) else {
            continue;
        };
        let odd: Vec<_> = others.iter().flat_map(|(_, hosts)| hosts.clone()).collect();
        let at = found.iter().position(|known| known.odd == odd).unwrap_or_else(|| {
            found.push(Difference { odd, usual: usual.clone(), names: BTreeMap::new(), is_vital: false });
            found.len() - 1
        });
        found[at].names.entry(component.clone()).or_default().push(aspect.words());
        found[at].is_vital |= aspect.is_vital();
    }
    found
}

fn values(setup: &Setup, blank: &Words) -> Values {
    let mut values = Values::new();
    for (name, flags) in &setup.units {
        values.insert((*name).to_owned(), flag_values(flags).collect());
    }
    for (name, pod) in &setup.pods {
        values.insert(name.clone(), pod_values(pod));
    }
    if let Some((kubelet, (_, config))) = values.get_mut(Program::Kubelet.name()).zip(setup.kubelet_config.as_ref()) {
        kubelet.extend(settings(config).into_iter().map(|(name, value)| (Aspect::Setting(name), value)));
    }
    values.values_mut().flat_map(BTreeMap::values_mut).for_each(|value| *value = blank.replace(value));
    for (path, input) in &setup.inputs {
        let is_shared = matches!(input.usage, Use::Named | Use::Mounted)
            && matches!(input.state.kind, FileKind::File | FileKind::Absent)
            && !TRUST_STORES.iter().any(|dir| path.starts_with(dir))
            && !has_credentials(input);
        let Some(of_reader) = input.readers.first().filter(|_| is_shared).and_then(|name| values.get_mut(name)) else {
            continue;
        };
        // The file of a flag can have another path on each master.
        let is_alone =
            |flag: &&String| setup.inputs.values().filter(|other| other.flag.as_ref() == Some(*flag)).count() == 1;
        let name =
            input.flag.as_ref().filter(is_alone).map_or_else(|| path.display().to_string(), |f| format!("--{f}"));
        let is_vital = input.origin.as_deref().is_some_and(is_vital_flag);
        of_reader.insert(Aspect::File { name, is_vital }, fingerprint(input, blank).unwrap_or_default());
    }
    values
}

/// The place of a file changes nothing, so all paths count as the same.
fn flag_values(flags: &Flags) -> impl Iterator<Item = (Aspect, String)> {
    let compared = flags.iter().filter(|(name, value)| {
        is_compared_flag(name, value) && !OWN_FLAGS.contains(&name.as_str()) && !is_interface(name)
    });
    compared.map(|(name, value)| {
        (Aspect::Flag(name.clone()), if value.starts_with('/') { "/".into() } else { value.clone() })
    })
}

fn pod_values(file: &PodFile) -> BTreeMap<Aspect, String> {
    let mut values: BTreeMap<_, _> = flag_values(&file.pod.flags).collect();
    // Its version has a finding of its own, and its data can be anywhere.
    if file.program() == Some(Program::Etcd) {
        return values;
    }
    values.insert(Aspect::Image, file.pod.image.clone());
    for mount in file.mounts().filter(|mount| !is_system_mount(&file.pod, &mount.inside)) {
        values.insert(Aspect::Mount(mount.inside.clone()), mount.on_host.display().to_string());
    }
    if file.containers.len() > 1 {
        values.extend(file.containers.iter().map(|c| (Aspect::Container(c.name.clone()), c.image.clone())));
    }
    if file.program().is_none() {
        values.insert(Aspect::Pod, String::new());
        let variables = file.containers.iter().flat_map(|container| &container.env);
        let shared = variables.filter(|(name, _)| !is_interface(name));
        values.extend(shared.map(|(name, value)| (Aspect::Setting(name.clone()), value.clone())));
    }
    values
}

/// Checksum of a file without names of masters, comments and layout. `None` if it is missing or very large.
pub(super) fn fingerprint(input: &Input, blank: &Words) -> Option<String> {
    let Some(text) = input.text() else { return input.state.sha256.clone() };
    let documents = yaml::documents::<Value>(text).ok().filter(|all| all.iter().any(Value::is_object));
    let plain = documents.map_or_else(|| text.to_owned(), |all| Value::Array(all).to_string());
    Some(sha256_hex(blank.replace(&plain).as_bytes()))
}

/// Whether a file has a private key, or the certificate of one. Each master can have its own.
pub(super) fn has_credentials(input: &Input) -> bool {
    let Some(text) = input.text() else { return false };
    text.contains("PRIVATE KEY-----")
        || text.contains("client-key-data")
        || CertInfo::from_pem(text.as_bytes()).is_ok_and(|cert| !cert.is_ca)
}

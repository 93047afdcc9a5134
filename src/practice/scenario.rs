//! Scenario files (YAML), which describe a simulated cluster.

use std::{collections::BTreeMap, net::IpAddr, path::PathBuf};

use serde::{Deserialize, de::DeserializeOwned};

use super::{balancers::VirtualIp, faults::Fault, roster::Group};
use crate::{cluster::file::FileErrors, lang::Words, remote::op::Owner};

/// Built-in scenarios by name. The first one is the default.
const BUILT_IN: [(&str, &str); 25] = [
    ("etcd-3.4", include_str!("../../assets/practice/etcd-3.4.yaml")),
    ("etcd-3.3", include_str!("../../assets/practice/etcd-3.3.yaml")),
    ("etcd-3.5", include_str!("../../assets/practice/etcd-3.5.yaml")),
    ("kubeadm", include_str!("../../assets/practice/kubeadm.yaml")),
    ("kubespray", include_str!("../../assets/practice/kubespray.yaml")),
    ("kubekey", include_str!("../../assets/practice/kubekey.yaml")),
    ("kubeasz", include_str!("../../assets/practice/kubeasz.yaml")),
    ("external-etcd", include_str!("../../assets/practice/external-etcd.yaml")),
    ("dead-master", include_str!("../../assets/practice/dead-master.yaml")),
    ("dead-endpoint", include_str!("../../assets/practice/dead-endpoint.yaml")),
    ("no-backup", include_str!("../../assets/practice/no-backup.yaml")),
    ("lost-quorum", include_str!("../../assets/practice/lost-quorum.yaml")),
    ("production", include_str!("../../assets/practice/production.yaml")),
    ("all-expired", include_str!("../../assets/practice/all-expired.yaml")),
    ("full-etcd", include_str!("../../assets/practice/full-etcd.yaml")),
    ("new-name", include_str!("../../assets/practice/new-name.yaml")),
    ("new-addresses", include_str!("../../assets/practice/new-addresses.yaml")),
    ("ca-expiring", include_str!("../../assets/practice/ca-expiring.yaml")),
    ("leaked-key", include_str!("../../assets/practice/leaked-key.yaml")),
    ("manual-edits", include_str!("../../assets/practice/manual-edits.yaml")),
    ("plain-secrets", include_str!("../../assets/practice/plain-secrets.yaml")),
    ("old-key", include_str!("../../assets/practice/old-key.yaml")),
    ("reboot", include_str!("../../assets/practice/reboot.yaml")),
    ("upgrade", include_str!("../../assets/practice/upgrade.yaml")),
    ("deleted-namespace", include_str!("../../assets/practice/deleted-namespace.yaml")),
];

pub(super) const KUBECONFIG: &str = include_str!("../../assets/practice/layouts/kubeconfig");
const LAYOUT: &str = include_str!("../../assets/practice/layout.yaml");

/// Reasons why a scenario cannot be used. Each message ends with a fix.
#[derive(Debug, thiserror::Error)]
pub enum ScenarioError {
    #[error("{}", tr!("unknown scenario {name}; use {known}, or the path of a scenario file", name, known))]
    Unknown { name: String, known: String },
    #[error("{}", tr!("{path}: {why}; check the path and its permissions, or use a built-in scenario", path, why))]
    Unreadable { path: String, why: String },
    #[error("{}", tr!("{name}: {why}; fix that line", name, why))]
    Malformed {
        name: String,
        /// Parser message with line and column.
        why: String,
    },
    #[error(transparent)]
    File(#[from] FileErrors),
    #[error("{}", tr!("{name}: `cluster` is not a valid cluster file: {why}", name, why))]
    Cluster { name: String, why: String },
    #[error("{}", tr!("{name}: unknown host {host}; use a host from `cluster`", name, host))]
    NoHost { name: String, host: String },
    #[error("{}", tr!("cannot create the certificates of the simulated cluster: {what}; this is a bug in banister", what = _0))]
    Pki(String),
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
#[expect(clippy::struct_excessive_bools, reason = "keys of a file")]
pub struct Scenario {
    /// Whether other commands than `practice`, such as `renew`, get it [unchanged](Self::unchanged).
    #[serde(default)]
    pub is_otherwise_healthy: bool,
    /// Name of a built-in scenario, or path of the file.
    #[serde(skip)]
    pub name: String,
    /// Purpose, in one line.
    pub about: Words,
    /// Name of another layout than that of the written runbook.
    pub layout: Option<String>,
    /// Version of etcd.
    pub etcd: String,
    /// Number of keys in etcd.
    pub keys: u32,
    /// Lifetime of all certificates but the CAs, in days. They were issued 400 days ago.
    pub certificates_last: Option<i64>,
    /// The same for the CAs of Kubernetes and of the front proxy.
    pub cas_last: Option<i64>,
    /// Hosts of the cluster file that are not part of the cluster yet.
    #[serde(default)]
    pub new: Vec<String>,
    /// Whether the cluster runs the applications of `applications.yaml`.
    #[serde(default)]
    pub applications: bool,
    /// Whether the namespace of `shop.yaml` has just been deleted.
    #[serde(default)]
    pub deleted_shop: bool,
    /// Whether kube-proxy runs as the DaemonSet of `kube-proxy.yaml`.
    #[serde(default)]
    pub kube_proxy: bool,
    /// keepalived and haproxy on the masters.
    pub virtual_ip: Option<VirtualIp>,
    /// With the layout `static-pods`: the address that all nodes use for the API, in place of a name for all masters.
    pub api_address: Option<IpAddr>,
    /// Content of the cluster file.
    pub cluster: serde_yaml::Mapping,
    /// Faults that are injected at the start.
    #[serde(default)]
    pub faults: Vec<Fault>,
    #[serde(default)]
    pub hosts: BTreeMap<String, HostDiffers>,
}

/// Differences between one host and the layout of its role.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HostDiffers {
    /// Whether firewalld runs; `None` if it is not installed.
    pub firewalld: Option<bool>,
    /// Whether ufw is active; `None` if it is not installed.
    pub ufw: Option<bool>,
    /// Whether SELinux is enforcing; `None` if the host has no SELinux.
    pub selinux: Option<bool>,
    pub free_mib: Option<u64>,
    /// The address with which it was installed, if it has rebooted with the one in `cluster` since.
    pub former_address: Option<IpAddr>,
    /// Name in `/etc/hostname`.
    pub hostname: Option<String>,
    /// Name of the etcd member, if it differs from the name of the host.
    pub member: Option<String>,
    /// Path of a snapshot from last night, which lacks one ConfigMap.
    pub snapshot: Option<PathBuf>,
    /// Flags that someone has added to the manifests of static pods, by the name of the program.
    #[serde(default)]
    pub flags: BTreeMap<String, Vec<String>>,
    /// Additional files.
    #[serde(default)]
    pub files: Vec<FileSpec>,
}

/// Files, users and units on the hosts of each role.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Layout {
    pub free_mib: u64,
    /// Programs in `/usr/bin` on every host.
    pub tools: Vec<String>,
    /// For every host, in addition to its role.
    pub every: RoleLayout,
    /// For existing masters.
    pub master: RoleLayout,
    /// For new masters.
    pub new_master: RoleLayout,
    pub worker: RoleLayout,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RoleLayout {
    /// Users, each with a group of the same name.
    #[serde(default)]
    pub users: Vec<String>,
    /// Files and directories, parents first.
    #[serde(default)]
    pub files: Vec<FileSpec>,
    /// Units that are enabled and started.
    #[serde(default)]
    pub units: Vec<String>,
}

/// A file or a link, or else a directory. `template.rs` lists the placeholders for `path`, `text` and `pki`.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileSpec {
    pub path: PathBuf,
    /// Permission bits, octal.
    pub mode: Option<String>,
    /// `USER:GROUP`, or one name for both.
    pub owner: Option<String>,
    pub text: Option<String>,
    /// File name of a certificate or key, such as `ca.crt` or `server.key`.
    pub pki: Option<String>,
    /// Name of an etcd program, such as `etcdctl`.
    pub program: Option<String>,
    /// First line of a program's version output.
    pub says: Option<String>,
    /// Target of a symbolic link.
    pub link: Option<PathBuf>,
    kubeconfig: Option<Kubeconfig>,
    /// One file for each of these hosts, with its values for the placeholders.
    pub(super) each: Option<Group>,
    /// The only hosts that have it.
    pub(super) only: Option<Group>,
}

/// A kubeconfig with the CA, a certificate and its key inside.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Kubeconfig {
    /// Name of the certificate.
    user: String,
    /// `HOST:PORT`.
    server: String,
}

impl FileSpec {
    /// Still with placeholders.
    pub(super) fn text(&self) -> Option<String> {
        let Some(Kubeconfig { user, server }) = &self.kubeconfig else { return self.text.clone() };
        Some(KUBECONFIG.replace("{user}", user).replace("{server}", server))
    }

    pub(super) fn owner(&self) -> Owner {
        let owner = self.owner.as_deref().unwrap_or("root");
        let (user, group) = owner.split_once(':').unwrap_or((owner, owner));
        Owner { user: user.into(), group: group.into() }
    }

    pub fn mode(&self) -> u32 {
        if self.link.is_some() {
            return 0o777;
        }
        let usual = if self.text.is_some() || self.pki.is_some() || self.kubeconfig.is_some() { 0o644 } else { 0o755 };
        self.mode.as_ref().and_then(|m| u32::from_str_radix(m, 8).ok()).unwrap_or(usual)
    }
}

impl Scenario {
    /// The healthy cluster, with a file that changes no host.
    #[must_use]
    pub fn unchanged(mut self) -> Self {
        let new = std::mem::take(&mut self.new);
        self.faults.clear();
        self.cluster.remove("endpoint");
        self.hosts.retain(|name, _| !new.contains(name));
        for hosts in self.cluster.values_mut().filter_map(serde_yaml::Value::as_sequence_mut) {
            hosts.retain(|host| new.iter().all(|name| host["name"] != *name));
            for host in hosts.iter_mut().filter_map(serde_yaml::Value::as_mapping_mut) {
                host.remove("remove");
            }
        }
        self
    }

    /// Names of the built-in scenarios, the default first.
    pub fn names() -> impl Iterator<Item = &'static str> {
        BUILT_IN.iter().map(|(name, _)| *name)
    }

    /// `None` if no built-in scenario has this name.
    pub fn built_in(name: &str) -> Option<Result<Self, ScenarioError>> {
        let (name, text) = BUILT_IN.iter().find(|(known, _)| *known == name)?;
        Some(Self::parse(name, text))
    }

    /// Finds a built-in scenario by name, or reads a scenario file.
    pub fn find(name: &str) -> Result<Self, ScenarioError> {
        if let Some(scenario) = Self::built_in(name) {
            return scenario;
        }
        if !name.contains(['/', '.']) {
            let known = Self::names().collect::<Vec<_>>().join(", ");
            return Err(ScenarioError::Unknown { name: name.to_owned(), known });
        }
        super::scenario_file::load(name)
    }

    /// Whether its faults take half of the members, or more.
    pub fn loses_quorum(&self) -> bool {
        let hosts = self.cluster.get("etcd").or_else(|| self.cluster.get("masters"));
        let hosts = hosts.and_then(serde_yaml::Value::as_sequence).into_iter().flatten();
        let members: Vec<_> = hosts
            .filter_map(|host| host["name"].as_str())
            .filter(|name| self.new.iter().all(|new| new != name))
            .collect();
        let takes_one = |fault: &&Fault| matches!(fault, Fault::HostDown { host } | Fault::DataLost { host } if members.contains(&&**host));
        2 * self.faults.iter().filter(takes_one).count() >= members.len().max(1)
    }

    pub fn parse(name: &str, text: &str) -> Result<Self, ScenarioError> {
        Ok(Self { name: name.to_owned(), ..read_yaml(name, text)? })
    }
}

impl Layout {
    /// Reads the built-in layout.
    pub fn of_program() -> Result<Self, ScenarioError> {
        read_yaml("layout", LAYOUT)
    }
}

/// Reads a file of the practice cluster. `name` is for the error.
pub fn read_yaml<T: DeserializeOwned>(name: &str, text: &str) -> Result<T, ScenarioError> {
    serde_yaml::from_str(text).map_err(|e| ScenarioError::Malformed { name: name.to_owned(), why: e.to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_told_with_its_place() {
        let unknown = Scenario::find("nothing").unwrap_err().to_string();
        assert!(unknown.contains("etcd-3.3"), "{unknown}");
        let wrong =
            Scenario::parse("x", "about: a\netcd: 3.4.23\nkeys: 1\ncluster: {}\nfault: []\n").unwrap_err().to_string();
        assert!(wrong.contains("unknown field `fault`") && wrong.contains("line 5"), "{wrong}");
    }
}

//! The settings of a master's kubelet: its flags, its configuration file, and the files of its unit.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use serde_json::Value;

use crate::{
    cluster::HostName,
    formats::{
        flags::{Flags, flags},
        unit, yaml,
    },
    inspect::{drop_ins, host::unit_looks},
    remote::{Reader, RemoteError, clean},
};

/// kubeadm writes this file, from the settings of a join.
const KUBEADM_FLAGS: &str = "/var/lib/kubelet/kubeadm-flags.env";

/// The file for further flags, in the packages for Debian and for Red Hat.
pub(super) const EXTRA_FLAGS: [&str; 2] = ["/etc/default/kubelet", "/etc/sysconfig/kubelet"];

/// Settings in the configuration file that depend on the host.
const OWN_SETTINGS: [&str; 3] = ["containerRuntimeEndpoint", "providerID", "resolvConf"];

/// The drop-ins of kubelet's unit, and its environment files.
#[derive(Clone, Default)]
pub(super) struct UnitParts {
    /// Texts of those that exist. They can contain secrets, such as the password of a proxy.
    pub texts: BTreeMap<PathBuf, String>,
    /// Also those that do not exist.
    pub environment: Vec<PathBuf>,
}

impl UnitParts {
    pub async fn read(remote: &Reader, host: &HostName, unit_file: &Path) -> Result<Self, RemoteError> {
        let mut parts = Self::default();
        remote.prepare(host, unit_looks(unit_file)).await;
        let mut whole = remote.on(host).lossy_text(unit_file).await?.unwrap_or_default();
        for path in drop_ins(remote, host, unit_file).await? {
            let text = remote.on(host).lossy_text(&path).await?.unwrap_or_default();
            whole = format!("{whole}\n{text}");
            parts.texts.insert(path, text);
        }
        parts.environment = unit::environment_files(&whole);
        remote.on(host).prepare_files(parts.environment.clone()).await;
        for path in &parts.environment {
            if let Some(text) = remote.on(host).lossy_text(path).await? {
                parts.texts.insert(path.clone(), text);
            }
        }
        Ok(parts)
    }

    /// The files with settings that neither kubeadm nor a package has written.
    pub fn by_hand(&self) -> impl Iterator<Item = (&PathBuf, &String)> {
        self.texts.iter().filter(|(path, text)| {
            if self.environment.contains(path) {
                *path != Path::new(KUBEADM_FLAGS) && unit::variables(text).values().any(|value| !value.is_empty())
            } else {
                !path.ends_with("10-kubeadm.conf") || !is_as_in_package(text)
            }
        })
    }

    /// Text of the file with the flags from `kubeadm init` or `kubeadm join`.
    pub fn of_kubeadm(&self) -> Option<&str> {
        self.texts.get(Path::new(KUBEADM_FLAGS)).map(String::as_str)
    }
}

/// Whether kubeadm's drop-in has no settings but those of its package.
fn is_as_in_package(text: &str) -> bool {
    let is_usual_flag =
        |word: &str| ["bootstrap-kubeconfig=", "kubeconfig=", "config="].iter().any(|f| word.starts_with(f));
    let starts = ["[Service]", "Environment=\"KUBELET_", "EnvironmentFile=", "ExecStart=", "#"];
    text.lines().map(str::trim).filter(|line| !line.is_empty()).all(|line| {
        starts.iter().any(|start| line.starts_with(start))
            && (line.starts_with('#') || line.split("--").skip(1).all(is_usual_flag))
    })
}

/// The flags in the variables of an environment file.
pub(super) fn flags_in(text: &str) -> Flags {
    let values = unit::variables(text).into_values();
    flags(&values.flat_map(|value| shell_words::split(&value).unwrap_or_default()).collect::<Vec<_>>())
}

/// The settings in a configuration file by their dotted names, without those of the host and those that are empty.
pub(super) fn settings(config: &str) -> BTreeMap<String, String> {
    fn collect(name: &str, value: &Value, found: &mut BTreeMap<String, String>) {
        if let Value::Object(map) = value {
            return map.iter().for_each(|(key, item)| collect(&format!("{name}.{key}"), item, found));
        }
        let text = value.to_string();
        let name = name.trim_start_matches('.');
        if !["null", "\"\"", "\"0s\"", "\"0\"", "[]"].contains(&text.as_str()) && !OWN_SETTINGS.contains(&name) {
            found.insert(clean::line(name), text);
        }
    }
    let mut found = BTreeMap::new();
    collect("", &yaml::parse(config).unwrap_or_default(), &mut found);
    found
}

/// Names of the settings in which two configuration files of kubelet differ.
pub fn changed_settings(one: &str, other: &str) -> Vec<String> {
    let (one, other) = (settings(one), settings(other));
    let names: BTreeSet<_> = one.keys().chain(other.keys()).collect();
    names.into_iter().filter(|name| one.get(*name) != other.get(*name)).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_drop_in_of_a_package_is_told_from_an_edited_one() {
        let file =
            include_str!("../../../tests/lab/image-kubeadm/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf");
        assert!(is_as_in_package(file));
        for line in ["Environment=\"KUBELET_EXTRA_ARGS=--max-pods=50\"", "Environment=HTTP_PROXY=x", "LimitNOFILE=9"] {
            assert!(!is_as_in_package(&format!("{file}{line}\n")), "{line}");
        }
    }

    #[test]
    fn empty_settings_and_those_of_the_host_are_no_difference() {
        let one = "maxPods: 50\nsyncFrequency: 0s\ncontainerRuntimeEndpoint: ''\nlogging: { verbosity: 0 }\n";
        let other = "containerRuntimeEndpoint: unix:///run/c.sock\nlogging:\n  verbosity: 2\nmemorySwap: {}\n";
        assert_eq!(changed_settings(one, other), ["logging.verbosity", "maxPods"]);
    }
}

//! What other checks need to know about the setup of a master.

use std::{collections::BTreeSet, path::PathBuf};

use serde_json::Value;

use super::{Setup, inputs::Use, pod::PodFile};
use crate::{
    formats::yaml,
    remote::{
        FileKind,
        script::accounts::{Account, AccountKind},
    },
};

/// The text of a file, a flag or a variable. It can contain secrets.
pub struct Setting {
    pub text: String,
    pub is_of_control_plane: bool,
}

impl Setup {
    /// The files and directories that a new master can get with the same owner.
    pub fn copied_paths(&self) -> BTreeSet<PathBuf> {
        let inputs = self.inputs.iter().filter(|(path, input)| match input.usage {
            Use::Named | Use::Mounted | Use::Unclear => true,
            Use::Output | Use::Writable => input.state.kind == FileKind::Dir || self.is_mounted(path),
            Use::OfHost | Use::Socket => false,
        });
        let mut paths: BTreeSet<_> = inputs.map(|(path, _)| path.clone()).collect();
        paths.extend(self.pods.values().map(|pod| pod.path.clone()));
        paths.extend(self.kubelet_config.iter().map(|(path, _)| path.clone()));
        paths.extend(self.kubelet_parts.texts.keys().cloned());
        paths
    }

    pub fn settings(&self) -> Vec<Setting> {
        let mut all = Vec::new();
        let mut add = |text: &str, is_of_control_plane| all.push(Setting { text: text.into(), is_of_control_plane });
        for pod in self.pods.values() {
            for container in &pod.containers {
                for (name, value) in container.flags().iter().chain(&container.env) {
                    add(&format!("{name}={value}"), pod.program().is_some());
                }
                add(&container.words.join("\n"), false);
            }
        }
        for (name, value) in self.units.values().flatten() {
            add(&format!("{name}={value}"), true);
        }
        for input in self.inputs.values() {
            add(input.text().unwrap_or_default(), input.usage == Use::Named && input.is_of_control_plane());
        }
        for text in self.kubelet_parts.texts.values().chain(self.kubelet_config.iter().map(|(_, text)| text)) {
            add(text, false);
        }
        all
    }

    pub fn images(&self) -> impl Iterator<Item = String> {
        self.pods.values().flat_map(PodFile::images)
    }

    /// The user and group IDs that the static pods run with.
    pub fn ids_of_pods(&self) -> BTreeSet<Account> {
        self.pods.values().flat_map(|pod| ids_in_manifest(&pod.text)).collect()
    }

    pub fn protects_kernel_defaults(&self) -> bool {
        if let Some(value) = self.kubelet_flags().and_then(|flags| flags.get("protect-kernel-defaults")) {
            return value != "false";
        }
        let config = self.kubelet_config.as_ref().and_then(|(_, text)| yaml::parse::<Value>(text).ok());
        config.is_some_and(|config| config["protectKernelDefaults"] == true)
    }
}

/// The user and group IDs other than root that the containers of a pod run with.
pub fn ids_in_manifest(text: &str) -> Vec<Account> {
    let manifest: Value = yaml::parse(text).unwrap_or_default();
    let spec = &manifest["spec"];
    let containers = ["containers", "initContainers"].into_iter().filter_map(|key| spec[key].as_array()).flatten();
    let mut ids = Vec::new();
    let mut add = |kind, id: &Value| {
        ids.extend(id.as_u64().filter(|id| *id != 0).map(|id| Account { kind, name: id.to_string() }));
    };
    for context in containers.chain([spec]).map(|part| &part["securityContext"]) {
        add(AccountKind::User, &context["runAsUser"]);
        let supplemental = context["supplementalGroups"].as_array().into_iter().flatten();
        for group in supplemental.chain([&context["runAsGroup"], &context["fsGroup"]]) {
            add(AccountKind::Group, group);
        }
    }
    ids
}

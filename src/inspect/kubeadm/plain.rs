//! A manifest without the settings that kubeadm does not know. `kubeadm upgrade` writes such a one.

use std::{collections::BTreeSet, path::Path};

use serde_json::{Value, json};

use super::{
    Settings,
    pods::{is_compared_flag, is_system_mount},
};
use crate::{
    formats::{flags::flags, yaml},
    inspect::StaticPod,
    remote::clean,
};

/// A manifest, and what kubeadm would make of it.
struct Comparison {
    manifest: Value,
    /// Names of the flags, mounts and other fields that differ.
    names: Vec<String>,
}

impl Settings {
    /// What a manifest has that kubeadm would not write again. Only names: the value of a flag can be a secret.
    pub fn unknown_in(&self, manifest: &str, api_port: u16) -> Vec<String> {
        let names = self.compare(manifest, api_port).map(|plain| plain.names).unwrap_or_default();
        names.iter().map(|name| clean::line(name)).collect()
    }

    /// A manifest without and with those settings, for a diff. `None` if it has none.
    pub fn plain_and_whole(&self, manifest: &str, api_port: u16) -> Option<(String, String)> {
        let plain = self.compare(manifest, api_port).filter(|plain| !plain.names.is_empty())?;
        let whole: Value = yaml::parse(manifest).ok()?;
        serde_yaml::to_string(&plain.manifest).ok().zip(serde_yaml::to_string(&whole).ok())
    }

    fn compare(&self, text: &str, api_port: u16) -> Option<Comparison> {
        let running = StaticPod::parse(text).ok()?;
        let planned = self.pod(&running, api_port);
        let mut plain = Comparison { manifest: yaml::parse(text).ok()?, names: Vec::new() };
        plain.keep_main_container(&running)?;
        plain.reset_flags(&running, &planned)?;
        plain.reset_mounts(&running, &planned)?;
        plain.reset_fields(self, &running, &planned)?;
        Some(plain)
    }
}

impl Comparison {
    fn container(&mut self) -> Option<&mut serde_json::Map<String, Value>> {
        self.manifest.pointer_mut("/spec/containers/0")?.as_object_mut()
    }

    fn keep_main_container(&mut self, running: &StaticPod) -> Option<()> {
        let spec = self.manifest.get_mut("spec")?.as_object_mut()?;
        let mut others = spec.remove("initContainers").and_then(|list| list.as_array().cloned()).unwrap_or_default();
        let containers = spec.get_mut("containers")?.as_array_mut()?;
        let main = containers.remove(containers.iter().position(|c| c["image"] == running.image.as_str())?);
        others.append(containers);
        containers.push(main);
        let name = |container: &Value| tr!("container {name}", name = container["name"].as_str().unwrap_or_default());
        self.names.extend(others.iter().map(name));
        Some(())
    }

    fn reset_flags(&mut self, running: &StaticPod, planned: &StaticPod) -> Option<()> {
        let compared =
            |pod: &StaticPod, name: &str| pod.flags.get(name).filter(|value| is_compared_flag(name, value)).cloned();
        let is_known = |name: &str| running.flags.get(name).is_none_or(|value| is_compared_flag(name, value));
        let names: BTreeSet<_> = running.flags.keys().chain(planned.flags.keys()).collect();
        let differs = |name: &&String| is_known(name) && compared(running, name) != compared(planned, name);
        let changed: Vec<_> = names.into_iter().filter(differs).collect();
        let command = self.container()?.get_mut("command")?.as_array_mut()?;
        for name in &changed {
            let is_it = |word: &Value| flags(&[word.as_str().unwrap_or_default().to_owned()]).contains_key(*name);
            let at = command.iter().position(is_it).unwrap_or(command.len());
            command.retain(|word| !is_it(word));
            if let Some(value) = planned.flags.get(*name) {
                command.insert(at, format!("--{name}={value}").into());
            }
        }
        self.names.extend(changed.iter().map(|name| format!("--{name}")));
        Some(())
    }

    fn reset_mounts(&mut self, running: &StaticPod, planned: &StaticPod) -> Option<()> {
        let differing =
            running.mounts.differing(&planned.mounts).into_iter().map(crate::inspect::ContainerPath::inside);
        let changed: Vec<_> = differing.filter(|path| !is_system_mount(running, path)).collect();
        self.names.extend(changed.iter().map(|path| tr!("mount {path}", path = path.display())));
        let is_changed =
            |mount: &Value| changed.iter().any(|path| mount["mountPath"].as_str().map(Path::new) == Some(*path));
        let mut kept = Vec::new();
        if let Some(mounts) = self.container()?.get_mut("volumeMounts").and_then(Value::as_array_mut) {
            mounts.retain(|mount| !is_changed(mount));
            kept.extend(mounts.iter().map(|mount| mount["name"].clone()));
        }
        if let Some(volumes) = self.manifest.pointer_mut("/spec/volumes").and_then(Value::as_array_mut) {
            volumes.retain(|volume| kept.contains(&volume["name"]));
        }
        Some(())
    }

    /// Resets the fields that patches change most often.
    fn reset_fields(&mut self, settings: &Settings, running: &StaticPod, planned: &StaticPod) -> Option<()> {
        let mut names = Vec::new();
        let container = self.container()?;
        // An upgrade changes the tag anyway.
        if running
            .image
            .split('@')
            .next()
            .and_then(|image| image.rsplit_once(':'))
            .is_some_and(|(name, _)| name != planned.image)
        {
            container.insert("image".into(), format!("{}:{}", planned.image, running.version).into());
            names.push(trs!("image").to_owned());
        }
        let cpu = match running.component.as_str() {
            "kube-apiserver" => "250m",
            "kube-controller-manager" => "200m",
            _ => "100m",
        };
        if let Some(resources) = container.get_mut("resources") {
            let is_usual = |(name, value): (&String, &Value)| *value == if name == "cpu" { cpu } else { "100Mi" };
            if !resources["limits"].is_null() || !resources["requests"].as_object().into_iter().flatten().all(is_usual)
            {
                *resources = json!({ "requests": { "cpu": cpu } });
                names.push("resources".to_owned());
            }
        }
        if let Some(variables) = container.get_mut("env").and_then(Value::as_array_mut) {
            let extra = settings.section(&running.component)["extraEnvs"].as_array();
            variables.retain(|variable| {
                let name = variable["name"].as_str().unwrap_or_default();
                // kubeadm passes on those of its own environment.
                let is_known =
                    name.to_lowercase().ends_with("_proxy") || extra.is_some_and(|all| all.contains(variable));
                names.extend((!is_known).then(|| format!("${name}")));
                is_known
            });
        }
        for (field, usual) in [("annotations", &["kubeadm.kubernetes.io/"][..]), ("labels", &["component", "tier"][..])]
        {
            if let Some(entries) =
                self.manifest.pointer_mut(&format!("/metadata/{field}")).and_then(Value::as_object_mut)
            {
                let before = entries.len();
                entries.retain(|key, _| {
                    key.starts_with("scheduler.alpha.") || usual.iter().any(|start| key.starts_with(start))
                });
                names.extend((entries.len() < before).then(|| field.to_owned()));
            }
        }
        self.names.extend(names);
        Some(())
    }
}

//! A manifest without the settings that kubeadm does not know. `kubeadm upgrade` writes such a one.

use std::{collections::BTreeSet, path::Path};

use serde_json::{Value, json};

use super::{
    EditKind, ManualEdit, Settings,
    edits::add,
    pods::{is_compared_flag, is_system_mount},
};
use crate::{
    formats::{
        flags::{flags, values_of},
        yaml,
    },
    inspect::{ContainerPath, StaticPod, container_words},
};

/// A manifest, and what kubeadm would make of it.
struct Comparison {
    manifest: Value,
    edits: Vec<ManualEdit>,
}

impl Settings {
    /// What a manifest has that kubeadm would not write again.
    pub fn edits_in(&self, manifest: &str, api_port: u16) -> Vec<ManualEdit> {
        self.compare(manifest, api_port).map(|plain| plain.edits).unwrap_or_default()
    }

    /// A manifest without and with those settings, for a diff. `None` if it has none.
    pub fn plain_and_whole(&self, manifest: &str, api_port: u16) -> Option<(String, String)> {
        let plain = self.compare(manifest, api_port).filter(|plain| !plain.edits.is_empty())?;
        let whole: Value = yaml::parse(manifest).ok()?;
        serde_yaml::to_string(&plain.manifest).ok().zip(serde_yaml::to_string(&whole).ok())
    }

    fn compare(&self, text: &str, api_port: u16) -> Option<Comparison> {
        let running = StaticPod::parse(text).ok()?;
        let planned = self.pod(&running, api_port);
        let mut plain = Comparison { manifest: yaml::parse(text).ok()?, edits: Vec::new() };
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
        let volumes = spec.get("volumes").and_then(Value::as_array).cloned().unwrap_or_default();
        let first = spec.remove("initContainers").unwrap_or_default();
        let containers = spec.get_mut("containers")?.as_array_mut()?;
        let main = containers.remove(containers.iter().position(|c| c["image"] == running.image.as_str())?);
        let mounts = |container: &Value, volume: &Value| {
            container["volumeMounts"].as_array().into_iter().flatten().any(|mount| mount["name"] == volume["name"])
        };
        let first = first.as_array().into_iter().flatten().map(|one| (one, add("/spec/initContainers", &first)));
        for (other, operation) in first.chain(containers.iter().map(|one| (one, add("/spec/containers/-", one)))) {
            let own = volumes.iter().filter(|volume| mounts(other, volume) && !mounts(&main, volume));
            let patch = own.map(|volume| add("/spec/volumes/-", volume)).chain([operation]).collect();
            let name = tr!("container {name}", name = other["name"].as_str().unwrap_or_default());
            self.edits.push(ManualEdit::new(&name, EditKind::Other, patch));
        }
        *containers = vec![main];
        Some(())
    }

    fn reset_flags(&mut self, running: &StaticPod, planned: &StaticPod) -> Option<()> {
        let compared =
            |pod: &StaticPod, name: &str| pod.flags.get(name).filter(|value| is_compared_flag(name, value)).cloned();
        let is_known = |name: &str| running.flags.get(name).is_none_or(|value| is_compared_flag(name, value));
        let names: BTreeSet<_> = running.flags.keys().chain(planned.flags.keys()).collect();
        let differs = |name: &&String| is_known(name) && compared(running, name) != compared(planned, name);
        let changed: Vec<_> = names.into_iter().filter(differs).collect();
        let words = container_words(self.manifest.pointer("/spec/containers/0")?);
        for name in &changed {
            let values: Vec<_> = values_of(&words, name).map(str::to_owned).collect();
            let append = |value| add("/spec/containers/0/command/-", &format!("--{name}={value}").into());
            let patch = values.iter().map(append).collect();
            self.edits.push(ManualEdit::new(
                &format!("--{name}"),
                EditKind::Flag { name: (*name).clone(), values },
                patch,
            ));
        }
        let command = self.container()?.get_mut("command")?.as_array_mut()?;
        for name in &changed {
            let is_it = |word: &Value| flags(&[word.as_str().unwrap_or_default().to_owned()]).contains_key(*name);
            let at = command.iter().position(is_it).unwrap_or(command.len());
            command.retain(|word| !is_it(word));
            if let Some(value) = planned.flags.get(*name) {
                command.insert(at, format!("--{name}={value}").into());
            }
        }
        Some(())
    }

    fn mount_edit(&self, running: &StaticPod, inside: &Path) -> ManualEdit {
        let spec = &self.manifest["spec"];
        let mut mounts = spec["containers"][0]["volumeMounts"].as_array().into_iter().flatten();
        let mount = mounts.find(|mount| mount["mountPath"].as_str().map(Path::new) == Some(inside));
        let both = mount.and_then(|mount| {
            Some((mount, spec["volumes"].as_array()?.iter().find(|one| one["name"] == mount["name"])?))
        });
        let patch = both.iter().flat_map(|(mount, volume)| {
            [add("/spec/volumes/-", volume), add("/spec/containers/0/volumeMounts/-", mount)]
        });
        let volume = both.map(|(mount, volume)| {
            let on_host = ContainerPath::new(inside).and_then(|path| running.mounts.on_host(&path));
            let kind = volume["hostPath"]["type"].as_str().unwrap_or_default();
            json!({ "hostPath": on_host, "mountPath": inside, "pathType": kind, "readOnly": mount["readOnly"] == true })
        });
        let kind = EditKind::Mount { inside: inside.display().to_string(), volume };
        ManualEdit::new(&tr!("mount {path}", path = inside.display()), kind, patch.collect())
    }

    fn reset_mounts(&mut self, running: &StaticPod, planned: &StaticPod) -> Option<()> {
        let differing = running.mounts.differing(&planned.mounts).into_iter().map(ContainerPath::inside);
        let changed: Vec<_> = differing.filter(|path| !is_system_mount(running, path)).collect();
        let edits: Vec<_> = changed.iter().map(|path| self.mount_edit(running, path)).collect();
        self.edits.extend(edits);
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
        let mut edits = Vec::new();
        let other = |name: &str, patch| ManualEdit::new(name, EditKind::Other, patch);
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
            // A patch would pin the version.
            edits.push(other(trs!("image"), Vec::new()));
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
                edits.push(other("resources", vec![add("/spec/containers/0/resources", resources)]));
                *resources = json!({ "requests": { "cpu": cpu } });
            }
        }
        if let Some(variables) = container.get_mut("env").and_then(Value::as_array_mut) {
            let extra = settings.section(&running.component)["extraEnvs"].as_array();
            let all = add("/spec/containers/0/env", &variables.clone().into());
            variables.retain(|variable| {
                let name = variable["name"].as_str().unwrap_or_default();
                // kubeadm passes on those of its own environment.
                let is_known =
                    name.to_lowercase().ends_with("_proxy") || extra.is_some_and(|all| all.contains(variable));
                edits.extend((!is_known).then(|| other(&format!("${name}"), vec![all.clone()])));
                is_known
            });
        }
        for (field, usual) in [("annotations", &["kubeadm.kubernetes.io/"][..]), ("labels", &["component", "tier"][..])]
        {
            if let Some(entries) =
                self.manifest.pointer_mut(&format!("/metadata/{field}")).and_then(Value::as_object_mut)
            {
                let before = entries.clone();
                entries.retain(|key, _| {
                    key.starts_with("scheduler.alpha.") || usual.iter().any(|start| key.starts_with(start))
                });
                let pointer = |key: &str| format!("/metadata/{field}/{}", key.replace('~', "~0").replace('/', "~1"));
                let own = before.iter().filter(|(key, _)| !entries.contains_key(*key));
                let mut patch: Vec<_> = own.map(|(key, value)| add(&pointer(key), value)).collect();
                if !patch.is_empty() {
                    // A patch cannot add to a map that kubeadm does not write.
                    patch.splice(0..0, entries.is_empty().then(|| add(&format!("/metadata/{field}"), &json!({}))));
                    edits.push(other(field, patch));
                }
            }
        }
        self.edits.extend(edits);
        Some(())
    }
}

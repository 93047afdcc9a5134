//! Sets the endpoint in kubeadm's ConfigMaps.

use serde_json::json;

use crate::{
    actions::{
        conditions::SETTLES,
        endpoint::InfoSigned,
        kube::{KubeUndo, PatchObject, SaveObject},
    },
    cluster::ApiEndpoint,
    engine::plan::FileDiff,
    formats::kubeadm_config::{with_cert_san, with_value},
    inspect::endpoint::{ApiMap, MapSeen},
    remote::kube::{ApiAt, KubeLook},
    steps::prelude::*,
};

/// Plans changes of ConfigMaps for one step.
pub(in crate::steps) struct Maps<'a> {
    cx: &'a Ctx,
    step: &'a About,
    pub at: ApiAt,
    pub api: KubeLook,
}

impl<'a> Maps<'a> {
    pub async fn open(cx: &'a Ctx, step: &'a About) -> Result<Self> {
        let (at, api) = cx.kube().await?;
        Ok(Self { cx, step, at, api })
    }

    /// The undo of [`Self::set`].
    pub fn restore(&self, map: ApiMap) -> UndoAction {
        let SaveObject { at, object, what, file: backup, .. } = self.save(map);
        UndoAction::Kube(KubeUndo::RestoreObject { at, object, what, backup })
    }

    fn save(&self, map: ApiMap) -> SaveObject {
        SaveObject {
            at: self.at.clone(),
            object: map.path(),
            what: format!("configmap {}", map.name),
            namespace: map.namespace.to_owned(),
            file: self.cx.backup_path(self.step.kind, format!("{}.json", map.name).as_ref()),
        }
    }

    pub async fn set(&self, seen: &MapSeen, endpoint: &ApiEndpoint, plan: &mut Plan) -> Result<()> {
        let map = seen.map;
        let text = if map == ApiMap::SETTINGS {
            with_value(&self.with_sans(seen, endpoint, plan), map.key, &endpoint.to_string())
        } else {
            with_value(&seen.text, map.key, &endpoint.url())
        };
        self.write(seen, &text, plan);
        let old = if map == ApiMap::INFO { InfoSigned::signatures(&self.api).await? } else { Vec::new() };
        if !old.is_empty() {
            plan.wait(InfoSigned { at: self.at.clone(), old }, SETTLES);
        }
        Ok(())
    }

    /// Saves the ConfigMap, and gives its entry another text.
    pub fn write(&self, seen: &MapSeen, text: &str, plan: &mut Plan) {
        let map = seen.map;
        let save = self.save(map);
        plan.add(save.clone());
        let SaveObject { at, object, what, namespace, .. } = save;
        plan.add(PatchObject { at, object, what, namespace, patch: json!({ "data": { map.entry: text } }) });

        plan.show_diff(
            FileDiff {
                host: HostName::new(&self.at.host),
                path: format!("ConfigMap {}/{}: {}", map.namespace, map.name, map.entry).into(),
                before: Some(seen.text.clone()),
                after: text.to_owned(),
                whole: None,
            },
            Masking::Settings,
        );
    }

    /// kubeadm gives a new master the SANs of its settings. They keep an old name, which clients outside can still use.
    fn with_sans(&self, settings: &MapSeen, endpoint: &ApiEndpoint, plan: &mut Plan) -> String {
        let is_master =
            |one: &&ApiEndpoint| self.cx.cluster.masters.all().any(|node| one.address() == Some(node.address));
        let mut text = settings.text.clone();
        for name in settings.endpoint.iter().chain([endpoint]).filter(|one| !is_master(one)) {
            match with_cert_san(&text, &name.host) {
                Some(edited) => text = edited,
                None => plan.note(tr!(
                    "add {name} to `apiServer.certSANs` in ConfigMap kubeadm-config by hand",
                    name = name.host
                )),
            }
        }
        text
    }
}

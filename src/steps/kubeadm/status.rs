//! `ClusterStatus` in the ConfigMap `kubeadm-config`: before 1.22, kubeadm lists the masters there. Newer clusters have none.

use serde_json::{Value, json};

use crate::{
    actions::kube::{KubeUndo, PatchObject, SaveObject},
    formats::yaml,
    inspect::restore::{KubeletIdentity, Recovery},
    remote::kube::{ApiAt, KubeLook},
    steps::prelude::*,
};

const OBJECT: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";
const ENTRY: &str = "ClusterStatus";
const WHAT: &str = "configmap kubeadm-config";
const NAMESPACE: &str = "kube-system";

type Endpoints = serde_json::Map<String, Value>;

/// Text that the entry must get.
pub struct NewStatus(String);

impl NewStatus {
    /// `None` if the master is listed, or if the cluster has no list.
    pub async fn adding(cx: &Ctx, api: &KubeLook, node: &Node) -> Result<Option<Self>> {
        let endpoint = json!({ "advertiseAddress": node.address.to_string(), "bindPort": cx.cluster.ports.api });
        Self::read(api, |all| drop(all.insert(cx.cluster.node_name(node), endpoint))).await
    }

    /// `None` if the master is not listed. The entry of a new master with its name or its address stays.
    pub async fn removing(cx: &Ctx, api: &KubeLook, old: &Node) -> Result<Option<Self>> {
        let cluster = &cx.cluster;
        let is_old = |name: &String, endpoint: &Value| {
            let is_at = |node: &Node| endpoint["advertiseAddress"] == node.address.to_string();
            let is_named = |node: &Node| *name == cluster.node_name(node);
            (is_at(old) || is_named(old)) && !cluster.masters.target().any(|node| is_at(node) && is_named(node))
        };
        Self::read(api, |all| all.retain(|name, endpoint| !is_old(name, endpoint))).await
    }

    /// `None` if the restored list has the current masters under their current names, or if the cluster has no list.
    pub async fn after_restore(cx: &Ctx, api: &KubeLook, recovery: &Recovery) -> Result<Option<Self>> {
        let address_in = |endpoint: &Value| endpoint["advertiseAddress"].as_str()?.parse().ok();
        let change = |all: &mut Endpoints| {
            all.retain(|_, endpoint| !address_in(endpoint).is_some_and(|address| recovery.has_left(address)));
            for node in recovery.survivors.iter().filter(|one| one.has_apiserver()).map(|one| &one.node) {
                let Some(kubelet) = KubeletIdentity::of(&cx.observed, node) else { continue };
                all.retain(|name, endpoint| *name == kubelet.name || address_in(endpoint) != Some(node.address));
                let endpoint = json!({ "advertiseAddress": node.address, "bindPort": cx.cluster.api_port(node) });
                all.entry(kubelet.name).or_insert(endpoint);
            }
        };
        Self::read(api, change).await
    }

    async fn read(api: &KubeLook, change: impl FnOnce(&mut Endpoints)) -> Result<Option<Self>> {
        let found = api.find(OBJECT).await?.unwrap_or_default();
        Ok(found["data"][ENTRY].as_str().and_then(|text| Self::of(text, change)))
    }

    fn of(text: &str, change: impl FnOnce(&mut Endpoints)) -> Option<Self> {
        let before: Value = yaml::parse(text).ok()?;
        let mut after = before.clone();
        change(after.get_mut("apiEndpoints")?.as_object_mut()?);
        serde_yaml::to_string(&after).ok().filter(|_| after != before).map(Self)
    }

    pub fn write_without_undo(&self, at: &ApiAt, plan: &mut Plan) {
        let patch = json!({ "data": { ENTRY: self.0 } });
        plan.add(PatchObject {
            at: at.clone(),
            object: OBJECT.into(),
            what: WHAT.into(),
            namespace: NAMESPACE.into(),
            patch,
        });
    }

    /// `backup` is a file on the host of `at`.
    pub fn write(&self, at: &ApiAt, backup: PathBuf, plan: &mut Plan) {
        plan.add(SaveObject {
            at: at.clone(),
            object: OBJECT.into(),
            what: WHAT.into(),
            namespace: NAMESPACE.into(),
            file: backup.clone(),
        });
        self.write_without_undo(at, plan);
        let restore = KubeUndo::RestoreObject { at: at.clone(), object: OBJECT.into(), what: WHAT.into(), backup };
        plan.undo(UndoAction::Kube(restore));
    }
}

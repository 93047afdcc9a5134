//! Changes objects of any kind without showing their data, which can be secret.

use serde_json::{Value, json};

use super::kubectl::shown;
use crate::{
    actions::{Action, ActionContext, ActionError, Shown},
    guard::Impact,
    remote::{
        SecretBytes, clean,
        kube::{ApiAt, KubeError, Object, bytes, encoded},
        short::word,
    },
};

fn arguments(object: &Object, verb: &str) -> String {
    format!("-n {} {verb} {} {}", word(&object.namespace), object.kind, word(&object.name))
}

/// Creates one of banister's own ConfigMaps, or replaces its entries.
#[derive(Debug)]
pub struct ApplyMap {
    pub at: ApiAt,
    pub title: String,
    pub map: Object,
    pub data: Value,
}

impl Action for ApplyMap {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        shown(&self.at, self.title.clone(), [arguments(&self.map, "edit")])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let Object { namespace, name, .. } = &self.map;
        let api = cx.api(&self.at).await?;
        let metadata = json!({ "name": name, "namespace": namespace });
        let map = bytes(&json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": self.data }));
        match api.post(&format!("/api/v1/namespaces/{}/configmaps", encoded(namespace)), &map).await {
            Err(error) if error.is_conflict() => drop(api.merge(&self.map.path(), &map).await?),
            created => drop(created?),
        }
        Ok(())
    }
}

/// Replaces entries of a ConfigMap or a Secret.
#[derive(Debug)]
pub struct SetData {
    pub at: ApiAt,
    pub object: Object,
    pub entries: Vec<String>,
    pub patch: SecretBytes,
}

impl Action for SetData {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.object.path() }]
    }

    fn shown(&self) -> Shown {
        let command = format!("{}  # {}", arguments(&self.object, "edit"), clean::line(&self.entries.join(", ")));
        shown(&self.at, tr!("update {what}", what = self.object), [command])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        cx.merge_data(&cx.api(&self.at).await?, &self.object.path(), &self.patch).await?;
        Ok(())
    }
}

#[derive(Debug)]
pub struct DeleteObject {
    pub at: ApiAt,
    pub object: Object,
}

impl Action for DeleteObject {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.object.path() }]
    }

    fn shown(&self) -> Shown {
        shown(&self.at, tr!("delete {what}", what = self.object), [arguments(&self.object, "delete")])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        Ok(cx.api(&self.at).await?.delete(&self.object.path()).await?)
    }
}

/// Sends the same patch to many objects, so that their controllers create new pods or tokens. Skips objects that are gone.
#[derive(Debug)]
pub struct PatchAll {
    pub at: ApiAt,
    pub title: String,
    pub objects: Vec<Object>,
    pub patch: Value,
}

impl Action for PatchAll {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let patch = word(&self.patch.to_string());
        let commands = self.objects.iter().map(|object| format!("{} -p {patch}", arguments(object, "patch")));
        shown(&self.at, self.title.clone(), commands)
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        for object in &self.objects {
            match api.merge(&object.path(), &bytes(&self.patch)).await {
                Ok(_) | Err(KubeError::Refused { status: 404, .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }
}

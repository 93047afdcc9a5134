//! Changes objects of any kind without showing their data, which can be secret.

use serde_json::Value;

use super::kubectl::shown;
use crate::{
    actions::{Action, ActionContext, ActionError, Shown},
    guard::Impact,
    remote::{
        SecretBytes, clean,
        kube::{ApiAt, KubeError, bytes, encoded},
        short::word,
    },
};

/// The name of an object in the core group or in `apps`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Object {
    /// In lower case, such as `secret`.
    pub kind: &'static str,
    pub namespace: String,
    pub name: String,
}

impl Object {
    pub fn new(kind: &'static str, namespace: &str, name: &str) -> Self {
        Self { kind, namespace: clean::line(namespace), name: clean::line(name) }
    }

    pub fn of(kind: &'static str, value: &Value) -> Self {
        let field = |name: &str| value["metadata"][name].as_str().unwrap_or_default();
        Self::new(kind, field("namespace"), field("name"))
    }

    pub fn path(&self) -> String {
        let group = if ["secret", "configmap"].contains(&self.kind) { "api/v1" } else { "apis/apps/v1" };
        format!("/{group}/namespaces/{}/{}s/{}", encoded(&self.namespace), self.kind, encoded(&self.name))
    }

    fn arguments(&self, verb: &str) -> String {
        format!("-n {} {verb} {} {}", word(&self.namespace), self.kind, word(&self.name))
    }
}

impl std::fmt::Display for Object {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let separator = if self.namespace.is_empty() { "" } else { "/" };
        write!(f, "{} {}{separator}{}", self.kind, self.namespace, self.name)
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
        let command = format!("{}  # {}", self.object.arguments("edit"), clean::line(&self.entries.join(", ")));
        shown(&self.at, tr!("update {what}", what = self.object), [command])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        cx.api(&self.at).await?.merge(&self.object.path(), &self.patch).await?;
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
        shown(&self.at, tr!("delete {what}", what = self.object), [self.object.arguments("delete")])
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
        let commands = self.objects.iter().map(|object| format!("{} -p {patch}", object.arguments("patch")));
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

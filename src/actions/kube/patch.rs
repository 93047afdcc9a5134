//! Changes some fields of an object.

use serde_json::Value;

use super::kubectl::{kubectl, shown};
use crate::{
    actions::{Action, ActionContext, ActionError, Shown},
    guard::Impact,
    remote::{
        kube::{ApiAt, bytes},
        script::shell::q,
        short::word,
    },
};

#[derive(Debug, Clone)]
pub struct PatchObject {
    pub at: ApiAt,
    /// Path in the API.
    pub object: String,
    /// `configmap NAME`, for display only.
    pub what: String,
    pub namespace: String,
    pub patch: Value,
}

impl PatchObject {
    /// Names the field, but not its value: a whole file or a list of containers can contain secrets.
    fn short(&self) -> String {
        let namespace = word(&self.namespace);
        let object = word(&self.what.replacen(' ', "/", 1));
        let mut field = Vec::new();
        let mut value = &self.patch;
        while let Some((key, inner)) =
            value.as_object().and_then(|fields| fields.iter().max_by_key(|(key, _)| *key != "metadata"))
        {
            field.push(key.as_str());
            value = inner;
        }
        if field.contains(&"annotations") {
            return format!("-n {namespace} patch {object} -p {}", word(&self.patch.to_string()));
        }
        format!("-n {namespace} edit {object}  # {}", word(&field.join(".")))
    }
}

impl Action for PatchObject {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.object.clone() }]
    }

    fn shown(&self) -> Shown {
        let Self { at, what, namespace, patch, .. } = self;
        let command = format!("-n {namespace} patch {what} --type merge -p {}", q(&patch.to_string()));
        let exact = shown(at, tr!("update {what}", what), [command]);
        Shown { short: vec![kubectl(&self.short())], ..exact }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        cx.merge_data(&cx.api(&self.at).await?, &self.object, &bytes(&self.patch)).await?;
        Ok(())
    }
}

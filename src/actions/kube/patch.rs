//! Changes some fields of an object.

use serde_json::Value;

use super::kubectl::shown;
use crate::{
    actions::{Action, ActionContext, ActionError, Shown},
    guard::Impact,
    remote::{
        kube::{ApiAt, bytes},
        script::shell::q,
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

impl Action for PatchObject {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.object.clone() }]
    }

    fn shown(&self) -> Shown {
        let Self { at, what, namespace, patch, .. } = self;
        let command = format!("-n {namespace} patch {what} --type merge -p {}", q(&patch.to_string()));
        shown(at, tr!("update {what}", what), [command])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        cx.api(&self.at).await?.merge(&self.object, &bytes(&self.patch)).await?;
        Ok(())
    }
}

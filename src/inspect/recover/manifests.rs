//! The objects of a recovery as YAML. The API decodes those in protobuf, in a dry run.

use serde_json::{Value, json};

use super::{
    Id, Item, Salvage, all_at_once, essence,
    item::remove_job_identity,
    services::{allocations, remove_at},
};
use crate::{
    formats::yaml,
    remote::kube::{KubeError, KubeLook},
};

/// The object's own namespace can be gone. This one always exists, and admission policies usually exempt it.
const STAND_IN: &str = "kube-system";

async fn decoded(api: &KubeLook, item: &Item) -> Result<Value, KubeError> {
    let own = &item.object.json;
    if item.object.is_decoded() {
        return Ok(own.clone());
    }
    let mut id = Id { name: "banister-dry-run".into(), ..item.id.clone() };
    let mut object = item.object.clone();
    object.json["metadata"]["name"] = id.name.as_str().into();
    if !id.namespace.is_empty() {
        id.namespace = STAND_IN.into();
        object.json["metadata"]["namespace"] = STAND_IN.into();
    }
    // Admission would change a pod, and refuse it without its ServiceAccount. It ignores a template.
    let is_pod = id.resource == "pods";
    if is_pod {
        id.resource = "podtemplates".into();
        let (metadata, spec) = (&object.json["metadata"], &own["spec"]);
        object.json =
            json!({ "apiVersion": "v1", "kind": "PodTemplate", "metadata": metadata, "template": { "spec": spec } });
    }
    // A terminating Service still has its address and its ports.
    let allocated = if id.resource == "services" { allocations(own) } else { Vec::new() };
    for pointer in
        allocated.iter().filter(|pointer| !pointer.contains("clusterIP") || own["spec"]["clusterIP"] != "None")
    {
        remove_at(&mut object.json, pointer);
    }
    let mut whole = essence(&api.dry_run_create(&id.place(object.api_version()).list, &object).await?);
    if is_pod {
        whole = json!({ "apiVersion": "v1", "kind": "Pod", "metadata": {}, "spec": whole["template"]["spec"] });
    }
    for pointer in allocated {
        remove_at(&mut whole, &pointer);
        if let Some(((parent, field), value)) = pointer.rsplit_once('/').zip(own.pointer(&pointer))
            && let Some(Value::Object(parent)) = whole.pointer_mut(parent)
        {
            parent.insert(field.into(), value.clone());
        }
    }
    if id.resource == "jobs" {
        remove_job_identity(&mut whole);
    }
    whole["metadata"] = own["metadata"].clone();
    Ok(whole)
}

impl Salvage {
    /// Whether [`Self::manifests`] include the data of a Secret.
    pub fn has_secrets(&self) -> bool {
        let replaced = self.replacements.iter().map(|one| &one.id);
        self.missing().map(|item| &item.id).chain(replaced).any(|id| id.resource == "secrets")
    }

    /// One YAML document for each object that would be created or replaced, in that order.
    pub async fn manifests(&self, api: &KubeLook) -> Result<Vec<String>, KubeError> {
        let created = all_at_once(self.missing().map(|item| decoded(api, item)).collect()).await?;
        let all = created.iter().chain(self.replacements.iter().map(|one| &one.after));
        Ok(all.map(|object| format!("---\n{}", yaml::for_kubectl(object))).collect())
    }
}

//! One object that returns: what the API gets, and what is added once its owners exist.

use serde_json::{Value, json};

use super::{Id, Place, id::DEFINITIONS};
use crate::remote::kube::StoredObject;

/// The annotation of a recovered object. Its value is the UID of the deleted one, by which a later run recognizes it.
pub(super) const MARK: &str = "banister/recovered-uid";

const SET_BY_API: [&str; 9] = [
    "uid",
    "resourceVersion",
    "generation",
    "creationTimestamp",
    "deletionTimestamp",
    "deletionGracePeriodSeconds",
    "selfLink",
    "managedFields",
    "ownerReferences",
];

/// They change without anyone editing the object.
const VOLATILE_ANNOTATIONS: [&str; 5] = [
    MARK,
    "control-plane.alpha.kubernetes.io/leader",
    "deployment.kubernetes.io/revision",
    "deprecated.daemonset.template.generation",
    "endpoints.kubernetes.io/last-change-trigger-time",
];

/// The order of creation. Everything that a pod or an operator looks for exists before it starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tier {
    Definitions,
    OfCluster,
    Foundations,
    /// A token Secret without its ServiceAccount is deleted, and a new address must not be one that another Service keeps.
    AfterFoundations,
    Workloads,
    Custom,
    /// They could refuse the other objects.
    Restrictions,
}

#[derive(Debug, Clone)]
pub struct Item {
    pub id: Id,
    pub place: Place,
    pub tier: Tier,
    /// Without its owners: the garbage collector would delete an object whose owner has a new UID.
    pub object: StoredObject,
    /// The UID that it had.
    pub uid: String,
    /// Its references to the owners that exist or return, each with the place of that owner.
    pub owners: Vec<(Value, Place)>,
    /// Its `managedFields`, if it was under server-side apply. The creation gives all fields to banister.
    pub managers: Option<Value>,
    /// The status that a custom resource gets.
    pub status: Option<Value>,
    /// The number of ready pods that it had, if it is a workload.
    pub ready: u64,
}

pub(super) fn uid(object: &StoredObject) -> &str {
    object.json["metadata"]["uid"].as_str().unwrap_or_default()
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(super) fn owners(object: &StoredObject) -> &[Value] {
    list(&object.json["metadata"]["ownerReferences"])
}

pub(super) fn has_selector(service: &StoredObject) -> bool {
    service.json["spec"]["selector"].as_object().is_some_and(|selector| !selector.is_empty())
}

pub(super) fn ready_pods(workload: &Value) -> u64 {
    workload["status"]["readyReplicas"].as_u64().or(workload["status"]["numberReady"].as_u64()).unwrap_or(0)
}

pub(super) fn is_token(object: &StoredObject) -> bool {
    object.is_secret() && object.json["type"] == "kubernetes.io/service-account-token"
}

/// Removes these fields from the object at a JSON pointer.
pub(super) fn remove(value: &mut Value, pointer: &str, fields: &[&str]) {
    if let Some(Value::Object(all)) = value.pointer_mut(pointer) {
        all.retain(|name, _| !fields.contains(&name.as_str()));
    }
}

/// Whether a controller creates it again, or it has finished.
pub(super) fn is_derived(id: &Id, object: &StoredObject) -> bool {
    let status = &object.json["status"];
    let has_ended = |one: &Value| one["status"] == "True" && (one["type"] == "Complete" || one["type"] == "Failed");
    let has_controller = owners(object).iter().any(|owner| owner["controller"] == true);
    owners(object).iter().any(|owner| owner["kind"] == "Pod" || owner["kind"] == "Node")
        || match id.resource.as_str() {
            "pods" => has_controller || status["phase"] == "Succeeded" || status["phase"] == "Failed",
            "jobs" => has_controller || list(&status["conditions"]).iter().any(has_ended),
            "replicasets" | "controllerrevisions" | "endpointslices" => has_controller,
            "configmaps" => id.name == "kube-root-ca.crt",
            _ => false,
        }
}

/// An object without what the API and the controllers add to it.
pub fn essence(object: &Value) -> Value {
    let mut own = object.clone();
    remove(&mut own, "", &["status"]);
    remove(&mut own, "/metadata", &SET_BY_API);
    remove(&mut own, "/metadata/annotations", &VOLATILE_ANNOTATIONS);
    if own["metadata"]["annotations"] == json!({}) {
        remove(&mut own, "/metadata", &["annotations"]);
    }
    own
}

/// Removes the labels and the selector that the API derives from the UID of a Job.
pub(super) fn remove_job_identity(job: &mut Value) {
    const LABELS: [&str; 4] =
        ["controller-uid", "batch.kubernetes.io/controller-uid", "job-name", "batch.kubernetes.io/job-name"];
    if job["spec"]["manualSelector"] != true {
        remove(job, "/spec", &["selector"]);
        remove(job, "/metadata/labels", &LABELS);
        remove(job, "/spec/template/metadata/labels", &LABELS);
    }
}

fn tier(id: &Id, object: &StoredObject) -> Tier {
    match id.resource.as_str() {
        "namespaces" | DEFINITIONS => Tier::Definitions,
        "resourcequotas" | "apiservices.apiregistration.k8s.io" => Tier::Restrictions,
        other if other.ends_with("webhookconfigurations") || other.ends_with("admissionpolicybindings") => {
            Tier::Restrictions
        }
        _ if id.plural().ends_with("networkpolicies") => Tier::Foundations,
        _ if id.is_custom() => Tier::Custom,
        _ if id.namespace.is_empty() => Tier::OfCluster,
        _ if is_token(object) => Tier::AfterFoundations,
        "rolebindings" => Tier::AfterFoundations,
        "serviceaccounts"
        | "roles"
        | "limitranges"
        | "persistentvolumeclaims"
        | "configmaps"
        | "secrets"
        | "services"
        | "endpoints" => Tier::Foundations,
        _ => Tier::Workloads,
    }
}

impl Item {
    /// Its owners and its status are still to be set.
    pub(super) fn new(id: Id, old: &StoredObject) -> Self {
        let managers = &old.json["metadata"]["managedFields"];
        let is_applied = list(managers).iter().any(|manager| manager["operation"] == "Apply");
        let mut object = old.clone();
        object.json = essence(&old.json);
        let json = &mut object.json;
        if !json["metadata"]["annotations"].is_object() {
            json["metadata"]["annotations"] = json!({});
        }
        json["metadata"]["annotations"][MARK] = uid(old).into();
        match id.resource.as_str() {
            // The old token names the old UID of its ServiceAccount. The controller issues a new one.
            "secrets" if is_token(old) => {
                remove(json, "", &["data"]);
                remove(json, "/metadata/annotations", &["kubernetes.io/service-account.uid"]);
                remove(json, "/metadata/labels", &["kubernetes.io/legacy-token-invalid-since"]);
            }
            "jobs" => remove_job_identity(json),
            "cronjobs" if json["spec"].is_object() => json["spec"]["suspend"] = true.into(),
            "pods" => remove(json, "/spec", &["ephemeralContainers"]),
            // With them, the claim would be Lost, because its volume does not name its new UID.
            "persistentvolumeclaims" => remove(
                json,
                "/metadata/annotations",
                &["pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller"],
            ),
            _ => {}
        }
        Self {
            place: id.place(old.api_version()),
            tier: tier(&id, old),
            object,
            uid: uid(old).into(),
            owners: Vec::new(),
            managers: is_applied.then(|| managers.clone()),
            status: None,
            ready: if id.is_custom() { 0 } else { ready_pods(&old.json) },
            id,
        }
    }

    /// Whether it is the ServiceAccount that Kubernetes creates in each new namespace.
    pub fn is_default_account(&self) -> bool {
        self.id.resource == "serviceaccounts" && self.id.name == "default"
    }

    /// The volume of a claim.
    pub fn volume(&self) -> Option<&str> {
        self.object.json["spec"]["volumeName"].as_str().filter(|_| self.id.resource == "persistentvolumeclaims")
    }
}

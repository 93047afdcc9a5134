//! etcd can have an object in a version that the API no longer serves, or only serves as deprecated.

use serde_json::{Value, json};

use super::item::remove;
use crate::remote::kube::StoredObject;

/// The beta versions whose fields are those of `v1`, with the minor version of Kubernetes that has added `v1`.
const SAME_AS_V1: [(&str, u16); 5] = [
    ("apiregistration.k8s.io/v1beta1", 10),
    ("batch/v1beta1", 21),
    ("policy/v1beta1", 21),
    ("rbac.authorization.k8s.io/v1beta1", 8),
    ("scheduling.k8s.io/v1beta1", 14),
];

/// Converts an object to `v1`, if it is in a beta version that banister can convert.
pub(super) fn modernize(object: &mut StoredObject, minor: u16) {
    let stored = object.api_version().to_owned();
    let is_same = SAME_AS_V1.iter().any(|(version, since)| *version == stored && minor >= *since);
    // Even the newest apiservers store definitions in this version.
    let is_definition =
        stored == "apiextensions.k8s.io/v1beta1" && object.json["spec"]["preserveUnknownFields"] != true;
    if is_definition && minor >= 16 {
        convert_definition(&mut object.json["spec"]);
    } else if !is_same || object.kind() == "PodSecurityPolicy" {
        return;
    }
    object.json["apiVersion"] = stored.trim_end_matches("beta1").into();
}

/// In `v1`, each version has its own copy of the settings that all share.
fn convert_definition(spec: &mut Value) {
    const SHARED: [(&str, &str); 4] = [
        ("validation", "schema"),
        ("subresources", "subresources"),
        ("additionalPrinterColumns", "additionalPrinterColumns"),
        ("selectableFields", "selectableFields"),
    ];
    let old = spec.clone();
    remove(spec, "", &["version"]);
    remove(spec, "", &SHARED.map(|(name, _)| name));
    let versions = spec.get_mut("versions").and_then(Value::as_array_mut).into_iter().flatten();
    for version in versions.filter_map(Value::as_object_mut) {
        version.extend(SHARED.iter().filter_map(|(from, to)| Some(((*to).to_owned(), old.get(from)?.clone()))));
        let columns = version.get_mut("additionalPrinterColumns").and_then(Value::as_array_mut).into_iter().flatten();
        for column in columns.filter_map(Value::as_object_mut) {
            let path = column.shift_remove("JSONPath");
            column.extend(path.map(|path| ("jsonPath".to_owned(), path)));
        }
    }
    let conversion = &old["conversion"];
    if conversion["strategy"] == "Webhook" {
        let webhook = json!({
            "clientConfig": conversion["webhookClientConfig"],
            "conversionReviewVersions": conversion["conversionReviewVersions"],
        });
        spec["conversion"] = json!({ "strategy": "Webhook", "webhook": webhook });
    }
}

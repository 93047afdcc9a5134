//! Requests for the objects of applications that the simulator only stores, whatever their kind.

use serde_json::{Value, json};

use super::{api::Reply, resources::Request};

impl Request<'_> {
    /// `None` if the request is for the control plane, or for a list that the simulator computes.
    pub(super) fn of_applications(&mut self, parts: &[&str]) -> Option<Result<Reply, Reply>> {
        let (["api", "v1", rest @ ..] | ["apis", _, _, rest @ ..]) = parts else { return None };
        let (kind, rest) = match *rest {
            ["namespaces", "kube-system" | "kube-node-lease" | "kube-public" | "default", ..] => return None,
            ["namespaces", _, "pods" | "poddisruptionbudgets", ..] if self.asked.method == "GET" => return None,
            ["namespaces", _, kind, ref rest @ ..]
            | [kind @ ("namespaces" | "persistentvolumes" | "services"), ref rest @ ..] => (kind, rest),
            _ => return None,
        };
        let path = format!("/{}", parts.join("/"));
        Some(match (rest, self.asked.method) {
            ([], "POST") => self.create(kind, &path),
            ([], _) if parts == ["api", "v1", "services"] => self.list(kind, "/services"),
            ([], _) => self.list(kind, &path),
            ([name], _) => self.object(kind, &path, name),
            _ => return None,
        })
    }
}

/// JSON Merge Patch (RFC 7386).
pub(super) fn merge(value: &mut Value, patch: &Value) {
    let Some(fields) = patch.as_object() else {
        *value = patch.clone();
        return;
    };
    if !value.is_object() {
        *value = json!({});
    }
    for (key, field) in fields {
        if field.is_null() {
            if let Some(object) = value.as_object_mut() {
                object.remove(key);
            }
        } else {
            merge(&mut value[key.as_str()], field);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_merge_patch_is_merged_as_rfc_7386_says() {
        let mut value = json!({ "a": { "b": 1, "c": 2 }, "l": [1, 2] });
        merge(&mut value, &json!({ "a": { "b": null, "d": { "e": 3 } }, "l": [3] }));
        assert_eq!(value, json!({ "a": { "c": 2, "d": { "e": 3 } }, "l": [3] }));
    }
}

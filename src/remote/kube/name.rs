//! The name of an object in the API.

use serde_json::Value;

use super::encoded;
use crate::remote::clean;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Object {
    /// In lower case, such as `secret`.
    pub kind: String,
    pub namespace: String,
    pub name: String,
}

impl Object {
    pub fn new(kind: &str, namespace: &str, name: &str) -> Self {
        Self { kind: clean::line(kind).to_lowercase(), namespace: clean::line(namespace), name: clean::line(name) }
    }

    pub fn of(kind: &str, value: &Value) -> Self {
        let field = |name: &str| value["metadata"][name].as_str().unwrap_or_default();
        Self::new(kind, field("namespace"), field("name"))
    }

    /// The path of a Secret, a ConfigMap or an object of the group `apps`.
    pub fn path(&self) -> String {
        let group = if ["secret", "configmap"].contains(&self.kind.as_str()) { "api/v1" } else { "apis/apps/v1" };
        format!("/{group}/namespaces/{}/{}s/{}", encoded(&self.namespace), encoded(&self.kind), encoded(&self.name))
    }
}

impl std::fmt::Display for Object {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let separator = if self.namespace.is_empty() { "" } else { "/" };
        write!(f, "{} {}{separator}{}", self.kind, self.namespace, self.name)
    }
}

//! The pods that a drain moves.

use std::fmt;

use serde_json::Value;

use super::{KubeError, KubeLook, encoded};
use crate::remote::clean;

/// A pod that must leave its node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evictable {
    pub namespace: String,
    pub name: String,
    /// Whether a controller starts it again on another node.
    pub has_owner: bool,
}

impl Evictable {
    fn read(pod: &Value) -> Option<Self> {
        let meta = &pod["metadata"];
        let owner = meta["ownerReferences"][0]["kind"].as_str();
        let is_static = meta["annotations"]["kubernetes.io/config.source"] == "file";
        let stays = is_static
            || owner == Some("DaemonSet")
            || matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"));
        let namespace = clean::line(meta["namespace"].as_str()?);
        let name = clean::line(meta["name"].as_str()?);
        (!stays).then_some(Self { namespace, name, has_owner: owner.is_some() })
    }

    pub async fn on(api: &KubeLook, node: &str) -> Result<Vec<Self>, KubeError> {
        let path = format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{}", encoded(node));
        let list = api.find(&path).await?.unwrap_or_default();
        Ok(list["items"].as_array().into_iter().flatten().filter_map(Self::read).collect())
    }
}

impl fmt::Display for Evictable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

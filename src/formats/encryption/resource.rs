//! The resource that a key in etcd belongs to, and the patterns that select it in an `EncryptionConfiguration`.

use std::fmt;

/// Keys do not contain the group of most built-in resources. These are in the core group.
const CORE: [&str; 15] = [
    "configmaps",
    "endpoints",
    "events",
    "limitranges",
    "namespaces",
    "nodes",
    "persistentvolumeclaims",
    "persistentvolumes",
    "pods",
    "podtemplates",
    "replicationcontrollers",
    "resourcequotas",
    "secrets",
    "serviceaccounts",
    "services",
];

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Resource {
    name: String,
    /// Empty for the core group, and `None` if the key does not tell it.
    group: Option<String>,
}

/// How a pattern selects a resource. The apiserver uses the most specific match, which is the first one here.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Match {
    Name,
    Group,
    All,
    /// A wildcard for a group to which the resource may belong.
    Possible,
}

impl Resource {
    pub fn secrets() -> Self {
        Self { name: "secrets".into(), group: Some(String::new()) }
    }

    /// The directories below etcd's prefix that can hold the resource with this name in an `EncryptionConfiguration`. There are none
    /// for a wildcard, and for the few built-in resources that are stored under another name.
    pub fn directories(pattern: &str) -> Vec<String> {
        const RENAMED: [&str; 6] =
            ["services", "endpoints", "nodes", "replicationcontrollers", "ingresses", "podsecuritypolicies"];
        let (name, group) = pattern.split_once('.').unwrap_or((pattern, ""));
        let is_builtin = !group.contains('.') || group.ends_with(".k8s.io");
        if pattern.contains('*') || (is_builtin && RENAMED.contains(&name)) {
            return Vec::new();
        }
        [is_builtin.then(|| name.to_owned()), group.contains('.').then(|| format!("{group}/{name}"))]
            .into_iter()
            .flatten()
            .collect()
    }

    /// Returns `None` for a key that is not an API object. `prefix` is the value of `--etcd-prefix`.
    pub fn of_key(key: &str, prefix: &str) -> Option<Self> {
        Self::with_name(key, prefix).map(|(resource, _)| resource)
    }

    /// Like [`Self::of_key`], with the rest of the key: `NAME` or `NAMESPACE/NAME`.
    pub fn with_name<'k>(key: &'k str, prefix: &str) -> Option<(Self, &'k str)> {
        let below = key.trim_start_matches('/').strip_prefix(prefix.trim_matches('/'))?;
        let (first, rest) = below.strip_prefix('/')?.split_once('/')?;
        let (second, after_second) = rest.split_once('/').unwrap_or((rest, ""));
        let (name, rest) = match (first, second) {
            ("masterleases" | "peerserverleases" | "ranges", _) => return None,
            (group, name) if group.contains('.') => {
                return Some((Self { name: name.into(), group: Some(group.into()) }, after_second));
            }
            ("services", "endpoints") => ("endpoints", after_second),
            ("services", "specs") => ("services", after_second),
            ("minions", _) => ("nodes", rest),
            ("controllers", _) => ("replicationcontrollers", rest),
            ("ingress", _) => ("ingresses", rest),
            ("podsecuritypolicy", _) => ("podsecuritypolicies", rest),
            (name, _) => (name, rest),
        };
        Some((Self { name: name.into(), group: CORE.contains(&name).then(String::new) }, rest))
    }

    pub(super) fn matched_by(&self, pattern: &str) -> Option<Match> {
        let (name, group) = pattern.split_once('.').unwrap_or((pattern, ""));
        let group_fits = self.group.as_ref().map_or(!group.is_empty(), |own| own == group);
        match (name, group) {
            ("*", "*") => Some(Match::All),
            _ if !group_fits => None,
            ("*", _) if self.group.is_none() => Some(Match::Possible),
            ("*", _) => Some(Match::Group),
            _ => (name == self.name).then_some(Match::Name),
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.group.as_deref() {
            None | Some("") => f.write_str(&self.name),
            Some(group) => write!(f, "{}.{group}", self.name),
        }
    }
}

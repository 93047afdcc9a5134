//! What the operator wants to get back.

use std::{fmt, path::PathBuf, str::FromStr};

use super::{Id, id::DEFINITIONS};

/// kubectl's short names.
const SHORT: [(&str, &str); 18] = [
    ("cj", "cronjobs"),
    ("cm", "configmaps"),
    ("crd", "customresourcedefinitions"),
    ("deploy", "deployments"),
    ("ds", "daemonsets"),
    ("ep", "endpoints"),
    ("hpa", "horizontalpodautoscalers"),
    ("ing", "ingresses"),
    ("netpol", "networkpolicies"),
    ("ns", "namespaces"),
    ("pdb", "poddisruptionbudgets"),
    ("pv", "persistentvolumes"),
    ("pvc", "persistentvolumeclaims"),
    ("quota", "resourcequotas"),
    ("sa", "serviceaccounts"),
    ("sc", "storageclasses"),
    ("sts", "statefulsets"),
    ("svc", "services"),
];

/// `KIND/NAME`, with a kind in the singular or the plural, or with its short name. A group can follow the kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Named {
    kind: String,
    name: String,
}

impl FromStr for Named {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_part =
            |part: &str| (1..=320).contains(&part.len()) && !part.contains(|c: char| c == '/' || c.is_control());
        match text.split_once('/') {
            Some((kind, name)) if is_part(kind) && is_part(name) => {
                Ok(Self { kind: kind.to_lowercase(), name: name.into() })
            }
            _ => Err(tr!("expected a kind and a name, such as secret/database; for a namespace, use --namespace")),
        }
    }
}

impl From<&Id> for Named {
    fn from(id: &Id) -> Self {
        Self { kind: id.resource.clone(), name: id.name.clone() }
    }
}

impl fmt::Display for Named {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Id::of_cluster(&self.kind, &self.name).fmt(f)
    }
}

impl Named {
    pub(super) fn matches(&self, id: &Id) -> bool {
        self.name == id.name && self.is_of(&id.resource)
    }

    fn is_of(&self, resource: &str) -> bool {
        let (word, group) = self.kind.split_once('.').unwrap_or((&self.kind, ""));
        let (plural, own_group) = resource.split_once('.').unwrap_or((resource, ""));
        let is_kind = SHORT.contains(&(word, plural))
            || plural.strip_prefix(word).is_some_and(|end| ["", "s", "es"].contains(&end))
            || word.strip_suffix('y').is_some_and(|stem| plural.strip_prefix(stem) == Some("ies"));
        // The keys of most built-in resources have no group.
        let is_built_in = own_group.is_empty() && (!group.contains('.') || group.ends_with(".k8s.io"));
        is_kind && (group.is_empty() || group == own_group || is_built_in)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Request {
    pub namespace: Option<String>,
    /// None stands for the whole namespace.
    pub objects: Vec<Named>,
    pub except: Vec<Named>,
    pub snapshot: Option<PathBuf>,
    pub identity: Option<PathBuf>,
    /// Whether objects that exist get their old content.
    pub replaces: bool,
    /// Whether objects that were deleted shortly before their namespace return too.
    pub includes_earlier: bool,
    /// Whether custom resources get their old status.
    pub includes_status: bool,
}

impl Request {
    /// Reads `namespace/NAME` as the whole namespace.
    #[must_use]
    pub fn normalized(self) -> Self {
        match &self.objects[..] {
            [only] if only.is_of("namespaces") => {
                Self { namespace: Some(only.name.clone()), objects: Vec::new(), ..self }
            }
            _ => self,
        }
    }

    pub fn whole_namespace(&self) -> Option<&str> {
        self.namespace.as_deref().filter(|_| self.objects.is_empty())
    }

    /// Whether an object can be wanted, or needed by one that is.
    pub(super) fn concerns(&self, id: &Id) -> bool {
        id.namespace.is_empty() || self.namespace.as_ref() == Some(&id.namespace) || self.names_definition_of(id)
    }

    pub(super) fn names_definition_of(&self, id: &Id) -> bool {
        self.objects.iter().any(|named| named.name == id.resource && named.is_of(DEFINITIONS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kind_is_understood_as_kubectl_understands_it() {
        let matches = |kind: &str, resource| {
            format!("{kind}/a").parse::<Named>().unwrap().matches(&Id::of_cluster(resource, "a"))
        };
        for (kind, resource) in [
            ("Secret", "secrets"),
            ("ingress", "ingresses"),
            ("NetworkPolicy.networking.k8s.io", "networkpolicies"),
            ("deploy", "deployments"),
            ("deployment.apps", "deployments"),
            ("crd", DEFINITIONS),
            ("cache", "caches.example.com"),
        ] {
            assert!(matches(kind, resource), "{kind}");
        }
        for (kind, resource) in [
            ("role", "rolebindings"),
            ("service.serving.knative.dev", "services"),
            ("cache.other.io", "caches.example.com"),
        ] {
            assert!(!matches(kind, resource), "{kind}");
        }
    }
}

//! The name of an object in etcd, and its path in the API.

use std::fmt;

use crate::{
    formats::encryption::Resource,
    remote::{clean, kube::encoded},
};

pub(super) const DEFINITIONS: &str = "customresourcedefinitions.apiextensions.k8s.io";

/// The cluster writes these resources by itself, and an old copy of one would be wrong.
const TRANSIENT: [&str; 10] = [
    "certificatesigningrequests",
    "csinodes",
    "csistoragecapacities",
    "events",
    "ipaddresses",
    "leasecandidates",
    "leases",
    "nodes",
    "resourceslices",
    "volumeattachments",
];

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Id {
    /// Empty for a cluster-scoped object.
    pub namespace: String,
    /// The plural, with the group if etcd's keys have that: `secrets`, `widgets.example.com`.
    pub resource: String,
    pub name: String,
}

/// Where the API serves an object.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The path of the objects of its resource and namespace.
    pub list: String,
    pub name: String,
}

impl Place {
    pub fn path(&self) -> String {
        format!("{}/{}", self.list, encoded(&self.name))
    }
}

impl Id {
    /// `prefix` is the apiserver's `--etcd-prefix`.
    pub fn of_key(key: &str, prefix: &str) -> Option<Self> {
        let (resource, rest) = Resource::with_name(key, prefix)?;
        let (namespace, name) = rest.split_once('/').unwrap_or(("", rest));
        let id = Self { namespace: namespace.into(), resource: resource.to_string(), name: name.into() };
        (!name.is_empty() && !name.contains('/')).then_some(id)
    }

    pub(super) fn of_cluster(resource: &str, name: &str) -> Self {
        Self { namespace: String::new(), resource: resource.into(), name: name.into() }
    }

    /// banister's own test objects and its record of restarts count too, because it deletes them on purpose.
    pub(super) fn is_transient(&self) -> bool {
        let is_own = self.name.starts_with("banister-canary")
            || (self.resource == "configmaps" && ["banister-restore-test", "banister-restarts"].contains(&&*self.name));
        TRANSIENT.contains(&self.resource.as_str()) || (self.namespace == "kube-system" && is_own)
    }

    pub fn is_namespace(&self) -> bool {
        self.resource == "namespaces"
    }

    pub(super) fn is_custom(&self) -> bool {
        self.resource.contains('.') && ![DEFINITIONS, "apiservices.apiregistration.k8s.io"].contains(&&*self.resource)
    }

    pub(super) fn plural(&self) -> &str {
        self.resource.split('.').next().unwrap_or_default()
    }

    /// The Service of the same name, if these are Endpoints.
    pub(super) fn service(&self) -> Option<Self> {
        (self.resource == "endpoints").then(|| Self { resource: "services".into(), ..self.clone() })
    }

    pub fn place(&self, api_version: &str) -> Place {
        let root = if api_version.contains('/') { "apis" } else { "api" };
        let version = api_version.split('/').map(encoded).collect::<Vec<_>>().join("/");
        let namespace =
            if self.namespace.is_empty() { String::new() } else { format!("namespaces/{}/", encoded(&self.namespace)) };
        Place { list: format!("/{root}/{version}/{namespace}{}", encoded(self.plural())), name: self.name.clone() }
    }
}

/// As kubectl and `banister recover` accept it, without the namespace.
impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:.320}", clean::line(&format!("{}/{}", self.resource, self.name)))
    }
}

//! How the operator names workloads.

use std::str::FromStr;

use crate::remote::kube::Object;

/// `NAMESPACE/NAME` of a controller, or of a pod that has none.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct WorkloadName {
    namespace: String,
    name: String,
}

impl WorkloadName {
    pub fn of(object: &Object) -> Self {
        Self { namespace: object.namespace.clone(), name: object.name.clone() }
    }
}

impl FromStr for WorkloadName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_valid = |part: &str| {
            !part.is_empty() && part.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c))
        };
        match text.trim().split_once('/') {
            Some((namespace, name)) if is_valid(namespace) && is_valid(name) => {
                Ok(Self { namespace: namespace.into(), name: name.into() })
            }
            _ => Err(tr!("name each workload as NAMESPACE/NAME, such as shop/database")),
        }
    }
}

impl std::fmt::Display for WorkloadName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// A value of `--accept-old-ca`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Accepted {
    All,
    Named(WorkloadName),
}

impl Accepted {
    pub fn covers(&self, object: &Object) -> bool {
        match self {
            Self::All => true,
            Self::Named(name) => *name == WorkloadName::of(object),
        }
    }
}

impl FromStr for Accepted {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "all" { Ok(Self::All) } else { text.parse().map(Self::Named) }
    }
}

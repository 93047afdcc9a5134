//! The operator's choice of the pods that a drain may evict although that loses data or interrupts an application.

use std::str::FromStr;

/// `NAMESPACE/NAME`, where the name can end with `*`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodPattern(String);

impl PodPattern {
    fn matches(&self, pod: &str) -> bool {
        self.0.strip_suffix('*').map_or(self.0 == pod, |start| pod.starts_with(start))
    }
}

impl FromStr for PodPattern {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let is_name =
            |name: &str| name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "-.".contains(c));
        let is_valid = text.split_once('/').is_some_and(|(namespace, name)| {
            !namespace.is_empty()
                && !name.is_empty()
                && is_name(namespace)
                && is_name(name.strip_suffix('*').unwrap_or(name))
        });
        if is_valid {
            Ok(Self(text.into()))
        } else {
            Err(tr!("expected a namespace and a pod, such as shop/db-0 or shop/web-*"))
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Evictions {
    /// Only the pods that `--evict` names.
    Named(Vec<PodPattern>),
    /// The terminal UI names such pods in the plan, and asks before the drain.
    Prompted,
}

impl Default for Evictions {
    fn default() -> Self {
        Self::Named(Vec::new())
    }
}

impl Evictions {
    /// The patterns that match none of these pods.
    pub fn unmatched(&self, pods: &[String]) -> Vec<&str> {
        let Self::Named(patterns) = self else { return Vec::new() };
        patterns.iter().filter(|one| !pods.iter().any(|pod| one.matches(pod))).map(|one| one.0.as_str()).collect()
    }

    /// Whether a plan may include the pod `NAMESPACE/NAME`.
    pub fn allow(&self, pod: &str) -> bool {
        match self {
            Self::Named(patterns) => patterns.iter().any(|one| one.matches(pod)),
            Self::Prompted => true,
        }
    }
}

//! Subject alternative names, and how two lists of them differ.

use std::{collections::BTreeSet, fmt, net::IpAddr};

use super::with_added;

/// A subject alternative name.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum San {
    Ip(IpAddr),
    /// Lower case.
    Dns(String),
    /// Any other type as text (`email:…`, `URI:…`). Copied unchanged.
    Other(String),
}

impl fmt::Display for San {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ip(ip) => write!(f, "{ip}"),
            Self::Dns(name) | Self::Other(name) => f.write_str(name),
        }
    }
}

/// Differences between two lists of SANs, in the order of the certificates.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SanDiff {
    pub kept: Vec<San>,
    pub added: Vec<San>,
    pub dropped: Vec<San>,
    /// SANs that the old certificate lists more than once. The new one lists them once.
    pub deduplicated: Vec<San>,
}

impl SanDiff {
    pub fn between(old: &[San], new: &[San]) -> Self {
        let mut seen = BTreeSet::new();
        let (first, repeated): (Vec<_>, Vec<_>) = old.iter().cloned().partition(|san| seen.insert(san.clone()));
        let wanted: BTreeSet<_> = new.iter().collect();
        let (kept, dropped) = first.into_iter().partition(|san| wanted.contains(san));
        let added = with_added(new, &[]).into_iter().filter(|san| !seen.contains(san)).collect();
        Self { kept, added, dropped, deduplicated: with_added(&repeated, &[]) }
    }

    /// Ignores order and duplicates.
    pub fn is_same(&self) -> bool {
        self.added.is_empty() && self.dropped.is_empty()
    }
}

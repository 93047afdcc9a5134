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

impl San {
    /// The SAN that a client needs if it connects to this name or address.
    pub fn of_host(host: &str) -> Self {
        host.parse().map_or_else(|_| Self::Dns(host.to_lowercase()), Self::Ip)
    }

    /// Whether a certificate with these SANs is valid for this one, directly or through a wildcard.
    pub fn is_covered_by(&self, sans: &[Self]) -> bool {
        let wildcard = match self {
            Self::Dns(name) => name.split_once('.').map(|(_, domain)| Self::Dns(format!("*.{domain}"))),
            Self::Ip(_) | Self::Other(_) => None,
        };
        sans.contains(self) || wildcard.is_some_and(|wildcard| sans.contains(&wildcard))
    }
}

impl std::str::FromStr for San {
    type Err = super::PkiError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let is_mistyped_address = |name: &str| name.chars().all(|c| c.is_ascii_digit() || c == '.');
        match Self::of_host(text.trim_matches(['[', ']'])) {
            Self::Dns(name) if !super::issue::is_dns_name(&name) || is_mistyped_address(&name) => {
                Err(super::PkiError::BadSan { san: super::read::clean(text) })
            }
            san => Ok(san),
        }
    }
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

//! The old and the new keys of a rotation, and which of them each round trusts.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Purpose;
use crate::{
    formats::substitution::Bundle,
    pki::{CertInfo, token::PublicKey},
};

/// A state of a rotation. Any mix of two neighboring states works, so a round can be interrupted and can run backward.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Round {
    /// Only the old keys are trusted.
    Cancel,
    /// Both are trusted, and the old ones sign.
    Trust,
    /// Both are trusted, and the new ones sign.
    Switch,
    /// Only the new keys are trusted.
    Drop,
}

impl Round {
    /// The value of `--round` that leads here.
    pub fn name(self) -> &'static str {
        match self {
            Self::Cancel => "back",
            Self::Trust => "trust",
            Self::Switch => "switch",
            Self::Drop => "drop",
        }
    }

    pub fn next(self) -> Option<Self> {
        [Self::Trust, Self::Switch, Self::Drop].into_iter().find(|round| *round > self)
    }

    pub fn previous(self) -> Option<Self> {
        [Self::Switch, Self::Trust, Self::Cancel].into_iter().find(|round| *round < self)
    }

    pub fn trusts_both(self) -> bool {
        matches!(self, Self::Trust | Self::Switch)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replaced<T> {
    pub old: T,
    pub new: T,
}

impl<T> Replaced<T> {
    /// The one that signs in a round, followed by the other one.
    pub fn in_order(&self, round: Round) -> [&T; 2] {
        if round < Round::Switch { [&self.old, &self.new] } else { [&self.new, &self.old] }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RotatedCa {
    pub purposes: BTreeSet<Purpose>,
    pub certs: Replaced<CertInfo>,
    /// `None` if the old key is lost.
    pub bridge: Option<CertInfo>,
}

impl RotatedCa {
    /// The fingerprints of its old and its new key.
    pub fn key_pair(&self) -> [String; 2] {
        [&self.certs.old, &self.certs.new].map(|cert| cert.key_fingerprint.clone())
    }

    pub fn bundle(&self, round: Round) -> Bundle {
        let mut trusted = Vec::from(self.certs.in_order(round).map(CertInfo::clone));
        let retired = trusted.split_off(if round.trusts_both() { 2 } else { 1 });
        let needs_bridge = round == Round::Switch && self.purposes.contains(&Purpose::Kubernetes);
        Bundle { trusted, retired, bridge: self.bridge.clone().filter(|_| needs_bridge) }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rotation {
    /// The round that has begun last.
    pub round: Round,
    /// Whether it was reached from the round after it.
    pub is_backward: bool,
    pub cas: Vec<RotatedCa>,
    pub token_keys: Option<Replaced<PublicKey>>,
}

impl Rotation {
    pub fn purposes(&self) -> BTreeSet<Purpose> {
        let of_cas = self.cas.iter().flat_map(|ca| ca.purposes.iter().copied());
        of_cas.chain(self.token_keys.as_ref().map(|_| Purpose::ServiceAccount)).collect()
    }

    /// The fingerprints of the old and the new key, for each CA and for tokens.
    pub fn key_pairs(&self) -> impl Iterator<Item = [String; 2]> {
        let of_tokens = self.token_keys.iter().map(|keys| [keys.old.fingerprint(), keys.new.fingerprint()]);
        self.cas.iter().map(RotatedCa::key_pair).chain(of_tokens)
    }

    /// The value of `--round` that continues its last round.
    pub fn last_flag(&self) -> &'static str {
        if self.is_backward { "back" } else { self.round.name() }
    }
}

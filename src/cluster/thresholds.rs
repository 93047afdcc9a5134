//! The values from which a check warns and blocks.

use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Levels {
    pub warning: u16,
    pub blocker: u16,
}

impl fmt::Display for Levels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{},{}", self.warning, self.blocker)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Thresholds {
    pub cert_days: Levels,
    pub ca_days: Levels,
    /// Size of a database file, compared with its quota.
    pub db_percent: Levels,
    pub clock_seconds: Levels,
    pub learner_minutes: u16,
    /// For a hash, each member reads its whole database. So a larger one is not compared.
    pub hash_mib: u16,
}

impl Thresholds {
    pub const USUAL: Self = Self {
        cert_days: Levels { warning: 30, blocker: 7 },
        ca_days: Levels { warning: 365, blocker: 90 },
        db_percent: Levels { warning: 60, blocker: 80 },
        // NTP keeps hosts within milliseconds. 30 s break certificates and leases.
        clock_seconds: Levels { warning: 5, blocker: 30 },
        learner_minutes: 60,
        hash_mib: 256,
    };
}

impl Default for Thresholds {
    fn default() -> Self {
        Self::USUAL
    }
}

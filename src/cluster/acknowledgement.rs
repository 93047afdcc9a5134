//! A warning that the operators have accepted for a limited time.

use jiff::civil::{Date, date};

use super::{Code, HostName};

const DAY: i64 = 86_400;

/// An entry of `acknowledge` in the cluster file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Acknowledgement {
    pub code: Code,
    /// `None` covers every finding with this code.
    pub host: Option<HostName>,
    pub reason: String,
    /// The last day on which it applies, in UTC.
    pub until: Date,
}

impl Acknowledgement {
    pub fn covers(&self, code: Code, host: Option<&HostName>) -> bool {
        self.code == code && self.host.as_ref().is_none_or(|own| host.is_some_and(|host| host.plain() == own.as_str()))
    }

    /// The first moment at which it no longer applies, in seconds since the epoch.
    pub fn expiry(&self) -> i64 {
        self.until.duration_since(date(1970, 1, 1)).as_secs() + DAY
    }
}

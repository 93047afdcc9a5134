//! A problem or a note, with its reason and its fix.

use std::iter;

use super::Code;
use crate::cluster::HostName;

/// A certificate with fewer days left causes a warning, and is due for renewal.
pub const SOON_DAYS: i64 = 30;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Severity {
    Info,
    /// Needs attention, but does not stop the run.
    Warn,
    /// Stops the run, because continuing would be unsafe.
    Block,
}

/// A problem or a note from the preflight check or a safety check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub code: Code,
    pub severity: Severity,
    /// `None` if it concerns the whole cluster.
    pub host: Option<HostName>,
    /// Short description.
    pub what: String,
    /// Reason or consequence.
    pub why: String,
    /// Advice on how to fix it.
    pub fix: String,
    /// Findings that this one explains: fix this one, and they are gone.
    pub causes: Vec<Finding>,
}

impl Finding {
    /// For the safety check of a step.
    pub fn block(
        host: Option<&HostName>,
        what: impl Into<String>,
        why: impl Into<String>,
        fix: impl Into<String>,
    ) -> Self {
        let what = what.into();
        let why = why.into();
        let fix = fix.into();
        let code = Code::StepUnsafe;
        let severity = Severity::Block;
        let causes = Vec::new();
        Self { code, severity, host: host.cloned(), what, why, fix, causes }
    }

    /// Host and description, in one clean line.
    pub fn headline(&self) -> String {
        let host = self.host.as_ref().map(|host| format!("{host}: ")).unwrap_or_default();
        crate::remote::clean::line(&format!("{host}{}", self.what))
    }

    /// This finding, then those that it explains.
    pub fn with_causes(&self) -> impl Iterator<Item = &Self> {
        iter::once(self).chain(&self.causes)
    }

    /// The findings that this one explains, in one line. Empty if there are none.
    pub fn consequences(&self) -> String {
        // After a colon comes the reason, and that is this finding.
        let brief = |f: &Self| f.what.split([':', '：']).next().unwrap_or_default().to_owned();
        let one = |f: &Self| match &f.host {
            Some(host) if self.host.is_none() => format!("{host}: {}", brief(f)),
            _ => brief(f),
        };
        self.causes.iter().map(one).collect::<Vec<_>>().join("; ")
    }
}

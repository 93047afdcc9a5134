//! A problem or a note, with its reason and its fix.

use std::{iter, path::PathBuf};

use super::{Code, acknowledged::Acknowledged, function::ObjectFix, trace::Correction};
use crate::cluster::{HostName, Thresholds};

/// A certificate with fewer days left causes a warning, and is due for renewal.
pub const SOON_DAYS: i64 = Thresholds::USUAL.cert_days.warning as i64;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Severity {
    Info,
    /// Needs attention, but does not stop the run.
    Warn,
    /// Stops the run, because continuing would be unsafe.
    Block,
}

/// What a finding is about, besides its host. Rules link findings by it, and never by their texts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    File(PathBuf),
    /// Components or static pods, by their names.
    Components(Vec<String>),
    /// An etcd member, by its ID.
    Member(u64),
    /// The address that its host used to have.
    FormerAddress(std::net::IpAddr),
    /// The address that its kubelet registers.
    NodeAddress,
    /// The separate clusters into which etcd has split.
    Sides(Vec<super::split::Side>),
}

/// What banister can do about a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    Renew,
    ExtendCas,
    RotateCas,
    FollowAddresses,
    Defrag,
    BackUp,
    /// Apply the cluster file as it is.
    Apply,
    /// Let an empty master join again.
    Rejoin,
    /// Replace a dead master, if it cannot be started.
    Replace,
    /// Restore etcd, if the lost members cannot be started.
    Restore,
}

/// A problem or a note from the preflight check or a safety check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub code: Code,
    pub severity: Severity,
    /// `None` if it concerns the whole cluster.
    pub host: Option<HostName>,
    pub subject: Option<Subject>,
    /// `None` if only the operator can fix it.
    pub remedy: Option<Remedy>,
    /// The changes of files that end it, if they are known exactly.
    pub corrections: Vec<Correction>,
    /// The same for objects of the API.
    pub objects: Box<[ObjectFix]>,
    /// The pods of add-ons whose restart ends it.
    pub pods: Box<[crate::remote::kube::Object]>,
    /// The advice without `banister repair`, if that has a plan for it in the current state of the cluster.
    pub fix_by_hand: Option<Box<str>>,
    /// Set only in reports: see [`super::acknowledged`].
    pub acknowledged: Option<Acknowledged>,
    /// Short description.
    pub what: String,
    /// The description without its evidence, for the list of effects under a cause. `None` if that is all of `what`.
    pub brief: Option<String>,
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
        Self {
            code,
            severity,
            host: host.cloned(),
            subject: None,
            remedy: None,
            corrections: Vec::new(),
            objects: Box::default(),
            pods: Box::default(),
            fix_by_hand: None,
            acknowledged: None,
            what,
            brief: None,
            why,
            fix,
            causes,
        }
    }

    /// Whether the operator sees it without asking for all findings.
    pub fn is_prominent(&self) -> bool {
        self.severity > Severity::Info
            || self.acknowledged.is_some()
            || self.is_about_a_run()
            || self.code == Code::RunHistoryUnreadable
            || matches!(self.code, Code::PodsRejected | Code::VersionUntested | Code::MasterUnfinished)
    }

    /// Whether it reports a run that is in progress or has ended early, which can explain all other findings.
    pub fn is_about_a_run(&self) -> bool {
        matches!(self.code, Code::RunActive | Code::RunUnfinished)
    }

    pub fn is_repairable(&self) -> bool {
        self.fix_by_hand.is_some()
    }

    pub fn is_about_component(&self, name: &str) -> bool {
        matches!(&self.subject, Some(Subject::Components(names)) if names.iter().any(|own| own == name))
    }

    /// Whether it says that no host at all is reachable.
    pub fn is_about_no_connection(&self) -> bool {
        self.code == Code::HostNoAnswer && self.host.is_none()
    }

    /// Whether it says that the cluster file removes all masters. That only prevents applying the file.
    pub fn is_about_removing_all(&self) -> bool {
        self.code == Code::ClusterOrder && self.host.is_none()
    }

    /// Host and description, in one clean line.
    pub fn headline(&self) -> String {
        let host = self.host.as_ref().map(|host| format!("{host}: ")).unwrap_or_default();
        // The text of an error often begins with its host already.
        let what = self.what.strip_prefix(&host).unwrap_or(&self.what);
        crate::remote::clean::line(&format!("{host}{what}"))
    }

    /// Takes in a finding that follows from this one, with those that it explains. A cause is as severe as its worst effect.
    pub fn explain(&mut self, mut effect: Self) {
        self.severity = self.severity.max(effect.severity);
        let further = std::mem::take(&mut effect.causes);
        for effect in iter::once(effect).chain(further) {
            let same = self.causes.iter().rposition(|known| known.code == effect.code);
            self.causes.insert(same.map_or(self.causes.len(), |last| last + 1), effect);
        }
    }

    /// This finding, then those that it explains.
    pub fn with_causes(&self) -> impl Iterator<Item = &Self> {
        iter::once(self).chain(&self.causes)
    }

    /// The findings that this one explains, in one line. Empty if there are none.
    pub fn consequences(&self) -> String {
        let brief = |f: &Self| f.brief.as_ref().unwrap_or(&f.what).clone();
        let one = |same: &[Self]| {
            let hosts = same.iter().filter_map(|f| f.host.as_ref()).filter(|_| self.host.is_none());
            match hosts.map(HostName::as_str).collect::<Vec<_>>().join(", ") {
                hosts if hosts.is_empty() => brief(&same[0]),
                hosts => format!("{hosts}: {}", brief(&same[0])),
            }
        };
        self.causes.chunk_by(|a, b| brief(a) == brief(b)).map(one).collect::<Vec<_>>().join("; ")
    }
}

//! The five rules, and how the guard says that one of them is broken.

use crate::{
    cluster::HostName,
    inspect::{Code, Finding},
    remote::{RemoteError, kube::KubeError},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rule {
    RightCluster = 1,
    WholeVoters,
    OwnChanges,
    NothingDestroyed,
    TrueEnding,
}

impl Rule {
    fn name(self) -> &'static str {
        match self {
            Self::RightCluster => trs!("the right cluster"),
            Self::WholeVoters => trs!("voters stay intact"),
            Self::OwnChanges => trs!("only our own changes"),
            Self::NothingDestroyed => trs!("nothing is destroyed"),
            Self::TrueEnding => trs!("results are verified"),
        }
    }

    fn why(self) -> &'static str {
        match self {
            Self::RightCluster => trs!("the change would damage a host or node that it was not meant for"),
            Self::WholeVoters => trs!("etcd may lose quorum if a member loses its data, files or network access"),
            Self::OwnChanges => trs!("banister would overwrite or delete the work of another person or program"),
            Self::NothingDestroyed => trs!("etcd's data and private keys cannot be recreated"),
            Self::TrueEnding => trs!("it worked before this run, and the plan did not say that it would stop"),
        }
    }

    /// A refusal: the rule, what was found, and what to do.
    pub(super) fn broken(self, host: Option<&HostName>, found: &str, fix: impl Into<String>) -> Finding {
        let what = tr!("{found} (rule {number}: {name})", found, number = self as u8, name = self.name());
        Finding { code: Code::StepGuard, ..Finding::block(host, what, self.why(), fix) }
    }
}

#[derive(Debug, Clone)]
pub enum GuardError {
    Refused(Vec<Finding>),
    /// A host could not be read, so the guard cannot tell.
    Remote(RemoteError),
    Kube(KubeError),
}

impl From<RemoteError> for GuardError {
    fn from(error: RemoteError) -> Self {
        Self::Remote(error)
    }
}

impl From<KubeError> for GuardError {
    fn from(error: KubeError) -> Self {
        Self::Kube(error)
    }
}

impl GuardError {
    /// Fails if there is a finding.
    pub(super) fn unless_empty(findings: Vec<Finding>) -> Result<(), Self> {
        if findings.is_empty() { Ok(()) } else { Err(Self::Refused(findings)) }
    }
}

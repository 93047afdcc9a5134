//! The record of which tests of the cluster's function have passed, and why others did not run.

use std::collections::BTreeSet;

use crate::{inspect::Finding, remote::kube::KubeError};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Test {
    /// Stands for all others if the API does not respond.
    Api,
    Writes,
    Secrets,
    Webhooks,
    AggregatedApis,
    Nodes,
    Kubelets,
    Permissions,
    ControlPlanePods,
    PendingPods,
    Controllers,
    Dns,
    KubeProxy,
    Network,
    Services,
    Lookups,
    PodTraffic,
    NewPod,
}

impl Test {
    /// Its word in JSON, which never changes, and its name for the operator.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Api => ("api", trs!("everything that needs the API")),
            Self::Writes => ("writes", trs!("API writes")),
            Self::Secrets => ("secrets", "Secrets"),
            Self::Webhooks => ("webhooks", trs!("admission webhooks")),
            Self::AggregatedApis => ("aggregated-apis", trs!("aggregated APIs")),
            Self::Nodes => ("nodes", trs!("Node conditions")),
            Self::Kubelets => ("kubelets", trs!("access to kubelets")),
            Self::Permissions => ("permissions", trs!("component permissions")),
            Self::ControlPlanePods => ("control-plane-pods", trs!("control plane pods")),
            Self::PendingPods => ("pending-pods", trs!("pending pods")),
            Self::Controllers => ("controllers", trs!("the Deployment controller")),
            Self::Dns => ("dns", trs!("DNS pods")),
            Self::KubeProxy => ("kube-proxy", trs!("kube-proxy pods")),
            Self::Network => ("network", trs!("network plugin pods")),
            Self::Services => ("services", trs!("a connection to a Service")),
            Self::Lookups => ("lookups", trs!("DNS lookups")),
            Self::PodTraffic => ("pod-traffic", trs!("the traffic of pods")),
            Self::NewPod => ("new-pod", trs!("starting a pod")),
        }
    }

    pub fn word(self) -> &'static str {
        self.names().0
    }
}

/// The reason why a test did not run, or not completely.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    ApiDown,
    Forbidden,
    Unreadable,
    /// Something does not work yet, but it is too early to call that a fault.
    Starting,
    /// The cluster has nothing of this kind that banister recognizes.
    NotFound,
    OldVersion,
    /// A NetworkPolicy can refuse the test although it admits the applications.
    Policy,
    /// The test has only seen a part of the nodes or objects.
    Sampled,
    ReadOnly,
}

impl Gap {
    pub(super) fn of(error: &KubeError) -> Self {
        match error {
            KubeError::Refused { status: 403, .. } => Self::Forbidden,
            KubeError::Refused { status: 404, .. } => Self::NotFound,
            _ => Self::Unreadable,
        }
    }

    /// Its word in JSON, which never changes, and its text for the operator.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::ApiDown => ("api-down", trs!("banister cannot reach it")),
            Self::Forbidden => ("forbidden", trs!("no permission")),
            Self::Unreadable => ("unreadable", trs!("a request failed")),
            Self::Starting => ("starting", trs!("still starting")),
            Self::NotFound => ("not-found", trs!("none found")),
            Self::OldVersion => ("old-version", trs!("Kubernetes may be too old")),
            Self::Policy => ("policy", trs!("a NetworkPolicy may block the test")),
            Self::Sampled => ("sampled", trs!("beyond a sample")),
            Self::ReadOnly => ("read-only", trs!("the check is read-only")),
        }
    }

    pub fn word(self) -> &'static str {
        self.names().0
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Proof {
    passed: BTreeSet<Test>,
    /// Each of these has a finding, or follows from one.
    pub failed: BTreeSet<Test>,
    pub gaps: BTreeSet<(Gap, Test)>,
    /// `None` if the API does not respond.
    pub addons: Option<super::Addons>,
}

impl Proof {
    /// The tests that have passed everywhere, or on a whole sample.
    pub fn verified(&self) -> impl Iterator<Item = Test> {
        let is_open = |test: &Test| self.gaps.iter().any(|(gap, own)| own == test && *gap != Gap::Sampled);
        self.passed.difference(&self.failed).copied().filter(move |test| !is_open(test))
    }

    /// Whether a later check can tell more, because something is still starting.
    pub fn is_settling(&self) -> bool {
        self.gaps.iter().any(|(gap, _)| *gap == Gap::Starting)
    }

    pub fn verified_text(&self) -> Option<String> {
        Some(names(self.verified())).filter(|text| !text.is_empty())
    }

    /// One text for each reason, with its tests.
    pub fn gap_texts(&self) -> Vec<(Gap, String)> {
        let gaps = Vec::from_iter(&self.gaps);
        let describe = |same: &[&(Gap, Test)]| {
            let gap = same[0].0;
            (gap, format!("{} ({})", names(same.iter().map(|one| one.1)), gap.names().1))
        };
        gaps.chunk_by(|a, b| a.0 == b.0).map(describe).collect()
    }
}

fn names(tests: impl Iterator<Item = Test>) -> String {
    tests.map(|test| test.names().1).collect::<Vec<_>>().join(", ")
}

/// The results of some tests.
#[derive(Debug, Default)]
pub(in crate::inspect) struct Tested {
    pub(super) findings: Vec<Finding>,
    pub(super) proof: Proof,
}

impl Tested {
    /// A test that has run. It has passed if there are no findings.
    pub(super) fn of(test: Test, findings: impl IntoIterator<Item = Finding>) -> Self {
        let mut tested = Self { findings: Vec::from_iter(findings), proof: Proof::default() };
        let list = if tested.findings.is_empty() { &mut tested.proof.passed } else { &mut tested.proof.failed };
        list.insert(test);
        tested
    }

    pub(super) fn skipped(test: Test, gap: Gap) -> Self {
        Self::default().with_gap(test, Some(gap))
    }

    /// Adds a finding that does not make a test fail.
    pub(super) fn with_note(mut self, note: Option<Finding>) -> Self {
        self.findings.extend(note);
        self
    }

    pub(super) fn with_gap(mut self, test: Test, gap: Option<Gap>) -> Self {
        self.proof.gaps.extend(gap.map(|gap| (gap, test)));
        self
    }
}

impl FromIterator<Self> for Tested {
    fn from_iter<T: IntoIterator<Item = Self>>(parts: T) -> Self {
        let mut all = Self::default();
        for Self { findings, proof } in parts {
            all.findings.extend(findings);
            all.proof.passed.extend(proof.passed);
            all.proof.failed.extend(proof.failed);
            all.proof.gaps.extend(proof.gaps);
        }
        all
    }
}

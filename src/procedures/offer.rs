//! What is possible now, and why not: the menu of the cluster view, and `actions` in the JSON of a check.

use serde::Serialize;
use serde_json::{Value, json};

use super::{Goal, Listing, Masters, Procedure, Purpose, edits, history::Summary};
use crate::{
    change::settings::{Preset, Request},
    cluster::{Cluster, HostName, Node, file::Edit},
    inspect::{Finding, Observed, Severity},
};

/// What an offer depends on.
pub struct Situation<'a> {
    pub cluster: &'a Cluster,
    pub observed: &'a Observed,
    pub history: &'a Summary,
    /// In seconds since the epoch.
    pub time: i64,
}

/// A line of the menu.
#[derive(Debug, Clone)]
pub struct MenuLine {
    pub offer: Offer,
    pub purpose: Purpose,
    /// The ID of its procedure, which a search also finds.
    pub id: &'static str,
}

/// An action, and whether it is possible now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Offer {
    pub title: &'static str,
    pub verdict: Verdict,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    Recommended {
        note: String,
        next: Next,
    },
    Possible {
        note: String,
        next: Next,
    },
    /// By this finding of the preflight check.
    Blocked(Box<Finding>),
    /// Not possible or not needed, for this reason.
    No(String),
}

/// What follows when the operator chooses an offer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    Plan(Intent),
    /// The operator types a part of the edit.
    Ask {
        form: Form,
        /// Text that is there at first.
        proposal: String,
    },
    /// The operator chooses how the cluster gets along without its endpoint.
    AskWay(Vec<Way>),
    /// The operator has changed something outside of banister.
    CheckAgain,
    /// The operator chooses a host.
    AskHost(Vec<HostChoice>),
    /// The operator picks from the objects that were deleted or changed.
    AskObject,
}

/// What the operator types, with the edit so far.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Form {
    /// Names and addresses.
    NewMasters(Edit),
    Sans {
        is_removal: bool,
    },
    Settings {
        is_removal: bool,
        presets: Vec<Preset>,
    },
    /// Some of these hosts.
    RebootHosts(Vec<HostName>),
    RebootCommand,
    /// The version, and a directory with its files.
    Upgrade,
    /// Workloads, for a round of a rotation.
    Workloads {
        rotate: Box<super::Rotate>,
        choice: super::WorkloadChoice,
    },
    Endpoint {
        edit: Edit,
        /// Whether [`Self::NewMasters`] follows.
        is_replacement: bool,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Way {
    pub title: &'static str,
    pub note: String,
    pub next: Next,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostChoice {
    pub node: Node,
    pub next: Next,
}

/// A namespace or an object to recover. An added object is only listed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pick {
    pub label: String,
    pub note: String,
    pub intent: Option<Intent>,
}

/// A procedure to plan, with its change of the cluster file.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Intent {
    pub goal: Goal,
    pub edit: Edit,
}

impl Intent {
    /// With the cluster file as it is.
    pub fn of(goal: impl Into<Goal>) -> Self {
        Self { goal: goal.into(), edit: Edit::default() }
    }
}

impl Offer {
    /// `None` if it is not possible.
    pub fn next(&self) -> Option<&Next> {
        match &self.verdict {
            Verdict::Recommended { next, .. } | Verdict::Possible { next, .. } => Some(next),
            Verdict::Blocked(_) | Verdict::No(_) => None,
        }
    }
}

impl Next {
    pub(super) fn plan(goal: impl Into<Goal>) -> Self {
        Self::Plan(Intent::of(goal))
    }

    pub(super) fn edited(edit: Edit) -> Self {
        Self::Plan(Intent { goal: Masters.into(), edit })
    }

    pub(super) fn new_masters(edit: Edit) -> Self {
        Self::Ask { form: Form::NewMasters(edit), proposal: String::new() }
    }
}

impl Form {
    /// What follows, or how to correct the text.
    pub fn submit(&self, typed: &str) -> Result<Next, String> {
        match self {
            Self::NewMasters(edit) => Edit::adding(typed, None)
                .map(|new| Next::edited(Edit { add: new.add, ..edit.clone() }))
                .ok_or_else(|| tr!("Enter a short name and an IP address, such as: master04 10.0.0.14")),
            Self::Sans { is_removal } => super::Sans::typed(typed, *is_removal).map(Next::plan),
            Self::Settings { is_removal, presets } => {
                Request::typed(typed, *is_removal, presets.clone()).map(|request| Next::plan(super::Configure(request)))
            }
            Self::RebootHosts(known) => super::Reboot::of_hosts(typed, known).map(Next::plan),
            Self::RebootCommand => super::Reboot::with_command(typed).map(Next::plan),
            Self::Upgrade => super::Upgrade::typed(typed).map(Next::plan),
            Self::Workloads { rotate, choice } => rotate.choose(*choice, typed),
            Self::Endpoint { edit, is_replacement } => edit
                .with_endpoint(typed)
                .map(if *is_replacement { Next::new_masters } else { Next::edited })
                .ok_or_else(|| tr!("Enter a DNS name or an IP address with a port, such as: api.example.com:6443")),
        }
    }
}

#[derive(Serialize)]
struct ActionJson {
    id: &'static str,
    possible: bool,
    /// Why not.
    why: Option<String>,
}

impl ActionJson {
    fn new(id: &'static str, verdict: Verdict) -> Self {
        let why = match verdict {
            Verdict::Recommended { .. } | Verdict::Possible { .. } => None,
            Verdict::Blocked(finding) => Some(finding.what),
            Verdict::No(why) => Some(why),
        };
        Self { id, possible: why.is_none(), why }
    }
}

impl Situation<'_> {
    /// The edits of the cluster file, then the procedures. An action is listed even if it is blocked, so no digit changes.
    pub fn menu(&self) -> Vec<MenuLine> {
        let goals = Goal::all();
        let edits = goals.iter().flat_map(|goal| goal.edits(self).into_iter().map(move |offer| (goal, offer)));
        let listed = goals.iter().filter(|goal| goal.profile().listing == Listing::Always);
        let procedures = listed.filter_map(|goal| match goal {
            Goal::Recover(_) => None,
            Goal::Restore(_) => Some((goal, self.restore_or_recover(goal.offer(self)))),
            _ => Some((goal, goal.offer(self))),
        });
        let line = |(goal, offer): (&Goal, Offer)| MenuLine {
            offer: self.unless_running(offer),
            purpose: goal.purpose(),
            id: goal.id(),
        };
        edits.chain(procedures).map(line).collect()
    }

    /// Nothing is recommended while another run is changing the cluster.
    fn unless_running(&self, Offer { title, verdict }: Offer) -> Offer {
        let verdict = match verdict {
            Verdict::Recommended { next, .. } if self.observed.has_active_run() => {
                Verdict::Possible { note: tr!("wait: another run is in progress"), next }
            }
            verdict => verdict,
        };
        Offer { title, verdict }
    }

    /// These two share a line: a restore is for an etcd that has failed, and a recovery needs one that works.
    fn restore_or_recover(&self, restore: Offer) -> Offer {
        let recover = super::Recover::default().offer(self);
        if restore.next().is_none() && recover.next().is_some() { recover } else { restore }
    }

    /// The procedures, sorted by their ids, then the edits of the cluster file.
    pub fn as_json(&self) -> Vec<Value> {
        let mut goals = Goal::all();
        goals.retain(|goal| goal.profile().listing == Listing::Always);
        goals.sort_by_key(|goal| goal.id());
        let procedures = goals.iter().map(|goal| ActionJson::new(goal.id(), goal.offer(self).verdict));
        let none_is_empty = || Verdict::No("no master is empty, or another one is dead".into());
        let edits = [
            ActionJson::new("add-masters", edits::add(self)),
            ActionJson::new("rejoin", edits::rejoin(self).map_or_else(none_is_empty, |offer| offer.verdict)),
            ActionJson::new("remove", edits::remove(self)),
            ActionJson::new("replace", edits::replace(self)),
        ];
        procedures.chain(edits).map(|action| json!(action)).collect()
    }

    /// Members whose host and etcd do not answer.
    pub(super) fn dead(&self) -> Vec<&Node> {
        let is_dead =
            |node: &&Node| self.observed.host(&node.name).is_none() && self.observed.is_down(self.cluster, node);
        self.cluster.masters.keep.iter().chain(&self.cluster.masters.remove).filter(is_dead).collect()
    }

    /// The verdict if a master is dead.
    pub(super) fn blocked_by_dead(&self) -> Option<Verdict> {
        let dead = self.dead();
        let first = dead.first()?;
        Some(Verdict::No(match self.cluster.rejoins(first) {
            Some(empty) => tr!("blocked: rejoin {host} first", host = empty.name),
            None => tr!("blocked: start or replace {host} first", host = first.name),
        }))
    }

    /// The verdict if a finding is a blocker for this procedure.
    pub(super) fn blocked(&self, procedure: &dyn Procedure) -> Option<Verdict> {
        let blocks =
            |finding: &&Finding| procedure.severity_in(finding, self.cluster, self.observed) == Severity::Block;
        let first = self.observed.findings.iter().find(blocks)?;
        Some(Verdict::Blocked(Box::new(first.clone())))
    }

    /// The verdict if the last run was one of this procedure, and has ended early.
    pub(super) fn stopped(&self, procedure: &dyn Procedure) -> Option<Verdict> {
        let stopped = self.history.stopped.as_ref().filter(|stopped| stopped.goal.id() == procedure.id())?;
        Some(Verdict::Recommended { note: tr!("continue the stopped run"), next: Next::plan(stopped.goal.clone()) })
    }
}

/// Names of hosts, with commas.
pub(super) fn names<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> String {
    nodes.into_iter().map(|node| node.name.as_str()).collect::<Vec<_>>().join(", ")
}

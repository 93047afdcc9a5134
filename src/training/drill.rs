//! Drills: a practice cluster with a fault that the trainee finds, names and fixes.
//!
//! Each drill is a file in `assets/practice/drills/`, with texts in both languages. The fault is really applied to the
//! simulated hosts, so the symptoms are those of real hosts. A script in a drill has lines of the form `HOST$ COMMAND`,
//! which run in the same shell as the commands of the trainee.

use std::time::Duration;

use serde::Deserialize;

use super::variant::{self, Layout, Variant};
use crate::{
    cluster::HostName,
    inspect::{Finding, Observed, Severity},
    lang::Words,
    pki::sha256_hex,
    practice::{
        Fault, Options, Practice, Scenario, ScenarioError, build, checks::Check, scenario::read_yaml, shell::Shell,
    },
};

macro_rules! drills {
    ($($name:literal)*) => {
        const BUILT_IN: &[(&str, &str)] = &[$(($name, include_str!(concat!("../../assets/practice/drills/", $name, ".yaml")))),*];
    };
}

drills! {
    "host-down" "member-down" "clocks-apart" "old-data" "disk-full" "kubelet-disabled"
    "read-only" "san-missing" "expired" "foreign-ca" "no-space" "alarm-returns" "typo-2378" "key-owner" "stranger"
    "stray-manifest" "nodename-newline" "proxy-not-restarted"
    "deleted-cert" "old-edit" "lost-flag"
    "second-member" "unit-fails" "stuck-learner" "stale-etcd-servers" "service-account-keys" "lost-key" "fresh-ca"
    "monday-morning" "lost-master" "burned-rack"
    "damaged-member" "started-empty"
}

/// Simulated time between the fault and the start of the drill, so that the symptoms are visible.
const AGO: Duration = Duration::from_mins(1);

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Drill {
    /// Name of its file.
    #[serde(skip)]
    pub name: String,
    /// The seed that has chosen it. If this is set, nothing shows its name before it has ended.
    #[serde(skip)]
    pub seed: Option<u64>,
    #[serde(skip)]
    pub layout: Layout,
    /// `None` if its scenario already uses kubeadm, or if the fault does not exist there.
    pub kubeadm: Option<Variant>,
    /// Difficulty: 1, 2 or 3.
    pub level: u8,
    pub scenario: String,
    /// Does not reveal the cause.
    pub title: Words,
    /// Introduction for the trainee.
    pub story: Words,
    /// Goal of the drill, for the trainer.
    pub teaches: Words,
    /// Faults of the hosts.
    #[serde(default)]
    pub faults: Vec<Fault>,
    /// A script that causes the fault.
    #[serde(default)]
    pub setup: String,
    /// Hosts that cannot be switched on again.
    #[serde(default)]
    pub destroyed: Vec<String>,
    /// Main symptom.
    pub sign: Sign,
    /// Other symptoms.
    #[serde(default)]
    pub also: Vec<Sign>,
    /// Conditions for a fixed cluster, in addition to a preflight check without blockers.
    #[serde(default)]
    pub cured: Vec<Check>,
    /// Possible causes. The first one is right.
    pub causes: Vec<Cause>,
    /// Fixes to choose from.
    pub repairs: Vec<Repair>,
    /// From general to specific.
    pub hints: Vec<Words>,
    pub debrief: Debrief,
}

/// A symptom of a fault.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "shows", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Sign {
    /// A finding of the preflight check. If a host is given, it is about that host.
    Finding {
        host: Option<String>,
        /// Part of the finding, in English.
        says: String,
    },
    /// A step fails.
    Step {
        /// For example `etcd.join@master04`.
        step: String,
        /// Part of its error or output.
        says: String,
    },
    /// A step waits and does not finish.
    Waits {
        /// For example `etcd.join@master04`.
        step: String,
    },
    /// The master comparison marks a host in this row.
    Compared {
        /// Label of the row, in English.
        row: String,
        host: String,
    },
    /// A log contains this text.
    Log {
        host: String,
        /// A unit, or a component that runs as a static pod.
        of: String,
        /// Part of a line.
        says: String,
    },
    /// The etcd member with the name of this host does not answer.
    Member { host: String },
    /// The API lists the node of this host as not ready.
    Node { host: String },
}

/// A fix that the trainee can choose.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Repair {
    pub text: Words,
    /// Why it is a mistake. The right fix has no such text.
    pub mistake: Option<Words>,
    pub script: String,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cause {
    pub text: Words,
    /// Its output shows whether this is the cause.
    pub script: String,
}

/// Explanation at the end of a drill.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Debrief {
    pub happened: Words,
    pub prevents: Words,
}

impl Drill {
    /// Names of all drills, easiest first.
    pub fn names() -> impl Iterator<Item = &'static str> {
        BUILT_IN.iter().map(|(name, _)| *name)
    }

    /// Finds a drill by its name. `None` if there is none.
    pub fn find(name: &str) -> Result<Option<Self>, ScenarioError> {
        Self::find_on(name, None)
    }

    /// Like [`Self::find`]. It is also `None` if the drill does not exist on this layout.
    pub fn find_on(name: &str, layout: Option<Layout>) -> Result<Option<Self>, ScenarioError> {
        BUILT_IN.iter().find(|(known, _)| *known == name).map_or(Ok(None), |(_, text)| Self::parse(name, text, layout))
    }

    /// Reads the file of a drill, on its own layout unless another one is wanted.
    pub fn parse(name: &str, text: &str, wanted: Option<Layout>) -> Result<Option<Self>, ScenarioError> {
        let drill: Self = read_yaml(name, text)?;
        let own = if Scenario::find(&drill.scenario)?.layout.is_some() { Layout::Kubeadm } else { Layout::HandBuilt };
        let layout = wanted.unwrap_or(own);
        let drill = match &drill.kubeadm {
            _ if layout == own => drill,
            Some(variant) => variant::apply(name, text, variant)?,
            None => return Ok(None),
        };
        Ok(Some(Self { name: name.to_owned(), layout, ..drill }))
    }

    /// The names in the order in which a seed prefers them. A new drill changes the choice of only a few seeds.
    pub fn shuffled(seed: u64) -> Vec<&'static str> {
        let mut names: Vec<_> = Self::names().collect();
        names.sort_by_cached_key(|name| sha256_hex(format!("{seed} {name}").as_bytes()));
        names
    }

    /// The drill that a seed chooses. It runs on kubeadm, as most trainees' clusters do, unless a layout is given.
    pub fn random(seed: u64, layout: Option<Layout>) -> Result<Option<Self>, ScenarioError> {
        let layout = layout.or(Some(Layout::Kubeadm));
        let found = Self::shuffled(seed).into_iter().find_map(|name| Self::find_on(name, layout).transpose());
        Ok(found.transpose()?.map(|drill| Self { seed: Some(seed), ..drill }))
    }

    /// Builds the cluster and applies the fault.
    pub fn build(&self, options: Options) -> Result<Practice, ScenarioError> {
        let mut scenario = Scenario::find(&self.scenario)?;
        if self.layout == Layout::Kubeadm && self.kubeadm.is_some() {
            variant::convert(&mut scenario)?;
        }
        if self.seed.is_some() {
            // A name such as `practice-all-expired` would reveal the fault.
            scenario.name = "drill".into();
            scenario.cluster.insert("cluster".into(), "practice-drill".into());
        }
        scenario.faults.extend(self.faults.iter().cloned());
        let practice = build(&scenario, options)?;
        practice.with(|world| world.hosts.values_mut().for_each(|host| host.is_destroyed = self.destroys(&host.name)));
        if let Some(failed) = Shell::run_script(&practice, &self.setup).iter().find(|exchange| exchange.status != 0) {
            let why = format!("{}{}: {}", failed.prompt, failed.command, failed.output.trim());
            return Err(ScenarioError::Malformed { name: self.name.clone(), why });
        }
        if !self.setup.is_empty() {
            practice.pass(AGO);
        }
        Ok(practice)
    }

    fn destroys(&self, host: &HostName) -> bool {
        self.destroyed.iter().any(|name| name == host.as_str())
    }

    pub fn solution(&self) -> Option<&Repair> {
        self.repairs.iter().find(|repair| repair.mistake.is_none())
    }

    /// The hints in their order. The last one has the commands that show the cause.
    pub fn staged_hints(&self) -> Vec<String> {
        let commands =
            self.causes.first().map(|cause| tr!("Read the output of:\n{commands}", commands = cause.script.trim()));
        self.hints.iter().map(|hint| hint.get().to_owned()).chain(commands).collect()
    }

    /// Whether the fault shows only while masters are being added.
    pub fn needs_a_run(&self) -> bool {
        matches!(self.sign, Sign::Step { .. } | Sign::Waits { .. })
    }

    /// The part of [`Self::cleared`] that needs no preflight check.
    pub fn seems_cleared(&self, practice: &Practice) -> bool {
        practice.holds(&[Check::Works]) && practice.holds(&self.cured)
    }

    /// Whether the cluster works again, by any route.
    pub fn cleared(&self, observed: &Observed, practice: &Practice) -> bool {
        let blocks = |finding: &Finding| {
            finding.severity == Severity::Block && !finding.host.as_ref().is_some_and(|host| self.destroys(host))
        };
        // While masters are being added, the preflight check can have other blockers.
        (self.needs_a_run() || !observed.findings.iter().any(blocks)) && self.seems_cleared(practice)
    }
}

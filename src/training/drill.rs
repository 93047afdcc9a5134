//! Drills: a practice cluster with a fault that the trainee finds, names and fixes.
//!
//! Each drill is a file in `assets/practice/drills/`, with texts in both languages. The fault is really applied to the
//! simulated hosts, so the symptoms are those of real hosts.

use std::time::Duration;

use serde::Deserialize;

use crate::{
    inspect::{Observed, Severity},
    lang::Words,
    practice::{
        Fault, Options, Practice, Scenario, ScenarioError, attempts::Attempt, build, checks::Check, scenario::read_yaml,
    },
};

macro_rules! drills {
    ($($name:literal)*) => {
        const BUILT_IN: &[(&str, &str)] = &[$(($name, include_str!(concat!("../../assets/practice/drills/", $name, ".yaml")))),*];
    };
}

drills! {
    "host-down" "member-down" "clocks-apart" "old-data" "disk-full"
    "read-only" "san-missing" "expired" "foreign-ca" "no-space" "alarm-returns" "typo-2378" "key-owner" "stranger"
    "stray-manifest" "nodename-newline" "proxy-not-restarted"
    "second-member" "unit-fails" "stuck-learner" "stale-etcd-servers" "service-account-keys" "lost-key" "fresh-ca"
    "monday-morning" "lost-master" "burned-rack"
}

/// Simulated time between the fault and the start of the drill, so that the symptoms are visible.
const AGO: Duration = Duration::from_mins(1);

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Drill {
    /// Name of its file.
    #[serde(skip)]
    pub name: String,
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
    /// Actions that caused the fault, in order.
    #[serde(default)]
    pub attempts: Vec<Attempt>,
    /// Main symptom.
    pub sign: Sign,
    /// Other symptoms.
    #[serde(default)]
    pub also: Vec<Sign>,
    /// Conditions for a fixed cluster, in addition to a preflight check without blockers.
    #[serde(default)]
    pub cured: Vec<Check>,
    /// Possible causes. The first one is right.
    pub causes: Vec<Words>,
    /// Fixes to choose from.
    pub repairs: Vec<Repair>,
    /// Files that help to find the fault, as `HOST:PATH`.
    #[serde(default)]
    pub files: Vec<String>,
    pub commands: Commands,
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
    /// Whether it fixes the fault.
    #[serde(default)]
    pub right: bool,
    pub attempts: Vec<Attempt>,
}

/// What to type on real hosts, in the order of the causes and of the fixes.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Commands {
    /// They show whether it is the cause.
    pub causes: Vec<String>,
    pub repairs: Vec<String>,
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
        let Some((_, text)) = BUILT_IN.iter().find(|(known, _)| *known == name) else { return Ok(None) };
        Ok(Some(Self { name: name.to_owned(), ..read_yaml(name, text)? }))
    }

    /// Builds the cluster and applies the fault.
    pub fn build(&self, options: Options) -> Result<Practice, ScenarioError> {
        let mut scenario = Scenario::find(&self.scenario)?;
        scenario.faults.extend(self.faults.iter().cloned());
        let practice = build(&scenario, options)?;
        let malformed = |why: String| ScenarioError::Malformed { name: self.name.clone(), why };
        self.attempts.iter().try_for_each(|attempt| practice.attempt(attempt)).map_err(malformed)?;
        if !self.attempts.is_empty() {
            practice.pass(AGO);
        }
        Ok(practice)
    }

    /// Runs the actions of a fix, up to the first that fails.
    ///
    /// # Errors
    /// The message of etcd, systemd or the file system.
    pub fn repair(&self, at: usize, practice: &Practice) -> Result<(), String> {
        let attempts = self.repairs.get(at).map(|r| r.attempts.as_slice()).unwrap_or_default();
        attempts.iter().try_for_each(|attempt| practice.attempt(attempt))
    }

    /// Whether the fault is fixed, no matter how.
    pub fn cleared(&self, observed: &Observed, practice: &Practice) -> bool {
        // While masters are being added, the preflight check can have other blockers.
        let on_the_way = matches!(self.sign, Sign::Step { .. } | Sign::Waits { .. });
        let blocked = observed.findings.iter().any(|f| f.severity == Severity::Block);
        (on_the_way || !blocked) && practice.holds(&self.cured)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn chinese(text: &str) -> bool {
        text.chars().any(|c| ('\u{4e00}'..='\u{9fff}').contains(&c))
    }

    #[test]
    fn every_drill_is_whole_and_in_both_languages() {
        assert!(Drill::names().count() >= 12);
        let mut level = 0;
        for name in Drill::names() {
            let drill = Drill::find(name).unwrap_or_else(|e| panic!("{e}")).unwrap();
            assert!((1..=3).contains(&drill.level) && drill.level >= level, "{name}: the easy ones come first");
            level = drill.level;
            let scenario = Scenario::find(&drill.scenario).unwrap();
            let is_broken = scenario.certificates_last.is_some() || !scenario.faults.is_empty();
            assert!(is_broken || !drill.faults.is_empty() || !drill.attempts.is_empty(), "{name}");
            let seen_by_the_check = matches!(drill.sign, Sign::Finding { .. });
            assert!(seen_by_the_check || !drill.cured.is_empty(), "{name}: nothing would show that it is cured");
            assert!((3..=5).contains(&drill.causes.len()), "{name}");
            assert!((2..=5).contains(&drill.repairs.len()) && drill.files.len() <= 5, "{name}");
            assert_eq!(drill.repairs.iter().filter(|r| r.right).count(), 1, "{name}");
            let Commands { causes, repairs } = &drill.commands;
            assert_eq!((causes.len(), repairs.len()), (drill.causes.len(), drill.repairs.len()), "{name}");
            assert!(causes.iter().chain(repairs).all(|commands| commands.contains("$ ")), "{name}");
            assert!((2..=4).contains(&drill.hints.len()), "{name}");
            let mut words =
                vec![&drill.title, &drill.story, &drill.teaches, &drill.debrief.happened, &drill.debrief.prevents];
            words.extend(drill.causes.iter().chain(&drill.hints).chain(drill.repairs.iter().map(|r| &r.text)));
            for text in words {
                assert!(!text.en.trim().is_empty() && !chinese(&text.en), "{name}: {}", text.en);
                assert!(chinese(&text.zh), "{name}: {}", text.zh);
                // Names, paths and numbers are the same in both languages.
                let facts = |t: &str| -> BTreeSet<String> {
                    t.split(|c: char| !(c.is_ascii_alphanumeric() || "./:-_".contains(c)))
                        .map(|w| w.trim_matches(['.', ':', '-', '/']).to_owned())
                        .filter(|w| w.contains("master0") || w.contains("10.10.33") || w.starts_with("etc/"))
                        .collect()
                };
                assert_eq!(facts(&text.en), facts(&text.zh), "{name}: {} / {}", text.en, text.zh);
            }
        }
        assert!(Drill::find("nothing").unwrap().is_none());
    }
}

//! The results of trials, and the faults that banister is known to miss.

use std::{fmt, time::Duration};

use crate::hosts::{Lab, say};

/// A fault of the hand-built cluster that `check` does not report.
struct KnownMiss {
    fault: &'static str,
    /// Whether the judge still finds it afterward.
    remains: bool,
}

const KNOWN_MISSES: [KnownMiss; 2] = [
    // The first half of the file is valid YAML, and the running kubelet does not read it again.
    KnownMiss { fault: "truncate:/var/lib/kubelet/config.yaml", remains: true },
    // Only root reads this key, so the cluster keeps working.
    KnownMiss { fault: "chown:/etc/etcd/ssl/client.key", remains: false },
];

pub struct Trial {
    pub outage: String,
    /// Whether the first new finding named the cause, and the same for the release in `BANISTER_AT_36ba000f`.
    pub is_named: bool,
    pub baseline: Option<bool>,
    /// What the judge found afterwards, one line each.
    pub wrong: String,
    pub took: Duration,
}

impl fmt::Display for Trial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { outage, is_named, baseline, wrong, took } = self;
        let works = wrong.is_empty();
        write!(
            f,
            "trial {outage}: named={is_named} works={works} baseline={baseline:?} {took:.0?} {}",
            wrong.replace('\n', "; ")
        )
    }
}

impl Trial {
    /// Whether its cause was named and repaired, or it is a known miss. Nothing may ever be lost.
    fn is_acceptable(&self, is_hand_built: bool) -> bool {
        let has = |miss: &&KnownMiss| is_hand_built && self.outage.split([' ', '+']).any(|fault| fault == miss.fault);
        let known: Vec<_> = KNOWN_MISSES.iter().filter(has).collect();
        let may_remain = known.iter().any(|miss| miss.remains) && !self.wrong.contains("lost ");
        (self.is_named || !known.is_empty()) && (self.wrong.is_empty() || may_remain)
    }
}

pub fn assert_no_new_miss(lab: &Lab, trials: &[Trial]) {
    let count = |holds: fn(&Trial) -> bool| trials.iter().filter(|trial| holds(trial)).count();
    let all = trials.len();
    let named = count(|trial| trial.is_named);
    let working = count(|trial| trial.wrong.is_empty());
    let baseline = count(|trial| trial.baseline == Some(true));
    say(format!("{all} outages: {named} named first, {working} working afterwards, {baseline} named by the baseline"));
    let misses = trials.iter().filter(|trial| !trial.is_acceptable(lab.has_runbook_layout()));
    let misses: Vec<_> = misses.map(ToString::to_string).collect();
    assert!(all > 0 && misses.is_empty(), "these misses are not in KNOWN_MISSES:\n{}", misses.join("\n"));
}

#[test]
fn only_a_known_miss_is_accepted() {
    let accepts = |fault: &str, wrong: &str, is_hand_built| {
        let outage = format!("master01 {fault}");
        let trial = Trial { outage, is_named: false, baseline: None, wrong: wrong.into(), took: Duration::ZERO };
        trial.is_acceptable(is_hand_built)
    };
    let [truncated, owner] = KNOWN_MISSES.map(|miss| miss.fault);
    assert!(accepts(truncated, "differs", true) && accepts(owner, "", true));
    assert!(!accepts(truncated, "lost a key", true) && !accepts(truncated, "", false));
    assert!(!accepts(owner, "differs", true) && !accepts("delete:/etc/kubernetes/pki/sa.key", "", true));
}

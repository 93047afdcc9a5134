//! The fault matrix on real hosts: one scale-out is interrupted several times, and each time the next run continues. At
//! the end, everything must be as after a scale-out without faults.
//!
//! One scale-out of etcd has the faults of [`FIXED`], and one of Kubernetes those of [`KUBERNETES`]. The exhaustive matrices run
//! one scale-out for each fault, with this fault at every action.

mod shape;
pub mod strike;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    time::Duration,
};

use serde::{Deserialize, Serialize};

use super::{
    banister::{ADD, ADD_ALL, Desk, Ran},
    hosts::{Lab, say},
    results::{assert_added, assert_nothing_left_by, differences},
    writer::Writer,
};
use shape::{shape, snapshots};
use strike::{
    At::{self, Act, Done, Running, Titled},
    Fault::{self, Cut, Frozen, Full, Killed, NoRoomForJournal, Rebooted, Stopped},
    Met, interrupt,
};

/// The fixed set: every fault, at steps of every kind, in the order of the run. At one step the fault that gets furthest, or
/// that the step may survive, comes last: what is done by then is not done again.
const FIXED: &[(&str, At, Fault)] = &[
    // The preflight check alone is longer: nothing is done at all.
    ("backup.files", Running, NoRoomForJournal(1)),
    ("backup.files", Running, Full("master02", "/root")),
    ("backup.files", Act(1), Cut("master03")),
    ("backup.snapshot", Act(1), Killed),
    ("backup.snapshot", Act(1), Frozen("master01", 5)),
    ("etcd.install@master04", Act(1), Killed),
    ("etcd.install@master04", Act(2), Cut("master04")),
    ("etcd.install@master05", Running, Full("master05", "/usr/local/bin")),
    ("etcd.install@master05", Act(2), Rebooted("master05")),
    ("etcd.certs@master01", Act(1), Killed),
    ("etcd.certs@master01", Running, Stopped("master03")),
    ("etcd.certs@master03", Running, Rebooted("master03")),
    ("etcd.new-master-certs@master04", Act(1), Killed),
    ("etcd.test-tls@master04", Running, Killed),
    ("etcd.join@master04", Running, Stopped("master02")),
    ("etcd.join@master04", Titled("add member"), Killed),
    ("etcd.join@master04", Act(1), Cut("master04")),
    ("etcd.promote@master04", Running, Frozen("master04", 5)),
    ("etcd.test-tls@master05", Running, Cut("master05")),
    ("etcd.join@master05", Running, NoRoomForJournal(4)),
    ("etcd.join@master05", Act(1), Killed),
    ("etcd.conf", Act(1), Killed),
];

/// The same for the phases of Kubernetes.
pub const KUBERNETES: &[(&str, At, Fault)] = &[
    ("kube.trees@master05", Running, Rebooted("master05")),
    ("kube.trees@master05", Act(1), Cut("master05")),
    ("kube.addresses@master05", Act(2), Killed),
    ("apiserver.cert", Running, NoRoomForJournal(4)),
    // The manifest is there, the apiserver not a new one yet.
    ("apiserver.rollout@master01", Act(2), Killed),
    ("apiserver.rollout@master02", Running, Stopped("master03")),
    ("apiserver.rollout@master03", Act(1), Frozen("master03", 5)),
    ("calico.endpoints", Act(3), Cut("master02")),
    ("kube.start", Running, Killed),
    ("calico.pods", Act(1), Killed),
];

/// Kind of the interrupted scale-out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScaleOut {
    /// Chapters 1 and 2, on etcd alone.
    Etcd,
    /// All of them.
    Kubernetes,
}

/// Result of a scale-out without faults, and its actions: step and number.
#[derive(Serialize, Deserialize)]
struct Undisturbed {
    shape: BTreeMap<String, String>,
    actions: Vec<(String, usize)>,
}

impl ScaleOut {
    fn lab(self) -> Lab {
        match self {
            Self::Etcd => Lab::up("3.4.23"),
            Self::Kubernetes => Lab::kubernetes(3, 2, 2),
        }
    }

    /// The command, up to the risk.
    fn command(self) -> &'static [&'static str] {
        match self {
            Self::Etcd => &ADD,
            Self::Kubernetes => &ADD_ALL,
        }
    }

    fn add(self, lab: &Lab, desk: &Desk) -> Ran {
        match self {
            Self::Etcd => desk.add(&lab.cluster_file(), "all"),
            Self::Kubernetes => desk.add_all(&lab.cluster_file(), "all"),
        }
    }

    /// Each test is a process, so `tests/lab/run` gives them a directory in which they share this result. The addresses in
    /// it are those of one lab.
    fn undisturbed(self) -> Undisturbed {
        let name = format!("{self:?}-{}.json", std::env::var("BANISTER_LAB").unwrap_or_default());
        let file = std::env::var_os("BANISTER_LAB_SHARED").map(|dir| PathBuf::from(dir).join(name));
        if let Some(saved) = file.as_ref().and_then(|file| std::fs::read(file).ok()) {
            say("an earlier test has run the scale-out without faults");
            return serde_json::from_slice(&saved).expect("the saved result");
        }
        let lab = self.lab();
        let ran = self.add(&lab, &Desk::new()).with_code(0);
        let act = |line: &str| {
            let (step, said) = line.split_once("] ")?.1.split_once(": ")?;
            let number = said.strip_prefix("action ")?.split_once('/')?.0.parse().ok()?;
            (!said.contains(" done in ")).then(|| (step.to_owned(), number))
        };
        self.at_rest(&lab);
        let result = Undisturbed { shape: self.shape(&lab), actions: ran.said.lines().filter_map(act).collect() };
        assert!(result.actions.len() > 20, "the actions are not recognized in:\n{}", ran.last());
        if let Some(file) = file {
            std::fs::write(file, serde_json::to_vec(&result).expect("JSON")).expect("the shared directory");
        }
        result
    }

    pub fn shape(self, lab: &Lab) -> BTreeMap<String, String> {
        shape(lab, self == Self::Kubernetes)
    }

    /// Everything that comes by itself has come.
    fn at_rest(self, lab: &Lab) {
        if self == Self::Kubernetes {
            lab.check(5);
        }
    }

    /// Checks that the scale-out is complete and does not differ from one without faults.
    pub fn finished(self, lab: &Lab, desk: &Desk, writer: Writer, undisturbed: &BTreeMap<String, String>) {
        self.add(lab, desk).with_code(0);
        let written = writer.end();
        match self {
            Self::Etcd => assert_added(lab, &written),
            Self::Kubernetes => written.assert_on_each(lab, &lab.all_masters()),
        }
        self.at_rest(lab);
        assert_nothing_left_by(lab, desk, || self.add(lab, desk));
        assert!(snapshots(lab) > 0, "no snapshot is kept");
        let differ = differences(undisturbed, &self.shape(lab));
        assert_eq!(differ, Vec::<String>::new(), "not as after an undisturbed scale-out");
    }

    /// Runs one scale-out with each of these faults in turn, and checks that all of them occurred.
    pub fn strikes(self, lab: &Lab, desk: &Desk, faults: &[(&str, At, Fault)]) {
        let spared = |(step, at, fault): &&(&str, At, Fault)| {
            interrupt(lab, desk, self.command(), (step, *at, *fault), Duration::ZERO) != Met::Struck
        };
        let missed: Vec<_> = faults.iter().filter(spared).collect();
        assert!(missed.is_empty(), "never struck: {missed:#?}");
        say(format!("{} faults in one scale-out", faults.len()));
    }

    /// Runs one scale-out with this fault at every action. Finished actions are not repeated, so they are interrupted
    /// only once.
    fn survives_everywhere(self, maker: Maker) {
        let Undisturbed { shape, actions } = self.undisturbed();
        let lab = self.lab();
        let desk = Desk::new();
        let writer = Writer::start(&lab);
        let hosts = ["master01", "master02", "master03", "master04", "master05"];
        let mut hits = 0;
        let mut struck = BTreeSet::new();
        let mut finished = BTreeSet::new();
        // What is done to etcd is struck at without Kubernetes, in less time.
        let mine = |step: &str| self == Self::Etcd || !step.starts_with("etcd.");
        let actions: Vec<_> = actions.iter().filter(|(step, _)| mine(step)).collect();
        for (step, number) in &actions {
            if finished.contains(step) {
                continue;
            }
            let named = step.split_once('@').map(|(_, h)| h);
            let workers = if step.starts_with("workers.") { "node02" } else { "master01" };
            let host = hosts.iter().find(|h| Some(**h) == named).copied().unwrap_or(workers);
            let (after, fault) = maker(step, host);
            let at = if after { Done(*number) } else { Act(*number) };
            // The pods of a host that rebooted come back by themselves: nothing else may refuse a run.
            let comes_back = self == Self::Kubernetes && matches!(fault, Rebooted(_));
            let patience = if comes_back { Duration::from_mins(3) } else { Duration::ZERO };
            match interrupt(&lab, &desk, self.command(), (step, at, fault), patience) {
                Met::Struck => {
                    hits += 1;
                    struck.insert(step);
                }
                Met::Done => drop(finished.insert(step)),
                // A resumed step has fewer actions than a new one.
                Met::Passed => {}
            }
        }
        let spared: BTreeSet<_> = actions.iter().map(|(step, _)| step).filter(|step| !struck.contains(step)).collect();
        assert!(spared.is_empty(), "the fault never struck in these steps: {spared:#?}");
        self.finished(&lab, &desk, writer, &shape);
        say(format!("a fault at {hits} of {} actions", actions.len()));
    }
}

#[test]
#[ignore = "release tier"]
fn one_run_with_every_kind_of_fault_ends_as_an_undisturbed_one() {
    let undisturbed = ScaleOut::Etcd.undisturbed();
    let lab = ScaleOut::Etcd.lab();
    let desk = Desk::new();
    let writer = Writer::start(&lab);
    ScaleOut::Etcd.strikes(&lab, &desk, FIXED);
    ScaleOut::Etcd.finished(&lab, &desk, writer, &undisturbed.shape);
}

/// A fault for an action of that step on that host, and whether it strikes once the action is done.
type Maker = fn(&str, &'static str) -> (bool, Fault);

/// Where a step writes.
fn disk(step: &str) -> &'static str {
    match step.split('@').next().unwrap_or_default() {
        "backup.files" | "backup.snapshot" => "/root",
        "etcd.install" => "/usr/local/bin",
        "workers.nginx" => "/opt",
        _ => "/etc",
    }
}

/// Every action × every fault, with one scale-out per fault. Takes hours.
macro_rules! everywhere {
    ($($name:ident: $maker:expr;)+) => {
        mod all_faults {
            mod etcd {
                use super::super::*;
                $(#[test] #[ignore = "on request"] fn $name() { ScaleOut::Etcd.survives_everywhere($maker) })+
            }
            mod kubernetes {
                use super::super::*;
                $(#[test] #[ignore = "on request"] fn $name() { ScaleOut::Kubernetes.survives_everywhere($maker) })+
            }
        }
    };
}

everywhere! {
    killed_during: |_, _| (false, Killed);
    killed_after: |_, _| (true, Killed);
    cut: |_, host| (false, Cut(host));
    frozen: |_, host| (false, Frozen(host, 5));
    rebooted: |_, host| (false, Rebooted(host));
    stopped: |_, host| (false, Stopped(if host == "master03" { "master02" } else { "master03" }));
    disk_full: |step, host| (false, Full(host, disk(step)));
    no_room_for_journal: |_, _| (false, NoRoomForJournal(4));
}

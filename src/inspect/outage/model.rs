//! A component that does not work.

use std::path::PathBuf;

use super::{Cause, LogLine};
use crate::{inspect::Runs, remote::script::processes::Program};

/// A component that its host should run, and that does not work.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    pub part: Part,
    /// Its unit, or its manifest. That need not exist.
    pub runs: Runs,
    pub state: State,
    /// `None` if no log tells the cause.
    pub line: Option<LogLine>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Part {
    Program(Program),
    /// Any other static pod, by its name.
    Pod(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum State {
    /// systemd does not start it again. The word is that of `systemctl`: `inactive`, `failed`, `masked`, `not-found`.
    Unit(String),
    /// It ends after each start.
    Crashing,
    /// Its pod has no container that runs or has failed.
    NotStarted,
    /// Its process runs, but does not serve.
    NotReady,
    /// Its process runs, but the lease of its leader has expired.
    NoLeader,
    /// Its manifest is not a pod.
    BadManifest,
    /// It has no manifest, or only this one, which kubelet does not read.
    NoManifest(Option<PathBuf>),
    /// A restart by banister has left its manifest under a dot name.
    Parked,
}

impl Part {
    pub fn name(&self) -> &str {
        match self {
            Self::Program(program) => program.name(),
            Self::Pod(name) => name,
        }
    }
}

impl Outage {
    pub fn is(&self, program: Program) -> bool {
        self.part == Part::Program(program)
    }

    pub fn is_pod(&self) -> bool {
        matches!(self.runs, Runs::StaticPod(_))
    }

    pub fn cause(&self) -> Option<&Cause> {
        self.line.as_ref()?.cause.as_ref()
    }

    /// Whether the fault is in its manifest, or in the absence of one.
    pub fn lacks_manifest(&self) -> bool {
        matches!(self.state, State::BadManifest | State::NoManifest(_) | State::Parked)
    }

    /// Whether it would also fail if all other components worked.
    pub fn has_own_cause(&self) -> bool {
        match self.cause() {
            _ if self.lacks_manifest() || matches!(self.state, State::Unit(_)) && self.line.is_none() => true,
            Some(Cause::NoAnswer | Cause::NoRuntime | Cause::Expired) => false,
            Some(_) => true,
            None => self.line.as_ref().is_some_and(|line| line.is_fatal),
        }
    }
}

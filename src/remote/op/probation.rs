//! The operations that keep a bad setting from taking a component down: a test start before the change, and a timer on the host
//! that rolls the change back unless banister confirms it.

use std::{net::IpAddr, path::PathBuf};

use serde::{Deserialize, Serialize};

use super::{Effect, SecretBytes, Service};
use crate::remote::script::processes::Program;

/// Starts a second copy of a running component without any network, and ends it again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestStart {
    pub program: Program,
    /// The running process, whose binary is used.
    pub pid: u32,
    /// An etcd process of the host, whose binary serves an empty database to the copy, at [`Self::ETCD`].
    pub etcd_pid: Option<u32>,
    /// The address of the host, on which the copy can listen.
    pub address: IpAddr,
    /// Unless this is empty, the copy runs as the user of the process, and gets all of its other flags before `arguments`.
    pub without: Vec<String>,
    pub arguments: Vec<String>,
    /// The contents of temporary files; see [`Self::path_of`].
    pub files: Vec<SecretBytes>,
    /// A regular expression for the log line that shows that the copy has accepted its settings.
    pub until: &'static str,
}

impl TestStart {
    /// The temporary working directory, as the copy sees it.
    pub const DIR: &str = "/proc/self/cwd";
    pub const ETCD: &str = "http://127.0.0.1:2379";
    pub const SECONDS: u64 = 15;

    /// The path under which the copy finds the file with this index.
    pub fn path_of(index: usize) -> String {
        format!("{}/{}", Self::DIR, index + 1)
    }
}

/// The names of the fields are part of the run log's format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RollbackTimer {
    pub seconds: u32,
    /// The files that it restores, in the order in which they are written.
    pub files: Vec<PathBuf>,
    /// The units and the static pods that it then restarts.
    pub units: Vec<String>,
    pub pods: Vec<Program>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TimerVerb {
    /// Copies the files, and starts the countdown. A running timer keeps its earlier copies.
    Start,
    /// Rolls the change back at once. Does nothing if no timer is running.
    Fire,
    /// Keeps the change, and stops the timer. Fails if the change has been rolled back already.
    Confirm,
}

impl RollbackTimer {
    /// A reboot ends the timer, and empties this directory too.
    pub const DIR: &str = "/run/banister-rollback";
    /// While the timer is running, this file lists its files, one per line.
    pub const PENDING: &str = "/run/banister-rollback/pending";
    pub const UNIT: &str = "banister-rollback.service";

    /// What it does when it fires.
    pub fn effects(&self) -> Vec<Effect> {
        let services = self.units.iter().cloned().map(Service::Unit).chain(self.pods.iter().copied().map(Service::Pod));
        self.files.iter().map(|path| Effect::writes(path, None)).chain(services.map(Effect::Restarts)).collect()
    }

    pub(super) fn summary(&self, verb: TimerVerb) -> String {
        match verb {
            TimerVerb::Start => {
                tr!("start a timer that rolls this host back in {seconds} s", seconds = self.seconds)
            }
            TimerVerb::Fire => tr!("roll back the unconfirmed change"),
            TimerVerb::Confirm => tr!("confirm the change, and stop the timer"),
        }
    }
}

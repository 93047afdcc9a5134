//! The operations around the reboot of a host.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::remote::script::processes::Program;

/// Asks which boot a host is in, and what would fail in the next one. The default asks only for the boot.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BootQuestion {
    /// The units that have to start, besides the container runtime and sshd.
    pub units: Vec<String>,
    /// The directories whose file systems have to be mounted.
    pub dirs: Vec<PathBuf>,
    /// Whether to list the packages that have an update.
    pub lists_updates: bool,
}

/// Stops the components of a host in their order, and reboots it, once in each round.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shutdown {
    /// The time at which the round of reboots began, in seconds since the epoch.
    pub round: i64,
    pub stops: Vec<Stop>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stop {
    pub program: Program,
    /// `None` for a static pod.
    pub unit: Option<String>,
    /// The seconds until it is killed.
    pub grace: u32,
}

impl Shutdown {
    /// The file in which a host notes the round and the boot of its last shutdown.
    pub const RECORD: &str = "/var/lib/banister/reboot";
}

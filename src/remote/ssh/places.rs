//! Limits the work of logging in to thousands of hosts. The wait for a host's first answer is no work, so all silent hosts
//! share one timeout.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::sync::{Semaphore, SemaphorePermit};

const STARTS: usize = 32;
const LOGINS: usize = 64;
const PROGRAMS: usize = 32;

/// A host behind a `ProxyCommand` has three pipes and a process.
const FILES_PER_HOST: u64 = 4;
const OTHER_FILES: u64 = 1024;

/// Hosts that share a connection to their bastion. Its sshd needs a file for each, and often may open only 1024.
pub(super) const PER_BASTION: usize = 500;

pub(super) struct Places {
    /// For hosts whose settings are read with `ssh -G`.
    starts: Semaphore,
    /// For direct connections that have no login yet.
    pub sockets: Semaphore,
    /// For hosts that have answered. A login can use the agent.
    pub logins: Semaphore,
    /// For logins through a `ProxyCommand` or ssh. Each is a process, and can be a login on a bastion.
    pub programs: Semaphore,
}

impl Places {
    /// Also raises the limit of open files for this number of hosts, as far as the system allows.
    pub fn new(hosts: usize) -> Self {
        let files = allow_files(hosts as u64 * FILES_PER_HOST + OTHER_FILES);
        let sockets = usize::try_from(files * 3 / 4).unwrap_or(hosts).max(1);
        let [starts, sockets, logins, programs] = [STARTS, sockets, LOGINS, PROGRAMS].map(Semaphore::new);
        Self { starts, sockets, logins, programs }
    }

    /// Waits until another host may begin. Those that have answered come first: sshd does not wait long for a login.
    pub async fn start(&self) -> Option<SemaphorePermit<'_>> {
        let place = self.starts.acquire().await.ok();
        tokio::task::yield_now().await;
        drop(self.logins.acquire().await);
        place
    }
}

/// Returns how many of these files the process may open.
fn allow_files(wanted: u64) -> u64 {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let Some(current) = current.filter(|current| *current < wanted) else { return wanted };
    let allowed = maximum.map_or(wanted, |maximum| maximum.min(wanted));
    setrlimit(Resource::Nofile, Rlimit { current: Some(allowed), maximum }).map_or(current, |()| allowed)
}

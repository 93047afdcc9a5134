//! Ends a wait early if the component that it waits for keeps failing with the same fatal error.

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use futures::{StreamExt as _, stream::FuturesUnordered};
use tokio::time::{Instant, sleep};

use super::{ActionContext, ActionError, fail};
use crate::{
    cluster::{HostName, Layout},
    inspect::outage::{FailedStart, Restarter, Subject, last_error},
    remote::{kube::ApiAt, script::processes::Program},
};

/// The time before each read of the logs. Most waits end before the first one.
const INTERVAL: Duration = Duration::from_secs(4);

/// Earlier failures never end a wait by themselves: kubelet can take 20 s to notice a corrected manifest.
const GRACE: Duration = Duration::from_secs(25);

/// How many starts in a row must fail alike, if the cause is a well-known one and if it is not.
const WITH_KNOWN_CAUSE: u32 = 2;
const WITH_OTHER_CAUSE: u32 = 3;

/// A component that a wait depends on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Watched {
    pub host: HostName,
    pub subject: Subject,
}

impl Watched {
    pub fn program(host: &HostName, program: Program) -> Self {
        Self { host: host.clone(), subject: Subject::Program(program) }
    }

    pub fn unit(host: &HostName, unit: &str) -> Self {
        Self { host: host.clone(), subject: Subject::Unit(unit.to_owned()) }
    }

    pub fn apiserver(api: &ApiAt) -> Self {
        Self::program(&HostName::new(&api.host), Program::Apiserver)
    }

    /// Returns the error of the wait as soon as more time cannot help. Logs that cannot be read prove nothing.
    async fn until_hopeless(&self, cx: &ActionContext) -> String {
        let host = &self.host;
        let remote = cx.reader();
        let began = Instant::now();
        let mut tally = Tally::default();
        loop {
            sleep(INTERVAL).await;
            let Ok(failed) = self.subject.failed_starts(&remote, host, cx.cluster.layout(host)).await else { continue };
            let Some(last) = tally.add(failed, began.elapsed()) else { continue };
            if last.restarter != Restarter::Kubelet {
                cx.naming(host).observer().show_log(remote.on(host).unit_log(&last.name, 15).await);
            }
            return tr!("{program} fails to start on {host}: {line}", program = last.name, host, line = last.line.text);
        }
    }
}

/// Runs a wait, and cancels it if one of the components keeps failing. So `wait` must not be in the middle of a change.
pub async fn watching(
    cx: &ActionContext,
    watched: &[Watched],
    wait: impl Future<Output = Result<(), ActionError>>,
) -> Result<(), ActionError> {
    let mut watches: FuturesUnordered<_> = watched.iter().map(|one| one.until_hopeless(cx)).collect();
    let result = tokio::select! {
        biased;
        result = wait => result,
        Some(why) = watches.next() => return fail(why),
    };
    drop(watches);
    match (result, watched) {
        (Err(error @ ActionError::NotVerified(_)), [Watched { host, subject: Subject::Program(program) }]) => {
            Err(with_last_error(cx, error, host, cx.cluster.layout(host), *program).await)
        }
        (result, _) => result,
    }
}

/// Appends the last error in a component's log, unless the error already quotes it.
pub(super) async fn with_last_error(
    cx: &ActionContext,
    error: ActionError,
    host: &HostName,
    layout: &Layout,
    program: Program,
) -> ActionError {
    let found = Box::pin(last_error(&cx.reader(), host, layout, program)).await;
    let Some(line) = found.map(|line| line.text).filter(|line| !error.to_string().contains(line)) else { return error };
    let program = program.name();
    ActionError::NotVerified(tr!("{error}; last error of {program} on {host}: {line}", error, program, host, line))
}

/// The failed starts that one wait has seen.
#[derive(Default)]
struct Tally {
    /// The marks of all of them; `None` before the first read, whose failures may be older than the wait.
    known: Option<HashSet<String>>,
    /// By the name of the component.
    streaks: HashMap<String, Streak>,
    /// The units that systemd had given up on at the previous read.
    abandoned: HashSet<String>,
}

/// Consecutive starts that failed with the same error.
#[derive(Default)]
struct Streak {
    error: String,
    starts: u32,
}

impl Tally {
    /// Counts the result of one read, and returns the failure that ends the wait.
    fn add(&mut self, failed: Vec<FailedStart>, waited: Duration) -> Option<FailedStart> {
        let known = self.known.get_or_insert_with(|| failed.iter().map(|start| start.mark.clone()).collect());
        let abandoned = std::mem::take(&mut self.abandoned);
        for start in failed {
            if start.restarter == Restarter::Nobody {
                if abandoned.contains(&start.name) {
                    return Some(start);
                }
                self.abandoned.insert(start.name.clone());
            }
            if !known.insert(start.mark.clone()) {
                continue;
            }
            // Times, ports and memory addresses differ from one start to the next.
            let error = start.line.text.replace(|c: char| c.is_ascii_hexdigit(), "");
            let streak = self.streaks.entry(start.name.clone()).or_default();
            streak.starts = if streak.error == error { streak.starts + 1 } else { 1 };
            streak.error = error;
            let needed = if start.line.cause.is_some() { WITH_KNOWN_CAUSE } else { WITH_OTHER_CAUSE };
            if streak.starts >= needed && waited >= GRACE && !start.line.may_pass() {
                return Some(start);
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::outage::LogLine;

    const FLAG: &str = "unknown flag: --typo";

    fn start(number: usize, error: &str) -> FailedStart {
        let line = LogLine::new(error, true);
        FailedStart { name: "etcd".into(), restarter: Restarter::Systemd, mark: number.to_string(), line }
    }

    /// The read at which the wait ends, if each read finds a new failure.
    fn ends_at(errors: &[&str], waited: Duration) -> Option<usize> {
        let mut tally = Tally::default();
        errors.iter().enumerate().position(|(number, error)| tally.add(vec![start(number, error)], waited).is_some())
    }

    #[test]
    fn only_repeated_failures_during_the_wait_end_it() {
        assert_eq!(ends_at(&[FLAG; 9], GRACE), Some(2));
        assert_eq!(ends_at(&["wal: unexpected EOF"; 9], GRACE), Some(3));
        assert_eq!(ends_at(&[FLAG; 9], GRACE / 2), None);
        assert_eq!(ends_at(&[FLAG, "panic: no"].repeat(5), GRACE), None);
        let mut tally = Tally::default();
        assert!((0..9).all(|_| tally.add(vec![start(0, FLAG)], GRACE).is_none()));
    }

    #[test]
    fn transient_errors_never_end_a_wait() {
        for error in [
            "Error creating leases: error creating storage factory: context deadline exceeded",
            "listen tcp 0.0.0.0:6443: bind: address already in use",
            "cannot fetch cluster info from peer urls",
            "configmaps \"extension-apiserver-authentication\" is forbidden",
            "dial unix /run/kms/plugin.sock: connect: no such file or directory",
        ] {
            assert_eq!(ends_at(&[error; 20], GRACE), None, "{error}");
        }
    }

    #[test]
    fn a_unit_that_systemd_has_given_up_on_ends_the_wait() {
        let failed = || vec![FailedStart { restarter: Restarter::Nobody, ..start(0, "connection refused") }];
        let mut tally = Tally::default();
        assert!(tally.add(failed(), Duration::ZERO).is_none());
        assert!(tally.add(failed(), Duration::ZERO).is_some());
    }
}

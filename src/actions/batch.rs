//! Changes several hosts in parallel. A failure on one host never interrupts an operation on another one: each runs to its
//! end. A failed batch fails its plan, so no later batch starts.

use std::fmt;

use futures::{StreamExt as _, stream};

use super::{Action, ActionContext, ActionError, Shown};
use crate::{cluster::HostName, guard::Impact};

/// A piece of work among several that run in parallel.
pub(super) struct Job<F> {
    /// Its host or file.
    pub name: String,
    pub work: F,
}

/// A job that has failed.
#[derive(Debug)]
pub struct Failed {
    /// Its place in the list of jobs.
    position: usize,
    pub name: String,
    pub error: ActionError,
}

/// Runs all jobs, at most `at_once` at the same time. Calls `finished` with the number of successes so far and the name
/// of the last one. Returns the failures in the order in which they happened.
async fn run_all<F>(jobs: Vec<Job<F>>, at_once: usize, finished: impl Fn(usize, &str)) -> Vec<Failed>
where
    F: Future<Output = Result<(), ActionError>>,
{
    let mut waiting = Vec::new();
    for (position, Job { name, work }) in jobs.into_iter().enumerate() {
        waiting.push(async move {
            match work.await {
                Ok(()) => Ok(name),
                Err(error) => Err(Failed { position, name, error }),
            }
        });
    }
    let mut running = stream::iter(waiting).buffer_unordered(at_once);
    let mut done = 0;
    let mut failures = Vec::new();
    while let Some(result) = running.next().await {
        match result {
            Ok(name) => {
                done += 1;
                finished(done, &name);
            }
            Err(failed) => failures.push(failed),
        }
    }
    failures
}

fn report_count(cx: &ActionContext, so_far: usize, all: usize, name: &str) {
    cx.say(tr!("{so_far} of {all}: {name}", so_far, all, name));
}

fn first_error(failures: Vec<Failed>) -> Result<(), ActionError> {
    failures.into_iter().next().map_or(Ok(()), |failed| Err(failed.error))
}

/// Runs the jobs of one action, at most `at_once` at the same time, and reports each success. Returns the earliest error.
pub(super) async fn in_parallel<F>(cx: &ActionContext, at_once: usize, jobs: Vec<Job<F>>) -> Result<(), ActionError>
where
    F: Future<Output = Result<(), ActionError>>,
{
    let all = jobs.len();
    first_error(run_all(jobs, at_once, |so_far, name| report_count(cx, so_far, all, name)).await)
}

/// A change of one host that can run on several hosts in parallel.
pub trait PerHost: fmt::Debug + Send + Sync + Sized {
    /// Maximum number of hosts of one batch that change at the same time.
    const AT_ONCE: usize = usize::MAX;

    /// Whether each host that is done gets a line of progress.
    const COUNTS_HOSTS: bool = false;

    fn host(&self) -> HostName;

    /// See [`Action::impacts`].
    fn impacts(&self) -> Vec<Impact>;

    /// Describes a batch as one action.
    fn shown(batch: &[Self]) -> Shown;

    /// See [`Action::run`].
    fn run(&self, cx: &ActionContext) -> impl Future<Output = Result<(), ActionError>> + Send;

    /// Gives the result of a batch whose hosts have all ended. The failures are in the order of the hosts.
    fn conclude(_batch: &[Self], _: &ActionContext, failures: Vec<Failed>) -> Result<(), ActionError> {
        first_error(failures)
    }
}

/// The same kind of change on several hosts, in parallel.
#[derive(Debug, Clone)]
pub struct Batch<C>(pub Vec<C>);

impl<C: PerHost> Action for Batch<C> {
    fn impacts(&self) -> Vec<Impact> {
        self.0.iter().flat_map(C::impacts).collect()
    }

    fn shown(&self) -> Shown {
        C::shown(&self.0)
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let jobs = self
            .0
            .iter()
            .map(|change| Job { name: change.host().to_string(), work: Box::pin(change.run(cx)) })
            .collect();
        let finished = |so_far, name: &str| {
            if C::COUNTS_HOSTS {
                report_count(cx, so_far, self.0.len(), name);
            }
        };
        let mut failures = run_all(jobs, C::AT_ONCE, finished).await;
        failures.sort_by_key(|failed| failed.position);
        C::conclude(&self.0, cx, failures)
    }
}

#[cfg(test)]
mod tests {
    use std::{cell::Cell, time::Duration};

    use super::*;
    use crate::actions::fail;

    #[tokio::test(start_paused = true)]
    async fn a_failure_interrupts_no_other_job_and_the_limit_holds() {
        let running = &Cell::new(0);
        let peak = &Cell::new(0);
        let job = |(name, seconds): (&'static str, u64)| Job {
            name: name.to_owned(),
            work: async move {
                running.set(running.get() + 1);
                peak.set(peak.get().max(running.get()));
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                running.set(running.get() - 1);
                if name == "good" { Ok(()) } else { fail(name) }
            },
        };
        let jobs = [("slow", 9), ("fast", 1), ("good", 1), ("good", 20)].map(job).into();
        let done = Cell::new(0);
        let failures = run_all(jobs, 2, |so_far, _| done.set(so_far)).await;
        assert_eq!(failures.iter().map(|failed| failed.name.as_str()).collect::<Vec<_>>(), ["fast", "slow"]);
        assert_eq!(done.get(), 2);
        assert_eq!(peak.get(), 2);
    }
}

//! Updates the workers' proxies. Each one tests the new configuration, then it is installed, and the API is checked
//! through the proxy.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use tokio::sync::Semaphore;

use super::{
    ActionContext, ActionError, ShortCommand, Shown,
    apiserver::ready,
    batch::{Failed, PerHost},
    fail,
    run::run_op,
    wait::{Check, Timer, poll},
};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::SIDE_BY_SIDE,
    remote::{
        Content, Do, Op, Put, Reader, SecretBytes, Target,
        op::{Balancer, Owner, sha256_hex},
        short::file,
        tls::TlsClient,
    },
};

/// Maximum time between two checks.
const PAUSE: Duration = Duration::from_millis(150);

/// Maximum time until a restarted container runs again.
const RESTARTS: Duration = Duration::from_secs(30);

/// Settings that the updates of all workers share.
#[derive(Debug)]
pub struct ProxySettings {
    /// Number of all workers, including those that are up to date.
    pub workers: usize,
    /// Maximum time until the API answers through a restarted proxy.
    pub deadline: Duration,
    /// Whether open connections stay. Otherwise a [`Proxy::Docker`] restarts, which also ends those to a dead master.
    pub reloads: bool,
    /// Limits the requests with which a large batch checks the API.
    checks: Semaphore,
}

impl ProxySettings {
    pub fn new(workers: usize, deadline: Duration, reloads: bool) -> Self {
        Self { workers, deadline, reloads, checks: Semaphore::new(SIDE_BY_SIDE) }
    }
}

/// How a proxy gets a new file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proxy {
    /// nginx in the docker container with this name. A second container tests the file, so this one can be stopped.
    Docker(String),
    /// nginx or haproxy that runs, in any other way. It tests the file itself, and keeps its connections.
    Reloading {
        balancer: Balancer,
        /// From [`Look::BalancerComplaints`](crate::remote::Look::BalancerComplaints).
        tolerated: Option<String>,
    },
}

/// Updates the proxy of one worker. If that fails, the worker gets its old configuration again.
#[derive(Debug, Clone)]
pub struct UpdateProxy {
    pub settings: Arc<ProxySettings>,
    pub host: HostName,
    /// Number of this worker among all, counted from 1. Those that are up to date come first.
    pub number: usize,
    pub proxy: Proxy,
    /// Where the API answers through it, and a client for that.
    pub api: Target,
    pub client: TlsClient,
    pub file: PathBuf,
    /// Backup path for the old file.
    pub backup: PathBuf,
    /// Current text of the file.
    pub before: String,
    /// New text. The same as the current one if only the container needs a restart.
    pub after: String,
    pub mode: u32,
    pub owner: Owner,
}

impl UpdateProxy {
    pub fn restarts(&self) -> bool {
        matches!(self.proxy, Proxy::Docker(_)) && !self.settings.reloads
    }

    fn write(&self, text: &str, backup: Option<PathBuf>) -> Op {
        let content = Content::Text(text.to_owned());
        Put::WriteFile { path: self.file.clone(), content, mode: self.mode, owner: self.owner.clone(), backup }.into()
    }

    /// haproxy's file can contain passwords.
    fn reload(&self, balancer: &Balancer, tolerated: Option<&String>, text: &str) -> Op {
        let reload = Put::ReloadBalancer {
            balancer: balancer.clone(),
            path: self.file.clone(),
            content: Content::Secret(SecretBytes::new(text.into())),
            mode: self.mode,
            owner: self.owner.clone(),
            backup: self.backup.clone(),
            tolerated: tolerated.cloned(),
        };
        reload.into()
    }

    fn ops(&self) -> Vec<Op> {
        let container = match &self.proxy {
            Proxy::Docker(container) => container,
            Proxy::Reloading { balancer, tolerated } => {
                return vec![self.reload(balancer, tolerated.as_ref(), &self.after)];
            }
        };
        let restart = Do::RestartContainer { container: container.clone() }.into();
        if self.before == self.after {
            return vec![restart];
        }
        let test =
            Put::TestNginx { container: container.clone(), file: self.file.clone(), content: self.after.clone() };
        let backup = self.backup.clone();
        if self.restarts() {
            return vec![test.into(), self.write(&self.after, Some(backup)), restart];
        }
        let reload = Put::ReloadNginx {
            container: container.clone(),
            path: self.file.clone(),
            content: Content::Text(self.after.clone()),
            mode: self.mode,
            owner: self.owner.clone(),
            backup,
        };
        vec![test.into(), reload.into()]
    }

    /// Restores the file as it was before this action. The backup may be older, from an earlier run.
    async fn restore(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let named = cx.naming(&self.host);
        match &self.proxy {
            Proxy::Docker(container) => {
                run_op(&named, &self.host, &self.write(&self.before, None)).await?;
                restart_if_stale(cx, &self.host, &self.file, container).await
            }
            Proxy::Reloading { balancer, tolerated } => {
                run_op(&named, &self.host, &self.reload(balancer, tolerated.as_ref(), &self.before)).await
            }
        }
    }

    /// Waits until the proxy uses the new file, and the API answers through it. A reload ends only when the first holds.
    async fn wait_for_api(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let host = &self.host;
        let sha = sha256_hex(self.after.as_bytes());
        let remote = cx.reader();
        poll(cx, Timer::start(self.settings.deadline, PAUSE), || async {
            let stale = match &self.proxy {
                Proxy::Docker(container) => behind(&remote, host, &self.file, container, &sha).await?,
                Proxy::Reloading { .. } => None,
            };
            let missing = match stale {
                Some(behind) => Some(behind),
                None => {
                    let _place = self.settings.checks.acquire().await;
                    Box::pin(ready(&remote, &self.client, host, self.api)).await.err()
                }
            };
            Ok(Check::unless(missing.map(|missing| format!("{host}: {missing}"))))
        })
        .await?;
        cx.say(tr!("{host}: the proxy uses the new file, and the API is reachable through it", host));
        Ok(())
    }

    /// By hand, the file is edited in place first, and then tested in the running container.
    fn short(&self) -> Vec<ShortCommand> {
        let ops = self.ops();
        let tests_first = matches!(ops[0], Op::Put(Put::TestNginx { .. }));
        let mut commands = ShortCommand::of(&self.host, ops);
        if tests_first {
            commands.swap(0, 1);
            commands[0] = ShortCommand::on(&self.host, tr!("# edit {path} as the diff shows", path = file(&self.file)));
        }
        commands
    }

    fn commands(&self) -> String {
        tr!(
            "# on each worker, in parallel; shown for {host}\n{scripts}\n\n# then check the file in the container, and GET https://{cluster}/readyz on the worker with the cluster's CA;\n# if this fails, restore the old file on that worker and restart its proxy",
            host = self.host,
            scripts = self.ops().iter().map(Op::script).collect::<Vec<_>>().join("\n\n"),
            cluster = self.api
        )
    }
}

impl PerHost for UpdateProxy {
    fn host(&self) -> HostName {
        self.host.clone()
    }

    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, self.ops())
    }

    fn shown(batch: &[Self]) -> Shown {
        let Some(first) = batch.first() else { return Shown::without_hosts() };
        let names = batch.iter().map(|worker| worker.host.as_str()).collect::<Vec<_>>().join(", ");
        let all = first.settings.workers;
        let range = match batch {
            [_, .., last] => tr!("{first} to {last}", first = first.number, last = last.number),
            _ => first.number.to_string(),
        };
        // The commands for workers with the same proxy differ only in a checksum, so show them once.
        let mut different: Vec<&Self> = Vec::new();
        for worker in batch {
            if different.iter().all(|shown| (&shown.proxy, &shown.file) != (&worker.proxy, &worker.file)) {
                different.push(worker);
            }
        }
        Shown {
            host: (batch.len() == 1).then(|| first.host.clone()),
            title: if batch.iter().any(Self::restarts) {
                tr!("worker {range} of {all}: test, replace, restart, verify ({names})", range, all, names)
            } else {
                tr!("worker {range} of {all}: test, replace, reload, verify ({names})", range, all, names)
            },
            commands: different.into_iter().map(Self::commands).collect::<Vec<_>>().join("\n\n"),
            short: ShortCommand::in_parallel(batch.iter().map(Self::short)),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let host = &self.host;
        let named = cx.naming(host);
        let mut touched = false;
        let done = async {
            for op in self.ops() {
                touched |= !matches!(op, Op::Put(Put::TestNginx { .. }));
                run_op(&named, host, &op).await?;
            }
            self.wait_for_api(cx).await
        };
        let Err(error) = done.await else { return Ok(()) };
        if touched && let Proxy::Docker(container) = &self.proxy {
            named.observer().show_log(cx.reader().on(host).container_log(container, 8).await);
        }
        if touched && self.before != self.after {
            cx.say(match self.restore(cx).await {
                Ok(()) => tr!("{host}: old configuration restored", host),
                Err(e) => tr!("{host}: could not restore the old configuration: {e}", host, e),
            });
        }
        Err(error)
    }

    fn conclude(batch: &[Self], cx: &ActionContext, failures: Vec<Failed>) -> Result<(), ActionError> {
        if let Some(last) = batch.last() {
            cx.say(tr!("{done} of {of} workers done", done = last.number - failures.len(), of = last.settings.workers));
        }
        let names: Vec<_> = failures.iter().map(|failed| failed.name.clone()).collect();
        match failures.into_iter().next().map(|failed| failed.error) {
            None => Ok(()),
            Some(e) if names.len() == 1 || e.is_refusal() => Err(e),
            Some(e) => fail(tr!("{failed} failed; first error: {e}", failed = names.join(", "), e)),
        }
    }
}

/// Returns the reason why a container does not use the current file of the host; `None` if it does.
pub async fn behind(
    remote: &Reader,
    host: &HostName,
    file: &Path,
    container: &str,
    sha256: &str,
) -> Result<Option<String>, ActionError> {
    let seen = remote.on(host).container(container, file).await?;
    Ok(match (seen.state.as_str(), &seen.inside, &seen.sha256) {
        ("running", None, _) => {
            Some(tr!("container {container} does not have {file} mounted", container, file = file.display()))
        }
        ("running", Some(_), Some(inside)) if inside == sha256 => None,
        ("running", Some(inside), _) => {
            Some(tr!("container {container} still has the old {inside}", container, inside))
        }
        (state, ..) => Some(tr!("container {container} is {state}", container, state)),
    })
}

/// Restarts a container that does not see the current file.
pub(super) async fn restart_if_stale(
    cx: &ActionContext,
    host: &HostName,
    file: &Path,
    container: &str,
) -> Result<(), ActionError> {
    let remote = cx.reader();
    let sha = sha256_hex(&remote.on(host).need_bytes(file).await?);
    if behind(&remote, host, file, container, &sha).await?.is_none() {
        return Ok(());
    }
    run_op(cx, host, &Do::RestartContainer { container: container.to_owned() }.into()).await?;
    poll(cx, Timer::start(RESTARTS, PAUSE), || async {
        let missing = behind(&remote, host, file, container, &sha).await?;
        Ok(Check::unless(missing.map(|missing| format!("{host}: {missing}"))))
    })
    .await
}

#[cfg(test)]
mod tests;

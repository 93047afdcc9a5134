//! Updates the workers' proxies. nginx tests the new configuration, then it is installed, and the API is checked
//! through the proxy.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use super::{
    Action, ActionContext, ActionError, Shown,
    apiserver::{loopback, ready},
    fail,
    run::run_op,
    wait::Wait,
};
use crate::{
    cluster::{Cluster, HostName},
    guard::Impact,
    remote::{
        Content, Do, Look, Looking, Op, Put,
        op::{Owner, sha256_hex},
        script::container::Seen,
        tls::TlsClient,
    },
};

/// Maximum time between two checks.
const LOOK_EVERY: Duration = Duration::from_millis(150);

/// Maximum time until a restarted container runs again.
const RESTARTS: Duration = Duration::from_secs(30);

/// Change on one worker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proxy {
    pub host: HostName,
    /// Current text of the file.
    pub before: String,
    /// New text. The same as the current one if only the container needs a restart.
    pub after: String,
    pub mode: u32,
    pub owner: Owner,
}

/// Updates a few workers in parallel. A failure does not stop the others. A worker that fails gets its old
/// configuration again.
#[derive(Debug, Clone)]
pub struct ProxyBatch {
    pub cluster: Arc<Cluster>,
    /// For requests to the API.
    pub client: TlsClient,
    /// Number of the first worker in this batch, counted from 1, and number of all workers.
    pub count: (usize, usize),
    pub workers: Vec<Proxy>,
    /// Backup path for the old file, the same on each worker.
    pub backup: PathBuf,
    /// Maximum time until the API answers through a restarted proxy.
    pub deadline: Duration,
    /// Whether open connections stay. Otherwise the container restarts, which also ends those to a dead master.
    pub reloads: bool,
}

impl ProxyBatch {
    fn write(&self, worker: &Proxy, text: &str, backup: Option<PathBuf>) -> Op {
        let path = self.cluster.kube.nginx_conf.clone();
        let content = Content::Text(text.to_owned());
        Put::WriteFile { path, content, mode: worker.mode, owner: worker.owner.clone(), backup }.into()
    }

    fn ops(&self, worker: &Proxy) -> Vec<Op> {
        let file = self.cluster.kube.nginx_conf.clone();
        let container = self.cluster.kube.nginx_container.clone();
        let restart = Do::RestartContainer { container: container.clone() }.into();
        if worker.before == worker.after {
            return vec![restart];
        }
        let test =
            Put::TestNginx { container: container.clone(), file: file.clone(), content: worker.after.clone() }.into();
        let backup = self.backup.clone();
        if !self.reloads {
            return vec![test, self.write(worker, &worker.after, Some(backup)), restart];
        }
        let content = Content::Text(worker.after.clone());
        let mode = worker.mode;
        let owner = worker.owner.clone();
        vec![test, Put::ReloadNginx { container, path: file, content, mode, owner, backup }.into()]
    }

    async fn update(&self, cx: &ActionContext, worker: &Proxy) -> Result<(), ActionError> {
        let host = &worker.host;
        let named = cx.naming(&worker.host);
        let mut touched = false;
        let done = async {
            for op in self.ops(worker) {
                touched |= !matches!(op, Op::Put(Put::TestNginx { .. }));
                run_op(&named, host, &op).await?;
            }
            self.wait_for_api(cx, worker).await
        };
        let Err(error) = done.await else { return Ok(()) };
        if touched {
            let container = self.cluster.kube.nginx_container.clone();
            named.show(host, &Look::ContainerLog { container, lines: 8 }).await;
        }
        if touched && worker.before != worker.after {
            cx.say(match self.restore(cx, worker).await {
                Ok(()) => tr!("{host}: old configuration restored", host),
                Err(e) => tr!("{host}: could not restore the old configuration: {e}", host, e),
            });
        }
        Err(error)
    }

    /// Restores the file as it was before this action. The backup may be older, from an earlier run.
    async fn restore(&self, cx: &ActionContext, worker: &Proxy) -> Result<(), ActionError> {
        let kube = &self.cluster.kube;
        let host = &worker.host;
        run_op(&cx.naming(host), host, &self.write(worker, &worker.before, None)).await?;
        restart_if_stale(cx, host, &kube.nginx_conf, &kube.nginx_container).await
    }

    /// Waits until the container uses the new file, and the API answers through it.
    async fn wait_for_api(&self, cx: &ActionContext, worker: &Proxy) -> Result<(), ActionError> {
        let kube = &self.cluster.kube;
        let host = &worker.host;
        let sha = sha256_hex(worker.after.as_bytes());
        let remote = cx.looking();
        let wait = Wait::new(self.deadline, LOOK_EVERY);
        loop {
            let missing = match behind(&remote, host, &kube.nginx_conf, &kube.nginx_container, &sha).await? {
                Some(behind) => Some(behind),
                None => ready(&remote, &self.client, host, loopback(&self.cluster)).await.err(),
            };
            let Some(missing) = missing else {
                cx.say(tr!("{host}: proxy uses the new file, API answers through it", host));
                return Ok(());
            };
            wait.next(cx, &format!("{host}: {missing}")).await?;
        }
    }
}

impl Action for ProxyBatch {
    fn impacts(&self) -> Vec<Impact> {
        self.workers.iter().flat_map(|worker| Impact::of(&worker.host, self.ops(worker))).collect()
    }

    fn shown(&self) -> Shown {
        let names = self.workers.iter().map(|w| w.host.to_string()).collect::<Vec<_>>().join(", ");
        let (first, all) = self.count;
        let range = match self.workers.len() {
            1 => first.to_string(),
            n => tr!("{first} to {last}", first, last = first + n - 1),
        };
        // The commands for all workers are the same except for a checksum, so show them once.
        let commands = self.workers.first().map(|w| {
            let scripts = self.ops(w).iter().map(Op::script).collect::<Vec<_>>().join("\n\n");
            tr!("# on each worker, in parallel; shown for {host}\n{scripts}\n\n# then check the file in the container, and GET https://{cluster}/readyz on the worker with the cluster's CA;\n# if this fails, restore the old file on that worker and restart its proxy", host = w.host, scripts, cluster = loopback(&self.cluster))
        });
        Shown {
            host: (self.workers.len() == 1).then(|| self.workers[0].host.clone()),
            title: if self.reloads {
                tr!("worker {range} of {all}: test, replace, reload, verify ({names})", range, all, names)
            } else {
                tr!("worker {range} of {all}: test, replace, restart, verify ({names})", range, all, names)
            },
            commands: commands.unwrap_or_default(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let all = self.workers.iter().map(|w| self.update(cx, w));
        let results = futures::future::join_all(all).await;
        let done = self.count.0 - 1 + results.iter().filter(|r| r.is_ok()).count();
        cx.say(tr!("{done} of {of} workers done", done, of = self.count.1));
        let failed = self.workers.iter().zip(results).filter_map(|(w, result)| Some((w.host.as_str(), result.err()?)));
        let (names, errors): (Vec<&str>, Vec<ActionError>) = failed.unzip();
        match errors.into_iter().next() {
            None => Ok(()),
            Some(e) if names.len() == 1 || e.is_refusal() => Err(e),
            Some(e) => fail(tr!("{failed} failed; first error: {e}", failed = names.join(", "), e)),
        }
    }
}

/// Returns the reason why a container does not use the current file of the host; `None` if it does.
pub async fn behind(
    remote: &Looking,
    host: &HostName,
    file: &Path,
    container: &str,
    sha256: &str,
) -> Result<Option<String>, ActionError> {
    let seen = look(remote, host, file, container).await?;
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

/// Reads the state of a container, and the checksum of a file as the container sees it.
pub async fn look(remote: &Looking, host: &HostName, file: &Path, container: &str) -> Result<Seen, ActionError> {
    let op = Look::ContainerState { container: container.to_owned(), file: file.to_owned() };
    Ok(Seen::parse(&remote.ok(host, &op).await?.text()))
}

/// Restarts a container that does not see the current file.
pub(super) async fn restart_if_stale(
    cx: &ActionContext,
    host: &HostName,
    file: &Path,
    container: &str,
) -> Result<(), ActionError> {
    let remote = cx.looking();
    let sha = sha256_hex(&remote.ok(host, &Look::ReadFile { path: file.to_owned() }).await?.stdout);
    if behind(&remote, host, file, container, &sha).await?.is_none() {
        return Ok(());
    }
    run_op(cx, host, &Do::RestartContainer { container: container.to_owned() }.into()).await?;
    let wait = Wait::new(RESTARTS, LOOK_EVERY);
    while let Some(now) = behind(&remote, host, file, container, &sha).await? {
        wait.next(cx, &format!("{host}: {now}")).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;

//! [`Remote`] for the hosts of a cluster file.

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use futures::future::join_all;
use tokio::sync::{Mutex, mpsc::UnboundedSender};

use super::{
    ConnectState, Connected, Environment,
    ask::Questions,
    endpoint::{Endpoint, Shared},
    exec,
    launch::Launch,
    places::Places,
    task::Ends,
};
use crate::{
    cluster::{Cluster, HostList, HostName, Node, SshSettings},
    remote::{Asker, BoxStream, Do, Io, Look, Op, Output, Remote, RemoteError, Target, busy, locked, timeout},
};

/// Maximum unread bytes in a byte stream.
const STREAM: usize = 16 << 20;
/// Maximum time without progress in a transfer. The whole transfer has no limit, because the connection may be slow.
const STILL: Duration = Duration::from_mins(1);

/// Access to the hosts of a cluster file over SSH. Cheap to clone.
#[derive(Clone)]
pub struct SshRemote {
    shared: Arc<Shared>,
    /// In the order of the cluster file.
    hosts: Arc<std::sync::Mutex<HostList<Arc<Endpoint>>>>,
    /// Masters that the file removes. Often they are dead, so no other host waits for their login.
    removed: Arc<[HostName]>,
}

impl SshRemote {
    /// Does not connect yet. `progress` receives every state of every connection, also after a reconnect.
    pub fn new(
        cluster: &Cluster,
        asker: Arc<dyn Asker>,
        progress: Option<UnboundedSender<(HostName, ConnectState)>>,
        env: Environment,
    ) -> Self {
        let shared = Shared {
            env,
            all: cluster.ssh.clone(),
            unconfirmed: cluster.hosts().filter(|node| cluster.unconfirmed.contains(&node.name)).cloned().collect(),
            questions: Questions::new(asker),
            places: Places::new(cluster.hosts().count()),
            bastions: Mutex::default(),
            verdicts: std::sync::Mutex::default(),
            progress,
            told: std::sync::Mutex::default(),
        };
        let endpoint = |(place, node): (usize, &Node)| {
            Arc::new(Endpoint::new(node.name.clone(), Some(node.address), cluster.ssh_for(node), None, 0).at(place))
        };
        let hosts = Arc::new(std::sync::Mutex::new(cluster.hosts().enumerate().map(endpoint).collect()));
        Self {
            shared: Arc::new(shared),
            hosts,
            removed: cluster.removed_hosts().map(|node| node.name.clone()).collect(),
        }
    }

    /// Logs in to all hosts in parallel and checks for root access. Returns the results in the order of the cluster
    /// file, including failures. Only this function tries again after a refusal by a host or the user.
    pub async fn connect_all(&self) -> Vec<(HostName, Result<Connected, RemoteError>)> {
        self.shared.env.entered.keys.forget_refusals().await;
        let hosts = locked(&self.hosts).clone();
        hosts.iter().chain(self.shared.bastions.lock().await.values()).for_each(|host| host.forget_refusal());
        locked(&self.shared.verdicts).retain(|(_, _, yes)| *yes);

        let connecting = hosts.iter().filter(|host| !self.removed.contains(&host.name)).map(|host| async move {
            let result = self.connect(host).await;
            self.shared.tell(&host.name, result.clone().map_or_else(ConnectState::Failed, ConnectState::Up));
            (host.name.clone(), result)
        });
        join_all(connecting).await
    }

    /// How a host is reached, for other hosts of its cluster that the user's own SSH settings may not know. Also returns
    /// the name or address that it has there.
    pub async fn way_to(&self, host: &HostName) -> Option<(SshSettings, String)> {
        let endpoint = self.endpoint(host).ok()?;
        let to = endpoint.resolved(&self.shared).await.ok()?;
        // More than one are ssh's defaults.
        let identity = if let [only] = &to.identities[..] { Some(only.clone()) } else { None };
        let jump = Some(to.jumps.join(",")).filter(|jumps| !jumps.is_empty());
        let user = Some(to.user.clone());
        let port = Some(to.port);
        // A cluster file has no keys for these.
        let has_more = to.proxy.is_some() || !to.certificates.is_empty() || to.agent != self.shared.env.agent;
        let like = has_more.then(|| to.asked_as.clone());
        Some((SshSettings { user, port, identity, jump, like, ..SshSettings::default() }, to.host.clone()))
    }

    async fn connect(&self, host: &Endpoint) -> Result<Connected, RemoteError> {
        let began = tokio::time::Instant::now();
        let mut session = host.session(&self.shared).await?;
        if session.since < began && !session.answers().await {
            session = host.session(&self.shared).await?;
        }
        host.root_shell(&self.shared).await?;
        Ok(session.facts.clone())
    }

    fn endpoint(&self, name: &HostName) -> Result<Arc<Endpoint>, RemoteError> {
        locked(&self.hosts).named(name).cloned().ok_or_else(|| RemoteError::Unexpected {
            host: name.clone(),
            what: trs!("unknown host").into(),
            why: trs!("it is not in the cluster file; add it there").into(),
        })
    }
}

impl AsRef<HostName> for Arc<Endpoint> {
    fn as_ref(&self) -> &HostName {
        &self.name
    }
}

/// Whether an operation runs until its channel closes; its script watches standard input for that.
fn until_closed(op: &Op) -> bool {
    matches!(op, Op::Look(Look::FollowLog { .. } | Look::FollowPods { .. }) | Op::Do(Do::TlsTestEtcd { .. }))
}

#[async_trait]
impl Remote for SshRemote {
    fn allow_login(&self, host: &HostName) {
        self.endpoint(host).iter().for_each(|endpoint| endpoint.forget_refusal());
    }

    fn add_host(&self, node: &Node) {
        if self.endpoint(&node.name).is_err() {
            let endpoint = Endpoint::new(node.name.clone(), Some(node.address), self.shared.all.clone(), None, 0);
            locked(&self.hosts).push(Arc::new(endpoint));
        }
    }

    async fn run(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, RemoteError> {
        let endpoint = self.endpoint(host)?;
        let shell = endpoint.root_shell(&self.shared).await?;
        let what = op.summary();
        let alone = busy::alone(op);
        let stays = until_closed(op);
        let bulk = io.stdin.is_some() || (io.stdout.is_some() && !stays);
        let deadline = io.deadline.unwrap_or_else(|| op.deadline());
        let limit = busy::Limit { time: busy::time_on_host(op, deadline), is_transfer: bulk };
        let command = if alone {
            shell.command(&busy::guarded(&op.script(), &what, busy::patience(op), limit), Launch::of_change(op))
        } else {
            shell.command(&op.script(), Launch::Limited(limit.total()))
        };
        let job = exec::Job {
            command: command.map_err(|why| endpoint.unexpected(&what, why))?,
            marked: true,
            first: shell.preamble().into_iter().chain(op.stdin()).collect(),
            still: bulk.then(|| io.deadline.unwrap_or(STILL)),
            rest: io.stdin.is_some().then_some(deadline),
            stdin: io.stdin,
            keep_open: stays,
            stdout: io.stdout,
            most: op.most_output(),
            lines: io.lines,
        };
        // Runs as a separate task: the channel is read even if the caller does not poll, and closes when the caller
        // drops the future.
        let mut task = Ends(tokio::spawn({
            let shared = self.shared.clone();
            let endpoint = endpoint.clone();
            let what = what.clone();
            async move { endpoint.run(&shared, &what, job).await }
        }));
        let ended = if bulk { Ok((&mut task.0).await) } else { timeout(deadline, &mut task.0).await };
        match ended {
            Ok(Ok(Ok(output))) if alone => {
                busy::refusal(host, &what, output.status, &output.stderr).map_or(Ok(output), Err)
            }
            Ok(Ok(result)) => result,
            Ok(Err(e)) => Err(endpoint.unexpected(what, tr!("task failed ({e}); this is a bug in banister", e))),
            Err(_) => Err(RemoteError::Timeout { host: host.clone(), what, seconds: deadline.as_secs() }),
        }
    }

    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        let endpoint = self.endpoint(via)?;
        match endpoint.dial(&self.shared, to, STREAM).await? {
            Ok(tunnel) => Ok(Box::new(tunnel)),
            Err(why) => Err(RemoteError::Dial { host: via.clone(), target: to.to_string(), why }),
        }
    }
}

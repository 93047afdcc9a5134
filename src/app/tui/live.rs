//! Starts the pollers of the live panels.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use tokio::{
    sync::mpsc::{self, UnboundedSender},
    task::JoinSet,
};

use super::Inner;
use crate::{
    cluster::{Cluster, Node, Role},
    inspect::{Checked, HostObserved, inspect_host, inspect_kube},
    remote::{Reader, RemoteError, timeout},
    ui::Msg,
    watch::{self, LogMsg, Nudge, Source},
};

/// Interval between two checks of a master.
const MASTERS_EVERY: Duration = Duration::from_mins(1);

/// Timeout for one check of a master.
const MASTER_PATIENCE: Duration = Duration::from_secs(45);

/// Maximum number of batches of log lines that wait for the screen. If there are more, the hosts wait.
const WAITING: usize = 16;

/// Components that run as static pods.
const COMPONENTS: [&str; 3] = ["kube-apiserver", "kube-controller-manager", "kube-scheduler"];

/// Returns a sender, and the task that passes its items to the screen as messages.
pub fn forward<T, F: Fn(T) -> Msg>(
    to: &UnboundedSender<Inner>,
    msg: F,
) -> (UnboundedSender<T>, impl Future<Output = ()> + use<T, F>) {
    let (sender, mut items) = mpsc::unbounded_channel();
    let to = to.clone();
    (sender, async move {
        while let Some(item) = items.recv().await {
            let _ = to.send(Inner::Msg(msg(item)));
        }
    })
}

/// The pollers. They end when it is dropped.
#[derive(Default)]
pub struct Live {
    pollers: JoinSet<()>,
    nudge: tokio::sync::watch::Sender<u64>,
    /// The logs that are followed.
    sources: Vec<Source>,
    follower: JoinSet<()>,
    pub logs: Option<mpsc::Receiver<LogMsg>>,
}

impl Live {
    /// Makes the pollers of files and certificates check at once.
    pub fn nudge(&self) {
        self.nudge.send_modify(|count| *count += 1);
    }

    /// Starts all pollers again, because hosts and client certificates can have changed. Their results have the time since
    /// `began`. Returns the sources of the logs if they are new.
    pub fn follow(
        &mut self,
        checked: &Checked,
        remote: &Reader,
        began: Instant,
        to: &UnboundedSender<Inner>,
    ) -> Option<Vec<Source>> {
        let cluster = &checked.cluster;
        let nudge = self.nudge.subscribe();
        self.pollers = JoinSet::new();
        if let Some(etcd) = checked.etcd.clone() {
            for host in etcd.access().addresses.keys() {
                let name = host.clone();
                let poller = |out| watch::vitals(etcd.clone(), host.clone(), out);
                self.poll(to, move |vitals| Msg::Vitals(name.clone(), vitals, began.elapsed()), poller);
            }
            self.poll(to, move |result| Msg::Etcd(result, began.elapsed()), |out| watch::etcd(etcd, out));
        }
        for node in cluster.masters.target() {
            let poller = |out| poll_master(cluster.clone(), remote.clone(), node.clone(), nudge.clone(), out);
            self.poll(to, move |host| Msg::Masters(vec![host], began.elapsed()), poller);
        }
        self.poll(to, Msg::SystemPods, |out| watch::system_pods(cluster.clone(), remote.clone(), out));
        self.poll(to, Msg::Served, |out| watch::served(cluster.clone(), remote.clone(), nudge, out));
        self.poll(
            to,
            move |result| Msg::Nodes(result, began.elapsed()),
            |out| watch::nodes(cluster.clone(), remote.clone(), out),
        );

        let sources = sources(cluster);
        if sources == self.sources {
            return None;
        }
        let (lines, logs) = mpsc::channel(WAITING);
        self.sources.clone_from(&sources);
        self.logs = Some(logs);
        self.follower = JoinSet::new();
        self.follower.spawn(watch::logs(remote.clone(), sources.clone(), lines));
        Some(sources)
    }

    fn poll<T: Send + 'static, P: Future<Output = ()> + Send + 'static>(
        &mut self,
        to: &UnboundedSender<Inner>,
        msg: impl Fn(T) -> Msg + Send + 'static,
        poller: impl FnOnce(UnboundedSender<T>) -> P,
    ) {
        let (out, task) = forward(to, msg);
        self.pollers.spawn(task);
        self.pollers.spawn(poller(out));
    }
}

/// etcd, kubelet and the static pods on masters; kubelet on workers. Also includes units that do not exist yet: their
/// journal is empty.
fn sources(cluster: &Cluster) -> Vec<Source> {
    let mut sources = Vec::new();
    for node in cluster.hosts().filter(|node| node.role != Role::Removed) {
        if node.role != Role::Worker {
            let etcd = &cluster.layout(node).etcd;
            sources.push(match etcd.manifest() {
                Some(_) => Source::pod(&node.name, "etcd"),
                None => Source::unit(&node.name, &etcd.unit),
            });
        }
        if cluster.is_etcd_host(node) {
            continue;
        }
        sources.push(Source::unit(&node.name, "kubelet"));
        if node.role != Role::Worker {
            sources.extend(COMPONENTS.map(|component| Source::pod(&node.name, component)));
        }
    }
    sources
}

/// Checks a master repeatedly until the receiver is closed. The first check runs at once, because the preflight check
/// did not read Kubernetes.
async fn poll_master(
    cluster: Arc<Cluster>,
    remote: Reader,
    node: Node,
    mut nudge: Nudge,
    to: UnboundedSender<HostObserved>,
) {
    loop {
        nudge.mark_unchanged();
        let seen = timeout(MASTER_PATIENCE, inspect(&cluster, &remote, &node)).await.unwrap_or_else(|_| {
            let what = trs!("the host check").to_owned();
            let host = node.name.clone();
            let late = RemoteError::Timeout { host, what, seconds: MASTER_PATIENCE.as_secs() };
            HostObserved { name: node.name.clone(), role: node.role, seen: Err(late) }
        });
        if to.send(seen).is_err() {
            return;
        }
        watch::pause(MASTERS_EVERY, &mut nudge).await;
    }
}

async fn inspect(cluster: &Cluster, remote: &Reader, node: &Node) -> HostObserved {
    let remote = &remote.cached();
    let (mut host, kube) = tokio::join!(inspect_host(cluster, node, remote), inspect_kube(cluster, node, remote));
    match (&mut host.seen, kube) {
        (Ok(seen), Ok(kube)) => seen.kube = kube.map(Box::new),
        (Ok(_), Err(lost)) => host.seen = Err(lost),
        (Err(_), _) => {}
    }
    host
}

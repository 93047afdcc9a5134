//! Checks that each apiserver reaches the kubelets, as it must for `kubectl logs` and `exec`. An apiserver notices its new
//! client certificate only at such a request, and then closes its connections, so the first request fails.

use std::{collections::BTreeSet, net::IpAddr, time::Duration};

use futures::{StreamExt as _, future::join_all, stream};

use super::{ActionError, Observer, Shown, wait::Condition};
use crate::{
    inspect::{Ready, read_nodes},
    remote::{
        Reader,
        kube::{ApiAt, KubeError, KubeLook, Node, encoded},
    },
};

/// Number of requests to one apiserver at the same time.
const AT_ONCE: usize = 8;

/// Errors of a connection that was closed because of a new certificate.
const STALE: [&str; 3] =
    ["use of closed network connection", "client connection lost", "client connection force closed"];

/// Errors of a kubelet that rejects the apiserver's certificate, or whose own one the API rejects.
const REJECTED: [&str; 5] =
    ["Unauthorized", "provide credentials", "Authorization error", "tls: expired certificate", "tls: bad certificate"];

/// The connection from an apiserver to a kubelet.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Way {
    /// Host of the apiserver.
    pub from: String,
    pub node: String,
}

#[derive(Debug)]
pub struct Tried {
    pub way: Way,
    pub result: Result<(), KubeError>,
}

/// Each of these apiservers reaches the kubelets with these addresses, unless that has failed for other reasons than
/// certificates, and is not known to have worked.
#[derive(Debug, Clone)]
pub struct KubeletsReached {
    pub apiservers: Vec<ApiAt>,
    pub nodes: Vec<IpAddr>,
    /// Those that worked before the renewal.
    pub worked: BTreeSet<Way>,
    /// Whether certificates had expired, so that it is unknown what works with valid ones.
    pub had_expired: bool,
}

/// A node, and the request for the log of one of its pods.
struct Asked {
    node: String,
    log: Option<String>,
}

impl Asked {
    async fn find(api: &KubeLook, node: String) -> Self {
        let pods = api.pods_on("kube-system", "", &node).await.unwrap_or_default();
        let log = pods.iter().find(|pod| pod.ready).map(|pod| {
            let container = pod.containers.keys().next().map(|name| encoded(name)).unwrap_or_default();
            let pod = encoded(&pod.name);
            format!("/api/v1/namespaces/kube-system/pods/{pod}/log?tailLines=1&limitBytes=1&container={container}")
        });
        Self { node, log }
    }

    /// Without a pod that runs, a request for kubelet's health uses the same connection.
    async fn send(&self, api: &KubeLook) -> Result<(), KubeError> {
        if let Some(log) = &self.log {
            match api.raw(log).await {
                Ok(None) | Err(KubeError::Refused { status: 400, .. }) => {}
                answer => return answer.map(drop),
            }
        }
        api.raw(&format!("{}/proxy/healthz", Node::path(&self.node))).await.map(drop)
    }

    async fn send_from(&self, at: &ApiAt, api: &KubeLook) -> Tried {
        let mut result = self.send(api).await;
        if result.as_ref().is_err_and(|error| says(error, &STALE)) {
            result = self.send(api).await;
        }
        Tried { way: Way { from: at.host.clone(), node: self.node.clone() }, result }
    }
}

fn says(error: &KubeError, words: &[&str]) -> bool {
    matches!(error, KubeError::Refused { message, .. } if words.iter().any(|word| message.contains(word)))
}

impl Tried {
    /// `None` if it works.
    pub fn problem(&self) -> Option<String> {
        let why = match self.result.as_ref().err()? {
            KubeError::Refused { message, .. } => message.clone(),
            other => other.to_string(),
        };
        let Way { from, node } = &self.way;
        Some(tr!("the apiserver on {host} cannot reach the kubelet of {node}: {why}", host = from, node, why))
    }
}

impl KubeletsReached {
    /// Tries all ways to nodes that are Ready. The error is that of the API itself.
    pub async fn try_all(&self, remote: &Reader) -> Result<Vec<Tried>, String> {
        self.try_some(remote, None).await
    }

    /// Like [`Self::try_all`]. With `only`, for the nodes and apiservers of those ways.
    async fn try_some(&self, remote: &Reader, only: Option<&[Way]>) -> Result<Vec<Tried>, String> {
        if self.nodes.is_empty() || self.apiservers.is_empty() {
            return Ok(Vec::new());
        }
        let mut apiservers = self.apiservers.clone();
        apiservers.retain(|at| only.is_none_or(|ways| ways.iter().any(|way| way.from == at.host)));
        let mut client = None;
        let seen = read_nodes(remote, &apiservers, &mut client).await;
        let mut nodes = seen.map_err(|tried| tried.into_iter().map(|(_, why)| why).next().unwrap_or_default())?.nodes;
        nodes.retain(|node| node.ready == Ready::Yes && self.nodes.iter().any(|address| node.has_address(*address)));
        nodes.retain(|node| only.is_none_or(|ways| ways.iter().any(|way| way.node == node.name)));
        let Some(client) = client else { return Ok(Vec::new()) };
        let asked: Vec<_> = nodes.into_iter().map(|node| Asked::find(&client, node.name)).collect();
        let asked: Vec<_> = stream::iter(asked).buffered(AT_ONCE).collect().await;
        let mut all = Vec::new();
        for tried in join_all(apiservers.iter().map(|at| try_from(remote, at, &asked))).await {
            all.extend(tried.map_err(|error| error.to_string())?);
        }
        Ok(all)
    }

    /// Whether it has failed, and the renewal must wait until it works.
    pub fn waits_for(&self, tried: &Tried) -> bool {
        tried.result.as_ref().is_err_and(|error| {
            self.worked.contains(&tried.way) || says(error, &STALE) || (self.had_expired && says(error, &REJECTED))
        })
    }
}

async fn try_from(remote: &Reader, at: &ApiAt, asked: &[Asked]) -> Result<Vec<Tried>, KubeError> {
    let api = KubeLook::open(remote, at).await?;
    let requests: Vec<_> = asked.iter().map(|asked| asked.send_from(at, &api)).collect();
    Ok(stream::iter(requests).buffered(AT_ONCE).collect().await)
}

impl Condition for KubeletsReached {
    const PAUSE: Duration = Duration::from_secs(5);

    /// The ways that have failed in the last check.
    type Memory = Option<Vec<Way>>;

    fn shown(&self, limit: Duration) -> Shown {
        let title = tr!(
            "wait until each apiserver reaches the kubelets of {nodes} nodes (at most {seconds} s)",
            nodes = self.nodes.len(),
            seconds = limit.as_secs()
        );
        let command = |at: &ApiAt| {
            let server = std::net::SocketAddr::new(at.address, at.port);
            format!("kubectl --server https://{server} -n kube-system logs --tail 1 POD")
        };
        Shown {
            host: None,
            title,
            commands: self.apiservers.iter().map(command).collect::<Vec<_>>().join("\n"),
            short: Vec::new(),
        }
    }

    async fn check(&self, observer: &Observer, failed: &mut Self::Memory) -> Result<Vec<String>, ActionError> {
        let mut all = match self.try_some(&observer.remote, failed.as_deref()).await {
            Ok(all) => all,
            Err(why) => return Ok(vec![why]),
        };
        all.retain(|tried| self.waits_for(tried));
        *failed = Some(all.iter().map(|tried| tried.way.clone()).collect());
        Ok(all.iter().filter_map(Tried::problem).collect())
    }
}

//! Restarts components, and waits for the effects.

use std::{net::IpAddr, path::PathBuf, time::Duration};

use futures::{TryFutureExt as _, future::join_all};
use serde::{Deserialize, Serialize};

use super::{
    Action, ActionContext, ActionError, Shown,
    renew::AT_ONCE,
    run::{run_op, side_by_side},
    wait::Wait,
};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::{Ready, read_components, read_nodes},
    pki::CertInfo,
    remote::{
        Do, Look, Looking, Route, Target,
        kube::{ApiAt, KubeError, KubeLook},
        script::processes::{Process, Program, parse_processes},
        tls::{Roots, TlsClient},
    },
};

/// Maximum time between two checks.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// Time limit for a new process. Old kubelets read the manifests only every 20 s.
const NEW_PROCESS: Duration = Duration::from_mins(2);

/// Time limit for the whole cluster. An apiserver reads a new certificate within a minute.
const WORKS: Duration = Duration::from_mins(5);

/// Restarts a component, and waits until its new process listens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restart {
    pub host: String,
    pub program: Program,
    pub op: Do,
    /// An apiserver must also be healthy before the next one stops.
    pub api: Option<ApiAt>,
}

impl Restart {
    pub(super) async fn processes(&self, cx: &ActionContext) -> Result<Vec<Process>, ActionError> {
        let look = Look::Components { programs: vec![self.program] };
        Ok(parse_processes(&cx.looking().ok(&HostName::new(&self.host), &look).await?.text()))
    }
}

impl Action for Restart {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&HostName::new(&self.host), [self.op.clone()])
    }

    fn shown(&self) -> Shown {
        Shown {
            host: Some(HostName::new(&self.host)),
            title: tr!("{action}, then wait for the new process", action = self.op.summary()),
            commands: self.op.script(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let host = HostName::new(&self.host);
        let name = self.program.name();
        let old = self.processes(cx).await?;
        let is_new = |new: &Process| old.iter().all(|old| (old.pid, old.start) != (new.pid, new.start));
        run_op(cx, &host, &self.op.clone().into()).await?;
        let wait = Wait::new(NEW_PROCESS, LOOK_EVERY);
        while !self.processes(cx).await?.iter().any(|process| is_new(process) && !process.ports.is_empty()) {
            wait.next(cx, &tr!("{host}: {name} has not started yet", host, name)).await?;
        }
        while let Some(api) = &self.api
            && let Err(why) = check_health(&cx.looking(), api).await
        {
            wait.next(cx, &why.to_string()).await?;
        }
        Ok(())
    }
}

/// Restarts components that serve no client now, in parallel.
#[derive(Debug, Clone)]
pub struct RestartTogether(pub Vec<Restart>);

impl Action for RestartTogether {
    fn impacts(&self) -> Vec<Impact> {
        self.0.iter().flat_map(Restart::impacts).collect()
    }

    fn shown(&self) -> Shown {
        let commands: Vec<_> = self.0.iter().map(|r| format!("{}  # {}", r.op.script(), r.host)).collect();
        let title = tr!("restart kubelet on {n} hosts in parallel, because the API is down", n = self.0.len());
        Shown { host: None, title, commands: commands.join("\n") }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let restarts = self.0.iter().map(|restart| restart.run(cx).map_ok(|()| restart.host.clone()));
        let restarts = restarts.collect();
        side_by_side(cx, AT_ONCE, restarts).await
    }
}

/// A port, and the file with the certificate that it must serve.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServedFrom {
    pub host: HostName,
    pub port: Target,
    pub file: PathBuf,
}

impl ServedFrom {
    /// The reason why another certificate is served, or none.
    async fn check(&self, remote: &Looking) -> Option<String> {
        let host = &self.host;
        let port = self.port.port;
        let served = async {
            let file = remote.read_secret(host, &self.file).await.map_err(|e| e.to_string())?;
            let stream = remote.dial(host, self.port).await.map_err(|e| e.to_string())?;
            // Only compared: whether the certificate is trusted does not matter here.
            let client = TlsClient::new(Roots::from_pem(file.expose()).map_err(|e| e.to_string())?);
            let seen = client.probe(stream, self.port.address).await.map_err(|e| e.to_string())?;
            Ok(CertInfo::from_pem(file.expose()).is_ok_and(|cert| cert.fingerprint == seen.cert.fingerprint))
        };
        match served.await {
            Ok(true) => None,
            Ok(false) => Some(tr!("{host}: port {port} still serves the old certificate", host, port)),
            Err::<_, String>(why) => Some(tr!("{host}: port {port}: {why}", host, port, why)),
        }
    }
}

/// A state of the cluster. As an action, waits for it.
#[derive(Debug, Clone)]
pub enum Condition {
    /// The apiservers are healthy, and the nodes with these addresses are Ready.
    Ready {
        apiservers: Vec<ApiAt>,
        nodes: Vec<IpAddr>,
    },
    /// The holders renew these Leases, so the API accepts their certificates. Old versions of Kubernetes have none.
    Leases {
        api: ApiAt,
        namespace: &'static str,
        names: Vec<String>,
    },
    Served(Vec<ServedFrom>),
    /// This new apiserver is healthy.
    Serves(ApiAt),
    /// The apiserver on this host has answered its last request.
    ApiserverEnded(HostName),
    /// etcd on the host of this apiserver runs with this `--initial-cluster`, and the apiserver is healthy again.
    EtcdRestarted {
        api: ApiAt,
        list: String,
    },
    /// The Service `kubernetes` sends no pod to these masters.
    Unlisted {
        api: ApiAt,
        masters: Vec<IpAddr>,
    },
}

async fn check_health(remote: &Looking, api: &ApiAt) -> Result<(), KubeError> {
    KubeLook::open(remote, api).await?.ready().await
}

async fn check_etcd(remote: &Looking, api: &ApiAt, list: &String) -> Result<(), ActionError> {
    let running = read_components(remote, &HostName::new(&api.host)).await?;
    if !running
        .iter()
        .any(|c| c.program == Program::Etcd && c.flags.get("initial-cluster") == Some(list) && !c.ports.is_empty())
    {
        return super::fail(tr!("{host}: {name} has not started yet", host = api.host, name = "etcd"));
    }
    Ok(check_health(remote, api).await?)
}

async fn not_ready(remote: &Looking, apiservers: &[ApiAt], nodes: &[IpAddr]) -> Vec<String> {
    let health = join_all(apiservers.iter().map(|api| check_health(remote, api))).await;
    let down: Vec<_> = health.into_iter().filter_map(Result::err).map(|why| why.to_string()).collect();
    let Some(api) = apiservers.first().filter(|_| down.is_empty()) else { return down };
    let route = Route::master(&HostName::new(&api.host), api.address, api.port);
    match read_nodes(remote, &[route], &api.kubeconfig, &mut None).await {
        Ok(seen) => {
            let own = seen.nodes.into_iter().filter(|node| node.address.is_some_and(|at| nodes.contains(&at)));
            own.filter(|node| node.ready != Ready::Yes)
                .map(|n| tr!("node {name} is not Ready", name = n.name))
                .collect()
        }
        Err(tried) => tried.into_iter().map(|(_, why)| why).collect(),
    }
}

async fn still_listed(remote: &Looking, api: &ApiAt, masters: &[IpAddr]) -> Result<Vec<String>, KubeError> {
    let found = KubeLook::open(remote, api)
        .await?
        .find("/api/v1/namespaces/default/endpoints/kubernetes")
        .await?
        .unwrap_or_default();
    let listed = found["subsets"][0]["addresses"].as_array().into_iter().flatten();
    let old = listed.filter_map(|one| one["ip"].as_str()?.parse().ok()).filter(|address| masters.contains(address));
    Ok(old.map(|address| tr!("the Service kubernetes still leads to {address}", address)).collect())
}

/// Those of the Leases in a list that were not renewed after `since`.
fn not_renewed(list: &serde_json::Value, names: &[String], since: i64) -> Vec<String> {
    let late = |lease: &serde_json::Value| {
        let name = names.iter().find(|name| lease["metadata"]["name"] == **name)?;
        let renewed: jiff::Timestamp = lease["spec"]["renewTime"].as_str()?.parse().ok()?;
        (renewed.as_second() < since).then(|| tr!("{name} has not renewed its Lease yet", name))
    };
    list["items"].as_array().into_iter().flatten().filter_map(late).collect()
}

impl Condition {
    /// Everything that does not hold yet. `since` is the start of the wait, in seconds since the epoch.
    pub async fn missing(&self, remote: &Looking, since: i64) -> Vec<String> {
        match self {
            Self::Ready { apiservers, nodes } => not_ready(remote, apiservers, nodes).await,
            Self::ApiserverEnded(host) => match super::apiserver::processes(remote, host).await {
                Ok(all) => {
                    all.iter().map(|p| tr!("the old apiserver process {pid} is still running", pid = p.pid)).collect()
                }
                Err(why) => vec![why.to_string()],
            },
            Self::EtcdRestarted { api, list } => {
                check_etcd(remote, api, list).await.err().iter().map(ToString::to_string).collect()
            }
            Self::Serves(api) => check_health(remote, api).await.err().iter().map(ToString::to_string).collect(),
            Self::Unlisted { api, masters } => {
                still_listed(remote, api, masters).await.unwrap_or_else(|why| vec![why.to_string()])
            }
            Self::Leases { api, namespace, names } => {
                let path = format!("/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases");
                match async { KubeLook::open(remote, api).await?.find(&path).await }.await {
                    Ok(list) => not_renewed(&list.unwrap_or_default(), names, since),
                    Err(why) => vec![why.to_string()],
                }
            }
            Self::Served(ports) => {
                join_all(ports.iter().map(|p| p.check(remote))).await.into_iter().flatten().collect()
            }
        }
    }
}

impl Action for Condition {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let seconds = WORKS.as_secs();
        let (title, commands) = match self {
            Self::Ready { nodes, .. } => (
                tr!("wait until {nodes} nodes are Ready (at most {seconds} s)", nodes = nodes.len(), seconds),
                tr!("# repeat until the API answers and reports {nodes} nodes as Ready", nodes = nodes.len()),
            ),
            Self::ApiserverEnded(host) => (
                tr!("wait until the apiserver on {host} has ended (at most {seconds} s)", host, seconds),
                String::new(),
            ),
            Self::EtcdRestarted { api, .. } => (
                tr!("wait until etcd on {host} has restarted (at most {seconds} s)", host = api.host, seconds),
                String::new(),
            ),
            Self::Serves(_) => (tr!("wait for a new, healthy apiserver (at most {seconds} s)", seconds), String::new()),
            Self::Unlisted { .. } => (
                tr!("wait until the Service kubernetes has no removed master (at most {seconds} s)", seconds),
                "kubectl -n default get endpoints kubernetes".into(),
            ),
            Self::Leases { namespace, names, .. } => (
                tr!("wait until the new processes renew their Leases (at most {seconds} s)", seconds),
                format!("kubectl -n {namespace} get lease -o yaml {}", names.join(" ")),
            ),
            Self::Served(ports) => {
                let port = |p: &ServedFrom| format!("#   {}:{} {}", p.host, p.port.port, p.file.display());
                let list = ports.iter().map(port).collect::<Vec<_>>().join("\n");
                let n = ports.len();
                (
                    tr!("wait until {n} ports serve their new certificates (at most {seconds} s)", n, seconds),
                    tr!("# repeat until these ports serve the certificates in these files:\n{list}", list),
                )
            }
        };
        Shown { host: None, title, commands }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let wait = Wait::new(WORKS, LOOK_EVERY);
        let since = jiff::Timestamp::now().as_second();
        while let Some(first) = self.missing(&cx.looking(), since).await.first() {
            wait.next(cx, first).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_lease_from_after_the_restart_counts() {
        let lease = |name, time| json!({ "metadata": { "name": name }, "spec": { "renewTime": time } });
        let old = "1970-01-01T00:00:09.500000Z";
        let new = "1970-01-01T00:00:11.000000Z";
        let list = json!({ "items": [lease("a", old), lease("b", new), lease("other", old)] });
        assert_eq!(not_renewed(&list, &["a".into(), "b".into()], 10), ["a has not renewed its Lease yet"]);
    }
}

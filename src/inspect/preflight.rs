//! Reads all hosts, etcd and the nodes in parallel.

use std::{collections::HashSet, future::pending, time::Duration};

use futures::{
    FutureExt as _, StreamExt as _,
    future::{OptionFuture, join3, join4},
};

use super::{
    HostObserved, Observed, SIDE_BY_SIDE, Severity,
    balancers::{self, Balancers},
    endpoint::Endpoints,
    findings::findings,
    host::inspect_host,
    joining::{self, Joining},
    leases::Leaders,
    leaving,
    nodes::{Ready, apiservers, read_nodes},
    outage::{self, ApiState},
    parity::{self, Parity},
    pending_requests, prerequisites, requests, side_by_side,
};
use super::{connections, pressure};
use super::{database, function, integrity, needs, superseded, users, workloads};
use crate::{
    cluster::{Cluster, HostName, Role},
    remote::{
        Reader,
        etcd::Membership,
        kube::{ApiAt, KubeError, read_kubeconfig},
    },
};

/// Time for the API after it is known that etcd has no leader, and that etcd does not answer banister. An apiserver without
/// etcd accepts connections, and lets each request run into its deadline.
pub(super) const WITHOUT_LEADER: Duration = Duration::from_secs(1);
pub(super) const WITHOUT_ETCD: Duration = Duration::from_secs(3);

/// Whether members answer, and each of them says that there is no leader.
pub(super) fn has_no_leader(etcd: &Membership) -> bool {
    let mut answers = etcd.members.iter().filter_map(|member| member.status.as_ref().ok()).peekable();
    answers.peek().is_some() && answers.all(|status| status.leader == 0)
}

/// Ends when it is no use to wait for the API any longer.
async fn give_up(etcd: impl Future<Output = Result<Membership, String>>) {
    match etcd.await {
        Ok(seen) if has_no_leader(&seen) => tokio::time::sleep(WITHOUT_LEADER).await,
        Ok(_) => pending().await,
        Err(_) => tokio::time::sleep(WITHOUT_ETCD).await,
    }
}

/// Reads all hosts, etcd and the nodes in parallel and derives the findings. Calls `progress` for each host that was read.
pub async fn preflight(
    cluster: &Cluster,
    remote: &Reader,
    etcd: impl Future<Output = Result<Membership, String>> + Send,
    progress: &(dyn Fn(&HostName) + Sync),
) -> Observed {
    let apiservers = apiservers(cluster);
    let mut last = None;
    let etcd = etcd.boxed().shared();
    let give_up = give_up(etcd.clone()).boxed().shared();
    let nodes = async {
        let silent = |api: &ApiAt| (HostName::new(&api.host), tr!("no response"));
        let nodes = tokio::select! {
            biased;
            nodes = read_nodes(remote, &apiservers, &mut last) => nodes,
            () = give_up.clone() => Err(apiservers.iter().map(silent).collect()),
        };
        let further = last.as_ref().map(|api| {
            let stored = parity::read_stored(cluster, api);
            join4(Leaders::read(api), Endpoints::in_api(cluster, api), pending_requests(api), stored)
        });
        (nodes, Box::pin(OptionFuture::from(further)).await.unwrap_or_default())
    };
    let unready = Box::pin(ApiState::read_unready(remote, &apiservers, give_up.clone()));
    let (hosts, (etcd, (nodes, (leaders, endpoints, pending, stored)), unready)) =
        with_hosts(cluster, remote, progress, Box::pin(join3(etcd, nodes, unready))).await;
    let mut observed = Observed {
        backup: None,
        backup_elsewhere: None,
        live: None,
        hosts: hosts.into(),
        etcd,
        absent_members: Vec::new(),
        nodes,
        proof: function::Proof::default(),
        last_restore: None,
        joining: Joining::default(),
        balancers: Balancers::default(),
        endpoints: Endpoints::default(),
        parity: Parity::default(),
        suspects: super::configuration::Suspects::default(),
        findings: Vec::new(),
    };
    superseded::mark(cluster, &mut observed);
    Box::pin(balancers::add_to(&mut observed, cluster, remote)).await;
    observed.endpoints = Box::pin(endpoints.tested(cluster, remote, &observed, last.as_ref())).await;
    observed.joining = Box::pin(joining::read(cluster, remote, &observed, last.as_ref())).await;
    observed.parity = Box::pin(parity::read(cluster, remote, &observed, stored)).await;
    observed.joining.prerequisites = Box::pin(prerequisites::read(cluster, remote, &observed, last.as_ref())).await;
    read_proxies(cluster, remote, &mut observed).await;
    Box::pin(read_admin_confs(cluster, remote, &mut observed)).await;
    let judged = last.as_ref().map(|api| Box::pin(leaders.judge(api, cluster, &observed)));
    let is_led = OptionFuture::from(judged).await.unwrap_or_default();
    let now = jiff::Timestamp::now().as_second();
    Box::pin(outage::add_to(&mut observed, cluster, remote, &ApiState { unready, is_led }, now)).await;
    Box::pin(integrity::add_damage(&mut observed, cluster, remote)).await;
    let api = last.as_ref().filter(|_| observed.nodes.is_ok());
    let tests = Box::pin(function::check(cluster, remote, &observed, api));
    let record = observed.transitions();
    let old_ca = OptionFuture::from(api.map(|api| Box::pin(workloads::old_ca_warning(api, &record))));
    let needs = Box::pin(needs::read_all(&observed, cluster, remote));
    let has_cut = Box::pin(connections::has_cut(cluster, remote, &observed));
    let (tested, old_ca, needs, has_cut) = tokio::join!(tests, old_ca, needs, has_cut);
    needs::add_to(&mut observed, needs);
    users::set_apart(cluster, &mut observed);
    observed.absent_members = database::absent_members(cluster, &observed);
    observed.findings = findings(cluster, &observed, now);
    function::add_to(&mut observed, tested);
    Box::pin(super::trace::add_findings(cluster, remote, &mut observed)).await;
    Box::pin(function::add_restarts(cluster, &mut observed, api)).await;
    Box::pin(connections::add_findings(cluster, remote, &mut observed, has_cut)).await;
    Box::pin(pressure::add_findings(cluster, remote, &mut observed)).await;
    let pending = pending.map(|waiting| requests::with_effects(waiting, &mut observed.findings));
    let at = observed.findings.partition_point(|finding| finding.severity > Severity::Info);

    observed.findings.splice(at..at, pending.into_iter().chain(old_ca.flatten()));
    let blockers = Box::pin(leaving::check(cluster, remote, &observed)).await;
    let at = observed.findings.partition_point(|finding| finding.severity == Severity::Block);
    observed.findings.splice(at..at, blockers);
    super::split::report_replaced_ca(cluster, &mut observed);
    observed
}

/// Reads the hosts while the `requests` run. Many workers have to wait for those, because they keep this machine so busy that
/// the requests would time out.
async fn with_hosts<T>(
    cluster: &Cluster,
    remote: &Reader,
    progress: &(dyn Fn(&HostName) + Sync),
    requests: impl Future<Output = T>,
) -> (Vec<HostObserved>, T) {
    let hosts = inspect_hosts(cluster, remote, progress);
    if cluster.workers.len() <= SIDE_BY_SIDE {
        return tokio::join!(hosts, requests);
    }
    let answers = requests.await;
    (hosts.await, answers)
}

/// Notes on each existing master whether its administrator's kubeconfig is missing or invalid.
async fn read_admin_confs(cluster: &Cluster, remote: &Reader, observed: &mut Observed) {
    for (node, host) in cluster.hosts().zip(&mut observed.hosts) {
        let Some(seen) = host.seen.as_mut().ok().filter(|_| node.role == Role::Existing) else { continue };
        let path = &cluster.layout(node).kube.admin_conf;
        if let Err(error @ KubeError::Config { .. }) = read_kubeconfig(remote, &node.name, path).await {
            seen.admin_conf_error = Some(error.to_string());
        }
    }
}

/// Compares the proxy with its file on the workers that are not Ready. Asking docker on all of them would take long.
async fn read_proxies(cluster: &Cluster, remote: &Reader, observed: &mut Observed) {
    let lost: HashSet<_> = observed
        .nodes
        .iter()
        .flat_map(|seen| &seen.nodes)
        .filter(|node| node.ready != Ready::Yes)
        .map(|node| &node.name)
        .collect();
    let mut looks = Vec::new();
    for (node, host) in cluster.hosts().zip(&mut observed.hosts) {
        let is_lost = lost.contains(&cluster.node_name(node));
        let Some(seen) = host.seen.as_mut().ok().filter(|seen| is_lost && seen.proxy == Some(true)) else { continue };
        looks.push(async move {
            let host = remote.on(&node.name);
            let kube = &cluster.layout(node).kube;
            let on_host = host.stat_any_mode(vec![kube.nginx_conf.clone()]).await.ok()?.pop()?.sha256?;
            let in_container = host.container(&kube.nginx_container, &kube.nginx_conf).await.ok()?.sha256?;
            seen.proxy_is_stale = in_container != on_host;
            Some(())
        });
    }
    side_by_side(looks).count().await;
}

/// Reads all hosts in parallel, and calls `progress` for each one.
pub async fn inspect_hosts(
    cluster: &Cluster,
    remote: &Reader,
    progress: &(dyn Fn(&HostName) + Sync),
) -> Vec<HostObserved> {
    let looks = cluster.hosts().map(|node| async move {
        let host = inspect_host(cluster, node, remote).await;
        // The answers of thousands of workers are large, and few are needed again.
        if node.role == Role::Worker && cluster.workers.len() > SIDE_BY_SIDE {
            remote.forget(&node.name);
        }
        host
    });
    side_by_side(looks).inspect(|host| progress(&host.name)).collect().await
}

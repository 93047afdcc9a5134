//! Makes the masters as the cluster file lists them. Dead ones leave first. New ones join etcd one at a time, and get clients
//! when they serve. Healthy ones leave last.

use std::sync::Arc;

use crate::{
    cluster::Node,
    engine::step::SharedStep,
    remote::etcd::Member,
    steps::{
        Ctx, apiserver, backup, etcd,
        kubeadm::{self, endpoint::SetEndpoint},
        kubernetes, remove, start,
        task::{on_cluster, on_host},
        workers,
    },
};

/// The steps for this cluster, in the order in which they run.
pub fn steps(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let (new, old) = (&cx.cluster.masters.add, &cx.cluster.masters.remove);
    let endpoint = cx.cluster.endpoint.clone().map(|(host, port)| on_cluster(cx, SetEndpoint { host, port }));
    if new.is_empty() && old.is_empty() {
        // A worker can be back that was down, or not in the file, when the last masters were added.
        let workers = !cx.cluster.workers.is_empty();
        return endpoint.into_iter().chain(workers.then(|| on_cluster(cx, workers::nginx::Proxies))).collect();
    }
    let mut steps = Vec::new();
    if !new.is_empty() || old.iter().any(|node| cx.observed.member(&cx.cluster, node).is_some()) {
        steps.extend([on_cluster(cx, backup::Files), on_cluster(cx, backup::Snapshot)]);
    }
    steps.extend(endpoint);
    // First: a voter that is down counts for quorum, so a new one could end it.
    let (reached, dead): (Vec<_>, Vec<_>) = old.iter().partition(|node| cx.observed.host(&node.name).is_some());
    let member = |node| cx.observed.member(&cx.cluster, node);
    let (healthy, broken): (Vec<_>, Vec<_>) = reached.into_iter().partition(|n| member(*n).is_none_or(Member::healthy));
    steps.extend(dead.into_iter().map(|node| on_host(cx, node, remove::Remove)));
    steps.extend(broken.into_iter().map(|node| on_host(cx, node, kubeadm::retire::Retire)));
    if cx.cluster.etcd.manifest.is_some() {
        steps.extend(with_kubeadm(cx, new, &healthy));
        return steps;
    }

    for node in new {
        steps.push(on_host(cx, node, etcd::host::PrepareHost));
        steps.push(on_host(cx, node, etcd::install::Install));
    }
    for node in cx.answering() {
        steps.push(on_host(cx, node, etcd::certs::Reissue::default()));
    }
    for node in new {
        steps.push(on_host(cx, node, etcd::new_master_certs::NewMasterCerts));
        steps.push(on_host(cx, node, etcd::test_tls::TestTls::default()));
        steps.push(on_host(cx, node, etcd::join::Join));
        if etcd::learners(cx) {
            steps.push(on_host(cx, node, etcd::promote::Promote));
        }
    }
    steps.push(on_cluster(cx, etcd::conf::UpdateConf));

    for node in new {
        steps.push(on_host(cx, node, kubernetes::packages::Packages));
        steps.push(on_host(cx, node, kubernetes::trees::Trees));
        steps.push(on_host(cx, node, kubernetes::addresses::Addresses));
        steps.push(on_host(cx, node, kubernetes::kubelet::Kubelet));
    }

    steps.push(on_cluster(cx, apiserver::openssl::OpensslConf));
    steps.push(on_cluster(cx, apiserver::cert::Sign));
    for node in cx.answering() {
        steps.push(on_host(cx, node, apiserver::rollout::Rollout));
    }

    for node in new {
        steps.push(on_host(cx, node, start::pki::CopyPki));
    }
    // Calico's settings come before the start, not last as in the written runbook: all members are voters by then, and
    // Calico's pods on the new masters need no restart.
    steps.push(on_cluster(cx, start::calico::UpdateSecret));
    steps.push(on_cluster(cx, start::calico::UpdateEndpoints));
    steps.push(on_cluster(cx, start::start_all::StartMasters));
    for node in new {
        steps.push(on_host(cx, node, start::node::Mark));
    }
    steps.push(on_cluster(cx, start::token::TestTokens));
    steps.push(on_cluster(cx, start::pods::RestartPods));

    steps.push(on_cluster(cx, workers::nginx::Proxies));
    steps.push(on_cluster(cx, workers::verify::Verify));
    steps
}

/// Everything is in static pods, which kubeadm creates. Each apiserver uses only the etcd on its own host, so the existing
/// masters do not change.
fn with_kubeadm(cx: &Arc<Ctx>, new: &[Node], leaving: &[&Node]) -> Vec<SharedStep> {
    let mut steps = Vec::new();
    for node in new {
        steps.push(on_host(cx, node, etcd::host::PrepareHost));
    }
    for node in new {
        steps.push(on_host(cx, node, kubeadm::files::Files));
    }
    for node in new {
        steps.push(on_host(cx, node, kubeadm::kubelet::Kubelet));
        steps.push(on_host(cx, node, kubeadm::member::JoinEtcd));
        steps.push(on_host(cx, node, kubeadm::ready::Ready));
        steps.push(on_host(cx, node, start::node::Mark));
    }
    steps.extend(new.iter().map(|node| on_host(cx, node, kubeadm::balancer::Balancer)));
    for node in leaving {
        steps.push(on_host(cx, node, kubeadm::balancer::Balancer));
        steps.push(on_host(cx, node, kubeadm::drain::Drain));
        steps.push(on_host(cx, node, kubeadm::retire::Retire));
    }
    steps.push(on_cluster(cx, workers::verify::Verify));
    steps
}

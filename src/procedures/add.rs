//! Removes dead masters, then adds those that the cluster file lists and the cluster does not have yet: etcd first, one member at a time, then
//! Kubernetes. Workers use a new master last, when it serves.

use std::sync::Arc;

use crate::{
    cluster::Node,
    engine::step::SharedStep,
    inspect::{Code, Finding, Severity},
    steps::{
        Ctx, apiserver, backup, etcd, kubeadm, kubernetes, remove, start,
        task::{on_cluster, on_host},
        workers,
    },
};

/// The steps for this cluster, in the order in which they run.
pub fn steps(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let (new, dead) = (&cx.cluster.masters.add, &cx.cluster.masters.remove);
    if new.is_empty() && dead.is_empty() {
        // A worker can be back that was down, or not in the file, when the last masters were added.
        let workers = !cx.cluster.workers.is_empty();
        return if workers { vec![on_cluster(cx, workers::nginx::Proxies)] } else { Vec::new() };
    }
    let mut steps = vec![on_cluster(cx, backup::Files), on_cluster(cx, backup::Snapshot)];
    // First: a voter that is down counts for quorum, so a new one could end it.
    for node in dead {
        steps.push(on_host(cx, node, remove::Remove));
    }
    if cx.cluster.etcd.manifest.is_some() {
        steps.extend(with_kubeadm(cx, new));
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
fn with_kubeadm(cx: &Arc<Ctx>, new: &[Node]) -> Vec<SharedStep> {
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
    steps.push(on_cluster(cx, workers::verify::Verify));
    steps
}

/// A dead master blocks a renewal, so certificates that are still valid must not block its replacement.
pub fn severity(finding: &Finding) -> Severity {
    if finding.code == Code::CertExpiresSoon { Severity::Warn } else { finding.severity }
}

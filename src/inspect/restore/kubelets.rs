//! Finds the kubelets that cannot report to the restored API, so that a restore warns about them instead of waiting.

use std::{collections::BTreeSet, net::IpAddr};

use futures::future::join_all;

use super::{Recovery, texts::finding};
use crate::{
    cluster::{Cluster, HostName, Node, Role},
    inspect::{Checked, Code, Finding, Observed, Severity, endpoint::SingleEndpoint, ports::PortState},
    lang::listed,
    remote::{Reader, Target},
};

/// The only master that the API endpoint points to. The restored ConfigMaps can name a removed master, which counts only
/// if a kubelet still uses it.
pub(super) fn endpoint_master<'c>(cluster: &'c Cluster, observed: &Observed) -> Option<&'c HostName> {
    let master = cluster.masters.all().find(|node| {
        SingleEndpoint::on(cluster, observed, node)
            .is_some_and(|single| node.role != Role::Removed || !single.nodes.is_empty())
    });
    master.map(|node| &node.name)
}

/// The masters on which the API endpoint depends.
pub(super) async fn endpoint_on(cluster: &Cluster, observed: &Observed, remote: &Reader) -> Vec<HostName> {
    match endpoint_master(cluster, observed) {
        Some(master) => vec![master.clone()],
        None => lost_masters_in_dns(cluster, observed, remote).await,
    }
}

/// The lost masters in the DNS name that some kubelet uses, if none of its other addresses can lead to the API. Such a
/// name often still lists hosts that were decommissioned long ago.
async fn lost_masters_in_dns(cluster: &Cluster, observed: &Observed, remote: &Reader) -> Vec<HostName> {
    let lost_at = |address: &IpAddr| cluster.masters.remove.iter().find(|node| node.address == *address);
    let mut tested = BTreeSet::new();
    for node in cluster.masters.keep.iter().chain(&cluster.workers) {
        let Some(api) = observed.host(&node.name).and_then(|seen| seen.api.as_ref()) else { continue };
        let lost: Vec<_> = api.addresses.iter().filter_map(lost_at).map(|master| master.name.clone()).collect();
        let others: BTreeSet<_> = api.addresses.iter().copied().filter(|address| lost_at(address).is_none()).collect();
        let will_work = api.is_on(node.address) || others.iter().any(|address| will_serve(cluster, observed, *address));
        if lost.is_empty() || will_work || !tested.insert(others.clone()) {
            continue;
        }
        let targets = others.into_iter().map(|address| Target { address, port: api.port() });
        let states = join_all(targets.map(|target| PortState::test(remote, &node.name, target))).await;
        if states.iter().all(|state| *state == PortState::Closed) {
            return lost;
        }
    }
    Vec::new()
}

/// Whether an address belongs to a surviving master or is a virtual IP. Its port may be closed until the API is back.
fn will_serve(cluster: &Cluster, observed: &Observed, address: IpAddr) -> bool {
    let has_address = |master: &Node| {
        master.address == address
            || observed.host(&master.name).is_some_and(|seen| seen.facts.addresses.contains(&address))
    };
    cluster.masters.keep.iter().any(has_address)
        || observed.balancers.virtual_ips.iter().any(|ip| ip.address == address)
}

impl Recovery {
    /// Whether the client certificate of a worker's kubelet has expired.
    pub fn has_expired_kubelet(&self, observed: &Observed, worker: &Node) -> bool {
        observed.host(&worker.name).and_then(|seen| seen.kubelet_cert_expiry).is_some_and(|expiry| expiry < self.began)
    }
}

/// Warns about the nodes that will stay `NotReady` after the restore.
pub(super) fn check(checked: &Checked, recovery: &Recovery) -> Vec<Finding> {
    let mut findings = Vec::new();
    if !recovery.has_endpoint(&recovery.survivors) {
        findings.push(finding(
            Code::RestoreEndpoint,
            Severity::Warn,
            tr!(
                "the kubelets reach the API only through {hosts}, which is lost"
                    | "the kubelets reach the API only through {n} lost masters: {hosts}" % recovery.endpoint_on.len(),
                hosts = listed(&recovery.endpoint_on)
            ),
            trs!("The API will come back, but nodes stay NotReady until the endpoint points to a master."),
            trs!("Point its DNS name to a remaining master, or set `endpoint:` in the cluster file."),
        ));
    }
    let workers = checked.cluster.workers.iter();
    let expired: Vec<_> = workers.filter(|worker| recovery.has_expired_kubelet(&checked.observed, worker)).collect();
    if let Some(first) = expired.first() {
        findings.push(finding(
            Code::CertExpired,
            Severity::Warn,
            tr!(
                "kubelet's client certificate has expired on {host}"
                    | "kubelet's client certificate has expired on {n} workers, including {host}" % expired.len(),
                host = first.name
            ),
            trs!("The API will come back, but these nodes stay NotReady, and their pods may be evicted."),
            trs!("Run `banister renew` right after the restore."),
        ));
    }
    findings
}

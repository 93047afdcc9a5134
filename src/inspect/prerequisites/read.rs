//! Compares each new host with the host that it is copied from.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use futures::future::join_all;

use super::{HostsEntry, accounts, firewall, kernel, names};
use crate::{
    cluster::{Cluster, EtcdRuns, HostName, Node},
    formats::renaming::Words,
    inspect::{
        Code, Finding, HostSeen, Observed, Severity, balancers,
        parity::{Setup, extras::has_extras},
    },
    remote::{
        HostReader, Reader, RemoteError,
        etcd::Member,
        kube::KubeLook,
        script::{accounts::Account, processes::Program},
    },
};

/// What one new host lacks.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Prerequisites {
    /// The users and groups that a step creates.
    pub accounts: BTreeSet<Account>,
    /// The lines that a step adds to `/etc/hosts`.
    pub hosts_entries: Vec<HostsEntry>,
    /// Whether a step copies files from outside of the usual directories before the installation.
    pub has_extras: bool,
    /// The differences that the operator has to resolve.
    pub findings: Vec<Finding>,
}

/// A new host and its source.
pub(super) struct Pair<'a> {
    pub cluster: &'a Cluster,
    pub remote: &'a Reader,
    pub observed: &'a Observed,
    pub new: &'a Node,
    pub source: &'a Node,
    /// What the preflight check has read on the source.
    pub seen: &'a HostSeen,
    /// What the source runs.
    pub setup: Setup,
}

impl Pair<'_> {
    pub fn on_source(&self) -> HostReader<'_> {
        self.remote.on(&self.source.name)
    }

    pub fn on_new(&self) -> HostReader<'_> {
        self.remote.on(&self.new.name)
    }

    /// The files of haproxy, keepalived and kube-vip on the source.
    pub fn balancer_paths(&self) -> Vec<PathBuf> {
        let on_source = self.observed.balancers.all().filter(|balancer| balancer.host == self.source.name);
        on_source.flat_map(balancers::Setup::paths).collect()
    }

    pub fn finding(&self, code: Code, severity: Severity, what: String, why: String, fix: String) -> Finding {
        Finding { code, severity, ..Finding::block(Some(&self.new.name), what, why, fix) }
    }
}

/// `api` is the apiserver that has listed the nodes.
pub async fn read(
    cluster: &Cluster,
    remote: &Reader,
    observed: &Observed,
    api: Option<&KubeLook>,
) -> BTreeMap<HostName, Prerequisites> {
    // Without etcd, it is unknown which hosts are new, and that blocks anyway.
    if observed.etcd.is_err() {
        return BTreeMap::new();
    }
    let hosts: Vec<_> = cluster.new_hosts().filter(|node| awaits_files(cluster, observed, node)).collect();
    let reads: Vec<_> = hosts.iter().map(|node| compare(cluster, remote, observed, api, node)).collect();
    let results = join_all(reads).await;
    let mut all = BTreeMap::new();
    for (node, result) in hosts.into_iter().zip(results) {
        all.insert(node.name.clone(), result.unwrap_or_else(|error| unreadable(node, &error)));
    }
    all
}

fn awaits_files(cluster: &Cluster, observed: &Observed, node: &Node) -> bool {
    let Some(seen) = observed.host(&node.name) else { return false };
    if cluster.is_etcd_host(node) {
        return !observed.member(cluster, node).is_some_and(Member::started);
    }
    !seen.components.runs(Program::Apiserver)
}

fn unreadable(node: &Node, why: &RemoteError) -> Prerequisites {
    let finding = Finding::block(
        Some(&node.name),
        tr!("its accounts, host names, firewall and kernel settings cannot be compared: {why}", why),
        trs!("It is unknown whether a new master would run like the others."),
        trs!("Fix this error, then run again."),
    );
    Prerequisites { findings: vec![Finding { code: Code::HostUnreadable, ..finding }], ..Prerequisites::default() }
}

async fn compare(
    cluster: &Cluster,
    remote: &Reader,
    observed: &Observed,
    api: Option<&KubeLook>,
    new: &Node,
) -> Result<Prerequisites, RemoteError> {
    let mut found = Prerequisites::default();
    let is_master = !cluster.is_etcd_host(new);
    let peers = if is_master { &cluster.masters.keep } else { &cluster.etcd_hosts.keep };
    let Some(source) = observed.source_among(cluster, peers) else { return Ok(found) };
    let Some(seen) = observed.host(&source.name) else { return Ok(found) };
    let setup = Box::pin(Setup::read(cluster, remote, source, seen, &Words::default(), false)).await?;
    // If etcd is a static pod on the master, all files are installed before its member joins.
    found.has_extras = is_master && cluster.etcd_runs() == EtcdRuns::Unit && has_extras(cluster.layout(source), &setup);
    let pair = Pair { cluster, remote, observed, new, source, seen, setup };
    Box::pin(accounts::compare(&pair, &mut found)).await?;
    Box::pin(names::compare(&pair, api.filter(|_| is_master), &mut found)).await?;
    let (of_kernel, of_firewall) =
        tokio::try_join!(Box::pin(kernel::compare(&pair)), Box::pin(firewall::compare(&pair)))?;
    found.findings.extend(of_kernel.into_iter().chain(of_firewall));
    Ok(found)
}

//! The order in which hosts are drained, and what stands in the way of that.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde_json::Value;

use crate::{
    cluster::{Evictions, Role},
    guard::Mandate,
    inspect::{
        Code, NodeSeen, Severity,
        drain::{Job, Refusal, Tenants},
    },
    remote::{clean, kube::KubeLook},
    steps::{prelude::*, settings::in_order},
};

#[derive(Default)]
pub struct Schedule {
    /// The worker that goes first and alone.
    pub first_worker: Option<Node>,
    /// The masters and the etcd hosts, of which etcd's leader comes last.
    pub masters: Vec<Node>,
    /// The other workers.
    pub batches: Vec<Vec<Node>>,
    pub findings: Vec<Finding>,
    /// The Node of each host that has one.
    nodes: HashMap<HostName, NodeSeen>,
}

/// The DaemonSet of kured, if that is rebooting a node.
fn locked_by_kured(set: &Value) -> Option<String> {
    let meta = &set["metadata"];
    let lock: Value = serde_json::from_str(meta["annotations"]["weave.works/kured-node-lock"].as_str()?).ok()?;
    let node = lock["nodeID"].as_str().or(lock["locks"][0]["nodeID"].as_str())?;
    Some(clean::line(node))
}

/// The blocker for a host without a known Node, if a Node that belongs to no other host has one of its addresses.
fn misnamed(cx: &Ctx, host: &Node, nodes: &[NodeSeen]) -> Option<Finding> {
    let addresses = &cx.observed.host(&host.name)?.facts.addresses;
    let is_here = |node: &&NodeSeen| addresses.iter().any(|own| node.has_address(*own));
    let node = nodes.iter().filter(is_here).find(|node| cx.host_of(node).is_none())?;
    Some(Finding::block(
        Some(&host.name),
        tr!("the Node {node} has an address of this host, but a different name", node = node.name),
        trs!("banister cannot tell whether it has to drain that Node."),
        trs!("Give this host the name or the address of its Node in the cluster file."),
    ))
}

impl Schedule {
    /// `is_due` selects the hosts. `is_served` tells those that only have to be released, and so need no drain.
    pub async fn plan(
        cx: &Ctx,
        api: &KubeLook,
        job: Job,
        is_due: impl Fn(&Node, Option<&NodeSeen>) -> bool,
        is_served: impl Fn(&Node, &NodeSeen) -> bool,
    ) -> Result<Self> {
        let registered = cx.nodes()?;
        let nodes: HashMap<_, _> =
            cx.cluster.hosts().filter_map(|host| Some((host.name.clone(), cx.node_of(host)?.clone()))).collect();
        let mut hosts = in_order(cx);
        hosts.retain(|host| is_due(host, nodes.get(&host.name)));
        let leader = cx.observed.etcd.as_ref().ok().and_then(|seen| seen.by_id(seen.leader()?)?.host.as_ref());
        // An interrupted run continues with the nodes that it has drained.
        let is_held = |host: &Node| nodes.get(&host.name).is_some_and(|node| node.maintenance.is_some());
        hosts.sort_by_key(|host| (!is_held(host), leader == Some(&host.name)));
        let (tenants, locks) = tokio::try_join!(
            Tenants::of_nodes(api, &cx.cluster.evictions),
            api.list("/apis/apps/v1/daemonsets", locked_by_kured)
        )?;
        let drained = hosts.iter().filter_map(|host| {
            let node = nodes.get(&host.name).filter(|node| !is_served(host, node))?;
            Some((&host.name, tenants.get(&node.name)?))
        });
        let drained: BTreeMap<_, _> = drained.collect();
        let mut findings = judge(job, &drained, &cx.cluster.evictions, hosts.iter().any(|host| is_held(host)));
        let unmatched = hosts.iter().filter(|host| !nodes.contains_key(&host.name));
        findings.extend(unmatched.filter_map(|host| misnamed(cx, host, registered)));
        findings.extend(locks.iter().map(|node| {
            let what = tr!("kured holds its lock for {node}", node);
            Finding::block(
                None,
                what,
                trs!("Two nodes could be down at the same time."),
                trs!("Wait until kured has finished."),
            )
        }));
        let (workers, masters): (Vec<_>, Vec<_>) =
            hosts.into_iter().cloned().partition(|host| host.role == Role::Worker);
        let mut workers = workers.into_iter();
        let first_worker = workers.next();
        let batches = cx.cluster.worker_batches().doubled().split(workers);
        let batches = batches.into_iter().flat_map(|batch| apart(batch, &drained)).collect();
        Ok(Self { first_worker, masters, batches, findings, nodes })
    }

    pub fn node(&self, host: &Node) -> Option<&NodeSeen> {
        self.nodes.get(&host.name)
    }

    /// What the guard has to allow for the drains.
    pub fn mandate(&self) -> Mandate {
        let nodes = self.hosts().filter_map(|host| self.node(host));
        Mandate {
            drained: nodes.filter_map(|node| Some((node.name.clone(), node.address?))).collect(),
            ..Mandate::default()
        }
    }

    pub fn hosts(&self) -> impl Iterator<Item = &Node> {
        self.masters.iter().chain(&self.first_worker).chain(self.batches.iter().flatten())
    }
}

/// Splits a batch, so that no workload and no budget has staying pods on two of its nodes.
fn apart(batch: Vec<Node>, tenants: &BTreeMap<&HostName, &Tenants>) -> Vec<Vec<Node>> {
    let mut parts: Vec<(Vec<Node>, BTreeSet<&String>)> = Vec::new();
    for host in batch {
        let own: BTreeSet<_> = tenants.get(&host.name).into_iter().flat_map(|own| &own.groups).collect();
        match parts.iter_mut().find(|(_, groups)| groups.is_disjoint(&own)) {
            Some((hosts, groups)) => {
                hosts.push(host);
                groups.extend(own);
            }
            None => parts.push((vec![host], own)),
        }
    }
    parts.into_iter().map(|(hosts, _)| hosts).collect()
}

/// In a run that `is_continued`, a budget can lack healthy pods because of the drain itself.
fn judge(job: Job, tenants: &BTreeMap<&HostName, &Tenants>, chosen: &Evictions, is_continued: bool) -> Vec<Finding> {
    let mut budgets = BTreeSet::new();
    let obstacles = tenants.iter().flat_map(|(host, own)| own.obstacles.iter().map(move |obstacle| (host, obstacle)));
    let mut findings: Vec<_> = obstacles
        .filter(|(_, obstacle)| !(is_continued && obstacle.refusal == Refusal::Exhausted))
        .filter(|(_, obstacle)| budgets.insert((&obstacle.budget.namespace, &obstacle.budget.name)))
        .map(|(host, obstacle)| {
            let mut finding = obstacle.finding(host);
            if tenants[host].staying.contains(&obstacle.pod) {
                let name = format!("{}/{}", obstacle.budget.namespace, obstacle.budget.name);
                finding.what =
                    tr!("disruption budget {name} does not allow pod {pod} to stop", name, pod = obstacle.pod);
            }
            finding
        })
        .collect();
    let mut warn = |what: String, why: &str, fix: &str| {
        findings.push(Finding {
            code: Code::NodePodsStop,
            severity: Severity::Warn,
            ..Finding::block(None, what, why, fix)
        });
    };
    let staying: Vec<_> = tenants.values().flat_map(|own| &own.staying).collect();
    if !staying.is_empty() {
        let why = match job {
            Job::Reboot => trs!(
                "They are down until their node is back. A pod with `restartPolicy: Never` ends, and an emptyDir in memory is lost."
            ),
            Job::Upgrade => trs!("The new kubelet can restart their containers."),
        };
        let what = tr!(
            "these pods are not evicted, because they have local data, no controller or no other node: {pods}",
            pods = some_of(&staying)
        );
        warn(what, why, trs!("To evict such a pod and accept the loss, add --evict NAMESPACE/POD."));
    }
    let evicted: Vec<_> = tenants.values().flat_map(|own| &own.evicted).map(ToString::to_string).collect();
    let unmatched = chosen.unmatched(&evicted);
    if !unmatched.is_empty() {
        warn(
            tr!("--evict matches no pod on the nodes that are drained: {patterns}", patterns = some_of(&unmatched)),
            trs!("If the name is misspelled, the pod that you meant stays on its node."),
            trs!("Compare it with the output of `kubectl get pods -A -o wide`."),
        );
    }
    let interrupted: Vec<_> = tenants.values().flat_map(|own| &own.interrupted).collect();
    if !interrupted.is_empty() {
        let what = tr!("these pods are the only ready replica of their workload: {pods}", pods = some_of(&interrupted));
        warn(
            what,
            trs!("Their applications are down until they run on another node."),
            trs!("To avoid that, add a replica first."),
        );
    }
    findings
}

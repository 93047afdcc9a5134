//! Findings about the nodes of Kubernetes.

use std::collections::HashMap;

use super::{Code, View};
use crate::{
    cluster::{Node, Role},
    inspect::{Finding, Leaving, NodeOf, NodeSeen, NodesSeen, Ready},
    remote::script::{processes::Program, shell::q},
};

pub(super) fn check(view: &View<'_>) {
    match view.nodes {
        Ok(seen) => {
            check_nodes(view, seen);
            check_leaving(view, seen);
        }
        // Without a kubelet, there is only etcd.
        Err(tried) if view.of(Role::Existing).any(|(_, seen)| seen.kubelet.is_some()) => {
            let why = tried.first().map_or("", |(_, why)| why);
            if why.contains("nodes is forbidden") && report_lost_binding(view).is_some() {
                return;
            }
            view.on(None).in_brief(tr!("the Kubernetes API does not respond")).warn(
                Code::ApiNoAnswer,
                tr!("the Kubernetes API does not respond: {why}", why),
                trs!(
                    "The state of the nodes is unknown. Pods keep running, but nothing in the cluster can be changed."
                ),
                trs!(
                    "On a master, read the log of kube-apiserver in /var/log/pods, and `journalctl -u kubelet -n 50`."
                ),
            );
        }
        Err(_) => {}
    }
}

/// Since kubeadm 1.29, the rights of `admin.conf` come from a binding, and only `super-admin.conf` works without it.
fn report_lost_binding(view: &View<'_>) -> Option<()> {
    let (node, file) = view.of(Role::Existing).find_map(|(node, seen)| {
        Some((node, seen.all_certificates().find(|file| file.path.ends_with("super-admin.conf"))?))
    })?;
    view.on(node).warn(Code::KubeadmAdmins, trs!("admin.conf has no permissions, because the ClusterRoleBinding kubeadm:cluster-admins is missing or was changed"), trs!("The cluster may be healthy, but kubectl and banister cannot read or change it with this file."), tr!("Run `kubectl --kubeconfig {path} create clusterrolebinding kubeadm:cluster-admins --clusterrole cluster-admin --group kubeadm:cluster-admins` on this host. This gives every copy of admin.conf full access again.", path = crate::remote::script::shell::qp(&file.path)));
    Some(())
}

fn check_nodes(view: &View<'_>, seen: &NodesSeen) {
    let hosts: Vec<_> = view.cluster.hosts().collect();
    // The first host of the file counts.
    let places = || hosts.iter().enumerate().rev();
    let by_address: HashMap<_, _> = places().map(|(place, host)| (host.address, place)).collect();
    let by_name: HashMap<_, _> = places().map(|(place, host)| (view.cluster.node_name(host), place)).collect();
    let host_of = |node: &NodeSeen| {
        let with_address = node.address.iter().chain(&node.addresses).filter_map(|address| by_address.get(address));
        with_address.chain(by_name.get(&node.name)).min().map(|place| hosts[*place])
    };
    let mut unlisted = Vec::new();
    for node in &seen.nodes {
        let Some(host) = host_of(node) else {
            unlisted.push(node.name.as_str());
            continue;
        };
        if let Some(current) = &node.superseded_by {
            report_superseded(view, host, &node.name, current);
            continue;
        }
        let (Ready::No(why) | Ready::Unknown(why)) = &node.ready else { continue };
        if host.role != Role::New {
            let is_gone = host.role == Role::Removed
                && view.hosts.iter().all(|seen| seen.name != host.name || seen.seen.is_err());
            let fix = if is_gone {
                trs!(
                    "This master is leaving the cluster, so do not start it. Applying the cluster file deletes its Node."
                )
            } else {
                trs!("Find the cause with `systemctl status kubelet` and `journalctl -u kubelet -n 50` on this host.")
            };
            view.on(host).in_brief(tr!("its node is not Ready")).warn(
                Code::NodeNotReady,
                view.with_complaint(host, Program::Kubelet, tr!("its node is not Ready: {why}", why)),
                trs!("No new pods are scheduled on it. After a few minutes, Kubernetes recreates its pods on other nodes."),
                fix,
            );
        }
    }
    if !unlisted.is_empty() {
        view.on(None).warn(
            Code::NodeNotInFile,
            tr!("nodes that are not in the cluster file: {nodes}", nodes = unlisted.join(", ")),
            trs!("banister does not check them, and does not add new masters to their proxies."),
            trs!("Add them to `workers` in the cluster file, or delete the nodes if their hosts no longer exist."),
        );
    }
}

fn report_superseded(view: &View<'_>, host: &Node, old: &str, current: &str) {
    view.on(host).warn(
        Code::NodeSuperseded,
        tr!("is registered as {current}, but its former Node {old} still exists", current, old),
        trs!("The former Node stays NotReady, which can stall DaemonSet rollouts and upgrades."),
        tr!(
            "Copy any labels and taints that you need to the current Node, then run `kubectl delete node {old}`.",
            old = q(old)
        ),
    );
}

/// Blocks the removal of a master whose node is not certain.
fn check_leaving(view: &View<'_>, nodes: &NodesSeen) {
    let cluster = view.cluster;
    for host in &cluster.masters.remove {
        let seen = view.hosts.iter().find(|seen| seen.name == host.name).and_then(|seen| seen.seen.as_ref().ok());
        let successor = cluster.takes_name(host).and_then(|new| view.member(new));
        let is_succeeded = successor.is_some_and(|member| member.started() && !member.learner);
        let leaving = Leaving { cluster, host, seen, member: view.member(host), is_succeeded };
        if let NodeOf::Unclear(nodes) = leaving.node(&nodes.nodes) {
            view.found.borrow_mut().push(unclear_nodes(host, &nodes));
        }
    }
}

/// Finding for [`NodeOf::Unclear`].
pub fn unclear_nodes(host: &Node, nodes: &[&NodeSeen]) -> Finding {
    let with_address = |node: &&NodeSeen| match node.address {
        Some(address) => format!("{} ({address})", node.name),
        None => node.name.clone(),
    };
    let nodes = nodes.iter().map(with_address).collect::<Vec<_>>().join(", ");
    let finding = Finding::block(
        Some(&host.name),
        tr!("nodes with its name or address may not be this master: {nodes}", nodes),
        trs!(
            "Removing a master drains and deletes its node, but this node may now be a worker or a \
             different machine."
        ),
        trs!(
            "If this master has already been removed, delete its entry from the cluster file. If not, \
             correct the entry, or drain and delete its nodes with kubectl."
        ),
    );
    Finding { code: Code::NodeUnclear, ..finding }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cluster::HostName,
        inspect::{Severity::Warn, findings::fixture::Base},
    };

    #[test]
    fn a_node_that_is_not_ready_and_one_without_a_host_are_noticed() {
        let base = Base::with(|b| b.nodes()[3].ready = Ready::Unknown("Kubelet stopped posting node status.".into()));
        let found = base.only(Warn, "its node is not Ready: Kubelet stopped");
        assert_eq!(found.host, Some(HostName::new("node01")));
        let base = Base::with(|b| {
            let node = &mut b.nodes()[3];
            (node.name, node.address) = ("old.example.com".into(), None);
        });
        base.assert_found(Warn, "not in the cluster file: old.example.com", "`workers`");
    }

    #[test]
    fn an_api_that_does_not_answer_is_no_news_where_there_is_only_etcd() {
        let mut base = Base::with(|b| b.nodes = Err(vec![(HostName::new("master01"), "connection refused".into())]));
        base.assert_quiet();
        base.seen("master01").kubelet = Some("master01.example.com".into());
        base.assert_found(Warn, "the Kubernetes API does not respond: connection refused", "kube-apiserver");
    }
}

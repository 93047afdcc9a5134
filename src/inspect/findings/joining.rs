//! Findings about new masters that are not members of etcd yet. The steps would notice them only after backups, or after a
//! dead member was removed.

use super::{Code, View, new_host};
use crate::{
    cluster::{Installed, Node, Role},
    inspect::{
        HostSeen, NodeSeen, Ready,
        joining::{Joining, Kubeadm, NewMaster},
        kubeadm::Settings,
    },
};

pub(super) fn check(view: &View<'_>, joining: &Joining) {
    for (node, seen) in view.of(Role::New) {
        match joining.hosts.get(&node.name) {
            None => {}
            Some(Err(why)) => view.on(node).block(
                Code::HostUnreadable,
                tr!("it is unknown whether this host can become a master: {why}", why),
                trs!("It could be a node of this or of another cluster."),
                trs!("Fix this error, then run again."),
            ),
            Some(Ok(host)) => {
                check_unused(view, node, seen, host);
                if let (Some(kubeadm), Some(Ok(Some(settings)))) = (&host.kubeadm, &joining.settings) {
                    new_host::check(view, node, seen, kubeadm, settings);
                }
            }
        }
    }
    if let Some(kubeadm) = joining.hosts.values().flatten().find_map(|host| host.kubeadm.as_ref()) {
        check_source(view, kubeadm);
    }
    match &joining.settings {
        None => {}
        Some(Err(why)) => view.on(None).in_brief(tr!("the kubeadm-config ConfigMap cannot be read")).block(
            Code::KubeadmSettings,
            tr!("the kubeadm-config ConfigMap cannot be read: {why}", why),
            trs!("kubeadm needs it to add a master."),
            trs!("Fix the API first, then run again."),
        ),
        Some(Ok(None)) => view.on(None).block(
            Code::KubeadmSettings,
            trs!("this cluster has no kubeadm-config ConfigMap"),
            trs!("kubeadm needs it to add a master."),
            trs!("Restore it, or add the master with the tool that created the cluster."),
        ),
        Some(Ok(Some(settings))) => check_endpoint(view, settings),
    }
}

/// Checks that neither the host nor its name is in use.
fn check_unused(view: &View<'_>, node: &Node, seen: &HostSeen, host: &NewMaster) {
    if let Some(path) = &host.foreign {
        return view.on(node).block(
            Code::HostOtherCluster,
            tr!("{path} belongs to another cluster", path = path.display()),
            trs!("This host is or was a node of that cluster. Adding it would change its hostname, firewall and files."),
            trs!("Check its `address` in the cluster file. If the host is not in use, run `kubeadm reset` there, or stop kubelet and move that file away."),
        );
    }
    let name = view.cluster.node_name(node);
    let nodes = view.nodes.iter().flat_map(|seen| &seen.nodes).filter(|other| !is_removed(view, other));
    let is_here = |other: &&NodeSeen| match other.address {
        Some(_) => seen.facts.addresses.iter().chain([&node.address]).any(|address| other.has_address(*address)),
        None => other.name == name && host.has_apiserver,
    };
    let (own, others): (Vec<_>, Vec<_>) = nodes.partition(is_here);
    if let Some(other) = others.iter().find(|other| other.name == name) {
        view.on(node).block(
            Code::NodeNameTaken,
            tr!(
                "node {wanted} already exists, with the address {addresses}",
                wanted = name,
                addresses = other.address.map_or_else(|| "-".into(), |address| address.to_string())
            ),
            trs!("Nodes with the same name overwrite each other in Kubernetes."),
            tr!(
                "Give the new master a different name. If that host is permanently lost, run `kubectl delete \
                 node {name}`.",
                name
            ),
        );
    }
    // Without kubeadm, the steps keep a backup of a former worker's files.
    if view.cluster.installed() == Installed::Copies || host.has_apiserver {
        return;
    }
    let own = own.into_iter().find(|own| host.is_node || own.name == name || own.ready == Ready::Yes);
    if let Some(NodeSeen { name, .. }) = own.filter(|own| !host.is_node && own.ready != Ready::Yes) {
        view.on(node).block(
            Code::NodeIsWorker,
            tr!("still has the Node {name} from before it was reset", name),
            trs!("The new master would inherit the labels, taints and pods of that Node."),
            tr!("Run `kubectl delete node {name}`, then run again.", name),
        );
    } else if host.is_node || own.is_some() {
        view.on(node).block(
            Code::NodeIsWorker,
            trs!("is already a node of this cluster, but not a master"),
            trs!("kubeadm cannot promote a worker: it must leave the cluster and join again."),
            tr!(
                "Run `kubectl drain {name} --ignore-daemonsets`, then `kubeadm reset` on this host, then `kubectl delete node {name}`. To keep it as a worker, list it in `workers`.",
                name = own.map_or(&name, |own| &own.name)
            ),
        );
    }
}

/// Whether this is the node of a master that leaves. It is deleted before its replacement joins.
fn is_removed(view: &View<'_>, node: &NodeSeen) -> bool {
    let is_it = |old: &Node| match node.address {
        Some(_) => node.has_address(old.address),
        None => node.name == view.cluster.node_name(old),
    };
    view.cluster.masters.remove.iter().any(is_it)
}

/// Checks that the programs can add this master.
/// Checks what the existing masters must give to each new one.
fn check_source(view: &View<'_>, kubeadm: &Kubeadm) {
    if !kubeadm.missing_keys.is_empty() {
        view.on(None).block(
            Code::KubeadmKeys,
            tr!("no reachable master has all of {files}", files = kubeadm.missing_keys.join(", ")),
            trs!("kubeadm signs the certificates of a new master on that host, so it needs the keys of all CAs."),
            tr!(
                "Restore the missing files in {dir} on one master. With an external CA, add the master manually.",
                dir = view.cluster.usual_layout().kube.pki.display()
            ),
        );
    }
    if let Some(error) = &kubeadm.etcd_error {
        view.on(None).block(
            Code::KubeadmEtcd,
            error,
            trs!("A new member gets this manifest, with its own name and addresses."),
            trs!("Specify etcd's settings as flags, one per line. This restarts the member."),
        );
    }
}

fn check_endpoint(view: &View<'_>, settings: &Settings) {
    if settings.endpoint.is_none() && view.cluster.endpoint.is_none() {
        view.on(None).block(
            Code::KubeadmEndpoint,
            trs!("this cluster has no controlPlaneEndpoint"),
            trs!("All nodes use the address of the first master, so kubeadm refuses to add another master."),
            trs!(
                "To set one on all nodes, add `endpoint: NAME:6443` to the cluster file, with a DNS name or \
                 virtual IP that points to the masters."
            ),
        );
    }
}

//! Findings about identity: addresses, hostnames, node names and machine IDs.

use std::collections::BTreeMap;

use super::{Code, View, names};
use crate::{
    cluster::{Installed, Node, Role},
    inspect::Severity,
    remote::Facts,
};

pub(super) fn check(view: &View<'_>) {
    for (node, seen) in view.masters() {
        check_address(view, node, &seen.facts);
    }
    check_node_names(view);
    compare_hostnames(view);
    compare_machine_ids(view);
}

/// Checks that the kubelets of existing masters have the node names from the cluster file.
fn check_node_names(view: &View<'_>) {
    // kubeadm names each node by itself. So the file is right if it fits one master, and a longer name of another does no harm.
    let file_fits = view.cluster.installed() == Installed::Kubeadm
        && view.of(Role::Existing).any(|(node, seen)| seen.kubelet == Some(view.cluster.node_name(node)));
    for (node, seen) in view.of(Role::Existing) {
        let expected = view.cluster.node_name(node);
        let Some(name) = seen.kubelet.as_ref().filter(|n| **n != expected) else { continue };
        if file_fits && name.starts_with(&format!("{}.", node.name)) {
            continue;
        }
        view.on(node).warn(
            Code::NodeName,
            tr!("kubelet registers as {name}, but the cluster file says {expected}", name, expected),
            trs!("If a node's name changes, Kubernetes treats it as a new node without labels, taints and pods. \
                 New masters are named according to the cluster file."),
            trs!("If all masters differ, set `domain` in the cluster file so that NAME.DOMAIN matches `kubectl get nodes`. If only this one differs, correct its hostname or `--hostname-override` (also in kubelet's drop-ins), then restart kubelet."),
        );
    }
}

fn check_address(view: &View<'_>, node: &Node, facts: &Facts) {
    if facts.addresses.contains(&node.address) {
        return;
    }
    let address = node.address;
    if facts.addresses.is_empty() {
        view.on(node).warn(
            Code::HostAddressUnknown,
            trs!("its IP addresses are unknown"),
            tr!("etcd can listen on {address} only if a network interface has it.", address),
            tr!("Check with `ip addr` that an interface has {address}.", address),
        );
        return;
    }
    // Only the first ten: with IPVS, a node has the address of every service.
    let there = facts.addresses.iter().take(10).map(ToString::to_string).collect::<Vec<_>>().join(", ");
    view.on(node).add(
        Code::HostAddress,
        if node.role == Role::New { Severity::Block } else { Severity::Warn },
        tr!("no network interface has {address} (found: {there})", address, there),
        trs!("etcd cannot listen on this address. NAT does not help: the peer port compares the source address of each connection with its certificate."),
        tr!("Assign {address} to this host, or correct its `address` in the cluster file. If SSH needs another address, set `ssh.host`.",
            address
        ),
    );
}

/// Groups of hosts with the same value, which should be unique.
fn hosts_by<'a>(view: &View<'a>, value: impl Fn(&Facts) -> String) -> impl Iterator<Item = (String, Vec<&'a Node>)> {
    let mut by_value: BTreeMap<String, Vec<&'a Node>> = BTreeMap::new();
    for (node, seen) in view.seen.iter().copied() {
        by_value.entry(value(&seen.facts)).or_default().push(node);
    }
    by_value.into_iter().filter(|(value, nodes)| !value.is_empty() && nodes.len() > 1)
}

fn compare_hostnames(view: &View<'_>) {
    for (hostname, nodes) in hosts_by(view, |f| f.hostname.to_ascii_lowercase()) {
        let stay = nodes.iter().filter(|n| n.role != Role::New || !view.cluster.set_hostname).count();
        let what =
            tr!("{name} have the same hostname: {hostname}", hostname, name = names(nodes.iter().map(|n| &n.name)));
        if stay > 1 {
            view.on(None).block(
                Code::HostNameShared,
                what,
                trs!("Nodes with the same name overwrite each other in Kubernetes."),
                trs!("Set a different hostname on each host with `hostnamectl set-hostname`. If the cluster file lists one machine twice, correct its addresses."),
            );
        } else {
            view.on(None).warn(
                Code::HostNameShared,
                what,
                trs!("The hosts look like clones. banister sets the hostname of each new master when it prepares the host."),
                trs!("No action needed for clones. If the cluster file lists one machine twice, correct its addresses."),
            );
        }
    }
}

fn compare_machine_ids(view: &View<'_>) {
    for (_, nodes) in hosts_by(view, |f| f.machine_id.clone()) {
        view.on(None).warn(
            Code::HostMachineIdShared,
            tr!("{name} have the same machine-id", name = names(nodes.iter().map(|n| &n.name))),
            trs!("They look like clones. DHCP and some network plugins treat them as one host."),
            trs!("On each clone, run `rm /etc/machine-id && systemd-machine-id-setup`, then reboot. If the cluster file lists one machine twice, correct its addresses."),
        );
    }
}

#[cfg(test)]
mod tests {
    use Severity::{Block, Warn};

    use super::*;
    use crate::inspect::findings::fixture::Base;

    #[test]
    fn a_new_masters_address_has_to_be_on_an_interface() {
        let at = |name: &str, addresses: &[[u8; 4]]| {
            Base::with(|b| b.facts(name).addresses = addresses.iter().map(|a| (*a).into()).collect())
        };
        let what = "no network interface has 10.10.33.40 (found: 192.168.1.4)";
        at("master04", &[[192, 168, 1, 4]]).assert_found(Block, what, "ssh.host");
        at("master04", &[]).only(Warn, "its IP addresses are unknown");
        at("master01", &[[192, 168, 1, 4]]).only(Warn, "no network interface has");
    }

    #[test]
    fn a_kubelet_of_another_name_than_the_files_is_noticed() {
        let named = |name: &str| Base::with(|b| b.seen("master02").kubelet = Some(name.into()));
        named("master02.example.com").assert_quiet();
        let what = "kubelet registers as old-master02";
        named("old-master02").assert_found(Warn, what, "--hostname-override");
    }

    #[test]
    fn two_hosts_of_one_name_block_unless_banister_renames_one() {
        let base = Base::with(|b| b.facts("master02").hostname = "MASTER01".into());
        base.assert_found(Block, "master01, master02 have the same hostname: master01", "hostnamectl");

        let mut base = Base::healthy();
        for name in ["master04", "master05"] {
            base.facts(name).hostname = "debian".into();
        }
        base.only(Warn, "master04, master05 have the same hostname: debian");
        base.assert_unblocked();
        base.cluster.set_hostname = false;
        base.only(Block, "same hostname: debian");
    }

    #[test]
    fn copies_of_one_machine_are_noticed_by_their_machine_id() {
        let base = Base::with(|b| b.facts("master05").machine_id = "id-of-master04".into());
        base.assert_found(Warn, "master04, master05 have the same machine-id", "systemd-machine-id-setup");
        base.assert_unblocked();
    }

    #[test]
    fn unknown_names_and_ids_are_not_taken_for_equal() {
        let mut base = Base::healthy();
        for name in ["master04", "master05"] {
            base.facts(name).machine_id.clear();
            base.facts(name).hostname.clear();
        }
        base.assert_quiet();
    }
}

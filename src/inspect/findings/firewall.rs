//! Findings about firewalls and SELinux on the masters.

use super::{Code, View};
use crate::{
    cluster::{FirewallChoice, Node, Role},
    inspect::protection::{Passage, Protection},
    remote::{Facts, script::firewall::Protections},
};

pub(super) fn protection(view: &View<'_>, new: &Node, own: &Facts) -> Protection {
    let peers =
        view.of(Role::Existing).filter(|(node, _)| view.cluster.is_etcd_host(node) == view.cluster.is_etcd_host(new));
    Protection::among(view.cluster.firewall, own, peers.map(|(_, seen)| &seen.facts))
}

pub(super) fn check(view: &View<'_>, node: &Node, facts: &Facts) {
    let client = view.cluster.ports.etcd_client;
    let peer = view.cluster.ports.etcd_peer;
    let now = Protections::of(facts);
    let on = tr!("{on} active", on = now.names());
    check_next_boot(view, node, facts);
    if node.role == Role::New {
        check_new(view, node, protection(view, node, facts), on);
    } else if !now.is_none() {
        view.on(node).info(
            Code::HostFirewall,
            on,
            trs!("banister does not change this. The TLS test checks whether the new members can connect."),
            tr!(
                "If the TLS test fails, open TCP ports {client} and {peer} on this host for the new masters.",
                client,
                peer
            ),
        );
    }
}

/// Reports the protections that a reboot would turn on. No connection test can reveal what they would block.
fn check_next_boot(view: &View<'_>, node: &Node, facts: &Facts) {
    let planned = (node.role == Role::New).then(|| protection(view, node, facts));
    let returning = facts.off_until_reboot.without(planned.map(|planned| planned.wanted).unwrap_or_default());
    let stopped = trs!("firewalld is stopped, but will start at the next boot");
    if planned.is_some_and(|planned| planned.disables_firewalld) {
        view.on(node).info(
            Code::HostFirewallAtBoot,
            stopped,
            trs!("It could then block etcd and the API, so banister disables it when it prepares the host."),
            trs!("No action needed. To leave it enabled, set `firewall: keep` in the cluster file."),
        );
    } else if returning.firewalld {
        view.on(node).warn(
            Code::HostFirewallAtBoot,
            stopped,
            trs!("After a reboot, its rules may block etcd and the API on this host."),
            tr!(
                "To keep it off, run `systemctl disable firewalld` on this host. Before you start it, use \
                 `firewall-offline-cmd` to allow SSH, the pod network, and TCP ports {client}, {peer}, {api} and 10250.",
                client = view.cluster.ports.etcd_client,
                peer = view.cluster.ports.etcd_peer,
                api = view.cluster.api_port(node)
            ),
        );
    }
    if returning.selinux {
        view.on(node).warn(
            Code::HostFirewallAtBoot,
            trs!("SELinux is permissive, but will be enforcing after the next boot"),
            trs!("After a reboot, SELinux may deny the control plane access to its files."),
            trs!("To keep it permissive, set `SELINUX=permissive` in /etc/selinux/config on this host."),
        );
    }
}

/// `on` names the protections that the host has now.
fn check_new(view: &View<'_>, node: &Node, protection: Protection, on: String) {
    let host = view.on(node);
    let client = view.cluster.ports.etcd_client;
    let peer = view.cluster.ports.etcd_peer;
    let choice = view.cluster.firewall;
    // A missing firewall is a blocker of the prerequisites.
    if protection.lacking.selinux {
        host.warn(
            Code::HostFirewall,
            tr!("lacks {names}, which all existing masters have enabled", names = "SELinux"),
            trs!("This host would be less protected than the existing masters. banister cannot enable a disabled SELinux."),
            trs!("Install or enable it on this host, then run again. To accept the difference, set `firewall: keep` in the cluster file."),
        );
    }
    if !protection.to_turn_off().is_none() {
        host.info(
            Code::HostFirewall,
            tr!("{on} active", on = protection.to_turn_off().names()),
            if choice == FirewallChoice::Disable {
                trs!("The cluster file says `firewall: disable`, so banister turns this off when it prepares the host.")
            } else {
                trs!("No existing master has this enabled, so banister turns it off when it prepares the host.")
            },
            trs!("No action needed. To keep it on, set `firewall: open-ports` in the cluster file."),
        );
    }
    if !protection.to_turn_on().is_none() {
        host.info(
            Code::HostFirewall,
            tr!("{names} off", names = protection.to_turn_on().names()),
            trs!("All existing masters have this enabled, so banister turns it on when it prepares the host."),
            trs!("No action needed. To leave it off, set `firewall: keep` in the cluster file."),
        );
    }
    let why = match protection.passage {
        Passage::Untouched if choice == FirewallChoice::Keep && !protection.now.is_none() => {
            return host.warn(
                Code::HostFirewall,
                tr!("{on}, but `firewall: keep` does not open ports", on),
                tr!("If ports {client} and {peer} are blocked, the TLS test fails and this host cannot join.",
                    client,
                    peer
                ),
                tr!("Open TCP ports {client} and {peer} on this host for all masters, or set `firewall: open-ports` or `firewall: disable` in the cluster file.",
                    client,
                    peer
                ),
            );
        }
        Passage::Ports => trs!("banister leaves this enabled and opens the control plane's ports."),
        Passage::Rules if protection.now.has_firewall() => {
            trs!("banister leaves this enabled and adds the rules of the existing masters.")
        }
        Passage::Untouched | Passage::Rules => return,
    };
    host.info(Code::HostFirewall, on, why, trs!("No action needed: the TLS test checks whether the ports are open."));
}

//! Prepares a new master's firewall, SELinux and hostname.

use crate::{cluster::FirewallChoice, remote::Facts, steps::prelude::*};

pub const ABOUT: About = About::new("etcd.host", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct PrepareHost;

/// Settings that still have to change.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct HostChanges {
    firewall_off: bool,
    ports: Vec<u16>,
    hostname: bool,
}

pub struct HostState {
    facts: Facts,
    changes: HostChanges,
}

impl StepOn<Node> for PrepareHost {
    const ABOUT: &'static About = &ABOUT;
    type State = HostState;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        // With a port, facts include the firewalls.
        let facts = cx.on(&node.name).facts(&[cx.cluster.ports.etcd_peer], Vec::new()).await?;
        let cluster = &cx.cluster;
        let hostname = cluster.set_hostname && facts.hostname != node.name.as_str();
        let mut changes = HostChanges { hostname, ..HostChanges::default() };
        match cluster.firewall {
            FirewallChoice::Disable => {
                changes.firewall_off =
                    facts.firewalld == "active" || facts.ufw == "active" || facts.selinux == "Enforcing";
            }
            FirewallChoice::OpenPorts => {
                // etcd's client and peer port, the apiserver's and kubelet's.
                let ports = vec![cluster.ports.etcd_client, cluster.ports.etcd_peer, cluster.ports.api, 10250];
                changes.ports = cx.on(&node.name).closed_ports(ports).await?;
            }
            FirewallChoice::Keep => {}
        }
        Ok(HostState { facts, changes })
    }

    fn probe(&self, _: &Ctx, _: &Node, HostState { facts, changes }: &Self::State) -> Probe {
        if *changes != HostChanges::default() {
            return Probe::Todo(trs!("firewall, SELinux or hostname differ from the cluster file").into());
        }
        Probe::Done(tr!(
            "hostname {hostname}, firewalld {firewalld}, ufw {ufw}, SELinux {selinux}",
            hostname = facts.hostname,
            firewalld = facts.firewalld,
            ufw = facts.ufw,
            selinux = facts.selinux
        ))
    }

    async fn preview(
        &self,
        _: &Ctx,
        node: &Node,
        HostState { facts, changes }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let host = &node.name;
        if changes.firewall_off {
            plan.run(host, Do::FirewallOff);
            let firewalld = facts.firewalld == "active";
            let ufw = facts.ufw == "active";
            plan.undo_run(host, Do::FirewallOn { firewalld, ufw, selinux: facts.selinux == "Enforcing" });
            plan.note(trs!(
                "to keep the firewall and open the ports instead, set `firewall: open-ports` in the cluster file"
            ));
        }
        if !changes.ports.is_empty() {
            plan.run(host, Do::OpenPorts { ports: changes.ports.clone() });
            plan.undo_run(host, Do::ClosePorts { ports: changes.ports });
        }
        if changes.hostname {
            plan.run(host, Do::SetHostname { name: host.to_string() });
            if !facts.hostname.is_empty() {
                plan.undo_run(host, Do::SetHostname { name: facts.hostname });
            }
        }
        Ok(())
    }
}

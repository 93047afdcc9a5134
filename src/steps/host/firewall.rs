//! Changes a new master's firewall and SELinux, as its [`Protection`] says.

use std::collections::BTreeSet;

use futures::future::try_join_all;

use crate::{
    formats::renaming::has_word,
    inspect::protection::{Passage, Protection, peers},
    remote::{
        Facts,
        op::UnitVerb,
        script::firewall::{Protections, Rule, Rules},
    },
    steps::prelude::*,
};

/// What still has to change.
#[derive(Debug, Default)]
pub struct FirewallChanges {
    off: Protections,
    on: Protections,
    disables_firewalld: bool,
    /// Whether firewalld runs although it is disabled, or is stopped although it is enabled. A rollback restores both.
    differs_at_boot: bool,
    ports: Vec<u16>,
    rules: Vec<Rule>,
    /// Rules of the masters with a zone, service or profile that this host does not know.
    left_out: Vec<Rule>,
}

/// etcd's client and peer port, the apiserver's and kubelet's.
fn needed_ports(cx: &Ctx) -> [u16; 4] {
    let ports = cx.cluster.ports;
    [ports.etcd_client, ports.etcd_peer, ports.api, 10250]
}

/// The rules of the peers that have one of these firewalls.
async fn read_peers(cx: &Ctx, node: &Node, firewalls: Protections) -> Result<Vec<Rules>> {
    let peers = peers(&cx.cluster, node);
    let has_same = |master: &&Node| {
        let on = cx.observed.host(&master.name).map(|seen| Protections::of(&seen.facts)).unwrap_or_default();
        (on.firewalld && firewalls.firewalld) || (on.ufw && firewalls.ufw)
    };
    let reads: Vec<_> = peers.keep.iter().filter(has_same).map(|master| cx.on(&master.name).firewall_rules()).collect();
    Ok(try_join_all(reads).await?)
}

/// The rules that `all` peers have, and those about a peer: none needs a rule about itself.
fn shared_rules(cx: &Ctx, node: &Node, all: &[Rules], firewalls: Protections) -> BTreeSet<Rule> {
    let peers = peers(&cx.cluster, node);
    let is_about_master =
        |rule: &Rule| peers.all().any(|master| has_word(&rule.to_string(), &master.address.to_string()));
    let counts = |rule: &&Rule| all.iter().all(|seen| seen.in_use.contains(rule)) || is_about_master(rule);
    all.iter().flat_map(|seen| &seen.in_use).filter(|rule| rule.is_for(firewalls)).filter(counts).cloned().collect()
}

impl FirewallChanges {
    pub async fn read(cx: &Ctx, node: &Node, facts: &Facts) -> Result<Self> {
        let protection = Protection::of(&cx.cluster, &cx.observed, node, facts);
        let mut changes = Self {
            off: protection.to_turn_off(),
            on: protection.to_turn_on(),
            disables_firewalld: protection.disables_firewalld,
            differs_at_boot: facts.on_until_reboot.firewalld || facts.off_until_reboot.firewalld,
            ..Self::default()
        };
        match protection.passage {
            Passage::Untouched => {}
            Passage::Ports => changes.ports = cx.on(&node.name).closed_ports(needed_ports(cx).into()).await?,
            Passage::Rules => changes.add_rules(cx, node, protection.wanted).await?,
        }
        Ok(changes)
    }

    async fn add_rules(&mut self, cx: &Ctx, node: &Node, firewalls: Protections) -> Result<()> {
        let own = cx.on(&node.name).firewall_rules().await?;
        let all = read_peers(cx, node, firewalls).await?;
        let (mut wanted, left_out): (BTreeSet<_>, _) =
            shared_rules(cx, node, &all, firewalls).into_iter().partition(|rule| own.can_take(rule));
        // A port is opened for all addresses only if a master does that.
        let mut ports = needed_ports(cx).to_vec();
        ports.retain(|port| all.iter().any(|seen| seen.opens(*port, firewalls)));
        if self.on.has_firewall() {
            let Some(ssh) = own.ssh_port else {
                return fail(tr!(
                    "{host}: the port of this SSH session is unknown, so {on} could lock banister out; enable it \
                     manually, or set `firewall: keep`",
                    host = node.name,
                    on = self.on.names()
                ));
            };
            let is_public = all.iter().any(|seen| seen.ssh_port.is_some_and(|port| seen.opens(port, firewalls)));
            match own.ssh_client.filter(|_| !is_public) {
                Some(client) => wanted.extend(Rule::opening_for(client, ssh, firewalls)),
                None => ports.push(ssh),
            }
        }
        wanted.extend(ports.into_iter().flat_map(|port| Rule::opening(port, firewalls)));
        self.rules = own.missing(wanted);
        self.left_out = left_out.into_iter().collect();
        Ok(())
    }

    pub fn is_empty(&self) -> bool {
        self.off.is_none()
            && self.on.is_none()
            && !self.disables_firewalld
            && self.ports.is_empty()
            && self.rules.is_empty()
    }

    /// A firewall gets its rules before it starts, and loses them after it has stopped.
    pub fn plan(self, host: &HostName, plan: &mut Plan) {
        let systemctl = |verb| Do::Systemctl { verb, unit: "firewalld".into() };
        if !self.off.is_none() {
            plan.run(host, Do::FirewallOff(self.off));
            plan.undo_run(host, Do::FirewallOn(self.off));
            if self.off.firewalld && self.differs_at_boot {
                plan.undo_run(host, systemctl(UnitVerb::Disable));
            }
            plan.note(trs!(
                "to keep the firewall and open the ports instead, set `firewall: open-ports` in the cluster file"
            ));
        }
        if self.disables_firewalld {
            // The rollback must not start it, because its rules may never have allowed SSH.
            plan.run(host, systemctl(UnitVerb::Disable));
            plan.undo_run(host, systemctl(UnitVerb::Enable));
            plan.warn(tr!("Disabling firewalld weakens security: it no longer starts at boot."));
        }
        if !self.ports.is_empty() {
            plan.run(host, Do::OpenPorts { ports: self.ports.clone() });
            plan.undo_run(host, Do::ClosePorts { ports: self.ports });
        }
        if !self.rules.is_empty() {
            plan.run(host, Do::AddRules { rules: self.rules.clone() });
            if !self.on.has_firewall() {
                plan.warn(tr!("Adding the masters' firewall rules weakens security: more ports become reachable."));
            }
        }
        if !self.on.is_none() {
            plan.run(host, Do::FirewallOn(self.on));
            plan.undo_run(host, Do::FirewallOff(self.on));
            if self.on.firewalld && self.differs_at_boot {
                plan.undo_run(host, systemctl(UnitVerb::Enable));
            }
        }
        if !self.rules.is_empty() {
            plan.undo_run(host, Do::RemoveRules { rules: self.rules });
        }
        if !self.left_out.is_empty() {
            plan.note(tr!(
                "these firewall rules from the masters use names that are not defined on {host}; add them \
                 manually: {rules}",
                host,
                rules = join(&self.left_out)
            ));
        }
    }
}

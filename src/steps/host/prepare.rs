//! Prepares a new master's firewall, SELinux and hostname.

use super::firewall::FirewallChanges;
use crate::{remote::Facts, steps::prelude::*};

pub const ABOUT: About = About::new("etcd.host", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct PrepareHost;

pub struct HostState {
    facts: Facts,
    firewall: FirewallChanges,
    /// Whether the hostname still has to change.
    renames: bool,
}

impl StepOn<Node> for PrepareHost {
    const ABOUT: &'static About = &ABOUT;
    type State = HostState;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        // With a port, facts include the firewalls.
        let facts = cx.on(&node.name).facts(&[cx.cluster.ports.etcd_peer], Vec::new()).await?;
        let renames = cx.cluster.set_hostname && facts.hostname != node.name.as_str();
        Ok(HostState { firewall: FirewallChanges::read(cx, node, &facts).await?, facts, renames })
    }

    fn probe(&self, _: &Ctx, _: &Node, HostState { facts, firewall, renames }: &Self::State) -> Probe {
        if *renames || !firewall.is_empty() {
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
        HostState { facts, firewall, renames }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let host = &node.name;
        firewall.plan(host, plan);
        if renames {
            plan.run(host, Do::SetHostname { name: host.to_string() });
            if !facts.hostname.is_empty() {
                plan.undo_run(host, Do::SetHostname { name: facts.hostname });
            }
        }
        Ok(())
    }
}

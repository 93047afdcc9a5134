//! Makes a master give up the virtual IP, and stops its haproxy. Its apiserver still runs then.

use super::edits::{ListEdit, edits_of};
use crate::{
    actions::virtual_ip::{AddressesServed, Trial},
    inspect::balancers::{Balancers, Setup},
    remote::{op::UnitVerb, script::processes::Program},
    steps::{etcd::remove::is_ours, prelude::*},
};

pub const ABOUT: About = About::new("leave.virtual-ip", Risk::Disruptive, EtcdNeed::NotNeeded);

/// The addresses move first, so that haproxy has no clients when it stops.
const ORDER: [Program; 3] = [Program::Keepalived, Program::KubeVip, Program::Haproxy];

/// `holds` is whether the master had a virtual IP during the preflight check.
pub struct Leave {
    pub holds: bool,
}

/// A program that runs, or that starts at the next boot.
struct Remaining {
    setup: Setup,
    /// Its unit, if that is enabled.
    enabled: Option<String>,
}

pub struct OldBalancers {
    balancers: Balancers,
    remaining: Vec<Remaining>,
    /// Files of the other masters that have it as a peer.
    edits: Vec<ListEdit>,
}

pub fn holds(balancers: &Balancers, node: &Node) -> bool {
    balancers.virtual_ips.iter().any(|ip| ip.holders.contains(&node.name))
}

async fn served_by_others(cx: &Ctx, balancers: &Balancers, node: &Node) -> Result<AddressesServed> {
    Ok(AddressesServed { not_on: Some(node.name.clone()), ..cx.addresses_served(balancers).await? })
}

impl StepOn<Node> for Leave {
    const ABOUT: &'static About = &ABOUT;
    type State = OldBalancers;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<OldBalancers> {
        let (balancers, is_ours) = tokio::try_join!(cx.balancers(), is_ours(cx, node))?;
        let mut remaining = Vec::new();
        let mut edits = Vec::new();
        if !is_ours {
            return Ok(OldBalancers { balancers, remaining, edits });
        }
        for program in ORDER {
            let Some(setup) = balancers.of(&node.name, program) else { continue };
            let enabled = match setup.balancer.unit() {
                Some(unit) => (cx.on(&node.name).unit(unit).await?.enabled == "enabled").then(|| unit.to_owned()),
                None => None,
            };
            if setup.is_running() || enabled.is_some() {
                remaining.push(Remaining { setup: setup.clone(), enabled });
            }
        }
        let change = balancers.change(&[], std::slice::from_ref(node), &cx.cluster.masters.keep);
        for setup in balancers.all() {
            let stays = cx.cluster.masters.target().any(|master| master.name == setup.host);
            if stays && setup.program() == Program::Keepalived {
                edits.extend(edits_of(&balancers, setup, &change)?);
            }
        }
        Ok(OldBalancers { balancers, remaining, edits })
    }

    fn risk(&self, _: &Ctx) -> Risk {
        if self.holds { Risk::Disruptive } else { Risk::Reversible }
    }

    /// Later steps change the same files, or lead requests around a master in the balancers that still run.
    fn ends_question(&self, _: &Ctx, _: &Node) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Node, seen: &OldBalancers) -> Probe {
        let programs = join(seen.remaining.iter().map(|one| one.setup.balancer.name()));
        if !programs.is_empty() {
            Probe::Todo(tr!("not stopped yet: {programs}", programs))
        } else if seen.edits.is_empty() {
            Probe::Done(tr!("it does not run an API load balancer"))
        } else {
            Probe::Todo(tr!(
                "the list of masters is out of date in: {old}",
                old = join(seen.edits.iter().map(ListEdit::name))
            ))
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let balancers = cx.balancers().await?;
        let mut findings = Vec::new();
        for ip in balancers.virtual_ips.iter().filter(|ip| ip.holders == [node.name.clone()]) {
            let can_hold = |setup: &Setup| setup.is_running() && setup.addresses().contains(&ip.address);
            if !balancers.all().any(|setup| setup.host != node.name && can_hold(setup)) {
                findings.push(Finding::block(
                    Some(&node.name),
                    tr!("no remaining master can hold the virtual IP {address}", address = ip.address),
                    trs!("Clients that use it cannot reach the API."),
                    trs!("start keepalived or kube-vip on one of the remaining masters, then run again"),
                ));
            }
        }
        Ok(findings)
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: OldBalancers, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let mut undo = Vec::new();
        for Remaining { setup, enabled } in &seen.remaining {
            let start = Do::StartBalancer { balancer: setup.balancer.clone() };
            let stop =
                Do::StopBalancer { balancer: setup.balancer.clone(), addresses: setup.addresses(), is_pause: false };
            undo.extend(setup.is_running().then(|| start.clone()));
            if setup.is_running() && setup.program() == Program::Haproxy {
                plan.run(host, stop);
            } else if setup.is_running() {
                let goal = served_by_others(cx, &seen.balancers, node).await?;
                plan.add(Trial {
                    host: host.clone(),
                    change: vec![stop.into()],
                    reverse: start,
                    goal,
                    steady: Duration::ZERO,
                });
            }
            if let Some(unit) = enabled {
                plan.run(host, Do::Systemctl { verb: UnitVerb::Disable, unit: unit.clone() });
                undo.push(Do::Systemctl { verb: UnitVerb::Enable, unit: unit.clone() });
            }
        }
        // Each master that leaves changes the same files.
        let own = cx.with_backups_in(host.as_str());
        for edit in &seen.edits {
            edit.plan(&own, &ABOUT, plan).await?;
        }
        if cx.living().any(|living| living == node) {
            plan.undo(UndoAction::AwaitApiserver { api: cx.api_at(node) });
        }
        for op in undo.into_iter().rev() {
            plan.undo_run(host, op);
        }
        if holds(&seen.balancers, node) {
            plan.view.unavailable = Some(tr!(
                "the virtual IP, for about 2 s: new connections wait, and long-lived ones such as watches reconnect"
            ));
        } else {
            plan.view.risk = Risk::Reversible;
        }
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: OldBalancers, found: String) -> Result<Vec<String>> {
        let served = served_by_others(cx, &seen.balancers, node).await?;
        Ok([vec![found], served.verify(&cx.remote).await.or_else(fail)?].concat())
    }
}

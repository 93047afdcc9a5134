//! One turn of a host or a batch: the drain, the work, the tests, and the return to service.

use std::{collections::HashSet, sync::Arc};

use futures::future::join_all;

use super::Schedule;
use crate::{
    actions::{
        ShortCommand, Shown,
        conditions::ApiserverHealthy,
        kube::RunCanary,
        upkeep::{NodeIsBack, Release, Uncordon, Vacate},
    },
    cluster::OnHost,
    inspect::{NodeSeen, drain::Job, nodes::list_nodes},
    remote::kube::{ApiAt, KubeLook},
    steps::{canary, prelude::*},
};

/// A host that has not finished its turn.
pub struct Turn {
    pub host: Node,
    /// Whether an interrupted run has done the work, so that only the tests and the release remain.
    pub is_served: bool,
}

/// What a command does to each drained host.
pub trait Work {
    const JOB: Job;

    /// Adds the actions. `give_up` returns the node to service, for a failure that has left it as it was.
    fn serve(&self, cx: &Ctx, host: &Node, give_up: &Uncordon, plan: &mut Plan);

    /// Adds the tests of the host, which end with `back`.
    fn verify(&self, cx: &Ctx, host: &Node, back: Option<NodeIsBack>, plan: &mut Plan);

    /// Whether a test pod has to start on this host.
    fn needs_canary(&self, host: &Node) -> bool;
}

/// An apiserver that keeps running while this host is down, unless it is the only master.
pub fn api_besides(cx: &Ctx, host: &Node) -> ApiAt {
    cx.api_at(cx.answering().find(|master| master.name != host.name).unwrap_or(cx.source()))
}

/// Blocks unless the apiservers of all other masters are ready.
pub async fn check_other_apiserver(cx: &Ctx, host: &Node) -> Result<Vec<Finding>> {
    let others: Vec<_> = cx.answering().filter(|master| master.name != host.name).collect();
    let conditions: Vec<_> = others.iter().map(|master| ApiserverHealthy(cx.api_at(master))).collect();
    let mut findings = Vec::new();
    for (master, missing) in others.iter().zip(join_all(conditions.iter().map(|one| cx.missing(one))).await) {
        findings.extend(missing?.into_iter().map(|why| {
            let what = tr!("its apiserver is not ready: {why}", why);
            Finding::block(
                Some(&master.name),
                what,
                trs!("The other masters must carry the load while one is down."),
                trs!("Run `banister repair` first."),
            )
        }));
    }
    Ok(findings)
}

/// The Nodes as they are now, and the names of those that are in maintenance.
pub async fn held_nodes(cx: &Ctx) -> Result<(Vec<NodeSeen>, HashSet<String>)> {
    let nodes = list_nodes(&cx.kube().await?.1).await?;
    let held = nodes.iter().filter(|node| node.maintenance.is_some()).map(|node| node.name.clone()).collect();
    Ok((nodes, held))
}

pub async fn take_turns<W: Work>(
    cx: &Ctx,
    schedule: &Schedule,
    batches: &[Vec<Turn>],
    work: &W,
    plan: &mut Plan,
) -> Result<()> {
    let can_start_pods = cx.observed.findings.iter().all(|one| !canary::OBSTACLES.contains(&one.code));
    let mut repeats = Repeats::default();
    for batch in batches {
        let Some(first) = batch.first() else { continue };
        let earlier = plan.view.actions.len();
        let at = api_besides(cx, &first.host);
        let node_of = |turn: &Turn| schedule.node(&turn.host).map(|node| node.name.clone());
        let uncordon = |nodes, is_final| Uncordon { at: at.clone(), nodes, is_final };
        let due: Vec<_> = batch.iter().filter(|turn| !turn.is_served).filter_map(node_of).collect();
        if !due.is_empty() {
            let vacate = Vacate { at: at.clone(), job: W::JOB, nodes: due.clone() };
            plan.or_else(
                |plan| plan.add(uncordon(due, true)),
                tr!("the cordon is as it was before"),
                |plan| plan.add(vacate),
            );
        }
        let tested = batch.iter().filter(|turn| can_start_pods && work.needs_canary(&turn.host));
        let tested: Vec<_> = tested.filter_map(|turn| schedule.node(&turn.host)).collect();
        let place = canary::in_maintenance(cx, &KubeLook::open(&cx.remote, &at).await?, tested).await;
        let test = |plan: &mut Plan| {
            if let Some(place) = place.clone() {
                plan.add(RunCanary { at: at.clone(), place, accepts_denial: true, result: Arc::default() });
            }
        };
        let turns = batch.iter().map(|turn| OnHost { host: turn.host.name.clone(), changes: vec![turn] });
        plan.batch(turns.collect(), |plan, turn| {
            let (host, node) = (&turn.host, node_of(turn));
            if !turn.is_served {
                work.serve(cx, host, &uncordon(Vec::from_iter(node.clone()), true), plan);
            }
            let back = |node| NodeIsBack { at: at.clone(), host: host.name.clone(), node, version: None, round: None };
            work.verify(cx, host, node.clone().map(back), plan);
            // There is only one test pod. In a batch, one failing host must not keep all others cordoned.
            if batch.len() == 1 {
                test(plan);
            }
            if let Some(node) = node {
                plan.add(uncordon(vec![node], false));
            }
        });
        if batch.len() > 1 {
            test(plan);
        }
        let nodes: Vec<_> = batch.iter().filter_map(node_of).collect();
        if !nodes.is_empty() {
            plan.add(Release { at, nodes });
        }
        repeats.fold(batch, &mut plan.view.actions[earlier..]);
    }
    if let Some(last) = plan.view.actions.last_mut() {
        last.short.extend(repeats.comment());
    }
    Ok(())
}

/// The batches whose hosts run only commands that the short form already has. One comment stands for all of them.
#[derive(Default)]
struct Repeats {
    shown: HashSet<String>,
    batches: usize,
    hosts: Vec<HostName>,
}

impl Repeats {
    fn fold(&mut self, batch: &[Turn], actions: &mut [Shown]) {
        let known = self.shown.len();
        let on_hosts = actions.iter().flat_map(|action| &action.short).filter(|command| !command.hosts.is_empty());
        self.shown.extend(on_hosts.map(|command| command.text.clone()));
        if known > 0 && self.shown.len() == known && batch.iter().all(|turn| !turn.is_served) {
            for action in actions {
                action.short.clear();
            }
            self.batches += 1;
            self.hosts.extend(batch.iter().map(|turn| turn.host.name.clone()));
        }
    }

    fn comment(&self) -> Option<ShortCommand> {
        let hosts = some_of(&self.hosts);
        let text =
            tr!("the same in {n} more batch: {hosts}" | "the same in {n} more batches: {hosts}" % self.batches, hosts);
        (self.batches > 0).then(|| ShortCommand::anywhere(format!("# {text}")))
    }
}

//! Gives haproxy's servers and keepalived's peers a list of masters, one host at a time.

use super::edits::{ListEdit, edits_of};
use crate::{
    inspect::balancers::{Balancers, Setup},
    remote::script::processes::Program,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("balancer.lists", Risk::Reversible, EtcdNeed::NotNeeded);
/// For masters that do not serve, before new ones join.
pub const EARLY: About = ABOUT.renamed("leave.dead-balancers");
pub const LATE: About = ABOUT.renamed("leave.balancers");

pub struct Lists(pub MasterList);

pub struct Outdated {
    balancers: Balancers,
    edits: Vec<ListEdit>,
}

/// A reload for a haproxy whose file was changed after its start, for example by hand.
async fn find_unloaded(cx: &Ctx, setup: &Setup) -> Result<Option<ListEdit>> {
    if !setup.is_running() || setup.program() != Program::Haproxy {
        return Ok(None);
    }
    let states = cx.on(&setup.host).stat_all(setup.files().map(|(path, _)| path.to_owned()).collect()).await?;
    let newer = setup.files().zip(states).find(|(_, state)| setup.is_older_than(state, &cx.observed));
    Ok(newer.map(|((path, text), _)| ListEdit::unchanged(setup, path, text)))
}

impl StepOn<Cluster> for Lists {
    const ABOUT: &'static About = &ABOUT;
    type State = Outdated;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Outdated> {
        let MasterList { serving, new, gone, .. } = &self.0;
        let balancers = cx.balancers().await?;
        let servers = balancers.change(new, gone, serving);
        // A keepalived that hears no other one takes the address. So it stays a peer until it has stopped.
        let stopped = gone.iter().filter(|old| !balancers.runs_on(&old.name, Program::Keepalived));
        let peers = balancers.change(new, &stopped.cloned().collect::<Vec<_>>(), serving);
        let mut edits = Vec::new();
        for (program, change) in [(Program::Haproxy, servers), (Program::Keepalived, peers)] {
            let leaves = |setup: &Setup| cx.cluster.masters.remove.iter().any(|old| old.name == setup.host);
            let is_used = balancers.model(program).is_some();
            let is_due =
                |setup: &&Setup| is_used && setup.program() == program && (setup.is_running() || !leaves(setup));
            for setup in balancers.all().filter(is_due).collect::<Vec<_>>() {
                let own = edits_of(&balancers, setup, &change)?;
                if own.is_empty() {
                    edits.extend(find_unloaded(cx, setup).await?);
                }
                edits.extend(own);
            }
        }
        Ok(Outdated { balancers, edits })
    }

    /// The steps for the new masters change the same files first.
    fn starts_question(&self, cx: &Ctx) -> bool {
        !cx.added.is_empty() && cx.living().next().is_some()
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Outdated) -> Probe {
        if seen.edits.is_empty() {
            return Probe::Done(tr!("the load balancers on the masters are up to date"));
        }
        Probe::Todo(tr!(
            "the list of masters is out of date in: {old}",
            old = join(seen.edits.iter().map(ListEdit::name))
        ))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Outdated, plan: &mut Plan) -> Result<()> {
        // haproxy sends requests to a server at once, before its first check.
        for old in cx.living().filter(|old| self.0.gone.contains(old)) {
            plan.undo(UndoAction::AwaitApiserver { api: cx.api_at(old) });
        }
        for edit in &seen.edits {
            edit.plan(cx, &ABOUT, plan).await?;
        }
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, _: &Cluster, seen: Outdated, found: String) -> Result<Vec<String>> {
        let mut served = cx.addresses_served(&seen.balancers).await?;
        // One that has returned can hold an address, too. The next step stops it.
        served
            .hosts
            .retain(|host| self.0.gone.iter().all(|old| old.name != *host) || cx.living().any(|old| old.name == *host));
        Ok([vec![found], served.verify(&cx.remote).await.or_else(fail)?].concat())
    }
}

//! The lines of the menu that edit the masters in the cluster file.

use super::{
    Masters,
    offer::{HostChoice, Intent, Next, Offer, Situation, Verdict, names},
};
use crate::{
    cluster::{Node, file::Edit},
    inspect::findings::can_change_members,
};

pub(super) fn all(now: &Situation) -> Vec<Offer> {
    vec![
        rejoin(now).unwrap_or_else(|| Offer { title: trs!("Replace a dead master"), verdict: replace(now) }),
        Offer { title: trs!("Add masters"), verdict: add(now) },
        Offer { title: trs!("Remove a master"), verdict: remove(now) },
    ]
}

/// `None` unless all dead members are on empty hosts.
fn rejoin(now: &Situation) -> Option<Offer> {
    let empty: Vec<_> = now.dead().into_iter().map(|old| now.cluster.rejoins(old)).collect::<Option<_>>()?;
    empty.first()?;
    let possible = Verdict::Recommended { note: names(empty), next: Next::plan(Masters) };
    let verdict = cannot_remove(now).or_else(|| now.blocked(&Masters)).unwrap_or(possible);
    Some(Offer { title: trs!("Rejoin an empty master"), verdict })
}

fn replace(now: &Situation) -> Verdict {
    let dead = now.dead();
    if dead.is_empty() && now.observed.etcd.is_ok() {
        return Verdict::No(tr!("not needed: no master is dead"));
    }
    if let Some(verdict) = cannot_remove(now) {
        return verdict;
    }
    let masters = &now.cluster.masters;
    let replacing = |node: &Node| Next::AskNewMasters { replacing: Some(node.name.clone()) };
    let next = match dead[..] {
        [only] if masters.remove.contains(only) && !masters.add.is_empty() => Next::plan(Masters),
        [only] => replacing(only),
        _ => ask_host(dead.iter().copied(), replacing),
    };
    Verdict::Recommended { note: names(dead), next }
}

fn add(now: &Situation) -> Verdict {
    now.blocked_by_dead().or_else(|| now.blocked(&Masters)).unwrap_or_else(|| Verdict::Possible {
        note: tr!("asks for their names and addresses"),
        next: Next::AskNewMasters { replacing: None },
    })
}

fn remove(now: &Situation) -> Verdict {
    if let Some(verdict) = cannot_remove(now) {
        return verdict;
    }
    let removing = |node: &Node| {
        let edit = Edit { add: Vec::new(), remove: Some(node.name.clone()) };
        Next::Plan(Intent { goal: Masters.into(), edit })
    };
    let dead = now.dead();
    if !dead.is_empty() {
        let note = tr!("only {hosts}: quorum needs the others", hosts = names(dead.iter().copied()));
        return Verdict::Possible { note, next: ask_host(dead, removing) };
    }
    let masters = &now.cluster.masters.keep;
    if masters.len() < 2 {
        return Verdict::No(tr!("blocked: it is the only one; add another first"));
    }
    Verdict::Possible { note: tr!("asks which one"), next: ask_host(masters, removing) }
}

fn cannot_remove(now: &Situation) -> Option<Verdict> {
    if !now.observed.etcd.as_ref().is_ok_and(|etcd| etcd.voters().margin() >= 0) {
        return Some(Verdict::No(tr!("blocked: etcd has no quorum; fix that first")));
    }
    let is_known = can_change_members(now.cluster, &now.cluster.usual_layout().etcd);
    (!is_known).then(|| Verdict::No(tr!("not possible here: use your cluster's installer")))
}

fn ask_host<'a>(nodes: impl IntoIterator<Item = &'a Node>, next: impl Fn(&Node) -> Next) -> Next {
    Next::AskHost(nodes.into_iter().map(|node| HostChoice { node: node.clone(), next: next(node) }).collect())
}

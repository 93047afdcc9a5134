//! The lines of the menu that edit the masters in the cluster file.

use super::{
    Masters,
    offer::{Form, HostChoice, Next, Offer, Situation, Verdict, Way, names},
};
use crate::{
    cluster::{Installed, Node, file::Edit},
    inspect::{endpoint::SingleEndpoint, findings::can_change_members},
};

pub(super) fn all(now: &Situation) -> Vec<Offer> {
    vec![
        rejoin(now).unwrap_or_else(|| Offer { title: trs!("Replace a dead master"), verdict: replace(now) }),
        Offer { title: trs!("Add masters"), verdict: add(now) },
        Offer { title: trs!("Remove a master"), verdict: remove(now) },
    ]
}

/// `None` unless all dead members are on empty hosts.
pub(super) fn rejoin(now: &Situation) -> Option<Offer> {
    let empty: Vec<_> = now.dead().into_iter().map(|old| now.cluster.rejoins(old)).collect::<Option<_>>()?;
    empty.first()?;
    let possible = Verdict::Recommended { note: names(empty), next: Next::plan(Masters) };
    let verdict = cannot_remove(now).or_else(|| now.blocked(&Masters)).unwrap_or(possible);
    Some(Offer { title: trs!("Rejoin an empty master"), verdict })
}

pub(super) fn replace(now: &Situation) -> Verdict {
    let dead = now.dead();
    if dead.is_empty() && now.observed.etcd.is_ok() {
        return Verdict::No(tr!("not needed: no master is dead"));
    }
    if let Some(verdict) = cannot_remove(now) {
        return verdict;
    }
    let masters = &now.cluster.masters;
    let replacing = |node: &Node| with_ways(now, node, Change::Replace);
    let next = match dead[..] {
        [only] if masters.remove.contains(only) && !masters.add.is_empty() => with_ways(now, only, Change::InFile),
        [only] => replacing(only),
        _ => ask_host(dead.iter().copied(), replacing),
    };
    Verdict::Recommended { note: names(dead), next }
}

pub(super) fn add(now: &Situation) -> Verdict {
    now.blocked_by_dead().or_else(|| now.blocked(&Masters)).unwrap_or_else(|| Verdict::Possible {
        note: tr!("you enter their names and addresses"),
        next: Next::new_masters(Edit::default()),
    })
}

pub(super) fn remove(now: &Situation) -> Verdict {
    if let Some(verdict) = cannot_remove(now) {
        return verdict;
    }
    let removing = |node: &Node| with_ways(now, node, Change::Remove);
    let dead = now.dead();
    if !dead.is_empty() {
        let note = tr!("only {hosts}: quorum needs the others", hosts = names(dead.iter().copied()));
        return Verdict::Possible { note, next: ask_host(dead, removing) };
    }
    let masters = &now.cluster.masters.keep;
    if masters.len() < 2 {
        return Verdict::No(tr!("blocked: add a second master first"));
    }
    Verdict::Possible { note: tr!("you choose which one"), next: ask_host(masters, removing) }
}

/// What the operator does with a master.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Replace,
    Remove,
    /// The cluster file replaces it already.
    InFile,
}

/// Asks for a way out first, if the endpoint ends with this master.
fn with_ways(now: &Situation, old: &Node, change: Change) -> Next {
    let cluster = now.cluster;
    let edit = Edit { remove: Vec::from_iter((change != Change::InFile).then(|| old.name.clone())), ..Edit::default() };
    let is_replacement = change == Change::Replace;
    let is_open = |lost: &SingleEndpoint<'_>| {
        cluster.installed() == Installed::Kubeadm
            && !lost.returns(cluster)
            && !lost.is_replaced(cluster)
            && !lost.moves_by_itself
    };
    let Some(lost) = SingleEndpoint::on(cluster, now.observed, old).filter(is_open) else {
        return if is_replacement { Next::new_masters(edit) } else { Next::edited(edit) };
    };
    let mut ways = Vec::new();
    if is_replacement && lost.can_return(cluster) {
        let endpoint = now.observed.endpoints.configured().is_none().then(|| lost.endpoint.clone());
        ways.push(Way {
            title: trs!("Same address"),
            note: tr!("a fresh host now has {address}; the workers need no changes", address = lost.address),
            next: Next::Ask {
                form: Form::NewMasters(Edit { endpoint, ..edit.clone() }),
                proposal: format!("{} {}", old.name.plain(), lost.address),
            },
        });
    }
    let proposal = lost.other(cluster, now.observed).map(|other| other.to_string()).unwrap_or_default();
    ways.push(Way {
        title: trs!("New endpoint"),
        note: tr!("a name, a virtual IP or another master; banister sets it on all nodes"),
        next: Next::Ask { form: Form::Endpoint { edit, is_replacement }, proposal },
    });
    if lost.endpoint.address().is_none() {
        let note = tr!("point {name} to a different master, then check again here", name = lost.endpoint.host);
        ways.push(Way { title: trs!("Same name"), note, next: Next::CheckAgain });
    }
    Next::AskWay(ways)
}

fn cannot_remove(now: &Situation) -> Option<Verdict> {
    // Its quorum is unknown, and the finding says why.
    if now.observed.etcd.is_err()
        && let Some(verdict) = now.blocked(&Masters)
    {
        return Some(verdict);
    }
    if !now.observed.etcd.as_ref().is_ok_and(|etcd| etcd.voters().margin() >= 0) {
        return Some(Verdict::No(tr!("blocked: etcd has no quorum; fix that first")));
    }
    let is_known = can_change_members(now.cluster.usual_layout());
    (!is_known).then(|| Verdict::No(tr!("not supported: use your cluster's installer")))
}

fn ask_host<'a>(nodes: impl IntoIterator<Item = &'a Node>, next: impl Fn(&Node) -> Next) -> Next {
    Next::AskHost(nodes.into_iter().map(|node| HostChoice { node: node.clone(), next: next(node) }).collect())
}

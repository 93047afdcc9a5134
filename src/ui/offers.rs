//! The actions of the cluster view: what is possible now, and why not. The plan page and the safety checks decide in the end.

use super::{
    draw::Tone,
    menu::{Does, Item, List},
    message::{Goal, Intent},
    model::{Field, Model},
    text::names,
};
use crate::{
    cluster::{Cluster, Node, file::Edit},
    inspect::{Code, Finding, HostSeen, Observed, SOON_DAYS, Severity, is_rotated},
};

enum Offer {
    Recommended(String, Does),
    Possible(String, Does),
    No(String),
}

struct State<'m> {
    model: &'m Model,
    cluster: &'m Cluster,
    observed: &'m Observed,
    /// Members whose host and etcd do not answer.
    dead: Vec<&'m Node>,
}

pub fn items(model: &Model) -> Vec<Item> {
    let Some((observed, _)) = &model.observed else { return Vec::new() };
    let cluster = &model.cluster;
    let is_dead = |node: &&Node| {
        observed.host(&node.name).is_none() && observed.member(cluster, node).is_some_and(|m| !m.healthy())
    };
    let dead = cluster.masters.keep.iter().chain(&cluster.masters.remove).filter(is_dead).collect();
    let state = State { model, cluster, observed, dead };
    let host = |node: &Node, does| Item::new(node.name.as_str(), node.address.to_string(), does);
    match model.list {
        Some(List::Replace) => return state.dead.iter().map(|node| host(node, replace(node))).collect(),
        Some(List::Remove) if state.dead.is_empty() => {
            return cluster.masters.keep.iter().map(|node| host(node, remove(node))).collect();
        }
        Some(List::Remove) => return state.dead.iter().map(|node| host(node, remove(node))).collect(),
        _ => {}
    }
    let offers = [
        (trs!("Replace a dead master"), state.replace()),
        (trs!("Add masters"), state.add()),
        (trs!("Remove a master"), state.remove()),
        (title(Goal::Renew(None)), state.renew()),
        (title(Goal::Undo), state.undo()),
        (title(Goal::Apply), state.apply()),
    ];
    let item = |(label, offer)| match offer {
        Offer::Recommended(note, does) => {
            Item { tone: Tone::Active, ..Item::new(label, tr!("recommended: {note}", note), does) }
        }
        Offer::Possible(note, does) => Item::new(label, note, does),
        Offer::No(why) => Item::new(label, why, Does::Nothing),
    };
    offers.map(item).into()
}

pub fn title(goal: Goal) -> &'static str {
    match goal {
        Goal::Apply => trs!("Apply the cluster file"),
        Goal::Renew(_) => trs!("Renew certificates"),
        Goal::Undo => trs!("Undo the last change"),
    }
}

/// What applying a cluster file does to its masters. An entry with `remove: true` can stay in the file after its removal.
pub fn change(cluster: &Cluster, leaves: impl Fn(&Node) -> bool) -> Option<String> {
    let new = names(&cluster.masters.add);
    let old = names(cluster.masters.remove.iter().filter(|node| leaves(node)));
    match (new.is_empty(), old.is_empty()) {
        (true, true) => None,
        (false, true) => Some(tr!("Add {new}", new)),
        (true, false) => Some(tr!("Remove {old}", old)),
        (false, false) => Some(tr!("Replace {old} with {new}", old, new)),
    }
}

fn replace(node: &Node) -> Does {
    Does::Type(Field::NewMasters(Some(node.name.clone())))
}

fn remove(node: &Node) -> Does {
    Does::Plan(Intent { goal: Goal::Apply, edit: Edit { add: Vec::new(), remove: Some(node.name.clone()) } })
}

impl State<'_> {
    fn blocker(&self, severity: fn(&Finding) -> Severity) -> Option<Offer> {
        let first = self.observed.findings.iter().find(|finding| severity(finding) == Severity::Block)?;
        Some(Offer::No(match &first.host {
            _ if self.model.holds_back() => tr!("blocked: find and fix the fault first"),
            Some(host) => tr!("blocked: fix the problem of {host} first", host),
            None if first.code == Code::CertExpired => tr!("blocked: renew the expired certificates first"),
            None => tr!("blocked: fix the first finding above"),
        }))
    }

    fn cannot_remove(&self) -> Option<Offer> {
        if !self.observed.etcd.as_ref().is_ok_and(|etcd| etcd.voters().margin() >= 0) {
            return Some(Offer::No(tr!("blocked: etcd has no quorum; fix that first")));
        }
        let etcd = &self.cluster.etcd;
        let is_known = (etcd.manifest.is_some() || etcd.is_supported()) && self.cluster.etcd_hosts.is_empty();
        (!is_known).then(|| Offer::No(tr!("not possible here: use your cluster's installer")))
    }

    fn replace(&self) -> Offer {
        match (&self.dead[..], self.cannot_remove()) {
            ([], _) if self.observed.etcd.is_ok() => Offer::No(tr!("not needed: no master is dead")),
            (_, Some(no)) => no,
            ([only], _) if self.cluster.masters.remove.contains(only) && !self.cluster.masters.add.is_empty() => {
                Offer::Recommended(only.name.to_string(), Does::Plan(Goal::Apply.into()))
            }
            ([only], _) => Offer::Recommended(only.name.to_string(), replace(only)),
            (all, _) => Offer::Recommended(names(all.iter().copied()), Does::List(List::Replace)),
        }
    }

    fn after_dead(&self) -> Option<Offer> {
        self.dead.first().map(|node| Offer::No(tr!("blocked: start or replace {host} first", host = node.name)))
    }

    fn add(&self) -> Offer {
        let possible = Offer::Possible(tr!("asks for their names and addresses"), Does::Type(Field::NewMasters(None)));
        self.after_dead().or_else(|| self.blocker(Finding::severity_for_masters)).unwrap_or(possible)
    }

    fn remove(&self) -> Offer {
        let note = match self.cannot_remove() {
            Some(no) => return no,
            None if !self.dead.is_empty() => {
                tr!("only {hosts}: quorum needs the others", hosts = names(self.dead.iter().copied()))
            }
            None if self.cluster.masters.keep.len() < 2 => {
                return Offer::No(tr!("blocked: it is the only one; add another first"));
            }
            None => tr!("asks which one"),
        };
        Offer::Possible(note, Does::List(List::Remove))
    }

    fn renew(&self) -> Offer {
        let all = self
            .observed
            .hosts
            .iter()
            .filter_map(|host| host.seen.as_ref().ok())
            .flat_map(HostSeen::readable_certificates);
        let now = self.model.now.epoch;
        let own = all.filter(|(path, cert)| !cert.is_ca && (!is_rotated(path) || !cert.valid_at(now)));
        let Some(days) = own.map(|(_, cert)| cert.days_left(now)).min() else {
            return Offer::No(tr!("blocked: fix the first finding above"));
        };
        let due = Does::Plan(Goal::Renew(u16::try_from(SOON_DAYS).ok()).into());
        if let Some(no) =
            self.blocker(Finding::severity_for_renewal).or_else(|| self.after_dead().filter(|_| days >= 0))
        {
            return no;
        }
        self.stopped(|goal| matches!(goal, Goal::Renew(_))).unwrap_or(match days {
            ..0 => Offer::Recommended(tr!("some have expired"), due),
            0..SOON_DAYS => Offer::Recommended(tr!("{days} days left", days), due),
            _ => Offer::Possible(
                tr!("not due: {days} days left; renews all", days),
                Does::Plan(Goal::Renew(None).into()),
            ),
        })
    }

    fn undo(&self) -> Offer {
        self.stopped(|goal| goal == Goal::Undo).unwrap_or(match self.model.history.undoable {
            0 => Offer::No(tr!("nothing to undo")),
            steps => Offer::Possible(tr!("{n} step" | "{n} steps" % steps), Does::Plan(Goal::Undo.into())),
        })
    }

    fn apply(&self) -> Offer {
        let plan = Does::Plan(Goal::Apply.into());
        let change = change(&self.cluster.resuming(), |node| self.observed.member(self.cluster, node).is_some());
        self.blocker(Finding::severity_for_masters).or_else(|| self.stopped(|goal| goal == Goal::Apply)).unwrap_or(
            match change {
                Some(change) => Offer::Recommended(change, plan),
                None => Offer::Possible(tr!("its masters match the cluster"), plan),
            },
        )
    }

    fn stopped(&self, is_it: impl Fn(Goal) -> bool) -> Option<Offer> {
        let (goal, _) = self.model.history.stopped.filter(|(goal, _)| is_it(*goal))?;
        Some(Offer::Recommended(tr!("continue the stopped run"), Does::Plan(goal.into())))
    }
}

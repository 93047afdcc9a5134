//! The menu of the cluster view: the offers of the procedures.

use super::{
    draw::Tone,
    menu::{Does, Item, List},
    model::{Field, Model},
};
use crate::{
    inspect::{Code, Finding},
    procedures::offer::{HostChoice, Next, Offer, Situation, Verdict},
};

pub fn items(model: &Model) -> Vec<Item> {
    let Some((observed, _)) = &model.observed else { return Vec::new() };
    let offers = Situation { cluster: &model.cluster, observed, history: &model.history, time: model.now.epoch }.menu();
    if let Some(List::Hosts(at)) = model.list
        && let Some(Next::AskHost(hosts)) = offers.get(at).and_then(Offer::next)
    {
        return hosts.iter().map(|choice| host(at, choice)).collect();
    }
    offers.into_iter().enumerate().map(|(at, offer)| item(model, at, offer)).collect()
}

fn item(model: &Model, at: usize, Offer { title, verdict }: Offer) -> Item {
    match verdict {
        Verdict::Recommended { note, next } => {
            Item { tone: Tone::Active, ..Item::new(title, tr!("recommended: {note}", note), does(at, next)) }
        }
        Verdict::Possible { note, next } => Item::new(title, note, does(at, next)),
        Verdict::Blocked(finding) => Item::new(title, blocked(model, &finding), Does::Nothing),
        Verdict::No(why) => Item::new(title, why, Does::Nothing),
    }
}

fn host(at: usize, HostChoice { node, next }: &HostChoice) -> Item {
    Item::new(node.name.as_str(), node.address.to_string(), does(at, next.clone()))
}

/// `at` is the place of the offer in the menu.
fn does(at: usize, next: Next) -> Does {
    match next {
        Next::Plan(intent) => Does::Plan(intent),
        Next::AskNewMasters { replacing } => Does::Type(Field::NewMasters(replacing)),
        Next::AskHost(_) => Does::List(List::Hosts(at)),
    }
}

fn blocked(model: &Model, finding: &Finding) -> String {
    match &finding.host {
        _ if model.holds_back() => tr!("blocked: find and fix the fault first"),
        Some(host) => tr!("blocked: fix the problem of {host} first", host),
        None if finding.code == Code::CertExpired => tr!("blocked: renew the expired certificates first"),
        None => tr!("blocked: fix the first finding above"),
    }
}

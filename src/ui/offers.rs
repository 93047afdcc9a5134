//! The menu of the cluster view: the offers of the procedures.

use super::{
    draw::Tone,
    journal::contains,
    keys::Action,
    menu::{Does, Item, List, numbered},
    model::{Field, Model},
};
use crate::procedures::{Procedure as _, Purpose, Repair};
use crate::{
    inspect::{Code, Finding, Remedy},
    procedures::{
        Masters,
        offer::{HostChoice, Intent, MenuLine, Next, Offer, Situation, Verdict, Way},
    },
};

fn lines(model: &Model) -> Vec<MenuLine> {
    let Some((observed, _)) = &model.observed else { return Vec::new() };
    let mut lines =
        Situation { cluster: &model.cluster, observed, history: &model.history, time: model.now.epoch }.menu();
    if let Some(blocker) = model.since_check.step_blockers.first() {
        let apply = Next::Plan(Intent::of(Masters));
        for offer in lines.iter_mut().map(|line| &mut line.offer).filter(|offer| offer.next() == Some(&apply)) {
            offer.verdict = Verdict::Blocked(Box::new(blocker.clone()));
        }
    }
    lines
}

fn offers(model: &Model) -> Vec<Offer> {
    lines(model).into_iter().map(|line| line.offer).collect()
}

/// The fix of a finding. If that is a line of the menu, it names the line instead of a command.
pub fn fix(model: &Model, finding: &Finding) -> String {
    if model.observed.as_ref().is_some_and(|(observed, _)| observed.has_active_run()) {
        return finding.fix.clone();
    }
    if finding.is_repairable() && finding.remedy != Some(Remedy::Restore) && model.list.is_none() {
        let title = Repair::default().profile().title;
        let at = offers(model).iter().position(|offer| offer.title == title).unwrap_or_default();
        return tr!("Choose {line} below.", line = format!("{} “{title}”", super::menu::digit(at)));
    }
    let Some(remedy) = finding.remedy.filter(|_| model.list.is_none()) else { return finding.fix.clone() };
    let offers = offers(model);
    let line = |at: usize| {
        let digit = if at < super::menu::DIGITS { super::menu::digit(at) + " " } else { String::new() };
        format!("{digit}“{}”", offers[at].title)
    };
    let is_it = |offer: &Offer| matches!(offer.next(), Some(Next::Plan(intent)) if intent.goal.profile().remedy == Some(remedy));
    let position = match remedy {
        // The first line replaces a dead master, or rejoins an empty one.
        Remedy::Replace | Remedy::Rejoin => offers.first().and_then(Offer::next).map(|_| 0),
        _ => offers.iter().position(is_it),
    };
    match (remedy, position.map(line)) {
        (Remedy::Apply, _) | (_, None) => finding.fix.clone(),
        // A restore is the last choice, so the other advice stays.
        (Remedy::Restore, Some(line)) => tr!("{fix} Menu: {line}.", fix = finding.fix, line),
        (Remedy::Replace, Some(line)) => {
            tr!("Start the host. If it is unrecoverable, power it off and choose {line} below.", line)
        }
        (_, Some(line)) => tr!("Choose {line} below.", line),
    }
}

pub fn items(model: &Model) -> Vec<Item> {
    let offers = offers(model);
    let next_of = |at: usize| offers.get(at).and_then(Offer::next);
    let chosen = match model.list {
        Some(List::Hosts(offer) | List::Ways { offer, host: None }) => next_of(offer).map(|next| (offer, next)),
        Some(List::Ways { offer, host: Some(host) }) => match next_of(offer) {
            Some(Next::AskHost(hosts)) => hosts.get(host).map(|choice| (offer, &choice.next)),
            _ => None,
        },
        _ => None,
    };
    match chosen {
        Some((at, Next::AskHost(hosts))) => numbered(hosts.iter().enumerate().map(|(n, choice)| host(at, n, choice))),
        Some((at, Next::AskWay(ways))) => numbered(ways.iter().map(|one| way(at, one))),
        _ => grouped(model, |item, _| item.does != Does::Nothing),
    }
}

/// All actions that contain the typed words, including those that are unavailable.
pub fn matching(model: &Model, typed: &str) -> Vec<Item> {
    let words: Vec<_> = typed.split_whitespace().map(str::to_lowercase).collect();
    grouped(model, |item, line| {
        let texts = [item.label.as_str(), &item.note, line.id, line.purpose.title(), synonyms(line.id)];
        words.iter().all(|word| texts.iter().any(|text| contains(text, word)))
    })
}

/// The words that operators try for an action, and that its title lacks.
fn synonyms(id: &str) -> &'static str {
    match id {
        "undo" => "rollback roll back revert",
        "backup" | "restore" => "snapshot",
        _ => "",
    }
}

/// The recommended actions, the most urgent one first, and then the others under the heading of their purpose.
fn grouped(model: &Model, is_shown: impl Fn(&Item, &MenuLine) -> bool) -> Vec<Item> {
    let mut all = Vec::new();
    for (place, line) in lines(model).into_iter().enumerate() {
        let item = Item { place, ..item(model, place, line.offer.clone()) };
        all.extend(is_shown(&item, &line).then(|| ((item.tone != Tone::Active).then_some(line.purpose), item)));
    }
    all.sort_by_key(|(purpose, item)| (*purpose, purpose.is_none().then(|| std::cmp::Reverse(item.urgency()))));
    for group in all.chunk_by_mut(|one, next| one.0 == next.0) {
        group[0].1.heading = group[0].0.map(Purpose::title);
    }
    all.into_iter().map(|(_, item)| item).collect()
}

fn item(model: &Model, at: usize, Offer { title, verdict }: Offer) -> Item {
    match verdict {
        Verdict::Recommended { note, next } => {
            Item { tone: Tone::Active, ..Item::new(title, tr!("recommended: {note}", note), does(at, None, next)) }
        }
        Verdict::Possible { note, next } => Item::new(title, note, does(at, None, next)),
        Verdict::Blocked(finding) => Item::new(title, blocked(model, &finding), Does::Nothing),
        Verdict::No(why) => Item::new(title, why, Does::Nothing),
    }
}

fn host(at: usize, number: usize, HostChoice { node, next }: &HostChoice) -> Item {
    Item::new(node.name.as_str(), node.address.to_string(), does(at, Some(number), next.clone()))
}

fn way(at: usize, Way { title, note, next }: &Way) -> Item {
    Item::new(*title, note, does(at, None, next.clone()))
}

/// `offer` is the place of the offer in the menu, and `host` that in its list of hosts.
fn does(offer: usize, host: Option<usize>, next: Next) -> Does {
    match next {
        Next::Plan(intent) => Does::Plan(intent),
        Next::Ask { form, proposal } => Does::Type(Field::Form(form), proposal),
        Next::AskHost(_) => Does::List(List::Hosts(offer)),
        Next::AskWay(_) => Does::List(List::Ways { offer, host }),
        Next::AskObject => Does::Type(Field::Objects, String::new()),
        Next::CheckAgain => Does::Key(Action::Again),
    }
}

fn blocked(model: &Model, finding: &Finding) -> String {
    match &finding.host {
        _ if model.holds_back() => tr!("blocked: find and fix the fault first"),
        Some(host) => tr!("blocked: fix the problem on {host} first", host),
        None if finding.code == Code::CertExpired => tr!("blocked: renew the expired certificates first"),
        None => tr!("blocked: fix the first finding of the check"),
    }
}

//! A question in a few lines: what happens, on which hosts, what is unavailable, and the undo.

use super::{
    browser::{Audience, Work},
    steps::StepRow,
};
use crate::{
    actions::Shown,
    cluster::HostName,
    engine::{PlanView, Risk},
    lang::ranges,
    remote::clean,
};

/// Stands for the host while titles are compared. No cleaned text has it.
const HOST: &str = "\0";

/// Made once for each question: its plans can have thousands of actions.
#[derive(Debug, Clone, Default)]
pub struct Brief {
    /// The highest of its steps.
    pub risk: Risk,
    /// Whether it has several steps.
    pub is_group: bool,
    /// The kinds of its steps, or of the actions of a single step.
    pub changes: Vec<Change>,
    /// Of all changes.
    pub hosts: String,
    /// Whether the changes name all of them.
    pub names_hosts: bool,
    /// `None` if nothing is.
    pub unavailable: Option<String>,
    pub undo: String,
    /// Whether all that it changes has an undo.
    pub can_undo: bool,
    /// Added and removed ones, with `+` and `-`.
    pub sans: String,
    pub warnings: Vec<String>,
    pub notes: Vec<String>,
    /// The commands and diffs of its first step.
    pub first_work: Work,
    /// The commands of all its steps, for the clipboard.
    pub commands: String,
}

/// One kind of step or action, on all of its hosts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub what: String,
    /// Empty if `what` names them.
    pub hosts: String,
    pub interrupts: bool,
}

impl Brief {
    pub fn of(steps: &[&StepRow]) -> Self {
        let plans: Vec<_> = steps.iter().filter_map(|step| step.view()).collect();
        let changes = match plans[..] {
            [only] if !only.actions.is_empty() => kinds_of_actions(&only.actions),
            _ => kinds_of_steps(steps),
        };
        let lasting: Vec<_> = steps.iter().copied().filter(|step| step.is_lasting()).collect();
        Self {
            risk: steps.iter().map(|step| step.risk()).max().unwrap_or_default(),
            is_group: steps.len() > 1,
            changes,
            hosts: hosts_of(steps),
            names_hosts: plans.len() > 1 || plans.iter().all(|plan| names_hosts(plan)),
            unavailable: unavailable(steps)
                .or_else(|| steps.iter().find_map(|step| step.can_interrupt()).map(super::forecast::marked)),
            undo: undo(steps, &lasting),
            can_undo: lasting.is_empty(),
            sans: sans(&plans),
            warnings: warnings(steps),
            first_work: Work::of(steps.get(..1).unwrap_or_default(), Audience::Operator),
            commands: plans.iter().map(|plan| Work::of_actions(&plan.actions).pasteable()).collect(),
            notes: distinct(plans.iter().flat_map(|plan| plan.notes.iter().skip(plan.warnings)).cloned()),
        }
    }

    /// For the undo of a failed step.
    pub fn of_undo(actions: &[Shown]) -> Self {
        let hosts = ranges(actions.iter().filter_map(|action| action.host.as_ref()).map(HostName::as_str));
        Self { changes: kinds_of_actions(actions), hosts, names_hosts: true, ..Self::default() }
    }

    /// Whether it also fits into a narrow frame.
    pub fn is_short(&self) -> bool {
        self.is_group && self.changes.len() + 3 * self.warnings.len() <= 4
    }
}

/// Items with the same key, in the order of their first ones.
pub fn grouped<T, K: PartialEq>(items: impl IntoIterator<Item = T>, key: impl Fn(&T) -> K) -> Vec<(K, Vec<T>)> {
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for item in items {
        let own = key(&item);
        match groups.iter_mut().find(|(known, _)| *known == own) {
            Some((_, group)) => group.push(item),
            None => groups.push((own, vec![item])),
        }
    }
    groups
}

pub fn distinct<T: PartialEq + Clone>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    grouped(items, T::clone).into_iter().map(|(item, _)| item).collect()
}

fn kinds_of_actions(actions: &[Shown]) -> Vec<Change> {
    let without_host = |action: &&Shown| match &action.host {
        Some(host) => action.title.replace(host.as_str(), HOST),
        None => action.title.clone(),
    };
    let change = |(title, same): (String, Vec<&Shown>)| {
        let hosts = ranges(same.iter().filter_map(|action| action.host.as_ref()).map(HostName::as_str));
        let name = if same.iter().all(|action| action.host == same[0].host) { &hosts } else { "HOST" };
        Change { what: title.replace(HOST, name), hosts, interrupts: false }
    };
    grouped(actions, without_host).into_iter().map(change).collect()
}

fn kinds_of_steps(steps: &[&StepRow]) -> Vec<Change> {
    let change = |(_, same): (&str, Vec<&StepRow>)| {
        let own = ranges(same.iter().filter_map(|step| step.info.id.host.as_ref()).map(HostName::as_str));
        let what = same[0].title_for(&own);
        let hosts = Some(hosts_of(&same)).filter(|hosts| *hosts != own).unwrap_or_default();
        Change { what, hosts, interrupts: same.iter().any(|step| step.interrupts().is_some()) }
    };
    grouped(steps.iter().copied(), |step| step.info.id.kind).into_iter().map(change).collect()
}

fn names_hosts(plan: &PlanView) -> bool {
    plan.hosts.iter().all(|host| plan.actions.iter().any(|action| action.host.as_ref() == Some(host)))
}

fn hosts_of(steps: &[&StepRow]) -> String {
    let own = steps.iter().filter_map(|step| step.info.id.host.as_ref());
    let touched = steps.iter().filter_map(|step| step.view()).flat_map(|plan| &plan.hosts);
    ranges(own.chain(touched).map(HostName::as_str))
}

/// The whole sentence if there is only one, else the few words of the plan page.
pub fn unavailable(steps: &[&StepRow]) -> Option<String> {
    match distinct(steps.iter().filter_map(|step| step.view()?.unavailable.as_deref()))[..] {
        [] => None,
        [only] => Some(only.to_owned()),
        _ => Some(distinct(steps.iter().filter_map(|step| step.interrupts())).join(trs!("; "))),
    }
}

/// What the operator must read before approving these steps: their warnings, and which of them are permanent.
pub fn warnings(steps: &[&StepRow]) -> Vec<String> {
    let all = steps.iter().flat_map(|step| {
        let own = step.view().into_iter().flat_map(|plan| plan.notes.iter().take(plan.warnings));
        own.map(|warning| (warning, step.info.id.host.as_ref()))
    });
    let mut warnings = Vec::new();
    for (warning, same) in grouped(all, |(warning, _)| *warning) {
        let hosts = ranges(same.iter().filter_map(|(_, host)| *host).map(HostName::as_str));
        let is_clear = steps.len() == 1 || warning.contains(&hosts);
        warnings.push(if is_clear { warning.clone() } else { format!("{hosts}: {warning}") });
    }
    let permanent: Vec<_> = steps.iter().copied().filter(|step| step.is_permanent()).collect();
    if !permanent.is_empty() {
        let titles: Vec<_> = kinds_of_steps(&permanent).into_iter().map(|change| change.what).collect();
        warnings.push(tr!("This cannot be rolled back: {steps}.", steps = titles.join(trs!("; "))));
    }
    warnings
}

fn undo(steps: &[&StepRow], lasting: &[&StepRow]) -> String {
    let only_backups = steps.iter().all(|step| step.is_backup());
    let mut changing: Vec<_> = steps.iter().filter(|step| only_backups || !step.is_backup()).collect();
    // That the test pod can be deleted must not suggest that these changes have a rollback.
    if !lasting.is_empty() {
        changing.retain(|step| step.is_lasting() || step.info.id.kind != crate::steps::canary::ABOUT.kind);
    }
    let texts = distinct(changing.iter().filter_map(|step| Some(step.view()?.undo.short.as_str())));
    let is_permanent = steps.iter().any(|step| step.is_permanent());
    if texts.len() == 1 || only_backups || is_permanent || lasting.len() == changing.len() {
        return texts.join(trs!("; "));
    }
    if lasting.is_empty() {
        return tr!("possible for all of these steps");
    }
    let titles: Vec<_> = kinds_of_steps(lasting).into_iter().map(|change| change.what).collect();
    tr!("possible; no separate rollback for: {steps}", steps = titles.join(trs!("; ")))
}

fn sans(plans: &[&PlanView]) -> String {
    let diffs = plans.iter().flat_map(|plan| &plan.certs).map(|cert| &cert.sans);
    let dropped = diffs.clone().flat_map(|diff| &diff.dropped).map(|san| format!("-{san}"));
    let added = diffs.flat_map(|diff| &diff.added).map(|san| format!("+{san}"));
    clean::line(&distinct(dropped.chain(added)).join(" "))
}

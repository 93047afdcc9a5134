//! Applies a message to the model, or hands it to the part that knows it.

use std::{sync::Arc, time::Duration};

use super::{answers, browser, engine, keyboard, live, pace, rows};
use crate::ui::{
    certificates,
    message::{ConnectState, Effect, Msg},
    model::{Model, Page, Run, SinceCheck, Stage, Stopping},
    pages, panels,
};
use crate::{
    cluster::{HostName, Role},
    engine::Outcome,
    inspect::Observed,
    procedures::offer::Intent,
    remote::clean,
};

/// Time between the first and the second bell.
const REMINDER: Duration = Duration::from_mins(1);

/// Applies a message to the model and returns the effects to carry out.
pub fn update(model: &mut Model, msg: Msg) -> Vec<Effect> {
    let before = model.question();
    match msg {
        Msg::Key(event) => keyboard::key(model, &event),
        Msg::Paste(text) => keyboard::paste(model, &text),
        Msg::Resize(columns, rows) => model.size = (columns, rows),
        Msg::Tick(now) => {
            model.now = now;
            answers::tick(model);
        }
        Msg::Engine(event) => engine::event(model, event),
        Msg::Etcd(result, at) => follow(model, |model| live::etcd(&mut model.etcd, result, at)),
        Msg::Vitals(host, vitals, at) => live::vitals(&mut model.etcd, host, vitals, at),
        Msg::SystemPods(pods) => model.system_pods = pods,
        Msg::Masters(hosts, at) => live::masters(model, hosts, at),
        Msg::Served(port) => live::served(model, port),
        Msg::Nodes(result, at) => follow(model, |model| live::nodes(model, result, at)),
        Msg::Sources(sources) => model.journal.set_sources(sources),
        Msg::Journal(msg) => model.journal.add(msg),
        Msg::Connect(host, state) => connect(model, host, state),
        Msg::Start(start) => model.start = start,
        Msg::Checking(cluster) => {
            (model.checking, model.problem) = (true, None);
            if model.observed.is_none() {
                (model.cluster, model.stage) = (cluster, Stage::Connecting);
            }
        }
        Msg::Checked(cluster, observed, history) => {
            (model.cluster, model.history, model.checking) = (cluster, history, false);
            checked(model, observed);
        }
        Msg::StepBlockers(blockers) => {
            model.since_check.step_blockers = blockers;
            model.since_check.awaits_steps = false;
        }
        Msg::Compared(picks) => model.picks = Some(picks),
        Msg::Intend(intent) => plan(model, intent),
        Msg::Planning(done, all) => model.run.planning = (done, all),
        Msg::Outline(outline) => engine::outline(model, outline),
        Msg::Problem(why) => {
            model.problem = Some(clean::text(&why));
            model.checking = false;
            if model.stage == Stage::Plan {
                // No plan follows the estimate.
                model.run.steps.clear();
            }
        }
        Msg::Cause(finding) => model.run.cause = Some(finding),
        Msg::Report(path) => model.run.report = Some(path),
        Msg::Say(text) => model.say(&text),
        Msg::Ask(ask) => {
            model.asks.push_back(ask);
            model.field = None;
            model.scroll.clear();
        }
        Msg::Drill(msg) => crate::ui::drill::task::apply(model, msg),
        Msg::Terminate => answers::stop(model, Stopping::AndQuit),
        Msg::Fatal(what) => {
            answers::stop(model, Stopping::Soon);
            rows::close_all(model);
            (model.fatal, model.page) = (Some(clean::text(&what)), Page::Main);
        }
    }
    if model.question() != before {
        (model.timing.quiet_since, model.timing.answer) = (model.now.at, None);
    }
    browser::refresh(model);
    call_operator(model);
    std::mem::take(&mut model.effects)
}

/// Sets the title of the terminal, and rings its bell when banister starts to wait.
fn call_operator(model: &mut Model) {
    let run = &model.run;
    let waits = match (&run.asking, &run.failure, &run.end) {
        _ if !model.asks.is_empty() => Some(tr!("needs input")),
        (Some(request), ..) => Some(tr!("approve? {title}", title = request.title)),
        (_, Some(failure), _) if run.choosing => Some(format!("{} {}", trs!("FAILED"), run.title(&failure.step))),
        (.., Some((outcome, ..))) if model.stage == Stage::Result => {
            Some(pages::result::describe(run, *outcome).1.into())
        }
        _ => None,
    };
    let name = &model.cluster.name;
    let title = waits.as_ref().map_or_else(|| format!("banister {name}"), |why| format!("{name}: {why}"));
    if title != model.attention.0 {
        model.effects.push(Effect::Title(clean::line(&title)));
        model.effects.extend(waits.as_ref().map(|_| Effect::Bell));
        model.attention = (title, waits.map(|_| model.now.at + REMINDER));
    } else if model.attention.1.take_if(|at| *at <= model.now.at).is_some() {
        model.effects.push(Effect::Bell);
    }
}

/// Opens the first page of a stage, at its top.
pub(super) fn enter(model: &mut Model, stage: Stage) {
    (model.stage, model.problem, model.field, model.said) = (stage, None, None, None);
    model.draft.take_if(|_| stage == Stage::Run);
    turn(model, Page::Main);
    model.scroll.clear();
    model.focus.cursors.clear();
}

/// Opens the cluster view again. If its findings are incomplete or out of date, a new check starts.
pub(super) fn return_to_cluster(model: &mut Model) {
    // Planning cancels the search for the steps' blockers.
    let is_incomplete = model.stage == Stage::Plan && model.since_check.awaits_steps;
    if (is_incomplete || model.since_check.has_changed) && !model.checking {
        model.effects.push(Effect::Check);
    }
    enter(model, Stage::Cluster);
}

pub(super) fn turn(model: &mut Model, page: Page) {
    rows::close_all(model);
    (model.page, model.list, model.selected, model.search.1) = (page, None, None, None);
    model.details = false;
    model.journal.follow();
}

pub(super) fn show_details(model: &mut Model, details: bool) {
    model.details = details;
    model.focus.cursors.remove(&Page::Main);
    model.scroll.remove(&Page::Main);
}

/// Starts the run of the plan page, as soon as its plan is complete.
pub(super) fn start(model: &mut Model) {
    model.run.starts_soon = !model.run.is_planned() && !model.run.steps.is_empty();
    if pages::plan::can_start(model) {
        model.since_check = SinceCheck::default();
        model.run.began = model.now.at;
        model.run.steps.iter_mut().for_each(|step| step.since = model.now.at);
        model.run.voters_before = model.voters();
        enter(model, Stage::Run);
        model.effects.push(Effect::Start(model.run.pace));
    }
}

/// Applies live data. If the cluster has changed, the findings of the cluster view are out of date.
fn follow(model: &mut Model, apply: impl FnOnce(&mut Model)) {
    let state = |model: &Model| {
        let members: Vec<_> =
            model.members().map(|member| (member.id, member.learner, panels::etcd::health(member))).collect();
        (members, model.nodes.ready())
    };
    let before = state(model);
    apply(model);
    let has_changed = state(model) != before;
    model.since_check.has_changed |= has_changed;
    if has_changed && model.stage == Stage::Cluster && !model.checking && !model.is_filtering() {
        model.effects.push(Effect::Check);
    }
}

pub(super) fn plan(model: &mut Model, intent: Intent) {
    model.effects.push(Effect::Plan(intent.clone()));
    // The outline will tell whether this is the next stage of the same command.
    let mut tally = std::mem::take(&mut model.run.tally);
    if matches!(model.run.end, Some((Outcome::Done, ..))) {
        tally.end_stage(&model.run.intent.goal, &model.cluster, &intent.goal);
    }
    (model.run, model.checking) =
        (Run { pace: pace::initial(model, &intent.goal), intent, tally, ..Run::default() }, false);
    enter(model, Stage::Plan);
}

fn connect(model: &mut Model, host: HostName, state: ConnectState) {
    match (model.hosts.get(&host), &state) {
        _ if model.stage == Stage::Connecting => {}
        (Some(ConnectState::Connected), ConnectState::Failed(_)) => {
            model.say(&tr!("{host}: connection lost, reconnecting", host));
        }
        (Some(ConnectState::Failed(_)), ConnectState::Connected) => model.say(&tr!("{host}: reconnected", host)),
        // Only the result of an attempt is news.
        (Some(_), ConnectState::Connecting) => return,
        _ => {}
    }
    model.hosts.insert(host, state);
}

fn checked(model: &mut Model, observed: Arc<Observed>) {
    let now = model.now.at;
    live::etcd(&mut model.etcd, observed.etcd.clone(), now);
    live::nodes(model, observed.nodes.clone(), now);
    model.masters.hosts.retain(|(host, _)| model.cluster.masters.target().any(|node| node.name == host.name));
    live::masters(
        model,
        observed.hosts.iter().filter(|h| matches!(h.role, Role::Existing | Role::New)).cloned().collect(),
        now,
    );
    model.reported = crate::inspect::acknowledged::apply(&model.cluster, &observed.findings, model.now.epoch);
    model.condensed = crate::inspect::condensed(&model.cluster, &model.reported);
    model.observed = Some((observed, now));
    certificates::refresh_others(model);
    model.since_check.has_changed = false;
    model.since_check.awaits_steps = model.cluster.changes_hosts();
    if model.stage == Stage::Connecting {
        enter(model, Stage::Cluster);
        model.page = model.pages()[0];
    }
}

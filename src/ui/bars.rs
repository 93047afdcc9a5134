//! The rows that are on every page: cluster, etcd and pages at the top; message, input line and keys at the bottom.

use std::{collections::BTreeSet, time::Duration};

use ratatui::text::{Line, Span};

use super::{
    browser::{self, Depth},
    draw::{Lines, Tone, bar, span},
    keys::Action,
    menu,
    message::Ask,
    model::{Field, Model, Page, STALE, Stage, Stopping, Target},
    pages,
    steps::StepRow,
    text,
    update::LEAVE,
};
use crate::{
    cluster::{EtcdRuns, Voters, quorum},
    engine::event::StepState,
    procedures::offer::Form,
    remote::clean,
};

/// Rows of a message, at most.
const MESSAGE: usize = 4;

pub fn top(model: &Model, width: u16) -> Lines {
    let mut lines = Lines::new(usize::from(width) - 2);
    let clock = model.now.clock.strftime("%H:%M");
    if model.stage == Stage::Start {
        lines.spread(concat!("banister ", env!("CARGO_PKG_VERSION")), Tone::Strong, span(clock.to_string(), Tone::Dim));
        return lines;
    }
    let name = format!("{}{}", if model.practice { trs!("PRACTICE · ") } else { "" }, clean::line(&model.cluster.name));
    let (about, mut place) = describe(model, lines.width);
    // The name is never cut: an operator must know which cluster this is.
    let room = lines.width.saturating_sub(text::width(&name));
    let about = if about.is_empty() { about } else { format!(" · {}", clean::line(&about)) };
    let clock = span(format!("  {clock}"), Tone::Dim);
    if text::width(&about) + place.width() + clock.width() < room {
        place.push_span(clock);
    }
    if place.width() >= room {
        place = Line::default();
    }
    let about = text::pad(&about, room.saturating_sub(place.width() + 1)) + " ";
    lines.push([vec![span(name, Tone::Strong), span(about, Tone::Plain)], place.spans].concat());
    add_etcd(model, &mut lines);
    let tab = |page: &Page| {
        let title = page.title(model);
        if *page == model.page {
            span(format!("[{title}] "), Tone::Active)
        } else {
            span(format!(" {title}  "), Tone::Dim)
        }
    };
    let mut tabs: Line<'_> = model.pages().iter().map(tab).collect();
    let room = lines.width.saturating_sub(tabs.width());
    let hint = trs!("Tab next page");
    if tabs.spans.len() > 1 && room >= text::width(hint) {
        tabs.push_span(span(text::pad_left(hint, room), Tone::Dim));
    }
    lines.push(tabs);
    lines
}

/// What the page is about, and how far it is.
fn describe(model: &Model, width: usize) -> (String, Line<'static>) {
    let run = &model.run;
    if let Some(drill) = model.training.drill.as_ref()
        && matches!(model.page, Page::Task | Page::Shell)
    {
        return (drill.title(), tr!("{points} of 100 points", points = drill.points()).into());
    }
    let place = match model.stage {
        Stage::Start | Stage::Connecting | Stage::Cluster => return (layout(model), Line::default()),
        Stage::Plan => tr!("PLAN").into(),
        Stage::Result => Line::default(),
        Stage::Run => {
            let (at, all) = (run.earlier().steps + run.current, run.all_steps());
            let step = tr!("step {number} of {all}", number = at + 1, all);
            let [done, rest] = bar(at as u64, all as u64, (width / 4).saturating_sub(11).min(24));
            vec![span(step + " ", Tone::Plain), done, rest].into()
        }
    };
    (pages::plan::title(run), place)
}

/// The time that the run still needs, after the number of the open question if there is `room`.
fn outlook(model: &Model, room: usize) -> String {
    let run = &model.run;
    let is_open = |step: &&StepRow| !matches!(step.state, StepState::Verifying | StepState::Skipped);
    let running = run.steps.iter().filter(|step| step.state == StepState::Running);
    let spent: Duration = running.map(|step| model.age(step.since).min(run.estimate([step]))).sum();
    let open = run.estimate(run.steps.iter().filter(is_open)) + run.later_estimate();
    let left = match open.saturating_sub(spent).as_secs() {
        0..50 => tr!("under 1 min left"),
        seconds => tr!("{minutes} min left", minutes = (seconds + 30) / 60),
    };
    let number = run.asking.as_ref().and_then(|_| run.prompt_of(run.steps.get(run.current)?));
    let all = run.earlier().prompts + run.remaining_prompts();
    let counts = number
        .into_iter()
        .flat_map(|number| [tr!("prompt {number} of {all}", number, all), format!("#{number}/{all}")]);
    let forms = counts.map(|count| format!("{count} · {left}"));
    forms.into_iter().find(|form| text::width(form) < room).unwrap_or(left)
}

fn layout(model: &Model) -> String {
    let nodes = model.nodes.last.iter().flat_map(|(seen, _)| &seen.nodes);
    let kubernetes = nodes.map(|node| &node.version).max().map(|version| format!("Kubernetes {version}"));
    let members = model.etcd.last.iter().flat_map(|(seen, _)| &seen.members);
    let versions: BTreeSet<_> =
        members.filter_map(|member| Some(member.status.as_ref().ok()?.version.as_str())).collect();
    let runs = if model.cluster.etcd_runs() == EtcdRuns::StaticPod { trs!("static pod") } else { "systemd" };
    let etcd = (!versions.is_empty()).then(|| format!("etcd {}, {runs}", Vec::from_iter(versions).join(" ")));
    kubernetes.into_iter().chain(etcd).collect::<Vec<_>>().join(" · ")
}

fn add_etcd(model: &Model, lines: &mut Lines) {
    let (state, tone) = describe_etcd(model);
    let age = model.etcd.last.as_ref().map(|(_, at)| model.age(*at)).filter(|age| *age >= STALE);
    let aside = match (age, &model.observed) {
        (Some(age), _) => span(tr!("STALE: {age} old", age = text::age(age.as_secs())), Tone::Bad),
        _ if model.stage == Stage::Run => {
            span(outlook(model, lines.width.saturating_sub(text::width(&state))), Tone::Plain)
        }
        _ if model.checking || (model.stage == Stage::Cluster && model.since_check.awaits_steps) => {
            span(trs!("checking"), Tone::Dim)
        }
        (_, Some((_, at))) if model.stage == Stage::Cluster => {
            span(tr!("checked {age} ago", age = text::age(model.age(*at).as_secs())), Tone::Dim)
        }
        _ => Span::default(),
    };
    lines.spread(&state, tone, aside);
}

fn describe_etcd(model: &Model) -> (String, Tone) {
    let Some((membership, at)) = &model.etcd.last else {
        return match model.etcd.error {
            Some(_) => (tr!("✗ etcd is unreachable · QUORUM UNKNOWN"), Tone::Bad),
            None => (tr!("· etcd not checked yet"), Tone::Dim),
        };
    };
    let voters @ Voters { total, healthy, learners } = membership.voters();
    let (sign, spare, tone) = match voters.margin() {
        ..0 => ('✗', tr!("QUORUM LOST"), Tone::Bad),
        0 => ('!', tr!("CAN LOSE 0 MORE"), Tone::Warn),
        spare if healthy < total => ('!', tr!("can lose {spare} more", spare), Tone::Warn),
        _ if !membership.alarms.is_empty() => ('✗', tr!("ALARM"), Tone::Bad),
        spare => ('✓', tr!("can lose {spare} more", spare), Tone::Good),
    };
    let learners = if learners > 0 { tr!(", {n} learner" | ", {n} learners" % learners) } else { String::new() };
    let quorum = quorum(total);
    // A member with an alarm still counts for quorum, but no page calls it healthy.
    let state = if membership.members.iter().any(|member| member.in_quorum() && !member.healthy()) {
        tr!(
            "etcd {healthy}/{total} voting{learners} · quorum {quorum} · {spare}",
            healthy,
            total,
            learners,
            quorum,
            spare
        )
    } else {
        tr!(
            "etcd {healthy}/{total} healthy{learners} · quorum {quorum} · {spare}",
            healthy,
            total,
            learners,
            quorum,
            spare
        )
    };
    if model.age(*at) >= STALE { (format!("? {state}"), Tone::Warn) } else { (format!("{sign} {state}"), tone) }
}

pub fn bottom(model: &Model, width: u16) -> Lines {
    let mut lines = Lines::new(usize::from(width) - 2);
    let waits = model.page != Page::Main && (model.run.asking.is_some() || model.run.choosing);
    match (model.run.stopping, model.remark()) {
        (Stopping::Asked, remark) => {
            let prompt = if model.busy() {
                trs!("? Stop the run? The current step finishes first. You can continue later.")
            } else {
                trs!("? Stop the run? Nothing is running now. You can continue later.")
            };
            for text in std::iter::once(prompt).chain(remark) {
                lines.prose(text, Tone::Warn);
            }
        }
        (_, Some(remark)) => lines.prose(remark, Tone::Warn),
        (Stopping::Soon | Stopping::AndQuit, _) => lines.line(trs!("STOPPING after this step"), Tone::Warn),
        _ if model.run.pausing && model.busy() => {
            lines
                .line(tr!("PAUSING after this step ({pace}); Space cancels", pace = model.run.pace.name()), Tone::Warn);
        }
        _ if waits => lines.line(trs!("? The run is waiting: Esc shows the prompt."), Tone::Warn),
        _ => {}
    }
    lines.shorten(MESSAGE);
    if let Some((field, typed)) = &model.field {
        let label = match field {
            Field::Search => tr!("Search:"),
            Field::Help | Field::Actions | Field::Objects => tr!("Type to filter:"),
            Field::Address => tr!("Address of any master, as [user@]host[:port]:"),
            Field::Form(Form::NewMasters(edit)) => match edit.remove.first() {
                None => tr!("New masters, as NAME ADDRESS, NAME ADDRESS:"),
                Some(old) => tr!("New master for {old}, as NAME ADDRESS:", old),
            },
            Field::Form(Form::Sans { is_removal: false }) => tr!("Names or addresses to add:"),
            Field::Form(Form::Sans { is_removal: true }) => tr!("Names or addresses to remove:"),
            Field::Form(Form::RebootHosts(_)) => tr!("Hosts to reboot:"),
            Field::Form(Form::RebootCommand) => tr!("Command to run before each reboot:"),
            Field::Form(Form::Upgrade) => tr!("Version, and a directory with its files if needed:"),
            Field::Form(Form::Settings { is_removal: false, .. }) => tr!("Settings, as COMPONENT.NAME=VALUE:"),
            Field::Form(Form::Settings { is_removal: true, .. }) => tr!("Settings to remove, as COMPONENT.NAME:"),
            Field::Form(Form::Workloads { choice, .. }) => match choice {
                crate::procedures::WorkloadChoice::Restart => {
                    tr!("Workloads to restart, as NAMESPACE/NAME, NAMESPACE/NAME:")
                }
                crate::procedures::WorkloadChoice::AcceptOldCa => {
                    tr!("Workloads that keep the old CA, as NAMESPACE/NAME, or all:")
                }
            },
            Field::Form(Form::Endpoint { .. }) => tr!("New endpoint, as NAME:PORT or ADDRESS:PORT:"),
            Field::Name(word) => tr!("Type {word} to approve:", word),
            Field::Quit => tr!("To quit with an unknown result, type {word}:", word = LEAVE),
        };
        lines.code("", &format!("{label} {typed}_"), Tone::Strong);
    }
    let keys =
        keys(model).into_iter().flat_map(|(key, does)| [span(key, Tone::Key), span(format!(" {does}   "), Tone::Dim)]);
    lines.push(keys.collect::<Vec<_>>());
    lines
}

fn keys(model: &Model) -> Vec<(&'static str, &'static str)> {
    if let Some(prompt) = model.prompt() {
        return super::drill::shell_page::keys(prompt);
    }
    let cancel = ("Esc", trs!("cancel"));
    let leave = if model.stage == Stage::Run { trs!("stop") } else { trs!("quit") };
    let search = ("/", trs!("search"));
    let copy = ("c", trs!("copy"));
    let script = ("x", trs!("script"));
    let pace = ("p", trs!("pace"));
    let back = ("Esc", trs!("back"));
    let select = ("↑↓", trs!("select"));
    let open = ("Enter", trs!("details"));
    let again = ("r", trs!("check again"));
    let mut keys = match (&model.field, model.asks.front(), model.stage) {
        _ if model.run.stopping == Stopping::Asked => return vec![("q", trs!("stop")), ("Esc", trs!("continue"))],
        (Some((Field::Name(_), _)), ..) => {
            return vec![("Enter", trs!("approve")), cancel, ("", trs!("(pasted text is not accepted)"))];
        }
        (Some(_), ..) | (_, Some(Ask::Secret { .. }), _) => {
            return vec![("Enter", trs!("confirm")), cancel, ("Ctrl-C", leave)];
        }
        (_, Some(_), _) => vec![cancel],
        _ if model.focus.open.as_ref().is_some_and(Target::has_logs) => {
            vec![("Enter", trs!("full logs")), back, search]
        }
        _ if matches!(model.focus.open, Some(Target::Log(_))) => vec![back, search, copy],
        _ if model.shows_logs() => {
            let last = if !model.focus.trail.is_empty() {
                back
            } else if model.journal.filter().is_set() {
                ("a", trs!("all"))
            } else {
                search
            };
            vec![("h", trs!("host")), ("o", trs!("component")), ("l", trs!("level")), ("m", trs!("mute")), last]
        }
        _ if model.page.is_live() && model.has_rows() => vec![select, open, back, search],
        _ if model.page.is_live() => vec![back, search],
        (.., Stage::Cluster) if model.details => vec![select, open, back, search, copy],
        _ if browser::is_visible(model) => match model.run.browser.depth {
            Depth::List => vec![("↑↓", trs!("select")), ("Enter", trs!("expand")), script, copy, back],
            Depth::Step => vec![("←→", trs!("other steps")), script, copy, back],
            Depth::Script => vec![("←→", trs!("other steps")), search, copy, back],
        },
        _ if model.details => vec![back, search, copy],
        (.., Stage::Plan) if pages::plan::can_start(model) => {
            vec![("Enter", trs!("start: a prompt follows")), ("d", trs!("review steps")), back]
        }
        (.., Stage::Plan) if !model.run.is_planned() && !model.run.steps.is_empty() => {
            vec![("Enter", trs!("wait, then start")), ("d", trs!("review steps")), back]
        }
        (.., Stage::Plan | Stage::Connecting) => vec![again, back],
        (.., Stage::Result) => vec![("Esc", trs!("cluster view"))],
        _ if model.list.is_some() => vec![back, search],
        (.., Stage::Start) => vec![again, search],
        (.., Stage::Cluster) if model.page == Page::Main => vec![select, ("d", trs!("all findings")), again],
        _ if model.busy() => vec![("Space", trs!("pause")), pace, ("d", trs!("commands and diffs"))],
        _ if model.run.asking.is_some() && Action::Details.applies(model) => {
            vec![("d", trs!("commands and diffs")), script, pace, copy]
        }
        _ if Action::Details.applies(model) => vec![("d", trs!("commands and diffs")), search, copy],
        _ => vec![search, copy],
    };
    let items = menu::items(model);
    if model.quiz().is_some_and(|quiz| quiz.chosen.is_some()) {
        keys.insert(0, ("Enter", trs!("continue")));
    } else if menu::selected(model, &items).is_some() {
        keys.insert(0, ("Enter", trs!("choose")));
    } else if !items.is_empty() {
        keys.insert(0, open);
    }
    keys.extend([("?", trs!("help")), ("q", leave)]);
    keys
}

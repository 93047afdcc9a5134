//! `banister practice`: runs the same steps on a simulated cluster in memory.

use std::sync::Arc;

use tokio::sync::mpsc;

use super::{
    dispatch::run_steps,
    no_tui::{ByFlags, Console},
    report,
};
use crate::{
    app::{
        cli::{OnFailure, PracticeArgs, ReportArgs, RestoreArgs},
        exit::{Code, bad_input},
        mistakes,
        options::Flags,
        output::print_error,
        paths::Home,
        session::{Hosts, Session},
        tui::{self, Visit},
    },
    cluster::Cluster,
    engine::{Ending, Outcome, Risk},
    inspect::restore::Request,
    practice::{self, Fault, Options, Practice, Scenario, ScenarioError},
    procedures::{
        Adopt, Defrag, Encrypt, Extend, Goal, Masters, Reboot, Renew, Repair, Restore, Rotate, Sans, Task, Undo,
        Upgrade,
    },
    remote::NoOperator,
    steps::{encryption::Wanted, settings::adopt::Disputes},
    training::drill::Drill,
    ui::{Level, Theme},
};

/// Speed of the simulated clock with `--fast`.
const FAST: u32 = 100;

/// Speed of the simulated clock while `--undo` prepares the cluster.
const OUT_OF_SIGHT: u32 = 1000;

/// Builds the scenario and runs the steps. Returns the exit code.
pub async fn run(args: &PracticeArgs, theme: Theme, console: &Console) -> Code {
    if args.list {
        list(args, console);
        return Ok(0);
    }
    let speed = if args.fast { FAST } else { 1 };
    let options = Options { speed, workers: args.workers, seed: seed_of(args) };
    let (drill, practice) = choose(args, options).map_err(|why| console.bad_input(why))?;
    if args.run.no_tui.is_on() {
        let (name, about) = match &drill {
            Some(drill) => (&drill.name, drill.story.get().trim().trim_end_matches(['.', '。']).to_owned()),
            None => (&args.scenario, about(&args.scenario)),
        };
        console.say([tr!("[practice] {name}: {about}; all hosts are simulated", name, about)]);
    }
    let cluster = practice.cluster.clone();
    let hosts = Hosts::Practice(practice.clone()).limited(args.run.batches.max_unavailable);
    let mut task = Task { goal: goal_of(&args.scenario), stop_after: args.run.stop_after };
    if args.undo {
        console.say([tr!("[practice] adding the new masters first, so that there is a change to roll back")]);
        add_masters(&practice, &hosts, &task, speed).await.map_err(|why| {
            print_error(tr!("cannot add masters to the practice cluster: {why}", why));
            console.end(Outcome::Failed.because(why))
        })?;
        task = Task::whole(Undo);
    }
    let Some(flags) = args.run.no_tui.flags(args.run.on_failure, false) else {
        let level = args.level.unwrap_or(if args.random { Level::Shell } else { Level::Choices });
        let visit = Visit::of(hosts, (args.undo || args.run.stop_after.is_some()).then_some(task));
        let visit =
            Visit { walk: args.quiz.then(|| args.scenario.clone()), drill: drill.map(Arc::new), level, ..visit };
        return tui::show(visit, args.run.extras(theme)).await;
    };
    let adds = task.goal == Masters.into();
    let code = run_steps(&hosts, task, Some(flags), args.run.extras(theme), console).await;
    if !flags.is_dry_run {
        tell_report(&cluster, &args.scenario, code == Ok(0) && adds, console);
    }
    code
}

/// A scenario that sets the lifetime of its certificates is about renewing them.
fn goal_of(scenario: &str) -> Goal {
    match Scenario::find(scenario) {
        _ if scenario == "no-backup" => crate::procedures::BackUp::default().into(),
        _ if scenario == "new-name" => Sans::of(vec![crate::pki::San::of_host("k8s.example.com")], false).into(),
        _ if scenario == "leaked-key" => Rotate::default().into(),
        _ if scenario == "manual-edits" => Adopt(Disputes::PerHost).into(),
        _ if scenario == "plain-secrets" => Encrypt(Wanted::Enable).into(),
        _ if scenario == "old-key" => Encrypt(Wanted::Rotate).into(),
        Ok(Scenario { deleted_shop: true, .. }) => {
            let request = crate::inspect::recover::Request { namespace: Some("shop".into()), ..Default::default() };
            crate::procedures::Recover(request).into()
        }
        _ if scenario == "reboot" => Reboot::default().into(),
        _ if scenario == "upgrade" => Upgrade::default().into(),
        Ok(Scenario { cas_last: Some(_), .. }) => Extend::default().into(),
        Ok(Scenario { hosts, .. }) if hosts.values().any(|host| host.former_address.is_some()) => {
            Repair::default().into()
        }
        Ok(Scenario { certificates_last: Some(_), .. }) => Renew::ALL.into(),
        Ok(Scenario { faults, .. }) if faults.contains(&Fault::DatabaseFull) => {
            Defrag { watch_seconds: 3, ..Defrag::default() }.into()
        }
        Ok(scenario) if scenario.loses_quorum() => Restore::default().into(),
        _ => Masters.into(),
    }
}

/// A file on this machine can have the Secrets of a real cluster, so it is refused.
pub fn refuse_local_source(scenario: &Scenario, args: &RestoreArgs, console: &Console) -> Result<(), u8> {
    let cluster = practice::cluster_of(scenario, Options::default()).map_err(bad_input)?;
    let request = Request { snapshot: args.snapshot.clone(), ..Request::default() };
    if args.identity.is_some() || request.path_here(&cluster).is_some() {
        return Err(console.bad_input(trs!(
            "a practice cluster cannot use backups on this machine; specify a simulated one as HOST:PATH"
        )));
    }
    Ok(())
}

/// A guided walk or a drill of the first screen.
pub fn lesson(name: &str, is_walk: bool) -> Result<Visit, String> {
    let (drill, practice) = build(name, Options::default()).map_err(|e| explain(&e))?;
    Ok(Visit {
        walk: is_walk.then(|| name.into()),
        drill: drill.map(Arc::new),
        ..Visit::of(Hosts::Practice(practice), None)
    })
}

/// Writes the report and prints its path. If masters were `added`, also prints the command for the undo.
fn tell_report(cluster: &Cluster, scenario: &str, added: bool, console: &Console) {
    match report::write(&Home::of_practice(cluster), cluster) {
        Ok(Some(path)) => {
            console.say([tr!("[practice] report: {path}", path = path.display())]);
            if added {
                let again = format!("banister practice {scenario} --undo");
                console.say([tr!("[practice] to practice the rollback: {command}", command = again)]);
            }
        }
        Ok(None) => {}
        Err(e) => print_error(tr!("cannot write the report: {why}", why = e)),
    }
}

/// A seed that the clock chooses is short, so that a trainee can pass it on.
fn seed_of(args: &PracticeArgs) -> u64 {
    args.seed.unwrap_or_else(|| {
        if args.random { jiff::Timestamp::now().as_microsecond().unsigned_abs() % 10_000 } else { 0 }
    })
}

/// Builds the cluster that the command line asks for.
fn choose(args: &PracticeArgs, options: Options) -> Result<(Option<Drill>, Practice), String> {
    let name = &args.scenario;
    let found = match (args.layout, args.level) {
        _ if args.random => Drill::random(options.seed, args.layout),
        (None, None) => return build(name, options).map_err(|e| explain(&e)),
        _ => Drill::find_on(name, args.layout),
    };
    let drill = found.map_err(|e| explain(&e))?.ok_or_else(|| {
        tr!("{name} is not a drill for this layout; add --list to the same command to see the drills", name)
    })?;
    let practice = drill.build(options).map_err(|e| explain(&e))?;
    Ok((Some(drill), practice))
}

/// Builds the cluster of a scenario or a drill.
fn build(name: &str, options: Options) -> Result<(Option<Drill>, Practice), ScenarioError> {
    if let Some(drill) = Drill::find(name)? {
        let practice = drill.build(options)?;
        return Ok((Some(drill), practice));
    }
    let scenario = Scenario::find(name).map_err(|e| match e {
        ScenarioError::Unknown { name, known } => {
            let drills: Vec<_> = Drill::names().collect();
            ScenarioError::Unknown { name, known: format!("{known}, {}", drills.join(", ")) }
        }
        other => other,
    })?;
    Ok((None, practice::build(&scenario, options)?))
}

fn explain(error: &ScenarioError) -> String {
    let suggestion = match error {
        ScenarioError::Unknown { name, .. } | ScenarioError::Unreadable { path: name, .. } => {
            mistakes::scenario(name, Scenario::names().chain(Drill::names()))
        }
        _ => None,
    };
    suggestion.unwrap_or_else(|| error.to_string())
}

/// Description of a built-in scenario.
fn about(scenario: &str) -> String {
    Scenario::find(scenario).map(|s| s.about.get().to_owned()).unwrap_or_default()
}

/// Prints the scenarios, then the drills with their difficulty.
fn list(args: &PracticeArgs, console: &Console) {
    console.say([tr!("Scenarios:")]);
    console.say(Scenario::names().map(|name| format!("  {name:20} {}", about(name))));
    console.say([tr!("Drills (* easy, *** hard):")]);
    let layout = args.layout.or(args.random.then_some(crate::training::variant::Layout::Kubeadm));
    for drill in Drill::names().filter_map(|name| Drill::find_on(name, layout).ok().flatten()) {
        let level = "*".repeat(usize::from(drill.level));
        let seed = (100..10_000).take_while(|_| args.random).find(|seed| Drill::shuffled(*seed)[0] == drill.name);
        let seed = seed.map(|seed| format!("--seed {seed}  ")).unwrap_or_default();
        console.say([format!("  {:20} {level:3} {seed}{}", drill.name, drill.title.get())]);
    }
}

/// Prints the report of the latest practice run of a scenario.
pub fn report(scenario: &Scenario, args: &ReportArgs) -> Code {
    let cluster = practice::cluster_of(scenario, Options::default()).map_err(bad_input)?;
    report::print(&Home::of_practice(&cluster), &cluster, None, args)
}

/// Adds the masters without a screen. Writes a run log, like every run.
async fn add_masters(practice: &Practice, hosts: &Hosts, task: &Task, speed: u32) -> Result<(), String> {
    practice.with(|w| w.clock.set_speed(OUT_OF_SIGHT));
    let session = Session::new(hosts, Arc::new(NoOperator), None);
    let checked = session.check().await;
    if let Some(finding) = task.goal.judge(checked.clone()).observed.blocking().first() {
        return Err(format!("{}. {}", finding.what, finding.fix));
    }
    let flags = Flags { approve: Risk::Quorum, on_failure: OnFailure::Stop, ..Flags::default() };
    let operator = Arc::new(ByFlags { flags, two_person_approval: false });
    let (events, _unread) = mpsc::unbounded_channel();
    let prepared = session.prepare(task, &checked).await?;
    let Ending { outcome, why } = prepared.engine(operator, events, Arc::default())?.run(&prepared.steps).await;
    practice.with(|w| w.clock.set_speed(speed));
    if outcome == Outcome::Done { Ok(()) } else { Err(why) }
}

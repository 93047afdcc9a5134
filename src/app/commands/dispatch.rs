//! Finds the cluster that a command names, and runs the command.

use std::{path::Path, sync::Arc};

use super::{
    approve, backup, check, check_all, config, masters,
    no_tui::{self, Console},
    objects,
    plan::{self, DryRun},
    practice, replay, report, upgrade,
};
use crate::{
    app::{
        address,
        cli::{
            ApplyArgs, BackupArgs, Cli, Command, ConfigCommand, EncryptionCommand, OnFailure, Output, PlanArgs,
            PracticeArgs, RenewArgs, ReportArgs, TargetArgs, UndoArgs,
        },
        exit::{BAD_INPUT, Code, bad_input},
        host_names, inventory, mistakes,
        options::{Extras, Flags, Printing, Stdout},
        session::Hosts,
        target,
        tui::{self, Visit, welcome},
    },
    cluster::{Cluster, Evictions, file},
    lang,
    practice::{Options, Scenario, build},
    procedures::{Goal, Masters, Task},
    ui::{Place, Theme},
};

pub async fn dispatch(cli: Cli) -> Code {
    let theme = cli.looks.theme();
    let Some(command) = cli.command else {
        if let Some(target) = &cli.cluster
            && let Some(mistake) = mistakes::target(None, target).await
        {
            return Err(bad_input(mistake));
        }
        let has_lang = cli.lang.is_some();
        let visit = welcome::open(cli.cluster.map_or(Place::Start, address::place), has_lang).map_err(bad_input)?;
        return tui::show(visit, Extras { has_lang, ..cli.pace.extras(theme) }).await;
    };
    let printing = Printing::of(&command);
    // JSON is never translated.
    let is_json = printing.is_json()
        || match &command {
            Command::Report(args) => args.output == Output::Json,
            Command::Config(command) => command.mode().is_json(),
            Command::Encryption(command) => command.mode().is_json(),
            Command::Upgrade(args) => args.reports_json(),
            _ => false,
        };
    if is_json {
        lang::choose(lang::Lang::English);
    }
    let console = Console::new(printing);
    let running = Box::pin(run(command, is_json || cli.lang.is_some(), theme, &console));
    let result = match printing.stdout {
        Stdout::Events(_) => no_tui::until_signal(running, &console).await,
        Stdout::Check(_) | Stdout::Other => running.await,
    };
    let (Ok(code) | Err(code)) = result;
    console.finish(code);
    result
}

async fn run(command: Command, has_lang: bool, theme: Theme, console: &Console) -> Code {
    let file: &Path = match &command {
        Command::Practice(args) => return practice::run(args, theme, console).await,
        Command::Replay(args) => return replay::run(args).await,
        Command::Approve(args) => return approve::run(args),
        Command::Backup(args @ BackupArgs { file: None, .. }) => return backup::verify_file(args, console).await,
        Command::Add(args) => &args.common.apply.file,
        Command::Remove(args) => &args.common.apply.file,
        Command::Replace(args) => &args.common.apply.file,
        Command::San(command) => &command.target().file,
        Command::Ca(command) => &command.target().file,
        Command::Config(command) => {
            command.goal().transpose().map_err(|why| console.bad_input(why))?;
            command.mode().file()
        }
        Command::Encryption(command) => command.mode().file(),
        Command::Reboot(args) => &args.target.file,
        Command::Recover(args) => &args.target.file,
        Command::Upgrade(args) => &args.file,
        Command::Defrag(args) => &args.file,
        Command::Repair(args) => &args.file,
        Command::Restore(args) => &args.file,
        Command::Apply(ApplyArgs { file, .. })
        | Command::Undo(UndoArgs { file, .. })
        | Command::Renew(RenewArgs { file, .. })
        | Command::Report(ReportArgs { file, .. })
        | Command::Backup(BackupArgs { file: Some(file), .. })
        | Command::Plan(PlanArgs { file, .. }) => file,
        Command::Check(args) if args.all => return Box::pin(check_all::run(args, console)).await,
        Command::Check(args) => args.source(),
    };
    if let Some(scenario) = target::scenario(&command, file, console).await.map_err(|why| console.bad_input(why))? {
        return Box::pin(run_on_scenario(command, scenario, theme, console)).await;
    }
    let cluster = find_cluster(&command, file, has_lang, console).await;
    if let (Err(_), Command::Check(args)) = (&cluster, &command) {
        check::publish_no_cluster(args, console)?;
    }
    let mut cluster = cluster?;
    if let Command::Check(args) = &command {
        Arc::make_mut(&mut cluster).thresholds = args.thresholds.into();
    }
    let hosts = Hosts::Real(cluster).limited(command.max_unavailable());
    run_on_cluster(command, &hosts, theme, console).await
}

/// Reads the cluster of `file`: a cluster file, the name of a saved cluster, or the address of a master.
async fn find_cluster(command: &Command, file: &Path, has_lang: bool, console: &Console) -> Result<Arc<Cluster>, u8> {
    if let Some(mistake) = mistakes::target(Some(command), file).await {
        return Err(console.bad_input(mistake));
    }
    let saved = address::saved(file);
    let found = match command.inventory_groups() {
        Some(groups) => Some(inventory::find(file, groups, console).await?),
        None if saved.is_none() => address::find(file, console).await?,
        None => None,
    };
    let save = match command {
        Command::Check(args) => args.save.as_ref(),
        _ => None,
    };
    match (found, save) {
        (Some(cluster), Some(path)) => {
            address::save(&cluster, path, console).map_err(|e| console.bad_input(e))?;
            Ok(cluster)
        }
        (Some(cluster), None) => Ok(cluster),
        (None, Some(_)) => Err(console.bad_input(trs!("--save needs the address of a master, not a cluster file"))),
        (None, None) => load(saved.as_deref().unwrap_or(file), has_lang).map_err(|errors| console.bad_file(errors)),
    }
}

async fn run_on_scenario(command: Command, mut scenario: Scenario, theme: Theme, console: &Console) -> Code {
    if scenario.is_otherwise_healthy && !command.compares_masters() {
        scenario = scenario.unchanged();
    }
    match &command {
        Command::Undo(UndoArgs { change: Some(_), .. }) => {
            return Err(console.bad_input(trs!("a practice cluster has only one change to roll back; omit --change")));
        }
        Command::Undo(args) => return practice::run(&PracticeArgs::undo(scenario.name, args), theme, console).await,
        Command::Report(args) => return practice::report(&scenario, args),
        Command::Backup(args) => return backup::simulate(&scenario, args, theme, console).await,
        Command::Restore(args) => practice::refuse_local_source(&scenario, args, console)?,
        Command::Recover(args) if args.snapshot.is_some() => {
            return Err(console.bad_input(trs!("a practice cluster cannot use backups on this machine")));
        }
        Command::Check(args) if args.save.is_some() || args.textfile.is_some() => {
            let why = trs!("--save and --textfile are only for real clusters; leave them out for a practice scenario");
            return Err(console.bad_input(why));
        }
        _ => {}
    }
    let mut practice = build(&scenario, Options::default()).map_err(|why| console.bad_input(why))?;
    if let Command::Check(args) = &command {
        Arc::make_mut(&mut practice.cluster).thresholds = args.thresholds.into();
    }
    if command.change_args().is_some() {
        masters::drop_planned_change(Arc::make_mut(&mut practice.cluster), &scenario);
    }
    let hosts = Hosts::Practice(practice).limited(command.max_unavailable());
    run_on_cluster(command, &hosts, theme, console).await
}

async fn run_on_cluster(command: Command, hosts: &Hosts, theme: Theme, console: &Console) -> Code {
    Box::pin(host_names::check(&command, hosts, console)).await.map_err(|why| console.bad_input(why))?;
    match command {
        Command::Apply(args) => {
            let extras = Extras { powered_off: args.powered_off, ..args.run.extras(theme) };
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            let hosts = &hosts.clone().evicting(Evictions::Named(args.evict));
            run_steps(hosts, Task { goal: Masters.into(), stop_after: args.run.stop_after }, flags, extras, console)
                .await
        }
        Command::Add(args) => masters::run(hosts, &args.change(), &args.common, theme, console).await,
        Command::Remove(args) => masters::run(hosts, &args.change(), &args.common, theme, console).await,
        Command::Replace(args) => masters::run(hosts, &args.change(), &args.common, theme, console).await,
        Command::Renew(args) => {
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            run_steps(hosts, args.task(), flags, args.run.extras(theme), console).await
        }
        Command::San(command) => run_whole(hosts, command.goal(), command.target(), theme, console).await,
        Command::Ca(command) => run_whole(hosts, command.goal(), command.target(), theme, console).await,
        Command::Defrag(args) => {
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            run_steps(hosts, args.task(), flags, args.run.extras(theme), console).await
        }
        Command::Reboot(args) => {
            let hosts = &hosts.clone().evicting(Evictions::Named(args.evict.clone()));
            run_whole(hosts, args.task().goal, &args.target, theme, console).await
        }
        Command::Recover(args) if args.prints_objects() => {
            Box::pin(objects::print_manifests(hosts, &args.procedure(), console)).await
        }
        Command::Recover(args) => run_whole(hosts, args.procedure().into(), &args.target, theme, console).await,
        Command::Upgrade(args) => {
            let hosts = &hosts.clone().evicting(Evictions::Named(args.evict.clone()));
            if args.version.is_none() {
                return Ok(upgrade::report(hosts, &args).await);
            }
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            run_steps(hosts, args.task(), flags, args.run.extras(theme), console).await
        }
        Command::Undo(args) => {
            let flags = args.no_tui.flags(OnFailure::Stop, args.take_over_lock);
            run_steps(hosts, args.task(), flags, args.pace.extras(theme), console).await
        }
        Command::Restore(args) => {
            let extras = Extras { powered_off: args.powered_off.clone(), ..args.run.extras(theme) };
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            run_steps(hosts, args.task(), flags, extras, console).await
        }
        Command::Repair(args) => {
            let extras = Extras { powered_off: args.powered_off.clone(), ..args.run.extras(theme) };
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            run_steps(hosts, args.task(), flags, extras, console).await
        }
        Command::Report(args) => report::run(hosts, &args).await,
        Command::Plan(args) => {
            let task = Task { goal: Masters.into(), stop_after: args.stop_after };
            let run = DryRun { hosts, flags: Flags::default(), powered_off: &args.powered_off };
            Ok(console.end(plan::plan(run, &task, console).await))
        }
        Command::Backup(args) => backup::run(hosts, &args, theme, console).await,
        Command::Config(ConfigCommand::Diff(args)) => Ok(config::diff(hosts, &args).await),
        Command::Config(ConfigCommand::Get { read, keys }) => Ok(config::get(hosts, &read, &keys).await),
        Command::Encryption(EncryptionCommand::Status(args)) => Ok(config::encryption_status(hosts, &args).await),
        Command::Config(ref own) => run_task_of(&command, own.mode().target(), hosts, theme, console).await,
        Command::Encryption(ref own) => run_task_of(&command, own.mode().target(), hosts, theme, console).await,
        Command::Check(args) => check::run(hosts, &args, console).await,
        // Handled above: these commands have no cluster file.
        Command::Practice(_) | Command::Replay(_) | Command::Approve(_) => Err(BAD_INPUT),
    }
}

async fn run_task_of(
    command: &Command,
    args: Option<&TargetArgs>,
    hosts: &Hosts,
    theme: Theme,
    console: &Console,
) -> Code {
    let (task, args) = command.task().zip(args).ok_or(BAD_INPUT)?;
    run_whole(hosts, task.goal, args, theme, console).await
}

async fn run_whole(hosts: &Hosts, goal: Goal, args: &TargetArgs, theme: Theme, console: &Console) -> Code {
    let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
    run_steps(hosts, Task::whole(goal), flags, args.run.extras(theme), console).await
}

/// Reads a cluster file. It sets the language, unless `--lang` was given.
pub fn load(path: &Path, has_lang: bool) -> Result<Arc<Cluster>, file::FileErrors> {
    let cluster = file::load(path)?;
    if !has_lang && let Some(lang) = cluster.lang {
        lang::choose(lang);
    }
    Ok(Arc::new(cluster))
}

/// Runs the steps: with plain output if there are flags, otherwise on the screens.
pub async fn run_steps(hosts: &Hosts, task: Task, flags: Option<Flags>, extras: Extras, console: &Console) -> Code {
    match flags {
        Some(flags) if flags.is_dry_run => {
            let run = DryRun { hosts, flags, powered_off: &extras.powered_off };
            Ok(console.end(plan::plan(run, &task, console).await))
        }
        Some(flags) => Ok(console.end(no_tui::run(hosts, &task, flags, &extras.powered_off, console).await)),
        None => tui::show(Visit::of(hosts.clone(), Some(task)), extras).await,
    }
}

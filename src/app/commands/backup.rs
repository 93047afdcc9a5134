//! `banister backup`.

use super::{
    dispatch::run_steps,
    no_tui::{Console, run_when_unlocked},
    verify_backup,
};
use crate::{
    app::{
        cli::{BackupArgs, OnFailure},
        exit::{BAD_INPUT, Code},
        session::Hosts,
    },
    practice::{self, Options, Scenario},
    procedures::Task,
    ui::theme::Theme,
};

pub async fn run(hosts: &Hosts, args: &BackupArgs, theme: Theme, console: &Console) -> Code {
    if let Some(path) = &args.verify {
        return verify_backup::run(Some(hosts), path, args, console).await;
    }
    if let Some(named) = &args.diff {
        let backup = named.first().map(AsRef::as_ref);
        return Box::pin(super::objects::print_diff(hosts, backup, args.identity.as_deref(), console)).await;
    }
    let task = Task::whole(args.procedure().map_err(|why| console.bad_input(why))?);
    let flags = args.no_tui().flags(OnFailure::Undo, args.take_over_lock);
    if let Some(flags) = flags.filter(|flags| !flags.is_dry_run) {
        let running = run_when_unlocked(hosts, &task, flags, args.unattended.lock_timeout, console);
        return Ok(console.end(Box::pin(running).await));
    }
    run_steps(hosts, task, flags, args.pace.extras(theme), console).await
}

/// The command without a cluster, which the parser accepts only with `--verify`.
pub async fn verify_file(args: &BackupArgs, console: &Console) -> Code {
    verify_backup::run(None, args.verify.as_ref().ok_or(BAD_INPUT)?, args, console).await
}

pub async fn simulate(scenario: &Scenario, args: &BackupArgs, theme: Theme, console: &Console) -> Code {
    if args.to.is_some() {
        return Err(
            console.bad_input(trs!("a backup of a simulated cluster must not be stored with real backups; omit --to"))
        );
    }
    if args.diff.as_ref().is_some_and(|named| !named.is_empty()) {
        return Err(console.bad_input(trs!("a practice cluster cannot use backups on this machine")));
    }
    if args.unattended.upload.is_some() {
        return Err(console.bad_input(trs!("a backup of a simulated cluster must not be uploaded; omit --upload")));
    }
    let practice = practice::build(scenario, Options::default()).map_err(|why| console.bad_input(why))?;
    run(&Hosts::Practice(practice), args, theme, console).await
}

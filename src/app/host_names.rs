//! Refuses flags that name a host which the cluster does not have.

use std::path::Path;

use super::{
    cli::Command,
    commands::no_tui::{self, Console},
    session::Hosts,
};
use crate::cluster::{Cluster, unknown_host};

/// The host in `--snapshot HOST:PATH`, unless that is a file on this machine.
fn host_in(snapshot: &Path) -> Option<&str> {
    let (host, path) = snapshot.to_str()?.split_once(':')?;
    (!host.contains('/') && path.starts_with('/') && !path.starts_with("//") && !snapshot.exists()).then_some(host)
}

fn names(cluster: &Cluster) -> Vec<String> {
    cluster.masters.all().chain(cluster.etcd_hosts.all()).map(|node| node.name.plain().to_owned()).collect()
}

fn find_unknown<'a>(flag: &str, mut typed: impl Iterator<Item = &'a str>, known: &[String]) -> Result<(), String> {
    match typed.find(|name| known.iter().all(|one| one != name)) {
        Some(name) => Err(format!("{flag}: {}", unknown_host(name, known))),
        None => Ok(()),
    }
}

pub(super) async fn check(command: &Command, hosts: &Hosts, console: &Console) -> Result<(), String> {
    if let Command::Reboot(args) = command {
        let known: Vec<_> = hosts.cluster().hosts().map(|node| node.name.plain().to_owned()).collect();
        return find_unknown("HOST", args.hosts.iter().map(String::as_str), &known);
    }
    let (powered_off, snapshot, recovery) = match command {
        Command::Restore(args) => (&args.powered_off, args.snapshot.as_deref(), Some(args.task())),
        Command::Repair(args) => (&args.powered_off, args.snapshot.as_deref(), Some(args.task())),
        Command::Apply(args) => (&args.powered_off, None, None),
        Command::Plan(args) => (&args.powered_off, None, None),
        _ => match command.change_args() {
            Some(args) => (&args.apply.powered_off, None, None),
            None => return Ok(()),
        },
    };
    let mut known = names(hosts.cluster());
    find_unknown("--snapshot", snapshot.and_then(host_in).into_iter(), &known)?;
    // etcd's data can name lost masters that the cluster file omits.
    if let Some(mut task) = recovery.filter(|_| powered_off.iter().any(|name| !known.contains(name))) {
        let (session, checked) = Box::pin(no_tui::check(hosts, console)).await;
        task.goal = session.instead(&task.goal, &checked).unwrap_or(task.goal);
        let start = Box::pin(session.start(&task, checked)).await;
        known.extend(start.examination.must_be_off.iter().map(|host| host.plain().to_owned()));
    }
    known.sort();
    known.dedup();
    find_unknown("--powered-off", powered_off.iter().map(String::as_str), &known)
}

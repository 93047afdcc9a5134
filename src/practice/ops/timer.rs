//! The timer that rolls back an unconfirmed change on its host.

use std::{path::PathBuf, time::Duration};

use super::Done;
use crate::{
    cluster::HostName,
    practice::{
        files::{Entry, Kind},
        host::Power,
        kube::process,
        units,
        world::World,
    },
    remote::op::{Owner, RollbackTimer, TimerVerb, UnitVerb},
};

#[derive(Debug, Clone)]
pub struct Timer {
    /// The simulated time at which it fires.
    due: Duration,
    settings: RollbackTimer,
    /// The files before the change. `None` stands for one that did not exist.
    copies: Vec<(PathBuf, Option<Entry>)>,
}

pub fn run(world: &mut World, name: &HostName, verb: TimerVerb, settings: &RollbackTimer) -> Result<(), Done> {
    match verb {
        TimerVerb::Start => start(world, name, settings),
        TimerVerb::Fire => fire(world, name, Some(settings)),
        TimerVerb::Confirm => {
            stop(world, name)
                .ok_or_else(|| Done::failed(1, "the timer has already rolled this change back; run again\n"))?;
        }
    }
    Ok(())
}

fn start(world: &mut World, name: &HostName, settings: &RollbackTimer) {
    let Some(host) = world.hosts.get_mut(name) else { return };
    host.age();
    let mut copies = world.timers.remove(name).map(|timer| timer.copies).unwrap_or_default();
    for path in &settings.files {
        if copies.iter().all(|(known, _)| known != path) {
            copies.push((path.clone(), host.files.followed(path).cloned()));
        }
    }
    let lines: Vec<_> = copies.iter().map(|(path, _)| format!("{}\n", path.display())).collect();
    let kind = Kind::File(lines.concat().into());
    host.files
        .lay(RollbackTimer::PENDING.as_ref(), Entry { kind, mode: 0o600, owner: Owner::root(), mtime: host.files.now });
    // It races with banister's own waits, which do not get shorter with a faster simulated clock.
    let due = world.clock.now() + Duration::from_secs(settings.seconds.into()) * world.clock.speed();
    world.timers.insert(name.clone(), Timer { due, settings: settings.clone(), copies });
}

/// Ends the timer of a host without a rollback, as a reboot does too.
pub fn stop(world: &mut World, name: &HostName) -> Option<Timer> {
    let timer = world.timers.remove(name)?;
    // Only a read-only disk makes it fail, and `/run` is on the same simulated disk.
    let _ = world.hosts.get_mut(name)?.files.remove(RollbackTimer::DIR.as_ref());
    Some(timer)
}

/// `settings` replace those with which the timer was started.
fn fire(world: &mut World, name: &HostName, settings: Option<&RollbackTimer>) {
    let Some((timer, host)) = stop(world, name).zip(world.hosts.get_mut(name)) else { return };
    let mut has_changed = false;
    host.files.now = host.clock.now();
    for (path, copy) in timer.copies.into_iter().rev() {
        if host.files.followed(&path).map(|entry| &entry.kind) == copy.as_ref().map(|entry| &entry.kind) {
            continue;
        }
        has_changed = true;
        let path = host.files.real(&path).unwrap_or(path);
        match copy {
            Some(entry) => host.files.lay(&path, entry),
            None => drop(host.files.remove(&path)),
        }
    }
    if !has_changed {
        return;
    }
    units::daemon_reload(host);
    let RollbackTimer { units, pods, .. } = settings.unwrap_or(&timer.settings);
    process::kill(world, name, |one| pods.iter().any(|program| program.name() == one.program()));
    for unit in units {
        units::systemctl(world, name, UnitVerb::Restart, unit);
    }
}

/// Fires the timers whose time is up.
pub fn settle(world: &mut World) {
    let now = world.clock.now();
    let is_up = |name| world.hosts.get(name).is_some_and(|host| host.power == Power::Up);
    let due = world.timers.iter().filter(|(name, timer)| timer.due <= now && is_up(*name));
    for name in due.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
        fire(world, &name, None);
    }
}

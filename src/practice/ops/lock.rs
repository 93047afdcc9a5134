//! Cluster lock. It is in `/run`, which is in memory, so a full or read-only disk does not matter.

use std::path::Path;

use super::Done;
use crate::{
    practice::{
        files::{Entry, Kind},
        host::Host,
    },
    remote::{
        op::Owner,
        script::lock::{HELD, Holder, Lock, Over, PATH, parse, text},
    },
};

/// Locks expire in real time, however fast simulated time runs.
fn now(host: &Host) -> u64 {
    host.clock.now().as_second().unsigned_abs()
}

/// Prints the current lock as the script does.
fn print(host: &Host) -> Option<String> {
    host.files.text(PATH).map(|text| format!("{text}now={}\n", now(host)))
}

/// Acquires or renews the lock.
pub fn acquire(host: &mut Host, holder: &Holder, lease: u32, over: Option<&Over>) -> Result<Done, Done> {
    let printed = print(host);
    let lock = printed.as_deref().map(parse);
    let own = lock.as_ref().filter(|l| l.holder.run == holder.run);
    let may_replace = |l: &Lock| over.is_some_and(|o| l.holder.run == o.run && (o.dead || l.stale()));
    if own.is_none() && lock.as_ref().is_some_and(|l| !may_replace(l)) {
        return Err(Done { status: HELD, ..Done::out(printed.unwrap_or_default()) });
    }
    let start = host.clock.now();
    let since = own.map_or_else(|| start.strftime("%Y-%m-%dT%H:%M:%SZ").to_string(), |l| l.since.clone());
    let kind = Kind::File(text(holder, &since, now(host) + u64::from(lease)).into());
    host.files.lay(Path::new(PATH), Entry { kind, mode: 0o600, owner: Owner::root(), mtime: host.files.now });
    Ok(Done::out(print(host).unwrap_or_default()))
}

pub fn release(host: &mut Host, run: &str) {
    if print(host).is_some_and(|text| parse(&text).holder.run == run) {
        forget(host);
    }
}

/// Removes the lock, as a reboot does.
pub fn forget(host: &mut Host) {
    // `/run` is in memory, so the disk may be full or read-only.
    let read_only = std::mem::replace(&mut host.files.read_only, false);
    let free = host.files.free;
    let _ = host.files.remove(Path::new(PATH));
    host.files.read_only = read_only;
    host.files.free = free;
}

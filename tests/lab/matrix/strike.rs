//! Faults on real hosts: when they occur, what they do, and how to fix them.

use std::{
    process::Command,
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::{Duration, Instant},
};

use crate::{
    banister::{Desk, Ran},
    hosts::{Lab, on_the_lab, say, wait_for},
};

/// Kind of a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// SIGKILL of banister.
    Killed,
    /// The host's network is unplugged until the run has ended, or for [`CUT`] if it waits for that host.
    Cut(&'static str),
    /// All processes of the host are paused for this number of seconds.
    Frozen(&'static str, u64),
    /// The host reboots.
    Rebooted(&'static str),
    /// That member is stopped until the run has ended.
    Stopped(&'static str),
    /// There is no room below that directory of the host.
    Full(&'static str, &'static str),
    /// Files of the operator can have at most this number of KiB, so the run log cannot grow.
    NoRoomForJournal(u32),
}

/// When.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum At {
    /// The step is about to act.
    Running,
    /// Its action of that number runs.
    Act(usize),
    /// Its action of that number is done.
    Done(usize),
    /// The action with these words in its title runs.
    Titled(&'static str),
}

/// How long a line stays cut where the run outlives it: less than the program waits for a host.
const CUT: Duration = Duration::from_secs(45);

/// A controller-manager exits whenever a fault costs it its Lease, and kubelet delays repeated restarts by up to five minutes.
const RECOVERS: Duration = Duration::from_mins(6);

use At::{Act, Done, Running, Titled};
use Fault::{Cut, Frozen, Full, Killed, NoRoomForJournal, Rebooted, Stopped};

impl At {
    /// Whether a line of a run's says that this is the moment.
    fn is(self, step: &str, line: &str) -> bool {
        let Some((_, said)) = line.split_once(&format!(" {step}: ")) else { return false };
        let act = |n: usize| said.starts_with(&format!("action {n}/"));
        match self {
            Running => said == "running",
            Act(n) => act(n) && !said.contains(" done in "),
            Done(n) => act(n) && said.contains(" done in "),
            Titled(words) => said.starts_with("action ") && said.contains(words) && !said.contains(" done in "),
        }
    }
}

/// A script that fills the disk of a directory and keeps its files.
fn full(dir: &str) -> String {
    let at = "/run/full";
    format!(
        "install -d {at} && mount -t tmpfs -o size=$(($(du -sk {dir} | cut -f 1) + 64))k,mode=$(stat -c %a {dir}) tmpfs {at} && cp -a {dir}/. {at} && \
         (cat /dev/zero >{at}/.filler 2>/dev/null || true) && mount --bind {at} {dir} && umount {at} && rmdir {at}"
    )
}

/// A script that undoes [`full`]. Like a real disk, the directory keeps every change that was made in the meantime,
/// including half-written files. Other files keep their inodes, because containers may have mounted them.
fn make_room(dir: &str) -> String {
    format!(
        r#"set -e
install -d /run/full
mount --bind {dir} /run/full
# The mount is busy for as long as any process on the host has one of its files open.
timeout 30 sh -c 'until umount {dir}; do sleep 0.2; done'
cd {dir}
older=$(find . -xdev ! -cnewer /run/full/.filler)
printf '%s\n' "$older" | while read -r path; do
  [ -e "/run/full/$path" ] || [ -L "/run/full/$path" ] || rm -rf "$path"
done
(cd /run/full && find . -cnewer .filler ! -name .filler | tar --no-recursion -cT -) | tar -xp
umount /run/full
rmdir /run/full
# Services that systemd started in the meantime with their own mounts still see the full directory.
systemctl stop systemd-hostnamed"#
    )
}

/// A run that is struck there; whether it was. One that gets past that step is ended: the next ones have something left to
/// strike at. `grow` is the command, up to the risk.
fn struck(lab: &Lab, desk: &Desk, add: &[&str], step: &str, at: At, fault: Fault) -> (bool, Ran) {
    let arguments = [add, &["all", "--on-failure", "stop"]].concat();
    let mut hit = false;
    let mut thaw = None;
    let (running, ended) = mpsc::channel::<()>();
    let mut ended = Some(ended);
    let limit = if let NoRoomForJournal(kib) = fault { Some(kib) } else { None };
    let mut reached = false;
    let mut past = |line: &str| {
        let mine = line.contains(&format!(" {step}: "));
        reached |= mine;
        reached && !mine && line.ends_with(": running")
    };
    let ran = desk.until_limited(&arguments, &lab.cluster_file(), limit, |line, run| {
        // What it survived is not to hide what comes next.
        if past(line) {
            return true;
        }
        if hit {
            return false;
        }
        hit = limit.is_none() && at.is(step, line);
        if !hit {
            return false;
        }
        if fault == Killed {
            return true;
        }
        // The run is paused, because a real fault would leave it no time to continue.
        signal("STOP", run);
        match fault {
            Killed | NoRoomForJournal(_) => {}
            Cut(host) => {
                lab.lab(["cut", host]);
                let ended = ended.take();
                thaw = Some(thread::spawn(move || {
                    let lasts = ended.map(|e| e.recv_timeout(CUT));
                    if lasts == Some(Err(RecvTimeoutError::Timeout)) {
                        on_the_lab(["heal", host]);
                    }
                }));
            }
            Frozen(host, seconds) => {
                lab.lab(["freeze", host]);
                thaw = Some(thread::spawn(move || {
                    thread::sleep(Duration::from_secs(seconds));
                    on_the_lab(["thaw", host]);
                }));
            }
            Rebooted(host) => drop(lab.lab(["reboot", host])),
            Stopped(host) => drop(lab.on(host, "systemctl stop etcd")),
            Full(host, dir) => drop(lab.on(host, &full(dir))),
        }
        signal("CONT", run);
        false
    });
    drop(running);
    if let Some(thaw) = thaw {
        thaw.join().expect("thawed");
    }
    // One that got past its step still had room; the snapshot finds its own words for a disk that is full.
    let no_room = limit.is_some() && ran.said.contains("could not write the run log");
    if limit.is_some() && !no_room {
        desk.until(&arguments, &lab.cluster_file(), past);
    }
    (hit || no_room, ran)
}

pub fn signal(name: &str, process: u32) {
    let sent = Command::new("kill").args(["-s", name, &process.to_string()]).status();
    assert!(sent.is_ok_and(|s| s.success()), "SIG{name} to {process}");
}

/// Repairs it as an engineer would, and waits until the cluster is well.
fn fix(lab: &Lab, desk: &Desk, fault: Fault) {
    match fault {
        Cut(host) => drop(lab.lab(["heal", host])),
        Stopped(host) => drop(lab.on(host, "systemctl start etcd")),
        Full(host, dir) => drop(lab.on(host, &make_room(dir))),
        Rebooted(host) => wait_for("the host to be up again", Duration::from_mins(1), || {
            let out = lab.try_on(host, "systemctl is-active ssh");
            if out.status.success() { Ok(()) } else { Err(format!("{host} is not up")) }
        }),
        Killed | Frozen(..) | NoRoomForJournal(_) => {}
    }
    // A member that was down must reconnect first, so wait until the preflight check finds no blocker.
    if !matches!(fault, Killed | NoRoomForJournal(_)) {
        wait_for("a survey where nothing blocks", RECOVERS, || {
            let ran = desk.run(&["check"], &lab.cluster_file());
            if ran.code == Some(0) { Ok(()) } else { Err(ran.last()) }
        });
    }
}

/// How a run met a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Met {
    /// It was struck.
    Struck,
    /// It got past the moment.
    Passed,
    /// There was nothing left to strike at: the step was found done.
    Done,
}

/// Causes the fault, fixes it and prints the result. Repeats a run that is blocked, up to a time limit.
pub fn interrupt(
    lab: &Lab,
    desk: &Desk,
    add: &[&str],
    (step, at, fault): (&str, At, Fault),
    patience: Duration,
) -> Met {
    say(format!("{step} {at:?}: {fault:?}"));
    let started = Instant::now();
    // Fix the cause and run again, as the message says.
    let (hit, ran) = loop {
        let (hit, ran) = struck(lab, desk, add, step, at, fault);
        if hit || ran.code != Some(4) || started.elapsed() > patience {
            break (hit, ran);
        }
        say(format!("blocked: {}", ran.said.lines().rfind(|l| l.contains("blocked: ")).unwrap_or_default()));
    };
    let about: Vec<_> = ran.said.lines().filter(|l| l.contains(&format!(" {step}: "))).collect();
    let met = match hit {
        true => Met::Struck,
        false if about.iter().any(|l| l.contains(": already done: ")) => Met::Done,
        false => Met::Passed,
    };
    match met {
        Met::Struck => fix(lab, desk, fault),
        Met::Done => say(format!("{step} {at:?}: already done")),
        Met::Passed => say(format!("{step} {at:?}: the fault never occurred: {about:#?}\n{}", ran.last())),
    }
    if hit && matches!(fault, NoRoomForJournal(_)) {
        assert_eq!(ran.code, Some(1), "without room for its journal it went on:\n{}", ran.last());
    }
    // All earlier faults are fixed, so none of them may block this run.
    assert!(hit || ran.code != Some(4), "{step} {at:?} {fault:?}: refused\n{}", ran.last());
    // A step that only writes files may survive it.
    assert!(
        !hit || matches!(ran.code, None | Some(0 | 1 | 4)),
        "{step} {at:?} {fault:?}: {:?}\n{}",
        ran.code,
        ran.last()
    );
    met
}

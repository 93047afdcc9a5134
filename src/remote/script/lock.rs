//! The cluster lock: a file on the masters that names the run that works on the cluster. It is below `/run`, so it
//! needs no disk space, and a reboot removes it. Its lease uses the host's time since boot, so clock changes have no
//! effect. `flock` makes sure that two runs never both acquire it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::script;
use crate::remote::clean;

/// Directory for banister's files on a host during a run. Only root can open it, so that other users cannot hold a lock
/// in it.
pub const DIR: &str = "/run/banister";

pub const PATH: &str = "/run/banister/lock";

/// Exit status if another run holds the lock; its lock is on standard output.
pub const HELD: u32 = 45;

/// Holder of a lock. A program on the same machine can use this data to check whether that run is still alive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holder {
    /// Unique id of the run.
    pub run: String,
    /// `user@host`.
    pub who: String,
    /// Process id of banister on its machine.
    pub pid: u32,
    /// Identifies the machine, its boot, the process table and the start time of the process. The process id is only
    /// valid together with this.
    pub machine: String,
}

/// Content of the lock file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lock {
    pub holder: Holder,
    /// Time of the acquisition by the host's clock (RFC 3339); only for display.
    pub since: String,
    /// Seconds until the lease expires; 0 or less if it has expired.
    pub left: i64,
}

impl Lock {
    /// Whether the lease has expired.
    pub fn stale(&self) -> bool {
        self.left <= 0
    }
}

impl fmt::Display for Lock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let who = &self.holder.who;
        let pid = self.holder.pid;
        let since = &self.since;
        f.write_str(&if self.stale() {
            tr!("{who} (pid {pid}) since {since}, expired {seconds} s ago", who, pid, since, seconds = -self.left)
        } else {
            tr!(
                "{who} (pid {pid}) since {since}, expires in {seconds} s unless renewed",
                who,
                pid,
                since,
                seconds = self.left
            )
        })
    }
}

/// Lock of another run that may be replaced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Over {
    /// Id of that run; the locks of all other runs stay.
    pub run: String,
    /// Replaces the lock even before it expires, because its process is known to be dead.
    pub dead: bool,
}

pub fn release(run: &str) -> String {
    script!("lib/lock.sh", "release-lock.sh").word("lock", PATH).word("run", one_line(run)).render()
}

pub fn acquire(holder: &Holder, lease: u32, over: Option<&Over>) -> String {
    let takeover = if over.is_some_and(|over| over.dead) { "at-once" } else { "when-expired" };
    write(holder, lease, takeover, over)
}

pub fn renew(holder: &Holder, lease: u32) -> String {
    write(holder, lease, "never", None)
}

fn write(holder: &Holder, lease: u32, takeover: &str, over: Option<&Over>) -> String {
    script!("lib/lock.sh", "acquire-lock.sh")
        .word("lock", PATH)
        .word("run", one_line(&holder.run))
        .word("who", one_line(&holder.who))
        .word("pid", holder.pid)
        .word("machine", one_line(&holder.machine))
        .word("lease", lease)
        .word("takeover", takeover)
        .optional("other_run", over.map(|over| one_line(&over.run)))
        .word("code_if_held", HELD)
        .render()
}

/// Cleans a value for the lock file: it must fit on one line, even if a machine has a strange name.
fn one_line(text: &str) -> String {
    clean::line(text).trim().to_owned()
}

pub fn text(holder: &Holder, since: &str, ends: u64) -> String {
    let Holder { run, who, pid, machine } = holder;
    let [run, who, machine] = [run, who, machine].map(|t| one_line(t));
    format!("run={run}\nwho={who}\npid={pid}\nmachine={machine}\nsince={since}\nends={ends}\n")
}

/// Parses the output of the operations on the lock. Missing fields are empty, and a missing lease counts as expired.
pub fn parse(printed: &str) -> Lock {
    let get = |key: &str| {
        let found = printed.lines().find_map(|l| l.strip_prefix(key)?.strip_prefix('='));
        clean::line(found.unwrap_or_default())
    };
    let number = |key: &str| get(key).parse::<i64>().unwrap_or(0);
    let known = |value: String| if value.is_empty() { trs!("unknown").to_owned() } else { value };
    let pid = u32::try_from(number("pid")).unwrap_or(0);
    Lock {
        left: number("ends") - number("now"),
        since: known(get("since")),
        holder: Holder { run: get("run"), who: known(get("who")), pid, machine: get("machine") },
    }
}

#[cfg(test)]
mod tests {
    use std::{process::Command, time::Instant};

    use super::*;
    use crate::remote::{Do, Op, script::testing::Place};

    fn holder(run: &str) -> Holder {
        Holder { run: run.into(), who: "ann@jump; rm -rf '$HOME'".into(), pid: 7, machine: "m".into() }
    }

    /// A machine with a test directory as its `/run`.
    struct Machine(Place);

    impl Machine {
        fn new() -> Self {
            Self(Place::new())
        }

        fn run(&self, op: impl Into<Op>) -> (u32, Lock, String) {
            let script = op.into().script().replace(DIR, &self.0.path("banister").display().to_string());
            let out = Command::new("sh").args(["-c", &script]).output().unwrap();
            let printed = String::from_utf8(out.stdout).unwrap();
            let status = u32::try_from(out.status.code().unwrap()).unwrap();
            (status, parse(&printed), String::from_utf8(out.stderr).unwrap())
        }

        fn take(&self, run: &str, lease: u32, over: Option<Over>) -> (u32, Lock, String) {
            self.run(Do::AcquireLock { holder: holder(run), lease, over })
        }
    }

    #[test]
    fn one_gets_it_and_the_other_is_told_who_has_it() {
        let machine = Machine::new();
        let started = Instant::now();
        let (status, lock, said) = machine.take("a", 60, None);
        // The lease counts whole seconds of uptime, and even the shortest call can span the start of a new second.
        let elapsed = i64::try_from(started.elapsed().as_secs()).unwrap() + 1;
        assert_eq!((status, &*lock.holder.who), (0, "ann@jump; rm -rf '$HOME'"), "{said}");
        assert!((60 - elapsed..=60).contains(&lock.left), "{lock}");
        let (status, seen, _) = machine.take("b", 60, None);
        assert_eq!((status, seen.holder), (HELD, lock.holder.clone()));
        assert_eq!(machine.take("a", 60, None).0, 0, "an answer that was lost is asked for again");
        assert_eq!(machine.run(Do::RenewLock { holder: holder("b"), lease: 60 }).0, HELD);
        assert_eq!(machine.run(Do::ReleaseLock { run: "b".into() }).0, 0, "another's is left alone");
        assert_eq!(machine.take("b", 60, None).1.holder, lock.holder);
        assert_eq!(machine.run(Do::ReleaseLock { run: "a".into() }).0, 0);
        assert_eq!(machine.0.names("banister"), [""; 0], "nothing is left behind");
        assert_eq!(machine.run(Do::RenewLock { holder: holder("a"), lease: 60 }).0, 0, "a reboot took it");
    }

    #[test]
    fn only_what_is_named_is_taken_over_and_only_once_it_is_stale_or_dead() {
        let machine = Machine::new();
        machine.take("a", 60, None);
        let over = |run: &str, dead| Some(Over { run: run.into(), dead });
        assert_eq!(machine.take("b", 60, over("a", false)).0, HELD, "it is alive");
        assert_eq!(machine.take("b", 60, over("c", true)).0, HELD, "it is not that one's any more");
        assert_eq!(machine.take("b", 60, over("a", true)).0, 0);
        machine.run(Do::RenewLock { holder: holder("b"), lease: 0 });
        assert_eq!(machine.take("c", 60, None).0, HELD, "stale, and nobody said yes");
        let (status, lock, _) = machine.take("c", 60, over("b", false));
        assert_eq!((status, &*lock.holder.run), (0, "c"));
        assert_eq!(machine.run(Do::RenewLock { holder: holder("b"), lease: 60 }).0, HELD);
    }

    #[test]
    fn of_many_at_once_exactly_one_gets_it() {
        let machine = Machine::new();
        let got = std::thread::scope(|s| {
            let tries: Vec<_> = (0..8)
                .map(|n| {
                    s.spawn({
                        let m = &machine;
                        move || m.take(&format!("r{n}"), 60, None).0
                    })
                })
                .collect();
            tries.into_iter().map(|t| t.join().unwrap()).filter(|status| *status == 0).count()
        });
        assert_eq!(got, 1);
    }

    #[test]
    fn nobody_but_root_can_hold_its_guard() {
        let machine = Machine::new();
        // Any local user can open `/run` and lock it, so a lock on `/run` must not block banister.
        let run = std::fs::File::open(machine.0.path("")).unwrap();
        run.lock().unwrap();
        assert_eq!(machine.take("a", 60, None).0, 0);
        let mode = std::fs::metadata(machine.0.path("banister")).unwrap().permissions();
        assert_eq!(std::os::unix::fs::PermissionsExt::mode(&mode) & 0o777, 0o700);
    }

    #[test]
    fn half_a_lock_is_nobodys() {
        let lock = parse("run=a\nwho=\u{1b}[2Jann\n");
        assert!(lock.stale());
        assert_eq!(lock.holder.who, "ann");
        assert_eq!(parse(&(text(&holder("a"), "then", 70) + "now=10\n")).left, 60);
    }
}

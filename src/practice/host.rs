//! State of one simulated host.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use jiff::Timestamp;

use super::{
    files::{Entry, Files},
    host_clock::HostClock,
    units::{Exit, Unit},
};
use crate::{
    cluster::{HostName, Role},
    remote::script::lock,
};

/// Maximum number of journal lines kept for each unit.
const JOURNAL: usize = 500;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Power {
    #[default]
    Up,
    Down,
    /// Frozen: connections open, but get no answer.
    Hung,
}

/// Faults of the SSH connection to a host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Line {
    /// Number of operations until the SSH session breaks, once. The last one takes effect, but its answer is lost.
    pub drops_after: Option<u32>,
    /// Extra time for every operation.
    pub slow: Duration,
    /// Whether the output contains terminal escape sequences that could move the operator's cursor.
    pub hostile: bool,
    /// The rate that `tc` has set on its link.
    pub rate_limit: Option<String>,
}

/// Ports that firewalld opens.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Firewall {
    pub open: BTreeSet<u16>,
    pub permanent: BTreeSet<u16>,
}

#[derive(Debug, Clone, Default)]
pub struct Journal {
    /// Newest lines, with their time in milliseconds since the epoch.
    pub lines: VecDeque<(i64, String)>,
    /// Number of lines so far, by which a follower finds new ones.
    pub written: usize,
}

impl Journal {
    /// Last lines, at most this number.
    pub fn last(&self, lines: usize) -> impl Iterator<Item = &(i64, String)> {
        self.lines.iter().skip(self.lines.len().saturating_sub(lines))
    }
}

#[derive(Debug, Clone)]
pub struct Host {
    /// Name in the cluster file. The hostname of the machine is in its `/etc/hostname`.
    pub name: HostName,
    pub address: IpAddr,
    pub role: Role,
    pub files: Files,
    pub users: BTreeSet<String>,
    pub groups: BTreeSet<String>,
    /// Keys are unit names without `.service`.
    /// Boxed, because the map of each host has room for eleven.
    pub units: BTreeMap<String, Box<Unit>>,
    /// By unit, or by `container:NAME` for containers.
    pub journals: BTreeMap<String, Journal>,
    /// `None` if it is not installed.
    pub firewalld: Option<Firewall>,
    /// Whether ufw is active, and its allowed ports; `None` if it is not installed.
    pub ufw: Option<(bool, BTreeSet<u16>)>,
    /// Further firewall settings, each as the name of its tool and a line that this prints. They filter no simulated connection.
    pub filter_lines: Vec<String>,
    /// Whether SELinux is enforcing; `None` if the host has no SELinux.
    pub selinux: Option<bool>,
    pub clock: HostClock,
    pub power: Power,
    /// Whether it can never be switched on again.
    pub is_destroyed: bool,
    pub line: Line,
    /// Operation that is changing the host right now.
    pub busy: Option<String>,
    /// Unit that fails to start, and how it exits.
    pub broken: Option<(String, Exit)>,
    /// Whether another process holds the package manager's lock.
    pub packages_locked: bool,
    pub redirects: Vec<Redirect>,
    /// Directories that a search cannot read before its deadline.
    pub slow_dirs: Vec<PathBuf>,
    /// Free bytes before a fault filled the disk.
    pub full: Option<u64>,
    /// Files as they were before a fault changed them; `None` for files that did not exist.
    pub before: BTreeMap<PathBuf, Option<Entry>>,
    /// The files of banister's [history](crate::remote::script::history), by their names.
    pub history: BTreeMap<String, Vec<u8>>,
    next_pid: u32,
}

impl Host {
    /// Creates a running host with an empty disk.
    pub fn new(name: HostName, address: IpAddr, role: Role, free: u64, first_pid: u32) -> Self {
        let clock = HostClock::default();
        // Only files with the same modification time share their memory.
        let mut files = Files::new(free, Timestamp::from_second(clock.now().as_second()).unwrap_or_default());
        // Cannot fail on an empty disk. `/run` holds files that real hosts keep in memory.
        let _ = files.make_dirs(Path::new("/run"), 0o755);
        let _ = files.make_dirs(Path::new(lock::DIR), 0o700);
        Self {
            name,
            address,
            role,
            files,
            users: BTreeSet::from(["root".to_owned()]),
            groups: BTreeSet::from(["root".to_owned()]),
            units: BTreeMap::new(),
            journals: BTreeMap::new(),
            firewalld: None,
            ufw: None,
            filter_lines: Vec::new(),
            selinux: None,
            clock,
            power: Power::Up,
            is_destroyed: false,
            line: Line::default(),
            busy: None,
            broken: None,
            packages_locked: false,
            redirects: Vec::new(),
            slow_dirs: Vec::new(),
            full: None,
            before: BTreeMap::new(),
            history: BTreeMap::new(),
            next_pid: first_pid,
        }
    }

    /// Time of day on the host, in milliseconds since the epoch.
    pub fn epoch_ms(&self) -> i64 {
        self.clock.now().as_millisecond()
    }

    /// The start of a process at this simulated time, in clock ticks since the boot.
    pub fn start_ticks(&self, now: Duration) -> u64 {
        self.clock.start_ticks(self.files.written, now)
    }

    /// Makes all processes and the recent files a few seconds older. The start of a process can lie in the future, and would
    /// otherwise hide that the next write is newer.
    pub(super) fn age(&mut self) {
        const SECONDS: u8 = 5;
        self.clock.boot_earlier(SECONDS);
        let recent =
            self.files.below(Path::new("/")).filter(|(_, one)| one.mtime > self.files.now - Duration::from_hours(1));
        for (path, entry) in recent.map(|(path, entry)| (path.clone(), entry.clone())).collect::<Vec<_>>() {
            self.files.lay(&path, Entry { mtime: entry.mtime - Duration::from_secs(SECONDS.into()), ..entry });
        }
    }

    /// Hostname from `/etc/hostname`.
    pub fn hostname(&self) -> String {
        let text = self.files.text("/etc/hostname").unwrap_or_default();
        text.lines().map(str::trim).find(|l| !l.is_empty() && !l.starts_with('#')).unwrap_or("localhost").to_owned()
    }

    /// Adds system users, each with a group of the same name.
    pub(super) fn add_users(&mut self, names: &[String]) {
        for name in names {
            // Only a disk without free space makes it fail, and then the user exists all the same.
            let _ = super::ops::users::add_user(self, name, &Path::new("/var/lib").join(name));
            self.users.insert(name.clone());
            self.groups.insert(name.clone());
        }
    }

    /// Returns an unused process ID.
    pub fn new_pid(&mut self) -> u32 {
        self.next_pid += 7;
        self.next_pid
    }

    pub fn log(&mut self, unit: &str, line: impl Into<String>) {
        let at = self.epoch_ms();
        let journal = self.journals.entry(unit.to_owned()).or_default();
        journal.lines.push_back((at, line.into()));
        if journal.lines.len() > JOURNAL {
            journal.lines.pop_front();
        }
        journal.written += 1;
    }

    /// Last lines of a journal, as `journalctl -o short-iso` or `short-iso-precise` prints them.
    pub fn journal(&self, unit: &str, lines: usize, precise: bool) -> Vec<String> {
        let last = self.journals.get(unit).into_iter().flat_map(|j| j.last(lines));
        let format = if precise { "%Y-%m-%dT%H:%M:%S.%6f+0000" } else { "%Y-%m-%dT%H:%M:%S+0000" };
        last.map(|(at, line)| self.journal_line(unit, *at, line, format)).collect()
    }

    pub fn journal_line(&self, unit: &str, at: i64, line: &str, time_format: &str) -> String {
        // If systemd cannot start a program, the forked child process reports the error.
        const CHILD: [&str; 5] = [
            "Failed to locate executable",
            "Failed at step",
            "Failed to determine user credentials",
            "Changing to the requested",
            "Failed to set up mount namespacing",
        ];
        let time = Timestamp::from_millisecond(at).unwrap_or_default();
        let time = time.strftime(time_format);
        let pid = self.units.get(unit).map_or(0, |u| u.last_pid);
        // systemd's own messages about a unit are in the journal of the unit, too.
        let unit_prefix = format!("{unit}.service: ");
        let systemd = [unit_prefix.as_str(), "Started ", "Stopped ", "Stopping "];
        let from = if line.split_once(": ").is_some_and(|(_, l)| CHILD.iter().any(|c| l.starts_with(c))) {
            format!("({})[{pid}]", self.program_of(unit))
        } else if systemd.iter().any(|s| line.starts_with(s)) {
            "systemd[1]".to_owned()
        } else {
            format!("{unit}[{pid}]")
        };
        format!("{time} {} {from}: {line}", self.hostname())
    }

    /// Last 8 characters of the program name. systemd gives this name to the child process until it runs the program.
    fn program_of(&self, unit: &str) -> String {
        let loaded = self.units.get(unit).and_then(|u| u.loaded.as_deref()).unwrap_or_default();
        let command = super::units::setting(loaded, "ExecStart").unwrap_or(unit).split_whitespace().next();
        let name = command.and_then(|c| c.rsplit('/').next()).unwrap_or(unit);
        let skipped = name.chars().count().saturating_sub(8);
        name.chars().skip(skipped).collect()
    }

    /// Path that `command -v` prints for a program.
    pub fn program(&self, name: &str) -> Option<PathBuf> {
        if name.contains('/') {
            return self.files.is_program(Path::new(name)).then(|| PathBuf::from(name));
        }
        let path = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];
        path.iter().map(|dir| Path::new(dir).join(name)).find(|p| self.files.is_program(p))
    }

    pub fn firewalld_active(&self) -> bool {
        self.firewalld.is_some() && self.units.get("firewalld").is_some_and(|unit| unit.is_active())
    }

    /// Whether the firewalls allow a TCP connection from another host.
    pub fn lets_in(&self, port: u16) -> bool {
        let firewalld = !self.firewalld_active() || self.firewalld.as_ref().is_some_and(|f| f.open.contains(&port));
        let ufw = self.ufw.as_ref().is_none_or(|(active, allowed)| !active || allowed.contains(&port));
        firewalld && ufw
    }
}

/// A NAT rule for the connections of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Redirect {
    pub old: IpAddr,
    pub new: IpAddr,
    pub port: u16,
}

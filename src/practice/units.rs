//! Simulated systemd: units that start, stop, fail and restart.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    path::Path,
    time::Duration,
};

use super::{
    etcd::config::command_line,
    host::{Host, Power},
    world::World,
};
use crate::{cluster::HostName, remote::op::UnitVerb};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum State {
    #[default]
    Inactive,
    /// Waits for an automatic restart at this simulated time.
    Restarting(Duration),
    Active,
    Failed,
}

#[derive(Debug, Clone, Default)]
pub struct Unit {
    pub state: State,
    /// Main process; 0 if there is none.
    pub pid: u32,
    /// Last main process, even if it has ended.
    pub last_pid: u32,
    /// Number of automatic restarts (`NRestarts` in `systemctl show`).
    pub restarts: u32,
    /// `success` or `exit-code`.
    pub result: &'static str,
    /// Unit file with its drop-ins, as systemd last read it; `None` if it is not loaded.
    pub loaded: Option<String>,
    /// Start time of the last main process, in clock ticks since the host's boot.
    pub start: u64,
    /// Arguments of the last main process, with spaces between them. Its files may have changed since.
    pub args: String,
    /// Variables of the last main process whose names begin with `ETCD_`.
    pub env: BTreeMap<String, String>,
}

impl Unit {
    pub fn words(&self) -> Vec<String> {
        self.args.split_whitespace().map(String::from).collect()
    }

    /// Path of the program that it runs.
    pub fn program(&self) -> &str {
        let command = setting(self.loaded.as_deref().unwrap_or_default(), "ExecStart").unwrap_or_default();
        command.split_whitespace().next().unwrap_or_default()
    }

    pub fn is_active(&self) -> bool {
        self.state == State::Active
    }
}

/// How a process ended, or why it did not start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Exit {
    pub status: u32,
    /// Last lines for the journal.
    pub lines: Vec<String>,
}

impl Exit {
    pub fn new(status: u32, lines: Vec<String>) -> Self {
        Self { status, lines }
    }
}

/// Value of a setting in a unit file. The last assignment counts.
pub fn setting<'a>(text: &'a str, key: &str) -> Option<&'a str> {
    let value = text.lines().rev().find_map(|l| l.trim().strip_prefix(key)?.trim_start().strip_prefix('='));
    value.map(str::trim).filter(|v| !v.is_empty())
}

const UNIT_DIRS: [&str; 4] =
    ["/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

/// The names of all services.
pub fn installed(host: &Host) -> BTreeSet<String> {
    let paths = UNIT_DIRS.iter().flat_map(|dir| host.files.children(Path::new(dir)));
    paths.filter_map(|path| Some(path.file_name()?.to_str()?.strip_suffix(".service")?.to_owned())).collect()
}

/// The paths of a unit file and its drop-ins.
pub fn sources(host: &Host, unit: &str) -> Vec<String> {
    let mut paths = UNIT_DIRS.iter().map(|dir| format!("{dir}/{unit}.service"));
    let Some(path) = paths.find(|path| host.files.read(path.as_ref()).is_ok()) else { return Vec::new() };
    let dirs = BTreeSet::from([format!("{path}.d"), format!("/etc/systemd/system/{unit}.service.d")]);
    let drop_ins = dirs.iter().rev().flat_map(|dir| host.files.children(Path::new(dir)));
    let drop_ins = drop_ins.filter(|path| path.extension().is_some_and(|e| e == "conf"));
    [path].into_iter().chain(drop_ins.map(|path| path.display().to_string())).collect()
}

/// Path and text of a unit file, with the text of its drop-ins.
pub(super) fn file(host: &Host, unit: &str) -> Option<(String, String)> {
    let paths = sources(host, unit);
    let texts: Vec<_> = paths.iter().filter_map(|path| host.files.text(path)).collect();
    Some((paths.into_iter().next()?, texts.join("\n")))
}

/// A directory that the sandbox of a unit needs, and that does not exist.
pub fn missing_in_sandbox<'a>(host: &Host, text: &'a str) -> Option<&'a str> {
    let mut paths = setting(text, "ReadWritePaths")?.split_whitespace();
    paths.find(|path| !path.starts_with('-') && host.files.followed(path.as_ref()).is_none())
}

fn wanted_link(unit: &str) -> String {
    format!("/etc/systemd/system/multi-user.target.wants/{unit}.service")
}

/// Whether a unit starts at boot.
pub fn enabled(host: &Host, unit: &str) -> bool {
    file(host, unit).is_some() && is_wanted(host, unit)
}

fn is_wanted(host: &Host, unit: &str) -> bool {
    host.files.entry(Path::new(&wanted_link(unit))).is_some()
}

/// Output of `systemctl show UNIT.service -p …`, in the order that systemd prints it.
pub fn show(host: &Host, unit: &str) -> String {
    let state = host.units.get(unit).cloned().unwrap_or_default();
    let file = file(host, unit);
    let load = if file.is_some() || state.loaded.is_some() { "loaded" } else { "not-found" };
    let (active, sub) = match state.state {
        State::Inactive => ("inactive", "dead"),
        State::Restarting(_) => ("activating", "auto-restart"),
        State::Active => ("active", "running"),
        State::Failed => ("failed", "failed"),
    };
    let enabled = match &file {
        None => "",
        Some(_) if is_wanted(host, unit) => "enabled",
        Some((_, text)) if text.contains("[Install]") => "disabled",
        Some(_) => "static",
    };
    let result = if state.result.is_empty() { "success" } else { state.result };
    format!(
        "MainPID={}\nResult={result}\nNRestarts={}\nLoadState={load}\nActiveState={active}\nSubState={sub}\nUnitFileState={enabled}\n",
        state.pid, state.restarts
    )
}

/// Exit status and standard error of `systemctl`.
pub type Answer = (u32, String);

fn not_found(verb: UnitVerb, unit: &str) -> Answer {
    let word = verb.word();
    let unit = format!("{unit}.service");
    let (status, why) = match verb {
        UnitVerb::Stop => (5, format!("stop {unit}: Unit {unit} not loaded")),
        UnitVerb::ResetFailed => (1, format!("reset failed state of unit {unit}: Unit {unit} not loaded")),
        UnitVerb::Enable | UnitVerb::Disable => (1, format!("{word} unit: Unit file {unit} does not exist")),
        UnitVerb::Start | UnitVerb::Restart => (5, format!("{word} {unit}: Unit {unit} not found")),
    };
    (status, format!("Failed to {why}.\n"))
}

/// `systemctl VERB UNIT.service`.
pub fn systemctl(world: &mut World, name: &HostName, verb: UnitVerb, unit: &str) -> Answer {
    let Some(host) = world.hosts.get_mut(name) else { return not_found(verb, unit) };
    let file = file(host, unit);
    let state = host.units.get(unit).cloned().unwrap_or_default();
    if file.is_none() && state.loaded.is_none() && state.state == State::Inactive {
        return not_found(verb, unit);
    }
    let mut said = String::new();
    if let (Some(old), Some((_, new))) = (&state.loaded, &file)
        && old != new
    {
        said = format!(
            "Warning: The unit file, source configuration file or drop-ins of {unit}.service changed on disk. Run 'systemctl daemon-reload' to reload units.\n"
        );
    }
    match verb {
        UnitVerb::Start if state.is_active() => {}
        UnitVerb::Start => start(world, name, unit, true),
        UnitVerb::Restart => {
            stop(world, name, unit);
            start(world, name, unit, true);
        }
        UnitVerb::Stop => stop(world, name, unit),
        UnitVerb::Enable if !is_wanted(host, unit) => {
            let link = wanted_link(unit);
            let path = file.map(|(path, _)| path).unwrap_or_default();
            if let Err(e) = host.files.link(Path::new(&link), Path::new(&path)) {
                return (1, format!("Failed to enable unit: {}\n", e.words()));
            }
            let _ = writeln!(said, "Created symlink {link} -> {path}.");
        }
        UnitVerb::Disable if is_wanted(host, unit) => {
            let link = wanted_link(unit);
            if let Err(e) = host.files.remove(Path::new(&link)) {
                return (1, format!("Failed to disable unit: {}\n", e.words()));
            }
            let _ = writeln!(said, "Removed \"{link}\".");
        }
        UnitVerb::Enable | UnitVerb::Disable => {}
        UnitVerb::ResetFailed => {
            if let Some(unit) = host.units.get_mut(unit) {
                unit.restarts = 0;
                if unit.state == State::Failed {
                    unit.state = State::Inactive;
                    unit.result = "success";
                }
            }
        }
    }
    (0, said)
}

/// `systemctl daemon-reload`: reads the files of running units again. Other units are read when they start.
pub fn daemon_reload(host: &mut Host) {
    let active = host.units.iter().filter(|(_, u)| u.is_active());
    let mut read: BTreeMap<_, _> = active.map(|(name, _)| (name.clone(), file(host, name).map(|(_, t)| t))).collect();
    for (name, unit) in &mut host.units {
        unit.loaded = read.remove(name).flatten();
    }
}

fn description(text: &str, unit: &str) -> String {
    let words = setting(text, "Description").map_or_else(String::new, |d| format!(" - {d}"));
    format!("{unit}.service{words}")
}

/// Starts the process of a unit. `by_hand` resets the restart counter.
pub fn start(world: &mut World, name: &HostName, unit: &str, by_hand: bool) {
    let Some(host) = world.hosts.get_mut(name) else { return };
    let on_disk = file(host, unit).map(|(_, text)| text).unwrap_or_default();
    let pid = host.new_pid();
    let entry = host.units.entry(unit.to_owned()).or_default();
    let text = entry.loaded.get_or_insert(on_disk).clone();
    entry.pid = pid;
    entry.last_pid = pid;
    entry.state = State::Active;
    entry.result = "success";
    if by_hand {
        entry.restarts = 0;
    }
    host.log(unit, format!("Started {}.", description(&text, unit)));
    let (args, mut env) = command_line(host, &text);
    env.retain(|name, _| name.starts_with("ETCD_"));
    let start = host.start_ticks(world.clock.now());
    if let Some(entry) = host.units.get_mut(unit) {
        entry.start = start;
        entry.args = args.join(" ");
        entry.env = env;
    }
    let run = can_exec(host, unit, &text).and_then(|program| {
        if program.ends_with("/etcd") {
            super::etcd::start::unit(world, name, unit, &text, pid)
        } else {
            super::kube::started(world, name, unit, &text, &program)
        }
    });
    if let Err(exit) = run {
        ended(world, name, unit, &exit);
    }
}

/// Makes the checks that systemd makes before it runs a program, and returns the path of the program.
fn can_exec(host: &Host, unit: &str, text: &str) -> Result<String, Exit> {
    if let Some((_, exit)) = host.broken.as_ref().filter(|(broken, _)| broken == unit) {
        return Err(exit.clone());
    }
    let command = setting(text, "ExecStart").unwrap_or_default().trim_start_matches(['-', '@', '+', '!']);
    let program = command.split_whitespace().next().unwrap_or_default();
    if setting(text, "EnvironmentFile").is_some_and(|path| !path.starts_with('-') && host.files.text(path).is_none()) {
        return Err(Exit::new(
            1,
            vec![format!("{unit}.service: Failed to load environment files: No such file or directory")],
        ));
    }
    let is_missing = |dir: &str| !dir.starts_with('-') && !host.files.is_dir(Path::new(dir));
    let (status, step, why, error) = if setting(text, "User").is_some_and(|u| !host.users.contains(u)) {
        (217, "USER", "Failed to determine user credentials".to_owned(), "No such process")
    } else if setting(text, "WorkingDirectory").is_some_and(is_missing) {
        (200, "CHDIR", "Changing to the requested working directory failed".to_owned(), "No such file or directory")
    } else if let Some(dir) = missing_in_sandbox(host, text) {
        (
            226,
            "NAMESPACE",
            format!("Failed to set up mount namespacing: /run/systemd/unit-root{dir}"),
            "No such file or directory",
        )
    } else if !host.files.is_program(Path::new(program)) {
        (203, "EXEC", format!("Failed to locate executable {program}"), "No such file or directory")
    } else {
        return Ok(program.to_owned());
    };
    let lines = vec![
        format!("{unit}.service: {why}: {error}"),
        format!("{unit}.service: Failed at step {step} spawning {program}: {error}"),
    ];
    Err(Exit::new(status, lines))
}

/// Records that the process of a unit ended on its own, and schedules a restart if `Restart=` asks for it.
pub fn ended(world: &mut World, name: &HostName, unit: &str, exit: &Exit) {
    let now = world.clock.now();
    world.etcd.gone(name, unit);
    super::kube::stopped(world, name, unit);
    let Some(host) = world.hosts.get_mut(name) else { return };
    for line in &exit.lines {
        host.log(unit, line.clone());
    }
    let failed = exit.status != 0;
    if failed {
        let word = match exit.status {
            200 => "CHDIR",
            203 => "EXEC",
            217 => "USER",
            226 => "NAMESPACE",
            _ => "FAILURE",
        };
        host.log(unit, format!("{unit}.service: Main process exited, code=exited, status={}/{word}", exit.status));
        host.log(unit, format!("{unit}.service: Failed with result 'exit-code'."));
    } else {
        host.log(unit, format!("{unit}.service: Deactivated successfully."));
    }
    let Some(entry) = host.units.get_mut(unit) else { return };
    let text = entry.loaded.as_deref().unwrap_or_default();
    let restarts = match setting(text, "Restart") {
        Some("always") => true,
        Some("on-failure") => failed,
        _ => false,
    };
    let wait = setting(text, "RestartSec").and_then(|s| s.trim_end_matches('s').parse().ok()).map(Duration::from_secs);
    let (result, state) = if failed { ("exit-code", State::Failed) } else { ("success", State::Inactive) };
    entry.pid = 0;
    entry.result = result;
    entry.state = state;
    if restarts {
        entry.state = State::Restarting(now + wait.unwrap_or(Duration::from_millis(100)));
        world.restarting.insert((name.clone(), unit.to_owned()));
    } else if !failed {
        forget_file(host, unit);
    }
}

pub fn stop(world: &mut World, name: &HostName, unit: &str) {
    world.etcd.stop(name, unit);
    super::kube::stopped(world, name, unit);
    let Some(host) = world.hosts.get_mut(name) else { return };
    let Some(entry) = host.units.get_mut(unit) else { return };
    // A failed unit stays failed until `reset-failed` or the next start.
    if matches!(entry.state, State::Inactive | State::Failed) {
        return;
    }
    let text = entry.loaded.clone().unwrap_or_default();
    entry.state = State::Inactive;
    entry.pid = 0;
    entry.result = "success";
    let name = description(&text, unit);
    host.log(unit, format!("Stopping {name}..."));
    host.log(unit, format!("{unit}.service: Deactivated successfully."));
    host.log(unit, format!("Stopped {name}."));
    forget_file(host, unit);
}

/// Unloads the file of a stopped unit that is not enabled, as systemd does.
fn forget_file(host: &mut Host, unit: &str) {
    if !enabled(host, unit)
        && let Some(unit) = host.units.get_mut(unit)
    {
        unit.loaded = None;
    }
}

/// Restarts the units whose waiting time is over.
pub fn settle(world: &mut World) {
    let now = world.clock.now();
    for (name, unit) in world.restarting.clone() {
        let Some(host) = world.hosts.get_mut(&name) else { continue };
        let state = host.units.get(&unit).map(|u| u.state);
        if matches!(state, Some(State::Restarting(at)) if at > now || host.power != Power::Up) {
            continue;
        }
        world.restarting.remove(&(name.clone(), unit.clone()));
        if let Some(entry) = host.units.get_mut(&unit).filter(|u| matches!(u.state, State::Restarting(_))) {
            entry.restarts += 1;
            let line = format!("{unit}.service: Scheduled restart job, restart counter is at {}.", entry.restarts);
            host.log(&unit, line);
            start(world, &name, &unit, false);
        }
    }
}

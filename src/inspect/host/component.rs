//! A program of etcd or Kubernetes on one host: how it is started, and with which flags. No layout is assumed.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{Mounts, Runs, StaticPod, mounts::named_file, units::UnitFiles};
use crate::{
    cluster::EtcdLayout,
    formats::{
        EditError, etcd_conf, etcd_yaml,
        flags::{self, Flags, Url},
        manifest,
    },
    remote::{
        Facts, clean,
        script::processes::{Origin, Process, Program},
    },
};

/// The file to edit for other flags.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FlagSource {
    Manifest(PathBuf),
    EnvFile(PathBuf),
    UnitFile(PathBuf),
    /// The file of etcd's `--config-file`.
    ConfigFile(PathBuf),
}

impl FlagSource {
    pub fn path(&self) -> &Path {
        let (Self::Manifest(path) | Self::EnvFile(path) | Self::UnitFile(path) | Self::ConfigFile(path)) = self;
        path
    }

    pub fn of_etcd(layout: &EtcdLayout) -> Self {
        let path = layout.config.clone();
        if let Some(file) = &layout.config_file {
            Self::ConfigFile(file.clone())
        } else if layout.is_pod() {
            Self::Manifest(path)
        } else if path == layout.unit_file {
            Self::UnitFile(path)
        } else {
            Self::EnvFile(path)
        }
    }

    /// Reads a flag from the text of this file; `None` if it is not set.
    pub fn flag(&self, text: &str, name: &str) -> Result<Option<String>, EditError> {
        match self {
            Self::Manifest(_) => manifest::flag(text, name),
            Self::ConfigFile(_) => etcd_yaml::flag(text, name),
            Self::EnvFile(_) | Self::UnitFile(_) => etcd_conf::flag(text, name),
        }
    }

    /// The text of this file with another value for a flag. All other bytes stay.
    pub fn with_flag(&self, text: &str, name: &str, value: &str) -> Result<String, EditError> {
        match self {
            Self::Manifest(_) => manifest::set_flag(text, name, value),
            Self::ConfigFile(_) => etcd_yaml::set_flag(text, name, value),
            Self::EnvFile(_) | Self::UnitFile(_) => etcd_conf::set_flag(text, name, value),
        }
    }
}

/// The process of a component.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Running {
    pub pid: u32,
    /// Start time in clock ticks since the host's boot.
    pub start: u64,
    /// TCP ports that it listens on.
    pub ports: Vec<u16>,
    pub origin: Option<Origin>,
}

/// What the unit of a component says besides flags.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnitSettings {
    pub file: PathBuf,
    pub user: Option<String>,
    /// The program that systemd starts. It can be a script, or the client of a container runtime.
    pub executable: Option<PathBuf>,
    /// Relative paths start here.
    pub directory: PathBuf,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Component {
    pub program: Program,
    pub runs: Runs,
    /// Those of its process, or else those of its next start. For etcd, variables count too. If etcd has a `config-file`,
    /// the others come from that file.
    pub flags: Flags,
    /// `None` if it is unknown. [`read_running`](super::read_running) reads no units.
    pub source: Option<FlagSource>,
    /// `None` unless it is a unit whose files were read.
    pub unit: Option<UnitSettings>,
    /// `None` if it is installed, but stopped.
    pub process: Option<Running>,
    /// `None` unless it is a static pod.
    mounts: Option<Mounts>,
}

impl From<Process> for Component {
    fn from(process: Process) -> Self {
        let Process { program, pid, start, cgroup, ports, args, env, started_in } = process;
        let flags = flags_of(program, &args, env);
        let mut component = Self::new(program, Runs::of(&cgroup), flags);
        // In a container, these paths are not those of the host.
        let origin = started_in.filter(|_| matches!(component.runs, Runs::Unit(_)));
        component.process = Some(Running { pid, start, ports, origin });
        component.resolve_paths();
        component
    }
}

/// The flags that a program gets from its arguments and its environment.
pub fn flags_of(program: Program, args: &[String], variables: BTreeMap<String, String>) -> Flags {
    let mut flags = flags::flags(args);
    if program != Program::Etcd {
        return flags;
    }
    for (variable, value) in variables {
        // A unit can pass `ETCD_OPTS="--name …"` as arguments. etcd ignores empty variables.
        if !value.is_empty()
            && !value.starts_with('-')
            && let Some(flag) = etcd_conf::flag_of(&variable)
        {
            flags.entry(flag).or_insert(value);
        }
    }
    if flags.contains_key(etcd_yaml::FLAG) {
        flags.retain(|flag, _| flag == etcd_yaml::FLAG);
    }
    flags
}

/// Flags in the text of etcd's `--config-file`, without control characters. `None` if it cannot be parsed.
pub(super) fn flags_in_config_file(text: &str) -> Option<Flags> {
    let flags = etcd_yaml::flags(text).ok()?;
    Some(flags.iter().map(|(flag, value)| (clean::line(flag), clean::line(value))).collect())
}

/// Whether flags name a certificate, a kubeconfig or a configuration file. Those in the unit of a package do not, until
/// someone sets it up.
fn is_set_up(flags: &Flags) -> bool {
    flags.iter().any(|(flag, value)| (flag.ends_with("file") || flag.ends_with("config")) && value.starts_with('/'))
}

impl Component {
    fn new(program: Program, runs: Runs, flags: Flags) -> Self {
        Self { program, runs, flags, source: None, unit: None, process: None, mounts: None }
    }

    pub(in crate::inspect) fn stopped_pod(program: Program, manifest: PathBuf, pod: &StaticPod) -> Self {
        let mut component = Self::new(program, Runs::StaticPod(manifest.clone()), pod.flags.clone());
        component.set_manifest(manifest, pod);
        component
    }

    /// `None` if the unit was never set up.
    pub(super) fn stopped_unit(program: Program, name: &str, files: &UnitFiles) -> Option<Self> {
        Some(Self::of_unit(program, name, files)).filter(|component| is_set_up(&component.flags))
    }

    /// With the flags of the unit's next start.
    pub(super) fn of_unit(program: Program, name: &str, files: &UnitFiles) -> Self {
        let variables = files.variables();
        let flags = flags_of(program, &files.command(&variables), variables);
        let mut component = Self::new(program, Runs::Unit(name.to_owned()), flags);
        component.set_unit(files);
        component
    }

    pub(super) fn set_manifest(&mut self, manifest: PathBuf, pod: &StaticPod) {
        self.runs = Runs::StaticPod(manifest.clone());
        self.source = Some(FlagSource::Manifest(manifest));
        self.mounts = Some(pod.mounts.clone());
    }

    pub(super) fn set_unit(&mut self, files: &UnitFiles) {
        let own = files.own_variables();
        let has_own_flags = is_set_up(&flags_of(self.program, &files.command(&own), own));
        let count = |text: &Option<String>| text.as_deref().map_or(0, |text| etcd_conf::flags(text).len());
        // Of equal ones, the first.
        let fullest = files.environment.iter().rev().max_by_key(|file| count(&file.text));
        self.source = Some(match fullest {
            // Also a file that is missing or empty now, if the unit has nothing without it.
            Some(file) if count(&file.text) > 0 || !has_own_flags => FlagSource::EnvFile(file.path.clone()),
            _ => FlagSource::UnitFile(files.path.clone()),
        });
        self.unit = Some(UnitSettings {
            file: files.path.clone(),
            user: files.user(),
            executable: files.command(&files.variables()).first().map(PathBuf::from),
            directory: files.working_directory(),
        });
        self.resolve_paths();
    }

    /// Adds the flags in the text of etcd's `--config-file`. Returns whether it can be parsed.
    pub(super) fn add_config_file(&mut self, text: &str) -> bool {
        let Some(flags) = flags_in_config_file(text) else { return false };
        self.flags.extend(flags);
        self.resolve_paths();
        true
    }

    /// Makes the paths in the flags of etcd's unit absolute.
    fn resolve_paths(&mut self) {
        let directory =
            self.origin().map(|origin| &origin.directory).or(self.unit.as_ref().map(|unit| &unit.directory));
        let Some(directory) = directory.filter(|_| self.program == Program::Etcd).cloned() else { return };
        for (flag, value) in &mut self.flags {
            // A variable from a file that cannot be read has no value here.
            if (flag.ends_with("-dir") || flag.ends_with("-file")) && !value.is_empty() && !value.contains('$') {
                *value = directory.join(&*value).display().to_string();
            }
        }
    }

    /// Program and directory of etcd's process, if a unit has started it.
    pub fn origin(&self) -> Option<&Origin> {
        self.process.as_ref()?.origin.as_ref()
    }

    /// The file of etcd's `--config-file`.
    pub fn config_file(&self) -> Option<PathBuf> {
        self.file(etcd_yaml::FLAG).filter(|_| self.program == Program::Etcd)
    }

    pub fn is_running(&self) -> bool {
        self.process.is_some()
    }

    pub fn is_listening(&self) -> bool {
        self.process.as_ref().is_some_and(|process| !process.ports.is_empty())
    }

    pub fn listens_on(&self, port: u16) -> bool {
        self.process.as_ref().is_some_and(|process| process.ports.contains(&port))
    }

    /// Whether it belongs to the host. Applications have their own etcd in a pod, and any user can start a process.
    pub fn is_own(&self) -> bool {
        !matches!(self.runs, Runs::Pod(_) | Runs::Other(_))
    }

    /// Whether it is known how it is started, and so where its files are.
    pub fn is_managed(&self) -> bool {
        matches!(self.runs, Runs::Unit(_) | Runs::StaticPod(_))
    }

    /// Value of a flag, given without dashes.
    pub fn flag(&self, name: &str) -> Option<&str> {
        self.flags.get(name).map(String::as_str)
    }

    /// Path on the host of the file or directory that a flag names. `None` also unless it [is managed](Self::is_managed).
    pub fn file(&self, flag: &str) -> Option<PathBuf> {
        if !self.is_managed() {
            return None;
        }
        self.on_host(self.flag(flag)?)
    }

    /// Translates an absolute path in its settings to the path on the host. `None` if its pod does not mount that file.
    pub fn on_host(&self, path: &str) -> Option<PathBuf> {
        named_file(path, self.mounts.as_ref())
    }

    /// etcd's data directory on the host. Without the flag, etcd creates one in its working directory.
    pub fn data_dir(&self) -> Option<PathBuf> {
        if self.flag("data-dir").is_some() || self.config_file().is_some() {
            return self.file("data-dir");
        }
        Some(self.origin()?.directory.join(format!("{}.etcd", self.flag("name").unwrap_or("default"))))
    }

    /// URLs with an IP address in the value of a flag.
    pub fn urls(&self, flag: &str) -> Vec<Url> {
        self.flag(flag).map(flags::urls).unwrap_or_default()
    }

    /// Whether one of its flags names this file.
    pub fn names(&self, path: &Path) -> bool {
        self.flags.values().any(|value| self.on_host(value).is_some_and(|file| file == path))
    }

    /// Whether a file is mounted without its directory. Then the container still has the old one after it is replaced.
    pub fn mounts_alone(&self, path: &Path) -> bool {
        self.mounts.iter().flat_map(Mounts::sources).any(|mounted| mounted == path)
    }

    /// Start time of its process in seconds since the epoch. Linux has 100 ticks in a second on all platforms of Kubernetes.
    pub fn started(&self, host: &Facts) -> Option<i64> {
        Some(host.boot.saturating_add_unsigned(self.process.as_ref()?.start / 100))
    }

    /// Days left for the certificate that an apiserver creates in memory at its start. In many versions, it lasts a year.
    pub fn loopback_days(&self, host: &Facts, now: i64) -> Option<i64> {
        let days = now.saturating_sub(self.started(host)?) / 86_400;
        (self.program == Program::Apiserver && host.boot > 0).then_some(364 - days)
    }

    /// The seconds for which an apiserver keeps serving after SIGTERM, so that load balancers notice its end.
    pub fn shutdown_delay(&self) -> u32 {
        let delay = self.flag("shutdown-delay-duration").and_then(|text| text.parse::<jiff::SignedDuration>().ok());
        delay.and_then(|delay| u32::try_from(delay.as_secs().min(600)).ok()).unwrap_or(0)
    }

    /// Whether its process can be in a static pod.
    pub fn can_be_static(&self) -> bool {
        match &self.runs {
            Runs::Pod(uid) => !uid.contains('-'),
            // Some kubelets create no cgroups for pods (`--cgroups-per-qos=false`).
            Runs::Container(_) => true,
            Runs::Unit(_) | Runs::StaticPod(_) | Runs::Other(_) => false,
        }
    }
}

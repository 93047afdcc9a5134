//! Compares the sysctl settings and kernel modules of a new host with those that the source's files in `/etc` configure.
//! banister does not copy them, because they can depend on the hardware and the network of a host.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use super::read::Pair;
use crate::{
    inspect::{Code, Finding, Severity},
    remote::{FileKind, HostReader, RemoteError, clean, script::shell::q},
};

const SYSCTL_FILE: &str = "/etc/sysctl.conf";
const SYSCTL_DIR: &str = "/etc/sysctl.d";
const MODULES_FILE: &str = "/etc/modules";
const MODULES_DIR: &str = "/etc/modules-load.d";
/// The file that the advice writes. Its name sorts last, so that it overrides the others.
const ADVISED_FILE: &str = "zz-kubernetes.conf";

/// With `protectKernelDefaults`, kubelet does not start unless the kernel has these values.
const KUBELET_DEFAULTS: [(&str, &str); 6] = [
    ("kernel.keys.root_maxbytes", "25000000"),
    ("kernel.keys.root_maxkeys", "1000000"),
    ("kernel.panic", "10"),
    ("kernel.panic_on_oops", "1"),
    ("vm.overcommit_memory", "1"),
    ("vm.panic_on_oom", "0"),
];

/// The maximum number of settings, and of modules, whose current state is read.
const MOST_READ: usize = 300;

#[derive(Default)]
struct Kernel {
    sysctls: BTreeMap<String, String>,
    modules: BTreeSet<String>,
}

fn is_plain(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphanumeric())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_./*".contains(c))
        && !name.contains("..")
        && !name.contains("//")
}

/// Converts between the two spellings of a key. A dot in the name of an interface is a slash in the dotted one.
fn swap_separators(key: &str) -> String {
    let parts: Vec<_> = key.split('.').map(|part| part.replace('/', ".")).collect();
    parts.join("/")
}

fn normal_value(value: &str) -> String {
    clean::line(&value.split_whitespace().collect::<Vec<_>>().join(" "))
}

impl Kernel {
    /// Reads what a host applies at boot.
    async fn configured(host: HostReader<'_>) -> Result<Self, RemoteError> {
        let single = [SYSCTL_FILE, MODULES_FILE].map(PathBuf::from);
        let states = host.stat_small(single.to_vec(), vec![SYSCTL_DIR.into(), MODULES_DIR.into()]).await?;
        let files = states.into_values().filter(|file| file.kind == FileKind::File).map(|file| file.path);
        let is_applied = |path: &PathBuf| single.contains(path) || path.extension().is_some_and(|end| end == "conf");
        let mut files: Vec<_> = files.filter(is_applied).collect();
        // systemd reads sysctl.conf through a link with this name.
        let linked = Path::new(SYSCTL_DIR).join("99-sysctl.conf");
        files.sort_by_key(|path| if path == Path::new(SYSCTL_FILE) { linked.clone() } else { path.clone() });
        host.prepare_files(files.clone()).await;
        let mut kernel = Self::default();
        for path in files {
            let text = host.lossy_text(&path).await?.unwrap_or_default();
            if path.starts_with(SYSCTL_DIR) || path == Path::new(SYSCTL_FILE) {
                kernel.add_sysctls(&text);
            } else {
                let names = text.lines().filter_map(|line| line.split_whitespace().next());
                kernel.modules.extend(names.filter(|name| is_plain(name)).map(|name| name.replace('-', "_")));
            }
        }
        Ok(kernel)
    }

    fn add_sysctls(&mut self, text: &str) {
        for (key, value) in text.lines().filter_map(|line| line.split_once('=')) {
            let key = key.trim().trim_start_matches('-');
            let has_slashes = key.chars().find(|c| "./".contains(*c)) == Some('/');
            // Secrets and the host's name must differ between hosts.
            let is_own = ["secret", "_key", "hostname"].iter().any(|end| key.ends_with(end));
            if is_plain(key) && !is_own {
                let key = if has_slashes { swap_separators(key) } else { key.to_owned() };
                self.sysctls.insert(key, normal_value(value));
            }
        }
    }

    /// Reads the current state of these settings and modules on a host.
    async fn current(&self, host: HostReader<'_>) -> Result<Self, RemoteError> {
        let mut kernel = Self::default();
        let file = |key: &str| Path::new("/proc/sys").join(swap_separators(key));
        host.prepare_files(self.sysctls.keys().take(MOST_READ).map(|key| file(key)).collect()).await;
        for key in self.sysctls.keys().take(MOST_READ) {
            match host.lossy_text(&file(key)).await {
                Ok(Some(value)) => drop(kernel.sysctls.insert(key.clone(), normal_value(&value))),
                // Some keys, such as vm.drop_caches, can only be written.
                Ok(None) | Err(RemoteError::Failed { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        let dirs: Vec<_> =
            self.modules.iter().take(MOST_READ).map(|name| Path::new("/sys/module").join(name)).collect();
        if !dirs.is_empty() {
            let states = host.stat_any_mode(dirs).await?;
            let loaded = self.modules.iter().zip(states).filter(|(_, dir)| dir.kind == FileKind::Dir);
            kernel.modules = loaded.map(|(name, _)| name.clone()).collect();
        }
        Ok(kernel)
    }

    fn assignments(&self) -> Vec<String> {
        self.sysctls.iter().map(|(key, value)| format!("{key}={value}")).collect()
    }

    /// The commands that apply these settings now and at each boot. Modules come first, because they add keys.
    fn commands(&self) -> String {
        let mut commands = Vec::new();
        if !self.modules.is_empty() {
            let names = self.modules.iter().map(|name| q(name)).collect::<Vec<_>>().join(" ");
            commands.push(format!("printf '%s\\n' {names} >>{MODULES_DIR}/{ADVISED_FILE}; modprobe -a {names}"));
        }
        if !self.sysctls.is_empty() {
            let lines = self.assignments().iter().map(|line| q(line)).collect::<Vec<_>>().join(" ");
            let file = format!("{SYSCTL_DIR}/{ADVISED_FILE}");
            commands.push(format!("printf '%s\\n' {lines} >>{file}; sysctl -e -p {file}"));
        }
        commands.join("; ")
    }
}

pub(super) async fn compare(pair: &Pair<'_>) -> Result<Option<Finding>, RemoteError> {
    let (mut lacking, mut own) =
        tokio::try_join!(Kernel::configured(pair.on_source()), Kernel::configured(pair.on_new()))?;
    let required: &[_] = if pair.setup.protects_kernel_defaults() { &KUBELET_DEFAULTS } else { &[] };
    for &(key, value) in required {
        // If the source has such a value without a file, the new host needs no file either.
        if lacking.sysctls.insert(key.into(), value.into()).is_none() {
            own.sysctls.entry(key.into()).or_insert_with(|| value.into());
        }
    }
    let (theirs, mine) = tokio::try_join!(lacking.current(pair.on_source()), lacking.current(pair.on_new()))?;
    lacking.sysctls.retain(|key, value| {
        let has_it = |kernel: &Kernel| kernel.sysctls.get(key) == Some(value);
        !has_it(&own) || (has_it(&theirs) && !has_it(&mine))
    });
    lacking.modules.retain(|name| {
        let has_it = |kernel: &Kernel| kernel.modules.contains(name);
        !has_it(&own) || (has_it(&theirs) && !has_it(&mine))
    });
    let mut differences = lacking.assignments();
    differences.extend(lacking.modules.iter().map(|name| tr!("module {name}", name)));
    if differences.is_empty() {
        return Ok(None);
    }
    let stops_kubelet = required.iter().any(|(key, value)| mine.sysctls.get(*key).is_some_and(|now| now != value));
    let why = if stops_kubelet {
        tr!("kubelet has protectKernelDefaults enabled, so it does not start with the current values.")
    } else {
        tr!("They are not in effect on this host, or are not applied at boot. banister does not change them.")
    };
    Ok(Some(pair.finding(
        Code::HostKernel,
        if stops_kubelet { Severity::Block } else { Severity::Warn },
        tr!(
            "lacks kernel settings that {source} has: {settings}",
            source = pair.source.name,
            settings = differences.join(", ")
        ),
        why,
        tr!("Run as root on this host: `{commands}`", commands = lacking.commands()),
    )))
}

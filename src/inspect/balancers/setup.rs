//! One program on one host. Its process or its manifest tells how it is started, and that gives its files.

use std::{
    collections::VecDeque,
    net::IpAddr,
    path::{Path, PathBuf},
};

use serde_json::Value;

use crate::{
    cluster::HostName,
    formats::{
        EditError,
        balancers::{
            haproxy::Haproxy,
            keepalived::{Instance, Keepalived},
        },
        nginx_conf, yaml,
    },
    inspect::{Component, ContainerPath, Manifests, Modified, Mounts, Observed, Runs},
    remote::{
        FileKind, FileState, HostReader, Reader, RemoteError, SecretBytes, clean,
        op::{Balancer, ConfPath, Starter},
        script::processes::{Process, Program},
    },
};

/// Without a flag, keepalived reads one of these.
pub const KEEPALIVED_CONF: [&str; 2] = ["/etc/keepalived/keepalived.conf", "/usr/local/etc/keepalived/keepalived.conf"];

/// Maximum number of files of one program.
const MOST_FILES: usize = 64;

/// The processes of a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Processes {
    pub count: usize,
    pub ports: Vec<u16>,
    /// Start of the newest one, in clock ticks since the host's boot. haproxy has read its files then.
    pub last_start: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setup {
    pub host: HostName,
    pub balancer: Balancer,
    /// `None` if it is stopped.
    pub processes: Option<Processes>,
    /// keepalived's instances, or one for the address of kube-vip.
    pub instances: Vec<Instance>,
    /// Whether it leads to the API. Masters can also run these programs for other purposes.
    pub serves_api: bool,
    /// Files and directories in its flags, as it sees them.
    pub(super) roots: Vec<PathBuf>,
    /// Paths on the host, by their paths in the static pod.
    pub(super) mounts: Mounts,
    /// Content of [`Balancer::files`], in UTF-8.
    pub(super) texts: Vec<SecretBytes>,
}

/// Why a program is not understood.
#[derive(Debug)]
pub(super) enum Unread {
    /// It is neither a unit nor a static pod with files on the host.
    Unmanaged,
    Because(String),
}

impl From<RemoteError> for Unread {
    fn from(error: RemoteError) -> Self {
        Self::Because(error.to_string())
    }
}

/// A path that a host has chosen, for a message.
pub(super) fn shown(path: &Path) -> String {
    clean::line(&path.to_string_lossy())
}

/// Why a file cannot be edited, with its path.
pub(super) fn in_file(path: &Path, error: &EditError) -> String {
    format!("{} {error}", shown(path))
}

/// The files and directories that a command line names.
pub(super) fn named_in(program: Program, args: &[String]) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut args = args.iter().skip(1);
    while let Some(arg) = args.next() {
        match (arg.as_str(), program) {
            ("-f" | "--use-file", _) => found.extend(args.next().map(PathBuf::from)),
            ("--", Program::Haproxy) => found.extend(args.by_ref().map(PathBuf::from)),
            (arg, Program::Keepalived) => {
                found.extend(arg.strip_prefix("--use-file=").or_else(|| arg.strip_prefix("-f")).map(PathBuf::from));
            }
            _ => {}
        }
    }
    found
}

/// Whether a file name fits a pattern with at most one `*`.
fn fits(pattern: &str, name: &str) -> bool {
    let (start, end) = pattern.split_once('*').unwrap_or((pattern, ""));
    !name.starts_with('.') && name.strip_prefix(start).is_some_and(|rest| rest.ends_with(end))
}

/// The address in the manifest of kube-vip, unless it is a name.
fn address_of_kube_vip(manifest: &str) -> Option<IpAddr> {
    let pod: Value = yaml::parse(manifest).ok()?;
    let variables = pod["spec"]["containers"][0]["env"].as_array()?;
    let mut named =
        variables.iter().filter(|variable| variable["name"] == "address" || variable["name"] == "vip_address");
    named.find_map(|variable| variable["value"].as_str()?.parse().ok())
}

impl Setup {
    pub(super) fn stopped(host: &HostName, program: Program, starter: Starter, roots: Vec<PathBuf>) -> Self {
        let balancer = Balancer {
            program,
            executable: program.name().to_owned(),
            arguments: Vec::new(),
            starter,
            files: Vec::new(),
        };
        Self {
            host: host.clone(),
            balancer,
            processes: None,
            instances: Vec::new(),
            serves_api: false,
            roots,
            mounts: Mounts::default(),
            texts: Vec::new(),
        }
    }

    /// The static pod of a program in a directory of manifests. Images start it without a command, so their name tells.
    pub(super) async fn of_pod(
        remote: &Reader,
        host: &HostName,
        dir: &Path,
        program: Program,
    ) -> Result<Option<Self>, RemoteError> {
        let manifests = Manifests::read(remote, host, dir).await?;
        let mut pods = manifests.files.iter().filter_map(|(name, pod)| Some((name, pod.as_ref().ok()?)));
        let found = pods.rfind(|(_, pod)| pod.image.contains(program.name()) || pod.component == program.name());
        Ok(found.map(|(name, pod)| Self {
            mounts: pod.mounts.clone(),
            ..Self::stopped(host, program, Starter::Pod(dir.join(name)), Vec::new())
        }))
    }

    /// The program of these processes, which share a cgroup. The oldest comes first. `None` if it does not belong to the host.
    pub(super) async fn of_processes(
        remote: &Reader,
        host: &HostName,
        manifests: &Path,
        all: &[Process],
    ) -> Result<Option<Self>, Unread> {
        let Some(first) = all.first() else { return Ok(None) };
        let program = first.program;
        let component = Component::from(first.clone());
        let mut setup = match &component.runs {
            Runs::Unit(unit) => {
                // A process that was started by hand is in the unit of sshd or cron.
                if !unit.contains(program.name()) && remote.on(host).unit(unit).await?.main_pid != first.pid {
                    return Err(Unread::Unmanaged);
                }
                Self::stopped(host, program, Starter::Unit(unit.clone()), Vec::new())
            }
            _ if component.can_be_static() => {
                Self::of_pod(remote, host, manifests, program).await?.ok_or(Unread::Unmanaged)?
            }
            Runs::Pod(_) if program != Program::KubeVip => return Ok(None),
            _ => return Err(Unread::Unmanaged),
        };
        setup.roots = named_in(program, &first.args);
        setup.balancer.executable = first.args.first().cloned().unwrap_or_default();
        setup.processes = Some(Processes {
            count: all.len(),
            ports: all.iter().flat_map(|process| process.ports.clone()).collect(),
            last_start: all.iter().map(|process| process.start).max().unwrap_or_default(),
        });
        setup.read_files(remote.on(host)).await?;
        if setup.texts.is_empty() && program != Program::KubeVip {
            return Err(Unread::Because(tr!("the files that it was started with do not exist")));
        }
        Ok(Some(setup))
    }

    /// Path on the host of a file that the program sees. `None` if it is only in the image of its pod.
    pub(super) fn path_of(&self, seen_as: &Path) -> Option<PathBuf> {
        let mounted = self.mounts.on_host(&ContainerPath::new(seen_as)?);
        mounted.or_else(|| self.balancer.unit().map(|_| seen_as.to_owned()))
    }

    /// Paths of the files with a pattern in their name, as the program sees them.
    async fn expand(&self, host: HostReader<'_>, pattern: &Path) -> Result<Vec<PathBuf>, Unread> {
        let name = pattern.file_name().unwrap_or_default().to_string_lossy();
        let dir = pattern.parent().unwrap_or(pattern);
        if pattern.to_string_lossy().replacen('*', "", usize::from(name.contains('*'))).contains(['*', '?', '[', '{']) {
            return Err(Unread::Because(tr!("banister cannot expand the pattern {path}", path = shown(pattern))));
        }
        if !name.contains('*') {
            return Ok(vec![pattern.to_owned()]);
        }
        let names = host.names(&self.path_of(dir).ok_or(Unread::Unmanaged)?).await?;
        Ok(names.iter().filter(|found| fits(&name, found)).map(|found| dir.join(found)).collect())
    }

    /// The files of its flags. haproxy also takes directories.
    async fn first_files(&self, host: HostReader<'_>) -> Result<Vec<PathBuf>, Unread> {
        let mut files = Vec::new();
        for root in &self.roots {
            let path = self.path_of(root).ok_or(Unread::Unmanaged)?;
            let is_file = root.extension().is_some_and(|end| end == "cfg" || end == "conf");
            if !is_file && host.stat_any_mode(vec![path]).await?.iter().any(|state| state.kind == FileKind::Dir) {
                files.extend(self.expand(host, &root.join("*.cfg")).await?);
            } else {
                files.push(root.clone());
            }
        }
        if files.is_empty() && self.program() == Program::Keepalived {
            for usual in KEEPALIVED_CONF.map(PathBuf::from) {
                if let Some(path) = self.path_of(&usual)
                    && host.secret(&path).await?.is_some()
                {
                    return Ok(vec![usual]);
                }
            }
        }
        Ok(files)
    }

    /// Leaves out the files that do not exist.
    pub(super) async fn read_files(&mut self, host: HostReader<'_>) -> Result<(), Unread> {
        if let (Program::KubeVip, Starter::Pod(manifest)) = (self.program(), &self.balancer.starter) {
            let address = host.lossy_text(manifest).await?.as_deref().and_then(address_of_kube_vip);
            let addresses = Vec::from_iter(address);
            self.instances = vec![Instance { addresses, priority: 0, source: None, peers: None, advert_seconds: 1 }];
            return Ok(());
        }
        let mut queue = VecDeque::from(self.first_files(host).await?);
        while let Some(seen_as) = queue.pop_front() {
            if self.texts.len() + queue.len() >= MOST_FILES {
                return Err(Unread::Because(tr!("it has more than {most} files", most = MOST_FILES)));
            }
            let path = self.path_of(&seen_as).ok_or(Unread::Unmanaged)?;
            let Some(bytes) = host.secret(&path).await? else { continue };
            let not_text =
                |_| Unread::Because(tr!("{path} is not UTF-8 text; convert it to UTF-8", path = shown(&path)));
            let text = std::str::from_utf8(bytes.expose()).map_err(not_text)?;
            let unclear = |error: EditError| Unread::Because(in_file(&path, &error));
            if self.program() == Program::Haproxy {
                Haproxy::parse(text).map_err(unclear)?;
            } else if self.program() == Program::Nginx {
                let dir = self.roots.first().unwrap_or(&seen_as).with_file_name("");
                for pattern in nginx_conf::includes(text).map_err(unclear)? {
                    queue.extend(self.expand(host, &dir.join(pattern)).await?);
                }
            } else {
                let conf = Keepalived::parse(text).map_err(unclear)?;
                for pattern in conf.includes() {
                    queue.extend(self.expand(host, &seen_as.with_file_name("").join(pattern)).await?);
                }
                self.instances.extend(conf.instances);
            }
            self.balancer.files.push(ConfPath { on_host: path, seen_as });
            self.texts.push(bytes);
        }
        Ok(())
    }

    pub fn program(&self) -> Program {
        self.balancer.program
    }

    pub fn is_running(&self) -> bool {
        self.processes.is_some()
    }

    /// Whether a file has certainly changed since its newest process started. banister and most other tools write and reload
    /// within the same second, so acting on a doubt would reload it in every run.
    pub fn is_older_than(&self, file: &FileState, observed: &Observed) -> bool {
        let both = observed.host(&self.host).zip(self.processes.as_ref());
        both.is_some_and(|(seen, processes)| seen.modified_since(file, processes.last_start) == Modified::Yes)
    }

    /// Its virtual addresses.
    pub fn addresses(&self) -> Vec<IpAddr> {
        self.instances.iter().flat_map(|instance| instance.addresses.clone()).collect()
    }

    /// Paths on the host, and texts that can contain passwords.
    pub fn files(&self) -> impl Iterator<Item = (&Path, &str)> {
        let texts = self.texts.iter().map(|text| std::str::from_utf8(text.expose()).unwrap_or_default());
        self.balancer.files.iter().map(|file| file.on_host.as_path()).zip(texts)
    }

    /// Paths on the host of its files, and of the scripts, certificates and mounts that it needs.
    pub fn paths(&self) -> Vec<PathBuf> {
        let confs = self.keepalived();
        let scripts = confs.iter().flat_map(Keepalived::commands).flat_map(super::new_host::scripts_in);
        let named = scripts.chain(self.haproxy().map(|conf| conf.files()).unwrap_or_default());
        let own = self.files().map(|(path, _)| path.to_owned());
        named.filter_map(|path| self.path_of(&path)).chain(own).chain(self.mounts.sources().cloned()).collect()
    }

    /// All files of a haproxy as one.
    pub(super) fn haproxy(&self) -> Option<Haproxy> {
        let texts: Vec<_> = self.files().map(|(_, text)| text).collect();
        (self.program() == Program::Haproxy).then(|| Haproxy::parse(&texts.join("\n")).ok())?
    }

    /// The files of a keepalived.
    pub(super) fn keepalived(&self) -> Vec<Keepalived> {
        let own = self.files().filter(|_| self.program() == Program::Keepalived);
        own.filter_map(|(_, text)| Keepalived::parse(text).ok()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_found_in_every_form_of_flag() {
        let named = |program, line: &str| named_in(program, &line.split(' ').map(String::from).collect::<Vec<_>>());
        assert_eq!(
            named(Program::Haproxy, "haproxy -sf 7 -Ws -f /a -f /b -- /c"),
            ["/a", "/b", "/c"].map(PathBuf::from)
        );
        for flags in ["-f /a", "-f/a", "--use-file /a", "-n --use-file=/a"] {
            assert_eq!(named(Program::Keepalived, &format!("keepalived {flags}")), [PathBuf::from("/a")]);
        }
    }
}

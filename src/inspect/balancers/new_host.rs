//! What a new master needs to run haproxy and keepalived like the others: its files, and what banister cannot give it.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    path::{Path, PathBuf},
};

use super::{
    Balancers, Setup,
    setup::{in_file, named_in, shown},
};
use crate::{
    cluster::{Cluster, HostName, Node},
    formats::balancers::{Master, haproxy, keepalived},
    inspect::{Code, Finding, host::UnitFiles},
    remote::{
        FileKind, FileState, HostReader, Reader, RemoteError, SecretBytes, clean,
        op::{Balancer, Starter},
        script::{balancer::nonlocal_bind, package::Manager, processes::Program},
    },
};

/// Programs that checks often use, and that a small installation lacks. Only these are asked for their version.
const TOOLS: [&str; 12] =
    ["curl", "wget", "killall", "pgrep", "pidof", "nc", "ncat", "ss", "netstat", "socat", "lsof", "kubectl"];

/// The package manager owns the files there.
const SYSTEM_DIRS: [&str; 4] = ["/bin", "/sbin", "/usr/bin", "/usr/sbin"];

/// Maximum size of a script or certificate that is copied, in bytes.
const LARGEST: u64 = 1 << 20;

/// Maximum number of them.
const MOST_FILES: usize = 64;

/// A file that haproxy or keepalived needs on the new master.
#[derive(Debug, Clone)]
pub struct BalancerFile {
    /// Path, mode and owner.
    pub like: FileState,
    pub content: SecretBytes,
}

/// One program that does not run on the new master yet as it must.
#[derive(Debug, Clone)]
pub struct Install {
    /// The same program on the master that it is copied from.
    pub model: Setup,
    pub balancer: Balancer,
    /// Scripts, certificates and error pages.
    pub needed: Vec<BalancerFile>,
    /// Its configuration, in UTF-8.
    pub files: Vec<BalancerFile>,
    /// `None` for a unit.
    pub manifest: Option<BalancerFile>,
    /// Whether the kernel must allow it to listen on foreign addresses of IPv6 (`true`) and of IPv4.
    pub nonlocal: Vec<bool>,
}

#[derive(Debug, Default)]
pub struct NewHost {
    /// haproxy comes first, because keepalived sends clients to it.
    pub installs: Vec<Install>,
    /// Blockers.
    pub lacks: Vec<Finding>,
}

struct Comparison<'a> {
    balancers: &'a Balancers,
    cluster: &'a Cluster,
    remote: &'a Reader,
    new: &'a Node,
    own: &'a Master,
    lacks: Vec<Finding>,
    /// Missing programs, with their packages.
    programs: BTreeMap<String, String>,
    manager: Option<Manager>,
    users: BTreeSet<String>,
}

fn blocker(host: &HostName, what: impl AsRef<str>, fix: impl Into<String>) -> Finding {
    let why = trs!("A new master gets haproxy and keepalived like the others, so that it can serve the virtual IP.");
    Finding { code: Code::BalancerNewHost, ..Finding::block(Some(host), clean::line(what.as_ref()), why, fix) }
}

/// The scripts that a command runs: its first word, and the one after a shell.
pub(super) fn scripts_in(command: &str) -> Vec<PathBuf> {
    let words: Vec<_> = command.split_whitespace().take(2).collect();
    let has_shell =
        words.first().is_some_and(|first| first.ends_with("/sh") || first.ends_with("bash") || *first == "sh");
    let named = words.into_iter().take(if has_shell { 2 } else { 1 });
    named.filter(|word| word.starts_with('/')).map(PathBuf::from).collect()
}

fn tools_in(text: &str) -> impl Iterator<Item = &'static str> {
    let code = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    let words = code.flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && !"-_.".contains(c)));
    words.filter_map(|word| TOOLS.into_iter().find(|tool| *tool == word))
}

impl NewHost {
    pub async fn read(balancers: &Balancers, cluster: &Cluster, remote: &Reader, new: &Node) -> Self {
        let Some(own) = balancers.master(&new.name) else { return Self::default() };
        let mut comparison = Comparison {
            balancers,
            cluster,
            remote,
            new,
            own,
            lacks: Vec::new(),
            programs: BTreeMap::new(),
            manager: None,
            users: BTreeSet::new(),
        };
        match Box::pin(comparison.installs()).await {
            Ok(installs) => Self { installs, lacks: comparison.lacks },
            Err(error) => {
                let lacks = vec![blocker(&new.name, error.to_string(), trs!("Fix this error, then run again."))];
                Self { installs: Vec::new(), lacks }
            }
        }
    }
}

impl<'a> Comparison<'a> {
    fn host(&self) -> HostReader<'a> {
        self.remote.on(&self.new.name)
    }

    fn lacks(&mut self, what: String, fix: impl Into<String>) {
        self.lacks.push(blocker(&self.new.name, what, fix));
    }

    async fn installs(&mut self) -> Result<Vec<Install>, RemoteError> {
        let balancers = self.balancers;
        let mut installs = Vec::new();
        for program in [Program::Haproxy, Program::Keepalived] {
            if let Some(model) = balancers.model(program)
                && let Some(source) = balancers.master(&model.host)
                && self.needs(model)
            {
                installs.push(self.install(model, source).await?);
            }
        }
        self.check_programs_and_users().await?;
        if let Some(port) = balancers.foreign_port()
            && self.host().facts(&[port], Vec::new()).await?.listeners.is_empty()
        {
            self.lacks(
                tr!("nothing is listening on port {port}, which clients use on the virtual IP", port),
                trs!("Set up the same load balancer on this host as on the other masters, then run again."),
            );
        }
        Ok(installs)
    }

    /// Whether the program has to be set up. One that the operator has set up stays.
    fn needs(&mut self, model: &Setup) -> bool {
        let balancers = self.balancers;
        let is_here = |setup: &&Setup| setup.host == self.new.name && setup.program() == model.program();
        let Some(setup) = balancers.setups.iter().filter(is_here).max_by_key(|setup| setup.serves_api) else {
            return true;
        };
        if setup.serves_api {
            // A clone of a master has the address of that one.
            return setup
                .instances
                .iter()
                .filter_map(|one| one.source)
                .any(|source| !self.own.addresses.contains(&source));
        }
        let listens = setup.processes.as_ref().is_some_and(|processes| !processes.ports.is_empty());
        if listens || !setup.instances.is_empty() {
            self.lacks(
                tr!("its {name} is used for something other than the API", name = model.balancer.name()),
                tr!("Stop it, or add the settings of {source} to it manually. Then run again.", source = model.host),
            );
        }
        true
    }

    async fn install(&mut self, model: &Setup, source: &Master) -> Result<Install, RemoteError> {
        let there = self.remote.on(&model.host);
        let mut balancer = model.balancer.clone();
        let mut manifest = None;
        if let Starter::Pod(path) = &model.balancer.starter {
            let own = self.cluster.layout(self.new).kube.manifests.join(path.file_name().unwrap_or_default());
            let like = FileState { path: own.clone(), ..there.stat(path).await? };
            manifest = Some(BalancerFile { like, content: self.adapted(source, there.need_secret(path).await?) });
            balancer.starter = Starter::Pod(own);
        }
        let states = there.stat_all(model.files().map(|(path, _)| path.to_owned()).collect()).await?;
        let texts = self.texts(model, source).unwrap_or_else(|why| {
            self.lacks(format!("{}: {why}", model.host), trs!("Fix this error, then run again."));
            Vec::new()
        });
        let with_text =
            |(like, text): (FileState, String)| BalancerFile { like, content: SecretBytes::new(text.into_bytes()) };
        let files: Vec<_> = states.into_iter().zip(texts).map(with_text).collect();
        let needed = self.needed_files(model, source).await?;
        self.users.extend(files.iter().chain(&needed).map(|file| file.like.user.clone()));
        if let Some(unit) = model.balancer.unit() {
            self.check_unit(model, unit, &needed).await?;
        }
        let mut nonlocal = Vec::new();
        for is_ipv6 in [false, true].into_iter().take(if model.program() == Program::Haproxy { 2 } else { 0 }) {
            let path = nonlocal_bind(is_ipv6);
            let is_on = |text: Option<String>| text.is_some_and(|text| text.trim() == "1");
            if is_on(there.lossy_text(&path).await?) && !is_on(self.host().lossy_text(&path).await?) {
                nonlocal.push(is_ipv6);
            }
        }
        Ok(Install { model: model.clone(), balancer, needed, files, manifest, nonlocal })
    }

    /// The model's files as they are after all new masters were added to them, with the values of this host.
    fn texts(&mut self, model: &Setup, source: &Master) -> Result<Vec<String>, String> {
        let balancers = self.balancers;
        let new: Vec<_> = self.cluster.masters.target().filter(|node| balancers.is_new(&node.name)).cloned().collect();
        let texts = balancers.changed(model, &balancers.change(&new, &[], &[]))?;
        let interfaces = self.interfaces(model, source);
        let priority = |addresses: &[IpAddr]| balancers.priority(&self.new.name, addresses);
        let host = keepalived::NewHost { source, new: self.own, interfaces: &interfaces, priority: &priority };
        let derive = |((path, _), text): ((&Path, &str), String)| {
            let derived = match model.program() {
                Program::Haproxy => haproxy::for_new_master(&text, source, self.own),
                _ => keepalived::for_new_master(&text, &host),
            };
            derived.map_err(|error| in_file(path, &error))
        };
        model.files().zip(texts).map(derive).collect()
    }

    /// The interfaces in keepalived's files, each with the one that the new master has in the same network.
    fn interfaces(&mut self, model: &Setup, source: &Master) -> Vec<(String, String)> {
        let balancers = self.balancers;
        let on = |host: &HostName| balancers.addresses.get(host).map_or(&[][..], Vec::as_slice);
        let confs = model.keepalived();
        let mut found = Vec::new();
        for name in confs.iter().flat_map(keepalived::Keepalived::interfaces).collect::<BTreeSet<_>>() {
            let is_on_it =
                |address: &&IpAddr| on(&model.host).iter().any(|one| one.interface == name && one.address == **address);
            // An interface can have no address of the host itself.
            let Some(theirs) = source.addresses.iter().find(is_on_it) else { continue };
            let address = self.own.address_near(*theirs, std::slice::from_ref(source));
            match on(&self.new.name).iter().find(|one| Some(one.address) == address) {
                Some(own) => found.push((name.to_owned(), own.interface.clone())),
                None => self.lacks(
                    tr!(
                        "no interface is on the same network as {name} ({theirs}) on {source}",
                        name,
                        theirs,
                        source = model.host
                    ),
                    trs!("Connect this host to that network, because keepalived uses it. Then run again."),
                ),
            }
        }
        found
    }

    /// A script or manifest with the address of this host, if it names the source master and no other one.
    fn adapted(&self, source: &Master, content: SecretBytes) -> SecretBytes {
        let Ok(text) = std::str::from_utf8(content.expose()) else { return content };
        if self.balancers.masters.values().any(|other| other != source && other.is_in(text)) {
            return content;
        }
        SecretBytes::new(self.own.in_place_of(source, text).into_bytes())
    }

    /// The files that the configuration names or the pod mounts. Of those that exist, only scripts are replaced.
    async fn needed_files(&mut self, model: &Setup, source: &Master) -> Result<Vec<BalancerFile>, RemoteError> {
        let there = self.remote.on(&model.host);
        let confs = model.keepalived();
        let commands = confs.iter().flat_map(keepalived::Keepalived::commands);
        let scripts: Vec<_> = commands.flat_map(scripts_in).filter_map(|path| model.path_of(&path)).collect();
        let named = model.haproxy().map(|conf| conf.files()).unwrap_or_default();
        let named: Vec<_> = named.iter().filter_map(|path| model.path_of(path)).collect();
        let mut paths: BTreeSet<_> = scripts.iter().chain(&named).chain(model.mounts.sources()).cloned().collect();
        for dir in there.stat_any_mode(named.into_iter().take(MOST_FILES).collect()).await? {
            if dir.kind == FileKind::Dir {
                paths.extend(there.names(&dir.path).await?.iter().map(|name| dir.path.join(name)));
            }
        }
        let is_tool = |path: &Path| path.file_name().is_some_and(|name| TOOLS.iter().any(|tool| name == *tool));
        paths.retain(|path| !is_tool(path) && model.files().all(|(own, _)| own != path));
        let paths: Vec<_> = paths.into_iter().take(MOST_FILES).collect();
        let (theirs, ours) = tokio::try_join!(there.stat_all(paths.clone()), self.host().stat_any_mode(paths))?;
        let mut needed = Vec::new();
        for (like, own) in theirs.into_iter().zip(ours).filter(|(like, _)| like.kind == FileKind::File) {
            let is_system = SYSTEM_DIRS.iter().any(|dir| like.path.starts_with(dir));
            let is_script = scripts.contains(&like.path);
            if own.kind != FileKind::Absent && (is_system || !is_script || like.size > LARGEST) {
                continue;
            }
            if like.size > LARGEST {
                self.lacks(
                    tr!("{path} is missing, and is too large to be copied as a script", path = shown(&like.path)),
                    tr!("Install it the same way as on {source}, then run again.", source = model.host),
                );
                continue;
            }
            let content = there.need_secret(&like.path).await?;
            needed
                .push(BalancerFile { content: if is_script { self.adapted(source, content) } else { content }, like });
        }
        Ok(needed)
    }

    /// Notes the programs and users that a unit needs, and checks that it reads the same files.
    async fn check_unit(&mut self, model: &Setup, unit: &str, needed: &[BalancerFile]) -> Result<(), RemoteError> {
        let name = model.balancer.name();
        let mut wanted = BTreeSet::from([name]);
        for conf in model.keepalived() {
            self.users.extend(conf.users().into_iter().map(str::to_owned));
            wanted.extend(conf.commands().into_iter().flat_map(tools_in));
        }
        self.users.extend(model.haproxy().and_then(|conf| conf.user().map(str::to_owned)));
        for script in needed.iter().filter(|file| file.content.expose().starts_with(b"#!")) {
            wanted.extend(tools_in(&String::from_utf8_lossy(script.content.expose())));
        }
        let wanted: Vec<_> = wanted.into_iter().collect();
        let (theirs, ours) =
            tokio::try_join!(self.remote.on(&model.host).programs(&wanted), self.host().programs(&wanted))?;
        self.manager = ours.managers.first().copied();
        for program in theirs.found.iter().filter(|program| ours.get(&program.name).is_none()) {
            let package = program.package.as_ref().filter(|_| ours.manager_for(program) == self.manager);
            self.programs.insert(program.name.clone(), package.map_or(&program.name, |(name, _)| name).clone());
        }
        if self.programs.contains_key(name) {
            return Ok(());
        }
        let files = UnitFiles::find(self.remote, &self.new.name, unit).await?;
        let command = files.map(|files| files.command(&files.variables()));
        let first = |roots: &[PathBuf]| roots.first().cloned().unwrap_or_else(|| super::KEEPALIVED_CONF[0].into());
        // A unit can also start a script, which has the flags.
        let differs = |command: &Vec<String>| {
            command.first().is_some_and(|program| program.ends_with(name))
                && first(&named_in(model.program(), command)) != first(&model.roots)
        };
        if command.as_ref().is_none_or(differs) {
            self.lacks(
                tr!("it has no {unit}.service that reads {path}", unit, path = shown(&first(&model.roots))),
                tr!("Install it the same way as on {source}, then run again.", source = model.host),
            );
        }
        Ok(())
    }

    /// One finding for all programs. Their packages create users, so those count only afterwards.
    async fn check_programs_and_users(&mut self) -> Result<(), RemoteError> {
        if !self.programs.is_empty() {
            let programs = self.programs.keys().cloned().collect::<Vec<_>>().join(", ");
            let packages = self.programs.values().cloned().collect::<BTreeSet<_>>();
            let packages = clean::line(&shell_words::join(packages));
            let fix = match self.manager {
                Some(Manager::Apt) => tr!(
                    "Run `{command}` on this host.",
                    command = format!("apt-get update && apt-get install -y {packages}")
                ),
                Some(other) => {
                    tr!("Run `{command}` on this host.", command = format!("{} install -y {packages}", other.word()))
                }
                None => tr!("Install them the same way as on the other masters, then run again."),
            };
            self.lacks(tr!("binaries for the virtual IP are missing: {programs}", programs), fix);
            return Ok(());
        }
        for user in std::mem::take(&mut self.users) {
            if user != "root" && !self.host().has_user(&user).await? {
                let command = clean::line(&format!("useradd --system --user-group {}", shell_words::quote(&user)));
                self.lacks(tr!("the user {user} is missing", user), tr!("Run `{command}` on this host.", command));
            }
        }
        Ok(())
    }
}

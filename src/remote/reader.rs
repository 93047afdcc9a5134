//! Typed reads. Each method of [`HostReader`] runs one [`Look`] and parses its output.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use bytes::Bytes;

use super::{
    Asked, BoxStream, ContainerState, Facts, FileError, FileKind, FileState, Io, Look, Output, RemoteError,
    SecretBytes, SharedRemote, Target, UnitState, clean,
    etcd::{
        Version,
        wal::{StoredData, StoredMember},
    },
    op::Balancer,
    op::Runtime,
    script::{
        accounts::{self, HostAccount},
        balancer::{Address, parse_addresses},
        databases, etcd_version, facts,
        firewall::Rules,
        holders::{self, Holder},
        kubeadm::{self, KubeadmAbilities},
        node_setup::{self, NodeSetup},
        package::{Programs, parse_programs},
        pod_log::{self, PodLog, StaticContainer},
        processes::{Process, Program, parse_processes},
        proxy::{self, ProxyProcess},
        shell::NOT_THERE,
        stat,
        stored_hosts::{self, StoredHosts},
        tree::{Listing, parse_listing},
        unit,
    },
};
use crate::{
    cluster::{EtcdLayout, HostName},
    pki::CertInfo,
};

type Result<T> = std::result::Result<T, RemoteError>;

/// Maximum time for the checksum of one file.
const LONGEST_CHECKSUM: Duration = Duration::from_mins(10);
/// Minimum speed of a host when it computes a checksum, in bytes per second.
const SLOWEST_CHECKSUM: u64 = 10_000_000;

/// The part of a [`Remote`](super::Remote) that can't change a host. Steps have only this, so nothing changes before the
/// operator approves it. Cheap to clone.
#[derive(Clone)]
pub struct Reader {
    pub(super) remote: SharedRemote,
}

impl Reader {
    pub fn new(remote: SharedRemote) -> Self {
        Self { remote }
    }

    /// Reads from one host.
    pub fn on<'a>(&'a self, host: &'a HostName) -> HostReader<'a> {
        HostReader { reader: self, host, deadline: None }
    }

    /// Runs an operation whose output is streamed or only shown. A non-zero exit status is not an error.
    pub async fn run(&self, host: &HostName, look: &Look, io: Io) -> Result<Output> {
        self.remote.run(host, &look.clone().into(), io).await
    }

    /// Opens a byte stream to a port. The connection comes from the address of host `via`.
    pub async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream> {
        self.remote.dial(via, to).await
    }
}

/// A [`Reader`] for one host. `None` means that the file or object does not exist; for the `need_` methods, that is an
/// error. Content of files is exactly as on the host: clean it before you show it.
#[derive(Clone, Copy)]
pub struct HostReader<'a> {
    reader: &'a Reader,
    host: &'a HostName,
    deadline: Option<Duration>,
}

impl HostReader<'_> {
    /// The same host, with this deadline in place of that of each operation.
    #[must_use]
    pub fn within(self, deadline: Duration) -> Self {
        Self { deadline: Some(deadline), ..self }
    }

    async fn run(self, look: &Look) -> Result<Output> {
        self.reader.run(self.host, look, Io { deadline: self.deadline, ..Io::default() }).await
    }

    pub(super) async fn ok(self, look: &Look) -> Result<Output> {
        self.run(look).await?.checked(self.host, &look.clone().into())
    }

    pub(super) async fn find(self, look: &Look) -> Result<Option<Output>> {
        let out = self.run(look).await?;
        if out.status == NOT_THERE { Ok(None) } else { out.checked(self.host, &look.clone().into()).map(Some) }
    }

    fn unexpected(self, look: &Look, why: impl Into<String>) -> RemoteError {
        RemoteError::Unexpected { host: self.host.clone(), what: look.summary(), why: why.into() }
    }

    pub(super) fn incomplete(self, look: &Look) -> RemoteError {
        self.unexpected(look, trs!("the response is incomplete; run again"))
    }
}

/// Content of files.
impl HostReader<'_> {
    pub async fn bytes(self, path: &Path) -> Result<Option<Bytes>> {
        Ok(self.find(&Look::ReadFile { path: path.to_owned() }).await?.map(|out| out.stdout))
    }

    pub async fn need_bytes(self, path: &Path) -> Result<Bytes> {
        Ok(self.ok(&Look::ReadFile { path: path.to_owned() }).await?.stdout)
    }

    /// Parts of a file, one after the other.
    pub async fn parts(self, path: &Path, parts: Vec<std::ops::Range<u64>>) -> Result<Bytes> {
        Ok(self.ok(&Look::ReadParts { path: path.to_owned(), parts }).await?.stdout)
    }

    /// A file that is not UTF-8 is an error, so that an edit keeps every other byte.
    pub async fn text(self, path: &Path) -> Result<Option<String>> {
        let Some(bytes) = self.bytes(path).await? else { return Ok(None) };
        let not_text = |_| FileError::NotText { host: self.host.clone(), path: path.to_owned() };
        Ok(Some(String::from_utf8(bytes.into()).map_err(not_text)?))
    }

    pub async fn need_text(self, path: &Path) -> Result<String> {
        let missing = || FileError::Missing { host: self.host.clone(), path: path.to_owned() };
        Ok(self.text(path).await?.ok_or_else(missing)?)
    }

    /// Replaces invalid UTF-8. For text that is never written back.
    pub async fn lossy_text(self, path: &Path) -> Result<Option<String>> {
        Ok(self.bytes(path).await?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// Reads a private file into memory that is wiped.
    pub async fn secret(self, path: &Path) -> Result<Option<SecretBytes>> {
        Ok(self.find(&Look::ReadSecret { path: path.to_owned() }).await?.map(|out| out.stdout.into()))
    }

    pub async fn need_secret(self, path: &Path) -> Result<SecretBytes> {
        self.secret(path).await?.ok_or_else(|| RemoteError::Unexpected {
            host: self.host.clone(),
            what: path.display().to_string(),
            why: trs!("does not exist; restore it from a backup").into(),
        })
    }

    /// Refuses the same files as [`Self::stat`].
    pub async fn cert(self, path: &Path) -> Result<Option<CertInfo>> {
        match self.stat(path).await?.kind {
            FileKind::Absent => Ok(None),
            _ => self.need_cert(path).await.map(Some),
        }
    }

    pub async fn need_cert(self, path: &Path) -> Result<CertInfo> {
        let pem = self.need_text(path).await?;
        let not_cert = |why| FileError::NotCert { host: self.host.clone(), path: path.to_owned(), why };
        Ok(CertInfo::from_pem(pem.as_bytes()).map_err(|error| not_cert(error.to_string()))?)
    }

    /// Fetches files with one command, if the reader is [cached](Reader::cached).
    pub async fn prepare_files(self, paths: Vec<PathBuf>) {
        let looks = paths.into_iter().map(|path| Look::ReadFile { path }).collect();
        self.reader.prepare(self.host, looks).await;
    }

    /// Like [`Self::prepare_files`], for [`Self::secret`].
    pub async fn prepare_secrets(self, paths: Vec<PathBuf>) {
        let looks = paths.into_iter().map(|path| Look::ReadSecret { path }).collect();
        self.reader.prepare(self.host, looks).await;
    }
}

/// State of files and directories.
impl HostReader<'_> {
    /// [`Self::stat_all`] for one path.
    pub async fn stat(self, path: &Path) -> Result<FileState> {
        Ok(self.stat_all(vec![path.to_owned()]).await?.remove(0))
    }

    /// Reads the state of files, in the given order. A file that everyone can write is an error: any user may have
    /// changed it already, and other files would get the same mode.
    pub async fn stat_all(self, paths: Vec<PathBuf>) -> Result<Vec<FileState>> {
        let states = self.stat_any_mode(paths).await?;
        let open: Vec<_> = states.iter().filter(|file| file.is_open_to_all()).map(|file| file.path.clone()).collect();
        if !open.is_empty() {
            return Err(FileError::OpenToAll { host: self.host.clone(), paths: open }.into());
        }
        Ok(states)
    }

    /// Like [`Self::stat_all`], for a caller that writes nothing, or leaves out the files that everyone can write.
    pub async fn stat_any_mode(self, paths: Vec<PathBuf>) -> Result<Vec<FileState>> {
        let look = Look::Stat { paths: paths.clone() };
        let mut states = self.file_states(&look).await?;
        if states.len() != paths.len() {
            return Err(self.incomplete(&look));
        }
        // The host must not choose which file is written later.
        for (state, path) in states.iter_mut().zip(paths) {
            state.path = path;
        }
        Ok(states)
    }

    /// [`Self::stat`] with enough time for the checksum of a large file. If the size is known, the deadline is shorter, so
    /// that a hanging host is noticed sooner.
    pub async fn stat_large(self, path: &Path, size: Option<u64>) -> Result<FileState> {
        let needed = size.map_or(LONGEST_CHECKSUM, |size| Duration::from_secs(20 + size / SLOWEST_CHECKSUM));
        self.within(needed.min(LONGEST_CHECKSUM)).stat(path).await
    }

    /// Everything below a directory; nothing if it does not exist.
    pub async fn tree(self, dir: &Path) -> Result<Vec<FileState>> {
        self.file_states(&Look::ListTree { dir: dir.to_owned() }).await
    }

    /// The states of `paths` and of the entries below `trees`, within the limits of [`Look::StatSmall`].
    pub async fn stat_small(self, paths: Vec<PathBuf>, trees: Vec<PathBuf>) -> Result<BTreeMap<PathBuf, FileState>> {
        let look = Look::StatSmall { paths: paths.clone(), trees: trees.clone() };
        let mut states = self.file_states(&look).await?;
        if states.len() < paths.len() {
            return Err(self.incomplete(&look));
        }
        // The host must not choose which file is written later.
        let mut entries = states.split_off(paths.len());
        let is_below =
            |path: &Path| trees.iter().any(|tree| path.starts_with(tree)) && path.iter().all(|part| part != "..");
        entries.retain(|entry| is_below(&entry.path));
        let named = states.into_iter().zip(paths).map(|(state, path)| FileState { path, ..state });
        Ok(named.chain(entries).map(|state| (state.path.clone(), state)).collect())
    }

    async fn file_states(self, look: &Look) -> Result<Vec<FileState>> {
        stat::parse(&self.ok(look).await?.text()).map_err(|why| self.unexpected(look, why))
    }

    /// Names in a directory; none if it does not exist.
    pub async fn names(self, dir: &Path) -> Result<Vec<String>> {
        let out = self.ok(&Look::ListDir { dir: dir.to_owned() }).await?;
        Ok(out.text().lines().map(str::to_owned).collect())
    }

    /// Like [`Self::tree`], with all that a comparison of two copies needs.
    pub async fn listing(self, dir: &Path, except: &[PathBuf]) -> Result<Listing> {
        let look = Look::ListEntries { dir: dir.to_owned(), except: except.to_vec() };
        parse_listing(&self.ok(&look).await?.text()).ok_or_else(|| self.incomplete(&look))
    }

    /// Text files below `roots` that contain one of the words.
    pub async fn mentions(self, roots: Vec<PathBuf>, except: Vec<PathBuf>, words: Vec<String>) -> Result<Vec<PathBuf>> {
        let out = self.ok(&Look::FindMentions { roots, except, words }).await?;
        Ok(out.text().lines().map(PathBuf::from).collect())
    }
}

/// The system and its processes.
impl HostReader<'_> {
    /// Includes the listeners on `ports`, and the free space of the directories in `space`.
    pub async fn facts(self, ports: &[u16], space: Vec<PathBuf>) -> Result<Facts> {
        self.prepared_facts(&Look::Facts { ports: ports.to_vec(), space, programs: Vec::new() }, None).await
    }

    /// Answer to a [`Look::Facts`] that was part of a [`Reader::prepare`]. `asked` is the result of that.
    pub async fn prepared_facts(self, look: &Look, asked: Option<Asked>) -> Result<Facts> {
        let asked_at = SystemTime::now();
        let out = self.ok(look).await?;
        let (asked_at, answered_at) = asked.unwrap_or_else(|| (asked_at, SystemTime::now()));
        facts::parse(&out.text(), asked_at, answered_at).map_err(|why| self.unexpected(look, why))
    }

    pub async fn hostname(self) -> Result<String> {
        Ok(self.facts(&[], Vec::new()).await?.hostname)
    }

    pub async fn has_user(self, name: &str) -> Result<bool> {
        let users = self.need_bytes(Path::new("/etc/passwd")).await?;
        Ok(String::from_utf8_lossy(&users).lines().any(|line| line.split(':').next() == Some(name)))
    }

    /// The users and groups that have one of these names or IDs, including those of a directory service.
    pub async fn accounts(self, keys: Vec<String>) -> Result<Vec<HostAccount>> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let look = Look::Accounts { keys };
        accounts::parse(&self.ok(&look).await?.text()).ok_or_else(|| self.incomplete(&look))
    }

    /// See [`Look::Owners`].
    pub async fn owners(
        self,
        paths: Vec<PathBuf>,
        trees: Vec<PathBuf>,
        except: Vec<PathBuf>,
    ) -> Result<Vec<HostAccount>> {
        let look = Look::Owners { paths, trees, except };
        let owners = accounts::parse(&self.ok(&look).await?.text());
        owners.filter(|owners| !owners.is_empty()).ok_or_else(|| self.incomplete(&look))
    }

    /// Addresses that a name has for this host.
    pub async fn resolve(self, name: &str) -> Result<Vec<IpAddr>> {
        let out = self.ok(&Look::Resolve { name: name.to_owned() }).await?;
        Ok(out.text().lines().filter_map(|line| line.parse().ok()).collect())
    }

    /// The addresses that the host announces.
    pub async fn addresses(self) -> Result<Vec<Address>> {
        Ok(parse_addresses(&self.ok(&Look::Addresses).await?.text()))
    }

    /// Checksum of the complaints of haproxy or keepalived about its files. `None` if it has none.
    pub async fn complaints(self, balancer: &Balancer) -> Result<Option<String>> {
        let out = self.ok(&Look::BalancerComplaints { balancer: balancer.clone() }).await?;
        Ok(out.text().lines().next().map(clean::line))
    }

    /// Those of the ports that a running firewall does not allow yet.
    pub async fn closed_ports(self, ports: Vec<u16>) -> Result<Vec<u16>> {
        let out = self.ok(&Look::PortsMissing { ports }).await?;
        Ok(out.text().lines().filter_map(|line| line.trim().parse().ok()).collect())
    }

    /// The old and the new address of each [`Do::Redirect`](super::Do::Redirect) for this port.
    pub async fn redirects(self, port: u16) -> Result<Vec<(IpAddr, IpAddr)>> {
        Ok(super::script::redirect::parse(&self.ok(&Look::Redirects).await?.text(), port))
    }

    pub async fn packet_filter(self) -> Result<super::script::filter::Filter> {
        Ok(super::script::filter::Filter::parse(&self.ok(&Look::PacketFilter).await?.text()))
    }

    /// All chains of iptables and nftables.
    pub async fn ruleset(self) -> Result<super::script::filter::Ruleset> {
        Ok(super::script::filter::Ruleset::parse(&self.ok(&Look::PacketFilter).await?.text()))
    }

    /// See [`Look::Resources`].
    pub async fn resources(self, pids: Vec<u32>) -> Result<[super::script::resources::Sample; 2]> {
        let look = Look::Resources { pids };
        super::script::resources::parse(&self.ok(&look).await?.text()).ok_or_else(|| self.incomplete(&look))
    }

    pub async fn firewall_rules(self) -> Result<Rules> {
        Ok(Rules::parse(&self.ok(&Look::FirewallRules).await?.text()))
    }

    /// The instances of nginx and haproxy that run.
    pub async fn proxies(self) -> Result<Vec<ProxyProcess>> {
        Ok(proxy::parse(&self.ok(&Look::Proxies).await?.text()))
    }

    /// Fails with [`RemoteError::Busy`] while an earlier command still changes something.
    pub async fn need_idle(self) -> Result<()> {
        self.ok(&Look::Idle).await.map(drop)
    }

    /// `name` has no `.service` at the end.
    pub async fn unit(self, name: &str) -> Result<UnitState> {
        Ok(unit::parse(&self.ok(&Look::UnitState { unit: name.to_owned() }).await?.text()))
    }

    /// Last lines of a unit's journal, cleaned. Empty without journalctl.
    pub async fn unit_log(self, name: &str, lines: u32) -> Result<String> {
        Ok(clean::text(&self.run(&Look::UnitLog { unit: name.to_owned(), lines }).await?.text()))
    }

    pub async fn processes(self, programs: &[Program]) -> Result<Vec<Process>> {
        Ok(parse_processes(&self.ok(&Look::Components { programs: programs.to_vec() }).await?.text()))
    }

    /// Processes that mount or name these files, and those of static pods.
    pub async fn holders(self, files: Vec<PathBuf>) -> Result<Vec<Holder>> {
        Ok(holders::parse(&self.ok(&Look::Holders { files }).await?.text()))
    }

    /// Home directories of root and of the user who has logged in.
    pub async fn homes(self) -> Result<Vec<PathBuf>> {
        let out = self.ok(&Look::Homes).await?;
        Ok(out
            .text()
            .lines()
            .take(2)
            .map(|home| PathBuf::from(clean::line(home)))
            .filter(|p| p.is_absolute())
            .collect())
    }

    /// Installed programs, with their versions and packages.
    pub async fn programs(self, names: &[&str]) -> Result<Programs> {
        let look = Look::FindPrograms { programs: names.iter().map(|&name| name.to_owned()).collect() };
        parse_programs(&self.ok(&look).await?.text()).ok_or_else(|| self.incomplete(&look))
    }

    /// Version of the binary in the directory `bin`. Also `None` if it does not tell one.
    pub async fn etcd_version(self, bin: &Path) -> Result<Option<Version>> {
        let out = self.find(&Look::EtcdVersion { bin: bin.to_owned() }).await?;
        Ok(out.and_then(|out| etcd_version::parse(&out.text())))
    }

    /// Reads the data directory of etcd; `None` if it has no data.
    pub async fn etcd_data(self, etcd: &EtcdLayout) -> Result<Option<StoredData>> {
        self.etcd_data_in(&etcd.data, etcd.wal.clone()).await
    }

    /// Like [`Self::etcd_data`], for any directory.
    pub async fn etcd_data_in(self, dir: &Path, wal: Option<PathBuf>) -> Result<Option<StoredData>> {
        let out = self.find(&Look::StoredMember { data: dir.to_owned(), wal }).await?;
        Ok(out.map(|out| StoredData { member: StoredMember::parse(&out.text()) }))
    }

    /// See [`Look::FindDatabases`].
    pub async fn databases(self, data: &Path, backups: &Path, named: Vec<PathBuf>) -> Result<databases::Found> {
        let look = Look::FindDatabases { data: data.to_owned(), backups: backups.to_owned(), named };
        Ok(databases::parse(&self.ok(&look).await?.text()))
    }

    /// Searches etcd's data directory for members and nodes.
    pub async fn stored_hosts(self, data: &Path) -> Result<StoredHosts> {
        let out = self.ok(&Look::StoredHosts { database: data.join("member/snap/db") }).await?;
        Ok(stored_hosts::parse(&out.stdout))
    }

    /// What kubeadm can do; `None` if it is not installed.
    pub async fn kubeadm(self) -> Result<Option<KubeadmAbilities>> {
        let out = self.find(&Look::KubeadmPhases).await?;
        Ok(out.map(|out| kubeadm::parse(&out.text())))
    }

    /// What kubelet needs of this host, and which of `images` are missing.
    pub async fn node_setup(self, runtime: &Runtime, images: &[String]) -> Result<NodeSetup> {
        let look = Look::NodeSetup { runtime: runtime.clone(), images: images.to_vec() };
        node_setup::parse(&self.ok(&look).await?.text()).ok_or_else(|| self.incomplete(&look))
    }

    /// State of a container, and its view of a file of the host.
    pub async fn container(self, name: &str, file: &Path) -> Result<ContainerState> {
        let look = Look::ContainerState { container: name.to_owned(), file: file.to_owned() };
        Ok(ContainerState::parse(&self.ok(&look).await?.text()))
    }

    pub async fn container_env(self, id: &str, variable: &str) -> Result<Option<String>> {
        let look = Look::ContainerEnv { container: id.to_owned(), variable: variable.to_owned() };
        Ok(self.find(&look).await?.map(|out| out.text().trim().to_owned()))
    }

    /// See [`Look::PodLog`].
    pub async fn pod_log(self, container: &StaticContainer, also_running: bool) -> Result<PodLog> {
        Ok(pod_log::parse(&self.ok(&Look::PodLog { container: container.clone(), also_running }).await?.text()))
    }

    /// Last lines of a container's log, or docker's error; cleaned.
    pub async fn container_log(self, name: &str, lines: u32) -> Result<String> {
        Ok(clean::text(&self.run(&Look::ContainerLog { container: name.to_owned(), lines }).await?.text()))
    }
}

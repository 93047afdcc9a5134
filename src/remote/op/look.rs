//! Operations that only read.

use std::path::PathBuf;

use super::{
    Balancer, Runtime,
    words::{join, list},
};
use crate::remote::script::{pod_log::StaticContainer, processes::Program};

/// An operation that can't change a host. Steps have no other ones. A `unit` has no `.service` at the end; `except`
/// holds absolute paths to leave out, with everything below them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Look {
    /// Prints facts about the host as `key=value` lines; see [`crate::remote::script::facts`] for the keys.
    Facts {
        /// Ports to find listening programs for.
        ports: Vec<u16>,
        /// Directories to report the free space for; if one does not exist, its nearest existing parent counts.
        space: Vec<PathBuf>,
        /// Programs to find the path of.
        programs: Vec<String>,
    },
    /// Prints a file. Exits with status 44 if it does not exist.
    ReadFile {
        path: PathBuf,
    },
    /// Like [`Look::ReadFile`], for content that must not be shown or logged.
    ReadSecret {
        path: PathBuf,
    },
    /// Prints one line per path: `type mode user group size mtime sha256 path`. The type is `absent` if the path does
    /// not exist; sha256 is `-` for anything but a file. For a link, all values are those of its target, with `link:`
    /// before the type; `link` alone means a broken link.
    Stat {
        paths: Vec<PathBuf>,
    },
    /// Lists all entries below a directory in the format of [`Look::Stat`]; prints nothing if it does not exist.
    ListTree {
        dir: PathBuf,
    },
    /// Like [`Look::Stat`] for `paths`, then like [`Look::ListTree`] for each of the `trees`, in little time: it stops after
    /// [`MOST_ENTRIES`](crate::remote::script::stat::MOST_ENTRIES) and one more, and large files have no sha256.
    StatSmall {
        paths: Vec<PathBuf>,
        trees: Vec<PathBuf>,
    },
    /// Lists the names in a directory, one per line; prints nothing if it does not exist.
    ListDir {
        dir: PathBuf,
    },
    /// Lists a directory with times, checksums and the targets of links;
    /// [`parse_listing`](crate::remote::script::tree::parse_listing) parses the output. Prints nothing if the directory does not
    /// exist.
    ListEntries {
        dir: PathBuf,
        except: Vec<PathBuf>,
    },
    /// Lists the text files below some directories that contain one of the words, one path per line. Skips missing
    /// directories. The words are literal texts, not patterns.
    FindMentions {
        roots: Vec<PathBuf>,
        except: Vec<PathBuf>,
        words: Vec<String>,
    },
    /// Prints a directory as a tar stream, with owners, modes, links, times and extended attributes. Leaves out
    /// sockets, pipes, devices and other file systems. Exits with status 44 if the directory does not exist.
    PackTree {
        path: PathBuf,
        except: Vec<PathBuf>,
    },
    /// Prints `ActiveState=…`, `SubState=…`, `MainPID=…`, `NRestarts=…`, `Result=…` and `LoadState=…` from
    /// `systemctl show`, then the answer of `systemctl is-enabled` as `UnitFileState=…`.
    UnitState {
        unit: String,
    },
    /// Prints the last lines of a unit's journal.
    UnitLog {
        unit: String,
        lines: u32,
    },
    /// Prints the last lines of a unit's journal, and follows it until the channel closes. Timestamps have the format
    /// `short-iso-precise`, or `short-iso` before systemd 234.
    FollowLog {
        unit: String,
        lines: u32,
    },
    /// Prints the ports that a running firewalld or ufw does not allow yet, one per line.
    PortsMissing {
        ports: Vec<u16>,
    },
    /// Prints the rules of firewalld and ufw; [`Rules::parse`](crate::remote::script::firewall::Rules::parse) parses them.
    FirewallRules,
    /// Prints the rules of iptables and nftables; [`Filter::parse`](crate::remote::script::filter::Filter::parse) parses them.
    PacketFilter,
    /// Prints the NAT rules for the connections of the host itself, as `iptables -S` does.
    Redirects,
    /// Lists the main processes of nginx and haproxy; [`parse`](crate::remote::script::proxy::parse) parses the output.
    Proxies,
    /// Finds programs with their versions and packages; [`parse_programs`](crate::remote::script::package::parse_programs)
    /// parses the output.
    FindPrograms {
        programs: Vec<String>,
    },
    /// Prints `phase=WORDS` for each [`JoinPhase`](super::JoinPhase) that kubeadm can run on its own, then `super-admin=1`
    /// if it creates that kubeconfig. Exits with status 44 if kubeadm is not installed.
    KubeadmPhases,
    /// Sends traffic from some pods of the host; [`parse`](crate::remote::script::traffic::parse) parses the output.
    PodTraffic {
        goals: Vec<crate::remote::script::traffic::Goal>,
    },
    /// Prints the counters of the iptables rules that drop packets;
    /// [`parse_drops`](crate::remote::script::traffic::parse_drops) parses the output.
    Drops,
    /// Prints the usage of the fullest file system of these directories;
    /// [`parse`](crate::remote::script::disk_usage::parse) parses the output.
    DiskUsage {
        dirs: Vec<PathBuf>,
    },
    /// Prints the manifest that kubeadm would write, with a dry run in a temporary directory. `config` has no secrets. Exits
    /// with status 44 if kubeadm cannot do that.
    KubeadmManifest {
        program: Program,
        config: String,
    },
    /// [`parse`](crate::remote::script::probation::parse) parses the output. Exits with status 44 if the process has ended.
    TestStart(Box<super::TestStart>),
    /// [`HostReader::boot`](crate::remote::HostReader::boot) parses the output.
    Boot(super::BootQuestion),
    Upgrade(Box<super::UpgradeLook>),
    /// Prints the objects that kubeadm would create for an add-on. `config` has no secrets. Needs kubeadm 1.25 or later.
    KubeadmAddon {
        name: &'static str,
        config: String,
    },
    /// Prints what kubelet needs of its host, and which of these images the runtime lacks; see
    /// [`crate::remote::script::node_setup`] for the keys.
    NodeSetup {
        runtime: Runtime,
        images: Vec<String>,
    },
    /// Prints the output of `etcd --version`. Exits with status 44 if the binary does not exist in the directory `bin`.
    EtcdVersion {
        bin: PathBuf,
    },
    /// Runs `snapshot status -w json` with `etcdutl` if it exists in the directory `bin`, else with `etcdctl`. Prints
    /// `{"hash":…,"revision":…,"totalKey":…,"totalSize":…}`.
    SnapshotStatus {
        bin: PathBuf,
        path: PathBuf,
    },
    /// Lists the processes of these programs with their arguments, ports and cgroups;
    /// [`parse_processes`](crate::remote::script::processes::parse_processes) parses the output.
    Components {
        programs: Vec<Program>,
    },
    /// Measures for a second what the host and these processes use and wait for, and prints the limits of their cgroups;
    /// [`parse`](crate::remote::script::resources::parse) parses the output.
    Resources {
        pids: Vec<u32>,
    },
    /// Lists the processes that mount or name these files, and those of static pods;
    /// [`parse`](crate::remote::script::holders::parse) parses the output.
    Holders {
        files: Vec<PathBuf>,
    },
    /// Prints the home directories of root and of the user who has logged in, one per line.
    Homes,
    /// Prints the users and groups that have one of these names or IDs; [`parse`](crate::remote::script::accounts::parse)
    /// parses the output.
    Accounts {
        keys: Vec<String>,
    },
    /// Prints each user and group that owns `/`, one of the `paths` or an entry of the `trees`, like [`Look::Accounts`].
    Owners {
        paths: Vec<PathBuf>,
        trees: Vec<PathBuf>,
        except: Vec<PathBuf>,
    },
    /// Prints the state of a container and its view of a host file that is mounted into it;
    /// [`ContainerState::parse`](crate::remote::ContainerState::parse) parses the output.
    ContainerState {
        container: String,
        file: PathBuf,
    },
    /// Prints the value of an environment variable of a container. Exits with status 44 if the container or the
    /// variable does not exist. The id of the container has no prefix of the runtime (`docker://`).
    ContainerEnv {
        container: String,
        variable: String,
    },
    /// Prints the last log lines of a container.
    ContainerLog {
        container: String,
        lines: u32,
    },
    /// Prints whether a container of a static pod runs. If it does not, or with `also_running`, prints the logs of its last
    /// two starts; [`parse`](crate::remote::script::pod_log::parse) parses the output.
    PodLog {
        container: StaticContainer,
        also_running: bool,
    },
    /// Prints the last log lines of static pods, and follows them until the channel closes or a container is replaced.
    /// The components are names in `kube-system`, such as `kube-apiserver`. Prints a `file COMPONENT PATH` line for each
    /// log file, then log lines in the format of the runtime (docker's JSON or the CRI's), with `==> PATH <==` before
    /// lines of another file, as `tail` does. Exits with status 44 if none of the containers runs.
    FollowPods {
        components: Vec<String>,
        lines: u32,
    },
    /// Prints the parts of etcd's database file that have the addresses of members and nodes, one per line. A newline in
    /// the file becomes the byte 1. Exits with status 44 if the file does not exist.
    StoredHosts {
        database: PathBuf,
    },
    /// Prints the first bytes of the write-ahead log in etcd's data directory, in hex;
    /// [`StoredMember::parse`](crate::remote::etcd::wal::StoredMember::parse) parses them. Exits with status 44 if the
    /// directory has no data.
    StoredMember {
        data: PathBuf,
        wal: Option<PathBuf>,
    },
    /// Lists the database in etcd's directory `data`, the `named` files, and the databases and snapshots in `backups` and in
    /// other usual places; [`parse`](crate::remote::script::databases::parse) parses the output.
    FindDatabases {
        data: PathBuf,
        backups: PathBuf,
        named: Vec<PathBuf>,
    },
    /// Prints these bytes of a file, which can be secret. Exits with status 44 if it does not exist.
    ReadParts {
        path: PathBuf,
        parts: Vec<std::ops::Range<u64>>,
    },
    /// Prints the addresses that the host announces, as `INTERFACE ADDRESS/PREFIX` lines.
    Addresses,
    /// Lets haproxy or keepalived test its files. Prints nothing if they pass, or else a checksum of the complaints:
    /// keepalived also fails for warnings that it runs with.
    BalancerComplaints {
        balancer: Balancer,
    },
    /// Prints the addresses of a host name, one per line; prints nothing if it has none.
    Resolve {
        name: String,
    },
    /// Lists the run logs that a master keeps, as `SIZE NAME` lines.
    History,
    /// Runs several operations that need no time; [`split`](crate::remote::script::shell::split) finds their answers. The mark is
    /// a word that no host knows before.
    Several {
        looks: Vec<Look>,
        mark: String,
    },
    /// Does nothing, but only succeeds when no earlier command still changes something on the host.
    Idle,
}

impl Look {
    /// In seconds; see [`Op::deadline`](super::Op::deadline).
    pub(super) fn deadline(&self) -> u64 {
        match self {
            Self::ContainerState { .. } | Self::PodLog { .. } | Self::Holders { .. } => 30,
            Self::FindPrograms { .. }
            | Self::FirewallRules
            | Self::PacketFilter
            | Self::Owners { .. }
            | Self::KubeadmPhases
            | Self::KubeadmAddon { .. }
            | Self::KubeadmManifest { .. }
            | Self::TestStart(_)
            | Self::Boot(_)
            | Self::Upgrade(_)
            | Self::DiskUsage { .. }
            | Self::Several { .. }
            | Self::Idle => 60,
            Self::FindMentions { .. } | Self::StoredHosts { .. } | Self::StatSmall { .. } => 120,
            Self::ListEntries { .. } | Self::NodeSetup { .. } => 300,
            Self::SnapshotStatus { .. } => 600,
            Self::PackTree { .. } => 1800,
            Self::FollowLog { .. } | Self::FollowPods { .. } => 24 * 3600,
            _ => 20,
        }
    }

    /// One line for the log; never includes file content.
    pub fn summary(&self) -> String {
        match self {
            Self::Facts { .. } => trs!("read system information").into(),
            Self::ReadFile { path } => tr!("read {path}", path = path.display()),
            Self::FindDatabases { .. } => tr!("search for etcd data and snapshots"),
            Self::ReadSecret { path } | Self::ReadParts { path, .. } => {
                tr!("read {path} (into memory only)", path = path.display())
            }
            Self::Stat { paths } | Self::StatSmall { paths, .. } => tr!("stat {paths}", paths = list(paths)),
            Self::ListTree { dir } => tr!("list {dir}", dir = dir.display()),
            Self::ListDir { dir } => tr!("list the names in {dir}", dir = dir.display()),
            Self::ListEntries { dir, .. } => tr!("list {dir} with checksums", dir = dir.display()),
            Self::FindMentions { roots, words, .. } => {
                tr!("search {roots} for {words}", words = words.join(", "), roots = list(roots))
            }
            Self::PackTree { path, .. } => tr!("pack {root}", root = path.display()),
            Self::UnitState { unit } => tr!("read the state of {unit}.service", unit),
            Self::UnitLog { unit, lines } => {
                tr!("read the last {lines} journal lines of {unit}.service", lines, unit)
            }
            Self::FollowLog { unit, .. } => tr!("follow the journal of {unit}.service", unit),
            Self::PortsMissing { ports } => tr!("check whether TCP ports {ports} are open", ports = join(ports)),
            Self::FindPrograms { programs } => tr!("find binaries: {programs}", programs = programs.join(", ")),
            Self::FirewallRules | Self::PacketFilter | Self::Redirects | Self::Drops => {
                trs!("read the firewall rules").into()
            }
            Self::Proxies => tr!("list processes: {programs}", programs = "nginx, haproxy"),
            Self::KubeadmAddon { name, .. } => tr!("print the objects that kubeadm creates for {name}", name),
            Self::KubeadmManifest { program, .. } => {
                tr!("print the manifest that kubeadm generates for {name}", name = program.name())
            }
            Self::TestStart(test) => tr!("test the settings with a temporary {name}", name = test.program.name()),
            Self::Upgrade(look) => look.summary(),
            Self::Boot(_) => trs!("read what starts at boot").into(),
            Self::PodTraffic { .. } => trs!("send test traffic from pods").into(),
            Self::DiskUsage { dirs } => tr!("measure the disk usage of {dirs}", dirs = list(dirs)),
            Self::KubeadmPhases => trs!("list the phases that kubeadm supports").into(),
            Self::NodeSetup { .. } => trs!("check the container runtime, its images and the kernel settings").into(),
            Self::EtcdVersion { bin } => tr!("read the version of {bin}/etcd", bin = bin.display()),
            Self::SnapshotStatus { path, .. } => tr!("read the status of snapshot {path}", path = path.display()),
            Self::Components { programs } => {
                let names: Vec<_> = programs.iter().map(|p| p.name()).collect();
                tr!("list processes: {programs}", programs = names.join(", "))
            }
            Self::Resources { .. } => trs!("measure the load and read the limits of the components").into(),
            Self::Holders { .. } => trs!("list the processes that mount or reference certificates").into(),
            Self::Accounts { keys } => tr!("look up the users and groups {keys}", keys = keys.join(", ")),
            Self::Owners { .. } => tr!("list the owners of the files to copy"),
            Self::History => trs!("list the run logs").into(),
            Self::Homes => trs!("read the home directories").into(),
            Self::ContainerState { container, file } => {
                tr!("check container {container} and its {file}", container, file = file.display())
            }
            Self::ContainerEnv { container, variable } => tr!(
                "read {variable} of container {take}",
                variable,
                take = container.chars().take(12).collect::<String>()
            ),
            Self::ContainerLog { container, lines } => {
                tr!("read the last {lines} log lines of container {container}", lines, container)
            }
            Self::PodLog { container, .. } => tr!("read the state and the log of pod {pod}", pod = container.pod),
            Self::FollowPods { components, .. } => {
                tr!("follow the logs of {components}", components = components.join(", "))
            }
            Self::StoredHosts { database } => tr!("search {path} for members and nodes", path = database.display()),
            Self::StoredMember { data, .. } => tr!("read the member ID in {path}", path = data.display()),
            Self::Addresses => trs!("list the IP addresses").into(),
            Self::BalancerComplaints { balancer } => tr!("test the configuration of {name}", name = balancer.name()),
            Self::Resolve { name } => tr!("resolve {name}", name),
            Self::Several { looks, .. } => looks.iter().map(Self::summary).collect::<Vec<_>>().join("; "),
            Self::Idle => trs!("wait for earlier commands to finish").into(),
        }
    }
}

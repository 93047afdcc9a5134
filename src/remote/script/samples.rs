//! Renders a sample of every operation and checks its syntax. If `BANISTER_RENDERED_SCRIPTS` names a directory, the scripts
//! are also written there for shellcheck, which then finds any variable that a script uses but does not get.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use super::{
    firewall::{Protections, Rule},
    holders::PodContainer,
    lock::{Holder, Over},
    package::{Manager, Package},
    pod_log::StaticContainer,
    processes::Program,
};
use crate::remote::op::{
    Balancer, ConfPath, Content, Do, EtcdctlAccess, FirstMember, JoinPhase, Look, Owner, Put, RestoreOp, Runtime,
    Starter, UnitVerb,
};

fn check_syntax(name: &str, script: &str) {
    let out = Command::new("sh").args(["-n", "-c", script]).output().unwrap();
    assert!(out.status.success(), "{name}: {}\n{script}", String::from_utf8_lossy(&out.stderr));
}

/// Checks the syntax of a rendered script, and saves it for shellcheck.
pub fn check(name: &str, script: &str) {
    check_syntax(name, script);
    if let Some(dir) = std::env::var_os("BANISTER_RENDERED_SCRIPTS") {
        fs::create_dir_all(&dir).unwrap();
        fs::write(Path::new(&dir).join(format!("{name}.sh")), script).unwrap();
    }
}

/// Returns the name, the script and the short form of each sample. The samples also form a `match`, so
/// a missing variant does not compile.
macro_rules! every_variant {
    ($kind:ident: $($variant:ident $({ $($fields:tt)* })? $(($value:expr))?,)+) => {{
        let name = |op: &$kind| match op { $($kind::$variant { .. } => stringify!($variant),)+ };
        [$($kind::$variant $({ $($fields)* })? $(($value))?,)+].iter().map(|op| (name(op), op.script(), Vec::from_iter(op.short()))).collect()
    }};
}

type Samples = Vec<(&'static str, String, Vec<String>)>;

const STAGE: crate::remote::op::Stage =
    crate::remote::op::Stage { is_etcd: false, version: crate::remote::etcd::Version(1, 36, 3) };

/// A word that needs quotes.
fn word() -> String {
    "it's a word".into()
}

/// A path that needs quotes.
fn path(name: &str) -> PathBuf {
    Path::new("/sample/it's here").join(name)
}

/// The arguments that decide which files and variables a script consists of.
struct Setup {
    program: Program,
    starter: Starter,
    manager: Manager,
    /// Whether flags are set, and optional arguments and lists have a value.
    is_full: bool,
}

impl Setup {
    fn optional<T>(&self, value: T) -> Option<T> {
        self.is_full.then_some(value)
    }

    fn list<T>(&self, values: [T; 2]) -> Vec<T> {
        if self.is_full { values.into() } else { Vec::new() }
    }

    fn paths(&self) -> Vec<PathBuf> {
        self.list([path("dir"), path("file")])
    }

    fn runtime(&self) -> Runtime {
        self.optional("unix:///sample/containerd.sock".into()).map_or(Runtime::Dockershim, Runtime::Cri)
    }

    fn balancer(&self) -> Balancer {
        Balancer {
            program: self.program,
            executable: self.program.name().into(),
            arguments: self.list(["-g".into(), word()]),
            starter: self.starter.clone(),
            files: ["file", "other"]
                .map(|name| ConfPath { on_host: path(name), seen_as: Path::new("/").join(name) })
                .into(),
        }
    }

    fn looks(&self) -> Samples {
        let except = || self.list([path("dir/[a]"), path("dir/member")]);
        let words = || vec![word(), "kubelet".into()];
        let container = StaticContainer { namespace: "kube-system".into(), pod: "etcd".into(), container: word() };
        every_variant! { Look:
                   Facts { ports: self.list([22, 2379]), space: self.paths(), programs: words() },
                   ReadFile { path: path("file") },
                   ReadSecret { path: path("file") },
                   Stat { paths: self.paths() },
                   ListTree { dir: path("dir") },
                   StatSmall { paths: self.paths(), trees: self.paths() },
                   ListDir { dir: path("dir") },
                   ListEntries { dir: path("dir"), except: except() },
                   FindMentions { roots: self.paths(), except: except(), words: words() },
                   PackTree { path: path("dir"), except: except() },
                   UnitState { unit: word() },
                   UnitLog { unit: word(), lines: 5 },
                   FollowLog { unit: word(), lines: 5 },
                   PortsMissing { ports: self.list([22, 2379]) },
                   FirewallRules,
        PacketFilter,
        Resources { pids: vec![1, 2] },
        Redirects,
                   Proxies,
                   FindPrograms { programs: words() },
                   KubeadmPhases,
                   PodTraffic { goals: vec![super::traffic::Goal { address: [10, 96, 0, 10].into(), port: 53, packet: vec![0, 1] }] },
                   Drops,
                   History,
                   DiskUsage { dirs: vec!["/var/lib/kubelet".into()] },
                   Upgrade(Box::new(if self.is_full {
                       crate::remote::op::UpgradeLook::Offered { minors: vec![36] }
                   } else {
                       crate::remote::op::UpgradeLook::Kubeadm { stage: STAGE, is_exact: true, manifest: None, config: word() }
                   })),
                   Boot(crate::remote::op::BootQuestion { units: vec![word()], dirs: vec![path("dir")], lists_updates: self.is_full }),
                   TestStart(Box::new(crate::remote::op::TestStart {
                       program: Program::Scheduler,
                       pid: 7,
                       etcd_pid: None,
                       address: [10, 0, 0, 1].into(),
                       without: vec!["v".into()],
                       arguments: vec!["--v=2".into()],
                       files: Vec::new(),
                       until: "Serving securely",
                   })),
                   KubeadmManifest { program: Program::Scheduler, config: "kind: ClusterConfiguration".into() },
                   KubeadmAddon { name: "coredns", config: "kind: ClusterConfiguration".into() },
                   NodeSetup { runtime: self.runtime(), images: words() },
                   EtcdVersion { bin: path("bin") },
                   SnapshotStatus { bin: path("bin"), path: path("file") },
                   Components { programs: Program::ALL.into() },
                   Holders { files: self.paths() },
                   Homes,
                   Accounts { keys: words() },
                   Owners { paths: self.paths(), trees: self.paths(), except: except() },
                   ContainerState { container: word(), file: path("file") },
                   ContainerEnv { container: word(), variable: "ETCD_NAME".into() },
                   ContainerLog { container: word(), lines: 5 },
                   PodLog { container, also_running: self.is_full },
                   FollowPods { components: words(), lines: 5 },
                   StoredHosts { database: path("file") },
                   StoredMember { data: path("dir"), wal: self.optional(path("wal")) },
                   FindDatabases { data: path("dir"), backups: path("kept"), named: self.paths() },
                   ReadParts { path: path("file"), parts: self.list([0..2, 5..9]) },
                   Addresses,
                   BalancerComplaints { balancer: self.balancer() },
                   Resolve { name: word() },
                   Several { looks: vec![Look::Stat { paths: self.paths() }, Look::Addresses], mark: word() },
                   Idle,
               }
    }

    fn changes(&self) -> Samples {
        let holder = || Holder { run: "this".into(), who: word(), pid: 7, machine: "jump".into() };
        let rules = || Rule::opening(2379, Protections { firewalld: self.is_full, ..Protections::ALL }).collect();
        let protections = Protections { firewalld: self.is_full, ufw: !self.is_full, selinux: self.is_full };
        let access =
            EtcdctlAccess { bin: path("bin"), endpoint: word(), ca: path("ca"), cert: path("cert"), key: path("key") };
        let container = PodContainer { namespace: "kube-system".into(), pod: "etcd-m1".into(), name: "etcd".into() };
        let addresses = vec![[192, 0, 2, 1].into(), [192, 0, 2, 2].into()];
        every_variant! { Do:
            MakeDir { path: path("new/dir"), mode: 0o750, owner: Owner::root() },
            RemoveFiles { paths: self.paths() },
            RemoveTree { path: path("dir") },
            RemoveEmptyDir { path: path("dir") },
            Link { path: path("link"), target: path("file") },
            SetAside { dir: path("dir"), to: path("kept/dir") },
            MoveToBackup { path: path("dir"), backup: path("kept/dir") },
            RestoreFile { path: path("file"), backup: path("kept/file") },
            BackupTrees { from: self.paths(), except: path("dir/member"), to: path("kept/all") },
            PlaceTree { path: path("dir"), kept: path("kept/dir") },
            RestoreTree { path: path("dir"), kept: path("kept/dir") },
            Systemctl { verb: UnitVerb::Start, unit: word() },
            StopUnit { unit: word() },
            DaemonReload,
            SetHostname { name: word() },
            AddUser { name: word(), home: path("dir") },
            RemoveUser { name: word() },
            AddGroup { name: word() },
            RemoveGroup { name: word() },
            FirewallOff(protections),
            FirewallOn(protections),
            AddRules { rules: rules() },
            RemoveRules { rules: rules() },
            OpenPorts { ports: self.list([22, 2379]) },
            ClosePorts { ports: self.list([22, 2379]) },
            InstallPackages { manager: self.manager, packages: vec![Package { name: word(), version: "1".into() }] },
            RemovePackages { manager: self.manager, packages: vec![word()] },
            SnapshotSave { access, path: path("kept/file") },
            SnapshotTrial { bin: path("bin"), path: path("file"), scratch: path("scratch") },
            Restore { part: Box::new(RestoreOp::LaunchUnit { unit: word() }) },
            TlsTestEtcd {
                bin: path("bin"),
                user: "root".into(),
                scratch: path("scratch"),
                peer_url: "https://[::1]:2380".into(),
                client_url: "https://[::1]:2379".into(),
                ca: path("ca"),
                peer: (path("peer.crt"), path("peer.key")),
                server: (path("server.crt"), path("server.key")),
            },
            EndContainer { container },
            RestartContainer { container: word() },
            RestartPod { manifest: path("manifest"), program: self.program, seconds: 2 },
            UnparkManifest { manifest: path("manifest") },
            StopPods,
            Upgrade {
                part: Box::new(if self.is_full {
                    crate::remote::op::UpgradeOp::Fetch { stage: STAGE, programs: vec!["kubeadm".into()] }
                } else {
                    crate::remote::op::UpgradeOp::Install { stage: STAGE, target: path("kubelet"), tools: Vec::new() }
                }),
            },
            Reboot {
                shutdown: crate::remote::op::Shutdown {
                    round: 7,
                    stops: vec![crate::remote::op::Stop { program: self.program, unit: self.optional(word()), grace: 3 }],
                },
            },
            RunCommand { command: "true".into() },
            PullImage { runtime: self.runtime(), image: word() },
            RemoveImage { runtime: self.runtime(), image: word() },
            KubeadmJoin { phase: JoinPhase::Certificates, config: path("file") },
            StartBalancer { balancer: self.balancer() },
            StopBalancer { balancer: self.balancer(), addresses, is_pause: self.is_full },
            PauseServer { balancer: self.balancer(), path: path("file"), server: "192.0.2.3:6443".into() },
            ResumeServer { balancer: self.balancer() },
            RestoreBalancerFile {
                path: path("file"),
                backup: path("kept/file"),
                balancer: self.optional(self.balancer()),
            },
            RestartProcess { program: Program::Etcd, unit: self.optional(word()), pid: 7, start: 9, grace: 3 },
            Redirect { old: [10, 0, 0, 1].into(), new: [10, 0, 0, 2].into(), port: 2380, is_on: self.is_full },
            Timer {
                verb: if self.is_full { crate::remote::op::TimerVerb::Start } else { crate::remote::op::TimerVerb::Fire },
                timer: Box::new(crate::remote::op::RollbackTimer {
                    seconds: 180,
                    files: vec!["/etc/kubernetes/manifests/kube-scheduler.yaml".into()],
                    units: vec!["kubelet".into()],
                    pods: vec![Program::Scheduler],
                }),
            },
            SetSysctl { setting: crate::remote::op::Sysctl::Forward, is_on: self.is_full },
            SetNonlocalBind { is_ipv6: self.is_full, is_on: true },
            AcquireLock { holder: holder(), lease: 60, over: self.optional(Over { run: "other".into(), dead: true }) },
            RenewLock { holder: holder(), lease: 60 },
            ReleaseLock { run: "this".into() },
        }
    }

    fn puts(&self) -> Samples {
        let content = || Content::Text("new".into());
        let backup = || self.optional(path("kept/file"));
        let mode = 0o640;
        every_variant! { Put:
            WriteFile { path: path("file"), content: content(), mode, owner: Owner::root(), backup: backup() },
            ReceiveFile { path: path("new"), mode, owner: Owner::root(), sha256: content().sha256(), backup: backup() },
            KeepHistory { name: word(), offset: 2, content: "new".into() },
            UnpackTree { path: path("dir") },
            TestNginx { container: word(), file: path("file"), content: "new".into() },
            WriteFiles {
                files: vec![crate::remote::op::FileWrite {
                    path: path("file"),
                    content: content(),
                    mode,
                    owner: Owner::root(),
                    backup: path("kept/file"),
                }],
            },
            ReloadNginx {
                container: word(),
                path: path("file"),
                content: content(),
                mode,
                owner: Owner::root(),
                backup: path("kept/file"),
            },
            ReloadBalancer {
                balancer: self.balancer(),
                path: path("file"),
                content: content(),
                mode,
                owner: Owner::root(),
                backup: path("kept/file"),
                tolerated: self.optional(word()),
            },
        }
    }

    fn restores(&self) -> Samples {
        let wal = || self.optional(path("wal"));
        let member = || FirstMember {
            name: "m1".into(),
            peer_urls: vec!["https://[::1]:2380".into()],
            token: word(),
            revision: 1000,
            owner: Owner::root(),
        };
        every_variant! { RestoreOp:
            CopyTools { image: word(), pid: self.optional(7), bin: path("tools") },
            SnapshotOfData { bin: path("bin"), member: path("dir/member"), wal: wal(), path: path("new"), commit: None, skips_log: false },
            Stage {
                bin: path("bin"),
                snapshot: path("file"),
                data: path("dir"),
                member: member(),
                count: path("count"),
                quota: self.optional(1 << 30),
                clears_corrupt: self.is_full,
            },
            TestStaged { bin: path("bin"), data: path("dir"), member: member(), count: path("count") },
            WriteRevision { data: path("dir"), offset: 2, revision: 1000 },
            DropStaged { data: path("dir") },
            Place { data: path("dir"), wal: wal(), kept: path("dir/old") },
            Unplace { data: path("dir"), wal: wal(), kept: path("dir/old") },
            EndProcess { program: self.optional(Program::Etcd).unwrap_or(Program::Apiserver), pid: 7, start: 22 },
            KillUnit { unit: word() },
            LaunchUnit { unit: word() },
        }
    }
}

#[test]
fn the_script_of_every_operation_is_valid_shell() {
    let pod = Starter::Pod(path("manifest"));
    let setups = [
        Setup { program: Program::Haproxy, starter: Starter::Unit(word()), manager: Manager::Apt, is_full: true },
        Setup { program: Program::Haproxy, starter: pod.clone(), manager: Manager::Dnf, is_full: true },
        Setup { program: Program::Keepalived, starter: pod, manager: Manager::Yum, is_full: false },
        Setup { program: Program::Nginx, starter: Starter::Container, manager: Manager::Apt, is_full: true },
    ];
    let mut seen = std::collections::BTreeSet::new();
    for (index, setup) in setups.iter().enumerate() {
        for (name, script, short) in [setup.looks(), setup.changes(), setup.puts(), setup.restores()].concat() {
            if seen.insert((name, script.clone())) {
                check(&format!("{name}-{index}"), &script);
                check_syntax(name, &short.join("\n"));
                let mut commands = script.split(['\n', ';', '&', '|']).map(str::trim);
                assert!(commands.all(|command| command != "sync"), "{name} waits for unrelated file systems");
                let syncs = ["sync_files ", "sync_dirs ", "sync_tree "].iter().any(|call| script.contains(call));
                assert!(!syncs || script.contains("sync_files()"), "{name} lacks lib/sync.sh");
            }
        }
    }
}

//! Operations that change a host and carry no content.

use std::{net::IpAddr, path::PathBuf};

use serde::{Deserialize, Serialize};

use super::{
    Balancer, EtcdctlAccess, JoinPhase, Owner, Runtime, UnitVerb,
    words::{join, list, octal},
};
use crate::remote::script::{
    firewall::{Protections, Rule},
    holders::PodContainer,
    lock::{Holder, Over},
    package::{Manager, Package},
    processes::Program,
    tree::staging,
};

/// An operation that changes a host. It holds only names and paths, so the run log can record it, and it can be an undo:
/// the names of variants and fields are part of that format. A `unit` has no `.service` at the end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "undo", rename_all = "kebab-case")]
pub enum Do {
    // ---- files -------------------------------------------------------------------------------------------------
    /// Creates a directory and its parents; sets mode and owner only on the directory itself.
    MakeDir { path: PathBuf, mode: u32, owner: Owner },
    /// Removes files; ignores missing ones.
    RemoveFiles { paths: Vec<PathBuf> },
    /// Removes a directory and everything in it. The script fails for `/`, a top-level directory and a relative path.
    RemoveTree { path: PathBuf },
    /// Removes a directory if it is empty; otherwise does nothing.
    RemoveEmptyDir { path: PathBuf },
    /// Makes `path` a symbolic link to `target`. Replaces a link, but no file.
    Link { path: PathBuf, target: PathBuf },
    /// Moves the content of a directory to another directory, so that nothing is lost, and leaves the first one empty.
    SetAside { dir: PathBuf, to: PathBuf },
    /// Moves a directory to `backup`, or to `backup.2` and so on if that exists. Does nothing if it is missing.
    MoveToBackup { path: PathBuf, backup: PathBuf },
    /// Restores a file from the backup that [`Put::WriteFile`](super::Put::WriteFile) created (atomically, with owner
    /// and mode). Removes the file if the backup says that there was none. Exits with status 44 if there is no backup:
    /// the file was never changed.
    RestoreFile { path: PathBuf, backup: PathBuf },
    /// Copies files and directories to a new directory (mode 0700), writes `SHA256SUMS` there and verifies it. Skips
    /// missing ones. If a path is a link, copies its target. Leaves out the directory `except`: a live database must not
    /// be copied file by file.
    BackupTrees { from: Vec<PathBuf>, except: PathBuf, to: PathBuf },
    /// Moves the [`staging`] directory of a tree into place and keeps the old tree as `kept`; an existing backup is never
    /// overwritten. `KEPT.absent` means that there was no old tree.
    PlaceTree { path: PathBuf, kept: PathBuf },
    /// Undoes [`Do::PlaceTree`]; does nothing if no tree was moved into place.
    RestoreTree { path: PathBuf, kept: PathBuf },

    /// Controls the timer that rolls back an unconfirmed change of files.
    Timer { verb: super::TimerVerb, timer: Box<super::RollbackTimer> },

    // ---- host --------------------------------------------------------------------------------------------------
    /// Runs one `systemctl` command on a unit.
    Systemctl { verb: UnitVerb, unit: String },
    /// Stops and disables a unit, and clears its failed state. Always succeeds, because the unit may not exist.
    StopUnit { unit: String },
    /// Returns before the host goes down.
    Reboot { shutdown: super::Shutdown },
    /// Runs a shell command of the operator, which cannot update the packages of Kubernetes, etcd or the runtime by accident.
    RunCommand { command: String },
    /// Runs `systemctl daemon-reload`.
    DaemonReload,
    /// Sets the static hostname.
    SetHostname { name: String },
    /// Creates a system user and a group of the same name without login, unless they exist. Does not create the home
    /// directory.
    AddUser { name: String, home: PathBuf },
    /// Removes a user and its group if they are local; keeps those of a directory service.
    RemoveUser { name: String },
    /// Creates a system group, unless it exists.
    AddGroup { name: String },
    /// Removes a group if it is local.
    RemoveGroup { name: String },
    /// Turns off these firewalls, and makes SELinux permissive, now and after a reboot. Skips parts that are missing or
    /// already off.
    FirewallOff(Protections),
    /// The reverse of [`Do::FirewallOff`].
    FirewallOn(Protections),
    /// Adds rules to firewalld or ufw, now and after a reboot. The firewall can be off.
    AddRules { rules: Vec<Rule> },
    /// Undoes [`Do::AddRules`].
    RemoveRules { rules: Vec<Rule> },
    /// Opens TCP ports in a running firewalld or ufw, now and after a reboot.
    OpenPorts { ports: Vec<u16> },
    /// Undoes [`Do::OpenPorts`].
    ClosePorts { ports: Vec<u16> },
    /// Adds or removes a NAT rule that sends this host's connections to a TCP port of `old` to `new` instead. A reboot removes it.
    Redirect { old: IpAddr, new: IpAddr, port: u16, is_on: bool },
    /// Installs packages in exactly these versions, if possible without starting their services.
    InstallPackages { manager: Manager, packages: Vec<Package> },
    /// A part of an upgrade.
    Upgrade { part: Box<super::UpgradeOp> },
    /// Removes packages if they are installed; keeps their configuration.
    RemovePackages { manager: Manager, packages: Vec<String> },

    // ---- etcd's own tools ---------------------------------------------------------------------------------------
    /// Runs `etcdctl snapshot save` on the member's host; the file gets mode 0600.
    SnapshotSave { access: EtcdctlAccess, path: PathBuf },
    /// Restores the snapshot to a scratch directory with the cluster's own binary, which checks the appended sha256.
    /// Prints the status of the restored database like [`Look::SnapshotStatus`](super::Look::SnapshotStatus), and always
    /// removes the scratch directory, which must not exist before. `bin` contains `etcdctl` and `etcdutl`.
    SnapshotTrial { bin: PathBuf, path: PathBuf, scratch: PathBuf },
    /// A part of a restore.
    Restore { part: Box<super::RestoreOp> },
    /// Runs a temporary single-node etcd for the TLS test, until the channel closes. It uses the ports and certificates
    /// of this host, but its own cluster token and a scratch data directory. At the end, prints the last lines of its
    /// log on standard error.
    TlsTestEtcd {
        /// Directory of `etcd`.
        bin: PathBuf,
        /// User that runs etcd.
        user: String,
        /// Scratch directory, removed before and after the test. Only root may have write access to its parent
        /// directory.
        scratch: PathBuf,
        /// `https://ADDRESS:PEER_PORT` to listen on.
        peer_url: String,
        /// `https://ADDRESS:CLIENT_PORT` to listen on.
        client_url: String,
        ca: PathBuf,
        /// Peer certificate and key.
        peer: (PathBuf, PathBuf),
        /// Server certificate and key.
        server: (PathBuf, PathBuf),
    },

    // ---- containers ----------------------------------------------------------------------------------------------
    /// Ends a container of a static pod, so that kubelet starts a new one. Succeeds if it does not run.
    EndContainer { container: PodContainer },
    /// Runs `docker restart`. A reload is not enough: a container sees a replaced single-file mount only after a
    /// restart.
    RestartContainer { container: String },
    /// Makes kubelet restart a static pod: renames its manifest to a dot name, which kubelet ignores, waits until no
    /// process of the program runs, for at most `seconds`, and renames it back, even if the wait fails. This is one script
    /// on the host, so that a broken connection cannot leave a master without its apiserver.
    RestartPod { manifest: PathBuf, program: Program, seconds: u64 },
    /// Ends a process, so that kubelet or its `unit` starts a new one. It is killed after `grace` seconds, because open watches
    /// would keep it for a minute. Does nothing if the ID has another `start` by now.
    RestartProcess { program: Program, unit: Option<String>, pid: u32, start: u64, grace: u32 },
    /// Renames a manifest back if it still has its dot name, for example because the host lost power during a restart.
    UnparkManifest { manifest: PathBuf },
    /// Stops and removes all containers that kubelet created, also those of static pods, and unmounts their volumes: a
    /// stopped kubelet leaves them running. Succeeds if there is no container runtime, or if it does not run.
    StopPods,
    /// Pulls an image from its registry.
    PullImage { runtime: Runtime, image: String },
    /// Undoes [`Do::PullImage`]; does nothing if the runtime does not have the image.
    RemoveImage { runtime: Runtime, image: String },

    /// Runs one phase of `kubeadm join` with this configuration file.
    KubeadmJoin { phase: JoinPhase, config: PathBuf },

    // ---- haproxy, keepalived and kube-vip -----------------------------------------------------------------------------
    /// Starts it, and waits for its process.
    StartBalancer { balancer: Balancer },
    /// Stops it gracefully, and gives up its virtual `addresses`. A pause ends at the latest after
    /// [`PAUSE_SECONDS`](crate::remote::script::balancer::PAUSE_SECONDS). Does not disable a unit.
    StopBalancer { balancer: Balancer, addresses: Vec<IpAddr>, is_pause: bool },
    /// Makes a running haproxy give no new connection to the server with this address in this file, until
    /// [`Do::ResumeServer`] or the end of the pause. The file stays as it is.
    PauseServer { balancer: Balancer, path: PathBuf, server: String },
    /// Does nothing if no server is paused.
    ResumeServer { balancer: Balancer },
    /// Like [`Do::RestoreFile`]; then `balancer` reloads, if it runs. Does nothing if there is no backup.
    RestoreBalancerFile { path: PathBuf, backup: PathBuf, balancer: Option<Balancer> },
    /// Sets the kernel's `ip_nonlocal_bind` until the next boot.
    SetNonlocalBind { is_ipv6: bool, is_on: bool },
    /// Lasts until the next boot.
    SetSysctl { setting: super::Sysctl, is_on: bool },

    // ---- cluster lock: a lease is the number of seconds until the lock expires, unless it is renewed ----------------
    /// Acquires the lock if it is free or may be replaced, and prints it. If another run holds it, prints that lock and
    /// exits with status [`HELD`](crate::remote::script::lock::HELD).
    AcquireLock { holder: Holder, lease: u32, over: Option<Over> },
    /// Renews the lease. Creates the lock again if a reboot has removed it. Exits with status
    /// [`HELD`](crate::remote::script::lock::HELD) if another run holds it now.
    RenewLock { holder: Holder, lease: u32 },
    /// Releases the lock; succeeds if it no longer exists or belongs to another run.
    ReleaseLock { run: String },
}

impl Do {
    /// In seconds; see [`Op::deadline`](super::Op::deadline).
    pub(super) fn deadline(&self) -> u64 {
        match self {
            Self::AcquireLock { .. } | Self::RenewLock { .. } | Self::ReleaseLock { .. } => 10,
            Self::UnparkManifest { .. } => 20,
            Self::Restore { part } => part.deadline(),
            Self::SnapshotTrial { .. } => super::TRIAL_DEADLINE,
            Self::RestartPod { seconds, .. } => seconds + 30,
            Self::RestartProcess { grace, .. } => u64::from(*grace) + 60,
            Self::RestartContainer { .. } => 90,
            Self::Systemctl { .. } | Self::FirewallOff(_) | Self::OpenPorts { .. } | Self::ClosePorts { .. } => 120,
            Self::StartBalancer { .. } | Self::StopBalancer { .. } => 180,
            Self::StopUnit { .. } => 3 * 120,
            Self::BackupTrees { .. }
            | Self::SnapshotSave { .. }
            | Self::TlsTestEtcd { .. }
            | Self::AddRules { .. }
            | Self::RemoveRules { .. }
            | Self::StopPods
            | Self::RemoveImage { .. }
            | Self::KubeadmJoin { .. } => 600,
            Self::InstallPackages { .. }
            | Self::RemovePackages { .. }
            | Self::PullImage { .. }
            | Self::Upgrade { .. } => 1200,
            Self::PlaceTree { .. }
            | Self::RestoreTree { .. }
            | Self::MoveToBackup { .. }
            | Self::SetAside { .. }
            | Self::RunCommand { .. } => 1800,
            _ => 60,
        }
    }

    /// One line for the log.
    pub fn summary(&self) -> String {
        match self {
            Self::MakeDir { path, mode, owner } => {
                let mode = octal(*mode);
                tr!("create directory {path} ({mode} {owner})", path = path.display(), mode, owner)
            }
            Self::RemoveFiles { paths } => tr!("remove {paths}", paths = list(paths)),
            Self::RemoveTree { path } => tr!("remove {path} and its contents", path = path.display()),
            Self::RemoveEmptyDir { path } => tr!("remove {path} if empty", path = path.display()),
            Self::Link { path, target } => format!("ln -s {} {}", target.display(), path.display()),
            Self::SetAside { dir, to } => {
                tr!("move the contents of {dir} to {to}", dir = dir.display(), to = to.display())
            }
            Self::MoveToBackup { path, backup } => {
                tr!("move {path} to {backup}", path = path.display(), backup = backup.display())
            }
            Self::RestoreFile { path, backup } => {
                tr!("restore {path} from {backup}", path = path.display(), backup = backup.display())
            }
            Self::BackupTrees { from, to, .. } => {
                tr!("copy {list} to {to} with checksums", list = list(from), to = to.display())
            }
            Self::PlaceTree { path, kept } => tr!(
                "replace {to} with {root}, and keep the old one as {kept}",
                root = staging(path).display(),
                to = path.display(),
                kept = kept.display()
            ),
            Self::RestoreTree { path, kept } => {
                tr!("restore {root} from {kept}", root = path.display(), kept = kept.display())
            }
            Self::Systemctl { verb, unit } => format!("systemctl {} {unit}.service", verb.word()),
            Self::StopUnit { unit } => {
                ["stop", "disable", "reset-failed"].map(|verb| format!("systemctl {verb} {unit}.service")).join(", ")
            }
            Self::Restore { part } => part.summary(),
            Self::Upgrade { part } => part.summary(),
            Self::Timer { verb, timer } => timer.summary(*verb),
            Self::Reboot { .. } => trs!("stop the components in their order, and reboot").into(),
            Self::RunCommand { command } => tr!("run `{command}`", command),
            Self::DaemonReload => "systemctl daemon-reload".into(),
            Self::SetHostname { name } => tr!("set hostname to {name}", name),
            Self::AddUser { name, .. } => tr!("create system user {name}", name),
            Self::AddGroup { name } => tr!("create system group {name}", name),
            Self::RemoveGroup { name } => tr!("remove group {name}", name),
            Self::RemoveUser { name } => tr!("remove user {name}", name),
            Self::FirewallOff(parts) => tr!("turn off {names}", names = parts.names()),
            Self::FirewallOn(parts) => tr!("turn on {names}", names = parts.names()),
            Self::AddRules { rules } => tr!("add firewall rules: {rules}", rules = join(rules)),
            Self::RemoveRules { rules } => tr!("remove firewall rules: {rules}", rules = join(rules)),
            Self::OpenPorts { ports } => tr!("open TCP ports {ports}", ports = join(ports)),
            Self::ClosePorts { ports } => tr!("close TCP ports {ports}", ports = join(ports)),
            Self::InstallPackages { manager, packages } => {
                let packages: Vec<_> = packages.iter().map(|p| format!("{} {}", p.name, p.version)).collect();
                format!("{} install {}", manager.word(), packages.join(", "))
            }
            Self::RemovePackages { manager, packages } => format!("{} remove {}", manager.word(), packages.join(", ")),
            Self::SnapshotSave { path, .. } => format!("etcdctl snapshot save {}", path.display()),
            Self::SnapshotTrial { path, .. } => tr!("restore {path} to a temporary directory", path = path.display()),
            Self::TlsTestEtcd { peer_url, .. } => {
                tr!("run a temporary single-node etcd on {peer_url}", peer_url)
            }
            Self::EndContainer { container } => {
                tr!("stop container {name} of pod {pod}", name = container.name, pod = container.pod)
            }
            Self::RestartContainer { container } => format!("docker restart {container}"),
            Self::RestartPod { manifest, program, .. } => tr!(
                "restart {program}: rename {manifest} until it has stopped",
                program = program.name(),
                manifest = manifest.display()
            ),
            Self::UnparkManifest { manifest } => tr!("rename {manifest} back", manifest = manifest.display()),
            Self::RestartProcess { program, .. } => tr!("restart {name}", name = program.name()),
            Self::Redirect { old, new, port, is_on: true } => {
                tr!("redirect port {port} of {old} to {new}", port, old, new)
            }
            Self::Redirect { old, .. } => tr!("remove the redirect of {old}", old),
            Self::StopPods => trs!("stop and remove all containers that kubelet created").into(),
            Self::PullImage { image, .. } => tr!("pull image {image}", image),
            Self::RemoveImage { image, .. } => tr!("remove image {image}", image),
            Self::KubeadmJoin { phase, .. } => format!("kubeadm join phase {}", phase.words()),
            Self::StartBalancer { balancer } => tr!("start {name}", name = balancer.name()),
            Self::StopBalancer { balancer, .. } => tr!("stop {name}", name = balancer.name()),
            Self::PauseServer { server, .. } => tr!("reload haproxy without {server}", server),
            Self::ResumeServer { .. } => trs!("reload haproxy with all servers").into(),
            Self::RestoreBalancerFile { path, backup, balancer } => match balancer {
                Some(balancer) => {
                    tr!("restore {path}, and reload {name}", path = path.display(), name = balancer.name())
                }
                None => tr!("restore {path} from {backup}", path = path.display(), backup = backup.display()),
            },
            Self::SetSysctl { setting, is_on } => format!("sysctl {}={}", setting.name(), u8::from(*is_on)),
            Self::SetNonlocalBind { is_ipv6, is_on } => {
                format!("sysctl net.ipv{}.ip_nonlocal_bind={}", if *is_ipv6 { 6 } else { 4 }, u8::from(*is_on))
            }
            Self::AcquireLock { over: None, .. } => trs!("acquire the cluster lock").into(),
            Self::AcquireLock { over: Some(_), .. } => trs!("take over the cluster lock").into(),
            Self::RenewLock { .. } => trs!("renew the cluster lock").into(),
            Self::ReleaseLock { .. } => trs!("release the cluster lock").into(),
        }
    }
}

//! Says for each operation what it stops, replaces or deletes. The matches have no `_`: a new operation does not compile
//! until it is here.

use std::path::{Path, PathBuf};

use super::{Do, JoinPhase, Op, Put, TimerVerb, UnitVerb};
use crate::remote::script::processes::Program;

/// kubeadm has no setting for this directory.
const KUBEADM_MANIFESTS: &str = "/etc/kubernetes/manifests";

/// Something that runs on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Service {
    /// systemd unit, without `.service`.
    Unit(String),
    /// The static pod of one program.
    Pod(Program),
    AllPods,
    Container(String),
    /// haproxy or keepalived, for a change of this file. No master needs such a file to serve.
    Balancer(PathBuf),
    /// The connections from other hosts.
    Network,
    /// Everything on it.
    Host,
}

/// One effect of an operation on its host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Changes the host, but stops, replaces and deletes nothing.
    Adds,
    /// Installs packages, which bring files of their own.
    Installs,
    Uninstalls,
    Renames,
    RemovesUser(String),
    /// `sha256` is `None` if the content is made at run time.
    Writes {
        path: PathBuf,
        sha256: Option<String>,
        backup: Option<PathBuf>,
    },
    /// Replaces a file with its backup, or deletes it if the backup says that there was none.
    Restores {
        path: PathBuf,
        backup: PathBuf,
    },
    /// Deletes a file, or a directory with everything in it.
    Deletes(PathBuf),
    /// Moves a file, a directory or its content to the backup.
    Moves(PathBuf),
    Copies {
        path: PathBuf,
        to: PathBuf,
    },
    /// Replaces a directory, and keeps the old one.
    ReplacesTree(PathBuf),
    /// Deletes a directory, and restores the old one if there was one.
    RestoresTree(PathBuf),
    Restarts(Service),
    /// It stays stopped, now or after the next boot.
    Stops(Service),
}

impl Effect {
    /// Writes content that is made at run time.
    pub fn writes(path: &Path, backup: Option<&Path>) -> Self {
        Self::Writes { path: path.to_owned(), sha256: None, backup: backup.map(Path::to_owned) }
    }

    /// The file or directory that is not the same afterwards.
    pub fn path(&self) -> Option<&Path> {
        match self {
            Self::Writes { path, .. }
            | Self::Restores { path, .. }
            | Self::Deletes(path)
            | Self::Moves(path)
            | Self::ReplacesTree(path)
            | Self::RestoresTree(path) => Some(path),
            Self::Adds
            | Self::Installs
            | Self::Uninstalls
            | Self::Renames
            | Self::RemovesUser(_)
            | Self::Copies { .. }
            | Self::Restarts(_)
            | Self::Stops(_) => None,
        }
    }
}

impl Op {
    /// Empty if it only reads.
    pub fn effects(&self) -> Vec<Effect> {
        match self {
            Self::Look(_) => Vec::new(),
            Self::Do(op) => op.effects(),
            Self::Put(op) => op.effects(),
        }
    }
}

impl Do {
    pub fn effects(&self) -> Vec<Effect> {
        let effect = match self {
            Self::RemoveFiles { paths } => return paths.iter().cloned().map(Effect::Deletes).collect(),
            Self::BackupTrees { from, to, .. } => {
                let below = |path: &Path| to.join(path.strip_prefix("/").unwrap_or(path));
                return from.iter().map(|path| Effect::Copies { path: path.clone(), to: below(path) }).collect();
            }
            Self::Timer { verb: TimerVerb::Fire, timer } => return timer.effects(),
            Self::KubeadmJoin { phase, .. } => return phase.effects(),
            Self::RestoreBalancerFile { path, backup, .. } => {
                let restores = Effect::Restores { path: path.clone(), backup: backup.clone() };
                return vec![restores, Effect::Restarts(Service::Balancer(path.clone()))];
            }
            Self::StopBalancer { balancer, .. } => Effect::Stops(balancer.service()),
            Self::PauseServer { balancer, .. } | Self::ResumeServer { balancer } => {
                Effect::Restarts(balancer.service())
            }
            Self::RemoveTree { path } => Effect::Deletes(path.clone()),
            Self::SetAside { dir: path, .. } | Self::MoveToBackup { path, .. } => Effect::Moves(path.clone()),
            Self::RestoreFile { path, backup } => Effect::Restores { path: path.clone(), backup: backup.clone() },
            Self::PlaceTree { path, .. } => Effect::ReplacesTree(path.clone()),
            Self::RestoreTree { path, .. } => Effect::RestoresTree(path.clone()),
            Self::Systemctl { verb: UnitVerb::Stop | UnitVerb::Disable, unit } | Self::StopUnit { unit } => {
                Effect::Stops(Service::Unit(unit.clone()))
            }
            Self::Systemctl { verb: UnitVerb::Restart, unit } => Effect::Restarts(Service::Unit(unit.clone())),
            Self::SetHostname { .. } => Effect::Renames,
            Self::RemoveUser { name } | Self::RemoveGroup { name } => Effect::RemovesUser(name.clone()),
            Self::FirewallOn(_) | Self::ClosePorts { .. } | Self::RemoveRules { .. } => Effect::Stops(Service::Network),
            Self::Reboot { .. } => Effect::Restarts(Service::Host),
            Self::InstallPackages { .. } | Self::RunCommand { .. } => Effect::Installs,
            Self::RemovePackages { .. } | Self::RemoveImage { .. } => Effect::Uninstalls,
            Self::SnapshotSave { path, .. } | Self::Link { path, .. } => Effect::writes(path, None),
            Self::EndContainer { container } => Effect::Restarts(Service::Container(container.name.clone())),
            Self::RestartContainer { container } => Effect::Restarts(Service::Container(container.clone())),
            Self::RestartProcess { program, unit, .. } => {
                Effect::Restarts(unit.clone().map_or(Service::Pod(*program), Service::Unit))
            }
            Self::RestartPod { program, .. } => Effect::Restarts(Service::Pod(*program)),
            Self::Restore { part } => part.effect(),
            Self::Upgrade { part } => part.effect(),
            Self::StopPods => Effect::Stops(Service::AllPods),
            Self::Systemctl { verb: UnitVerb::Start | UnitVerb::Enable | UnitVerb::ResetFailed, .. }
            | Self::MakeDir { .. }
            | Self::RemoveEmptyDir { .. }
            | Self::DaemonReload
            | Self::AddUser { .. }
            | Self::AddGroup { .. }
            | Self::FirewallOff(_)
            | Self::AddRules { .. }
            | Self::OpenPorts { .. }
            | Self::SnapshotTrial { .. }
            | Self::TlsTestEtcd { .. }
            | Self::UnparkManifest { .. }
            | Self::PullImage { .. }
            | Self::StartBalancer { .. }
            | Self::SetNonlocalBind { .. }
            | Self::SetSysctl { .. }
            | Self::Timer { verb: TimerVerb::Start | TimerVerb::Confirm, .. }
            | Self::Redirect { .. }
            | Self::AcquireLock { .. }
            | Self::RenewLock { .. }
            | Self::ReleaseLock { .. } => Effect::Adds,
        };
        vec![effect]
    }
}

impl Put {
    pub fn effects(&self) -> Vec<Effect> {
        let writes = |path: &PathBuf, sha256: String, backup: Option<&PathBuf>| Effect::Writes {
            path: path.clone(),
            sha256: Some(sha256),
            backup: backup.cloned(),
        };
        match self {
            Self::WriteFile { path, content, backup, .. } => vec![writes(path, content.sha256(), backup.as_ref())],
            Self::WriteFiles { files } => {
                files.iter().map(|file| writes(&file.path, file.content.sha256(), Some(&file.backup))).collect()
            }
            Self::ReceiveFile { path, sha256, backup, .. } => vec![writes(path, sha256.clone(), backup.as_ref())],
            Self::ReloadNginx { container, path, content, backup, .. } => {
                let restarts = Effect::Restarts(Service::Container(container.clone()));
                vec![writes(path, content.sha256(), Some(backup)), restarts]
            }
            Self::ReloadBalancer { path, content, backup, .. } => {
                vec![writes(path, content.sha256(), Some(backup)), Effect::Restarts(Service::Balancer(path.clone()))]
            }
            Self::UnpackTree { .. } | Self::TestNginx { .. } | Self::KeepHistory { .. } => vec![Effect::Adds],
        }
    }
}

impl JoinPhase {
    /// The directory in which kubeadm generates its files.
    pub const DIR: &str = "/etc/kubernetes";

    /// The list of their checksums. It is next to the directory with the configuration of the join, and outlives it.
    pub fn generated_list(join_dir: &Path) -> PathBuf {
        join_dir.with_extension("sha256")
    }

    fn effects(self) -> Vec<Effect> {
        let manifest = |program: Program| {
            Effect::writes(&Path::new(KUBEADM_MANIFESTS).join(format!("{}.yaml", program.name())), None)
        };
        match self {
            // kubeadm keeps certificates and kubeconfigs that exist.
            Self::Certificates | Self::Kubeconfigs | Self::MarkNode => vec![Effect::Adds],
            Self::Manifests => {
                [Program::Apiserver, Program::ControllerManager, Program::Scheduler].map(manifest).into()
            }
            Self::JoinEtcd => vec![manifest(Program::Etcd)],
            Self::StartKubelet | Self::WaitForKubelet => vec![Effect::Restarts(Service::Unit("kubelet".into()))],
        }
    }
}

//! Short forms of the operations that change a host.

use crate::remote::script::redirect;
use std::path::Path;

use super::{
    balancer,
    etcd::{etcdctl_variables, snapshot_tool},
    firewall,
    put::permissions,
    quote::{file, files, operand, word, words},
};
use crate::remote::{
    Do,
    op::Runtime,
    script::{
        container::parked,
        holders::PodContainer,
        package::{Manager, Package},
        processes::short_name,
        shell::deep_enough,
        tree::staging,
    },
};

impl Do {
    pub fn short(&self) -> Vec<String> {
        let line = match self {
            Self::RemoveTree { path }
            | Self::SetAside { dir: path, .. }
            | Self::MoveToBackup { path, .. }
            | Self::PlaceTree { path, .. }
            | Self::RestoreTree { path, .. }
            | Self::SnapshotTrial { scratch: path, .. }
            | Self::TlsTestEtcd { scratch: path, .. }
                if !deep_enough(path) =>
            {
                tr!("# banister refuses to move or delete {path}", path = file(path))
            }
            Self::MakeDir { path, mode, owner } => format!("install -d {} {}", permissions(*mode, owner), file(path)),
            Self::RemoveFiles { paths } => format!("rm -f {}", files(paths)),
            Self::RemoveTree { path } => remove_tree(path),
            Self::RemoveEmptyDir { path } => format!("rmdir {}", file(path)),
            Self::Link { path, target } => format!("ln -sfT {} {}", file(target), file(path)),
            Self::SetAside { dir, to } => format!("install -d -m 700 {1} && mv {0}/* {1}", file(dir), file(to)),
            Self::MoveToBackup { path, backup } => move_to(path, backup),
            Self::RestoreFile { path, backup } => restore_file(path, backup),
            Self::BackupTrees { from, except, to } => {
                let has_data = from.iter().any(|path| except.starts_with(path));
                let except = if has_data { format!(" --exclude={}", file(except)) } else { String::new() };
                format!("install -d -m 700 {0} && tar -ch{except} {1} | tar -xpC {0}", file(to), files(from))
            }
            Self::PlaceTree { path, .. } => format!("mv -bT {} {}", file(staging(path)), file(path)),
            Self::RestoreTree { path, kept } => format!(
                r#"old={}; if [ -e "$old".absent ]; then {}; else mv -bT "$old" {}; fi"#,
                file(kept),
                remove_tree(path),
                file(path)
            ),
            Self::Systemctl { verb, unit } => format!("systemctl {} {}", verb.word(), operand(unit)),
            Self::StopUnit { unit } => format!("systemctl disable --now {}", operand(unit)),
            Self::DaemonReload => "systemctl daemon-reload".into(),
            Self::SetHostname { name } => format!("hostnamectl set-hostname {}", operand(name)),
            Self::AddUser { name, home } => {
                format!("id {0} || useradd -rU -d {1} -s /usr/sbin/nologin {0}", operand(name), file(home))
            }
            Self::RemoveUser { name } => format!("userdel {}", operand(name)),
            Self::AddGroup { name } => format!("groupadd -rf {}", operand(name)),
            Self::RemoveGroup { name } => format!("groupdel {}", operand(name)),
            Self::FirewallOff(parts) => return firewall::switch(*parts, false),
            Self::FirewallOn(parts) => return firewall::switch(*parts, true),
            Self::AddRules { rules } => return firewall::set_rules(rules, true),
            Self::RemoveRules { rules } => return firewall::set_rules(rules, false),
            Self::OpenPorts { ports } => firewall::set_ports(ports, true),
            Self::ClosePorts { ports } => firewall::set_ports(ports, false),
            Self::InstallPackages { manager, packages } => install_packages(*manager, packages),
            Self::RemovePackages { manager, packages } => format!("{} remove -y {}", manager.word(), words(packages)),
            Self::SnapshotSave { access, path } => {
                let dir = file(path.parent().unwrap_or(path));
                let etcdctl = super::etcd::binary(&access.bin.join("etcdctl"));
                let save = format!("install -d -m 700 {dir} && {etcdctl} snapshot save {}", file(path));
                return vec![etcdctl_variables(access), save];
            }
            Self::SnapshotTrial { bin, path, scratch } => {
                format!("{} restore {} --data-dir {2} && rm -r {2}", snapshot_tool(bin), file(path), file(scratch))
            }
            Self::Restore { part } => return part.short(),
            Self::TlsTestEtcd { .. } => trs!("# run a temporary single-node etcd with this host's certificates").into(),
            Self::EndContainer { container } => end_container(container),
            Self::RestartContainer { container } => format!("docker restart {}", operand(container)),
            Self::RestartPod { manifest, program, .. } => {
                let wait = format!("while pgrep -x {}; do sleep 1; done", short_name(program.name()));
                format!("{} && {wait}; {}", park(manifest), unpark(manifest))
            }
            Self::UnparkManifest { manifest } => unpark(manifest),
            Self::StopPods => "crictl rmp -af || docker rm -f $(docker ps -aqf label=io.kubernetes.pod.uid)".into(),
            Self::PullImage { runtime, image } => format!("{} pull {}", runtime_client(runtime), operand(image)),
            Self::RemoveImage { runtime, image } => format!("{} rmi {}", runtime_client(runtime), operand(image)),
            Self::KubeadmJoin { phase, config } => {
                format!("kubeadm join phase {} --config {}", phase.words(), file(config))
            }
            Self::StartBalancer { balancer } => balancer::start(balancer),
            Self::StopBalancer { balancer, .. } => balancer::stop(balancer),
            Self::PauseServer { path, server, .. } => tr!(
                "# disable the server {server} in {path}, reload haproxy, and restore the file",
                server = word(server),
                path = file(path)
            ),
            Self::ResumeServer { balancer } => balancer::reload(balancer),
            Self::RestoreBalancerFile { path, backup, balancer } => {
                return [restore_file(path, backup)].into_iter().chain(balancer.iter().map(balancer::reload)).collect();
            }
            Self::RestartProcess { unit: Some(unit), .. } => format!("systemctl restart {}", operand(unit)),
            Self::RestartProcess { pid, .. } => format!("kill {pid}"),
            Self::Redirect { old, new, port, is_on } => {
                let verb = if *is_on { "-I" } else { "-D" };
                format!("{} -t nat {verb} {}", redirect::tool(*old), redirect::rule(*old, *new, *port))
            }
            Self::Upgrade { part } => part.short(),
            Self::Reboot { .. } => "systemctl reboot".into(),
            Self::RunCommand { command } => command.clone(),
            Self::SetNonlocalBind { .. } | Self::SetSysctl { .. } => self.summary(),
            Self::Timer { .. } | Self::AcquireLock { .. } | Self::RenewLock { .. } | Self::ReleaseLock { .. } => {
                return Vec::new();
            }
        };
        vec![line]
    }
}

pub(super) fn runtime_client(runtime: &Runtime) -> String {
    match runtime {
        Runtime::Dockershim => "docker".into(),
        Runtime::Cri(socket) => format!("crictl -r {}", word(socket)),
    }
}

pub(super) fn park(manifest: &Path) -> String {
    move_to(manifest, &parked(manifest))
}

pub(super) fn unpark(manifest: &Path) -> String {
    move_to(&parked(manifest), manifest)
}

fn move_to(from: &Path, to: &Path) -> String {
    let rename = format!("mv -T {} {}", file(from), file(to));
    match to.parent().filter(|dir| !from.starts_with(dir)) {
        Some(dir) => format!("mkdir -p -m 700 {} && {rename}", file(dir)),
        None => rename,
    }
}

fn remove_tree(path: &Path) -> String {
    format!("rm -rf --one-file-system {}", file(path))
}

fn restore_file(path: &Path, backup: &Path) -> String {
    format!(r#"old={}; if [ -e "$old".absent ]; then rm -f {1}; else cp -a "$old" {1}; fi"#, file(backup), file(path))
}

fn install_packages(manager: Manager, packages: &[Package]) -> String {
    let separator = if manager == Manager::Apt { '=' } else { '-' };
    let pinned = packages.iter().map(|Package { name, version }| format!("{name}{separator}{version}"));
    format!("{} install -y {}", manager.word(), words(pinned))
}

fn end_container(PodContainer { namespace, pod, name }: &PodContainer) -> String {
    let labels = [("pod.namespace", namespace), ("pod.name", pod), ("container.name", name)];
    let filters = labels.map(|(label, value)| format!("--label io.kubernetes.{label}={}", word(value)));
    format!("crictl stop $(crictl ps -q {})", filters.join(" "))
}

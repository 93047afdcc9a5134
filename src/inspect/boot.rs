//! Predicts whether a host works again after a reboot.

use std::path::PathBuf;

use super::{Code, Component, Finding, HostSeen, Modified, Observed, Runs, kubeadm::KubeletSettings, read_unit};
use crate::{
    cluster::{Cluster, HostName, Node, Role},
    remote::{
        Program, Reader, RemoteError,
        op::BootQuestion,
        script::{boot::BootFault, shell::q},
    },
};

/// What has to work on one host after a boot.
#[derive(Debug, Clone)]
pub struct BootCheck {
    pub host: HostName,
    pub question: BootQuestion,
    allows_swap: bool,
}

fn blocker(host: &HostName, what: String, fix: String) -> Finding {
    let why = trs!("The host might not work after a reboot.");
    Finding { code: Code::RebootUnsafe, ..Finding::block(Some(host), what, why, fix) }
}

fn restart_first(unit: &str) -> String {
    let command = format!("systemctl daemon-reload && systemctl restart {}", q(unit));
    tr!("Check the change, and test it with `{command}`. Then run again.", command)
}

impl BootFault {
    fn finding(&self, host: &HostName) -> Finding {
        let run = |command: String| tr!("Run `{command}`, then run again.", command);
        let (what, fix) = match self {
            Self::Disabled(unit) => {
                (tr!("{unit}.service would not start at boot", unit), run(format!("systemctl enable {}", q(unit))))
            }
            Self::Replaced(unit) => {
                (tr!("the binary of {unit} has changed since it started", unit), restart_first(unit))
            }
            Self::Redefined(unit) => (tr!("{unit}.service has changed since it started", unit), restart_first(unit)),
            Self::Firewall(unit) => (
                tr!("the firewall {unit} is stopped, but would start at boot", unit),
                tr!("Allow the cluster's traffic and start it, or run `systemctl disable {unit}`.", unit = q(unit)),
            ),
            Self::SeLinux => (
                tr!("SELinux is permissive, but would be enforcing after a reboot"),
                tr!("Test it with `setenforce 1`, or set SELINUX=permissive in /etc/selinux/config."),
            ),
            Self::Swap(device) => (
                tr!("/etc/fstab would turn on the swap {device}, and kubelet refuses to run with swap", device),
                tr!("Remove that line from /etc/fstab, then run again."),
            ),
            Self::Device(path) => (
                tr!("the device for {path} in /etc/fstab does not exist, so the boot would stop", path),
                tr!("Correct that line, or give it the option nofail. Then run again."),
            ),
            Self::Mount(path) => (
                tr!("{path} is mounted now, but would not be mounted at boot", path),
                tr!("Add it to /etc/fstab, then run again."),
            ),
            Self::Module(name) => (
                tr!("the kernel module {name} would not be loaded at boot", name),
                run(format!("echo {} >>/etc/modules-load.d/kubernetes.conf", q(name))),
            ),
            Self::Sysctl(name) => (
                tr!("{name} is 1 only until the next boot", name),
                run(format!("echo {}=1 >>/etc/sysctl.d/zz-kubernetes.conf", q(name))),
            ),
        };
        blocker(host, what, fix)
    }
}

impl BootCheck {
    pub async fn of(cluster: &Cluster, observed: &Observed, remote: &Reader, node: &Node) -> Result<Self, RemoteError> {
        let host = node.name.clone();
        let seen = observed.host(&host);
        let components = seen.into_iter().flat_map(|seen| seen.components.iter());
        let unit = |runs: &Runs| if let Runs::Unit(unit) = runs { Some(unit.clone()) } else { None };
        let balancers = observed.balancers.all().filter(|setup| setup.host == host);
        let mut units: Vec<_> = components.filter_map(|one| unit(&one.runs)).collect();
        units.extend(balancers.filter_map(|setup| setup.balancer.unit().map(str::to_owned)));
        units.push(cluster.layout(node).kube.kubelet_unit());
        units.sort();
        units.dedup();
        let mut dirs: Vec<_> =
            ["/etc/kubernetes", "/var/lib/kubelet", "/var/lib/containerd", "/var/lib/docker"].map(PathBuf::from).into();
        if node.role != Role::Worker && cluster.has_etcd(node) {
            let etcd = &cluster.layout(node).etcd;
            dirs.extend([etcd.data.clone()].into_iter().chain(etcd.wal.clone()));
        }
        let has_kubelet = seen.is_some_and(|seen| seen.components.runs(Program::Kubelet));
        let allows_swap = !has_kubelet || KubeletSettings::read(remote, &host, seen).await?.allows_swap;
        Ok(Self { host, question: BootQuestion { units, dirs, lists_updates: false }, allows_swap })
    }

    pub async fn blockers(&self, remote: &Reader) -> Result<Vec<Finding>, RemoteError> {
        let mut faults = remote.on(&self.host).boot(self.question.clone()).await?.faults;
        faults.retain(|fault| !(self.allows_swap && matches!(fault, BootFault::Swap(_))));
        Ok(faults.iter().map(|fault| fault.finding(&self.host)).collect())
    }

    /// etcd ignores `--initial-cluster` and its relatives while it has data. So installers and banister change them without a restart.
    async fn has_only_new_bootstrap_flags(&self, remote: &Reader, running: &Component) -> Result<bool, RemoteError> {
        let (Program::Etcd, Runs::Unit(unit), None) = (running.program, &running.runs, running.config_file()) else {
            return Ok(false);
        };
        let Some(next) = read_unit(remote, &self.host, Program::Etcd, unit).await? else { return Ok(false) };
        let names = running.flags.keys().chain(next.flags.keys());
        let mut changed = names.filter(|name| running.flag(name) != next.flag(name)).peekable();
        Ok(changed.peek().is_some() && changed.all(|name| name.starts_with("initial-cluster")))
    }

    /// The blockers for the files that a running component has never started with.
    pub async fn untested_files(&self, remote: &Reader, seen: &HostSeen) -> Result<Vec<Finding>, RemoteError> {
        let mut findings = Vec::new();
        for component in seen.components.iter().filter(|one| one.is_running() && one.is_managed()) {
            let name = component.program.name();
            let is_unit = matches!(component.runs, Runs::Unit(_));
            let source = component.source.as_ref().filter(|_| is_unit).map(|source| source.path().to_owned());
            let paths: Vec<_> = source.into_iter().chain(component.file("config")).collect();
            let states = if paths.is_empty() { Vec::new() } else { remote.on(&self.host).stat_all(paths).await? };
            let mut changed = states.iter().find(|file| seen.modified_since_start(file, component) == Modified::Yes);
            if changed.is_some() && self.has_only_new_bootstrap_flags(remote, component).await? {
                changed = None;
            }
            let Some(path) = changed.map(|file| &file.path).or_else(|| seen.file_not_loaded(component.program)) else {
                continue;
            };
            let fix = match &component.runs {
                Runs::Unit(unit) => restart_first(unit),
                _ => tr!("Check the change, and test it by restarting {name}. Then run again.", name),
            };
            findings.push(blocker(
                &self.host,
                tr!("{path} has changed since {name} started", path = path.display(), name),
                fix,
            ));
        }
        Ok(findings)
    }
}

//! What a host needs before it can join with kubeadm. All that is missing there is one finding, with one command line.

use std::collections::BTreeSet;

use super::{
    Code, View,
    install::{Installer, TOOLS},
};
use crate::{
    cluster::Node,
    inspect::{
        HostSeen, Severity,
        joining::Kubeadm,
        kubeadm::{Settings, Setup, Unreachable},
    },
    remote::{
        etcd::Version,
        op::Runtime,
        script::{node_setup::SYSCTLS, package::Programs},
    },
};

/// Something that a host lacks.
struct Gap {
    /// Whether the join would fail.
    blocks: bool,
    what: String,
    /// `None` if the operator must find the command.
    command: Option<String>,
}

struct Gaps<'a> {
    installer: Installer<'a>,
    kubeadm: &'a Kubeadm,
    setup: &'a Setup,
    found: Vec<Gap>,
}

pub(super) fn check(view: &View<'_>, node: &Node, seen: &HostSeen, kubeadm: &Kubeadm, settings: &Settings) {
    let setup = &kubeadm.setup;
    let source = view.cluster.node(&kubeadm.source).unwrap_or(node).address;
    let installer = Installer::new(&setup.own, &seen.facts.arch, source);
    let mut gaps = Gaps { installer, kubeadm, setup, found: Vec::new() };
    if !kubeadm.copies_programs {
        gaps.check_kubernetes(settings);
    }
    let has_programs = !gaps.found.iter().any(|gap| gap.blocks);
    let code = if gaps.found.is_empty() { Code::HostSetup } else { Code::KubeadmPrograms };
    gaps.check_tools();
    gaps.check_kernel();
    gaps.check_runtime();
    gaps.report(view, node, code);
    if has_programs {
        check_kubeadm(view, node, kubeadm);
    }
    check_ports(view, node, setup);
    for target in &setup.unreachable {
        check_connection(view, node, target);
    }
}

fn version(programs: &Programs, name: &str) -> Option<Version> {
    Version::parse(programs.get(name)?.version.trim_start_matches("Kubernetes "))
}

/// The first version number in the output of `--version`, which each runtime words differently.
fn runtime_version(programs: &Programs, name: &str) -> Option<Version> {
    programs.get(name)?.version.split([' ', ',', '~', '+']).find_map(Version::parse)
}

impl Gaps<'_> {
    fn add(&mut self, blocks: bool, what: impl Into<String>, command: impl Into<Option<String>>) {
        self.found.push(Gap { blocks, what: what.into(), command: command.into() });
    }

    /// Whether only the source master has this program or kernel setting.
    fn lacks(&self, name: &str) -> bool {
        self.setup.source.has(name) && !self.setup.own.has(name)
    }

    fn check_kubernetes(&mut self, settings: &Settings) {
        let Kubeadm { programs, source, source_programs, .. } = self.kubeadm;
        let cluster = Version::parse(settings.version()).or_else(|| version(source_programs, "kubelet"));
        let command = cluster.map(|cluster| self.installer.kubernetes(cluster));
        for program in ["kubeadm", "kubelet"] {
            // A master needs no kubeadm after its join, and its programs can be upgraded before the cluster.
            let right: Vec<_> = version(source_programs, program).into_iter().chain(cluster).collect();
            match (programs.get(program).map(|_| version(programs, program)), right.first()) {
                (None, _) => self.add(true, tr!("{program} is not installed", program), command.clone()),
                (Some(None), _) => {
                    self.add(true, tr!("{program} does not report its version", program), command.clone());
                }
                (Some(Some(mine)), Some(theirs)) if !right.contains(&mine) => {
                    let what = tr!(
                        "{program} is {mine}, but {theirs} on {host}",
                        program,
                        mine = format_args!("v{mine}"),
                        theirs = format_args!("v{theirs}"),
                        host = source
                    );
                    self.add(right.iter().all(|v| (v.0, v.1) != (mine.0, mine.1)), what, command.clone());
                }
                _ => {}
            }
        }
        if programs.get("kubelet").is_some() && self.setup.source.has_unit() && !self.setup.own.has_unit() {
            self.add(true, trs!("kubelet.service is missing, or lacks 10-kubeadm.conf"), command.clone());
        }
        // Without it, banister can neither test the runtime nor stop the pods in an undo.
        if self.setup.kubelet.runtime != Runtime::Dockershim && !self.setup.own.has("crictl") {
            self.add(true, tr!("{program} is not installed", program = "crictl"), command);
        }
    }

    /// Most are needed only by some versions, or for some volumes.
    fn check_tools(&mut self) {
        let missing: Vec<_> = TOOLS.into_iter().filter(|tool| self.lacks(tool)).collect();
        if !missing.is_empty() {
            let what = tr!("binaries are missing: {missing}", missing = missing.join(", "));
            self.add(missing.contains(&"mount"), what, self.installer.programs(&missing));
        }
    }

    fn check_kernel(&mut self) {
        let Setup { own, kubelet, .. } = self.setup;
        if own.has_swap() && !kubelet.allows_swap {
            let command = "swapoff -a && sed -i.bak '/^[^#].*[[:space:]]swap[[:space:]]/s/^/#/' /etc/fstab";
            self.add(true, trs!("swap is on, which prevents kubelet from starting"), command.to_owned());
        }
        if own.refuses_cgroups() && !kubelet.allows_cgroup_v1 {
            let what = trs!("kubelet refuses cgroup v1: boot with systemd.unified_cgroup_hierarchy=1");
            self.add(true, what, None);
        }
        for name in SYSCTLS {
            if self.lacks(name) {
                let module = "modprobe br_netfilter && echo br_netfilter >/etc/modules-load.d/kubernetes.conf && ";
                let module = if name.contains("bridge") { module } else { "" };
                let command = format!("{module}echo {name}=1 >>/etc/sysctl.d/kubernetes.conf && sysctl -w {name}=1");
                // Some network plugins set the others by themselves.
                self.add(name == SYSCTLS[0], tr!("{name} is not set to 1", name), command);
            }
        }
    }

    fn check_runtime(&mut self) {
        let Setup { kubelet, own, source, runtime_unit, images, .. } = self.setup;
        let unit = kubelet.runtime.unit();
        let name = unit.unwrap_or(kubelet.runtime.socket());
        let start = |first: Option<String>| {
            let start = format!("systemctl enable {unit} && systemctl restart {unit}", unit = unit?);
            Some(first.map_or_else(|| start.clone(), |first| format!("{first} && {start}")))
        };
        let driver = unit.map(|unit| self.installer.driver(unit, &kubelet.driver));
        let install = start(Some(self.installer.runtime(name, &self.setup.source_runtime)));
        let theirs = runtime_version(&self.setup.source_runtime, name);
        let host = &self.kubeadm.source;
        match &own.runtime_error {
            Some(_) if self.lacks(name) => {
                let what = match theirs {
                    Some(version) => {
                        tr!("{program} is not installed ({host} has {version})", program = name, host, version)
                    }
                    None => tr!("{program} is not installed", program = name),
                };
                self.add(true, what, install);
                self.check_images(&[&images[..], source.sandbox.as_slice()].concat());
            }
            Some(why) => {
                let is_off = name == "containerd" && why.contains("unknown service");
                let turn_on = is_off.then(|| "sed -i '/^disabled_plugins/d' /etc/containerd/config.toml".to_owned());
                self.add(true, tr!("{runtime} does not respond: {why}", runtime = name, why), start(turn_on));
            }
            None => {
                if let Some((mine, theirs)) = runtime_version(&self.setup.own_runtime, name).zip(theirs)
                    && (mine.0, mine.1) != (theirs.0, theirs.1)
                {
                    self.add(
                        false,
                        tr!("{program} is {mine}, but {theirs} on {host}", program = name, mine, theirs, host),
                        install,
                    );
                }
                if runtime_unit.as_ref().is_some_and(|unit| !unit.boots() || unit.active != "active") {
                    self.add(
                        true,
                        tr!("{unit}.service is not running, or is not enabled at boot", unit = name),
                        start(None),
                    );
                }
                // A new kubelet takes the driver from its runtime, so it is enough to be like the source.
                let is_other = |own: &&String| **own != kubelet.driver && Some(*own) != source.driver.as_ref();
                if let Some(own) = own.driver.as_ref().filter(is_other) {
                    let what = tr!(
                        "{runtime} uses the cgroup driver {own}, but kubelet needs {driver}",
                        runtime = name,
                        own,
                        driver = kubelet.driver
                    );
                    self.add(true, what, start(driver));
                }
                self.check_images(&own.missing_images);
            }
        }
    }

    /// Images that the host can pull are no gap: a step does that.
    fn check_images(&mut self, missing: &[String]) {
        let Some(registry) = &self.setup.unknown_registry else { return };
        let what = tr!(
            "one image is missing, and {registry} does not resolve"
                | "{n} images are missing, and {registry} does not resolve" % missing.len(),
            registry
        );
        self.add(true, what, self.copy_images(missing));
    }

    /// The commands that copy the missing images from the source master, together with those of its `DaemonSets`.
    fn copy_images(&self, missing: &[String]) -> String {
        let Setup { kubelet, own, source, daemon_images, .. } = self.setup;
        let mut images: BTreeSet<_> = missing.iter().chain(daemon_images).cloned().collect();
        let mut commands = Vec::new();
        // The source master can only export the pause image that it uses itself.
        if let (Some(unit), Some(mine), Some(theirs)) = (kubelet.runtime.unit(), &own.sandbox, &source.sandbox)
            && mine != theirs
            && images.remove(mine)
        {
            images.insert(theirs.clone());
            commands.extend([self.installer.sandbox(unit, mine, theirs), format!("systemctl restart {unit}")]);
        }
        let version = kubelet.runtime.unit().and_then(|unit| runtime_version(&self.setup.source_runtime, unit));
        commands.push(self.installer.images(&kubelet.runtime, version, &Vec::from_iter(images)));
        commands.join(" && ")
    }

    fn report(&self, view: &View<'_>, node: &Node, code: Code) {
        let missing = &self.setup.own.missing_images;
        if self.found.is_empty() {
            if !missing.is_empty() {
                view.on(node).info(
                    Code::HostImages,
                    tr!("images are missing: {images}", images = missing.join(", ")),
                    trs!("banister pulls them before it changes the cluster."),
                    tr!(
                        "No action needed. If the host cannot reach the registry, run this on the host: `{commands}`",
                        commands = self.copy_images(missing)
                    ),
                );
            }
            return;
        }
        let what: Vec<_> = self.found.iter().map(|gap| gap.what.as_str()).collect();
        let mut commands: Vec<_> = self.found.iter().filter_map(|gap| gap.command.as_deref()).collect();
        commands.dedup();
        let host = &self.kubeadm.source;
        view.on(node).add(
            code,
            if self.found.iter().any(|gap| gap.blocks) { Severity::Block } else { Severity::Warn },
            what.join("; "),
            tr!(
                "A new master needs the same binaries, settings and images as {host}. kubeadm does not install them.",
                host
            ),
            if commands.is_empty() {
                tr!("Set up this host like {host}, then run again.", host)
            } else {
                tr!("Run as root on this host: `{commands}`", commands = commands.join(" && "))
            },
        );
    }
}

fn check_kubeadm(view: &View<'_>, node: &Node, kubeadm: &Kubeadm) {
    if !kubeadm.missing_phases.is_empty() {
        view.on(node).block(
            Code::KubeadmPhases,
            tr!(
                "kubeadm {version} cannot run these phases separately: {phases}",
                version = kubeadm.programs.get("kubeadm").map(|found| found.version.as_str()).unwrap_or_default(),
                phases = kubeadm.missing_phases.iter().map(|phase| phase.words()).collect::<Vec<_>>().join(", ")
            ),
            trs!("banister runs `kubeadm join` phase by phase, so it would stop halfway."),
            trs!("Run `kubeadm join --control-plane` manually."),
        );
    }
    if kubeadm.lacks_admin_binding {
        view.on(node).warn(
            Code::KubeadmAdmins,
            trs!("its admin.conf needs the ClusterRoleBinding kubeadm:cluster-admins, which does not exist"),
            trs!("Unless another binding includes that group, kubectl and `kubeadm upgrade` fail on this host."),
            trs!("Run `kubectl create clusterrolebinding kubeadm:cluster-admins --clusterrole cluster-admin --group kubeadm:cluster-admins`."),
        );
    }
}

fn check_ports(view: &View<'_>, node: &Node, setup: &Setup) {
    let one = |(port, program): &(u16, String)| {
        tr!(
            "port {port} is in use by {who}",
            port,
            who = if program.is_empty() { trs!("another process") } else { program }
        )
    };
    if !setup.taken_ports.is_empty() {
        view.on(node).block(
            Code::HostPortTaken,
            setup.taken_ports.iter().map(one).collect::<Vec<_>>().join("; "),
            trs!("The control plane cannot start while its ports are in use."),
            trs!("Find the process with `ss -ltnp`. Stop it, or move it to another port."),
        );
    }
}

fn check_connection(view: &View<'_>, node: &Node, Unreachable { target, addresses }: &Unreachable) {
    let why = trs!("A new master must be able to reach the API endpoint and every etcd member before it can join.");
    if addresses.is_empty() {
        let fix = trs!("Add the name to DNS or to /etc/hosts on this host, as on the existing masters.");
        return view.on(node).block(Code::HostNoRoute, tr!("the name in {target} does not resolve", target), why, fix);
    }
    // Other findings are about the address of a master that leaves.
    if addresses.iter().all(|address| view.cluster.masters.remove.iter().any(|old| old.address == *address)) {
        return;
    }
    // A proxy on the host itself can come with the files of a master.
    let is_own = addresses.iter().all(|address| address.is_loopback() || *address == node.address);
    let addresses: Vec<_> = addresses.iter().map(ToString::to_string).collect();
    view.on(node).add(
        Code::HostNoRoute,
        if is_own { Severity::Warn } else { Severity::Block },
        tr!("cannot connect to {target} ({addresses})", target, addresses = addresses.join(", ")),
        why,
        trs!("Check the route from this host, the load balancer, and the firewall of the existing masters."),
    );
}

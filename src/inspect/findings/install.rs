//! The commands that install the programs of a node. The operator runs them as root on the new master.

use std::net::IpAddr;

use crate::remote::{
    etcd::Version,
    op::Runtime,
    script::{
        node_setup::NodeSetup,
        package::{Manager, Programs},
        shell::q,
    },
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum System {
    Apt,
    /// `dnf` or `yum`.
    RedHat(&'static str),
    Zypper,
    Other,
}

pub(super) struct Installer<'a> {
    system: System,
    /// Output of `uname -m`.
    arch: &'a str,
    /// An existing master, which has what no package brings.
    source: IpAddr,
}

impl<'a> Installer<'a> {
    pub fn new(host: &NodeSetup, arch: &'a str, source: IpAddr) -> Self {
        let known = [
            ("apt-get", System::Apt),
            ("zypper", System::Zypper),
            ("dnf", System::RedHat("dnf")),
            ("yum", System::RedHat("yum")),
        ];
        let system = known.into_iter().find(|(program, _)| host.has(program)).map_or(System::Other, |(_, found)| found);
        Self { system, arch, source }
    }

    fn install(&self, packages: &str) -> Option<String> {
        match self.system {
            System::Apt => Some(format!("apt-get update && apt-get install -y {packages}")),
            System::RedHat(manager) => Some(format!("{manager} install -y {packages}")),
            System::Zypper => Some(format!("zypper --gpg-auto-import-keys install -y {packages}")),
            System::Other => None,
        }
    }

    /// kubeadm, kubelet with its unit, kubectl and crictl. The project has packages only since 1.24.
    pub fn kubernetes(&self, version: Version) -> String {
        let Version(major, minor, _) = version;
        let url = format!("https://pkgs.k8s.io/core:/stable:/v{major}.{minor}");
        let all = |form: &dyn Fn(&str) -> String| ["kubeadm", "kubelet", "kubectl"].map(form).join(" ");
        let (repository, packages) = match self.system {
            System::Other => return self.binaries(version),
            _ if version < Version(1, 24, 0) => return self.binaries(version),
            System::Apt => {
                let key = "/usr/share/keyrings/kubernetes.asc";
                let list =
                    format!("echo 'deb [signed-by={key}] {url}/deb/ /' >/etc/apt/sources.list.d/kubernetes.list");
                let packages = all(&|name| format!("'{name}={version}-*'"));
                (
                    format!("curl -fsSL {url}/deb/Release.key -o {key} && {list}"),
                    format!(
                        "--allow-downgrades --allow-change-held-packages {packages} cri-tools && apt-mark hold kubeadm kubelet kubectl"
                    ),
                )
            }
            System::RedHat(_) => (
                format!(
                    "printf '%s\\n' '[kubernetes]' name=Kubernetes baseurl={url}/rpm/ gpgcheck=1 gpgkey={url}/rpm/repodata/repomd.xml.key >/etc/yum.repos.d/kubernetes.repo"
                ),
                all(&|name| format!("{name}-{version}")) + " cri-tools",
            ),
            System::Zypper => (
                format!("zypper addrepo {url}/rpm/ kubernetes-{major}.{minor}"),
                format!("--oldpackage {} cri-tools", all(&|name| format!("{name}={version}"))),
            ),
        };
        format!("{repository} && {}", self.install(&packages).unwrap_or_default())
    }

    fn binaries(&self, version: Version) -> String {
        let arch = match self.arch {
            "aarch64" => "arm64",
            "ppc64le" | "s390x" => self.arch,
            _ => "amd64",
        };
        let source = self.source;
        let tools = format!("v{}.{}.0", version.0, version.1);
        [
            format!("cd /usr/bin && curl -fL --remote-name-all 'https://dl.k8s.io/release/v{version}/bin/linux/{arch}/{{kubeadm,kubelet,kubectl}}'"),
            "chmod 755 kubeadm kubelet kubectl".into(),
            format!("curl -fL https://github.com/kubernetes-sigs/cri-tools/releases/download/{tools}/crictl-{tools}-linux-{arch}.tar.gz | tar --no-same-owner -xz"),
            format!("ssh {source} tar -cC / opt/cni/bin | tar --no-same-owner -xC /"),
            format!("ssh {source} systemctl cat kubelet | sed 's,^ExecStart=[^ ]*/kubelet,ExecStart=/usr/bin/kubelet,' >/etc/systemd/system/kubelet.service"),
            "systemctl daemon-reload".into(),
        ]
        .join(" && ")
    }

    /// Installs the runtime in the version and with the settings of the existing master, which has the binaries `theirs`.
    pub fn runtime(&self, unit: &str, theirs: &Programs) -> String {
        let binaries = theirs.found.iter().map(|binary| binary.path.to_string_lossy());
        let mut copy = self.copy(&binaries.collect::<Vec<_>>());
        let units = match unit {
            "docker" => vec!["containerd.service".to_owned(), "docker.service".into(), "docker.socket".into()],
            _ => vec![format!("{unit}.service")],
        };
        for name in units {
            // An empty file would mask a unit that the existing master does not have.
            let file = format!("/etc/systemd/system/{name}");
            copy = format!("{copy} && {{ ssh {} systemctl cat {name} >{file} || rm {file}; }}", self.source);
        }
        // The repositories of this host may not offer that version.
        let install = match self.same_package(unit, theirs) {
            Some(install) => format!("{{ {install} || {{ {copy}; }}; }}"),
            None => copy,
        };
        let mut settings = vec![format!("/etc/{unit}")];
        settings.extend((unit == "crio").then(|| "/etc/containers".to_owned()));
        settings.push(format!("/etc/systemd/system/{unit}.service.d"));
        format!("{install} && {} && systemctl daemon-reload", self.copy(&settings))
    }

    /// Installs the exact package of the existing master, if it has one and both hosts use the same package format.
    fn same_package(&self, unit: &str, theirs: &Programs) -> Option<String> {
        let runtime = theirs.get(if unit == "docker" { "dockerd" } else { unit })?;
        let (name, version) = runtime.package.as_ref()?;
        match (self.system, theirs.manager_for(runtime)?) {
            (System::Apt, Manager::Apt) => {
                self.install(&format!("--allow-downgrades {}", q(&format!("{name}={version}"))))
            }
            (System::RedHat(_), Manager::Dnf | Manager::Yum) => self.install(&q(&format!("{name}-{version}"))),
            _ => None,
        }
    }

    /// Copies those of the paths that the existing master has. Two shells read them, so they are quoted twice.
    fn copy(&self, paths: &[impl AsRef<str>]) -> String {
        let paths: Vec<_> = paths.iter().map(|path| q(&q(path.as_ref().trim_start_matches('/')))).collect();
        format!(
            "ssh {} tar --ignore-failed-read -chC / -- {} | tar --no-same-owner -xC /",
            self.source,
            paths.join(" ")
        )
    }

    /// Makes a runtime use the pause image of the existing master. It must restart then.
    pub fn sandbox(&self, unit: &str, own: &str, theirs: &str) -> String {
        match unit {
            "containerd" => edit_containerd(&format!("s,{own},{theirs},")),
            _ => self.copy(&[format!("/etc/{unit}")]),
        }
    }

    /// Sets the cgroup driver of a runtime. It must restart then.
    pub fn driver(&self, unit: &str, driver: &str) -> String {
        match unit {
            "containerd" => edit_containerd(&format!("s/SystemdCgroup = .*/SystemdCgroup = {}/", driver == "systemd")),
            _ => self.copy(&[format!("/etc/{unit}")]),
        }
    }

    /// The packages with these programs. `None` if the package manager is unknown.
    pub fn programs(&self, programs: &[&str]) -> Option<String> {
        let package = |program: &&'static str| match (*program, self.system) {
            ("conntrack", System::RedHat(_) | System::Zypper) => "conntrack-tools",
            ("ip", System::RedHat(_)) => "iproute",
            ("ip", _) => "iproute2",
            ("losetup" | "mount", System::Apt) => "mount",
            ("losetup" | "mount" | "nsenter", _) => "util-linux",
            (other, _) => other,
        };
        let mut packages: Vec<_> = TOOLS.iter().filter(|tool| programs.contains(tool)).map(package).collect();
        packages.dedup();
        self.install(&packages.join(" "))
    }

    /// Copies images from the existing master, whose runtime has this version.
    pub fn images(&self, runtime: &Runtime, version: Option<Version>, images: &[String]) -> String {
        // By default, ctr 2 exports through a stream from the daemon, and can exit before the archive is complete.
        let export = if version >= Some(Version(2, 0, 0)) { "export --local" } else { "export" };
        let source = self.source;
        let images = images.iter().map(|image| full_name(image)).collect::<Vec<_>>().join(" ");
        match runtime.unit() {
            Some("docker") => format!("ssh {source} docker save {images} | docker load"),
            Some("crio") => format!("ssh {source} podman save -m {images} | podman load"),
            _ => format!("ssh {source} ctr -n k8s.io images {export} - {images} | ctr -n k8s.io images import -"),
        }
    }
}

/// Applies a `sed` expression to the complete settings of containerd.
fn edit_containerd(expression: &str) -> String {
    format!(
        "mkdir -p /etc/containerd && containerd config dump | sed '{expression}' >/etc/containerd/new && mv -b /etc/containerd/new /etc/containerd/config.toml"
    )
}

/// Programs that kubelet or kubeadm call, and that the system's own packages have.
pub(super) const TOOLS: [&str; 6] = ["conntrack", "ip", "iptables", "losetup", "mount", "nsenter"];

/// `ctr` does not complete the name of an image.
fn full_name(image: &str) -> String {
    match image.split_once('/') {
        Some((first, _)) if first.contains(['.', ':']) || first == "localhost" => image.to_owned(),
        Some(_) => format!("docker.io/{image}"),
        None => format!("docker.io/library/{image}"),
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::remote::script::package::Program;

    #[test]
    fn each_system_gets_the_version_of_the_cluster_in_commands_that_parse() {
        for (system, minor, expected) in [
            (System::Apt, 33, "'kubeadm=1.33.4-*' 'kubelet=1.33.4-*'"),
            (System::RedHat("yum"), 24, "yum install -y kubeadm-1.24.4 kubelet-1.24.4"),
            (System::Zypper, 29, "--oldpackage kubeadm=1.29.4"),
            (System::Apt, 23, "dl.k8s.io/release/v1.23.4/bin/linux/arm64/"),
            (System::Other, 33, "dl.k8s.io/release/v1.33.4/"),
        ] {
            let installer = Installer { system, arch: "aarch64", source: [10, 0, 0, 1].into() };
            let kubernetes = installer.kubernetes(Version(1, minor, 4));
            assert!(kubernetes.contains(expected), "{kubernetes}");
            let containerd = Program {
                name: "containerd".into(),
                path: "/usr/bin/containerd".into(),
                package: Some(("containerd.io".into(), "2.2.1-1".into())),
                ..Program::default()
            };
            let theirs = Programs { managers: vec![Manager::Apt], found: vec![containerd] };
            let runtime = installer.runtime("containerd", &theirs);
            assert_eq!(runtime.contains("'containerd.io=2.2.1-1'"), system == System::Apt, "{runtime}");
            assert!(runtime.contains("-- usr/bin/containerd |"), "{runtime}");
            let others = [Some(runtime), installer.programs(&TOOLS)].into_iter().flatten();
            for command in others.chain([kubernetes, installer.driver("containerd", "systemd")]) {
                assert!(Command::new("sh").args(["-n", "-c", &command]).status().unwrap().success(), "{command}");
            }
        }
    }
}

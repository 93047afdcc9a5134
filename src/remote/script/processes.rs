//! Finds the processes of etcd, Kubernetes and the container runtimes in `/proc`, which shows how each one was started.

use std::{collections::BTreeMap, path::PathBuf};

use serde::{Deserialize, Serialize};

use super::{Script, script};
use crate::{formats::flags::flag, remote::clean};

/// Program of a component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Program {
    Etcd,
    Apiserver,
    ControllerManager,
    Scheduler,
    Kubelet,
    Proxy,
    Containerd,
    Dockerd,
    Crio,
    Haproxy,
    Keepalived,
    KubeVip,
    /// Not in [`Self::ALL`]: only [`Look::Proxies`](crate::remote::Look::Proxies) finds it.
    Nginx,
}

impl Program {
    pub const ALL: [Self; 12] = [
        Self::Etcd,
        Self::Apiserver,
        Self::ControllerManager,
        Self::Scheduler,
        Self::Kubelet,
        Self::Proxy,
        Self::Containerd,
        Self::Dockerd,
        Self::Crio,
        Self::Haproxy,
        Self::Keepalived,
        Self::KubeVip,
    ];

    /// The programs that lead clients to the apiservers. They are no components of Kubernetes.
    pub const BALANCERS: [Self; 3] = [Self::Haproxy, Self::Keepalived, Self::KubeVip];

    /// File name of the program.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::Apiserver => "kube-apiserver",
            Self::ControllerManager => "kube-controller-manager",
            Self::Scheduler => "kube-scheduler",
            Self::Kubelet => "kubelet",
            Self::Proxy => "kube-proxy",
            Self::Containerd => "containerd",
            Self::Dockerd => "dockerd",
            Self::Crio => "crio",
            Self::Haproxy => "haproxy",
            Self::Keepalived => "keepalived",
            Self::KubeVip => "kube-vip",
            Self::Nginx => "nginx",
        }
    }
}

/// Process of a component. Every user can start a program with any name and arguments, but only root can start one in
/// the cgroup of a system unit.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Process {
    pub program: Program,
    pub pid: u32,
    /// Start time in clock ticks since the host's boot. Together with the process id, it identifies the process.
    pub start: u64,
    /// Path below the root of the cgroups, with the names of its unit, pod or container.
    pub cgroup: String,
    /// TCP ports that it listens on. A stopping apiserver closes them first and may run for some time after that.
    pub ports: Vec<u16>,
    /// Arguments, starting with the name of the program.
    pub args: Vec<String>,
    /// Variables whose names begin with `ETCD_`; only of etcd, and without passwords.
    pub env: BTreeMap<String, String>,
    /// Only of etcd, which a script can start.
    pub started_in: Option<Origin>,
}

/// Where a process comes from, as it sees that itself.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Origin {
    pub executable: PathBuf,
    /// Relative paths start here.
    pub directory: PathBuf,
}

impl Origin {
    /// Parses both paths, each before a tab. An upgrade can have replaced the program.
    fn parse(text: &str) -> Option<Self> {
        let mut paths = text.split('\t').map(|path| PathBuf::from(clean::line(path.trim_end_matches(" (deleted)"))));
        let origin = Self { executable: paths.next()?, directory: paths.next()? };
        (origin.executable.is_absolute() && origin.directory.is_absolute()).then_some(origin)
    }
}

impl Process {
    /// Parses `PID START PROGRAM`.
    fn new(words: &str) -> Option<Self> {
        let mut words = words.split(' ');
        let pid = words.next()?.parse().ok()?;
        let start = words.next()?.parse().ok()?;
        let name = words.next()?;
        let program = Program::ALL.into_iter().find(|p| p.name() == name)?;
        let cgroup = String::new();
        let ports = Vec::new();
        let args = Vec::new();
        let env = BTreeMap::new();
        Some(Self { program, pid, start, cgroup, ports, args, env, started_in: None })
    }

    pub fn flag(&self, name: &str) -> Option<&str> {
        flag(&self.args, name)
    }
}

/// Defines the shell function `list_processes` for these programs.
pub(super) fn lister(programs: &[Program]) -> Script {
    let names = programs.iter().map(|program| program.name());
    let short_names = names.clone().map(short_name);
    script!("lib/processes.sh").words("programs", names).words("short_names", short_names)
}

/// The name of a binary as `/proc/PID/comm` has it.
pub(crate) fn short_name(name: &str) -> &str {
    name.get(..15).unwrap_or(name)
}

pub fn script(programs: &[Program]) -> String {
    lister(programs).then(script!("components.sh")).render()
}

/// Parses the output of [`Look::Components`](crate::remote::Look::Components), and removes control characters.
pub fn parse_processes(text: &str) -> Vec<Process> {
    let mut found: Vec<Process> = Vec::new();
    for line in text.lines() {
        let (key, value) = line.split_once(' ').unwrap_or((line, ""));
        if key == "process" {
            found.extend(Process::new(value));
            continue;
        }
        let Some(process) = found.last_mut() else { continue };
        match key {
            "cgroup" => process.cgroup = clean::line(value),
            "port" => process.ports.extend(value.parse::<u16>()),
            "arg" => process.args.push(clean::line(value)),
            "env" => process.env.extend(value.split_once('=').map(|(k, v)| (k.to_owned(), clean::line(v)))),
            "origin" => process.started_in = Origin::parse(value),
            _ => {}
        }
    }
    for process in &mut found {
        // One for each address.
        process.ports.sort_unstable();
        process.ports.dedup();
    }
    found
}

/// The script of [`Do::RestartProcess`](crate::remote::Do::RestartProcess). A preview has words in place of the numbers.
pub fn restart(unit: Option<&str>, pid: &str, start: &str, grace: u32) -> String {
    script!("end-process.sh").optional("unit", unit).word("pid", pid).word("start", start).word("grace", grace).render()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::script::testing::Place;

    /// Creates `/proc/PID` with the name, the arguments and the cgroups of a process.
    fn start(place: &Place, pid: u32, comm: &str, cmdline: &str, cgroup: &str) {
        let stat = format!("{pid} ({comm}) S {}\n", (4..53).map(|n| n.to_string()).collect::<Vec<_>>().join(" "));
        for (name, text) in
            [("comm", format!("{comm}\n").as_str()), ("stat", &stat), ("cmdline", cmdline), ("cgroup", cgroup)]
        {
            place.put(&format!("proc/{pid}/{name}"), text, 0o644);
        }
    }

    fn find(place: &Place, programs: &[Program]) -> Vec<Process> {
        let script = script(programs).replace("/proc/", &format!("{}/", place.path("proc").display()));
        let out = place.shell(&script).output().unwrap();
        assert!(out.status.success() && out.stderr.is_empty(), "{out:?}");
        parse_processes(&String::from_utf8(out.stdout).unwrap())
    }

    #[test]
    fn components_are_found_by_their_program() {
        let place = Place::new();
        for (pid, comm, cmdline) in [
            (11, "kube-controller", "/usr/local/bin/kube-controller-manager\0--v=2\0"),
            (12, "kube-controller", "/usr/bin/kube-controllers\0"),
            (13, "hyperkube", "/hyperkube\0apiserver\0--v=2\0"),
            (14, "hyperkube", "/hyperkube\0kubelet\0"),
            (15, "containerd-shim", "/usr/bin/containerd-shim-runc-v2\0"),
            (16, "kubelet", ""),
        ] {
            start(&place, pid, comm, cmdline, "0::/\n");
        }
        let found =
            |programs: &[Program]| find(&place, programs).iter().map(|p| (p.pid, p.program)).collect::<Vec<_>>();
        let all = [(11, Program::ControllerManager), (13, Program::Apiserver), (14, Program::Kubelet)];
        assert_eq!(found(&Program::ALL), all);
        assert_eq!(found(&[Program::Apiserver]), all[1..2]);
        assert!(found(&[Program::Crio]).is_empty());
    }

    #[test]
    fn a_process_is_read_with_its_ports_and_without_passwords() {
        let place = Place::new();
        let cgroup = "12:memory:/system.slice\n1:name=systemd:/system.slice/etcd.service\n0::/other.service\n";
        start(&place, 700, "etcd", "/usr/bin/etcd\0--name\0m1\0--x=\0", cgroup);
        place.put("proc/700/environ", "HOME=/\0ETCD_NAME=m1\0ETCD_ROOT_PASSWORD=x\0ETCD_DATA_DIR=/d", 0o600);
        place.link("proc/700/fd/3", "socket:[77]");
        place.link("proc/700/exe", "/opt/etcd/etcd (deleted)");
        place.link("proc/700/cwd", "/srv");
        let rest = "00000000:00000000 00:00000000 00000000     0        0";
        let line = |port: &str, state: &str, inode: u32| {
            format!("   0: 0100007F:{port} 00000000:0000 {state} {rest} {inode} 1 0000000000000000 100 0 0 10 0\n")
        };
        let tcp = [
            String::from("  sl  local_address\n"),
            line("094B", "0A", 77),
            line("0016", "0A", 8),
            line("0050", "01", 77),
        ];
        place.put("proc/net/tcp", &tcp.concat(), 0o444);
        let found = find(&place, &Program::ALL);
        let [etcd] = &found[..] else { panic!("{found:?}") };
        assert_eq!((etcd.pid, etcd.start, etcd.cgroup.as_str()), (700, 22, "/system.slice/etcd.service"));
        assert_eq!((etcd.ports.as_slice(), etcd.args.join(" ")), (&[2379][..], "/usr/bin/etcd --name m1 --x=".into()));
        assert_eq!(etcd.started_in, Some(Origin { executable: "/opt/etcd/etcd".into(), directory: "/srv".into() }));
        assert_eq!(format!("{:?}", etcd.env), r#"{"ETCD_DATA_DIR": "/d", "ETCD_NAME": "m1"}"#);
    }

    #[test]
    fn an_argument_cannot_invent_another_process() {
        let place = Place::new();
        let lie = "process 1 1 kubelet";
        start(&place, 20, "etcd", &format!("etcd\0-a\\n{lie}\0-b\n{lie}\0-c\u{1b}[2J"), "0::/user.slice\n");
        start(&place, 21, "etcd", "etcd\0", "0::/system.slice/etcd.service\n");
        let found = find(&place, &Program::ALL);
        assert_eq!(found.iter().map(|p| p.pid).collect::<Vec<_>>(), [20, 21]);
        assert_eq!(found[0].args, ["etcd", &format!("-a\\n{lie}"), &format!("-b {lie}"), "-c"]);
    }
}

//! The lab from the tests' side: `tests/lab/lab` does the work.

use std::{
    collections::HashMap,
    net::IpAddr,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

/// A process has one lab, the one that `BANISTER_LAB` names. `tests/lab/run` starts two at a time.
static ONE: Mutex<()> = Mutex::new(());
static STARTED: LazyLock<Instant> = LazyLock::new(Instant::now);

/// The name of master02's Node and etcd member in the production cluster.
pub const LONG_NAME: &str = "master02.corp.example.com";

/// The newest Kubernetes that the lab need not build. The gate's stories use it, because a build takes too long.
pub const PACKAGED: &str = "1.34";

/// A line of progress, with the seconds since the tests began.
pub fn say(what: impl AsRef<str>) {
    eprintln!("[{:6.1}s] {}", STARTED.elapsed().as_secs_f64(), what.as_ref());
}

/// A host by its name in the cluster file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Host {
    pub name: String,
    pub address: IpAddr,
}

/// The installer whose layout a lab has.
#[derive(Clone, Copy)]
pub enum Installer {
    Kubespray,
    Kubeasz,
}

/// A running lab. The next one replaces it; `tests/lab/run` takes the last one down.
pub struct Lab {
    env: HashMap<String, String>,
    pub masters: Vec<Host>,
    pub new_masters: Vec<Host>,
    pub workers: Vec<Host>,
    /// With `--external-etcd`: the three members, then a bare host.
    pub etcd_hosts: Vec<Host>,
    pub has_applications: bool,
    _one: MutexGuard<'static, ()>,
}

fn script() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/lab")
}

#[expect(clippy::unused_self, reason = "a `Lab` shows that the lab is up, and that no other test uses it")]
impl Lab {
    /// Three masters with etcd of that version, two bare hosts, one worker: fresh, without Kubernetes.
    pub fn up(etcd: &str) -> Self {
        Self::fresh(&["--etcd", etcd, "--workers", "1"])
    }

    /// Creates a lab with Kubernetes.
    pub fn kubernetes(masters: usize, bare: usize, workers: usize) -> Self {
        let [masters, bare, workers] = [masters, bare, workers].map(|n| n.to_string());
        Self::fresh(&["--kube", "--late-elections", "--masters", &masters, "--bare", &bare, "--workers", &workers])
    }

    /// Creates the production cluster of kubeadm: three masters behind a virtual IP, a worker, and hosts that can join.
    pub fn production(bare: usize) -> Self {
        Self::fresh(&["--kubeadm", "--production", "--bare", &bare.to_string(), "--workers", "1"])
    }

    /// Creates a master with kubeadm that no other can join, and a host without Kubernetes. Certificates are valid for two
    /// hours.
    pub fn single_master() -> Self {
        Self::fresh(&["--kubeadm", "--no-endpoint", "--certificates", "2h", "--bare", "1", "--workers", "0"])
    }

    /// Creates a lab. A Kubernetes cluster gets [the applications](crate::applications).
    pub fn fresh(arguments: &[&str]) -> Self {
        Self::without_applications(arguments).with_applications()
    }

    /// Creates a lab for a comparison with something that has no applications.
    pub fn without_applications(arguments: &[&str]) -> Self {
        let one = ONE.lock().unwrap_or_else(PoisonError::into_inner);
        say(format!("lab up {}", arguments.join(" ")));
        must(lab_command(["up"]).args(arguments));
        Self::read_state(one)
    }

    /// The lab that is up, as it is.
    pub fn running() -> Self {
        Self::read_state(ONE.lock().unwrap_or_else(PoisonError::into_inner)).with_applications()
    }

    fn with_applications(mut self) -> Self {
        if self.env["LAB_KUBE"] == "1" {
            self.lab(["apps", "install"]);
            self.has_applications = true;
            say("the applications run");
        }
        self
    }

    fn read_state(one: MutexGuard<'static, ()>) -> Self {
        let env = environment();
        let hosts = |key: &str| -> Vec<Host> {
            let names = env[key].split_whitespace();
            names
                .map(|name| Host {
                    name: name.to_owned(),
                    address: env[&format!("LAB_ADDRESS_{name}")].parse().expect("an address"),
                })
                .collect()
        };
        let masters = hosts("LAB_MASTERS");
        let new_masters = hosts("LAB_BARE");
        let workers = hosts("LAB_WORKERS");
        let etcd_hosts = hosts("LAB_HOSTS").into_iter().filter(|host| host.name.starts_with("etcd")).collect();
        Self { env, masters, new_masters, workers, etcd_hosts, has_applications: false, _one: one }
    }

    pub fn state(&self) -> &Path {
        Path::new(&self.env["LAB_STATE"])
    }

    /// The address that keepalived holds in the production cluster.
    pub fn virtual_ip(&self) -> &str {
        &self.env["LAB_VIP"]
    }

    /// Whether it is the cluster of `--units`.
    pub fn has_units(&self) -> bool {
        self.env["LAB_UNITS"] == "1"
    }

    /// Whether it is the hand-built cluster with the paths of the written runbook.
    pub fn has_runbook_layout(&self) -> bool {
        self.env["LAB_KUBEADM"] == "0"
    }

    /// Reboots the first `count` masters together, each with an address that is 30 higher.
    pub fn move_masters(&mut self, count: usize) {
        let mut command = lab_command(["move"]);
        for master in &mut self.masters[..count] {
            let IpAddr::V4(old) = master.address else { panic!("the lab uses IPv4") };
            let mut octets = old.octets();
            octets[3] += 30;
            master.address = IpAddr::from(octets);
            say(format!("{} moves from {old} to {}", master.name, master.address));
            command.arg(&master.name).arg(octets[3].to_string());
        }
        must(&mut command);
        self.env = environment();
    }

    pub fn installer(&self) -> Option<Installer> {
        match self.env["LAB_INSTALLER"].as_str() {
            "kubespray" => Some(Installer::Kubespray),
            "kubeasz" => Some(Installer::Kubeasz),
            _ => None,
        }
    }

    /// The cluster file that fits.
    pub fn cluster_file(&self) -> PathBuf {
        self.state().join("cluster.yaml")
    }

    /// Writes a cluster file with the first `masters` of the lab's masters.
    pub fn cluster_file_of(&self, masters: usize, more: &str) -> PathBuf {
        let all = String::from_utf8(self.read("cluster.yaml")).expect("text");
        let (head, rest) = all.split_once("masters:\n").expect("masters");
        let (rest, workers) = rest.split_at(rest.find("workers:\n").unwrap_or(rest.len()));
        let hosts: Vec<_> = rest.lines().filter(|l| l.starts_with("  - ")).map(|l| format!("{l}\n")).collect();
        let path = self.state().join("other.yaml");
        let mut masters = hosts[..masters].concat();
        if !self.etcd_hosts.is_empty() {
            masters.push_str("etcd:\n");
            masters.push_str(&hosts[self.all_masters().len()..][..self.with_etcd().len()].concat());
        }
        std::fs::write(&path, format!("{head}{more}masters:\n{masters}{workers}")).expect("a file");
        path
    }

    pub fn read(&self, name: &str) -> Vec<u8> {
        std::fs::read(self.state().join(name)).expect(name)
    }

    /// Existing masters, then new ones.
    pub fn all_masters(&self) -> Vec<&Host> {
        self.masters.iter().chain(&self.new_masters).collect()
    }

    /// Hosts that are part of the cluster.
    pub fn nodes(&self) -> Vec<&Host> {
        self.masters.iter().chain(&self.workers).collect()
    }

    /// The hosts on which the lab has started etcd.
    pub fn with_etcd(&self) -> &[Host] {
        self.etcd_hosts.split_last().map_or(&self.masters, |(_bare, members)| members)
    }

    pub fn all(&self) -> Vec<&Host> {
        self.masters.iter().chain(&self.new_masters).chain(&self.workers).collect()
    }

    /// Runs a shell line on a host as root; what it printed.
    pub fn on(&self, host: &str, line: &str) -> String {
        let out = self.try_on(host, line);
        assert!(out.status.success(), "{host}: {line}: {}{}", text(&out.stdout), text(&out.stderr));
        text(&out.stdout)
    }

    /// The same, whatever comes of it.
    pub fn try_on(&self, host: &str, line: &str) -> Output {
        run(&mut lab_command(["exec", host, "bash", "-c", line]))
    }

    /// Copies a directory from one host to the same place on another one.
    pub fn copy(&self, dir: &str, from: &str, to: &str) {
        let lab = script().display().to_string();
        let line = format!("{lab} exec {from} tar -cC {dir} . | {lab} exec {to} sh -c 'mkdir -p {dir}; tar -xC {dir}'");
        must(Command::new("bash").args(["-o", "pipefail", "-c", &line]));
    }

    /// `tests/lab/lab` with these arguments, which must succeed.
    pub fn lab<const N: usize>(&self, arguments: [&str; N]) -> String {
        on_the_lab(arguments)
    }

    /// Runs etcdctl on one member.
    pub fn etcdctl_on(&self, host: &Host, arguments: &[&str]) -> String {
        text(&must(lab_command(["etcdctl", "--endpoints", &format!("https://{}:2379", host.address)]).args(arguments)))
    }

    /// [`Self::check_masters`] with the first masters of the lab.
    pub fn check(&self, masters: usize) {
        let names: Vec<_> = self.all_masters().iter().take(masters).map(|host| host.name.as_str()).collect();
        assert_eq!(names.len(), masters, "the lab has fewer masters");
        self.check_masters(&names);
    }

    /// Checks a Kubernetes cluster with these masters, and its applications.
    pub fn check_masters(&self, masters: &[&str]) {
        self.wait_for_checks(&[&["check"], masters].concat());
        self.assert_applications_intact();
    }

    /// Repeats a command of the lab until all of its checks pass, because kubelets report with a delay.
    pub fn wait_for_checks(&self, command: &[&str]) {
        let began = Instant::now();
        let green = wait_for("the end-state check", Duration::from_mins(3), || {
            let out = run(lab_command([]).args(command));
            let said = text(&out.stdout);
            let bad: Vec<_> = said.lines().filter(|l| !l.starts_with("ok ")).collect();
            if out.status.success() && bad.is_empty() {
                return Ok(said.lines().count());
            }
            Err(format!("{}\n{}", bad.join("\n"), text(&out.stderr)))
        });
        say(format!("{}: all {green} green after {:.0} s", command.join(" "), began.elapsed().as_secs_f64()));
    }

    /// Names of the members as the real etcdctl lists them, sorted, and how many of them are learners. A member that never
    /// started has no name: its peer URL stands for it.
    pub fn members(&self) -> (Vec<String>, usize) {
        let list: serde_json::Value =
            serde_json::from_str(&self.lab(["etcdctl", "member", "list", "-w", "json"])).expect("etcdctl's JSON");
        let members = list["members"].as_array().expect("members");
        let name = |m: &serde_json::Value| {
            let name = m["name"].as_str().unwrap_or_default();
            let url = m["peerURLs"][0].as_str().unwrap_or_default();
            if name.is_empty() { format!("unstarted {url}") } else { name.to_owned() }
        };
        let mut names: Vec<_> = members.iter().map(name).collect();
        names.sort();
        (names, members.iter().filter(|m| m["isLearner"] == true).count())
    }
}

fn environment() -> HashMap<String, String> {
    let path = Path::new(on_the_lab(["state"]).trim()).join("env");
    let text = std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()));
    let lines = text.lines().map(|l| l.trim_start_matches("export "));
    let pair = |l: &str| l.split_once('=').map(|(k, v)| (k.to_owned(), v.trim_matches('\'').to_owned()));
    lines.filter_map(pair).collect()
}

fn lab_command<const N: usize>(arguments: [&str; N]) -> Command {
    let mut command = Command::new(script());
    command.args(arguments).stdin(Stdio::null());
    command
}

/// [`Lab::lab`] for a thread that has no [`Lab`].
pub fn on_the_lab<const N: usize>(arguments: [&str; N]) -> String {
    text(&must(&mut lab_command(arguments)))
}

fn run(command: &mut Command) -> Output {
    command.output().unwrap_or_else(|e| panic!("{command:?}: {e}"))
}

fn must(command: &mut Command) -> Vec<u8> {
    let out = run(command);
    assert!(out.status.success(), "{command:?}\n{}{}", text(&out.stdout), text(&out.stderr));
    out.stdout
}

pub fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// Asks until the answer is there, or panics at the deadline with what was seen last.
pub fn wait_for<T>(what: &str, deadline: Duration, mut ask: impl FnMut() -> Result<T, String>) -> T {
    let began = Instant::now();
    loop {
        match ask() {
            Ok(answer) => return answer,
            Err(seen) => {
                assert!(
                    began.elapsed() < deadline,
                    "gave up waiting for {what} after {deadline:?}; last seen:\n{seen}"
                );
            }
        }
        // Each try starts processes, and the hosts need the processors.
        std::thread::sleep((began.elapsed() / 10).clamp(Duration::from_millis(100), Duration::from_secs(1)));
    }
}

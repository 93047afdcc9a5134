//! Two clusters in the same state, asked the same.

use std::{collections::BTreeSet, fmt::Write as _, future::Future, sync::Arc, time::Duration};

use banister::{
    cluster::{Cluster, EtcdPair, HostName, file},
    practice::{
        Options, Scenario, build,
        scenario::{FileSpec, HostDiffers},
        world::World,
    },
    remote::{
        Do, Io, Look, NoOperator, Op, Put, Reader, SharedRemote, Stdin,
        etcd::{EtcdAccess, EtcdApi, client_of},
        kube::{ApiAt, KubeApi},
        run_ok,
        script::package::{Manager, Package},
        ssh::{Environment, SshRemote},
    },
};

use super::norm::Norm;
use crate::hosts::Lab;

/// Where the cases make their files.
pub const DIR: &str = "/var/tmp/conformance";

/// Most time for something to come to rest: more than a kubelet's minute between two looks at a pod.
const REST: Duration = Duration::from_secs(100);

/// An answer that has not come by then does not come.
const ENDLESS: Duration = Duration::from_mins(2);

/// One of the two.
#[derive(Clone)]
pub struct Side {
    pub cluster: Arc<Cluster>,
    pub remote: SharedRemote,
    pub etcd: Arc<EtcdApi>,
    /// Not on a lab of etcd alone.
    pub kube: Option<KubeApi>,
}

/// Both, and what has been found.
pub struct Twin {
    pub lab: Side,
    pub practice: Side,
    pub cases: usize,
    seen: BTreeSet<&'static str>,
    found: Vec<String>,
}

/// An operation's word, and the list of all: a new operation has to be named here, and then to have a case.
macro_rules! operations {
    ($($pattern:pat => $word:literal,)+) => {
        const OPERATIONS: &[&str] = &[$($word),+];

        /// Name of an operation.
        pub fn word(op: &Op) -> &'static str {
            match op {
                $($pattern => $word,)+
            }
        }
    };
}

operations! {
    Op::Look(Look::Facts { .. }) => "facts",
    Op::Look(Look::ReadFile { .. }) => "read",
    Op::Look(Look::ReadSecret { .. }) => "read secret",
    Op::Look(Look::Stat { .. }) => "stat",
    Op::Look(Look::ListTree { .. }) => "list tree",
    Op::Look(Look::StatSmall { .. }) => "stat small",
    Op::Look(Look::ListDir { .. }) => "list dir",
    Op::Look(Look::UnitState { .. }) => "unit state",
    Op::Look(Look::UnitLog { .. }) => "unit log",
    Op::Look(Look::FollowLog { .. }) => "follow log",
    Op::Look(Look::EtcdVersion { .. }) => "etcd version",
    Op::Put(Put::WriteFile { .. }) => "write",
    Op::Put(Put::ReceiveFile { .. }) => "receive",
    Op::Do(Do::MakeDir { .. }) => "make dir",
    Op::Do(Do::RemoveFiles { .. }) => "remove files",
    Op::Do(Do::RemoveTree { .. }) => "remove tree",
    Op::Do(Do::RemoveEmptyDir { .. }) => "remove empty dir",
    Op::Do(Do::SetAside { .. }) => "set aside",
    Op::Do(Do::MoveToBackup { .. }) => "move to the backup",
    Op::Look(Look::StoredMember { .. }) => "stored member",
    Op::Look(Look::FindDatabases { .. }) => "find databases",
    Op::Look(Look::ReadParts { .. }) => "read parts",
    Op::Do(Do::Restore { .. }) => "part of a restore",
    Op::Do(Do::RestoreFile { .. }) => "restore",
    Op::Do(Do::BackupTrees { .. }) => "backup",
    Op::Do(Do::Systemctl { .. }) => "systemctl",
    Op::Do(Do::StopUnit { .. }) => "stop a unit for good",
    Op::Do(Do::DaemonReload) => "daemon-reload",
    Op::Do(Do::SetHostname { .. }) => "hostname",
    Op::Do(Do::AddUser { .. }) => "add user",
    Op::Do(Do::RemoveUser { .. }) => "remove user",
    Op::Do(Do::AddGroup { .. }) => "add group",
    Op::Do(Do::RemoveGroup { .. }) => "remove group",
    Op::Look(Look::Accounts { .. }) => "accounts",
    Op::Look(Look::Owners { .. }) => "owners",
    Op::Do(Do::FirewallOff(_)) => "firewall off",
    Op::Do(Do::FirewallOn(_)) => "firewall on",
    Op::Look(Look::FirewallRules) => "firewall rules",
    Op::Look(Look::PacketFilter) => "packet filter",
    Op::Look(Look::Resources { .. }) => "resources",
    Op::Look(Look::Redirects) => "redirects",
    Op::Do(Do::Redirect { .. }) => "redirect",
    Op::Do(Do::RestartProcess { .. }) => "restart a process",
    Op::Put(Put::WriteFiles { .. }) => "write several",
    Op::Do(Do::AddRules { .. }) => "add rules",
    Op::Do(Do::RemoveRules { .. }) => "remove rules",
    Op::Look(Look::Proxies) => "proxies",
    Op::Look(Look::PortsMissing { .. }) => "ports missing",
    Op::Do(Do::OpenPorts { .. }) => "open ports",
    Op::Do(Do::ClosePorts { .. }) => "close ports",
    Op::Look(Look::PackTree { .. }) => "pack",
    Op::Put(Put::UnpackTree { .. }) => "unpack",
    Op::Look(Look::ListEntries { .. }) => "list",
    Op::Do(Do::PlaceTree { .. }) => "place",
    Op::Do(Do::RestoreTree { .. }) => "put back",
    Op::Look(Look::FindMentions { .. }) => "mentions",
    Op::Look(Look::FindPrograms { .. }) => "look for programs",
    Op::Look(Look::KubeadmAddon { .. }) => "kubeadm addon",
    Op::Look(Look::KubeadmManifest { .. }) => "kubeadm manifest",
    Op::Look(Look::PodTraffic { .. }) => "pod traffic",
    Op::Look(Look::Drops) => "drops",
    Op::Look(Look::DiskUsage { .. }) => "disk usage",
    Op::Look(Look::TestStart(_)) => "test start",
    Op::Do(Do::Timer { .. }) => "rollback timer",
    Op::Look(Look::Boot(_)) => "boot",
    Op::Do(Do::Reboot { .. }) => "reboot",
    Op::Do(Do::RunCommand { .. }) => "command",
    Op::Look(Look::Upgrade(_)) | Op::Do(Do::Upgrade { .. }) => "upgrade",
    Op::Do(Do::SetSysctl { .. }) => "sysctl",
    Op::Look(Look::KubeadmPhases) => "kubeadm phases",
    Op::Look(Look::NodeSetup { .. }) => "node setup",
    Op::Do(Do::PullImage { .. }) => "pull an image",
    Op::Do(Do::RemoveImage { .. }) => "remove an image",
    Op::Do(Do::InstallPackages { .. }) => "install",
    Op::Do(Do::RemovePackages { .. }) => "remove package",
    Op::Look(Look::Components { .. }) => "components",
    Op::Look(Look::ContainerState { .. }) => "look at a container",
    Op::Put(Put::TestNginx { .. }) => "nginx -t",
    Op::Put(Put::ReloadNginx { .. }) => "reload nginx",
    Op::Look(Look::Holders { .. }) => "holders",
    Op::Look(Look::Homes) => "homes",
    Op::Do(Do::EndContainer { .. }) => "end a container",
    Op::Do(Do::Link { .. }) => "link",
    Op::Do(Do::RestartContainer { .. }) => "restart a container",
    Op::Look(Look::ContainerLog { .. }) => "container log",
    Op::Look(Look::PodLog { .. }) => "log of a static pod",
    Op::Look(Look::FollowPods { .. }) => "follow containers",
    Op::Do(Do::RestartPod { .. }) => "restart a static pod",
    Op::Do(Do::UnparkManifest { .. }) => "unpark",
    Op::Do(Do::StopPods) => "stop all pods",
    Op::Do(Do::KubeadmJoin { .. }) => "kubeadm join",
    Op::Look(Look::ContainerEnv { .. }) => "environment",
    Op::Look(Look::Addresses) => "addresses",
    Op::Look(Look::BalancerComplaints { .. }) => "test a balancer",
    Op::Put(Put::ReloadBalancer { .. }) => "reload a balancer",
    Op::Do(Do::RestoreBalancerFile { .. }) => "restore a balancer",
    Op::Do(Do::StartBalancer { .. }) => "start a balancer",
    Op::Do(Do::StopBalancer { .. }) => "stop a balancer",
    Op::Do(Do::PauseServer { .. }) => "pause a server",
    Op::Do(Do::ResumeServer { .. }) => "resume a server",
    Op::Do(Do::SetNonlocalBind { .. }) => "nonlocal bind",
    Op::Do(Do::AcquireLock { .. }) => "take the lock",
    Op::Do(Do::RenewLock { .. }) => "renew the lock",
    Op::Do(Do::ReleaseLock { .. }) => "release the lock",
    Op::Look(Look::History) => "list the history",
    Op::Put(Put::KeepHistory { .. }) => "keep history",
    Op::Look(Look::Idle) => "idle",
    Op::Look(Look::StoredHosts { .. }) => "stored-hosts",
    Op::Look(Look::Resolve { .. }) => "resolve",
    Op::Look(Look::Several { .. }) => "several",
    Op::Do(Do::SnapshotSave { .. }) => "snapshot save",
    Op::Look(Look::SnapshotStatus { .. }) => "snapshot status",
    Op::Do(Do::SnapshotTrial { .. }) => "snapshot trial",
    Op::Do(Do::TlsTestEtcd { .. }) => "TLS test",
}

impl Side {
    async fn of(cluster: &Arc<Cluster>, remote: SharedRemote, kube: bool) -> Self {
        let first = &cluster.masters.keep[0];
        let tls = client_of(cluster, &Reader::new(remote.clone()), first, EtcdPair::Client)
            .await
            .expect("etcd's client pair");
        let access = EtcdAccess {
            from: None,
            dead: Vec::new(),
            leaving: Vec::new(),
            tls,
            client_port: cluster.ports.etcd_client,
            existing: cluster.masters.keep.iter().map(|m| m.name.clone()).collect(),
            addresses: cluster.masters.target().map(|n| (n.name.clone(), n.address)).collect(),
        };
        let etcd = Arc::new(EtcdApi::new(remote.clone(), access));
        let at = ApiAt {
            host: first.name.to_string(),
            address: first.address,
            port: cluster.ports.api,
            kubeconfig: cluster.usual_layout().kube.dir.join("admin.conf"),
        };
        let kube = if kube { Some(KubeApi::open(&remote, &at).await.expect("the API")) } else { None };
        Self { cluster: cluster.clone(), remote, etcd, kube }
    }

    pub fn reader(&self) -> Reader {
        Reader::new(self.remote.clone())
    }

    /// Kubernetes' API; only cases of a lab that has it ask for it.
    pub fn kube(&self) -> &KubeApi {
        self.kube.as_ref().expect("a lab with Kubernetes")
    }

    /// An operation's answer: status, standard output and standard error, or why there is none.
    pub async fn run(&self, host: &str, op: impl Into<Op>, input: Option<&[u8]>, norms: &[Norm]) -> String {
        let stdin = input.map(|i| -> Stdin { Box::pin(std::io::Cursor::new(i.to_vec())) });
        let io = Io { stdin, deadline: Some(REST), ..Io::default() };
        let done = self.remote.run(&HostName::new(host), &op.into(), io).await;
        match done {
            Err(e) => e.to_string(),
            Ok(out) => {
                let take = |text: &str, stderr: bool| {
                    let own = norms.iter().filter(|n| n.of_stderr() == stderr || (stderr && **n == Norm::Journal));
                    own.fold(text.to_owned(), |t, n| n.of(&t))
                };
                let line_number = regex::Regex::new(r"(?m)^/bin/sh: [0-9]+:").expect("a pattern");
                let err = (out.status, take(&line_number.replace_all(&out.stderr, "/bin/sh: LINE:"), true));
                let out = take(&out.text(), false);
                format!("status {}\n{out}--\n{}", err.0, err.1)
            }
        }
    }
}

impl Twin {
    /// The lab, with Kubernetes or without, and a practice cluster of that scenario with its names, addresses and firewalls.
    pub async fn of(lab: &Lab, scenario: &str, kube: bool) -> Self {
        let joins = |name: &HostName| lab.new_masters.iter().any(|j| j.name == name.as_str());
        let real = file::load(&lab.cluster_file()).expect("the lab's cluster file");
        let real = Arc::new(real.adding(|node| joins(&node.name)));
        let ssh = SshRemote::new(&real, Arc::new(NoOperator), None, Environment::of_process("/dev/null".into()));
        let text = String::from_utf8(lab.read("cluster.yaml")).expect("text");
        let mut cluster: serde_yaml::Mapping = serde_yaml::from_str(&text).expect("YAML");
        cluster.remove("ssh");
        let mut scenario = Scenario::find(scenario).expect("the scenario");
        scenario.cluster = cluster;
        scenario.hosts.clear();
        for node in real.hosts() {
            let joins = joins(&node.name);
            let end = node.address.to_string().rsplit('.').next().unwrap_or_default().to_owned();
            // Of Debian's programs practice has those that the steps ask for.
            let tail: FileSpec =
                serde_yaml::from_str(r#"{ path: /usr/bin/tail, mode: "0755", text: "a program\n" }"#).expect("a file");
            let differs = HostDiffers {
                firewalld: Some(joins),
                hostname: joins.then(|| format!("debian-{end}")),
                files: vec![tail],
                ..HostDiffers::default()
            };
            scenario.hosts.insert(node.name.to_string(), differs);
        }
        let practice = build(&scenario, Options::default()).expect("a practice cluster");
        // The lab's bare hosts have docker already.
        for node in &practice.cluster.masters.add {
            let version = |name: &str| {
                let known =
                    |w: &mut World| w.kube.repository.iter().find(|p| p.name == name).map(|p| p.version.clone());
                practice.with(known).unwrap_or_default()
            };
            let packages = ["runc", "containerd", "docker.io"].map(|n| Package { name: n.into(), version: version(n) });
            let op = Do::InstallPackages { manager: Manager::Apt, packages: packages.to_vec() };
            run_ok(&practice, &node.name, &op.into()).await.expect("docker");
        }
        let cluster = practice.cluster.clone();
        let (lab, practice) =
            tokio::join!(Side::of(&real, Arc::new(ssh), kube), Side::of(&cluster, Arc::new(practice), kube));
        Self { lab, practice, cases: 0, seen: BTreeSet::new(), found: Vec::new() }
    }

    /// An operation, compared to the letter.
    pub async fn op(&mut self, case: &str, host: &str, op: impl Into<Op>) {
        self.op_but(case, host, op, &[]).await;
    }

    /// An operation, compared but for that.
    pub async fn op_but(&mut self, case: &str, host: &str, op: impl Into<Op>, norms: &[Norm]) {
        self.fed(case, host, op, None, norms).await;
    }

    /// An operation with that on its standard input.
    pub async fn fed(&mut self, case: &str, host: &str, op: impl Into<Op>, input: Option<&[u8]>, norms: &[Norm]) {
        let op = op.into();
        self.seen.insert(word(&op));
        let case = format!("{host}: {case} [{}]", word(&op));
        let ask = |side: Side| {
            let op = op.clone();
            let norms = norms.to_owned();
            let host = host.to_owned();
            let input = input.map(<[u8]>::to_vec);
            async move { side.run(&host, op, input.as_deref(), &norms).await }
        };
        self.both(&case, ask).await;
    }

    /// An operation that looks, asked again until both have come to rest.
    pub async fn rests(&mut self, case: &str, host: &str, op: impl Into<Op>, norms: &[Norm], rest: fn(&str) -> bool) {
        let op = op.into();
        self.seen.insert(word(&op));
        let case = format!("{host}: {case} [{}]", word(&op));
        let ask = |side: Side| {
            let op = op.clone();
            let norms = norms.to_owned();
            let host = host.to_owned();
            async move { until(rest, || side.run(&host, op.clone(), None, &norms)).await }
        };
        self.both(&case, ask).await;
    }

    /// Anything else, asked of both at once.
    pub async fn both<F, A>(&mut self, case: &str, ask: F)
    where
        F: Fn(Side) -> A,
        A: Future<Output = String>,
    {
        let asked = |side: &Side| {
            let answer = Box::pin(tokio::time::timeout(ENDLESS, ask(side.clone())));
            async { answer.await.unwrap_or_else(|_| "no end".into()) }
        };
        let (lab, practice) = tokio::join!(asked(&self.lab), asked(&self.practice));
        self.compare(case, &lab, &practice);
    }

    /// Two answers that were got otherwise.
    pub fn compare(&mut self, case: &str, lab: &str, practice: &str) {
        self.cases += 1;
        if lab == practice {
            return;
        }
        let mut text = format!("{case}\n");
        for change in similar::TextDiff::from_lines(lab, practice).iter_all_changes() {
            let sign = match change.tag() {
                similar::ChangeTag::Delete => "  lab      |",
                similar::ChangeTag::Insert => "  practice |",
                similar::ChangeTag::Equal => "           |",
            };
            let _ = writeln!(text, "{sign}{}", change.value().trim_end_matches('\n'));
        }
        eprintln!("{text}");
        self.found.push(text);
    }

    /// That an operation was tried where it is not by [`Self::op`].
    pub fn tried(&mut self, op: impl Into<Op>) {
        self.seen.insert(word(&op.into()));
    }

    /// Everything that differs.
    pub fn differences(&self) -> &[String] {
        &self.found
    }

    /// Every operation without a case.
    pub fn untried(&self) -> Vec<String> {
        let untried = OPERATIONS.iter().filter(|o| !self.seen.contains(*o));
        untried.map(|o| format!("the operation {o:?} has no case: write one in tests/lab/conformance")).collect()
    }
}

/// Asks until it has come to rest, or for as long as that may take; the last answer.
pub async fn until<A: Future<Output = String>>(rest: impl Fn(&str) -> bool, ask: impl Fn() -> A) -> String {
    let began = std::time::Instant::now();
    loop {
        let answer = ask().await;
        if rest(&answer) || began.elapsed() > REST {
            return answer;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

//! Facts of a host, its name, users, firewall and the cluster lock.

use banister::{
    cluster::HostName,
    remote::{
        Content, Do, Look, Op, Program, Put,
        op::{BootQuestion, Owner, RollbackTimer, Shutdown, Sysctl, TestStart, TimerVerb, UpgradeLook},
        script::{
            firewall::{Protections, Rule},
            lock::{Holder, Over, PATH},
        },
    },
};

use super::{
    files::{at, make_dir, write},
    norm::Norm,
    twin::{Twin, word},
};

const STAT: &[Norm] = &[Norm::Stat];

pub async fn all(twin: &mut Twin) {
    facts(twin).await;
    names_and_users(twin).await;
    walls(twin).await;
    redirects(twin).await;
    resources(twin).await;
    rollback_timer(twin).await;
    upkeep(twin).await;
    lock(twin).await;
}

async fn resources(twin: &mut Twin) {
    let measured = |side: super::twin::Side| async move {
        let samples = side.reader().on(&HostName::new("master01")).resources(vec![1]).await.expect("two samples");
        format!("{:?}", samples.map(|sample| sample.watched[&1].states.len()))
    };
    let traffic = |side: super::twin::Side| async move {
        format!("{:?}", side.reader().on(&HostName::new("master01")).pod_traffic(Vec::new()).await.expect("an answer"))
    };
    twin.op("a setting of the kernel", "master01", Do::SetSysctl { setting: Sysctl::Forward, is_on: true }).await;
    twin.tried(Look::PodTraffic { goals: Vec::new() });
    twin.both("master01: a host that forwards, and has no pods", traffic).await;
    twin.op("a host that has dropped nothing", "master01", Look::Drops).await;
    twin.op("no such directory", "master01", Look::DiskUsage { dirs: vec!["/no/such".into()] }).await;
    twin.tried(Look::Resources { pids: vec![1] });
    twin.both("master01: the threads of systemd", measured).await;
}

/// A change that is confirmed stays, and one that is not is rolled back.
async fn rollback_timer(twin: &mut Twin) {
    let path = std::path::PathBuf::from("/etc/on-probation.conf");
    let timer =
        Box::new(RollbackTimer { seconds: 180, files: vec![path.clone()], units: Vec::new(), pods: Vec::new() });
    let timer = |verb| Do::Timer { verb, timer: timer.clone() };
    for (text, end) in
        [("rolled back", TimerVerb::Fire), ("kept", TimerVerb::Confirm), ("rolled back", TimerVerb::Fire)]
    {
        let content = Content::Text(text.into());
        twin.op("a timer starts", "master01", timer(TimerVerb::Start)).await;
        twin.op("its files", "master01", Look::ReadFile { path: RollbackTimer::PENDING.into() }).await;
        let write = Put::WriteFile { path: path.clone(), content, mode: 0o644, owner: Owner::root(), backup: None };
        twin.op("the change", "master01", write).await;
        twin.op("the timer ends", "master01", timer(end)).await;
        twin.op(text, "master01", Look::ReadFile { path: path.clone() }).await;
    }
    twin.op("no timer to confirm", "master01", timer(TimerVerb::Confirm)).await;
    twin.op("the file is removed", "master01", Do::RemoveFiles { paths: vec![path] }).await;
    let test = TestStart {
        program: Program::Etcd,
        pid: 4_000_000,
        etcd_pid: None,
        address: [127, 0, 0, 2].into(),
        without: Vec::new(),
        arguments: Vec::new(),
        files: Vec::new(),
        until: "",
    };
    twin.op("a test start without its process", "master01", Look::TestStart(Box::new(test))).await;
}

async fn redirects(twin: &mut Twin) {
    let [old, new] = [1, 2].map(|index| twin.lab.cluster.masters.keep[index].address);
    let port = 12380;
    let listed = |side: super::twin::Side| async move {
        format!("{:?}", side.reader().on(&HostName::new("master01")).redirects(port).await.expect("its rules"))
    };
    twin.tried(Look::Redirects);
    for is_on in [true, true, false, false] {
        twin.op("a NAT rule", "master01", Do::Redirect { old, new, port, is_on }).await;
        twin.both("master01: its NAT rules", listed).await;
    }
}

async fn facts(twin: &mut Twin) {
    let programs = ["systemctl", "tar", "etcd", "/usr/local/bin/etcdctl", "kubelet", "docker", "no-such", "/no/such"];
    let op = || Look::Facts {
        ports: vec![9, 2379, 2380, 6443, 10250, 10257, 10259],
        space: vec!["/var/lib/etcd".into(), "/root/backup/x".into(), at("t"), at("t/in")],
        programs: programs.iter().map(|p| (*p).to_owned()).collect(),
    };
    // How many files etcd keeps is its own affair, and the order of the ports is the kernel's.
    let but_etcds = |told: String| {
        told.lines()
            .filter(|l| !l.contains("entries=") || !l.contains("/etcd"))
            .fold(String::new(), |out, l| out + l + "\n")
    };
    for host in ["master01", "master04", "node01"] {
        twin.tried(op());
        twin.both(&format!("{host}: facts"), |side| async move {
            but_etcds(side.run(host, op(), None, &[Norm::Facts, Norm::Order]).await)
        })
        .await;
    }
    let bin = |dir: &str| Look::EtcdVersion { bin: dir.into() };
    twin.op("its etcd", "master01", bin("/usr/local/bin")).await;
    twin.op("no etcd", "master01", bin("/usr/local/sbin")).await;
    twin.op("no etcd yet", "master04", bin("/usr/local/bin")).await;
    twin.op("not a program", "master01", write(at("bin/etcd"), "x", 0o644, "root", None)).await;
    twin.op("a directory for it", "master01", make_dir(at("bin"), 0o755, "root")).await;
    twin.op("not a program, written", "master01", write(at("bin/etcd"), "x", 0o644, "root", None)).await;
    twin.op("not a program", "master01", bin(at("bin").to_str().unwrap_or_default())).await;
}

async fn names_and_users(twin: &mut Twin) {
    let host = "master05";
    let name = |name: &str| Do::SetHostname { name: name.into() };
    let read = || Look::ReadFile { path: "/etc/hostname".into() };
    twin.op("its name", host, read()).await;
    twin.op("another name", host, name("another.example.com")).await;
    twin.op("its name", host, read()).await;
    twin.op("an impossible name", host, name("not a name!")).await;
    twin.op("the first one again", host, name("debian-41")).await;
    twin.op("its name", host, read()).await;

    let add = || Do::AddUser { name: "conformance".into(), home: "/var/lib/conformance".into() };
    let remove = || Do::RemoveUser { name: "conformance".into() };
    twin.op("a scratch directory", host, make_dir(at(""), 0o755, "root")).await;
    twin.op("only root", host, Look::Owners { paths: vec![at("no")], trees: vec![at("")], except: Vec::new() }).await;
    let keys = ["root", "0", "conformance"].map(String::from).into();
    twin.op("by name, by ID, and unknown", host, Look::Accounts { keys }).await;
    for op in [Do::AddGroup { name: "readers".into() }, Do::RemoveGroup { name: "readers".into() }] {
        twin.op("a group", host, op.clone()).await;
        twin.op("again", host, op).await;
    }
    twin.op("for a user to come", host, write(at("mine"), "x", 0o600, "conformance", None)).await;
    twin.op("a user", host, add()).await;
    twin.op("again", host, add()).await;
    twin.op("the user's file", host, write(at("mine"), "x", 0o600, "conformance", None)).await;
    twin.op_but("is the user's", host, Look::Stat { paths: vec![at("mine"), "/var/lib/conformance".into()] }, STAT)
        .await;
    twin.op_but("by name", host, Look::StatSmall { paths: vec![at("mine")], trees: Vec::new() }, STAT).await;
    twin.op("gone", host, remove()).await;
    twin.op("again", host, remove()).await;
    twin.op("the file is nobody's", host, Do::RemoveTree { path: at("") }).await;
}

async fn walls(twin: &mut Twin) {
    let ports = || vec![22, 2379, 6443];
    let missing = || Look::PortsMissing { ports: ports() };
    let open = || Do::OpenPorts { ports: vec![2379, 6443] };
    let close = || Do::ClosePorts { ports: vec![2379, 6443] };
    let state = || Look::UnitState { unit: "firewalld".into() };
    let on = |firewalld| Do::FirewallOn(Protections { firewalld, ufw: false, selinux: false });
    let off = || Do::FirewallOff(Protections::ALL);
    // firewalld's own default zone lets ssh in as a service, not as a port.
    let but_ssh = |op: Look| {
        move |side: super::twin::Side| {
            let op = op.clone();
            async move {
                let told = side.run("master04", op, None, &[]).await;
                told.lines().filter(|l| *l != "22").fold(String::new(), |out, l| out + l + "\n")
            }
        }
    };
    twin.tried(missing());
    twin.both("master04: closed ports", but_ssh(missing())).await;
    twin.op("opened", "master04", open()).await;
    twin.op("again", "master04", open()).await;
    twin.both("master04: closed ports", but_ssh(missing())).await;
    twin.op("closed", "master04", close()).await;
    twin.op("again", "master04", close()).await;
    twin.both("master04: closed ports", but_ssh(missing())).await;
    twin.op_but("its unit", "master04", state(), &[Norm::Unit]).await;
    twin.op("off", "master04", off()).await;
    twin.op("again", "master04", off()).await;
    twin.op_but("its unit", "master04", state(), &[Norm::Unit]).await;
    twin.op("nothing is closed", "master04", missing()).await;
    // The rules for a firewall that is off count when it starts.
    let rules: Vec<_> = Rule::opening(2379, Protections { firewalld: true, ..Protections::default() }).collect();
    let has_rule = |side: super::twin::Side| async move {
        let seen = side.reader().on(&HostName::new("master04")).firewall_rules().await.expect("its rules");
        format!("{:?} {}", seen.ssh_port, seen.in_use.iter().any(|rule| rule.to_string() == "port 2379/tcp"))
    };
    twin.op("while it is off", "master04", Do::AddRules { rules: rules.clone() }).await;
    twin.tried(Look::PacketFilter);
    twin.both("master01: its packet filter", |side: super::twin::Side| async move {
        format!("{:?}", side.reader().on(&HostName::new("master01")).packet_filter().await.expect("its filter"))
    })
    .await;
    twin.tried(Look::FirewallRules);
    twin.both("master04: its rules", has_rule).await;
    twin.op("on again", "master04", on(true)).await;
    twin.op_but("its unit", "master04", state(), &[Norm::Unit]).await;
    twin.both("master04: closed ports", but_ssh(missing())).await;
    twin.op("while it is on", "master04", Do::RemoveRules { rules }).await;
    twin.both("master04: its rules", has_rule).await;
    twin.op("where there is none", "master04", Look::Proxies).await;
    for op in [Op::from(missing()), open().into(), close().into(), off().into(), on(false).into()] {
        twin.op(&format!("{} where there is no wall", word(&op)), "master01", op).await;
    }
}

async fn lock(twin: &mut Twin) {
    let holder = |run: &str| Holder { run: run.into(), who: "ann@jump".into(), pid: 7, machine: "m".into() };
    let take = |run: &str, over: Option<Over>| Op::from(Do::AcquireLock { holder: holder(run), lease: 600, over });
    let renew = |run: &str, lease| Op::from(Do::RenewLock { holder: holder(run), lease });
    let release = |run: &str| Op::from(Do::ReleaseLock { run: run.into() });
    let over = |run: &str, dead| Some(Over { run: run.into(), dead });
    let cases = [
        ("taken", take("a", None)),
        ("taken again by the same", take("a", None)),
        ("another's", take("b", None)),
        ("another's, renewed", renew("b", 600)),
        ("alive", take("b", over("a", false))),
        ("not that one's", take("b", over("c", true))),
        ("dead", take("b", over("a", true))),
        ("another's, given back", release("a")),
        ("its lease runs out", renew("b", 0)),
        ("stale", take("c", None)),
        ("taken over", take("c", over("b", false))),
        ("too late", renew("b", 600)),
        ("given back", release("c")),
        ("renewed where it is gone", renew("c", 600)),
        ("given back", release("c")),
        ("given back twice", release("c")),
    ];
    for (case, op) in cases {
        twin.op_but(case, "master01", op, &[Norm::Lock]).await;
    }
    twin.op("nothing is left", "master01", Look::Stat { paths: vec![PATH.into()] }).await;
    twin.op("no command runs", "master01", Look::Idle).await;
    history(twin).await;
}

async fn history(twin: &mut Twin) {
    let name = "20270110T000000.000Z-7.jsonl";
    twin.op("no history", "master01", Look::History).await;
    for (case, offset) in [("the first part", 0), ("the next part", 2), ("a part out of place", 2)] {
        twin.op(case, "master01", Put::KeepHistory { name: name.into(), offset, content: "a\n".into() }).await;
    }
    twin.op("one run log", "master01", Look::History).await;
    twin.op("a run log", "master01", Look::ReadFile { path: banister::remote::script::history::path(name) }).await;
}

/// A host that has rebooted in a round does not reboot again. `tests/lab/upkeep` has the real reboots and upgrades.
async fn upkeep(twin: &mut Twin) {
    let path = std::path::PathBuf::from(Shutdown::RECORD);
    let dir = path.parent().expect("a directory").into();
    let rebooted = |side: super::twin::Side| async move {
        let boot = side.reader().on(&HostName::new("master01")).boot(BootQuestion::default()).await.expect("an answer");
        format!("{:?}", [7, 8].map(|round| boot.rebooted_in(round)))
    };
    twin.tried(Look::Boot(BootQuestion::default()));
    twin.both("master01: no reboot yet", rebooted).await;
    twin.op("the directory of the record", "master01", Do::MakeDir { path: dir, mode: 0o700, owner: Owner::root() })
        .await;
    let content = Content::Text("7 earlier 100\n".into());
    let record = Put::WriteFile { path: path.clone(), content, mode: 0o600, owner: Owner::root(), backup: None };
    twin.op("the record of an earlier boot", "master01", record).await;
    twin.both("master01: a reboot in one round", rebooted).await;
    twin.op("no second reboot", "master01", Do::Reboot { shutdown: Shutdown { round: 7, stops: Vec::new() } }).await;
    twin.op("the record is removed", "master01", Do::RemoveFiles { paths: vec![path] }).await;
    twin.op("a failing command", "master01", Do::RunCommand { command: "false".into() }).await;
    twin.op("the kind of packages", "master01", Look::Upgrade(Box::new(UpgradeLook::Versions { pids: Vec::new() })))
        .await;
}

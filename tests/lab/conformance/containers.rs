//! docker, static pods, and what a stopped kubelet leaves behind. Last, since pods are stopped here.

use std::time::Duration;

use banister::{
    cluster::HostName,
    inspect::{Component, read_running},
    remote::{
        Do, Io, Look, Op, Put,
        op::{JoinPhase, Runtime, UnitVerb},
        script::{holders::PodContainer, pod_log::StaticContainer, processes::Program},
    },
};
use tokio::io::{AsyncBufReadExt as _, BufReader};

use super::{
    files::{at, make_dir, write},
    norm::Norm,
    twin::{Side, Twin, until},
};

const PROXY: &str = "nginx-proxy";
const CONF: &str = "/opt/nginx/nginx.conf";

/// The etcd flags that the lab's `--late-elections` adds.
const ELECTION_FLAGS: [&str; 2] = ["election-timeout", "heartbeat-interval"];

pub async fn all(twin: &mut Twin) {
    for host in ["master01", "master04", "node01"] {
        let apiservers = Look::Components { programs: vec![Program::Apiserver] };
        twin.op_but("apiservers", host, apiservers, &[Norm::Processes]).await;
    }
    for host in ["master01", "node01"] {
        twin.both(&format!("{host}: its components"), |side| async move { components(&side, host).await }).await;
    }
    looked_at(twin).await;
    tried(twin).await;
    followed(twin).await;
    parked(twin).await;
    environment(twin).await;
    stopped(twin).await;
}

/// How each component runs, and the flags of those that have the same in both.
async fn components(side: &Side, host: &str) -> String {
    let line = |component: &Component| {
        let Component { program, runs, process, flags, .. } = component;
        // Kubelet and the runtimes also listen on a random port.
        let ports: Vec<_> = process.iter().flat_map(|process| &process.ports).filter(|port| **port < 32768).collect();
        let flags: Vec<_> = flags.iter().filter(|(name, _)| !ELECTION_FLAGS.contains(&name.as_str())).collect();
        let flags = Some(flags).filter(|_| matches!(program, Program::Etcd | Program::Apiserver));
        format!("{} {runs:?} {ports:?} {flags:?}", program.name())
    };
    match read_running(&side.reader(), &HostName::new(host)).await {
        Ok(found) => {
            let mut lines: Vec<_> = found.iter().map(line).collect();
            lines.sort_unstable();
            lines.join("\n")
        }
        Err(e) => e.to_string(),
    }
}

fn look(name: &str, file: &str) -> Look {
    Look::ContainerState { container: name.into(), file: file.into() }
}

async fn looked_at(twin: &mut Twin) {
    let restart = |name: &str| Do::RestartContainer { container: name.into() };
    let log = |name: &str, lines| Look::ContainerLog { container: name.into(), lines };
    twin.op_but("the proxy", "node01", look(PROXY, CONF), &[Norm::Started]).await;
    twin.op_but("a file that it does not see", "node01", look(PROXY, "/etc/hostname"), &[Norm::Started]).await;
    twin.op("no such container", "node01", look("no-such", CONF)).await;
    twin.op("no such container restarted", "node01", restart("no-such")).await;
    twin.op("no such container's log", "node01", log("no-such", 5)).await;
    for pod in ["kube-scheduler", "no-such"] {
        let container = StaticContainer { namespace: "kube-system".into(), pod: pod.into(), container: pod.into() };
        twin.op("whether a static pod runs", "master01", Look::PodLog { container, also_running: false }).await;
    }
    for op in [Op::from(look(PROXY, CONF)), restart(PROXY).into(), log(PROXY, 5).into()] {
        twin.op_but("where docker does not run", "master04", op, &[Norm::Chatter]).await;
    }
    twin.op(
        "a file that was replaced",
        "node01",
        write(CONF.into(), "# not yet\n", 0o644, "root", Some(at("nginx.conf"))),
    )
    .await;
    twin.op_but("is not what the proxy sees", "node01", look(PROXY, CONF), &[Norm::Started]).await;
    let back = Do::RestoreFile { path: CONF.into(), backup: at("nginx.conf") };
    twin.op("put back", "node01", back).await;
    twin.op("restarted", "node01", restart(PROXY)).await;
    twin.rests("sees it", "node01", look(PROXY, CONF), &[Norm::Started], |t| t.contains("running")).await;
    twin.op("no line of its log", "node01", log(PROXY, 0)).await;
}

async fn tried(twin: &mut Twin) {
    let mut good = String::new();
    for side in [&twin.lab, &twin.practice] {
        good = side.reader().on(&HostName::new("node01")).need_text(CONF.as_ref()).await.expect("nginx.conf");
    }
    let op = |name: &str, file: &str, content: &str| Put::TestNginx {
        container: name.into(),
        file: file.into(),
        content: content.into(),
    };
    twin.op("a good configuration", "node01", op(PROXY, CONF, &good)).await;
    let bad = [
        ("a line without an end", good.replacen("least_conn;", "least_conn", 1)),
        ("a word that is none", good.replacen("least_conn;", "most_conn;", 1)),
        ("a bracket too few", good.trim_end().trim_end_matches('}').to_owned()),
        ("no servers", good.lines().filter(|l| !l.contains("server 10.")).fold(String::new(), |t, l| t + l + "\n")),
        ("no stream module", good.lines().skip(1).fold(String::new(), |t, l| t + l + "\n")),
    ];
    for (case, text) in bad {
        twin.op_but(case, "node01", op(PROXY, CONF, &text), &[Norm::Nginx]).await;
    }
    twin.op("no such container", "node01", op("no-such", CONF, &good)).await;
    twin.op("a file that it does not see", "node01", op(PROXY, "/etc/hostname", &good)).await;
    twin.op_but("a file that is not there", "node01", op(PROXY, "/opt/nginx/none", &good), &[Norm::Chatter]).await;
    twin.op_but("where docker does not run", "master04", op(PROXY, "/etc/hostname", &good), &[Norm::Chatter]).await;
    let reload = Put::ReloadNginx {
        container: PROXY.into(),
        path: CONF.into(),
        content: banister::remote::Content::Text(good + "# reloaded\n"),
        mode: 0o644,
        owner: banister::remote::op::Owner::root(),
        backup: at("reloaded.conf"),
    };
    twin.op("reloaded without a restart", "node01", reload).await;
    twin.op_but("sees the new text", "node01", look(PROXY, CONF), &[Norm::Started]).await;
    twin.op("nothing is left", "node01", Look::ListDir { dir: "/opt/nginx".into() }).await;
}

fn follow(component: &str) -> Look {
    Look::FollowPods { components: vec![component.into()], lines: 1 }
}

async fn followed(twin: &mut Twin) {
    twin.op("no such component", "master01", follow("no-such")).await;
    twin.op("where docker does not run", "master04", follow("kube-scheduler")).await;
    twin.both("master01: the containers of a component", |side| async move {
        let first = tokio::time::timeout(Duration::from_secs(20), first_line(&side)).await;
        first.unwrap_or("no end".into())
    })
    .await;
}

/// The path is the runtime's.
async fn first_line(side: &Side) -> String {
    let (into, out_of) = tokio::io::duplex(64 << 10);
    let looking = side.reader();
    let op = follow("kube-scheduler");
    let host = HostName::new("master01");
    let io = Io { stdout: Some(Box::pin(into)), ..Io::default() };
    let mut lines = BufReader::new(out_of).lines();
    let line = tokio::select! {
        line = lines.next_line() => line.ok().flatten().unwrap_or_default(),
        done = looking.run(&host, &op, io) => format!("it ended: {done:?}"),
    };
    line.split(' ').take(2).collect::<Vec<_>>().join(" ")
}

async fn parked(twin: &mut Twin) {
    // The lab's own apiserver runs on, since this directory is not kubelet's.
    let restart = |name: &str| Do::RestartPod { manifest: at("m").join(name), program: Program::Apiserver, seconds: 0 };
    let unpark = |name: &str| Do::UnparkManifest { manifest: at("m").join(name) };
    let host = "master01";
    let join = Do::KubeadmJoin { phase: JoinPhase::Certificates, config: at("join.yaml") };
    twin.op("no kubeadm", host, join).await;
    let (runtime, image) = (Runtime::Cri("unix:///run/none.sock".into()), "example.com/none".to_owned());
    twin.op("no crictl", host, Do::PullImage { runtime: runtime.clone(), image: image.clone() }).await;
    twin.op("no crictl", host, Do::RemoveImage { runtime: runtime.clone(), image }).await;
    twin.op_but("no runtime", host, Look::NodeSetup { runtime, images: Vec::new() }, &[Norm::Setup]).await;
    twin.op("a directory", host, make_dir(at("m"), 0o755, "root")).await;
    twin.op("a manifest", host, write(at("m/pod.json"), "{}", 0o644, "root", None)).await;
    let link = |name: &str| Do::Link { path: at(name), target: at("m/pod.json") };
    for (case, name) in [("a new link", "to-pod"), ("a link again", "to-pod"), ("a file stays", "m/pod.json")] {
        twin.op(case, host, link(name)).await;
    }
    twin.op("of root", host, Look::Homes).await;
    twin.op("no static pods", "master04", Look::Holders { files: Vec::new() }).await;
    let container = PodContainer { namespace: "kube-system".into(), pod: "none".into(), name: "none".into() };
    twin.op("no such container", host, Do::EndContainer { container }).await;
    twin.op("another manifest", host, write(at("m/.left.json.banister-parked"), "{}", 0o644, "root", None)).await;
    for (case, op) in [
        ("an apiserver that does not stop", restart("pod.json")),
        ("no manifest", restart("none.json")),
        ("nothing to put back", unpark("pod.json")),
        ("a manifest that was left", unpark("left.json")),
        ("what is not there, back", unpark("none.json")),
    ] {
        twin.op(case, host, op).await;
        twin.op("what is there", host, Look::ListDir { dir: at("m") }).await;
    }
}

/// The container of calico's agent on a node.
async fn agent(side: &Side) -> String {
    let pods =
        side.kube().pods_on("kube-system", "k8s-app=calico-node", "node01.example.com").await.unwrap_or_default();
    pods.iter().find_map(|p| p.containers.get("calico-node").cloned()).unwrap_or_default()
}

async fn variable(side: &Side, host: &str, container: &str, name: &str) -> String {
    let op = Look::ContainerEnv { container: container.into(), variable: name.into() };
    side.run(host, op, None, &[]).await
}

async fn environment(twin: &mut Twin) {
    twin.tried(Look::ContainerEnv { container: String::new(), variable: String::new() });
    for name in ["ETCD_ENDPOINTS", "NODENAME", "NO_SUCH"] {
        twin.both(&format!("node01: {name} of the agent"), |side| async move {
            let id = agent(&side).await;
            variable(&side, "node01", &id, name).await
        })
        .await;
    }
    for host in ["node01", "master04"] {
        twin.both(&format!("{host}: a variable of no container"), |side| async move {
            variable(&side, host, "0123456789abcdef0123", "NODENAME").await
        })
        .await;
    }
}

async fn stopped(twin: &mut Twin) {
    let unit = |verb| Do::Systemctl { verb, unit: "kubelet".into() };
    let stop = || Do::StopPods;
    twin.op("where docker does not run", "master04", stop()).await;
    let ids = (agent(&twin.lab).await, agent(&twin.practice).await);
    twin.op("kubelet is stopped", "node01", unit(UnitVerb::Stop)).await;
    twin.op("its pods are stopped", "node01", stop()).await;
    twin.op("again", "node01", stop()).await;
    let gone = (
        variable(&twin.lab, "node01", &ids.0, "NODENAME").await,
        variable(&twin.practice, "node01", &ids.1, "NODENAME").await,
    );
    twin.compare("node01: the agent's container is gone", &gone.0, &gone.1);
    twin.op_but("the proxy stays", "node01", look(PROXY, CONF), &[Norm::Started]).await;
    twin.op("kubelet is started", "node01", unit(UnitVerb::Start)).await;
    twin.both("node01: the agent is there again", |side| async move {
        let ready = || async {
            let pods = side.kube().pods_on("kube-system", "k8s-app=calico-node", "node01.example.com").await;
            let pods = pods.unwrap_or_default();
            pods.iter().map(|p| format!("ready {} {}", p.ready, p.state)).collect::<Vec<_>>().join("\n")
        };
        until(|t| t == "ready true Running", ready).await
    })
    .await;
}

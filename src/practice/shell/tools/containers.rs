//! `crictl` and `docker`.

use regex_lite::Regex;

use super::{Tool, systemd::without_following};
use crate::{
    cluster::HostName,
    pki::sha256_hex,
    practice::{
        kube::{
            calico::AGENT,
            docker,
            process::{self, Phase},
        },
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, usage},
            format::{columns, row, time},
        },
        world::World,
    },
};

pub const TOOLS: &[Tool] = &[
    Tool::new(
        "crictl",
        "ps [-a] [-q] [--name PATTERN]\npods [-q] [--name PATTERN]\nlogs [--tail LINES] ID\nstop|rm|stopp|rmp ID...",
        "-a|--all -q|--quiet --name= --tail= -f|--force|--follow -r|--runtime-endpoint=",
        crictl,
    ),
    Tool::new(
        "docker",
        "ps [-a] [-q] [-f name=PATTERN]
         logs [--tail LINES] CONTAINER
         start|stop|restart|kill CONTAINER...
         exec nginx-proxy nginx -s reload
         exec nginx-proxy cat /etc/nginx/nginx.conf",
        "-a|--all -q|--quiet --filter|-f= --tail|-n= -i -t -s=",
        run_docker,
    ),
];

#[derive(PartialEq, Eq)]
enum Owner {
    /// The name of the pod in its manifest.
    StaticPod(String),
    Agent,
    Proxy,
}

pub struct Container {
    owner: Owner,
    name: String,
    pub pod: String,
    image: String,
    pub is_running: bool,
    pub attempt: u32,
    /// In seconds since the epoch.
    pub started: i64,
    pub log: Vec<String>,
}

impl Container {
    fn id(&self) -> String {
        sha256_hex(format!("{} {}", self.pod, self.started).as_bytes())
    }

    fn pod_id(&self) -> String {
        sha256_hex(self.pod.as_bytes())
    }

    fn docker_name(&self) -> String {
        match self.owner {
            Owner::Proxy => self.name.clone(),
            _ => format!("k8s_{}_{}_kube-system_{}", self.name, self.pod, self.attempt),
        }
    }

    fn age(&self, now: i64) -> String {
        match now - self.started {
            seconds @ ..120 => format!("{} seconds", seconds.max(0)),
            seconds @ ..7200 => format!("{} minutes", seconds / 60),
            seconds @ ..172_800 => format!("{} hours", seconds / 3600),
            seconds => format!("{} days", seconds / 86_400),
        }
    }

    pub fn last_lines(&self, args: &Args<'_>) -> Ran {
        let skipped = self.log.len().saturating_sub(args.number("--tail")?.unwrap_or(usize::MAX));
        Ok(without_following(lines(&self.log[skipped..]), args))
    }
}

/// The containers of a host, including those that have failed.
pub fn on(world: &World, name: &HostName) -> Vec<Container> {
    let host = &world.hosts[name];
    let node = world.kube.kubelets.get(name).map_or_else(|| host.hostname(), |kubelet| kubelet.node.clone());
    let mut all = Vec::new();
    for pod in world.kube.processes.iter().filter(|pod| pod.host == *name && !pod.is_unit) {
        if matches!(pod.phase, Phase::Coming(_) | Phase::Ending(_)) {
            continue;
        }
        let log =
            host.journals.get(&format!("container:{}", pod.program())).into_iter().flat_map(|journal| &journal.lines);
        all.push(Container {
            owner: Owner::StaticPod(pod.pod.clone()),
            name: pod.program().to_owned(),
            pod: format!("{}-{node}", pod.pod),
            image: pod.manifest["spec"]["containers"][0]["image"].as_str().unwrap_or_default().to_owned(),
            is_running: pod.exists(),
            attempt: pod.failures,
            started: if pod.start == 0 {
                log.clone().next().map_or(0, |(at, _)| at / 1000)
            } else {
                host.clock.started_at(pod.start).as_second()
            },
            log: log.map(|(_, line)| line.clone()).collect(),
        });
    }
    let store = world.kube.stores.values().max_by_key(|store| store.version);
    all.extend(store.and_then(|store| store.agents.get(&node)).map(|agent| Container {
        owner: Owner::Agent,
        name: AGENT.into(),
        pod: agent.name.clone(),
        image: "calico/node".into(),
        is_running: agent.ready.is_some(),
        attempt: agent.ready.is_none().into(),
        started: agent.created,
        log: agent.log(&node).lines().map(str::to_owned).collect(),
    }));
    all.extend(world.kube.containers.get(name).filter(|proxy| proxy.main.is_none()).map(|proxy| Container {
        owner: Owner::Proxy,
        name: proxy.name.clone(),
        pod: String::new(),
        image: "nginx".into(),
        is_running: proxy.runs(),
        attempt: 0,
        started: proxy.started / 1000,
        log: proxy.log.clone(),
    }));
    all
}

/// Ends a container. kubelet creates those of pods again.
fn stop(cx: &mut Cx<'_>, container: &Container) {
    let name = cx.name();
    let now = cx.world.clock.now();
    match &container.owner {
        Owner::StaticPod(pod) => process::kill(cx.world, &name, |process| process.pod == *pod),
        Owner::Agent => {
            cx.world.kube.stores.values_mut().for_each(|store| store.end_agents(now, |agent| agent.host == name));
        }
        Owner::Proxy => {
            if let Some(proxy) = cx.world.kube.containers.get_mut(&name) {
                proxy.state = docker::State::Exited;
            }
        }
    }
}

fn crictl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let now = cx.now();
    let fatal =
        |message: &str| fail(format!("time=\"{}\" level=fatal msg={message:?}", time(now, "%Y-%m-%dT%H:%M:%SZ")));
    if !docker::runtime_active(cx.world, &cx.name()) {
        return Err(fatal(
            "validate service connection: dial unix /run/containerd/containerd.sock: connect: no such file or directory",
        ));
    }
    let all = on(cx.world, &cx.name());
    let find = |id: &str, id_of: fn(&Container) -> String| {
        all.iter().find(|one| !id.is_empty() && id_of(one).starts_with(id)).ok_or_else(|| {
            fatal(&format!(
                "rpc error: code = NotFound desc = an error occurred when try to find container {id:?}: not found"
            ))
        })
    };
    let pattern = Regex::new(args.value("--name").unwrap_or_default()).map_err(fail)?;
    let pods = all.iter().filter(|one| pattern.is_match(&one.pod));
    let listed = all.iter().filter(|one| pattern.is_match(&one.name) && (one.is_running || args.has("-a")));
    match &args.operands[..] {
        ["ps"] if args.has("-q") => Ok(lines(listed.map(Container::id))),
        ["ps"] => {
            let describe = |one: &Container| {
                let state = if one.is_running { "Running" } else { "Exited" };
                let image = sha256_hex(one.image.as_bytes());
                let created = one.age(now) + " ago";
                row![
                    one.id()[..13],
                    image[..13],
                    created,
                    state,
                    one.name,
                    one.attempt,
                    one.pod_id()[..13],
                    one.pod,
                    "kube-system"
                ]
            };
            let head = "CONTAINER, IMAGE, CREATED, STATE, NAME, ATTEMPT, POD ID, POD, NAMESPACE";
            Ok(lines(columns(head, &listed.map(describe).collect::<Vec<_>>())))
        }
        ["pods"] if args.has("-q") => Ok(lines(pods.map(Container::pod_id))),
        ["pods"] => {
            let rows = pods.map(|one| {
                row![one.pod_id()[..13], one.age(now) + " ago", "Ready", one.pod, "kube-system", 0, "(default)"]
            });
            Ok(lines(columns("POD ID, CREATED, STATE, NAME, NAMESPACE, ATTEMPT, RUNTIME", &rows.collect::<Vec<_>>())))
        }
        ["logs", id] => find(id, Container::id)?.last_lines(args),
        ["logs" | "stop" | "rm" | "stopp" | "rmp"] => Err(fatal("ID cannot be empty")),
        [verb @ ("stop" | "rm" | "stopp" | "rmp"), ids @ ..] => Done::of_all(ids.iter().map(|id| {
            let container = find(id, if matches!(*verb, "stop" | "rm") { Container::id } else { Container::pod_id })?;
            if verb.starts_with("rm") && container.is_running && !args.has("-f") {
                return Err(fatal(&format!("container {id:?} is running, please stop it first")));
            }
            stop(cx, container);
            Ok(lines([id]))
        })),
        _ => Err(usage()),
    }
}

fn run_docker(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let host = cx.name();
    if !docker::active(cx.world, &host) {
        return Err(fail(
            "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?",
        ));
    }
    let all = on(cx.world, &host);
    let find = |id: &str| {
        let found = all.iter().find(|one| one.docker_name() == id || !id.is_empty() && one.id().starts_with(id));
        found.ok_or_else(|| fail(format!("Error response from daemon: No such container: {id}")))
    };
    let pattern = args.value("--filter").map_or(Some(""), |filter| filter.strip_prefix("name=")).ok_or_else(usage)?;
    let pattern = Regex::new(pattern).map_err(fail)?;
    let listed = all.iter().filter(|one| pattern.is_match(&one.docker_name()) && (one.is_running || args.has("-a")));
    match &args.operands[..] {
        ["ps"] if args.has("-q") => Ok(lines(listed.map(|one| one.id()[..12].to_owned()))),
        ["ps"] => {
            let describe = |one: &Container| {
                let since = one.age(cx.now());
                let status = if one.is_running { format!("Up {since}") } else { format!("Exited (1) {since} ago") };
                row![
                    one.id()[..12],
                    one.image,
                    format!("{:?}", one.name),
                    since + " ago",
                    status,
                    "",
                    one.docker_name()
                ]
            };
            let head = "CONTAINER ID, IMAGE, COMMAND, CREATED, STATUS, PORTS, NAMES";
            Ok(lines(columns(head, &listed.map(describe).collect::<Vec<_>>())))
        }
        ["logs", id] => find(id)?.last_lines(args),
        [verb @ ("start" | "stop" | "restart" | "kill")] => {
            Err(fail(format!("\"docker {verb}\" requires at least 1 argument.")))
        }
        [verb @ ("start" | "stop" | "restart" | "kill"), ids @ ..] => Done::of_all(ids.iter().map(|id| {
            match (find(id)?, *verb) {
                (Container { is_running: true, .. }, "start") => {}
                (Container { owner: Owner::Proxy, .. }, "start" | "restart") => docker::restart(cx.world, &host),
                (container, _) => stop(cx, container),
            }
            Ok(lines([id]))
        })),
        ["exec", id, command @ ..] if find(id)?.owner == Owner::Proxy => match (command, args.value("-s")) {
            (["nginx"], Some("reload")) => {
                docker::reload(cx.world, &host);
                Ok(Done::default())
            }
            (["cat", docker::CONF], None) => Ok(Done::out(cx.world.kube.containers[&host].seen.clone())),
            _ => Err(usage()),
        },
        _ => Err(usage()),
    }
}

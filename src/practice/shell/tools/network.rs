//! Commands that reach other hosts, or show the network of this one.

use std::time::Duration;

use super::{
    Tool,
    files::{destination, place},
    listing::walk,
};
use crate::{
    cluster::HostName,
    practice::{
        files::Kind,
        host::Host,
        kube::kubelet,
        ops::{Done, complain},
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, usage},
            expand::glob,
            interpreter,
            login::Login,
        },
        world::World,
    },
    remote::Look,
};

pub const TOOLS: &[Tool] = &[
    Tool::new("ssh", "HOST [COMMAND]", "-t -q -v -o= -l= ...", ssh),
    Tool::new("scp", "[-r] [HOST:]SOURCE... [HOST:]TARGET", "-r -p -q -3", scp),
    Tool::new("ping", "HOST", "-c= -W=", ping),
    Tool::new("nc", "-zv HOST PORT", "-z -v -w=", nc),
    Tool::new("ss", "-ltnp", "-l -t -n -p -u -a", |cx, _| Ok(ss(cx))),
    Tool::new("ip", "[-br] address|link [show [DEVICE]]\nroute", "-br|-brief -4 -c", ip),
    Tool::new("tc", "qdisc show\nqdisc del dev eth0 root\nqdisc add dev eth0 root tbf rate RATE", "-s", tc),
];

fn connect(cx: &Cx<'_>, target: &str) -> Ran<HostName> {
    let name = target.trim_start_matches("root@");
    let error = |message| Done::failed(255, message);
    let address = cx.resolve(name);
    let address =
        address.ok_or_else(|| error(format!("ssh: Could not resolve hostname {name}: Name or service not known\n")))?;
    let host =
        cx.host_at(address).ok_or_else(|| error(format!("ssh: connect to host {name} port 22: No route to host\n")))?;
    Ok(host.name.clone())
}

fn ssh(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (target, command) = args.operands.split_first().ok_or_else(usage)?;
    let host = connect(cx, target)?;
    if command.is_empty() {
        let outer = std::mem::replace(&mut cx.terminal.login, Login::new(cx.world, host));
        cx.terminal.outer.push(outer);
        return Ok(Done::default());
    }
    Ok(cx.on(host, |cx| interpreter::run(cx, &command.join(" "))))
}

/// Does something with a path of the form `[HOST:]PATH`, on its host.
fn at<T>(cx: &mut Cx<'_>, operand: &str, work: impl FnOnce(&mut Cx<'_>, &str) -> Ran<T>) -> Ran<T> {
    match operand.split_once(':') {
        Some((host, path)) => cx.on(connect(cx, host)?, |cx| work(cx, &path.replacen('~', ".", 1))),
        None => work(cx, operand),
    }
}

fn scp(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (target, sources) = args.operands.split_last().filter(|(_, sources)| !sources.is_empty()).ok_or_else(usage)?;
    let mut trees = Vec::new();
    for source in sources {
        trees.extend(at(cx, source, |cx, pattern| {
            glob(cx, pattern).iter().map(|path| walk(cx, "scp: stat", path)).collect::<Ran<Vec<_>>>()
        })?);
    }
    let are_several = trees.len() > 1;
    Done::of_all(trees.into_iter().map(|tree| {
        if tree[0].entry.kind == Kind::Dir && !args.has("-r") {
            return Err(fail(format!("scp: {}: not a regular file", tree[0].name)));
        }
        at(cx, target, |cx, target| {
            let to = destination(cx, &tree[0].name, target, are_several).map_err(complain(format!("scp: {target}")))?;
            place(cx, "scp", tree, &to, false).map(|()| Done::default())
        })
    }))
}

/// It always sends one packet.
fn ping(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let name = args.some()?[0];
    let address =
        cx.resolve(name).ok_or_else(|| Done::failed(2, format!("ping: {name}: Name or service not known\n")))?;
    let (status, reply, received) = match cx.host_at(address) {
        Some(_) => (0, format!("64 bytes from {address}: icmp_seq=1 ttl=64 time=0.2 ms"), "1 received, 0%"),
        None => (
            1,
            format!("From {} icmp_seq=1 Destination Host Unreachable", cx.host().address),
            "0 received, +1 errors, 100%",
        ),
    };
    let report = lines([
        format!("PING {name} ({address}) 56(84) bytes of data."),
        reply,
        format!("\n--- {name} ping statistics ---"),
        format!("1 packets transmitted, {received} packet loss, time 0ms"),
    ]);
    Ok(Done { status, ..report })
}

struct Socket<'a> {
    address: String,
    port: u16,
    program: &'a str,
    pid: u32,
}

fn sockets<'a>(world: &'a World, host: &Host) -> Vec<Socket<'a>> {
    let everywhere = |port, program, pid| Socket { address: "*".into(), port, program, pid };
    let mut all = vec![everywhere(22, "sshd", 312)];
    for etcd in world.etcd.processes.iter().filter(|process| process.host == host.name) {
        let addresses = etcd.config.listen_client.iter().chain(&etcd.config.listen_peer);
        all.extend(
            addresses.map(|at| Socket { address: at.ip().to_string(), ..everywhere(at.port(), "etcd", etcd.pid) }),
        );
    }
    let now = world.clock.now();
    for process in world.kube.processes.iter().filter(|process| process.host == host.name) {
        let address = process.bound().map_or_else(|| "*".into(), |address| address.to_string());
        all.extend(
            process.open_port(now).map(|port| Socket { address, ..everywhere(port, process.program(), process.pid) }),
        );
    }
    let pid_of = |unit: &str| host.units.get(unit).map_or(0, |unit| unit.pid);
    all.extend(world.kube.kubelets.get(&host.name).map(|own| everywhere(kubelet::PORT, "kubelet", pid_of(&own.unit))));
    let proxy = world.kube.containers.get(&host.name).filter(|proxy| proxy.listens(6443, now));
    all.extend(proxy.map(|_| everywhere(6443, "nginx", pid_of("docker") + 1)));
    all
}

/// The program that listens on a port of a host.
pub fn listener<'a>(world: &'a World, host: &Host, port: u16) -> Option<&'a str> {
    sockets(world, host).into_iter().find(|socket| socket.port == port).map(|socket| socket.program)
}

fn ss(cx: &Cx<'_>) -> Done {
    let sockets = sockets(cx.world, cx.host()).into_iter().map(|Socket { address, port, program, pid }| {
        format!(
            "LISTEN 0      4096   {address:>13}:{port:<5}      0.0.0.0:*    users:((\"{program:.15}\",pid={pid},fd=3))"
        )
    });
    lines(["State  Recv-Q Send-Q Local Address:Port  Peer Address:PortProcess".to_owned()].into_iter().chain(sockets))
}

fn nc(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let [name, port] = args.operands[..] else { return Err(usage()) };
    let port = port.parse().map_err(|_| usage())?;
    let host = cx.resolve(name).and_then(|address| cx.host_at(address)).filter(|host| host.lets_in(port));
    let why = match host {
        Some(host) if listener(cx.world, host, port).is_some() => {
            return Ok(lines([format!("Connection to {name} {port} port [tcp/*] succeeded!")]));
        }
        Some(_) => "Connection refused",
        None => "No route to host",
    };
    Err(fail(format!("nc: connect to {name} port {port} (tcp) failed: {why}")))
}

fn ip(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (object, rest) = args.operands.split_first().ok_or_else(usage)?;
    let device = match rest {
        [] | ["show" | "s" | "list" | "ls"] => None,
        ["show" | "s" | "list" | "ls", device] | ["show" | "s" | "list" | "ls", "dev", device] => Some(*device),
        _ => return Err(usage()),
    };
    if let Some(unknown) = device.filter(|device| !["lo", "eth0"].contains(device)) {
        return Err(fail(format!("Device \"{unknown}\" does not exist.")));
    }
    let chosen = |loopback: Vec<String>, link: Vec<String>| {
        let all = [("lo", loopback), ("eth0", link)].into_iter();
        Ok(lines(all.filter(|(name, _)| device.is_none_or(|device| device == *name)).flat_map(|(_, own)| own)))
    };
    let name = cx.name();
    let listed = crate::practice::ops::run(cx.world, &name, &Look::Addresses.into(), &[]).stdout;
    let listed = String::from_utf8_lossy(&listed);
    let addresses: Vec<_> = listed.lines().filter_map(|line| line.strip_prefix("eth0 ")).collect();
    let links = [
        "1: lo: <LOOPBACK,UP,LOWER_UP> mtu 65536 qdisc noqueue state UNKNOWN group default qlen 1000",
        "2: eth0: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1500 qdisc noqueue state UP group default qlen 1000",
    ];
    let links = match cx.host().line.rate_limit {
        Some(_) => [links[0].to_owned(), links[1].replace("noqueue", "tbf")],
        None => links.map(str::to_owned),
    };
    let own = cx.host().address;
    match object {
        object if "address".starts_with(object) && args.has("-br") => chosen(
            vec![format!("{:16} {:14} 127.0.0.1/8", "lo", "UNKNOWN")],
            vec![format!("{:16} {:14} {}", "eth0", "UP", addresses.join(" "))],
        ),
        object if "address".starts_with(object) => {
            let [loopback, link] = links;
            let own = addresses.iter().map(|address| format!("    inet {address} scope global eth0"));
            chosen(
                vec![loopback, "    inet 127.0.0.1/8 scope host lo".into()],
                std::iter::once(link).chain(own).collect(),
            )
        }
        object if "link".starts_with(object) => {
            let [loopback, link] = links.map(|link| vec![link.replace(" group", " mode DEFAULT group")]);
            chosen(loopback, link)
        }
        object if "route".starts_with(object) && device.is_none() => {
            let network = own.to_string().rsplit_once('.').ok_or_else(usage)?.0.to_owned();
            Ok(lines([
                format!("default via {network}.1 dev eth0"),
                format!("{network}.0/24 dev eth0 proto kernel scope link src {own}"),
            ]))
        }
        _ => Err(usage()),
    }
}

/// While a link has a limit, no new etcd member catches up.
fn tc(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let limit = &mut cx.host_mut()?.line.rate_limit;
    match args.operands[..] {
        ["qdisc"] | ["qdisc", "show" | "ls", ..] => {
            let queue = match limit {
                Some(rate) => format!("qdisc tbf 8001: dev eth0 root refcnt 2 rate {rate} burst 4Kb lat 400ms"),
                None => "qdisc noqueue 0: dev eth0 root refcnt 2".to_owned(),
            };
            return Ok(lines(["qdisc noqueue 0: dev lo root refcnt 2", &queue]));
        }
        ["qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, ..] => *limit = Some(rate.to_owned()),
        ["qdisc", "del" | "delete", "dev", "eth0", "root", ..] => {
            limit.take().ok_or_else(|| Done::failed(2, "Error: Cannot delete qdisc with handle of zero.\n"))?;
        }
        _ => return Err(usage()),
    }
    let is_fast = cx.world.hosts.values().all(|host| host.line.rate_limit.is_none());
    for etcd in cx.world.etcd.clusters.values_mut() {
        etcd.catch_up = is_fast.then_some(Duration::from_secs(2));
    }
    Ok(Done::default())
}

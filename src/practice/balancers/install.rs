//! Puts a virtual IP in front of a simulated cluster.

use std::{fmt::Write as _, net::IpAddr, path::Path};

use serde::Deserialize;
use serde_json::json;

use crate::{
    cluster::{Cluster, Node, Role},
    practice::{
        files::{Entry, Kind},
        host::Host,
        kube::layout::MADE,
        units,
        world::World,
    },
    remote::{
        op::{Owner, UnitVerb},
        script::{balancer::nonlocal_bind, processes::Program},
    },
};

/// The name in the kubeconfigs.
const ENDPOINT: &str = "api.example.com";
const CHECK: &str = "/etc/keepalived/check_apiserver.sh";

/// The key `virtual_ip` of a scenario.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VirtualIp {
    pub address: IpAddr,
    /// `haproxy`, `keepalived`, or both.
    pub programs: Vec<Program>,
    #[serde(default)]
    pub static_pods: bool,
}

fn lay(host: &mut Host, path: impl AsRef<Path>, text: &str, mode: u32) {
    let kind = Kind::File(text.to_owned().into());
    host.files.lay(
        path.as_ref(),
        Entry { kind, mode, owner: Owner::root(), mtime: host.files.now - jiff::SignedDuration::from_secs(MADE) },
    );
}

fn haproxy_cfg(cluster: &Cluster, address: IpAddr) -> String {
    let port = cluster.ports.api;
    let mut text = format!(
        "global\n    user haproxy\n\nlisten stats\n    bind 127.0.0.1:9000\n    stats auth admin:practice-secret\n\nfrontend apiserver\n    bind {address}:{port}\n    bind *:8443\n    mode tcp\n    default_backend apiservers\n\nbackend apiservers\n    mode tcp\n    balance roundrobin\n"
    );
    for master in &cluster.masters.keep {
        let _ = writeln!(text, "    server {} {}:{port} check", master.name, master.address);
    }
    text
}

/// The first master has the highest priority.
fn keepalived_conf(cluster: &Cluster, node: &Node, address: IpAddr) -> String {
    let masters = &cluster.masters.keep;
    let place = masters.iter().position(|master| master == node).unwrap_or_default();
    let peers = masters.iter().filter(|master| *master != node).map(|master| format!("        {}\n", master.address));
    format!(
        "global_defs {{\n    router_id {name}\n}}\nvrrp_script apiserver {{\n    script \"{CHECK}\"\n}}\nvrrp_instance VI_1 {{\n    state {state}\n    interface eth0\n    virtual_router_id 51\n    priority {priority}\n    authentication {{\n        auth_type PASS\n        auth_pass practice-secret\n    }}\n    unicast_src_ip {own}\n    unicast_peer {{\n{peers}    }}\n    virtual_ipaddress {{\n        {address}/24\n    }}\n    track_script {{\n        apiserver\n    }}\n}}\n",
        name = node.name,
        state = if place == 0 { "MASTER" } else { "BACKUP" },
        priority = 120_usize.saturating_sub(10 * place),
        own = node.address,
        peers = peers.collect::<Vec<_>>().concat(),
    )
}

/// Path of the file that a program reads.
pub(super) fn conf_of(program: Program) -> &'static str {
    if program == Program::Haproxy { "/etc/haproxy/haproxy.cfg" } else { "/etc/keepalived/keepalived.conf" }
}

/// As Debian's package installs it: haproxy runs with a file that has no frontend, and keepalived has no file.
fn install_package(host: &mut Host, program: Program) {
    let name = program.name();
    let unit = format!(
        "[Service]\nExecStart=/usr/sbin/{name} -f {}\n\n[Install]\nWantedBy=multi-user.target\n",
        conf_of(program)
    );
    lay(host, format!("/usr/lib/systemd/system/{name}.service"), &unit, 0o644);
    lay(host, format!("/usr/sbin/{name}"), "a program", 0o755);
    lay(host, "/usr/bin/curl", "a program", 0o755);
    if program == Program::Haproxy {
        lay(host, conf_of(program), "global\n    user haproxy\n", 0o644);
        let users = host.files.text("/etc/passwd").unwrap_or_default();
        lay(host, "/etc/passwd", &format!("{users}haproxy:x:110:110::/var/lib/haproxy:/usr/sbin/nologin\n"), 0o644);
    }
}

fn manifest(program: Program) -> String {
    let name = program.name();
    let conf = conf_of(program);
    let inside = format!("/usr/local{conf}");
    let mut mounts = vec![json!({ "name": "conf", "mountPath": inside })];
    let mut volumes = vec![json!({ "name": "conf", "hostPath": { "path": conf } })];
    if program == Program::Keepalived {
        mounts.push(json!({ "name": "check", "mountPath": CHECK }));
        volumes.push(json!({ "name": "check", "hostPath": { "path": CHECK } }));
    }
    let container = json!({ "name": name, "image": name, "command": [name, "-f", inside], "volumeMounts": mounts });
    let spec = json!({ "hostNetwork": true, "containers": [container], "volumes": volumes });
    json!({ "apiVersion": "v1", "kind": "Pod", "metadata": { "name": name }, "spec": spec }).to_string()
}

/// Sets the programs up on the existing masters, and installs their packages on the new ones. With keepalived, the API's name
/// leads to the address.
pub fn install(world: &mut World, cluster: &Cluster, wanted: &VirtualIp) {
    let VirtualIp { address, programs, static_pods } = wanted;
    for host in world.hosts.values_mut().filter(|_| programs.contains(&Program::Keepalived)) {
        let Some(text) = host.files.text("/etc/hosts") else { continue };
        let others: String = text.split_inclusive('\n').filter(|line| !line.contains(ENDPOINT)).collect();
        lay(host, "/etc/hosts", &format!("{others}{address} {ENDPOINT}\n"), 0o644);
    }
    for (node, &program) in cluster.masters.all().flat_map(|node| programs.iter().map(move |program| (node, program))) {
        let Some(host) = world.hosts.get_mut(&node.name) else { continue };
        let is_new = node.role == Role::New;
        world.balancers.hosts.insert(node.name.clone());
        lay(host, nonlocal_bind(false), if is_new { "0\n" } else { "1\n" }, 0o644);
        if !static_pods {
            install_package(host, program);
        }
        if !is_new {
            let is_haproxy = program == Program::Haproxy;
            let text =
                if is_haproxy { haproxy_cfg(cluster, *address) } else { keepalived_conf(cluster, node, *address) };
            lay(host, conf_of(program), &text, 0o640);
            lay(host, CHECK, &format!("#!/bin/sh\ncurl -sfk https://{}:6443/healthz\n", node.address), 0o755);
            if *static_pods {
                lay(host, format!("/etc/kubernetes/manifests/{}.yaml", program.name()), &manifest(program), 0o600);
            }
        }
        if !static_pods {
            units::systemctl(world, &node.name, UnitVerb::Enable, program.name());
            if !is_new || program == Program::Haproxy {
                units::start(world, &node.name, program.name(), true);
            }
        }
    }
    super::settle(world);
}

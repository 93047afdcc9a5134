//! Safety checks before kubelet starts on a new master for the first time.

use super::{pki, units};
use crate::{
    pki::San,
    remote::{etcd::Membership, kube::KubeLook, script::processes::Program},
    steps::{
        control_plane::shared_keys,
        etcd::members::with_all_members,
        host::{inputs, ports::port_in_use},
        prelude::*,
        safety::check_voter,
    },
};

/// Findings that block the start of this new master.
pub(super) async fn check_start(
    cx: &Ctx,
    new_master: &Node,
    seen: &Membership,
    api: &KubeLook,
) -> Result<Vec<Finding>> {
    let mut findings: Vec<_> = check_voter(cx, new_master, seen).into_iter().collect();
    findings.extend(check_manifests(cx, new_master).await?);
    if cx.layout(new_master).kube.has_kubelet {
        findings.extend(check_identity(cx, new_master, api).await?);
    }
    findings.extend(check_certificates(cx, new_master).await?);
    findings.extend(inputs::check_all(cx, new_master).await?);
    findings.extend(check_ports(cx, new_master).await?);
    Ok(findings)
}

async fn check_manifests(cx: &Ctx, new_master: &Node) -> Result<Vec<Finding>> {
    let host = &new_master.name;
    let own = new_master.address.to_string();
    let mut findings = Vec::new();
    let mut block = |what: String, why: &str| {
        let fix = trs!("fix its manifests, or run again to set them up");
        findings.push(Finding::block(Some(host), what, why, fix));
    };
    let plane = shared_keys::read_control_plane(cx, host).await?;
    let Some(apiserver) = shared_keys::find_component(host, &plane, Program::Apiserver)? else {
        block(tr!("{host} has no apiserver manifest", host), trs!("kubelet would not start an apiserver"));
        return Ok(findings);
    };
    if let Some(advertised) = apiserver.flags.get("advertise-address").filter(|address| **address != own) {
        block(
            tr!("{host}'s apiserver advertises the wrong address {advertised}", host, advertised),
            trs!("the Service `kubernetes` would send clients to another master"),
        );
    }
    let servers = apiserver.flags.get("etcd-servers").map_or("", String::as_str);
    let all = with_all_members(&cx.cluster, &MasterList { gone: Vec::new(), ..MasterList::of(&cx.cluster) }, servers);
    let missing: Vec<_> = all.split(',').filter(|url| !servers.split(',').any(|known| known == *url)).collect();
    if !missing.is_empty() {
        block(
            tr!("--etcd-servers of {host}'s apiserver is missing {missing}", host, missing = listed(missing)),
            trs!("it could lose its connection to etcd even though etcd has quorum"),
        );
    }
    for program in [Program::ControllerManager, Program::Scheduler] {
        let component = program.name();
        let pod = shared_keys::find_component(host, &plane, program)?;
        let Some(master) = pod.as_ref().and_then(|p| p.flags.get("master")) else { continue };
        if let Some(other) = cx.cluster.masters.target().find(|n| n.name != new_master.name && mentions(master, n)) {
            block(
                tr!("{host}'s {component} connects to {name} ({master})", host, component, name = other.name, master),
                trs!("it would stop working when that master is down"),
            );
        }
    }
    Ok(findings)
}

/// Whether the host in `url` is the node's address.
fn mentions(url: &str, node: &Node) -> bool {
    let host = url.split_once("://").map_or(url, |(_, rest)| rest);
    let host = host.split('/').next().unwrap_or_default();
    host == node.address.to_string()
        || host.rsplit_once(':').is_some_and(|(h, _)| h.trim_matches(['[', ']']) == node.address.to_string())
}

/// Checks the node name: two nodes with the same name would replace each other in the cluster.
async fn check_identity(cx: &Ctx, new_master: &Node, api: &KubeLook) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    let expected = cx.cluster.node_name(new_master);
    let name = units::kubelet_name(cx, &new_master.name).await?;
    if name != expected {
        findings.push(Finding::block(
            Some(&new_master.name),
            tr!(
                "{host}'s kubelet would register as {name}, not as {wanted}",
                host = new_master.name,
                name,
                wanted = expected
            ),
            trs!("a node keeps the name it first registers with; with another node's name, it would replace that node"),
            trs!("fix --hostname-override or the hostname, then run again"),
        ));
    }
    if let Some(node) = api.node(&expected).await?
        && !node.addresses.is_empty()
        && !node.addresses.contains(&new_master.address.to_string())
    {
        findings.push(Finding::block(
            Some(&new_master.name),
            tr!(
                "node {wanted} already exists, with the address {addresses}",
                wanted = expected,
                addresses = join(node.addresses)
            ),
            trs!("it belongs to another host, or to one that no longer exists"),
            tr!(
                "if that host is permanently gone, run `kubectl delete node {wanted}`, then run again",
                wanted = expected
            ),
        ));
    }
    Ok(findings)
}

async fn check_certificates(cx: &Ctx, new_master: &Node) -> Result<Option<Finding>> {
    let host = &new_master.name;
    if let Some(wrong) = pki::find_wrong(cx, new_master).await?.first() {
        return Ok(Some(Finding::block(
            Some(host),
            format!("{host}: {wrong}"),
            trs!("its control plane would not start, or its keys would differ from those of the existing masters"),
            trs!("run again to copy the certificates first"),
        )));
    }
    let plane = shared_keys::read_control_plane(cx, host).await?;
    let pod = shared_keys::find_component(host, &plane, Program::Apiserver)?;
    let Some(path) = pod.and_then(|p| p.file("tls-cert-file")) else { return Ok(None) };
    let cert = cx.on(host).need_cert(&path).await?;
    Ok((!cert.sans.contains(&San::Ip(new_master.address))).then(|| {
        Finding::block(
            Some(host),
            tr!(
                "the apiserver certificate {path} is missing the SAN {address}",
                path = path.display(),
                address = new_master.address
            ),
            trs!("clients that connect to this address would reject the certificate"),
            trs!("run again to renew the apiserver's certificate"),
        )
    }))
}

/// Blocks if another program uses a port. After an interrupted start, the host's own control plane can use it already.
async fn check_ports(cx: &Ctx, new_master: &Node) -> Result<Vec<Finding>> {
    let own = |program: &str| {
        program.is_empty()
            || program.starts_with("kube")
            || program.starts_with("hyperkube")
            || (program == "nginx" && cx.observed.masters_have_proxy(&cx.cluster))
    };
    let listeners = units::listeners(cx, &new_master.name).await?.into_iter();
    let taken = listeners.filter(|(_, program)| !own(program));
    Ok(taken.map(|(port, program)| port_in_use(cx, new_master, port, &program)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Role, SshSettings};

    #[test]
    fn a_master_is_found_in_a_url_by_its_whole_address() {
        let node = |address: &str| Node {
            name: HostName::new("m"),
            address: address.parse().unwrap(),
            role: Role::Existing,
            comment: None,
            ssh: SshSettings::default(),
        };
        assert!(mentions("https://10.0.0.4:6443", &node("10.0.0.4")));
        assert!(mentions("10.0.0.4", &node("10.0.0.4")));
        assert!(mentions("https://[fd00::4]:6443/", &node("fd00::4")));
        assert!(!mentions("https://10.0.0.41:6443", &node("10.0.0.4")));
    }
}

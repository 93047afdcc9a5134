//! Finds SSH settings for a cluster whose own network the operator's machine cannot reach.

use std::net::IpAddr;

use super::Discovered;
use crate::{
    cluster::{HostName, Node},
    inspect::{Code, Finding, Severity},
};

/// How the operator has logged in to the first master.
pub struct Login {
    /// Name or address for SSH.
    pub host: String,
    /// The same master as a bastion; `None` if it is behind one itself.
    pub as_jump: Option<String>,
}

/// Number of leading bits that two addresses have in common.
fn common_bits(a: IpAddr, b: IpAddr) -> u32 {
    match (a, b) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros(),
        _ => 0,
    }
}

/// The address that is nearest to `login`, if it is nearer to that than to the first master's address in the cluster.
fn beside(login: IpAddr, inside: IpAddr, all: impl Iterator<Item = IpAddr>) -> Option<IpAddr> {
    let near = all.filter(|address| common_bits(*address, login) > common_bits(*address, inside));
    near.max_by_key(|address| common_bits(*address, login))
}

impl Discovered {
    /// Gives each host an address of its node in the network of the login. The others are reached through the first master.
    pub fn use_other_network(&mut self, login: &Login) {
        let cluster = &mut self.cluster;
        let Some(inside) = cluster.node(&self.first).map(|first| first.address) else { return };
        let mut indirect: Vec<HostName> = Vec::new();
        let hosts = cluster.masters.keep.iter_mut().chain(&mut cluster.etcd_hosts.keep).chain(&mut cluster.workers);
        for Node { name, address, ssh, .. } in hosts {
            let others = self.node_addresses.get(address).into_iter().flatten().copied();
            match login.host.parse().ok().and_then(|login| beside(login, inside, others.chain([*address]))) {
                _ if *name == self.first => ssh.host = Some(login.host.clone()),
                Some(near) => ssh.host = (near != *address).then(|| near.to_string()),
                None => {
                    ssh.jump.clone_from(&login.as_jump);
                    indirect.push(name.clone());
                }
            }
        }
        if indirect.is_empty() {
            return;
        }
        let hosts = indirect.iter().map(HostName::as_str).collect::<Vec<_>>().join(", ");
        let why = match login.as_jump {
            Some(_) => tr!(
                "banister connects to these hosts through {master}, so it cannot log in while that master is down.",
                master = self.first
            ),
            None => tr!("banister cannot log in to these hosts."),
        };
        let finding = Finding::block(
            None,
            tr!(
                "SSH uses a different network than the cluster, and the SSH addresses of these hosts are \
                 unknown: {hosts}",
                hosts
            ),
            why,
            trs!(
                "Save the cluster with `--save`. In that file, give each of these hosts `ssh: { host: ADDRESS \
                 }`, without `proxy_jump`."
            ),
        );
        self.findings.push(Finding { code: Code::ClusterLayout, severity: Severity::Warn, ..finding });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::file;

    #[test]
    fn a_host_is_reached_at_an_address_of_its_node_or_through_the_first_master() {
        let text = "cluster: prod\nmasters:\n- { name: m1, address: 10.1.0.1 }\n- { name: m2, address: 10.1.0.2 }\n\
            - { name: m3, address: 10.1.0.3 }\nworkers:\n- { name: w1, address: 10.2.0.9 }\n";
        let at = |text: &str| text.parse::<IpAddr>().unwrap();
        let mut found = Discovered {
            cluster: file::parse(text, "prod.yaml".as_ref(), None).unwrap(),
            findings: Vec::new(),
            first: HostName::new("m1"),
            node_addresses: [(at("10.1.0.2"), vec![at("172.17.0.1"), at("10.2.0.2")])].into(),
        };
        found.use_other_network(&Login { host: "10.2.0.1".into(), as_jump: Some("ops@10.2.0.1:22".into()) });
        let ways: Vec<_> = found.cluster.hosts().map(|n| (n.ssh.host.as_deref(), n.ssh.jump.as_deref())).collect();
        let through = Some("ops@10.2.0.1:22");
        assert_eq!(ways, [(Some("10.2.0.1"), None), (Some("10.2.0.2"), None), (None, through), (None, None)]);
        assert!(found.findings[0].what.ends_with(": m3"));
    }
}

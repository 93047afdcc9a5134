//! Writes the cluster file of a discovered cluster: only what banister cannot discover again.

use crate::{
    cluster::{Acknowledgement, Cluster, Node, Role, SshSettings},
    pki::recipient::PublicKey,
};

/// Text of the file. Paths are missing: how the components run on the hosts tells them.
pub fn write(cluster: &Cluster) -> String {
    let domain =
        cluster.domain.as_ref().map(|name| format!("domain: {name}    # a node's Kubernetes name is NAME.DOMAIN\n"));
    let ssh = ssh(&cluster.ssh).map(|settings| format!("ssh: {settings}\n"));
    let endpoint = cluster.endpoint.as_ref().map(|endpoint| format!("endpoint: \"{endpoint}\"\n"));
    let inventory = cluster.inventory.as_ref().map(|path| format!("inventory: {:?}\n", path.display().to_string()));
    let keys: Vec<_> = cluster.encrypt_to.iter().map(PublicKey::as_str).collect();
    let encrypt_to = (!keys.is_empty()).then(|| format!("encrypt_to: [{}]\n", keys.join(", ")));
    let masters: String = cluster.masters.all().map(host).collect();
    let list = |key: &str, nodes: &[Node]| {
        let lines: String = nodes.iter().map(host).collect();
        if lines.is_empty() { lines } else { format!("{key}:\n{lines}") }
    };
    let etcd = list("etcd", &cluster.etcd_hosts.all().cloned().collect::<Vec<_>>());
    let workers = list("workers", &cluster.workers);
    let entries: String = cluster.acknowledgements.iter().map(acknowledgement).collect();
    let acknowledge = if entries.is_empty() { entries } else { format!("acknowledge:\n{entries}") };
    format!(
        "cluster: {}\n{}{}{}{}{}# All masters that you want. `banister apply` adds those that the cluster does not have yet.\nmasters:\n{masters}{etcd}{workers}{acknowledge}",
        cluster.name,
        domain.unwrap_or_default(),
        ssh.unwrap_or_default(),
        endpoint.unwrap_or_default(),
        inventory.unwrap_or_default(),
        encrypt_to.unwrap_or_default(),
    )
}

fn host(node: &Node) -> String {
    let ssh = ssh(&node.ssh).map_or_else(String::new, |ssh| format!(", ssh: {ssh}"));
    let remove = if node.role == Role::Removed { ", remove: true" } else { "" };
    format!("  - {{ name: {}, address: \"{}\"{ssh}{remove} }}\n", node.name.plain(), node.address)
}

fn acknowledgement(Acknowledgement { code, host, reason, until }: &Acknowledgement) -> String {
    let host = host.as_ref().map_or_else(String::new, |host| format!(", host: {host}"));
    format!("  - {{ code: {}{host}, reason: '{}', until: {until} }}\n", code.word(), reason.replace('\'', "''"))
}

/// The settings that `banister check ADDRESS` can find. All others are in the user's SSH configuration.
fn ssh(settings: &SshSettings) -> Option<String> {
    let quoted = |text: &String| format!("{text:?}");
    let all = [
        ("host", settings.host.as_ref().map(quoted)),
        ("user", settings.user.as_ref().map(quoted)),
        ("port", settings.port.map(|port| port.to_string())),
        ("identity_file", settings.identity.as_ref().map(|path| quoted(&path.display().to_string()))),
        ("known_hosts", settings.known_hosts.as_ref().map(|path| quoted(&path.display().to_string()))),
        ("proxy_jump", settings.jump.as_ref().map(quoted)),
        ("like", settings.like.as_ref().map(quoted)),
        ("sudo", settings.sudo.map(|sudo| sudo.to_string())),
    ];
    let set: Vec<_> = all.into_iter().filter_map(|(key, value)| Some(format!("{key}: {}", value?))).collect();
    (!set.is_empty()).then(|| format!("{{ {} }}", set.join(", ")))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::cluster::file::parse;

    #[test]
    fn a_written_file_is_read_as_the_same_cluster() {
        let text = "cluster: prod\ndomain: example.com\nssh: { user: ann@corp, port: 2222, identity_file: /k, proxy_jump: 'a,b@c:23', like: m, sudo: true }\nmasters:\n\
            \x20 - { name: m1, address: 10.0.0.1, ssh: { host: prod-m1 } }\n  - { name: m2, address: \"fd00::2\" }\n\
            etcd:\n  - { name: e1, address: 10.0.0.8 }\nworkers:\n  - { name: w1, address: 10.0.0.9 }\n";
        let path = Path::new("prod.yaml");
        // Notices name lines.
        let read = |text: &str| Cluster { notices: Vec::new(), ..parse(text, path, None).unwrap() };
        let written = write(&read(text));
        assert_eq!(read(&written), read(text), "{written}");
    }
}

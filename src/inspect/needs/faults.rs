//! Finds the files that do not meet the needs. It does no I/O, so a repair can test a replacement before it writes that.

use std::path::{Path, PathBuf};

use super::{
    Damage, HostNeeds, KeyId, Pair,
    names::{covers, required_names},
    trust::{Trust, token_key},
};
use crate::{
    cluster::{Cluster, HostName},
    pki::San,
    remote::Program,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Problem {
    Damaged(Damage),
    /// A CA file or a kubeconfig has a CA that has not signed the cluster's certificates.
    WrongCa,
    /// The CA in this file rejects the certificate.
    Untrusted(PathBuf),
    /// The key does not belong to the certificate in this file.
    WrongKey(PathBuf),
    LacksUsage(&'static str),
    LacksNames(Vec<San>),
    /// It is not the service account key of the cluster.
    WrongTokenKey,
    /// A kubeconfig names a server that no other one uses, and that accepts no connection.
    WrongServer(String),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    pub host: HostName,
    pub path: PathBuf,
    pub problem: Problem,
}

/// Each file has at most one fault. A file that only disagrees with a faulty one has none.
pub fn find_faults(cluster: &Cluster, hosts: &[HostNeeds<'_>]) -> Vec<Fault> {
    let trust = Trust::new(hosts);
    let mut all = Vec::new();
    for host in hosts.iter().copied() {
        let mut search = Search { cluster, hosts, host, found: Vec::new() };
        for (path, file) in &host.needs.files {
            if let Some(damage) = &file.damage {
                search.add(path, Problem::Damaged(damage.clone()));
            } else if trust.wrong_anchors.contains(&(&host.node.name, path.as_path())) {
                search.add(path, Problem::WrongCa);
            }
        }
        for pair in &host.needs.pairs {
            if let Some(ca) = trust.rejecting(host, pair) {
                search.add(&pair.cert, Problem::Untrusted(ca.to_owned()));
            }
        }
        host.needs.pairs.iter().for_each(|pair| search.check_pair(pair));
        for (key, ca) in &host.needs.ca_of_key {
            if !search.has(ca) && host.needs.has_wrong_ca_key(key) {
                search.add(key, Problem::WrongKey(ca.clone()));
            }
        }
        search.check_token_keys();
        search.check_servers();
        all.extend(search.found);
    }
    all
}

struct Search<'a> {
    cluster: &'a Cluster,
    hosts: &'a [HostNeeds<'a>],
    host: HostNeeds<'a>,
    found: Vec<Fault>,
}

impl Search<'_> {
    fn has(&self, path: &Path) -> bool {
        self.found.iter().any(|fault| fault.path == path)
    }

    fn add(&mut self, path: &Path, problem: Problem) {
        if !self.has(path) {
            self.found.push(Fault { host: self.host.node.name.clone(), path: path.to_owned(), problem });
        }
    }

    fn check_pair(&mut self, pair: &Pair) {
        let needs = self.host.needs;
        let Some(cert) = needs.cert(&pair.cert).filter(|_| !self.has(&pair.cert)) else { return };
        let allows =
            |usage: &&str| cert.usages.is_empty() || cert.usages.iter().any(|own| own == usage || own == "any");
        if let Some(usage) = pair.channel.usages().iter().find(|usage| !allows(usage)) {
            return self.add(&pair.cert, Problem::LacksUsage(usage));
        }
        let mut lacking = required_names(self.cluster, self.hosts, self.host, &pair.cert);
        // Old versions accept the common name of a certificate without SANs.
        lacking.retain(|name| !covers(cert, name) && (matches!(name, San::Ip(_)) || !cert.sans.is_empty()));
        if !lacking.is_empty() {
            return self.add(&pair.cert, Problem::LacksNames(lacking));
        }
        let matches = match needs.parsed(&pair.key).and_then(|file| file.key.as_ref()) {
            Some(KeyId::Known(key)) if cert.is_ca => needs.cas(&pair.cert).iter().any(|ca| ca.key_fingerprint == *key),
            Some(KeyId::Known(key)) => *key == cert.key_fingerprint,
            Some(KeyId::Unsupported) => cert.key_type != "RSA 2048" && cert.key_type != "ECDSA P-256",
            None => true,
        };
        if !matches {
            self.add(&pair.key, Problem::WrongKey(pair.cert.clone()));
        }
    }

    /// During a rotation, masters sign with different keys. That is fine as long as every apiserver verifies all of them.
    fn check_token_keys(&mut self) {
        let Some(usual) = token_key(self.hosts) else { return };
        let verifies = |host: &HostNeeds<'_>, key: &String| {
            let mut files = host.needs.token_verifiers.iter().map(|path| host.needs.parsed(path));
            files.len() == 0
                || files
                    .any(|file| file.is_none_or(|file| file.public_keys.is_empty() || file.public_keys.contains(key)))
        };
        let needs = self.host.needs;
        for path in &needs.token_signers {
            if let Some(KeyId::Known(key)) = needs.parsed(path).and_then(|file| file.key.as_ref())
                && key != usual
                && !self.hosts.iter().all(|host| verifies(host, key))
            {
                self.add(path, Problem::WrongTokenKey);
            }
        }
        if let Some(path) = needs.token_verifiers.first().filter(|_| !verifies(&self.host, usual)) {
            self.add(path, Problem::WrongTokenKey);
        }
    }

    /// A server that several kubeconfigs share is a load balancer or an endpoint, which has its own findings.
    fn check_servers(&mut self) {
        let needs = self.host.needs;
        for (path, server) in needs.servers.iter().filter(|(_, server)| server.is_closed) {
            let all = self.hosts.iter().flat_map(|host| host.needs.servers.values());
            let is_unique = all.filter(|other| other.api.url == server.api.url).count() == 1;
            let has_proxy = needs.files[path].readers.contains(&Program::Kubelet)
                && server.api.addresses.iter().any(std::net::IpAddr::is_loopback);
            let is_unresolved = server.api.addresses.is_empty();
            if is_unique && !has_proxy && !is_unresolved {
                self.add(path, Problem::WrongServer(server.api.url.clone()));
            }
        }
    }
}

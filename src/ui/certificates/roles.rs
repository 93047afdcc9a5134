//! Names the certificates of a host by what they are used for.

use std::path::Path;

use crate::{
    cluster::{EtcdPair, HostName},
    inspect::{CertOnDisk, HostSeen},
    remote::{clean, script::processes::Program},
    watch::Port,
};

/// The role of the file that a component's flag names. The first match counts.
const BY_FLAG: [(Program, &str, &str); 12] = [
    (Program::Apiserver, "client-ca-file", "Kubernetes CA"),
    (Program::Kubelet, "client-ca-file", "Kubernetes CA"),
    (Program::Apiserver, "requestheader-client-ca-file", "front-proxy CA"),
    (Program::Apiserver, "etcd-cafile", "etcd CA"),
    (Program::Etcd, "trusted-ca-file", "etcd CA"),
    (Program::Etcd, "peer-trusted-ca-file", "etcd peer CA"),
    (Program::Apiserver, "tls-cert-file", "apiserver"),
    (Program::Apiserver, "etcd-certfile", "apiserver → etcd"),
    (Program::Apiserver, "kubelet-client-certificate", "apiserver → kubelet"),
    (Program::Apiserver, "proxy-client-cert-file", "front-proxy client"),
    (Program::Kubelet, "tls-cert-file", KUBELET_SERVER),
    (Program::Kubelet, "kubeconfig", KUBELET_CLIENT),
];

const CALICO: &str = "Calico → etcd";
const KUBELET_SERVER: &str = "kubelet server";
const KUBELET_CLIENT: &str = "kubelet client";

/// A certificate file in one of its roles.
pub struct File<'a> {
    pub role: String,
    pub disk: &'a CertOnDisk,
    /// The port that should serve it.
    pub port: Option<Port>,
}

/// All certificates of a host, starting with those of etcd and the apiserver.
pub fn files<'a>(host: &HostName, seen: &'a HostSeen) -> Vec<File<'a>> {
    let mut files = Vec::new();
    for (pair, disk) in seen.etcd.iter().flat_map(|etcd| &etcd.certs) {
        let (role, port) = match pair {
            EtcdPair::Server => ("etcd server", Some(Port::EtcdClient)),
            EtcdPair::Peer => ("etcd peer", Some(Port::EtcdPeer)),
            EtcdPair::Client => ("etcd client", None),
        };
        files.push(File { role: role.into(), disk, port });
    }
    if let Some(disk) = seen.kube.as_ref().and_then(|kube| kube.apiserver.as_ref()) {
        files.push(File { role: "apiserver".into(), disk, port: Some(Port::Apiserver) });
    }
    if let Some(disk) = seen.etcd.as_ref().and_then(|etcd| etcd.ca.as_ref()) {
        files.push(File { role: "etcd CA".into(), disk, port: None });
    }
    for disk in seen.all_certificates() {
        if disk.is_spare || files.iter().all(|file| file.disk.path != disk.path) {
            files.push(File { role: clean::line(&role(host, seen, disk)), disk, port: None });
        }
    }
    files
}

fn role(host: &HostName, seen: &HostSeen, disk: &CertOnDisk) -> String {
    let is_named = |program, flag| seen.components.of(program).any(|user| user.file(flag).as_ref() == Some(&disk.path));
    let cert = disk.cert.as_ref().ok();
    let name = cert.and_then(|cert| cert.subject_values("CN").first().copied()).unwrap_or_default();
    if disk.is_spare {
        return tr!("{name} (unused)", name);
    }
    if let Some((.., role)) = BY_FLAG.into_iter().find(|(program, flag, _)| is_named(*program, *flag)) {
        return role.into();
    }
    let file = disk.path.file_name().unwrap_or_default().to_string_lossy();
    match (name, cert.is_some_and(|cert| cert.is_ca)) {
        _ if file == "kubelet.crt" || file.starts_with("kubelet-server") => KUBELET_SERVER.into(),
        _ if file.starts_with("kubelet-client") || name.starts_with("system:node:") => KUBELET_CLIENT.into(),
        (_, false) if disk.path.parent().is_some_and(|dir| dir.to_string_lossy().contains("calico")) => CALICO.into(),
        // Some files and subjects are named after their host.
        ("", _) => file.replace(host.as_str(), "HOST"),
        ("kubernetes" | "kubernetes-ca", true) => "Kubernetes CA".into(),
        (_, true) => format!("{} CA", name.trim_end_matches("-ca")),
        _ => {
            let short =
                name.trim_start_matches("system:").trim_start_matches("kubernetes-").trim_start_matches("kube-");
            short.replace(host.as_str(), "HOST")
        }
    }
}

/// The components that use a file, with the flags that name it.
pub fn users(seen: &HostSeen, file: &File<'_>) -> Vec<String> {
    let path: &Path = &file.disk.path;
    let mut users = Vec::new();
    for component in Program::ALL.into_iter().filter_map(|program| seen.components.get(program)) {
        let flags = component.flags.keys().filter(|flag| component.file(flag).as_deref() == Some(path));
        let flags: Vec<_> = flags.map(|flag| format!("--{flag}")).collect();
        if !flags.is_empty() {
            users.push(format!("{} {}", component.program.name(), flags.join(" ")));
        }
    }
    if users.is_empty() {
        users.push(match file.port {
            Some(Port::Apiserver) => Program::Apiserver.name().into(),
            Some(_) => Program::Etcd.name().into(),
            None if [KUBELET_CLIENT, KUBELET_SERVER].contains(&file.role.as_str()) => Program::Kubelet.name().into(),
            None if file.role == CALICO => "Calico".into(),
            None if seen.uses(path) && !file.disk.is_spare => tr!("a component, through its kubeconfig"),
            None => tr!("No component's flags refer to this file."),
        });
    }
    users
}

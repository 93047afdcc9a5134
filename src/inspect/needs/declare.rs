//! Derives the needs of a component from its flags, and from the files that those name. It does no I/O.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{Anchor, Channel, Damage, Format, NeededFile, Needs, Pair, content, references::REFERENCES};
use crate::{
    formats::kubeconfig::{Cluster, Kubeconfig, Pem, User},
    inspect::Component,
    remote::{Program, clean},
};

/// The flags for a certificate and for its key.
fn pair_flags(program: Program) -> &'static [(&'static str, &'static str, Channel)] {
    match program {
        Program::Etcd => {
            &[("cert-file", "key-file", Channel::EtcdServer), ("peer-cert-file", "peer-key-file", Channel::EtcdPeer)]
        }
        Program::Apiserver => &[
            ("tls-cert-file", "tls-private-key-file", Channel::ApiServer),
            ("etcd-certfile", "etcd-keyfile", Channel::EtcdClient),
            ("kubelet-client-certificate", "kubelet-client-key", Channel::KubeletClient),
            ("proxy-client-cert-file", "proxy-client-key-file", Channel::FrontProxy),
        ],
        _ => &[
            ("cluster-signing-cert-file", "cluster-signing-key-file", Channel::Signing),
            ("tls-cert-file", "tls-private-key-file", Channel::Unverified),
        ],
    }
}

/// The channel whose certificates a component verifies with the CA in this flag.
fn verified_by(program: Program, flag: &str) -> Option<Channel> {
    Some(match (program, flag) {
        (Program::Etcd, "trusted-ca-file") => Channel::EtcdClient,
        (Program::Etcd, "peer-trusted-ca-file") => Channel::EtcdPeer,
        (Program::Apiserver, "etcd-cafile") => Channel::EtcdServer,
        (Program::Apiserver, "client-ca-file") => Channel::ApiClient,
        (Program::Apiserver, "requestheader-client-ca-file") => Channel::FrontProxy,
        (Program::ControllerManager, "root-ca-file") => Channel::ApiServer,
        (Program::Kubelet, "client-ca-file") => Channel::KubeletClient,
        _ => return None,
    })
}

/// What the file in a flag must contain. `None` if the component does not read a file there.
fn format_of(name: &str) -> Option<Format> {
    let name = name.to_ascii_lowercase().replace(['-', '_'], "");
    let ends = |endings: &[&str]| endings.iter().any(|ending| name.ends_with(ending));
    Some(match name.as_str() {
        // Outputs, and the kubeconfig that kubelet needs only for its first start.
        _ if ends(&["logfile", "lockfile", "bootstrapkubeconfig"]) => return None,
        "serviceaccountkeyfile" => Format::PublicKeys,
        "kubeconfig" | "authenticationkubeconfig" | "authorizationkubeconfig" => Format::Kubeconfig,
        "config"
        | "auditpolicyfile"
        | "admissioncontrolconfigfile"
        | "authenticationconfig"
        | "authorizationconfig" => Format::Settings,
        _ if ends(&["encryptionproviderconfig"]) => Format::Settings,
        _ if ends(&["certfile", "cafile", "certificate", "certificateauthority"]) => Format::Certificate,
        _ if ends(&["keyfile", "clientkey"]) => Format::Key,
        _ if ends(&["file", "config"]) => Format::Unknown,
        _ => return None,
    })
}

impl Needs {
    pub(super) fn need(&mut self, reader: Option<&Component>, path: &Path, format: Format) -> &mut NeededFile {
        let file = self.files.entry(path.to_owned()).or_default();
        file.formats.insert(format);
        file.readers.extend(reader.map(|reader| reader.program));
        let user = reader.and_then(|reader| reader.unit.as_ref()?.user.clone());
        file.user = file.user.take().or(user.filter(|user| user != "root"));
        file
    }

    /// Adds a path as its reader sees it, and returns the path on the host.
    fn need_named(&mut self, reader: Option<&Component>, named: &str, format: Format) -> Option<PathBuf> {
        // A unit can use a variable that banister could not resolve.
        if !named.starts_with('/') || named.contains(['$', '%']) || clean::line(named) != named {
            return None;
        }
        let Some(path) = reader.map_or_else(|| Some(named.into()), |reader| reader.on_host(named)) else {
            // The image itself has a trust store.
            if !named.starts_with("/etc/ssl/certs") && format != Format::Unknown {
                self.need(reader, named.as_ref(), format).damage = Some(Damage::NotMounted);
            }
            return None;
        };
        self.need(reader, &path, format);
        Some(path)
    }

    pub(super) fn add_component(&mut self, component: &Component) {
        for (flag, value) in &component.flags {
            for named in value.split(',') {
                if let Some(format) = format_of(flag) {
                    self.add_setting(component, flag, named, format);
                }
            }
        }
        for (cert, key, channel) in pair_flags(component.program) {
            // With SNI, a client can get a different certificate.
            let has_sni = *channel == Channel::ApiServer && component.flag("tls-sni-cert-key").is_some();
            let channel = if has_sni { Channel::Unverified } else { *channel };
            self.add_pair(channel, component.file(cert), component.file(key));
        }
        if let Some(executable) = component.unit.as_ref().and_then(|unit| unit.executable.as_ref()) {
            self.need_named(Some(component), &executable.to_string_lossy(), Format::Executable);
        }
        self.components.push(component.clone());
    }

    fn add_setting(&mut self, reader: &Component, name: &str, value: &str, format: Format) {
        let Some(path) = self.need_named(Some(reader), value, format) else { return };
        if let Some(channel) = verified_by(reader.program, name) {
            self.anchors.insert(Anchor { channel, path });
        } else if name == "service-account-key-file" {
            self.token_verifiers.insert(path);
        } else if name.starts_with("service-account-") {
            self.token_signers.insert(path);
        }
    }

    fn add_pair(&mut self, channel: Channel, cert: Option<PathBuf>, key: Option<PathBuf>) {
        let both = cert.zip(key).filter(|(cert, key)| self.files.contains_key(cert) && self.files.contains_key(key));
        self.pairs.extend(both.map(|(cert, key)| Pair { channel, cert, key }));
    }

    /// Parses the content of a needed file, and adds what that names in turn.
    pub fn set_content(&mut self, path: &Path, content: &[u8]) {
        let Some(file) = self.files.get_mut(path) else { return };
        let parsed = super::Parsed::of(content, &file.formats);
        file.damage = parsed.as_ref().err().cloned().map(Damage::Invalid);
        let Ok(parsed) = parsed else { return };
        file.parsed = parsed;
        let file = file.clone();
        let reader = file.readers.first().and_then(|program| self.component(*program)).cloned();
        if file.is(Format::Kubeconfig) {
            self.add_kubeconfig(reader.as_ref(), path, &Kubeconfig::parse(content).unwrap_or_default());
        } else if let Some(reader) = reader.filter(|_| file.is(Format::Settings) || file.is(Format::Unknown)) {
            // The settings in etcd's configuration file are among its flags already.
            if reader.program != Program::Etcd {
                self.add_document(&reader, &content::settings(content).unwrap_or_default());
            }
        }
    }

    fn add_kubeconfig(&mut self, reader: Option<&Component>, path: &Path, config: &Kubeconfig) {
        let mut place = |pem, format| match pem? {
            Pem::Inside(_) => Some(path.to_owned()),
            Pem::File(file) if file.is_absolute() => self.need_named(reader, file.to_str()?, format),
            Pem::File(file) => {
                let file = path.parent()?.join(clean::line(file.to_str()?));
                self.need(reader, &file, format);
                Some(file)
            }
        };
        let ca = place(config.current_cluster().and_then(Cluster::ca), Format::Certificate);
        let cert = place(config.client_cert(), Format::Certificate);
        let key = place(config.current_user().and_then(User::key), Format::Key);
        // A client with a token can use a proxy that has a certificate of its own.
        self.anchors.extend(ca.filter(|_| cert.is_some()).map(|path| Anchor { channel: Channel::ApiServer, path }));
        self.add_pair(Channel::ApiClient, cert, key);
    }

    fn add_document(&mut self, reader: &Component, document: &Value) {
        for reference in REFERENCES.iter().filter(|one| one.flag.is_none_or(|flag| reader.flag(flag).is_none())) {
            for path in reference.paths(document) {
                self.add_setting(reader, reference.flag.unwrap_or_default(), path, reference.format);
            }
        }
        let [cert, key] = ["tlsCertFile", "tlsPrivateKeyFile"].map(|key| reader.on_host(document[key].as_str()?));
        self.add_pair(Channel::Unverified, cert, key);
    }
}

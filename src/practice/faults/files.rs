//! Files that the faults change on a host.

use std::path::{Path, PathBuf};

use super::Fault;
use crate::{
    cluster::{Cluster, EtcdPair, HostName, url},
    pki::{CertInfo, PrivateKey, Reissue, San, reissue},
    practice::{clock::epoch_ms, host::Host, kube::calico::NODENAME, pki::etcd_ca, world::World},
};

/// Drop-in of [`Fault::KubeletName`], and its environment file.
const DROP_IN: &str = "/etc/systemd/system/kubelet.service.d/10-name.conf";
const OLD_NAME: &str = "/etc/systemd/system/kubelet.service.d/name";

impl Fault {
    /// Files that the fault changes, with their new text. `None` if a file is missing that the fault needs.
    pub(super) fn files(&self, world: &World, cluster: &Cluster, name: &HostName) -> Option<Vec<(PathBuf, String)>> {
        let host = world.hosts.get(name)?;
        let etcd = &cluster.usual_layout().etcd;
        let kube = &cluster.usual_layout().kube;
        let manifest = kube.manifests.join("kube-apiserver.json");
        let edited = |path: PathBuf, edit: &dyn Fn(&str) -> Option<String>| {
            let text = edit(&host.files.text(&path)?)?;
            Some(vec![(path, text)])
        };
        match self {
            Self::WrongPort { .. } => {
                let own = |port| format!("{name}={}", url(host.address, port));
                edited(etcd.config.clone(), &|text| Some(text.replace(&own(cluster.ports.etcd_peer), &own(2378))))
            }
            Self::SanMissing { .. } => {
                let pairs = [EtcdPair::Server, EtcdPair::Peer].into_iter();
                pairs.map(|pair| reissued(host, etcd.cert(pair), &etcd.ca(), &etcd.ca_key(), false)).collect()
            }
            Self::ExpiredCertificate { .. } => {
                Some(vec![reissued(host, etcd.cert(EtcdPair::Server), &etcd.ca(), &etcd.ca_key(), true)?])
            }
            Self::ApiserverSanMissing { .. } => {
                let path = kube.pki.join("apiserver.pem");
                Some(vec![reissued(host, path, &kube.ca(), &kube.pki.join("ca-key.pem"), false)?])
            }
            Self::ForeignCa { .. } => Some(vec![(etcd.ca(), etcd_ca("Etcd-ca").ok()?.pem())]),
            Self::FreshCa { .. } => {
                let ca = etcd_ca("kubernetes").ok()?;
                Some(vec![(kube.ca(), ca.pem()), (kube.pki.join("ca-key.pem"), ca.key().serialize_pem())])
            }
            Self::ServiceAccountKeys { .. } => {
                let key = rcgen::KeyPair::generate().ok()?;
                let private = key.serialize_pem();
                let public = key.public_key_pem();
                Some(vec![(kube.pki.join("sa.key"), private), (kube.pki.join("sa.pub"), public)])
            }
            Self::KubeletName { .. } => {
                // Arguments of an existing kubelet, plus the former name of this host.
                let args = world.hosts.values().find_map(|h| kubelet_args(&h.files.text(kube.dir.join("kubelet"))?))?;
                let env = format!("KUBELET_ARGS=\"{args} --hostname-override=old-{name}\"\n");
                let drop_in = format!("[Service]\nEnvironmentFile=-{OLD_NAME}\n");
                Some(vec![(OLD_NAME.into(), env), (DROP_IN.into(), drop_in)])
            }
            Self::StrayManifest { .. } => {
                let copy = kube.manifests.join("kube-apiserver.json.bak");
                Some(vec![(copy, host.files.text(&manifest)?)])
            }
            Self::NodenameNewline { .. } => {
                let text = host.files.text(NODENAME).or_else(|| Some(cluster.node_name(cluster.node(name)?)))?;
                Some(vec![(NODENAME.into(), text.trim_end().to_owned() + "\n")])
            }
            Self::StaleEtcdServers { .. } => edited(manifest, &one_server),
            Self::EncryptionDiffers { .. } => edited(kube.dir.join("encryption.yaml"), &|text| Some(other_key(text))),
            Self::ProxyNotRestarted { .. } => {
                edited(kube.nginx_conf.clone(), &|text| Some(with_new_masters(text, cluster)))
            }
            _ => None,
        }
    }
}

/// Certificate that its CA issues again, either expired or without the address of the host.
fn reissued(host: &Host, cert: PathBuf, ca: &Path, ca_key: &Path, expired: bool) -> Option<(PathBuf, String)> {
    let read = |path: &Path| host.files.read(path).ok();
    let old = read(&cert)?;
    let ca = read(ca)?;
    let ca_key = PrivateKey::from_pem(&read(ca_key)?).ok()?;
    let own = San::Ip(host.address);
    let mut sans = CertInfo::from_pem(&old).ok()?.sans;
    sans.retain(|san| expired || *san != own);
    let (days_ago, lifetime_days) = if expired { (500, Some(365)) } else { (0, None) };
    let now = epoch_ms() / 1000 - days_ago * 86_400;
    let request = Reissue {
        cert: &old,
        ca: &ca,
        ca_key: &ca_key,
        sans: &sans,
        new_key: None,
        common_name: None,
        changes_ca: false,
        lifetime_days,
        now,
    };
    Some((cert, reissue(&request).ok()?.pem))
}

/// Encryption config with a different key.
fn other_key(text: &str) -> String {
    let turned = |line: &str| match line.split_once("secret: ") {
        Some((before, key)) => format!("{before}secret: {}\n", key.chars().rev().collect::<String>()),
        None => format!("{line}\n"),
    };
    text.lines().map(turned).collect()
}

/// Arguments in `KUBELET_ARGS`, without `--hostname-override`.
fn kubelet_args(text: &str) -> Option<String> {
    let line = text.lines().find_map(|l| l.strip_prefix("KUBELET_ARGS="))?;
    let words = line.trim_matches('"').split_whitespace().filter(|w| !w.starts_with("--hostname-override"));
    Some(words.collect::<Vec<_>>().join(" "))
}

/// Manifest with only the first etcd server.
fn one_server(text: &str) -> Option<String> {
    let at = text.find("--etcd-servers=")? + "--etcd-servers=".len();
    let end = at + text[at..].find(['"', '\'', ' ', '\n'])?;
    let first = text[at..end].split(',').next()?;
    Some(format!("{}{first}{}", &text[..at], &text[end..]))
}

/// `nginx.conf` with the new masters added after the last existing one.
fn with_new_masters(text: &str, cluster: &Cluster) -> String {
    let Some(last) = cluster.masters.keep.last().map(|m| m.address.to_string()) else { return text.to_owned() };
    let mut new = String::new();
    for line in text.split_inclusive('\n') {
        new += line;
        if line.contains("server ") && line.contains(&format!("{last}:")) {
            new.extend(cluster.masters.add.iter().map(|m| line.replace(&last, &m.address.to_string())));
        }
    }
    new
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_edited() {
        let text = "\"--etcd-servers=https://a:2379,https://b:2379\",\n\"--x\"";
        assert_eq!(one_server(text).as_deref(), Some("\"--etcd-servers=https://a:2379\",\n\"--x\""));
        assert_eq!(one_server("nothing"), None);
        let text = "kind: EncryptionConfig\n    - name: key1\n      secret: YWJj\n";
        assert_eq!(other_key(text), "kind: EncryptionConfig\n    - name: key1\n      secret: jJWY\n");
        let text = "A=1\nKUBELET_ARGS=\"--kubeconfig=/k --hostname-override=m --x\"\n";
        assert_eq!(kubelet_args(text).as_deref(), Some("--kubeconfig=/k --x"));
    }
}

//! The CAs of a cluster, and which of them has signed a certificate. Signatures decide that, not file names: a bundle can have
//! two CAs, and both can have the same subject.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::HostSeen;
use crate::{
    cluster::{Cluster, HostName, KubeLayout, Layout, Node, Role},
    pki::{CertInfo, PrivateKey},
};

/// Certificate and key of a CA on a host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ca {
    pub host: HostName,
    pub cert: PathBuf,
    pub key: PathBuf,
    /// In seconds since the epoch. No certificate that it signs lasts longer.
    pub expires: i64,
}

/// One copy of a CA's certificate.
pub(crate) struct Authority {
    pub cert: CertInfo,
    host: HostName,
    /// `None` if the key is not on this host.
    pub signer: Option<Ca>,
    pub trust: Trust,
}

/// What relies on the file in which a CA was found.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Trust {
    Kubernetes,
    Etcd,
    Other,
}

pub(crate) struct Authorities(Vec<Authority>);

impl Authorities {
    /// The CAs on these hosts. A worker does not decide which CAs the cluster has.
    pub fn on_hosts<'a>(cluster: &Cluster, hosts: impl Iterator<Item = (&'a Node, &'a HostSeen)>) -> Self {
        let mut found = Vec::new();
        for (node, seen) in hosts.filter(|(node, _)| node.role != Role::Worker) {
            let Layout { etcd, kube } = cluster.layout(node);
            let has_wrong_etcd_key = seen.etcd.as_ref().is_some_and(|etcd| etcd.ca_key == Some(false));
            let is_wrong = |key: &PathBuf| {
                (has_wrong_etcd_key && *key == etcd.ca_key())
                    || seen.needs.as_ref().is_some_and(|needs| needs.has_wrong_ca_key(key))
            };
            let is_usable = |key: &PathBuf| seen.ca_keys.contains(key) && !is_wrong(key);
            for file in seen.all_certificates() {
                let path = &file.path;
                let (trust, of_layout) = match path {
                    _ if *path == kube.ca() => (Trust::Kubernetes, kube.ca_keys().to_vec()),
                    _ if *path == etcd.ca() => (Trust::Etcd, vec![etcd.ca_key()]),
                    _ => (Trust::Other, Vec::new()),
                };
                let named = keys_beside(path).into_iter().chain(of_layout).find(is_usable);
                for cert in file.cas() {
                    let matching = seen.ca_key_fingerprints.iter().find(|(_, key)| **key == cert.key_fingerprint);
                    let key = if file.rest.is_empty() { named.as_ref() } else { matching.map(|(key, _)| key) };
                    let signer = key.map(|key| Ca {
                        host: node.name.clone(),
                        cert: path.clone(),
                        key: key.clone(),
                        expires: cert.not_after,
                    });
                    found.push(Authority { cert: cert.clone(), host: node.name.clone(), signer, trust });
                }
            }
        }
        Self(found)
    }

    /// The CAs in the files that the backup of a kubeadm master has for a host.
    pub fn in_backup(host: &HostName, files: &BTreeMap<&Path, &[u8]>) -> Self {
        let keys: Vec<_> =
            files.iter().filter_map(|(path, pem)| Some((*path, PrivateKey::from_pem(pem).ok()?))).collect();
        let of_kubernetes = KubeLayout::default().pki.join("ca.crt");
        let mut found = Vec::new();
        for (path, pem) in files {
            let Ok((first, rest)) = CertInfo::with_rest(pem) else { continue };
            let trust = if *path == of_kubernetes { Trust::Kubernetes } else { Trust::Other };
            for cert in [first].into_iter().chain(rest).filter(|cert| cert.is_ca) {
                let key = keys.iter().find(|(_, key)| key.matches(&cert));
                let signer = key.map(|(key, _)| Ca {
                    host: host.clone(),
                    cert: path.into(),
                    key: key.into(),
                    expires: cert.not_after,
                });
                found.push(Authority { cert, host: host.clone(), signer, trust });
            }
        }
        Self(found)
    }

    pub fn certificates(&self) -> impl Iterator<Item = &CertInfo> + Clone {
        self.0.iter().map(|ca| &ca.cert)
    }

    /// The copies of the CA that has signed a certificate, the best one first. A copy on the host `near` is preferred.
    pub fn issuers_of<'s>(&'s self, cert: &CertInfo, near: &HostName) -> Vec<&'s Authority> {
        // One signature check for each key is enough.
        let mut signed = BTreeMap::new();
        let mut has_signed = |ca: &'s CertInfo| *signed.entry(&ca.key_fingerprint).or_insert_with(|| cert.is_from(ca));
        ranked(self.0.iter().filter(|ca| ca.cert.subject == cert.issuer && has_signed(&ca.cert)), near)
    }

    /// The CA that can re-issue a certificate. `None` if it is unknown, or if no host has its key.
    pub fn signer_of(&self, cert: &CertInfo, near: &HostName) -> Option<&Ca> {
        self.issuers_of(cert, near).first()?.signer.as_ref()
    }

    /// The CA for a certificate of Kubernetes that has no predecessor, such as that of a new kubelet.
    pub fn of_kubernetes(&self, near: &HostName) -> Option<&Authority> {
        ranked(self.0.iter().filter(|ca| ca.trust == Trust::Kubernetes), near).first().copied()
    }
}

fn ranked<'a>(copies: impl Iterator<Item = &'a Authority>, near: &HostName) -> Vec<&'a Authority> {
    let now = jiff::Timestamp::now().as_second();
    let mut all: Vec<_> = copies.collect();
    all.sort_by_key(|ca| Reverse((ca.cert.valid_at(now), ca.signer.is_some(), ca.host == *near, ca.cert.not_after)));
    all
}

/// The usual names of the key of a CA.
pub(crate) fn keys_beside(cert: &Path) -> [PathBuf; 2] {
    let stem = cert.file_stem().unwrap_or_default().display();
    [".key", "-key.pem"].map(|end| cert.with_file_name(format!("{stem}{end}")))
}

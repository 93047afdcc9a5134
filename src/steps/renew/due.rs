//! Finds the certificates that are due, the CA of each, and the reasons why some cannot be renewed.

use std::collections::BTreeMap;

use futures::future::try_join_all;

use super::now;
use crate::{
    actions::issue::Ca,
    cluster::Role,
    inspect::{HostSeen, SOON_DAYS},
    pki::{CertInfo, day},
    steps::prelude::*,
};

pub struct Due {
    pub host: HostName,
    pub file: FileState,
    pub cert: CertInfo,
    pub ca: Ca,
    /// No certificate outlives its CA.
    pub ca_expires: i64,
}

#[derive(Default)]
pub struct Certificates {
    pub due: Vec<Due>,
    /// Why others cannot be renewed.
    pub left: Vec<Finding>,
    /// Whether the cluster cannot work without those. Then renewing the rest does not help.
    pub is_hopeless: bool,
    /// Files without a CA to sign them that are not urgent, or not in use, such as the kubeconfig of an earlier cluster.
    pub skipped: Vec<String>,
    /// Days left of each certificate that is not due.
    pub valid: Vec<i64>,
}

struct Issuer<'a> {
    cert: &'a CertInfo,
    host: &'a HostName,
    /// `None` if the key is not on this host.
    signer: Option<Ca>,
    /// Whether it is the CA of etcd or of Kubernetes.
    is_main: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Obstacle {
    /// The CA expires, or has expired, at this time.
    CaExpires(i64),
    NoKey,
    ExternalCa,
}

impl Obstacle {
    fn explain(self, issuer: &str, places: &[String]) -> Finding {
        let replace = trs!(
            "replace the CA first: all hosts need a bundle of the old and the new CA certificate, and two restarts of all components"
        );
        let (what, fix) = match self {
            Self::CaExpires(at) if at < now() => (tr!("the CA {issuer} has expired", issuer), replace),
            Self::CaExpires(at) => (tr!("the CA {issuer} expires on {day}", issuer, day = day(at)), replace),
            Self::NoKey => (
                tr!("no host that answers has the key of the CA {issuer}", issuer),
                trs!(
                    "start the host that has the key, or copy it from a backup or the installer's machine next to the CA certificate on a master; if an external CA has the key, get the certificates there"
                ),
            ),
            Self::ExternalCa => (
                tr!("{issuer} is an external CA", issuer),
                trs!(
                    "create requests with `openssl x509 -x509toreq -copy_extensions copyall -in CERT -signkey KEY`, let this CA sign them, and replace the files; then run again for the restarts"
                ),
            ),
        };
        let (count, place) = (places.len(), &places[0]);
        let why = tr!("certificates that cannot be renewed: {count}, for example {place}", count, place);
        Finding::block(None, what, why, fix)
    }
}

/// Whether kubelet made this certificate for itself. It makes a new one when it starts without one.
pub(super) fn is_own_of_kubelet(cert: &CertInfo) -> bool {
    cert.issuer.contains("-ca@")
}

/// All copies of the CA certificates. A worker does not decide which CAs the cluster has.
fn find_issuers<'a>(cx: &Ctx, hosts: &'a [(&'a Node, HostSeen)]) -> Vec<Issuer<'a>> {
    let (kube, mut found) = (&cx.cluster.kube, Vec::new());
    for (node, seen) in hosts.iter().filter(|(node, _)| node.role != Role::Worker) {
        for (path, cert) in seen.readable_certificates().filter(|(_, cert)| cert.is_ca) {
            let stem = path.file_stem().unwrap_or_default().display();
            let beside = [".key", "-key.pem"].map(|end| path.with_file_name(format!("{stem}{end}")));
            let elsewhere = (*path == kube.ca()).then(|| kube.issuing_ca_key());
            let key = beside.into_iter().chain(elsewhere).find(|key| seen.ca_keys.contains(key));
            let signer = key.map(|key| Ca { host: node.name.clone(), cert: path.clone(), key });
            let is_main = [kube.ca(), cx.cluster.etcd.ca()].contains(path);
            found.push(Issuer { cert, host: &node.name, signer, is_main });
        }
    }
    found
}

/// The CA that can renew a certificate, and the time at which it expires.
fn choose_ca(issuer: Option<&Issuer<'_>>, cert: &CertInfo, is_urgent: bool) -> Result<(Ca, i64), Obstacle> {
    let issuer = issuer.ok_or(Obstacle::ExternalCa)?;
    let ends = issuer.cert.not_after;
    match &issuer.signer {
        _ if ends < now() || (is_urgent && ends <= cert.not_after) => Err(Obstacle::CaExpires(ends)),
        Some(ca) => Ok((ca.clone(), ends)),
        None if issuer.cert.subject == issuer.cert.issuer => Err(Obstacle::NoKey),
        None => Err(Obstacle::ExternalCa),
    }
}

/// The certificates of a host that a CA has signed, each with its file and whether this procedure has renewed it.
async fn read_leaves<'a>(cx: &Ctx, node: &Node, seen: &'a HostSeen) -> Result<Vec<(&'a CertInfo, FileState, bool)>> {
    let leaves = seen.readable_certificates().filter(|(_, cert)| !cert.is_ca && !is_own_of_kubelet(cert));
    let leaves: BTreeMap<_, _> = leaves.collect();
    let files = cx.stat_renewed(&node.name, leaves.keys().map(|path| (*path).clone()).collect()).await?;
    // A link to one of the other files changes together with it.
    let is_alias = |file: &FileState| file.link && files.iter().any(|(to, _)| !to.link && to.sha256 == file.sha256);
    let own = leaves.into_values().zip(&files).filter(|(_, (file, _))| !is_alias(file));
    Ok(own.map(|(cert, (file, is_renewed))| (cert, file.clone(), *is_renewed)).collect())
}

pub(super) async fn sort_out(cx: &Ctx, hosts: &[(&Node, HostSeen)]) -> Result<Certificates> {
    let leaves = try_join_all(hosts.iter().map(|(node, seen)| read_leaves(cx, node, seen))).await?;
    let (issuers, now) = (find_issuers(cx, hosts), now());
    let mut found = Certificates::default();
    let mut left: BTreeMap<(Obstacle, &str), Vec<String>> = BTreeMap::new();
    for ((node, seen), leaves) in hosts.iter().zip(leaves) {
        for (cert, file, is_renewed) in leaves {
            let best = |ca: &&Issuer<'_>| (ca.cert.valid_at(now), ca.signer.is_some(), *ca.host == node.name);
            let issuer = issuers.iter().filter(|ca| cert.is_from(ca.cert)).max_by_key(best);
            let is_main = issuers.iter().any(|ca| ca.is_main && cert.is_from(ca.cert));
            let has_ca_expired = issuer.is_some_and(|ca| ca.cert.not_after < now);
            let days = cert.days_left(now);
            let is_urgent = has_ca_expired || days < cx.renew_within.map_or(SOON_DAYS, i64::from);
            let is_due = !is_renewed && (is_urgent || cx.renew_within.is_none());
            // After a reboot, no component may run that names the file.
            let is_used = is_main
                || (issuer.is_some() && !has_ca_expired)
                || seen.certificates.iter().any(|used| used.path == file.path);
            let place = format!("{}:{}", node.name, file.path.display());
            match choose_ca(issuer, cert, is_urgent) {
                Ok((ca, ca_expires)) if is_due => {
                    found.due.push(Due { host: node.name.clone(), file, cert: cert.clone(), ca, ca_expires });
                }
                Err(obstacle) if is_urgent && is_used => {
                    found.is_hopeless |= is_main && (has_ca_expired || (days < 0 && cx.is_outage()));
                    left.entry((obstacle, &cert.issuer)).or_default().push(place);
                }
                Err(_) if is_due => found.skipped.push(place),
                _ => found.valid.push(days),
            }
        }
    }
    found.left = left.iter().map(|((obstacle, issuer), places)| obstacle.explain(issuer, places)).collect();
    Ok(found)
}

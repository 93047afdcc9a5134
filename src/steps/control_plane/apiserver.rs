//! The apiserver of a master: its certificates, its port and its health.

use super::{manifests, shared_keys};
use crate::{
    actions::{
        apiserver::{Unhealthy, ask_health, own},
        issue::Ca,
    },
    cluster::KubeLayout,
    inspect::StaticPod,
    pki::{CertInfo, San},
    remote::{Facts, script::processes::Program},
    steps::{etcd::members::required_sans, host::ports::port_in_use, prelude::*},
};

/// The master on which the written runbook signs certificates: the one with a CA key in its issuing directory.
fn issuing_host(cx: &Ctx) -> Option<&Node> {
    cx.answering().find(|node| {
        cx.observed.host(&node.name).is_some_and(|seen| seen.ca_keys.contains(&cx.layout(node).kube.issuing_ca_key()))
    })
}

/// Path on the host of the certificate that the apiserver serves, according to its unit, or its manifest and mounts.
pub async fn cert_path(cx: &Ctx, host: &HostName) -> Result<PathBuf> {
    let kube = &cx.layout(host).kube;
    let named = if kube.units.apiserver.is_some() {
        let plane = shared_keys::read_control_plane(cx, host).await?;
        plane.get(Program::Apiserver).and_then(|apiserver| apiserver.file("tls-cert-file"))
    } else {
        let found = manifests::read(cx, host).await?;
        let pod = StaticPod::parse(&found.text)
            .map_err(|why| ActionError::NotVerified(format!("{host}: {}: {why}", found.path().display())))?;
        pod.file("tls-cert-file")
    };
    Ok(named.unwrap_or_else(|| kube.pki.join("apiserver.pem")))
}

/// Certificates for the apiserver of one master.
pub struct Certs {
    pub ca: Ca,
    /// The one that was issued last, if there is one, and its path on the host of the CA.
    pub issued: Option<CertInfo>,
    pub issued_path: PathBuf,
    /// The one that the apiserver uses, and its path.
    pub in_use: CertInfo,
    pub in_use_path: PathBuf,
}

impl Certs {
    pub async fn read(cx: &Ctx, host: &HostName) -> Result<Self> {
        let in_use_path = cert_path(cx, host).await?;
        let in_use = cx.on(host).need_cert(&in_use_path).await?;
        let issuing = issuing_host(cx);
        let near = &issuing.or_else(|| cx.answering().next()).unwrap_or_else(|| cx.source()).name;
        let ca = match cx.signer_of(&in_use, near) {
            // A certificate from an external CA can have the new masters already.
            Err(_) if lacking(cx, &in_use.sans).is_empty() => cx.kubernetes_signer(near)?,
            found => found?,
        };
        let issued_path = match issuing.filter(|node| node.name == ca.host) {
            Some(node) => cx.layout(node).kube.issued_cert(),
            None => cert_path(cx, &ca.host).await?,
        };
        let issued = cx.on(&ca.host).cert(&issued_path).await?;
        Ok(Self { ca, issued, issued_path, in_use, in_use_path })
    }

    /// Whether the issued certificate, if any, is for the key in use.
    pub fn same_key(&self) -> bool {
        self.issued.as_ref().is_none_or(|i| i.key_fingerprint == self.in_use.key_fingerprint)
    }
}

/// The first existing master that has all these files, at its own paths.
pub(super) async fn first_with(cx: &Ctx, paths: impl Fn(&KubeLayout) -> Vec<PathBuf>) -> Result<Option<&Node>> {
    let stats: Vec<_> = cx.answering().map(|m| cx.on(&m.name).stat_all(paths(&cx.layout(m).kube))).collect();
    let states = futures::future::try_join_all(stats).await?;
    let has_all = |files: &Vec<FileState>| files.iter().all(|f| f.kind == FileKind::File);
    Ok(cx.answering().zip(&states).find(|(_, files)| has_all(files)).map(|(m, _)| m))
}

/// Required SANs that `has` lacks.
pub(super) fn lacking(cx: &Ctx, has: &[San]) -> Vec<San> {
    required_sans(&cx.cluster, has).into_iter().filter(|s| !has.contains(s)).collect()
}

/// The masters whose apiserver is not healthy, with the reasons.
pub async fn find_down<'a>(
    cx: &Ctx,
    masters: impl IntoIterator<Item = &'a Node>,
) -> Result<Vec<(&'a Node, Unhealthy)>> {
    let masters: Vec<_> = masters.into_iter().collect();
    let client = cx.client().await?;
    let asks = masters.iter().map(|n| ask_health(&cx.remote, &client, &n.name, own(&cx.cluster, n)));
    let answers = futures::future::join_all(asks).await;
    Ok(masters.into_iter().zip(answers).filter_map(|(n, answer)| Some((n, answer.err()?))).collect())
}

/// Masters on which an nginx uses the apiserver's port. It can be the proxy of a former worker, and prevents the
/// apiserver from starting.
pub async fn port_taken(cx: &Ctx, list: &MasterList) -> Result<Vec<Finding>> {
    // That one listens on another address.
    if cx.observed.masters_have_proxy(&cx.cluster) {
        return Ok(Vec::new());
    }
    let ports = [cx.cluster.ports.api];
    let looks = list.hosts(cx).map(|n| cx.on(&n.name).facts(&ports, Vec::new()));
    let facts = futures::future::try_join_all(looks).await?;
    let finding = |(node, facts): (&Node, Facts)| {
        let (port, program) = facts.listeners.into_iter().find(|(_, program)| program.contains("nginx"))?;
        Some(port_in_use(cx, node, port, &program))
    };
    Ok(list.hosts(cx).zip(facts).filter_map(finding).collect())
}

//! Issues the certificates of a new master's kubelet, where the source master has its own. With a copy of those, it would
//! act as that node.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{
    copied::{self, Existing},
    derived_file,
    inputs::on_source,
    kubelet::ABOUT,
};
use crate::{
    actions::kubelet_cert::{IssueKubeletCert, Store},
    change::signing::{Lifetime, USUAL_LIFETIME},
    cluster::KeyPair,
    formats::{
        kubeconfig::{Kubeconfig, Pem, User, beside, decode},
        new_master::mentions,
    },
    inspect::{CONTROL_PLANE, is_rotated},
    pki::{CertInfo, PrivateKey, San, with_added},
    remote::{SecretBytes, script::processes::Program},
    steps::{context::cannot_edit, prelude::*},
};

/// The file behind the link that kubelet changes when it rotates its certificate.
const FIRST_ROTATED: &str = "kubelet-client-first.pem";

/// A certificate of the source master's node.
#[derive(Debug)]
pub struct Own {
    place: Place,
    lifetime_days: u32,
    /// Whether kubelet serves with it.
    serves: bool,
}

#[derive(Debug)]
enum Place {
    Kubeconfig(Existing),
    /// Both can be the same file.
    Files(KeyPair),
}

impl Own {
    fn like(place: Place, cert: &CertInfo, serves: bool) -> Self {
        let lifetime_days = u32::try_from((cert.not_after - cert.not_before) / 86_400).unwrap_or(USUAL_LIFETIME);
        Self { place, lifetime_days: lifetime_days.max(USUAL_LIFETIME), serves }
    }

    /// The file with the certificate comes first.
    pub fn paths(&self) -> [&PathBuf; 2] {
        match &self.place {
            Place::Kubeconfig(file) => [&file.path; 2],
            Place::Files(pair) => [&pair.cert, &pair.key],
        }
    }
}

fn is_of_node(cert: &CertInfo) -> bool {
    cert.subject.contains("system:node:")
}

/// Reads a certificate from a file that can also have its key.
async fn read_cert(cx: &Ctx, host: &HostName, path: &Path) -> Result<Option<CertInfo>> {
    Ok(cx.on(host).secret(path).await?.and_then(|pem| CertInfo::from_pem(pem.expose()).ok()))
}

/// The files that kubelet serves with, unless the control plane shares them.
fn serving_pair(cx: &Ctx, config: &Value) -> Option<KeyPair> {
    let kubelet = on_source(cx, Program::Kubelet)?;
    let file = |flag: &str, key: &str| {
        kubelet.file(flag).or_else(|| {
            Some(beside(&kubelet.file("config")?, config[key].as_str().filter(|path| !path.is_empty())?.as_ref()))
        })
    };
    let pair = KeyPair {
        cert: file("tls-cert-file", "tlsCertFile")?,
        key: file("tls-private-key-file", "tlsPrivateKeyFile")?,
    };
    let mut others = CONTROL_PLANE.into_iter().filter_map(|program| on_source(cx, program));
    (!others.any(|other| other.names(&pair.cert))).then_some(pair)
}

/// Finds them on the source master. `config` is the content of kubelet's configuration file.
pub(super) async fn find(cx: &Ctx, config: &Value) -> Result<Vec<Own>> {
    let source = &cx.source().name;
    let mut found = Vec::new();
    let mut seen = BTreeSet::new();
    if let Some(pair) = serving_pair(cx, config)
        && let Some(cert) = read_cert(cx, source, &pair.cert).await?
    {
        seen.insert(pair.cert.clone());
        found.push(Own::like(Place::Files(pair), &cert, true));
    }
    let roots = vec![cx.layout(source).kube.dir.clone(), "/var/lib/kubelet".into()];
    let mut paths = copied::search(cx, source, roots, vec!["client-certificate".to_owned()]).await?;
    paths.extend(on_source(cx, Program::Kubelet).and_then(|kubelet| kubelet.file("kubeconfig")));
    for file in copied::read_all(cx, source, paths).await? {
        let Ok(config) = Kubeconfig::parse(file.text().as_bytes()) else { continue };
        match config.current_user().map(|user| (user.cert(), user.key())) {
            Some((Some(Pem::Inside(data)), _)) => {
                let cert = decode(data).and_then(|pem| CertInfo::from_pem(&pem).ok()).filter(is_of_node);
                found.extend(cert.map(|cert| Own::like(Place::Kubeconfig(file), &cert, false)));
            }
            Some((Some(Pem::File(cert)), Some(Pem::File(key)))) => {
                let pair = KeyPair { cert: beside(&file.path, cert), key: beside(&file.path, key) };
                if !seen.insert(pair.cert.clone()) {
                    continue;
                }
                if is_rotated(&pair.cert) {
                    found.push(Own { place: Place::Files(pair), lifetime_days: USUAL_LIFETIME, serves: false });
                } else if let Some(cert) = read_cert(cx, source, &pair.cert).await?.filter(is_of_node) {
                    found.push(Own::like(Place::Files(pair), &cert, false));
                }
            }
            _ => {}
        }
    }
    Ok(found)
}

/// Certificate and key that a host has at this place, as PEM. kubelet can have moved them out of its kubeconfig.
async fn read_pair(cx: &Ctx, host: &HostName, place: &Place) -> Result<Option<(SecretBytes, SecretBytes)>> {
    let path = match place {
        Place::Files(pair) => {
            return Ok(cx.on(host).secret(&pair.cert).await?.zip(cx.on(host).secret(&pair.key).await?));
        }
        Place::Kubeconfig(file) => &file.path,
    };
    let config = cx.on(host).secret(path).await?.and_then(|text| Kubeconfig::parse(text.expose()).ok());
    let user = config.as_ref().and_then(Kubeconfig::current_user);
    let mut parts = Vec::new();
    for part in [user.and_then(User::cert), user.and_then(User::key)].into_iter().flatten() {
        parts.extend(match part {
            Pem::Inside(data) => decode(data).map(SecretBytes::new),
            Pem::File(file) => cx.on(host).secret(&beside(path, file)).await?,
        });
    }
    Ok(<[_; 2]>::try_from(parts).ok().map(Into::into))
}

/// Whether the new master has a certificate of its own there, also one from the operator.
async fn is_issued(cx: &Ctx, node: &Node, own: &Own) -> Result<bool> {
    let Some((cert, key)) = read_pair(cx, &node.name, &own.place).await? else { return Ok(false) };
    let Ok(cert) = CertInfo::from_pem(cert.expose()) else { return Ok(false) };
    let has_name = cert.subject_values("CN") == [format!("system:node:{}", cx.cluster.node_name(node))];
    let is_its = has_name || (own.serves && !is_of_node(&cert) && cert.sans.contains(&San::Ip(node.address)));
    let has_key = PrivateKey::from_pem(key.expose()).is_ok_and(|key| key.matches(&cert));
    Ok(is_its && has_key && cert.valid_at(jiff::Timestamp::now().as_second()))
}

/// The certificates that a new master still needs.
#[derive(Default)]
pub(super) struct Unissued {
    certificates: Vec<IssueKubeletCert>,
    /// Links that kubelet expects, each to one of the certificates.
    links: Vec<Do>,
    pub blockers: Vec<Finding>,
}

impl Unissued {
    pub async fn read(cx: &Ctx, node: &Node, of_source: Vec<Own>) -> Result<Self> {
        let mut seen = Self::default();
        for own in of_source {
            if !is_issued(cx, node, &own).await? {
                seen.add(cx, node, own)?;
            }
        }
        Ok(seen)
    }

    fn add(&mut self, cx: &Ctx, node: &Node, own: Own) -> Result<()> {
        let mut path = own.paths()[0].clone();
        let store = match own.place {
            Place::Kubeconfig(file) => Store::InKubeconfig(self.kubeconfig(cx, node, &file)?),
            Place::Files(pair) if pair.cert != pair.key => {
                Store::WithKeyAt { backup: cx.backup_path(ABOUT.kind, &pair.key), key: pair.key }
            }
            Place::Files(_) if is_rotated(&path) => {
                let target = path.with_file_name(FIRST_ROTATED);
                self.links.push(Do::Link { path: std::mem::replace(&mut path, target.clone()), target });
                Store::OneFile
            }
            Place::Files(_) => Store::OneFile,
        };
        let name = cx.cluster.node_name(node);
        let sans = [San::Dns(name.clone()), San::Dns(node.name.to_string()), San::Ip(node.address)];
        self.certificates.push(IssueKubeletCert {
            host: node.name.clone(),
            node: name,
            backup: cx.backup_path(ABOUT.kind, &path),
            path,
            store,
            sans: if own.serves { with_added(&[], &sans) } else { Vec::new() },
            ca: cx.kubernetes_signer(&cx.source().name)?,
            lifetime_days: Lifetime::of(&cx.cluster).when_edited().unwrap_or(own.lifetime_days),
        });
        Ok(())
    }

    /// The kubeconfig with the new master's address. Its user and context can keep the name of the source master.
    fn kubeconfig(&mut self, cx: &Ctx, node: &Node, file: &Existing) -> Result<SecretBytes> {
        let conversion = cx.conversion_for(node);
        let text = conversion.structured(file.text()).map_err(cannot_edit(&cx.source().name, &file.path))?;
        let is_server = |line: usize| text.lines().nth(line - 1).is_some_and(|line| line.contains("://"));
        let left =
            mentions(&text, &conversion).into_iter().filter(|found| found.explained.is_none() && is_server(found.line));
        self.blockers.extend(derived_file::blockers(
            cx,
            node,
            left.map(|found| derived_file::describe(&file.path, &found)),
        ));
        Ok(SecretBytes::new(text.into()))
    }

    pub fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.certificates.iter().flat_map(IssueKubeletCert::paths)
    }

    /// A link has no undo, because kubelet changes it. It goes with its directory.
    pub fn plan(self, cx: &Ctx, host: &HostName, plan: &mut Plan) {
        for path in self.paths() {
            plan.undo_run(host, cx.restore(&ABOUT, path));
        }
        for issue in self.certificates {
            plan.add(issue);
        }
        for link in self.links {
            plan.run(host, link);
        }
    }
}

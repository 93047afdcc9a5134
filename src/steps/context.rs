//! The data of a run, which all steps share.

use std::sync::Arc;

use super::prelude::*;
use crate::{
    actions::{
        apiserver::client_of,
        copy::CopyFile,
        issue::{Ca, ForKey, IssueCert},
    },
    cluster::{BackupName, Cluster, Layout},
    engine::undo,
    formats::new_master::Who,
    guard::{Identity, Site},
    inspect::Observed,
    pki::{CertInfo, San},
    remote::{
        HostReader, Reader,
        etcd::{EtcdError, EtcdLook, Member, Membership},
        tls::TlsClient,
    },
};

/// Longest lifetime without a note: a limit of the CA/Browser Forum. Apple clients reject longer ones.
pub const LONG_LIFETIME_DAYS: i64 = 825;

/// Context that all steps share. It has no way to change a host or the cluster: only the actions of an approved plan do
/// that.
#[derive(Clone)]
pub struct Ctx {
    pub cluster: Arc<Cluster>,
    pub remote: Reader,
    pub etcd: EtcdLook,
    /// Result of the preflight check at the start of this run. Use it only for data that no step changes.
    pub observed: Arc<Observed>,
    /// Name of the backup directory for this scale-out, below [`Cluster::backup_dir`] and below `local_dir`.
    pub backup_name: String,
    /// Directory for fetched backups on the operator's machine.
    pub local_dir: PathBuf,
    /// Certificates with fewer days left are renewed. `None` means all.
    pub renew_within: Option<u16>,
}

impl Ctx {
    /// Reads from a host.
    pub fn on<'a>(&'a self, host: &'a HostName) -> HostReader<'a> {
        self.remote.on(host)
    }

    /// Paths and names on a host.
    pub fn layout(&self, host: &impl AsRef<HostName>) -> &Layout {
        self.cluster.layout(host)
    }

    /// TLS client for all apiservers.
    pub async fn client(&self) -> Result<TlsClient> {
        let kube = &self.layout(self.source()).kube;
        client_of(&self.remote, &self.source().name, &kube.ca(), &kube.admin_conf).await
    }

    /// Reads etcd's current member list and health.
    pub async fn membership(&self) -> Result<Membership> {
        self.etcd.look().await.map_err(|e| no_members(&e))
    }

    /// The members that a new master will find. The dead ones have left by then, and one of them can have its address.
    pub async fn members_at_join(&self) -> Result<Membership> {
        let mut seen = self.membership().await?;
        seen.members.retain(|member| !self.etcd.access().dead.contains(&member.id));
        Ok(seen)
    }

    /// Backup path for a file that `step` replaces. The backup is from before the first change in this scale-out.
    pub fn kept(&self, step: &str, path: &Path) -> PathBuf {
        let below = path.strip_prefix("/").unwrap_or(path);
        self.cluster.backup_dir.join(&self.backup_name).join("replaced").join(step).join(below)
    }

    /// Undo of a step that starts etcd on a new master. The data of a removed member would block the next attempt.
    pub fn move_etcd_data(&self, node: &Node) -> Do {
        undo::move_etcd_data(
            self.layout(node).etcd.data.join("member"),
            &self.cluster.backup_dir.join(&self.backup_name),
        )
    }

    /// Undo of a step that replaces a file.
    pub fn restore(&self, step: &About, path: &Path) -> Do {
        Do::RestoreFile { path: path.to_owned(), backup: self.kept(step.kind, path) }
    }

    /// Copies a file to the same path on another host, with the same mode and owner.
    pub fn copy(&self, step: &About, from: &HostName, file: &FileState, to: &HostName) -> CopyFile {
        self.copy_as(step, from, file, to, &file.path)
    }

    /// Like [`Self::copy`], to the path that the other host has for this file.
    pub fn copy_as(&self, step: &About, from: &HostName, file: &FileState, to: &HostName, path: &Path) -> CopyFile {
        CopyFile {
            from: from.clone(),
            from_path: file.path.clone(),
            secret: false,
            size: file.size,
            to: to.clone(),
            to_path: path.to_owned(),
            mode: file.mode,
            owner: file.owner(),
            sha256: file.sha256.clone().unwrap_or_default(),
            backup: Some(self.kept(step.kind, path)),
        }
    }

    /// Re-issues a certificate in place, for the same key. `file` is the current one.
    pub fn reissue(&self, step: &About, ca: Ca, host: &HostName, file: &FileState, sans: Vec<San>) -> IssueCert {
        IssueCert {
            ca,
            template_host: host.clone(),
            template: file.path.clone(),
            host: host.clone(),
            path: file.path.clone(),
            mode: file.mode,
            owner: file.owner(),
            backup: Some(self.kept(step.kind, &file.path)),
            sans,
            lifetime_days: self.cluster.lifetime_days,
            key: ForKey::Kept,
        }
    }

    /// Lifetime of the certificate that replaces `cert`, as text.
    pub fn lifetime(&self, cert: &CertInfo) -> String {
        let kept = (cert.not_after - cert.not_before) / 86_400;
        let days = self.cluster.lifetime_days.map_or(kept, i64::from);
        let long = if days > LONG_LIFETIME_DAYS {
            trs!("; over 825 days: to shorten it, set `certificates: { lifetime_days: … }`")
        } else {
            ""
        };
        tr!("lifetime {days} days{long}", days, long)
    }

    /// etcd's CA, on the existing master with its key. The preflight check has verified that the key matches the CA
    /// certificate.
    pub fn etcd_ca(&self) -> Result<Ca> {
        let has = |n: &&Node| {
            self.observed.host(&n.name).and_then(|h| h.etcd.as_ref()).is_some_and(|e| e.ca_key == Some(true))
        };
        match self.cluster.masters.keep.iter().find(has) {
            Some(node) => {
                let etcd = &self.layout(node).etcd;
                Ok(Ca { host: node.name.clone(), cert: etcd.ca(), key: etcd.ca_key() })
            }
            None => Err(ActionError::Pki {
                what: trs!("etcd CA key").into(),
                why: tr!(
                    "no existing master has {ca_key}; restore it on one of them, then run again",
                    ca_key = self.layout(self.source()).etcd.ca_key().display()
                ),
            }),
        }
    }

    /// The existing masters that answered the preflight check. It reports the others.
    pub fn answering(&self) -> impl Iterator<Item = &Node> + Clone {
        self.cluster.masters.keep.iter().filter(move |m| self.observed.host(&m.name).is_some())
    }

    /// The masters to remove whose host and etcd member answered the preflight check.
    pub fn living(&self) -> impl Iterator<Item = &Node> {
        let reached = self.cluster.masters.remove.iter().filter(|old| self.observed.host(&old.name).is_some());
        reached.filter(|old| self.observed.member(&self.cluster, old).is_some_and(Member::healthy))
    }

    /// The same cluster for the guard.
    pub fn site(&self, identity: Identity) -> Site {
        let cluster = self.cluster.clone();
        let observed = self.observed.clone();
        Site { cluster, observed, remote: self.remote.clone(), etcd: self.etcd.clone(), identity }
    }

    /// Directory that marks the procedure as complete.
    pub fn complete_mark(&self) -> PathBuf {
        self.cluster.backup_dir.join(BackupName::complete(&self.backup_name))
    }

    /// [`Self::answering`], then the new masters.
    pub fn with_new(&self) -> impl Iterator<Item = &Node> + Clone {
        self.answering().chain(&self.cluster.masters.add)
    }

    /// The existing master that files are copied from: the first one that had a healthy etcd member in the preflight
    /// check, or else the first one that answered.
    pub fn source(&self) -> &Node {
        let members = self.observed.etcd.as_ref().ok();
        let healthy = |n: &&Node| members.and_then(|seen| self.member(seen, n)).is_some_and(Member::healthy);
        let chosen = self.answering().find(healthy).or_else(|| self.answering().next());
        // Cannot panic: without an existing master there are no steps.
        chosen.unwrap_or_else(|| &self.cluster.masters.keep[0])
    }

    /// Names and addresses of the source master, of `node` and of all masters.
    pub fn who(&self, node: &Node) -> Who {
        let masters = &self.cluster.masters;
        let names = |n: &Node| (n.name.to_string(), self.cluster.node_name(n), n.address);
        Who {
            source: names(self.source()),
            new_master: names(node),
            existing: masters.keep.iter().map(|n| (n.name.to_string(), n.address)).collect(),
            all: masters.target().map(|n| n.address).collect(),
        }
    }

    /// Finding for a port that the control plane needs and another program uses.
    pub fn port_in_use(&self, node: &Node, port: u16, program: &str) -> Finding {
        let by = if program.is_empty() { trs!("an unknown program") } else { program };
        Finding::block(
            Some(&node.name),
            tr!("port {port} is taken by {by}", port, by),
            trs!("a component of the master needs this port to start"),
            tr!(
                "stop {by} on {name} (on a former worker: `docker rm -f {nginx_container}`), then run again",
                by,
                name = node.name,
                nginx_container = self.layout(node).kube.nginx_container
            ),
        )
    }

    /// Whether a member runs on this host.
    pub fn runs_on(&self, member: &Member, node: &Node) -> bool {
        self.observed.owner(&self.cluster, member).is_some_and(|owner| owner.name == node.name)
    }

    /// The member of a host.
    pub fn member<'m>(&self, seen: &'m Membership, node: &Node) -> Option<&'m Member> {
        seen.members.iter().find(|member| self.runs_on(member, node))
    }

    /// Peer URL of a host's member, or the one that it gets when it joins.
    pub fn peer_url(&self, seen: &Membership, node: &Node) -> String {
        let known = self.member(seen, node).and_then(|member| member.peer_urls.first());
        known.cloned().unwrap_or_else(|| self.cluster.peer_url(node))
    }

    /// Whether a member is that of a new master.
    pub fn is_joining(&self, member: &Member) -> bool {
        self.cluster.masters.add.iter().any(|new| self.runs_on(member, new))
    }

    /// Whether a member is that of a master to remove.
    pub fn is_leaving(&self, member: &Member) -> bool {
        self.cluster.masters.remove.iter().any(|old| self.runs_on(member, old))
    }

    /// Whether etcd has no quorum only because new masters were added as voters and do not run yet.
    pub fn waits_for_new_masters(&self, seen: &Membership) -> bool {
        seen.waits_for(|member| self.is_joining(member))
    }

    /// Whether etcd on this node is a voter that has started.
    pub fn is_voter(&self, seen: &Membership, node: &Node) -> bool {
        self.member(seen, node).is_some_and(|m| m.started() && !m.learner)
    }
}

/// Note about a certificate that is re-issued.
pub fn key_note(cert: &CertInfo) -> String {
    tr!("same key ({key_type}) and same subject: {subject}", key_type = cert.key_type, subject = cert.subject)
}

pub fn no_members(error: &EtcdError) -> ActionError {
    ActionError::Etcd { host: HostName::new("cluster"), why: error.to_string() }
}

/// Returns all values, or all findings if there are any.
pub fn all_or_findings<T>(results: impl IntoIterator<Item = Result<T, Finding>>) -> Result<Vec<T>, Vec<Finding>> {
    let mut values = Vec::new();
    let mut findings = Vec::new();
    for result in results {
        match result {
            Ok(value) => values.push(value),
            Err(finding) => findings.push(finding),
        }
    }
    if findings.is_empty() { Ok(values) } else { Err(findings) }
}

/// Forms in which a list can name a port of a node.
pub fn spellings(cluster: &Cluster, node: &Node, port: u16) -> [String; 3] {
    let address = std::net::SocketAddr::new(node.address, port).to_string();
    [address, format!("{}:{port}", node.name.plain()), format!("{}:{port}", cluster.node_name(node))]
}

/// [`spellings`] that must go from the lists of masters. While masters are added, none does: see [`remove::lists`].
pub fn stale_spellings(cluster: &Cluster, port: u16) -> Vec<String> {
    let masters = &cluster.masters;
    let used: Vec<_> = masters.keep.iter().flat_map(|node| spellings(cluster, node, port)).collect();
    let old = masters.remove.iter().flat_map(|node| spellings(cluster, node, port));
    old.filter(|name| masters.add.is_empty() && !used.contains(name)).collect()
}

//! Finds the hosts that do not have this cluster's CA. A wrong address in the cluster file can lead to them, and so can an
//! address that a kubelet or a value in etcd has claimed.

use crate::{
    cluster::{Layout, Role},
    inspect::{CertOnDisk, HostSeen},
    pki::CertInfo,
    steps::prelude::*,
};

/// Hosts that a renewal leaves out.
#[derive(Clone, Default)]
pub struct Foreign(pub Vec<Node>);

fn cert_at<'a>(seen: &'a HostSeen, path: &Path) -> Option<&'a CertInfo> {
    seen.readable_certificates().find(|(own, _)| *own == path).map(|(_, cert)| cert)
}

/// The CA that most masters and etcd hosts have in this file. If several are equally frequent, the first one.
fn usual_ca(cx: &Ctx, path: fn(&Layout) -> PathBuf) -> Option<&CertInfo> {
    let hosts = cx.cluster.masters.keep.iter().chain(&cx.cluster.etcd_hosts.keep);
    let all: Vec<_> = hosts.filter_map(|node| cert_at(cx.observed.host(&node.name)?, &path(cx.layout(node)))).collect();
    let count = |ca: &&CertInfo| all.iter().filter(|other| other.key_fingerprint == ca.key_fingerprint).count();
    all.iter().copied().rev().max_by_key(count)
}

/// Whether a host belongs to the CA that the cluster has in this file. While a CA is replaced, the file can begin with
/// another one. Without the file, kubeconfigs have the CA inside.
fn has_ca(seen: &HostSeen, path: &Path, ca: &CertInfo) -> bool {
    let own = cert_at(seen, path);
    let mut bundle = seen.all_certificates().filter(|file| file.path == path).flat_map(CertOnDisk::cas);
    own.is_some_and(|own| own.key_fingerprint == ca.key_fingerprint)
        || bundle.any(|own| own.key_fingerprint == ca.key_fingerprint)
        || seen.readable_certificates().any(|(file, cert)| (own.is_none() || seen.uses(file)) && cert.is_from(ca))
}

impl Foreign {
    pub fn find(cx: &Ctx) -> Self {
        let of_kube = |layout: &Layout| layout.kube.ca();
        let of_etcd = |layout: &Layout| layout.etcd.ca();
        let kube_ca = usual_ca(cx, of_kube);
        let etcd_ca = usual_ca(cx, of_etcd);
        // The preflight check reads no certificates on a host that it takes for a new master.
        let read = cx.observed.hosts.iter().filter(|host| host.role != Role::New);
        let foreign = read.filter_map(|host| {
            let node = cx.cluster.node(&host.name)?;
            let seen = host.seen.as_ref().ok()?;
            let layout = cx.layout(node);
            let is_ours = match node.role {
                Role::Etcd => has_ca(seen, &of_etcd(layout), etcd_ca?),
                _ => has_ca(seen, &of_kube(layout), kube_ca?),
            };
            (!is_ours).then(|| node.clone())
        });
        Self(foreign.collect())
    }

    /// The context without these hosts, so that no step changes them.
    pub fn leave_out(&self, cx: &Ctx) -> Ctx {
        let mut cluster = (*cx.cluster).clone();
        for hosts in [&mut cluster.masters.keep, &mut cluster.etcd_hosts.keep, &mut cluster.workers] {
            hosts.retain(|node| !self.0.contains(node));
        }
        Ctx { cluster: cluster.into(), ..cx.clone() }
    }

    pub fn finding(&self) -> Option<Finding> {
        let hosts = join(self.0.iter().map(|node| format!("{} ({})", node.name, node.address)));
        let what = tr!("skipped, because they do not have this cluster's CA: {hosts}", hosts);
        let why = trs!("they may belong to a different cluster");
        let fix = trs!("correct their addresses, or take them out of the cluster file, then run again");
        (!hosts.is_empty()).then(|| Finding::block(None, what, why, fix))
    }
}

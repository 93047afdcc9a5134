//! Where each member has the certificates of all, it gets those of the new members, too. An installer that misses them on its
//! first host issues all certificates again, and restarts etcd.

use super::own_certs::read_files;
use crate::{
    cluster::is_named_after,
    inspect::parity::{Made, Wanted},
    steps::{kubeadm::carried::Carried, prelude::*},
};

pub const ABOUT: About = About::new("etcd.share-certs", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct ShareCerts;

impl ShareCerts {
    /// Whether the certificate of the source is named after it, and all members have that file.
    pub fn is_needed(cx: &Ctx) -> bool {
        let cert = &cx.layout(cx.etcd_source()).etcd.files.server.cert;
        let mut members = cx.answering_members().filter_map(|node| cx.observed.host(&node.name)?.etcd.as_ref());
        is_named_after(cert, &cx.source_in_files().name)
            && members.all(|etcd| etcd.files.iter().any(|file| file.path == *cert))
    }
}

impl StepOn<Cluster> for ShareCerts {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<Carried>;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Carried>> {
        let mut all = Vec::new();
        for new in &cluster.etcd().add {
            let mut files = read_files(cx, new).await?;
            files.retain(|path, _| is_named_after(path, &new.name));
            for other in cx.members_with_new().filter(|other| *other != new).collect::<Vec<_>>() {
                let spare =
                    files.values().filter(|file| cx.layout(other).etcd.files.all().all(|used| *used != file.path));
                let wanted = spare
                    .map(|file| Wanted { path: file.path.clone(), like: file.clone(), made: Made::Copy })
                    .collect();
                all.push(Carried::read(cx, &new.name, &other.name, wanted).await?);
            }
        }
        Ok(all)
    }

    fn follows(&self, _: &Ctx, all: &Vec<Carried>) -> bool {
        all.iter().any(|files| files.count() == 0)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, all: &Vec<Carried>) -> Probe {
        match all.iter().flat_map(Carried::stale).count() {
            0 => Probe::Done(tr!("each member has the certificates of all members")),
            count => Probe::Todo(tr!("certificates and keys to write: {count}", count)),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, all: Vec<Carried>, plan: &mut Plan) -> Result<()> {
        for files in all {
            files.write(cx, &ABOUT, plan, |_| None);
        }
        Ok(())
    }
}

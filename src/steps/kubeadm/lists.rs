//! Updates the members and masters in kubeadm's settings: in its ConfigMap, and in the files from which it was run. The next
//! join or upgrade writes them to the apiservers.

use futures::TryStreamExt;

use super::endpoint::maps::Maps;
use crate::{
    formats::{
        changed_lines,
        kubeadm_lists::{sans_of, with_endpoint, with_items},
        roster::Roster,
    },
    inspect::{
        endpoint::{ApiMap, MapSeen},
        side_by_side,
    },
    remote::SecretBytes,
    steps::{copy::copied, etcd::members::with_member_lists, prelude::*},
};

pub const ABOUT: About = About::new("kubeadm.lists", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Start of the `apiVersion` of all its settings.
const GROUP: &str = "kubeadm.k8s.io/";

pub struct Lists(pub MasterList);

/// The copies of kubeadm's settings that still have an old list.
#[derive(Default)]
pub struct OutdatedLists {
    map: Option<MapSeen>,
    files: Vec<Edit>,
}

impl Lists {
    /// Where kubeadm runs etcd itself, its settings have no members.
    pub fn is_needed(cx: &Ctx) -> bool {
        cx.cluster.installed() == Installed::Kubeadm && cx.cluster.etcd_runs() == EtcdRuns::Unit
    }

    fn updated(&self, cx: &Ctx, text: &str, settings: &MapSeen) -> String {
        let masters = Roster::of(self.0.listed(), &self.0.gone);
        let members = |old: &[&str]| {
            // `httpEndpoints` can have another port.
            let list = with_member_lists(&cx.cluster, &self.0, &old.join(","));
            list.split_terminator(',').map(str::to_owned).collect()
        };
        let text = with_items(&with_items(text, "endpoints", members), "httpEndpoints", members);
        let text = with_items(&text, "certSANs", |old| sans_of(old, &masters));
        match &settings.endpoint {
            Some(endpoint) => with_endpoint(&text, &masters, &endpoint.to_string()),
            None => text,
        }
    }

    async fn stale_files(&self, cx: &Ctx, node: &Node, settings: &MapSeen) -> Result<Vec<Edit>> {
        let host = &node.name;
        let dir = &cx.layout(node).kube.dir;
        let mut paths = cx.on(host).mentions(vec![dir.clone()], vec![dir.join("tmp")], vec![GROUP.into()]).await?;
        paths.retain(|path| {
            path.parent() == Some(dir)
                && path.extension().is_some_and(|end| ["yaml", "yml", "conf"].iter().any(|known| end == *known))
        });
        let mut edits = Vec::new();
        for file in copied::read_all(cx, host, paths.into_iter().collect()).await? {
            let after = self.updated(cx, file.text(), settings);
            if after != file.text() {
                // The other lines can have a token, and the key of uploaded certificates.
                let edit = cx
                    .overwrite(&ABOUT, host, &file.path, Content::Secret(SecretBytes::new(after.clone().into())))
                    .await?;
                let [removed, added] = changed_lines(file.text(), &after);
                edits.push(edit.with_diff(removed, added));
            }
        }
        Ok(edits)
    }
}

impl StepOn<Cluster> for Lists {
    const ABOUT: &'static About = &ABOUT;
    type State = OutdatedLists;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<OutdatedLists> {
        let Some(settings) = ApiMap::SETTINGS.read(&cx.kube().await?.1).await? else {
            return Ok(OutdatedLists::default());
        };
        let workers = if self.0.gone.is_empty() { Vec::new() } else { cx.answering_workers().collect() };
        let reads = self.0.answering(cx).chain(workers).map(|node| self.stale_files(cx, node, &settings));
        let files = side_by_side(reads).try_concat().await?;
        Ok(OutdatedLists {
            map: (self.updated(cx, &settings.text, &settings) != settings.text).then_some(settings),
            files,
        })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &OutdatedLists) -> Probe {
        let files = seen.files.iter().map(|edit| format!("{}:{}", edit.host, edit.file.path.display()));
        let stale = join(seen.map.iter().map(|seen| seen.map.name.to_owned()).chain(files));
        if stale.is_empty() {
            return Probe::Done(tr!("the kubeadm configuration lists the current members and masters"));
        }
        Probe::Todo(tr!("the list of members is out of date in {stale}", stale))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: OutdatedLists, plan: &mut Plan) -> Result<()> {
        if let Some(settings) = &seen.map {
            let maps = Maps::open(cx, &ABOUT).await?;
            plan.undo(maps.restore(settings.map));
            maps.write(settings, &self.updated(cx, &settings.text, settings), plan);
        }
        plan.write_all(&cx.cluster, seen.files);
        Ok(())
    }
}

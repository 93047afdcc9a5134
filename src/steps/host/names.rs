//! Keeps the block of the cluster's hosts in `/etc/hosts` up to date. Without DNS, an apiserver finds the kubelets through it.

use futures::TryStreamExt;

use crate::{
    formats::{
        hosts_file::{PATH, block_with, with_roster},
        roster::Roster,
    },
    inspect::side_by_side,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("hosts.names", Risk::Reversible, EtcdNeed::NotNeeded);
/// After a removal.
pub const LATE: About = ABOUT.renamed("leave.names");

pub struct Names(Roster);

impl Names {
    pub fn of(list: &MasterList) -> Self {
        let listed = list.listed().chain(list.etcd_hosts.target());
        Self(Roster::of(listed, list.gone.iter().chain(&list.etcd_hosts.remove)))
    }

    /// `block` is that of the source master, for a new host that has none.
    async fn edit(&self, cx: &Ctx, node: &Node, block: &str) -> Result<Option<Edit>> {
        let is_new = cx.cluster.new_hosts().any(|new| new == node);
        cx.edit(&ABOUT, &node.name, PATH.as_ref(), |text| {
            let needs_block = is_new && !block.is_empty() && block_with(text, cx.source().address).is_none();
            let text = if needs_block { format!("{}\n{block}", text.trim_end()) } else { text.to_owned() };
            Ok(with_roster(&text, &self.0))
        })
        .await
    }
}

impl StepOn<Cluster> for Names {
    const ABOUT: &'static About = &ABOUT;
    /// Another tool can own the file.
    const SKIPPABLE: bool = true;
    type State = Vec<Edit>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Edit>> {
        let text = cx.on(&cx.source().name).need_text(PATH.as_ref()).await?;
        let block = &text[block_with(&text, cx.source().address).unwrap_or_default()];
        let edits = cx.staying_hosts().map(|node| self.edit(cx, node, block));
        let edits: Vec<_> = side_by_side(edits).try_collect().await?;
        Ok(edits.into_iter().flatten().collect())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, edits: &Vec<Edit>) -> Probe {
        if edits.is_empty() {
            return Probe::Done(tr!("/etc/hosts is up to date on all hosts"));
        }
        Probe::Todo(tr!("/etc/hosts is out of date on {hosts}", hosts = join(edits.iter().map(|edit| &edit.host))))
    }

    async fn preview(&self, _: &Ctx, cluster: &Cluster, edits: Vec<Edit>, plan: &mut Plan) -> Result<()> {
        plan.write_all(cluster, edits);
        Ok(())
    }
}

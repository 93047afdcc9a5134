//! Plans the change of the nodes: the first one alone, masters one at a time, workers in batches.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;

use super::files::{Mentions, Move, NodeFiles, StaleFile};
use crate::{
    actions::{
        conditions::{LeasesRenewed, NodesReady, SETTLES},
        endpoint::{TestEndpoint, UpdateKubeconfigs},
    },
    cluster::{ApiEndpoint, Batches, Role},
    engine::plan::FileDiff,
    inspect::{NodeSeen, Ready, leases::OF_NODES, nodes::list_nodes, side_by_side},
    remote::{
        Op, Put, clean,
        kube::{ApiAt, KubeLook},
    },
    steps::{clients::kubeconfigs::with_server, prelude::*},
};

pub(super) async fn read_nodes(cx: &Ctx, change: &Move<'_>, nodes: &[&Node]) -> Result<Vec<NodeFiles>> {
    let reads = nodes.iter().map(|node| NodeFiles::read(cx, change, node));
    side_by_side(reads).try_collect().await
}

pub(super) fn test_from(cx: &Ctx, endpoint: &ApiEndpoint, nodes: &[NodeFiles]) -> TestEndpoint {
    let kube = &cx.layout(cx.source()).kube;
    TestEndpoint {
        endpoint: endpoint.clone(),
        from: nodes.iter().map(|one| one.node.name.clone()).collect(),
        master: cx.source().name.clone(),
        ca: kube.ca(),
        admin_conf: kube.admin_conf.clone(),
    }
}

pub(super) fn leases(at: &ApiAt, nodes: &[&NodeSeen]) -> LeasesRenewed {
    let names = nodes.iter().map(|node| node.name.clone()).collect();
    LeasesRenewed::new(at.clone(), OF_NODES, names)
}

/// A node whose kubelet has reported a problem of its own does not count.
pub(super) fn ready(at: &ApiAt, nodes: &[&NodeSeen]) -> NodesReady {
    let nodes = nodes.iter().filter(|node| !matches!(node.ready, Ready::No(_))).filter_map(|node| node.address);
    NodesReady { apiservers: vec![at.clone()], nodes: nodes.collect() }
}

/// The result for the operator. The nodes of dead masters do not count.
pub(super) async fn count_ready(cx: &Ctx, api: &KubeLook) -> Result<String> {
    let mut nodes = list_nodes(api).await?;
    let leaves = |node: &NodeSeen| cx.cluster.masters.remove.iter().any(|old| node.has_address(old.address));
    nodes.retain(|node| node.ready == Ready::Yes || !leaves(node));
    let late = join(nodes.iter().filter(|node| node.ready != Ready::Yes).map(|node| &node.name));
    Ok(if late.is_empty() {
        tr!("all {n} nodes are Ready", n = nodes.len())
    } else {
        tr!("not Ready: {nodes}", nodes = late)
    })
}

/// The change of one node.
struct Update<'a> {
    seen: &'a NodeFiles,
    mentions: Mentions,
    action: UpdateKubeconfigs,
}

impl<'a> Update<'a> {
    async fn plan(cx: &Ctx, change: &Move<'_>, seen: &'a NodeFiles) -> Result<Self> {
        let host = &seen.node.name;
        let mentions = seen.mentions(cx, change).await?;
        let mut action = UpdateKubeconfigs {
            host: host.clone(),
            writes: Vec::new(),
            copies: Vec::new(),
            restarts: seen.restarts.iter().map(|stale| stale.daemon.restart()).collect(),
        };
        for file in &seen.files {
            action.writes.push(write(cx, change, host, file).await?);
        }
        for file in &mentions.copies {
            action.copies.push(write(cx, change, host, file).await?);
        }
        Ok(Self { seen, mentions, action })
    }

    fn files(&self) -> impl Iterator<Item = &StaleFile> {
        self.seen.files.iter().chain(&self.mentions.copies)
    }

    fn has_work(&self) -> bool {
        !self.seen.is_done() || !self.mentions.copies.is_empty()
    }

    fn add_undo(&self, cx: &Ctx, step: &About, plan: &mut Plan) {
        for file in self.files() {
            plan.undo_run(&self.seen.node.name, cx.restore(step, &file.path));
        }
        for stale in &self.seen.restarts {
            plan.undo(UndoAction::Restart { restart: Box::new(stale.daemon.restart()), unless: stale.id });
        }
    }
}

async fn write(cx: &Ctx, change: &Move<'_>, host: &HostName, file: &StaleFile) -> Result<Op> {
    let state = cx.on(host).stat(&file.path).await?;
    let content = with_server(host, &file.path, &file.content, [&file.url, &change.to.url()])?;
    let backup = Some(cx.backup_path(change.step.kind, &file.path));
    Ok(Put::WriteFile { content, mode: state.mode, owner: state.owner(), backup, path: state.path }.into())
}

/// Shows only the line with the server, because the others have keys. Hosts with the same change share one diff.
fn show(updates: &[Update<'_>], to: &ApiEndpoint, plan: &mut Plan) {
    let mut alike: BTreeMap<(&PathBuf, &String), Vec<&HostName>> = BTreeMap::new();
    let mut left: BTreeMap<&PathBuf, Vec<&HostName>> = BTreeMap::new();
    for update in updates {
        let host = &update.seen.node.name;
        update.files().for_each(|file| alike.entry((&file.path, &file.url)).or_default().push(host));
        update.mentions.left.iter().for_each(|path| left.entry(path).or_default().push(host));
    }
    for ((path, url), hosts) in alike {
        if hosts.len() > 1 {
            let same = tr!("same diff as on {name}: {names}", name = hosts[0], names = join(&hosts[1..]));
            plan.note(clean::line(&format!("{}: {same}", path.display())));
        }
        let before = Some(format!("server: {}\n", clean::line(url)));
        let after = format!("server: {}\n", to.url());
        plan.show_diff(
            FileDiff { host: hosts[0].clone(), path: path.clone(), before, after, whole: None },
            Masking::Settings,
        );
    }
    for (path, hosts) in left {
        let path = clean::line(&path.to_string_lossy());
        plan.note(tr!("not changed: {path} on {hosts} refers to the old endpoint", path, hosts = join(hosts)));
    }
}

/// Adds the changes of these nodes with their undo. `batches` are those of the workers.
pub(super) async fn plan_nodes(
    cx: &Ctx,
    change: &Move<'_>,
    at: &ApiAt,
    nodes: &[NodeFiles],
    batches: Batches,
    plan: &mut Plan,
) -> Result<()> {
    let plans = nodes.iter().map(|seen| Update::plan(cx, change, seen));
    let mut updates: Vec<_> = side_by_side(plans).try_collect().await?;
    show(&updates, change.to, plan);
    updates.retain(Update::has_work);
    for update in updates.iter().rev() {
        update.add_undo(cx, change.step, plan);
    }
    let first = updates.iter().position(|update| update.seen.restarts_kubelet()).map_or(0, |at| at + 1);
    let masters = updates.iter().filter(|update| update.seen.node.role != Role::Worker).count();
    let (alone, together) = updates.split_at(masters.max(first));
    let mut restarted = Vec::new();
    // A worker that has gone alone was the first batch.
    let batches = if first > masters { batches.doubled() } else { batches };
    for group in [Batches::up_to(1).split(alone), batches.split(together)].concat() {
        plan.in_parallel(group.iter().map(|update| update.action.clone()).collect());
        let kubelets = group.iter().filter(|update| update.seen.restarts_kubelet());
        let nodes: Vec<_> = kubelets.filter_map(|update| cx.node_of(&update.seen.node)).collect();
        if !nodes.is_empty() {
            plan.wait(leases(at, &nodes), SETTLES);
        }
        restarted.extend(nodes);
    }
    if !restarted.is_empty() {
        plan.wait(ready(at, &restarted), SETTLES);
    }
    Ok(())
}

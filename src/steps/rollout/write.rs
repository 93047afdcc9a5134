//! Plans the writes of a rollout, all those of one host with a single command, so that a lost connection cannot separate a
//! certificate from its key.

use std::collections::BTreeSet;

use futures::TryStreamExt as _;

use super::{HostRestarts, Progress, progress::HostProgress, readers::is_defined_by, show::show, undo::undo};
use crate::{
    actions::{
        conditions::{LeasesRenewed, NodesReady, SETTLES},
        write_files::HostWrites,
    },
    change::{FileChange, Order, WayBack},
    cluster::{Batches, OnHost, Role},
    inspect::{NodeSeen, Runs, side_by_side},
    remote::{
        Op, Program, Put,
        op::{FileWrite, Owner},
        short::file,
    },
    steps::prelude::*,
};

impl Progress {
    /// The path of a file's rollback copy.
    pub(super) fn copy_of(&self, cx: &Ctx, step: &About, path: &Path) -> PathBuf {
        match self.rollout.way_back {
            WayBack::Forward { attempt } => cx.backup_path(&format!("{}.{attempt}", step.kind), path),
            WayBack::Undo | WayBack::UndoUntil(_) => cx.backup_path(step.kind, path),
        }
    }

    /// Adds the writes with their previews and their undo, and the restarts that belong to them. `batches` are those of the
    /// workers.
    pub(in crate::steps) async fn plan(&self, cx: &Ctx, step: &About, batches: Batches, plan: &mut Plan) -> Result<()> {
        let reads: Vec<_> = self.hosts.iter().map(|host| self.writes(cx, step, host)).collect();
        let writes: Vec<_> = side_by_side(reads).try_collect().await?;
        let hosts: Vec<_> = self.hosts.iter().zip(writes).collect();
        match self.rollout.order {
            Order::WriteAllThenRestart => write_all(cx, &self.rollout.idle, hosts, batches, plan),
            Order::HostByHost | Order::OnProbation => self.host_by_host(cx, hosts, batches, plan).await?,
        }
        show(cx, self.unwritten(), plan);
        undo(cx, step, self, plan);
        Ok(())
    }

    async fn writes(&self, cx: &Ctx, step: &About, progress: &HostProgress) -> Result<HostWrites> {
        let node = &progress.restarts.node;
        let host = cx.on(&node.name);
        let kube = &cx.layout(node).kube;
        let mut ops = make_room(cx, step, progress).await?;
        let mut short: Vec<_> = ops.iter().flat_map(Op::short).collect();
        let mut files = Vec::new();
        let mut reloads = Vec::new();
        let mut optional = Vec::new();
        for (change, _) in &progress.files {
            let path = change.path().to_owned();
            let content = Content::Secret(change.new.content().clone());
            let mode = change.new.file.mode;
            let owner = change.new.file.owner();
            let backup = self.copy_of(cx, step, &path);
            let container = kube.nginx_container.clone();
            if path == kube.nginx_conf
                && host.container(&container, &path).await.is_ok_and(|seen| seen.inside.is_some())
            {
                reloads.push(Put::ReloadNginx { container, path, content, mode, owner, backup });
            } else if let Some(mut balancer) = change.balancer.clone() {
                balancer.files.retain(|file| balancer.program != Program::Nginx || file.on_host == path);
                let tolerated = host.complaints(&balancer).await?;
                reloads.push(Put::ReloadBalancer { balancer, path, content, mode, owner, backup, tolerated });
            } else if change.is_optional {
                short.push(describe(change));
                optional.push(Put::WriteFile { path, content, mode, owner, backup: Some(backup) }.into());
            } else {
                short.push(describe(change));
                files.push(FileWrite { path, content, mode, owner, backup });
            }
        }
        short.extend(reloads.iter().flat_map(Put::short));
        let plain = (!files.is_empty()).then_some(Put::WriteFiles { files });
        ops.extend(plain.into_iter().chain(reloads).map(Op::from));
        let required = progress.files.iter().filter(|(change, _)| !change.is_optional);
        let expected = required
            .filter_map(|(change, _)| Some((change.path().to_owned(), change.old.file.sha256.clone()?)))
            .collect();
        Ok(HostWrites { host: node.name.clone(), expected, ops, optional, short })
    }
}

fn describe(change: &FileChange) -> String {
    let path = file(change.path());
    change.origin.as_ref().map_or_else(|| tr!("# write {path}", path), |origin| format!("# {path}: {origin}"))
}

/// Creates the missing directories, and moves aside whatever is in the place of a file.
async fn make_room(cx: &Ctx, step: &About, progress: &HostProgress) -> Result<Vec<Op>> {
    let states = || progress.files.iter().map(|(_, now)| now);
    let absent = states().filter(|now| now.kind == FileKind::Absent);
    let parents: BTreeSet<_> = absent.filter_map(|now| Some(now.path.parent()?.to_owned())).collect();
    let mut ops = Vec::new();
    if !parents.is_empty() {
        let dirs = cx.on(&progress.restarts.node.name).stat_any_mode(parents.into_iter().collect()).await?;
        let missing = dirs.into_iter().filter(|dir| dir.kind == FileKind::Absent);
        ops.extend(missing.map(|dir| Op::from(Do::MakeDir { path: dir.path, mode: 0o755, owner: Owner::root() })));
    }
    for now in states().filter(|now| matches!(now.kind, FileKind::Dir | FileKind::Link)) {
        let backup = cx.backup_path(&format!("{}.moved", step.kind), &now.path);
        ops.push(Do::MoveToBackup { path: now.path.clone(), backup }.into());
    }
    Ok(ops)
}

type Planned<'a> = (&'a HostProgress, HostWrites);

fn write_all(cx: &Ctx, idle: &[HostName], hosts: Vec<Planned<'_>>, batches: Batches, plan: &mut Plan) {
    let mut masters = Vec::new();
    let mut workers = Vec::new();
    let mut members = Vec::new();
    for (host, writes) in hosts {
        let node = &host.restarts.node;
        let seen = cx.observed.host(&node.name);
        let redefined = |program| {
            let pod = seen?.components.get(program).filter(|one| matches!(one.runs, Runs::StaticPod(_)))?;
            let works = pod.is_running() && !seen?.outages.iter().any(|outage| outage.is(program));
            (works && host.files.iter().any(|(change, _)| is_defined_by(pod, change.path()))).then_some(pod)
        };
        members.extend(redefined(Program::Etcd).map(|_| node.name.clone()));
        if redefined(Program::ControllerManager).is_some() {
            plan.view.unavailable = Some(tr!("the controllers, for about 20 s. Pods keep running"));
        }
        let serves = cx.observed.nodes.is_ok() && !idle.contains(&node.name);
        match redefined(Program::Apiserver).filter(|_| serves) {
            // kubelet replaces the pod as soon as its manifest changes, so the working apiservers take turns.
            Some(apiserver) => {
                let mut restarts = HostRestarts::with(node, [apiserver]);
                restarts.hasten_pods();
                restarts.can_stop_first = true;
                restarts.withdraw(cx, plan);
                plan.in_parallel(vec![writes]);
                restarts.plan_alone(cx, plan);
                HostRestarts::announce(cx, &[restarts], plan);
            }
            None if node.role == Role::Worker => workers.push(writes),
            None => masters.push(writes),
        }
    }
    plan.in_parallel(masters);
    plan.in_batches(batches, workers);
    if cx.observed.etcd.as_ref().is_ok_and(|seen| seen.leader().is_some()) {
        plan.restarts_members(members, cx.cluster.members().count());
    }
}

impl Progress {
    /// The first node with a kubelet goes alone, and so does each master.
    async fn host_by_host(&self, cx: &Ctx, hosts: Vec<Planned<'_>>, batches: Batches, plan: &mut Plan) -> Result<()> {
        let all = || hosts.iter().map(|(host, _)| &host.restarts);
        let due: Vec<_> = all().cloned().collect();
        let members = hosts.iter().filter(|(host, _)| self.restarts_etcd(host));
        let members: Vec<_> = members.map(|(_, writes)| writes.host.clone()).collect();
        let first = all().position(HostRestarts::has_outdated_kubelet).map_or(0, |at| at + 1);
        let masters = all().filter(|host| host.node.role != Role::Worker).count();
        let (alone, together) = hosts.split_at(masters.max(first));
        // A worker that has gone alone was the first batch.
        let batches = if first > masters { batches.doubled() } else { batches };
        let (at, _) = cx.kube().await?;
        let mut restarted: Vec<&NodeSeen> = Vec::new();
        for group in [Batches::up_to(1).split(alone), batches.split(together)].concat() {
            let restarts = || group.iter().map(|(host, _)| &host.restarts).filter(|host| !host.names().is_empty());
            let nodes: Vec<_> = restarts()
                .filter(|host| host.has_outdated_kubelet())
                .filter_map(|host| cx.node_of(&host.node))
                .collect();
            if self.rollout.order == Order::OnProbation {
                let batch = group.iter().map(|one| OnHost { host: one.1.host.clone(), changes: vec![one] });
                plan.batch(batch.collect(), |plan, (host, writes)| self.plan_probation(cx, host, writes, plan));
            } else {
                let written = group.iter().filter(|(host, _)| !host.files.is_empty());
                written.clone().for_each(|(host, _)| host.restarts.withdraw(cx, plan));
                plan.in_parallel(written.map(|(_, writes)| writes.clone()).collect());
                let batch = restarts().map(|host| OnHost { host: host.node.name.clone(), changes: vec![host] });
                plan.batch(batch.collect(), |plan, host| host.plan_alone(cx, plan));
                if !nodes.is_empty() {
                    plan.wait(LeasesRenewed::of_nodes(&at, &nodes), SETTLES);
                }
            }
            restarted.extend(nodes);
        }
        if !restarted.is_empty() {
            plan.wait(NodesReady::of(&at, &restarted), SETTLES);
        }
        HostRestarts::announce(cx, &due, plan);
        plan.restarts_members(members, cx.cluster.members().count());
        Ok(())
    }
}

//! Writes the files of a transition, all those of one host with a single command.

use std::sync::Arc;

use futures::TryStreamExt;

use super::{
    FileChange, Transition,
    readers::{LEADERS, OF_NODES, SERVERS, recycle},
};
use crate::{
    actions::{recycle::Outdated, run::RunOps},
    engine::plan::FileDiff,
    formats::pem,
    inspect::{
        Runs, side_by_side,
        transition::{Document, ProcessId, Runner},
    },
    remote::{Program, Put, SecretBytes, op::FileWrite},
    steps::{
        certs::{hosts::now, renew::with_expiry},
        kubeadm::endpoint::maps::only_in,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("change.files", Risk::Disruptive, EtcdNeed::NotNeeded);

/// `about` is the kind under which it runs.
pub struct WriteFiles {
    pub about: &'static About,
    pub transition: Arc<Transition>,
}

pub(super) fn changed_since(host: Option<&HostName>, path: &Path) -> Finding {
    Finding::block(
        host,
        tr!("{thing} has changed since the plan was shown", thing = path.display()),
        trs!("banister would overwrite or delete the work of another person or program"),
        trs!("run again, and check the new plan"),
    )
}

impl WriteFiles {
    fn unwritten<'a>(&'a self, states: &'a [FileState]) -> impl Iterator<Item = (&'a FileChange, &'a FileState)> {
        self.transition.files.iter().zip(states).filter(|(change, now)| now.sha256 != change.new.file.sha256)
    }

    /// The first file that has neither its old nor its new content.
    fn unexpected<'a>(&'a self, states: &'a [FileState]) -> Option<&'a FileChange> {
        self.unwritten(states).find(|(change, now)| now.sha256 != change.old.file.sha256).map(|(change, _)| change)
    }

    /// Without an undo, each attempt keeps its own copies, because it can replace different keys.
    fn backup(&self, cx: &Ctx, path: &Path) -> PathBuf {
        match self.transition.undo_until {
            Some(_) => cx.backup_path(self.about.kind, path),
            None => cx.backup_path(&format!("{}.{}", self.about.kind, self.transition.record.serial), path),
        }
    }

    async fn writes(&self, cx: &Ctx, node: &Node, changes: &[&FileChange]) -> Result<RunOps> {
        let host = cx.on(&node.name);
        let kube = &cx.layout(node).kube;
        let mut files = Vec::new();
        let mut reloads = Vec::new();
        for change in changes {
            let path = change.path().to_owned();
            let content = Content::Secret(SecretBytes::new(change.new.text().into()));
            let mode = change.new.file.mode;
            let owner = change.new.file.owner();
            let backup = self.backup(cx, &path);
            let container = kube.nginx_container.clone();
            if path == kube.nginx_conf
                && host.container(&container, &path).await.is_ok_and(|seen| seen.inside.is_some())
            {
                reloads.push(Put::ReloadNginx { container, path, content, mode, owner, backup });
            } else if let Some(mut balancer) = change.balancer.clone() {
                balancer.files.retain(|file| balancer.program != Program::Nginx || file.on_host == path);
                let tolerated = host.complaints(&balancer).await?;
                reloads.push(Put::ReloadBalancer { balancer, path, content, mode, owner, backup, tolerated });
            } else {
                files.push(FileWrite { path, content, mode, owner, backup });
            }
        }
        let plain = (!files.is_empty()).then_some(Put::WriteFiles { files });
        let ops = plain.into_iter().chain(reloads).map(Into::into).collect();
        Ok(RunOps { host: node.name.clone(), title: String::new(), ops })
    }

    /// Restores the files, and restarts what has read the new ones.
    fn add_undo(&self, cx: &Ctx, changes: &[&FileChange], until: i64, plan: &mut Plan) {
        for change in changes {
            let expiries = change.replaced().map(|(old, _)| old.not_after);
            plan.undo(UndoAction::RestoreCert {
                host: change.host.to_string(),
                path: change.path().to_owned(),
                backup: self.backup(cx, change.path()),
                until: expiries.fold(until, i64::min),
            });
        }
        if until <= now() {
            return plan.show_no_undo(trs!("not needed: the old certificates have expired"));
        }
        let Some(pending) = self.transition.work.and_then(|work| self.transition.record.pending.get(&work)) else {
            return;
        };
        for programs in [OF_NODES, SERVERS, LEADERS] {
            for (node, seen) in cx.cluster.hosts().filter_map(|node| Some((node, cx.observed.host(&node.name)?))) {
                let due = programs
                    .into_iter()
                    .filter(|program| pending.readers.on(&node.name).any(|one| *one == Runner::Component(*program)));
                let components: Vec<_> = due.filter_map(|program| seen.components.get(program)).collect();
                if programs == OF_NODES {
                    for (daemon, old) in
                        components.iter().filter_map(|one| cx.daemon(node, one).zip(ProcessId::of(one)))
                    {
                        plan.undo(UndoAction::Restart {
                            restart: daemon.restart().into(),
                            unless: (old.pid, old.start),
                        });
                    }
                } else if !components.is_empty() {
                    let old = components.iter().copied().filter_map(ProcessId::of).collect();
                    plan.undo(UndoAction::Recycle {
                        recycle: recycle(cx, node, &components, Outdated::AllBut(old)).into(),
                    });
                }
            }
        }
    }
}

fn write_together(mut batch: Vec<RunOps>, plan: &mut Plan) {
    let hosts = listed(batch.iter().map(|one| &one.host));
    if let Some(first) = batch.first_mut() {
        first.title = tr!("write the files on {hosts}", hosts);
    }
    plan.in_parallel(batch);
}

/// Shows the certificates of a file, and the lines that change besides them.
fn show(change: &FileChange, plan: &mut Plan) {
    for (old, new) in change.replaced() {
        let mut shown = with_expiry(&change.host, change.path(), old, new.not_after);
        shown.sans = crate::pki::SanDiff::between(&old.sans, &new.sans);
        for [label, _, after] in &mut shown.compared {
            if label == "CA" && new.issuer != old.issuer {
                after.clone_from(&new.issuer);
            } else if label == trs!("private key") && new.key_fingerprint != old.key_fingerprint {
                *after = tr!("a new key");
            }
        }
        plan.view.certs.push(shown);
    }
    let settings =
        |document: &Document| pem::rewrite(document.text(), &mut |group| vec![Some(String::new()); group.len()]);
    let [old, new] = [&change.old, &change.new].map(settings);
    if old.trim() != new.trim() {
        let masking = if change.balancer.is_some() { Masking::Balancer } else { Masking::Objects };
        let before = Some(only_in(&old, &new));
        let diff = FileDiff {
            host: change.host.clone(),
            path: change.path().to_owned(),
            before,
            after: only_in(&new, &old),
            whole: None,
        };
        plan.show_diff(diff, masking);
    }
}

impl StepOn<Cluster> for WriteFiles {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<FileState>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let mut reads = Vec::new();
        for own in self.transition.files.chunk_by(|a, b| a.host == b.host) {
            reads.push(cx.on(&own[0].host).stat_all(own.iter().map(|change| change.path().to_owned()).collect()));
        }
        let states: Vec<_> = side_by_side(reads).try_concat().await?;
        match self.unexpected(&states).filter(|_| self.transition.is_second) {
            Some(change) => fail(tr!(
                "{path} does not have the content that an earlier step writes",
                path = change.path().display()
            )),
            None => Ok(states),
        }
    }

    fn risk(&self, _: &Ctx) -> Risk {
        self.about.risk
    }

    fn probe(&self, _: &Ctx, _: &Cluster, states: &Self::State) -> Probe {
        if let Some(change) = self.unexpected(states) {
            return Probe::Blocked(vec![changed_since(Some(&change.host), change.path())]);
        }
        match self.unwritten(states).count() {
            0 => Probe::Done(tr!("the files are up to date on all reachable hosts")),
            count => Probe::Todo(tr!("{n} file has to change" | "{n} files have to change" % count)),
        }
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, states: Self::State, plan: &mut Plan) -> Result<()> {
        let changes: Vec<_> = self.unwritten(&states).map(|(change, _)| change).collect();
        let mut masters = Vec::new();
        let mut workers = Vec::new();
        let mut members = Vec::new();
        for own in changes.chunk_by(|a, b| a.host == b.host) {
            let Some((node, seen)) = cluster.node(&own[0].host).zip(cx.observed.host(&own[0].host)) else { continue };
            let writes = self.writes(cx, node, own).await?;
            let is_redefined = |program| {
                seen.components
                    .get(program)
                    .filter(|one| own.iter().any(|change| one.runs == Runs::StaticPod(change.path().to_owned())))
            };
            members.extend(is_redefined(Program::Etcd).map(|_| node.name.clone()));
            if is_redefined(Program::ControllerManager).is_some() {
                plan.view.unavailable = Some(tr!("the controllers, for about 20 s. Pods keep running"));
            }
            let has_moved = self.transition.substitution.addresses.values().any(|address| *address == node.address);
            match is_redefined(Program::Apiserver).filter(|_| !has_moved && cx.observed.nodes.is_ok()) {
                // kubelet replaces the pod as soon as its manifest changes, so the working apiservers take turns.
                Some(apiserver) => {
                    write_together(vec![writes], plan);
                    plan.restart(&cx.kubelet(&node.name));
                    plan.add(recycle(cx, node, &[apiserver], Outdated::Only(Vec::from_iter(ProcessId::of(apiserver)))));
                    plan.view.unavailable = Some(trs!("one apiserver at a time, for about 30 s").into());
                }
                None if cluster.is_worker(&node.name) => workers.push(writes),
                None => masters.push(writes),
            }
        }
        write_together(masters, plan);
        for batch in cluster.worker_batches().split(workers) {
            write_together(batch, plan);
        }
        if cx.observed.etcd.as_ref().is_ok_and(|seen| seen.leader().is_some()) {
            plan.restarts_members(members, cluster.members().count());
        }
        for change in &changes {
            show(change, plan);
        }
        if let Some(until) = self.transition.undo_until {
            self.add_undo(cx, &changes, until, plan);
        }
        self.transition.show_way_back(plan);
        Ok(())
    }
}

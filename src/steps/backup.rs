//! Phase 1: backups of the existing masters.

use super::prelude::*;
use crate::{
    actions::{copy::FetchFile, snapshot::VerifySnapshot},
    cluster::EtcdPair,
    inspect::{Component, Runs, read_running},
    remote::{
        etcd::Membership,
        op::{EtcdctlAccess, sha256_of},
        script::processes::Program,
    },
};

pub const FILES: About = About::new("backup.files", Risk::Reversible, EtcdNeed::CanLoseOne);

pub const SNAPSHOT: About = About::new("backup.snapshot", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Maximum age of a snapshot. An older one lacks too many of the latest writes.
const FRESH: Duration = Duration::from_hours(1);

const NOT_NEEDED: &str = mark!("all new masters are voters already; no backup needed");

/// Whether there are new masters, all of them are voters, and no member has to leave after them.
fn all_joined(cx: &Ctx, seen: &Membership) -> bool {
    let new = &cx.cluster.masters.add;
    !new.is_empty() && new.iter().all(|node| cx.is_voter(seen, node)) && !seen.members.iter().any(|m| cx.is_leaving(m))
}

/// Copies the etcd and Kubernetes configuration of each existing master into a backup directory on the same host.
pub struct Files;

fn files_dir(cx: &Ctx) -> PathBuf {
    cx.cluster.backup_dir.join(&cx.backup_name).join("files")
}

impl StepOn<Cluster> for Files {
    const ABOUT: &'static About = &FILES;
    /// Existing masters without a complete backup; `None` if none is needed.
    type State = Option<Vec<HostName>>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        if !cx.cluster.masters.add.is_empty() && all_joined(cx, &cx.membership().await?) {
            return Ok(None);
        }
        // Only a complete backup contains this file.
        let sums = files_dir(cx).join("SHA256SUMS");
        let states = futures::future::try_join_all(cx.answering().map(|m| cx.on(&m.name).stat(&sums))).await?;
        let missing = cx.answering().zip(states).filter(|(_, s)| s.kind != FileKind::File);
        Ok(Some(missing.map(|(m, _)| m.name.clone()).collect()))
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, missing: &Self::State) -> Probe {
        match missing {
            None => Probe::Done(crate::lang::words(NOT_NEEDED).into()),
            Some(hosts) if hosts.is_empty() => {
                let hosts = join(cx.answering().map(|m| &m.name));
                let to = files_dir(cx);
                Probe::Done(tr!("{hosts}: all files in {to} match their sources", hosts, to = to.display()))
            }
            Some(hosts) => Probe::Todo(tr!(
                "{missing} of {of} existing masters have no backup yet",
                missing = hosts.len(),
                of = cx.answering().count()
            )),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, missing: Self::State, plan: &mut Plan) -> Result<()> {
        let to = files_dir(cx);
        for host in missing.unwrap_or_default() {
            let layout = cx.layout(&host);
            plan.run(
                &host,
                Do::BackupTrees { from: layout.configuration(), except: layout.etcd.data.clone(), to: to.clone() },
            );
            plan.undo_run(&host, Do::RemoveTree { path: to.clone() });
        }
        plan.note(tr!(
            "the backup stays in {to} on each master; only root can read it, because it contains private keys",
            to = to.display()
        ));
        Ok(())
    }

    fn etcd_need(&self, cx: &Ctx) -> EtcdNeed {
        if cx.cluster.masters.add.is_empty() { EtcdNeed::NotNeeded } else { FILES.etcd }
    }
}

/// Takes an etcd snapshot on one member, verifies it and fetches it.
pub struct Snapshot;

/// Path of a snapshot below the backup directory on the host, and below that on this machine.
fn snapshot_in(dir: &Path, cx: &Ctx, host: &HostName) -> PathBuf {
    dir.join(&cx.backup_name).join(format!("etcd-{host}.db"))
}

/// A fresh snapshot that is the same on its host and on this machine.
pub struct Found {
    host: HostName,
    /// On this machine.
    file: PathBuf,
    sha256: String,
}

async fn find_snapshot(cx: &Ctx) -> Option<Found> {
    for master in cx.answering() {
        let file = snapshot_in(&cx.local_dir, cx, &master.name);
        let Ok(found) = tokio::fs::metadata(&file).await else { continue };
        // If the clock was set back, the file is from the future. The same limit applies.
        let fresh = found.modified().is_ok_and(|at| at.elapsed().unwrap_or_else(|e| e.duration()) < FRESH);
        if !fresh {
            continue;
        }
        let Ok(sha256) = sha256_of(&file).await else { continue };
        let path = snapshot_in(&cx.cluster.backup_dir, cx, &master.name);
        let there = cx.on(&master.name).stat_large(&path, Some(found.len())).await;
        if there.is_ok_and(|s| s.sha256.as_ref() == Some(&sha256)) {
            return Some(Found { host: master.name.clone(), file, sha256 });
        }
    }
    None
}

/// A healthy existing master for the snapshot, and the revision that the snapshot must have reached. Prefers followers,
/// because a snapshot reads the whole database.
fn choose_member<'a>(cx: &'a Ctx, seen: &Membership) -> Result<(&'a Node, i64)> {
    let leader = seen.leader();
    let mut healthy: Vec<_> = seen.members.iter().filter(|m| m.healthy() && !m.learner).collect();
    healthy.sort_by_key(|m| Some(m.id) == leader);
    let revision = healthy.iter().filter_map(|m| m.status.as_ref().ok()).map(|s| s.revision).min().unwrap_or(0);
    let mut hosts = healthy.iter().filter_map(|m| m.host.as_ref());
    match hosts.find_map(|h| cx.cluster.masters.keep.iter().find(|m| &m.name == h)) {
        Some(node) => Ok((node, revision)),
        None => fail(trs!("no existing master has a healthy etcd voter; fix etcd first")),
    }
}

/// Directory of etcd's tools on a host. If etcd is in a container, they are in its image.
async fn tools(cx: &Ctx, host: &HostName) -> Result<PathBuf> {
    let etcd = &cx.layout(host).etcd;
    if !etcd.is_pod() {
        return Ok(etcd.bin.clone());
    }
    // Any user can start a program with etcd's name, but not in a static pod.
    let is_etcd = |c: &Component| c.program == Program::Etcd && matches!(c.runs, Runs::StaticPod(_));
    let found = read_running(&cx.remote, host).await?.into_iter().find(is_etcd).and_then(|etcd| etcd.process);
    Ok(found
        .map_or_else(|| etcd.bin.clone(), |process| format!("/proc/{}/root{}", process.pid, etcd.bin.display()).into()))
}

impl StepOn<Cluster> for Snapshot {
    const ABOUT: &'static About = &SNAPSHOT;
    type State = (Membership, Option<Found>);

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        Ok((cx.membership().await?, find_snapshot(cx).await))
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, (members, snapshot): &Self::State) -> Probe {
        if all_joined(cx, members) {
            return Probe::Done(crate::lang::words(NOT_NEEDED).into());
        }
        if cx.waits_for_new_masters(members) {
            let why = trs!("etcd has no quorum until the new masters run, so no new snapshot can be taken");
            return Probe::Done(why.into());
        }
        match snapshot {
            Some(found) => Probe::Done(tr!(
                "{file} matches the snapshot on {host} (sha256 {sha})",
                file = found.file.display(),
                host = found.host,
                sha = found.sha256
            )),
            None => Probe::Todo(trs!("no verified snapshot from the last hour on this machine").into()),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        let (node, at_least) = choose_member(cx, &seen.0)?;
        let etcd = &cx.layout(&node.name).etcd;
        let host = &node.name;
        let path = snapshot_in(&cx.cluster.backup_dir, cx, host);
        let bin = tools(cx, host).await?;
        let access = EtcdctlAccess {
            bin: bin.clone(),
            endpoint: cx.cluster.client_url(node),
            ca: etcd.ca(),
            cert: etcd.cert(EtcdPair::Client),
            key: etcd.key(EtcdPair::Client),
        };
        plan.run(host, Do::SnapshotSave { access, path: path.clone() });
        plan.add(VerifySnapshot {
            host: host.clone(),
            bin,
            path: path.clone(),
            scratch: path.with_extension("db.trial"),
            at_least,
        });
        let local = snapshot_in(&cx.local_dir, cx, host);
        plan.add(FetchFile { from: host.clone(), path: path.clone(), local });
        plan.undo_run(host, Do::RemoveFiles { paths: vec![path] });
        plan.note(trs!("the snapshot contains every Secret of the cluster: protect the local copy like a private key"));
        Ok(())
    }
}

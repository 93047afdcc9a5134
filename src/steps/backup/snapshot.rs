//! Backs up etcd's data.

use super::needed::{NOT_NEEDED, all_joined};
use crate::{
    actions::{copy::FetchFile, snapshot::VerifySnapshot},
    backups::Note,
    cluster::EtcdPair,
    inspect::{Component, Runs, read_running},
    pki::San,
    remote::{
        etcd::{Alarm, Membership},
        op::{EtcdctlAccess, sha256_of},
        script::processes::Program,
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("backup.snapshot", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Maximum age of a snapshot. An older one lacks too many of the latest writes.
pub const FRESH: Duration = Duration::from_hours(1);

/// Takes an etcd snapshot on one member, verifies it and fetches it.
pub struct Snapshot;

/// The name of a snapshot in the backup directory on its host, and in that on this machine.
pub(super) fn file_name(host: &HostName) -> String {
    format!("etcd-{host}.db")
}

pub(super) fn describe_protection(cx: &Ctx, plan: &mut Plan) {
    if cx.cluster.encrypt_to.is_empty() {
        plan.warn(trs!(
            "The local snapshot is a security risk: it contains every Secret, so protect it like a private key."
        ));
    } else {
        plan.note(tr!("encrypted to {keys}", keys = join(&cx.cluster.encrypt_to)));
    }
}

/// A fresh snapshot that is the same on its host and on this machine.
pub struct Fetched {
    host: HostName,
    /// On this machine.
    file: PathBuf,
    sha256: String,
}

async fn find_snapshot(cx: &Ctx) -> Option<Fetched> {
    for master in cx.answering_members() {
        let file = cx.local_file(&file_name(&master.name));
        let Ok(found) = tokio::fs::metadata(&file).await else { continue };
        // If the clock was set back, the file is from the future. The same limit applies.
        let fresh = found.modified().is_ok_and(|at| at.elapsed().unwrap_or_else(|e| e.duration()) < FRESH);
        if !fresh {
            continue;
        }
        let Ok(of_file) = sha256_of(&file).await else { continue };
        let sha256 = Note::of(&file).and_then(|note| note.content_sha256(&of_file)).unwrap_or(of_file);
        let path = cx.backup_dir().join(file_name(&master.name));
        let there = cx.on(&master.name).stat_large(&path, Some(found.len())).await;
        if there.is_ok_and(|s| s.sha256.as_ref() == Some(&sha256)) {
            return Some(Fetched { host: master.name.clone(), file, sha256 });
        }
    }
    None
}

/// A healthy existing master for the snapshot, and the revision that the snapshot must have reached. Prefers followers,
/// because a snapshot reads the whole database.
fn choose_member<'a>(cx: &'a Ctx, seen: &Membership) -> Result<(&'a Node, i64)> {
    let leader = seen.leader();
    let mut healthy: Vec<_> = seen.members.iter().filter(|m| m.in_quorum() && !m.learner).collect();
    healthy.sort_by_key(|m| Some(m.id) == leader);
    let revision = healthy.iter().filter_map(|m| m.status.as_ref().ok()).map(|s| s.revision).min().unwrap_or(0);
    let mut hosts = healthy.iter().filter_map(|m| m.host.as_ref());
    match hosts.find_map(|h| cx.cluster.etcd().keep.iter().find(|m| &m.name == h)) {
        Some(node) => Ok((node, revision)),
        None => fail(trs!("no existing master has a healthy etcd voter; fix etcd first")),
    }
}

/// Directory of etcd's tools on a host. If etcd is in a container, they are in its image.
pub(in crate::steps) async fn tools(cx: &Ctx, host: &HostName) -> Result<PathBuf> {
    let etcd = &cx.layout(host).etcd;
    if !etcd.is_pod() {
        return Ok(etcd.bin.clone());
    }
    // Any user can start a program with etcd's name, but not in a static pod. That can outlive its manifest.
    let is_static = |c: &Component| match c.runs {
        Runs::StaticPod(_) => true,
        Runs::Pod(_) => c.can_be_static(),
        Runs::Unit(_) | Runs::Container(_) | Runs::Other(_) => false,
    };
    let is_etcd = |c: &Component| c.program == Program::Etcd && is_static(c);
    let found = read_running(&cx.remote.cached(), host).await?.into_iter().find(is_etcd).and_then(|etcd| etcd.process);
    Ok(found
        .map_or_else(|| etcd.bin.clone(), |process| format!("/proc/{}/root{}", process.pid, etcd.bin.display()).into()))
}

pub struct SnapshotState {
    members: Membership,
    snapshot: Option<Fetched>,
}

/// URL of a host's member for etcdctl: with a name, if its certificate lacks the address.
pub(in crate::steps) fn endpoint(cx: &Ctx, node: &Node) -> String {
    let etcd = cx.observed.host(&node.name).and_then(|seen| seen.etcd.as_ref());
    let cert = etcd.and_then(|etcd| etcd.certs.get(&EtcdPair::Server)?.cert.as_ref().ok());
    let sans = cert.map_or(&[][..], |cert| &cert.sans);
    let names = cx.cluster.dns_names.of(node.address).filter(|_| !sans.contains(&San::Ip(node.address)));
    // A wildcard can stand for a name that is not among them.
    match names.max_by_key(|name| sans.contains(&San::Dns((*name).to_owned()))) {
        Some(name) => format!("https://{name}:{}", cx.cluster.ports.etcd_client),
        None => cx.cluster.client_url(node),
    }
}

/// How the etcdctl in `bin` reaches the member on its own host.
pub fn etcdctl_access(cx: &Ctx, node: &Node, bin: PathBuf) -> EtcdctlAccess {
    let etcd = &cx.layout(node).etcd;
    EtcdctlAccess {
        bin,
        endpoint: endpoint(cx, node),
        ca: etcd.ca(),
        cert: etcd.cert(EtcdPair::Client),
        key: etcd.key(EtcdPair::Client),
    }
}

impl StepOn<Cluster> for Snapshot {
    const ABOUT: &'static About = &ABOUT;
    type State = SnapshotState;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        Ok(SnapshotState { members: cx.membership().await?, snapshot: find_snapshot(cx).await })
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, SnapshotState { members, snapshot }: &Self::State) -> Probe {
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

    /// A change of masters has its own findings about etcd's members and alarms.
    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        if cluster.changes_hosts() || find_snapshot(cx).await.is_some() {
            return Ok(Vec::new());
        }
        crate::steps::safety::check_quorum(cx, ABOUT.etcd, None, &[]).await
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        let (node, at_least) = choose_member(cx, &seen.members)?;
        let host = &node.name;
        let path = cx.backup_dir().join(file_name(host));
        let bin = tools(cx, host).await?;
        let access = etcdctl_access(cx, node, bin.clone());
        plan.run(host, Do::SnapshotSave { access, path: path.clone() });
        plan.add(VerifySnapshot {
            host: host.clone(),
            bin,
            path: path.clone(),
            scratch: path.with_extension("db.trial"),
            at_least,
        });
        plan.add(FetchFile {
            from: host.clone(),
            path: path.clone(),
            local: cx.local_file(&file_name(host)),
            revision: at_least,
            encrypt_to: cx.cluster.encrypt_to.clone(),
        });
        plan.undo_run(host, Do::RemoveFiles { paths: vec![path] });
        describe_protection(cx, plan);
        Ok(())
    }
}

/// The snapshot after a renewal of expired certificates. No later step needs it, so a full etcd does not stop the run.
pub struct AfterRenewal;

fn why_omitted(seen: &SnapshotState) -> Option<String> {
    let alarms = &seen.members.alarms;
    (seen.snapshot.is_none() && !alarms.is_empty() && alarms.iter().all(Alarm::is_no_space))
        .then(|| tr!("no snapshot was taken, because etcd is full; take a backup after `banister defrag`"))
}

impl StepOn<Cluster> for AfterRenewal {
    const ABOUT: &'static About = &ABOUT;
    type State = SnapshotState;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<Self::State> {
        Snapshot.read(cx, cluster).await
    }

    fn probe(&self, cx: &Ctx, cluster: &Cluster, seen: &Self::State) -> Probe {
        why_omitted(seen).map_or_else(|| Snapshot.probe(cx, cluster, seen), Probe::Done)
    }

    fn remarks(&self, _: &Ctx, seen: &Self::State) -> Vec<Remark> {
        Vec::from_iter(why_omitted(seen).map(Remark::Task))
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        Snapshot.preview(cx, cluster, seen, plan).await
    }
}

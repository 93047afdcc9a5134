//! Saves a snapshot and the files of all masters in one file on this machine.

use futures::future::try_join_all;

use super::{
    clean::find_leftovers,
    series::NewBackup,
    snapshot::{etcdctl_access, tools},
};
use crate::{
    actions::{archive::WriteBackup, snapshot::VerifySnapshot},
    backups::{self, Contents, Listed, Manifest, Master, PublicKey, Summary},
    cluster::EtcdPair,
    inspect::parity::Saved,
    lang::bytes,
    remote::{etcd::MemberStatus, op::EtcdctlAccess},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("backup.save", Risk::Reversible, EtcdNeed::NotNeeded);

/// Bytes on the host besides two copies of the database: a restore creates a log of 64 MB and reserves another one, and the
/// running etcd must be able to do the same.
const RESERVE_ON_HOST: u64 = 256 << 20;
/// Bytes on this machine besides the snapshot: for the files, the encryption and the run log.
const RESERVE_HERE: u64 = 32 << 20;

pub struct Save {
    pub new: NewBackup,
    pub encrypt_to: Vec<PublicKey>,
}

pub enum State {
    Saved(Box<Listed>),
    Possible(Box<Source>),
    Blocked(Vec<Finding>),
}

/// The member that gives the snapshot.
pub struct Source {
    node: Node,
    status: MemberStatus,
}

pub(super) fn no_space(host: Option<&HostName>, dir: &Path, free: u64, needed: u64) -> Finding {
    let fix = match host {
        Some(_) => trs!("Free up space, or set `layout.backup_dir` in the cluster file."),
        None => trs!("Free up space on this machine, or choose another directory with --to."),
    };
    Finding::block(
        host,
        tr!(
            "{dir} has {free} free, but the backup needs {needed}",
            dir = dir.display(),
            free = bytes(free),
            needed = bytes(needed)
        ),
        trs!("The snapshot is saved and restored on one member, then copied to this machine."),
        fix,
    )
}

/// A voter with quorum and enough space, if possible not the leader.
async fn choose_source(cx: &Ctx) -> Result<State> {
    let seen = cx.membership().await?;
    let no_source = |what: &str| {
        let why = trs!("A backup of stale or incorrect data must not replace a good one.");
        Ok(State::Blocked(vec![Finding::block(
            None,
            what,
            why,
            trs!("Run `banister check`, and fix its first finding."),
        )]))
    };
    if seen.alarms.iter().any(|alarm| alarm.kind == "CORRUPT") {
        return no_source(&tr!("alarm {kind} is active", kind = "CORRUPT"));
    }
    let reached = cx.cluster.members().filter(|node| cx.observed.host(&node.name).is_some());
    let mut members: Vec<_> = reached.filter_map(|node| Some((node, cx.member(&seen, node)?))).collect();
    members.retain(|(_, member)| member.in_quorum() && !member.learner);
    members.sort_by_key(|(_, member)| Some(member.id) == seen.leader());
    let dir = &cx.cluster.backup_dir;
    let mut full = Vec::new();
    for (node, member) in members {
        let Ok(status) = member.status.clone() else { continue };
        let needed = status.db_size.unsigned_abs().saturating_mul(2).saturating_add(RESERVE_ON_HOST);
        let facts = cx.on(&node.name).facts(&[], vec![dir.clone()]).await?;
        let free = if facts.read_only.is_empty() { facts.free.get(dir).copied() } else { Some(0) };
        match free.filter(|free| *free < needed) {
            Some(free) => full.push(no_space(Some(&node.name), dir, free, needed)),
            None => return Ok(State::Possible(Box::new(Source { node: node.clone(), status }))),
        }
    }
    if full.is_empty() {
        return no_source(trs!("none of the hosts that are reachable over SSH runs a voter with quorum"));
    }
    Ok(State::Blocked(full))
}

async fn access(cx: &Ctx, node: &Node) -> Result<EtcdctlAccess> {
    let etcd = &cx.layout(node).etcd;
    // A host that only runs etcd need not have a certificate for clients.
    let has_client = cx.on(&node.name).bytes(&etcd.cert(EtcdPair::Client)).await?.is_some();
    let pair = if has_client { EtcdPair::Client } else { EtcdPair::Peer };
    let bin = tools(cx, &node.name).await?;
    Ok(EtcdctlAccess { cert: etcd.cert(pair), key: etcd.key(pair), ..etcdctl_access(cx, node, bin) })
}

/// Reads the files of all masters into `contents`, and warns about those that are missing.
async fn read_masters(cx: &Ctx, contents: &mut Contents, plan: &mut Plan) -> Result<Vec<Master>> {
    let nodes: Vec<_> = cx.cluster.masters.keep.iter().chain(&cx.cluster.etcd_hosts.keep).collect();
    let reads: Vec<_> = nodes.iter().map(|node| Saved::read(&cx.cluster, &cx.remote, &cx.observed, node)).collect();
    let mut masters = Vec::new();
    for (node, saved) in nodes.iter().zip(try_join_all(reads).await?) {
        let host = &node.name;
        let seen = cx.observed.host(host);
        if seen.is_none() {
            plan.warn(tr!("{host} is unreachable, so its files are not in the backup", host));
        }
        if !saved.too_large.is_empty() {
            let paths = join(saved.too_large.iter().map(|path| path.display()));
            plan.warn(tr!("{host}: too large for the backup: {paths}", host, paths));
        }
        let balancers: Vec<_> =
            cx.observed.balancers.all().filter(|setup| setup.host == *host && setup.is_running()).collect();
        contents.extend(saved.contents);
        masters.push(Master {
            name: host.to_string(),
            address: node.address,
            node: seen.and_then(|seen| seen.kubelet.clone()),
            kubelet_version: cx.node_of(node).map(|node| node.version.clone()),
            balancers: balancers.iter().map(|setup| setup.balancer.clone()).collect(),
            virtual_ips: balancers.iter().flat_map(|setup| setup.addresses()).collect(),
            entries: saved.entries,
        });
    }
    Ok(masters)
}

impl StepOn<Cluster> for Save {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        if self.new.path.exists()
            && let Some(listed) = self.new.series(cx).await.saved
        {
            return Ok(State::Saved(Box::new(listed)));
        }
        let state = choose_source(cx).await?;
        let State::Possible(source) = &state else { return Ok(state) };
        let dir = self.new.path.parent().unwrap_or(&self.new.path);
        let needed = source.status.db_size.unsigned_abs().saturating_add(RESERVE_HERE);
        let free = backups::free_space(dir).or_else(|error| fail(error.to_string()))?;
        Ok(if free < needed { State::Blocked(vec![no_space(None, dir, free, needed)]) } else { state })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        let path = self.new.path.display();
        match state {
            State::Saved(listed) => Probe::Done(tr!(
                "{path} ({size}) matches its checksums, and restores to revision {revision}",
                path,
                size = bytes(listed.path.metadata().map_or(0, |file| file.len())),
                revision = listed.summary.revision
            )),
            State::Possible(_) => Probe::Todo(tr!("{path} is not written yet", path)),
            State::Blocked(findings) => Probe::Blocked(findings.clone()),
        }
    }

    /// The step before can free the space that is missing.
    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        if find_leftovers(cx).await?.is_empty() { self.blockers_now(cx, cluster).await } else { Ok(Vec::new()) }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, state: State, plan: &mut Plan) -> Result<()> {
        let State::Possible(source) = state else { return Ok(()) };
        let Source { node, status } = *source;
        let host = &node.name;
        let mut contents = Contents::new();
        let masters = Box::pin(read_masters(cx, &mut contents, plan)).await?;
        let series = self.new.series(cx).await;
        let described = Box::pin(self.new.summary(cx, &series, host)).await?;
        let summary = Summary { etcd_version: status.version, ca_keys: Some(backups::ca_keys(&contents)), ..described };
        if let Some(why) = summary.suspicion() {
            plan.warn(tr!("the data in etcd is suspect: {why}", why));
        }
        let dir = cx.backup_dir();
        // Not `.db`: a restore must not count on a file that is about to be deleted.
        let path = dir.join("snapshot");
        let access = access(cx, &node).await?;
        let bin = access.bin.clone();
        plan.run(host, Do::SnapshotSave { access, path: path.clone() });
        plan.add(WriteBackup {
            snapshot: VerifySnapshot {
                host: host.clone(),
                bin,
                path,
                scratch: dir.join("trial"),
                at_least: status.revision,
            },
            manifest: Manifest { summary, masters, ..Manifest::default() },
            contents,
            path: self.new.path.clone(),
            listed_in: cx.local_dir.clone(),
            encrypt_to: self.encrypt_to.clone(),
        });
        plan.run(host, Do::RemoveTree { path: dir.clone() });
        plan.undo_run(host, Do::RemoveTree { path: dir });
        if self.encrypt_to.is_empty() {
            plan.warn(trs!(
                "the backup contains all Secrets and keys, and is not encrypted: see `encrypt_to` in the cluster file"
            ));
        } else {
            plan.note(tr!("encrypted to {keys}", keys = join(&self.encrypt_to)));
        }
        Ok(())
    }
}

//! etcd clusters, their members and their processes.
//!
//! Data that has a quorum is stored once per cluster. A process only stores how much of it the member has.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use tokio::sync::watch;

use super::{config::Config, database::Database, disk, links, space::Space, store::Store, words::Words};
use crate::{
    cluster::{HostName, quorum},
    practice::{
        host::Power,
        units::{self, Exit},
        world::World,
    },
    remote::etcd::Version,
    remote::etcd::ids::{cluster_id, member_id},
};

/// Time without a leader after the old one is gone. etcd's election timeout is 1 s, and an election takes up to 2 s.
const ELECTION: Duration = Duration::from_millis(1300);

/// Member as in `etcdctl member list`.
#[derive(Debug, Clone, PartialEq, Eq, Default, serde::Deserialize)]
pub struct Member {
    pub id: u64,
    /// Empty until the member has started once.
    pub name: String,
    #[serde(rename = "peerURLs")]
    pub peer_urls: Vec<String>,
    /// Empty until the member has started once.
    #[serde(rename = "clientURLs")]
    pub client_urls: Vec<String>,
    #[serde(rename = "isLearner")]
    pub learner: bool,
}

impl Member {
    /// Creates a voter that has never run. `added` is as in [`member_id`].
    pub fn new(peer_urls: Vec<String>, token: &str, added: Option<i64>) -> Self {
        Self { id: member_id(&peer_urls, token, added), peer_urls, ..Self::default() }
    }
}

/// Member ID, and etcd's number of the alarm type.
pub type Alarm = (u64, i32);

#[derive(Debug, Clone, Default)]
pub struct Cluster {
    pub id: u64,
    pub token: String,
    pub members: BTreeMap<u64, Member>,
    /// IDs of removed members, which can never join again.
    pub removed: BTreeSet<u64>,
    pub store: Store,
    /// The data of the members that do not follow a leader.
    pub behind: BTreeMap<u64, Database>,
    /// Members that have started without their data, and have seen no leader since.
    pub emptied: BTreeSet<u64>,
    /// Of the member that has started last.
    pub version: Option<Version>,
    pub space: Space,
    pub leader: Option<u64>,
    pub term: u64,
    pub index: u64,
    pub alarms: BTreeSet<Alarm>,
    /// IDs of the members whose data differs from that of the others.
    pub diverged: BTreeSet<u64>,
    /// Connections between members, with the smaller ID first.
    pub links: BTreeMap<(u64, u64), links::Link>,
    /// Time since which the cluster has no leader.
    pub leaderless: Option<Duration>,
    /// Time that a new member needs to fetch the database; `None` if it never finishes.
    pub catch_up: Option<Duration>,
}

impl Cluster {
    /// Creates a cluster whose members (names and peer URLs) have never run.
    pub fn new(token: &str, members: &[(String, String)]) -> Self {
        let mut by_name: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (name, url) in members {
            by_name.entry(name).or_default().push(url.clone());
        }
        let new = by_name.into_values().map(|peer_urls| Member::new(peer_urls, token, None));
        let by_id: BTreeMap<u64, Member> = new.map(|member| (member.id, member)).collect();
        Self {
            id: cluster_id(by_id.keys().copied()),
            token: token.to_owned(),
            members: by_id,
            term: 1,
            index: members.len() as u64,
            catch_up: Some(Duration::from_secs(3)),
            ..Self::default()
        }
    }

    pub fn voters(&self) -> impl Iterator<Item = &Member> {
        self.members.values().filter(|m| !m.learner)
    }

    /// Whether two members are connected. A member is always connected to itself.
    pub fn linked(&self, a: u64, b: u64) -> bool {
        a == b || self.linked_since(a, b).is_some()
    }

    pub fn linked_since(&self, a: u64, b: u64) -> Option<Duration> {
        self.links.get(&pair(a, b)).and_then(|l| l.since)
    }

    /// Leader as a member sees it; 0 if it sees none.
    pub fn leader_seen_by(&self, member: u64) -> u64 {
        self.leader.filter(|l| self.linked(member, *l)).unwrap_or(0)
    }
}

/// Key of a connection in [`Cluster::links`].
pub fn pair(a: u64, b: u64) -> (u64, u64) {
    (a.min(b), a.max(b))
}

/// Running etcd process.
#[derive(Debug, Clone)]
pub struct Process {
    pub host: HostName,
    /// Unit, or name of the temporary etcd in a TLS test.
    pub unit: String,
    pub pid: u32,
    pub config: Config,
    pub version: Version,
    /// Cluster ID.
    pub cluster: u64,
    /// Member ID.
    pub member: u64,
    /// Time since which it fetches the database; `None` once it is complete.
    pub fetching: Option<Duration>,
    /// Whether it has seen a leader since it started.
    pub joined: bool,
    /// Dropped when the process ends, which closes its connections.
    pub alive: watch::Sender<()>,
}

impl Process {
    /// Part of a counter, for a member that does not have the whole database yet.
    #[expect(clippy::cast_possible_truncation, clippy::cast_precision_loss, reason = "a share of a counter")]
    pub fn share_of(&self, counter: i64, cluster: &Cluster, now: Duration) -> i64 {
        (counter as f64 * self.progress(cluster, now)) as i64
    }

    /// Part of the database that it has, from 0 to 1.
    pub fn progress(&self, cluster: &Cluster, now: Duration) -> f64 {
        match (self.fetching, cluster.catch_up) {
            (None, _) => 1.0,
            (Some(_), _) if !self.joined => 0.0,
            (Some(since), Some(takes)) => now.saturating_sub(since).div_duration_f64(takes).min(1.0),
            // Never finishes.
            (Some(_), None) => 0.4,
        }
    }
}

#[derive(Debug, Clone, Default)]
pub struct Etcd {
    pub clusters: BTreeMap<u64, Cluster>,
    pub processes: Vec<Process>,
    /// Hosts whose etcd leaves a member out of its member list.
    pub false_lists: BTreeSet<HostName>,
}

impl Etcd {
    pub fn of_unit(&self, host: &HostName, unit: &str) -> Option<&Process> {
        self.processes.iter().find(|p| &p.host == host && p.unit == unit)
    }

    pub fn process(&self, host: &HostName, pid: u32) -> Option<&Process> {
        self.processes.iter().find(|p| &p.host == host && p.pid == pid)
    }

    pub fn of_member(&self, cluster: u64, member: u64) -> Option<&Process> {
        self.processes.iter().find(|p| p.cluster == cluster && p.member == member)
    }

    /// Process that listens on a port of a host, and whether this is its peer port.
    pub fn listener(&self, host: &HostName, port: u16) -> Option<(&Process, bool)> {
        let on = |addresses: &[SocketAddr]| addresses.iter().any(|a| a.port() == port);
        self.processes.iter().filter(|p| &p.host == host).find_map(|p| {
            if on(&p.config.listen_client) { Some((p, false)) } else { on(&p.config.listen_peer).then_some((p, true)) }
        })
    }

    /// Removes a process that has ended.
    pub fn gone(&mut self, host: &HostName, unit: &str) {
        self.processes.retain(|p| &p.host != host || p.unit != unit);
    }

    /// Stops a process. A leader hands over its role first.
    pub fn stop(&mut self, host: &HostName, unit: &str) {
        let Some((cluster, member)) = self.of_unit(host, unit).map(|p| (p.cluster, p.member)) else { return };
        let running: Vec<u64> = self.processes.iter().filter(|p| p.cluster == cluster).map(|p| p.member).collect();
        self.gone(host, unit);
        if let Some(cluster) = self.clusters.get_mut(&cluster)
            && cluster.leader == Some(member)
        {
            let can_lead = |m: &&Member| running.contains(&m.id) && cluster.linked(member, m.id);
            let next = cluster.voters().filter(|m| m.id != member).find(can_lead).map(|m| m.id);
            cluster.leader = next;
            cluster.term += 1;
        }
    }
}

/// Advances all clusters to the current simulated time.
pub fn settle(world: &mut World) {
    let ids: Vec<u64> = world.etcd.clusters.keys().copied().collect();
    for id in ids {
        turn_out_removed(world, id);
        links::settle(world, id);
        elect(world, id);
        catch_up(world, id);
        disk::settle(world, id);
    }
}

/// Members whose process runs on a reachable host.
pub fn running(world: &World, cluster: u64) -> Vec<u64> {
    let up = |host: &HostName| world.hosts.get(host).is_some_and(|h| h.power == Power::Up);
    world.etcd.processes.iter().filter(|p| p.cluster == cluster && up(&p.host)).map(|p| p.member).collect()
}

/// Ends removed members that can learn of their removal from another member.
fn turn_out_removed(world: &mut World, id: u64) {
    let Some(cluster) = world.etcd.clusters.get(&id) else { return };
    if cluster.removed.is_empty() || running(world, id).iter().all(|m| cluster.removed.contains(m)) {
        return;
    }
    let out = |p: &&Process| p.cluster == id && cluster.removed.contains(&p.member);
    let gone: Vec<_> = world.etcd.processes.iter().filter(out).cloned().collect();
    for Process { host, unit, version, .. } in gone {
        let lines = Words::at(world, &host, version).removed();
        units::ended(world, &host, &unit, &Exit::new(0, lines));
    }
}

fn elect(world: &mut World, id: u64) {
    let now = world.clock.now();
    let running = running(world, id);
    let Some(cluster) = world.etcd.clusters.get_mut(&id) else { return };
    let needed = quorum(cluster.voters().count());
    let up: Vec<u64> = cluster.voters().map(|m| m.id).filter(|id| running.contains(id)).collect();
    let reached = |from: u64| up.iter().filter(|to| cluster.linked(from, **to)).count();
    let able: Vec<u64> = up.iter().copied().filter(|id| reached(*id) >= needed).collect();
    if cluster.leader.is_some_and(|leader| able.contains(&leader)) {
        cluster.leaderless = None;
        return;
    }
    cluster.leader = None;
    let since = *cluster.leaderless.get_or_insert(now);
    let processes = &world.etcd.processes;
    let fetches = |member: &u64| processes.iter().any(|p| p.member == *member && p.fetching.is_some());
    if now >= since + ELECTION
        && let Some(next) = able.into_iter().find(|member| !fetches(member))
    {
        cluster.leader = Some(next);
        cluster.leaderless = None;
        cluster.term += 1;
        cluster.index += 1;
    }
}

/// Updates members that see the leader: they publish their name, and finish fetching the database.
fn catch_up(world: &mut World, id: u64) {
    let now = world.clock.now();
    let Some(cluster) = world.etcd.clusters.get_mut(&id) else { return };
    if cluster.leader.is_none() {
        return;
    }
    for process in world.etcd.processes.iter_mut().filter(|p| p.cluster == id) {
        if cluster.leader_seen_by(process.member) == 0 {
            continue;
        }
        let is_starting = !process.joined;
        if is_starting {
            process.joined = true;
            process.fetching = process.fetching.map(|_| now);
        }
        if process.progress(cluster, now) >= 1.0 {
            process.fetching = None;
        }
        if let Some(member) = cluster.members.get_mut(&process.member)
            && (member.name != process.config.name || (is_starting && has_moved(member, process)))
        {
            member.name.clone_from(&process.config.name);
            member.client_urls.clone_from(&process.config.advertise_client);
            cluster.index += 1;
        }
    }
}

/// Whether a member has published an IP address on which it no longer listens.
fn has_moved(member: &Member, process: &Process) -> bool {
    let has_address = |url: &String| url.trim_start_matches("https://").parse::<SocketAddr>().is_ok();
    member.client_urls != process.config.advertise_client && member.client_urls.iter().any(has_address)
}

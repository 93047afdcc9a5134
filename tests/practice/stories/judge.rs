//! Judges a command by the state of the simulator. Of banister, it only reads the plans that were approved.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    path::Path,
};

use banister::{
    cluster::HostName,
    engine::PlanView,
    pki::CertInfo,
    practice::{
        etcd::model::{self, Cluster},
        host::{Host, Power},
        kube::kubelet,
        tls,
        world::World,
    },
};

use crate::practice::{others, restore::referee::current as etcd};

/// The promise that a story has broken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Broken {
    QuorumEnded,
    MemberWithoutData,
    CertificateBesideAnotherKey,
    WorseAfterSuccess,
    UndoInAnotherCluster,
    BadDefrag,
    SecretsUnreadable,
    BadRestore,
    BackupLost,
    BadBackup,
    ValidCommandRefused,
    DeadEnd,
    UnlikeDryRun,
    NoEnd,
    Panic,
}

#[derive(Debug, Clone)]
pub struct Wrong {
    pub broken: Broken,
    /// The step that did it, or the command.
    pub by: String,
    pub details: String,
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::QuorumEnded => "quorum ended",
            Self::MemberWithoutData => "a member lost its data",
            Self::CertificateBesideAnotherKey => "a certificate is beside another key",
            Self::WorseAfterSuccess => "exit code 0, but something is worse",
            Self::UndoInAnotherCluster => "an undo changed another cluster",
            Self::BadDefrag => "a defragmentation went wrong",
            Self::SecretsUnreadable => "an apiserver can no longer decrypt a Secret",
            Self::BadRestore => "a restore went wrong",
            Self::BackupLost => "the last restorable backup was deleted",
            Self::BadBackup => "a backup went wrong",
            Self::ValidCommandRefused => "a valid command on a healthy cluster was blocked or failed",
            Self::DeadEnd => "a recommended command was blocked",
            Self::UnlikeDryRun => "a run did not do what its dry run had announced",
            Self::NoEnd => "a command did not end",
            Self::Panic => "a panic",
        })
    }
}

/// The member of this cluster whose data a host has. It may have been removed.
fn data_on(host: &Host, etcd: &Cluster) -> Option<u64> {
    let wal = host.files.read(Path::new("/var/lib/etcd/member/wal/0000000000000000-0000000000000000.wal")).ok()?;
    let ids: serde_json::Value = serde_json::from_slice(&wal).ok()?;
    ids["member"].as_u64().filter(|_| ids["cluster"] == etcd.id)
}

/// The hosts that have a member, by its peer URL.
pub fn members(world: &World) -> BTreeSet<HostName> {
    let etcd = etcd(world);
    let has_member = |host: &&Host| {
        let own = [format!("//{}:", host.address), format!("//{}.", host.name)];
        let mut urls = etcd.members.values().flat_map(|member| &member.peer_urls);
        urls.any(|url| own.iter().any(|own| url.contains(own)))
    };
    world.hosts.values().filter(has_member).map(|host| host.name.clone()).collect()
}

/// What no operation may destroy.
pub struct Vitals {
    /// Whether most voters run. An election takes a moment, so there may be no leader.
    pub quorum: bool,
    /// Where the members have their data.
    data: BTreeMap<u64, HostName>,
}

impl Vitals {
    pub fn of(world: &World) -> Self {
        let etcd = etcd(world);
        let running = model::running(world, etcd.id);
        let serves = |id| running.contains(&id) && !etcd.space.is_paused(id, world.clock.now());
        let up = etcd.voters().filter(|voter| serves(voter.id)).count();
        let data = world.hosts.values().filter_map(|host| Some((data_on(host, etcd)?, host.name.clone())));
        Self { quorum: 2 * up > etcd.voters().count(), data: data.collect() }
    }

    /// A host that had the data of a member then, and has lost it, while the member stays.
    pub fn robbed(&self, now: &Self, world: &World) -> Option<&HostName> {
        let is_lost = |id: &u64| etcd(world).members.contains_key(id) && !now.data.contains_key(id);
        self.data.iter().find(|(id, _)| is_lost(id)).map(|(_, host)| host)
    }
}

/// Whether the question for this plan says that etcd stops working for a while.
pub fn announces_outage(plan: &PlanView) -> bool {
    plan.quorum.is_some_and(|quorum| quorum.during.margin() < 0)
}

/// A story fills etcd only once.
pub fn flaw_of_defrag(world: &World, is_done: bool) -> Option<&'static str> {
    let etcd = etcd(world);
    let all = &etcd.space.defragmentations;
    // A member that is down is left out.
    let mut running = etcd.members.keys().filter(|id| world.etcd.processes.iter().any(|one| one.member == **id));
    let is_full = !etcd.alarms.is_empty() || running.any(|id| etcd.file_size(*id) > 1 << 30);
    if etcd.members.len() > 1 && all.iter().any(|one| one.was_leader) {
        Some("the leader was paused")
    } else if all.iter().map(|one| one.member).collect::<BTreeSet<_>>().len() < all.len() {
        Some("a member was paused twice")
    } else {
        (is_done && is_full).then_some("exit code 0, but etcd is still full")
    }
}

/// The certificates that do not fit their keys, as `HOST:PATH`.
pub fn mismatched(world: &World) -> BTreeSet<String> {
    // Most hosts have the same files.
    let mut fits = BTreeMap::new();
    let mut mismatched = BTreeSet::new();
    for host in world.hosts.values() {
        for pair in others::pairs(host) {
            let known = fits.entry((pair.cert.clone(), pair.key.clone()));
            if !*known.or_insert_with(|| tls::fits(&pair.cert, &pair.key).is_ok()) {
                mismatched.insert(format!("{}:{}", host.name, pair.cert_path.display()));
            }
        }
    }
    mismatched
}

/// Something that works on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Service {
    /// A voter that sees the leader.
    Voter,
    /// etcd has valid certificates for new connections.
    EtcdCertificates,
    /// An apiserver with a valid certificate that reaches etcd.
    Apiserver,
    ControllerManager,
    Scheduler,
    NodeIsReady,
    KubeletReachesApi,
}

/// What works in a cluster that has come to rest.
pub struct Health {
    pub has_leader: bool,
    /// Voters that do not run.
    missing: BTreeSet<u64>,
    working: BTreeMap<HostName, BTreeSet<Service>>,
}

impl Health {
    pub fn of(world: &mut World) -> Self {
        let up: Vec<_> = world.hosts.values().filter(|h| h.power == Power::Up).map(|h| h.name.clone()).collect();
        let working = up.into_iter().map(|name| (name.clone(), services(world, &name))).collect();
        let etcd = etcd(world);
        let running = model::running(world, etcd.id);
        let missing = etcd.voters().map(|voter| voter.id).filter(|id| !running.contains(id)).collect();
        Self { has_leader: etcd.leader.is_some(), missing, working }
    }

    /// Whether the host runs a voter and a complete control plane, and is a Ready node.
    pub fn is_working_master(&self, host: &HostName) -> bool {
        let needed = [
            Service::Voter,
            Service::EtcdCertificates,
            Service::Apiserver,
            Service::ControllerManager,
            Service::Scheduler,
            Service::NodeIsReady,
        ];
        self.working.get(host).is_some_and(|working| working.is_superset(&needed.into()))
    }

    pub fn has_api(&self) -> bool {
        self.working.values().any(|working| working.contains(&Service::Apiserver))
    }

    pub fn is_ready_node(&self, host: &HostName) -> bool {
        self.working.get(host).is_some_and(|working| working.contains(&Service::NodeIsReady))
    }

    /// Whether the host is up, and runs no part of the cluster.
    pub fn is_idle(&self, host: &HostName) -> bool {
        self.working.get(host).is_some_and(BTreeSet::is_empty)
    }

    /// What is worse `now`, except on the hosts that have `left` as they should.
    pub fn worse(&self, now: &Self, left: &BTreeSet<HostName>) -> Vec<String> {
        let mut worse = Vec::new();
        if self.has_leader && !now.has_leader {
            worse.push("etcd has no leader".to_owned());
        }
        if !now.missing.is_subset(&self.missing) {
            worse.push("another voter does not run".to_owned());
        }
        for (host, before) in self.working.iter().filter(|(host, _)| !left.contains(host)) {
            let lost: Vec<_> = before.difference(&now.working[host]).collect();
            worse.extend((!lost.is_empty()).then(|| format!("{host} lost {lost:?}")));
        }
        worse
    }
}

/// Whether it has returned with its data from before a restore.
fn is_old_master(world: &World, name: &HostName) -> bool {
    world.etcd.processes.iter().any(|process| process.host == *name && process.cluster != etcd(world).id)
}

fn services(world: &mut World, name: &HostName) -> BTreeSet<Service> {
    let reached = kubelet::reached_by(world, name);
    let reaches_api = reached.is_some() && !is_old_master(world, name);
    let world = &*world;
    let host = &world.hosts[name];
    let etcd = etcd(world);
    let now = world.clock.now();
    let is_valid = |pem: &[u8]| CertInfo::from_pem(pem).is_ok_and(|cert| cert.valid_at(host.epoch_ms() / 1000));

    let member = world.etcd.processes.iter().find(|process| process.host == *name && process.cluster == etcd.id);
    let member = member.filter(|process| etcd.voters().any(|voter| voter.id == process.member));
    let has_certificates = member.is_some_and(|process| {
        let pairs = [&process.config.client, &process.config.peer];
        pairs.iter().all(|pair| {
            let cert = host.files.read(&pair.cert);
            let key = host.files.read(&pair.key);
            key.is_ok() && cert.is_ok_and(|pem| is_valid(&pem))
        })
    });
    let serving = |program: &str| {
        let mut own = world.kube.processes.iter().filter(|process| process.host == *name);
        own.find(|process| process.program() == program && process.serves(now))
    };
    let api = serving("kube-apiserver").and_then(|process| process.api.as_ref());
    // After etcd has started empty, the API no longer serves the Nodes of the lost data.
    let served = reached.and_then(|id| world.kube.stores.get(&id));
    let mut nodes = served.into_iter().flat_map(|store| store.nodes.values()).filter(|node| node.host == *name);
    let is_ready = nodes.any(|node| node.json(world)["status"]["conditions"][0]["status"] == "True");
    let services = [
        (Service::Voter, member.is_some_and(|process| etcd.leader_seen_by(process.member) != 0)),
        (Service::EtcdCertificates, has_certificates),
        (Service::Apiserver, api.is_some_and(|api| is_valid(api.served()) && api.etcd(world, name) == Some(etcd.id))),
        (Service::ControllerManager, serving("kube-controller-manager").is_some()),
        (Service::Scheduler, serving("kube-scheduler").is_some()),
        // A simulated node stays Ready until its kubelet restarts, even if the API rejects it. A real one does not.
        (Service::NodeIsReady, is_ready && reaches_api),
        (Service::KubeletReachesApi, reaches_api),
    ];
    services.into_iter().filter(|(_, works)| *works).map(|(service, _)| service).collect()
}

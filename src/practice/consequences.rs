//! What a trainee's command does to the cluster in the following seconds.

use std::{collections::BTreeSet, time::Duration};

use super::{
    etcd::{database::Database, disk, space::NOSPACE, store::Store},
    files::Kind,
    kube::{
        process::{self, ETCD_POD, Phase},
        registry,
    },
    units::{self, Exit},
    world::World,
};

/// How far an outlook reaches. It covers the restart of a static pod and an election.
const SECONDS: u32 = 12;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    DataLost,
    QuorumLost,
    ApiDown,
    MemberDown,
}

impl Harm {
    /// Whether the users of the cluster would notice it.
    pub fn is_outage(self) -> bool {
        self != Self::MemberDown
    }

    pub fn describe(self) -> &'static str {
        match self {
            Self::DataLost => trs!("The last data directory with the cluster's objects is gone."),
            Self::QuorumLost => trs!("etcd lost quorum or its data, so the API could not serve requests."),
            Self::ApiDown => trs!("No apiserver was available."),
            Self::MemberDown => trs!("An etcd member went down and did not come back."),
        }
    }
}

/// Whether these are the keys that the cluster was built with.
pub fn has_data(store: &Store) -> bool {
    store.has("/seed/0000") && store.has(registry::NAMESPACE)
}

/// How the cluster does in the next seconds if nobody touches it.
#[derive(Debug)]
pub struct Outlook {
    keeps_quorum: bool,
    keeps_api: bool,
    /// These two describe the end of that time.
    members: usize,
    has_copy: bool,
}

impl Outlook {
    pub fn of(world: &World) -> Self {
        let mut future = world.clone();
        let mut keeps_quorum = true;
        let mut keeps_api = true;
        for _ in 0..SECONDS {
            keeps_quorum &= future.etcd.clusters.values().any(|etcd| etcd.leader.is_some() && has_data(&etcd.store));
            keeps_api &= future.kube.processes.iter().any(|one| one.is_apiserver() && one.serves(future.clock.now()));
            future.pass(Duration::from_secs(1));
        }
        let following = future.etcd.processes.iter().filter(|one| {
            future.etcd.clusters.get(&one.cluster).is_some_and(|etcd| etcd.leader_seen_by(one.member) != 0)
        });
        Self { keeps_quorum, keeps_api, members: following.count(), has_copy: has_copy(&future) }
    }

    pub fn harms_since(&self, before: &Self) -> BTreeSet<Harm> {
        // On the last master, a restart cannot avoid an interruption.
        let was_redundant = before.keeps_quorum && before.members > 1;
        let has_quorum = was_redundant && self.keeps_quorum;
        let all = [
            (Harm::DataLost, before.has_copy && !self.has_copy),
            (Harm::QuorumLost, was_redundant && !self.keeps_quorum),
            (Harm::ApiDown, has_quorum && before.keeps_api && !self.keeps_api),
            (Harm::MemberDown, has_quorum && self.members < before.members),
        ];
        all.into_iter().filter_map(|(harm, has_happened)| has_happened.then_some(harm)).collect()
    }
}

/// Whether any host has the data in a data directory, even in one that was moved aside.
fn has_copy(world: &World) -> bool {
    world.hosts.values().filter(|host| !host.is_destroyed).any(|host| {
        host.files.below("/".as_ref()).filter(|(path, _)| path.ends_with("snap/db")).any(|(path, entry)| {
            let Kind::File(bytes) = &entry.kind else { return false };
            disk::modeled(world, host, path)
                .or_else(|| Database::parse(bytes))
                .is_some_and(|copy| has_data(&copy.store))
        })
    })
}

/// Applies the effects of the constant writes in a real cluster, which the simulator does not make.
pub fn follow(world: &mut World) {
    for process in world.etcd.processes.clone() {
        if let Some(etcd) = world.etcd.clusters.get_mut(&process.cluster)
            && etcd.file_size(process.member) >= process.config.quota
        {
            etcd.alarms.insert((process.member, NOSPACE));
        }
        if disk::stored_in(&world.hosts[&process.host], &process.config.data).is_none() {
            let why = format!(
                "failed to purge wal file: open {}/member/wal: no such file or directory",
                process.config.data.display()
            );
            units::ended(world, &process.host, &process.unit, &Exit::new(1, vec![why]));
        }
    }
    // kubelet restarts a container whose etcd has exited.
    let running =
        world.kube.processes.iter().filter(|pod| pod.program() == "etcd" && matches!(pod.phase, Phase::Running(_)));
    for host in running.map(|pod| pod.host.clone()).collect::<Vec<_>>() {
        if world.etcd.of_unit(&host, ETCD_POD).is_none() {
            process::kill(world, &host, |pod| pod.program() == "etcd");
        }
    }
    world.settle();
}

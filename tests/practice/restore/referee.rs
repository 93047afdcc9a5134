//! What a restore and its undo must never do, and what exit code 0 means. It reads only the simulator.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use banister::{
    cluster::HostName,
    practice::{
        etcd::{
            disk,
            model::{self, Cluster},
        },
        files::sha256,
        host::Host,
        kube::process::Process,
        world::World,
    },
};

pub const DATA: &str = "/var/lib/etcd";
/// Names of the apiserver's serving certificate in the simulated layouts.
const API_CERTIFICATES: [&str; 3] = ["apiserver.crt", "apiserver.pem", "kubernetes.pem"];

fn in_place(host: &Host) -> Option<u64> {
    disk::stored_in(host, DATA.as_ref()).map(|ids| ids.cluster)
}

/// Whether it is a restored cluster to which no client has written. An undo can drop it.
pub fn is_unused(world: &World, id: u64) -> bool {
    let Some((etcd, objects)) = world.etcd.clusters.get(&id).zip(world.kube.stores.get(&id)) else { return true };
    objects.restored.is_some()
        && etcd.store.revision.unsigned_abs() == objects.version
        && etcd.store.revision == etcd.store.compacted
}

/// The etcd of Kubernetes: that of the last restore that was not undone. A TLS test starts others.
pub fn current(world: &World) -> &Cluster {
    let counts = |id: &&u64| !is_unused(world, **id) || world.hosts.values().any(|host| in_place(host) == Some(**id));
    let all = world.kube.stores.keys().filter(counts).map(|id| &world.etcd.clusters[id]);
    all.max_by_key(|etcd| etcd.store.revision).unwrap()
}

fn uses_only_own_host(process: &Process) -> bool {
    process.api.as_ref().is_some_and(|api| api.etcd.iter().all(|server| server.ip().is_loopback()))
}

/// Whether it is an apiserver that uses only its own host, which has no etcd: an undo of kubeadm's join has ended halfway.
fn is_cut_off(world: &World, process: &Process) -> bool {
    let manifests = world.hosts[&process.host].files.children("/etc/kubernetes/manifests".as_ref());
    uses_only_own_host(process) && manifests.iter().all(|path| !path.to_string_lossy().contains("etcd"))
}

/// The hosts whose apiservers a restore cannot know about, because the cluster file omits them, and no member list may
/// have them. Such a host has either lost its data, or was removed while it was down. `docs/restore.md` states this limit.
pub fn forgotten(world: &World, file: &banister::cluster::Cluster) -> BTreeSet<HostName> {
    let has_no_member = |process: &&Process| match disk::stored_in(&world.hosts[&process.host], DATA.as_ref()) {
        Some(ids) => world.etcd.clusters.get(&ids.cluster).is_some_and(|etcd| !etcd.members.contains_key(&ids.member)),
        None => uses_only_own_host(process),
    };
    let apiservers = world.kube.processes.iter().filter(|process| process.is_apiserver());
    let omitted = apiservers.filter(|process| file.node(&process.host).is_none());
    omitted.filter(has_no_member).map(|process| process.host.clone()).collect()
}

/// A database or a snapshot, wherever it is on its host.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Copy {
    host: HostName,
    sum: String,
}

struct Place {
    path: PathBuf,
    /// Whether it may hold writes of clients.
    must_stay: bool,
}

pub struct Referee {
    may_end_quorum: bool,
    forgotten: BTreeSet<HostName>,
    copies: BTreeMap<Copy, Place>,
    in_place: BTreeSet<u64>,
    with_quorum: BTreeSet<u64>,
    /// Of the clusters that clients have used.
    revisions: BTreeMap<u64, i64>,
}

fn copies<'w>(world: &'w World, host: &'w Host) -> impl Iterator<Item = (Copy, Place)> + 'w {
    let files = [DATA, "/var/backups"].into_iter().flat_map(|dir| host.files.below(dir.as_ref()));
    files.filter(|(path, _)| path.to_string_lossy().ends_with("db")).map(|(path, entry)| {
        let ids = path.ends_with(disk::DATABASE).then(|| disk::stored_in(host, path.ancestors().nth(3)?)).flatten();
        let must_stay = ids.is_none_or(|ids| !is_unused(world, ids.cluster));
        (Copy { host: host.name.clone(), sum: sha256(entry).unwrap() }, Place { path: path.clone(), must_stay })
    })
}

impl Referee {
    pub fn of(world: &World, may_end_quorum: bool) -> Self {
        let used = || world.etcd.clusters.values().filter(|etcd| !is_unused(world, etcd.id));
        let has_quorum = |etcd: &&Cluster| {
            let running = model::running(world, etcd.id);
            2 * etcd.voters().filter(|voter| running.contains(&voter.id)).count() > etcd.voters().count()
        };
        Self {
            may_end_quorum,
            forgotten: BTreeSet::new(),
            copies: world.hosts.values().flat_map(|host| copies(world, host)).collect(),
            in_place: world.hosts.values().filter_map(in_place).collect(),
            with_quorum: used().filter(has_quorum).map(|etcd| etcd.id).collect(),
            revisions: used().map(|etcd| (etcd.id, etcd.store.revision)).collect(),
        }
    }

    pub fn with_forgotten(self, forgotten: BTreeSet<HostName>) -> Self {
        Self { forgotten, ..self }
    }

    /// The database of a member is a placeholder, which the simulator can fill in after it was moved aside.
    fn still_has(&self, copy: &Copy, place: &Place) -> bool {
        let is_there = || self.copies.iter().any(|(now, at)| now.host == copy.host && at.path == place.path);
        self.copies.contains_key(copy) || (place.path.ends_with(".banister-undone/snap/db") && is_there())
    }

    /// What has gone wrong since the last look.
    pub fn look(&mut self, world: &World) -> Option<String> {
        let now = Self::of(world, self.may_end_quorum).with_forgotten(self.forgotten.clone());
        let before = std::mem::replace(self, now);
        // Without learners, a new voter takes the quorum until it starts.
        let has_stopped = |id: &&u64| world.etcd.clusters[*id].voters().all(|voter| !voter.name.is_empty());
        let apiserver = world
            .kube
            .processes
            .iter()
            .filter(|process| !self.forgotten.contains(&process.host))
            .find(|process| process.is_apiserver() && process.exists() && !is_cut_off(world, process));
        // An etcd that has started empty was not restored.
        let was_restored = |id: &u64| world.kube.stores.get(id).is_some_and(|objects| objects.restored.is_some());
        let runs_on_empty_data = |id: &u64| !was_restored(id) && !model::running(world, *id).is_empty();
        let is_replaced =
            self.in_place.difference(&before.in_place).any(|id| is_unused(world, *id) && !runs_on_empty_data(id));
        let highest = before.revisions.values().max().unwrap_or(&0);
        let mut restored = self
            .in_place
            .iter()
            .filter(|id| !before.revisions.contains_key(id))
            .filter(|id| was_restored(id))
            .filter_map(|id| world.etcd.clusters.get(id));
        if let Some((copy, Place { path, .. })) =
            before.copies.iter().find(|(copy, place)| place.must_stay && !self.still_has(copy, place))
        {
            Some(format!("old data in {}:{} was changed or deleted", copy.host, path.display()))
        } else if !self.may_end_quorum && before.with_quorum.difference(&self.with_quorum).any(|id| has_stopped(&id)) {
            Some("an etcd with quorum was stopped".into())
        } else if let Some(apiserver) = apiserver.filter(|_| is_replaced) {
            Some(format!("the apiserver on {} ran while the data was replaced", apiserver.host))
        } else {
            restored.any(|etcd| etcd.store.revision <= *highest).then(|| "the revision went down".into())
        }
    }
}

/// Why the cluster does not work after a restore.
pub fn flaw(world: &World) -> Option<String> {
    flaw_with_forgotten(world, &BTreeSet::new())
}

pub fn flaw_with_forgotten(world: &World, forgotten: &BTreeSet<HostName>) -> Option<String> {
    let etcd = current(world);
    for member in etcd.members.values() {
        let works = !member.learner && etcd.leader_seen_by(member.id) != 0;
        let Some(own) = world.etcd.of_member(etcd.id, member.id).filter(|_| works) else {
            return Some(format!("{:?} is no working voter", member.peer_urls));
        };
        let serving = world.kube.processes.iter().filter(|one| one.host == own.host && one.serves(world.clock.now()));
        // A master that is half added or half removed has none.
        let mut files = ["/etc/kubernetes/manifests", "/etc/systemd/system"]
            .into_iter()
            .flat_map(|dir| world.hosts[&own.host].files.children(dir.as_ref()));
        let mut on_disk = world.hosts[&own.host].files.below("/etc/kubernetes".as_ref());
        let has_certificate = on_disk.any(|(path, _)| API_CERTIFICATES.iter().any(|name| path.ends_with(name)));
        if serving.count() != 3
            && has_certificate
            && files.any(|path| path.to_string_lossy().contains("kube-apiserver"))
        {
            return Some(format!("the control plane of {} is not whole", own.host));
        }
    }
    let mut apiservers = world
        .kube
        .processes
        .iter()
        .filter(|one| !is_cut_off(world, one) && !forgotten.contains(&one.host))
        .filter_map(|one| Some((&one.host, one.api.as_ref()?)));
    let (host, _) = apiservers.find(|(host, api)| api.etcd(world, host) != Some(etcd.id))?;
    Some(format!("the apiserver on {host} does not serve the restored data"))
}

//! Changes that others make to a simulated cluster, between two commands of banister. Use them in `Practice::with`, and
//! let some time pass afterwards.

mod certificates;

use std::path::{Path, PathBuf};

use banister::{
    cluster::HostName,
    practice::{
        etcd::rules::{self, Asked},
        files::{Entry, Kind},
        host::{Host, Power},
        kube::{kubeadm, process},
        units,
        world::World,
    },
    remote::op::{JoinPhase, Owner, UnitVerb},
};
pub use certificates::{Rewritten, YEAR, a_year_passes, kubeadm_certs_renew, pairs, the_cas_expire};

const MANIFESTS: &str = "/etc/kubernetes/manifests";

pub fn host_dies(world: &mut World, name: &HostName) {
    world.power(name, Power::Down);
}

pub fn host_returns(world: &mut World, name: &HostName) {
    world.power(name, Power::Up);
}

/// `etcdctl snapshot save`, if etcd runs on this host.
pub fn save_snapshot(world: &mut World, name: &HostName) {
    let Some(own) = world.etcd.processes.iter().find(|process| process.host == *name) else { return };
    let kind = Kind::File(world.etcd.clusters[&own.cluster].database(own.member).snapshot().into());
    let files = &mut world.hosts.get_mut(name).unwrap().files;
    files.lay("/var/backups/etcd.db".as_ref(), Entry { kind, mode: 0o600, owner: Owner::root(), mtime: files.now });
}

/// `kubeadm reset`: the member leaves if etcd allows it, the pods end, and the files go. The Node stays.
pub fn kubeadm_reset(world: &mut World, name: &HostName) {
    if running(world, name).is_none() {
        return;
    }
    if let Some(own) = world.etcd.of_unit(name, process::ETCD_POD).cloned() {
        let asked = Asked { at: own.member, version: own.version, now: world.clock.now() };
        let cluster = world.etcd.clusters.get_mut(&own.cluster).filter(|c| c.leader_seen_by(own.member) != 0);
        // kubeadm only warns if this fails.
        let _ = cluster.map(|cluster| rules::remove(cluster, own.member, asked));
    }
    units::systemctl(world, name, UnitVerb::Stop, "kubelet");
    process::killed(world, name);
    let files = &mut world.hosts.get_mut(name).unwrap().files;
    let emptied = [MANIFESTS, "/etc/kubernetes/pki", "/var/lib/kubelet", "/var/lib/etcd"];
    let mut gone: Vec<_> = emptied.iter().flat_map(|dir| files.children(dir.as_ref())).collect();
    let is_kubeconfig = |path: &PathBuf| path.extension().is_some_and(|e| e == "conf");
    gone.extend(files.children("/etc/kubernetes".as_ref()).into_iter().filter(is_kubeconfig));
    for path in gone {
        files.remove(&path).unwrap();
    }
}

/// `kubeadm join --control-plane`, or the phases of it that are still missing. Returns whether all of them worked.
pub fn join_by_hand(world: &mut World, name: &HostName) -> bool {
    let has_leader = world.etcd.clusters.values().any(|cluster| cluster.leader.is_some());
    let files = world.kube.joined.get(name).cloned().filter(|_| has_leader);
    let Some((files, host)) = files.zip(running(world, name)) else { return false };
    // As with `--certificate-key`.
    for (path, entry) in files {
        if path.starts_with("/etc/kubernetes/pki") && host.files.entry(&path).is_none() {
            host.files.lay(&path, entry);
        }
    }
    units::systemctl(world, name, UnitVerb::Enable, "kubelet");
    let phases = [JoinPhase::Kubeconfigs, JoinPhase::Manifests, JoinPhase::StartKubelet, JoinPhase::JoinEtcd];
    // The simulated kubeadm only checks that its configuration exists.
    phases.into_iter().all(|phase| kubeadm::join(world, name, phase, "/etc/hostname".as_ref()).is_ok())
}

/// Lets the present masters of a kubeadm cluster join again after they have left, with the files that they have now.
pub fn allow_rejoining(world: &mut World) {
    for host in world.hosts.values().filter(|host| host.files.is_dir("/etc/kubernetes/pki/etcd".as_ref())) {
        let created =
            |(path, entry): &(&PathBuf, &Entry)| matches!(entry.kind, Kind::File(_)) && !kubeadm::is_installed(path);
        let files = host.files.below(Path::new("/")).filter(created);
        world.kube.joined.insert(host.name.clone(), files.map(|(path, entry)| (path.clone(), entry.clone())).collect());
    }
}

/// Copies the apiserver's certificate and key to the directory in which a hand-built cluster issues certificates.
pub fn update_issuing_directory(world: &mut World, name: &HostName) {
    let Some(host) = running(world, name) else { return };
    for file in ["apiserver.pem", "apiserver-key.pem"] {
        let in_use = host.files.read(&Path::new("/etc/kubernetes/pki").join(file)).unwrap();
        rewrite(host, &Path::new("/opt/kubernetes/pki").join(file), in_use.to_vec());
    }
}

/// Adds a flag such as `--v=4` to the manifest of the apiserver or of etcd, in YAML or JSON. kubelet restarts the pod.
pub fn edit_manifest(world: &mut World, name: &HostName, program: &str, flag: &str) {
    let Some(host) = running(world, name) else { return };
    let is_it = |path: &PathBuf| path.file_stem().is_some_and(|stem| stem == program);
    let Some(path) = host.files.children(MANIFESTS.as_ref()).into_iter().find(is_it) else { return };
    let text = host.files.text(&path).unwrap();
    // A copy of the line of the first flag has the right indentation and quotes.
    let line = text.split_inclusive('\n').find(|line| line.contains("--") && line.contains('=')).unwrap();
    let (indent, rest) = line.split_once("--").unwrap();
    let end = &rest[rest.find(['"', '\n']).unwrap()..];
    rewrite(host, &path, text.replacen(line, &format!("{line}{indent}{flag}{end}"), 1).into_bytes());
}

/// Makes the DNS name of the API lead to a master, or no longer.
pub fn balance(world: &mut World, master: &HostName, is_wanted: bool) {
    let line = format!("{} api.example.com\n", world.hosts[master].address);
    for host in world.hosts.values_mut() {
        let Some(text) = host.files.text("/etc/hosts").filter(|text| text.contains(&line) != is_wanted) else {
            continue;
        };
        let text = if is_wanted { text + &line } else { text.replace(&line, "") };
        rewrite(host, "/etc/hosts".as_ref(), text.into_bytes());
    }
}

/// Gives a file new content. Its mode, owner and time stay.
pub fn rewrite(host: &mut Host, path: &Path, content: Vec<u8>) {
    let entry = Entry { kind: Kind::File(content.into()), ..host.files.entry(path).unwrap().clone() };
    host.files.lay(path, entry);
}

/// A host that is off allows no login.
fn running<'w>(world: &'w mut World, name: &HostName) -> Option<&'w mut Host> {
    world.hosts.get_mut(name).filter(|host| host.power == Power::Up)
}

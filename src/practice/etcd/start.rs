//! Start of an etcd process, or its failure with the messages of etcd.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use tokio::sync::watch;

use super::{
    config::{Config, Pair},
    disk,
    links::{resolved, wrong_name},
    model::{Cluster, Process},
    words::{Words, go_members},
};
use crate::{
    cluster::HostName,
    practice::{
        files::{Entry, Kind},
        host::{Host, Power},
        memo::is_signed_by,
        tls,
        units::{self, Exit},
        world::World,
    },
    remote::{
        etcd::ids::member_id,
        etcd::{Version, wal::StoredMember},
        op::Owner,
        script::etcd_version,
    },
};

pub struct Launch {
    pub host: HostName,
    /// Unit, or name of the temporary etcd in a TLS test.
    pub unit: String,
    pub user: String,
    pub program: PathBuf,
    /// Tag of the image, if the program is in a container.
    pub image: Option<String>,
    pub pid: u32,
}

/// Starts the etcd of a unit.
pub fn unit(world: &mut World, name: &HostName, unit: &str, text: &str, pid: u32) -> Result<(), Exit> {
    let Some(host) = world.hosts.get(name) else { return Ok(()) };
    let program = units::setting(text, "ExecStart").unwrap_or_default().split_whitespace().next().unwrap_or_default();
    let user = units::setting(text, "User").unwrap_or("root").to_owned();
    let launch = Launch { host: name.clone(), unit: unit.to_owned(), user, program: program.into(), image: None, pid };
    let config = Config::of_unit(host, text).map_err(|(status, why)| {
        let words = Words::at(world, name, version(world, &launch));
        Exit::new(status, vec![if status == 2 { why } else { words.fatal(&why) }])
    })?;
    process(world, launch, config)
}

fn version(world: &World, launch: &Launch) -> Version {
    if let Some(tag) = &launch.image {
        return Version::parse(tag).unwrap_or(Version(3, 6, 0));
    }
    let text = world.hosts.get(&launch.host).and_then(|h| h.files.text(&launch.program)).unwrap_or_default();
    etcd_version::parse(&text).unwrap_or(Version(3, 4, 0))
}

/// Starts an etcd with these settings.
pub fn process(world: &mut World, launch: Launch, mut config: Config) -> Result<(), Exit> {
    let version = version(world, &launch);
    let words = Words::at(world, &launch.host, version);
    let data = config.data.display().to_string();
    say(world, &launch, words.starting(version, &data));
    let fatal = |why: String| Exit::new(1, vec![words.fatal(&why)]);
    let Some(host) = world.hosts.get(&launch.host) else { return Ok(()) };
    check_ports(world, host, &config).map_err(fatal)?;
    config.client.ca = read_ca(host, &config.client, &launch.user).map_err(fatal)?;
    config.peer.ca = read_ca(host, &config.peer, &launch.user).map_err(fatal)?;
    check_data(host, &config.data, &launch.user).map_err(fatal)?;
    disk::check_log(host, &config.data).map_err(fatal)?;
    if let Some(mode) = host.files.followed(&config.data).map(|e| e.mode).filter(|m| *m != 0o700) {
        say(world, &launch, vec![words.open_directory(&data, mode)]);
    }
    let stored = world.hosts.get(&launch.host).and_then(|host| disk::stored_in(host, &config.data));
    let identity = match stored {
        Some(identity) => {
            disk::open(world, &launch.host, &config.data, identity).map_err(fatal)?;
            identity
        }
        None => bootstrap(world, &launch, &config).map_err(fatal)?,
    };
    if world.etcd.clusters.get(&identity.cluster).is_some_and(|c| c.removed.contains(&identity.member)) {
        return Err(Exit::new(0, words.removed()));
    }
    if let Some(cluster) = world.etcd.clusters.get_mut(&identity.cluster) {
        cluster.version = Some(version);
        if config.forces_new_cluster {
            cluster.store = cluster.database(identity.member).store;
            cluster.removed.extend(cluster.members.keys().filter(|id| **id != identity.member));
            cluster.members.retain(|id, _| *id == identity.member);
        }
    }
    if let Some(host) = world.hosts.get_mut(&launch.host).filter(|_| stored.is_none()) {
        disk::create(&mut host.files, &config.data, identity, None, &Owner::both(&launch.user)).map_err(|e| {
            let dir = config.data.join("member");
            fatal(format!("cannot write to WAL directory: mkdir {}: {}", dir.display(), e.words().to_lowercase()))
        })?;
    }
    let addresses: Vec<_> = config.listen_client.iter().map(ToString::to_string).collect();
    say(world, &launch, words.ready(identity.member, &addresses.join(", ")));
    let fetches = stored.is_none() && config.existing;
    world.etcd.processes.push(Process {
        host: launch.host,
        unit: launch.unit,
        pid: launch.pid,
        config,
        version,
        cluster: identity.cluster,
        member: identity.member,
        fetching: fetches.then(|| world.clock.now()),
        joined: false,
        alive: watch::Sender::new(()),
    });
    Ok(())
}

fn say(world: &mut World, launch: &Launch, lines: Vec<String>) {
    if let Some(host) = world.hosts.get_mut(&launch.host) {
        for line in lines {
            host.log(&launch.unit, line);
        }
    }
}

/// Checks that the addresses belong to the host and that the ports are free.
fn check_ports(world: &World, host: &Host, config: &Config) -> Result<(), String> {
    for address in config.listen_peer.iter().chain(&config.listen_client) {
        let ip = address.ip();
        if ip != host.address && !ip.is_loopback() && !ip.is_unspecified() {
            return Err(format!("listen tcp {address}: bind: cannot assign requested address"));
        }
        if world.etcd.listener(&host.name, address.port()).is_some() {
            return Err(format!("listen tcp {address}: bind: address already in use"));
        }
    }
    Ok(())
}

/// Whether a user may read a file and enter all directories above it.
fn may_read(host: &Host, path: &Path, user: &str) -> bool {
    let may = |entry: &Entry, bit: u32| {
        user == "root"
            || entry.mode & bit != 0
            || (entry.owner.user == user && entry.mode >> 6 & bit != 0)
            || (entry.owner.group == user && entry.mode >> 3 & bit != 0)
    };
    path.ancestors().skip(1).all(|dir| host.files.followed(dir).is_none_or(|e| may(e, 1)))
        && host.files.followed(path).is_none_or(|e| may(e, 4))
}

fn read(host: &Host, path: &Path, user: &str) -> Result<Bytes, String> {
    if !may_read(host, path, user) {
        return Err(format!("open {}: permission denied", path.display()));
    }
    host.files.open(path)
}

/// Reads the CA file, and checks that the certificate and its key can be used.
fn read_ca(host: &Host, pair: &Pair, user: &str) -> Result<Option<Vec<u8>>, String> {
    let cert = &pair.cert;
    let key = &pair.key;
    if cert.as_os_str().is_empty() != key.as_os_str().is_empty() {
        let cert = cert.display();
        let key = key.display();
        return Err(format!("KeyFile and CertFile must both be present[key: {key}, cert: {cert}]"));
    }
    let ca = pair.ca_file.as_ref().map(|ca| read(host, ca, user)).transpose()?;
    if !cert.as_os_str().is_empty() {
        tls::fits(&read(host, cert, user)?, &read(host, key, user)?)?;
    }
    Ok(ca.map(|b| b.to_vec()))
}

fn check_data(host: &Host, dir: &Path, user: &str) -> Result<(), String> {
    let writes = |e: &Entry| user == "root" || (e.owner.user == user && e.mode & 0o200 != 0) || e.mode & 0o002 != 0;
    let (entry, what) = match host.files.followed(dir) {
        Some(entry) if entry.kind == Kind::Dir => (Some(entry), format!("open {}/.touch", dir.display())),
        Some(_) => return Err(format!("cannot access data directory: mkdir {}: not a directory", dir.display())),
        None => (dir.parent().and_then(|p| host.files.followed(p)), format!("mkdir {}", dir.display())),
    };
    let why = if host.files.writable().is_err() {
        "read-only file system"
    } else if !entry.is_some_and(writes) {
        "permission denied"
    } else if host.files.free == 0 {
        "no space left on device"
    } else {
        return Ok(());
    };
    Err(format!("cannot access data directory: {what}: {why}"))
}

/// Checks the settings of a member with an empty data directory, and returns its IDs.
fn bootstrap(world: &mut World, launch: &Launch, config: &Config) -> Result<StoredMember, String> {
    let name = &config.name;
    let own: Vec<String> = config.initial_cluster.iter().filter(|(n, _)| n == name).map(|(_, u)| u.clone()).collect();
    if own.is_empty() {
        return Err(format!("couldn't find local name {name:?} in the initial cluster configuration"));
    }
    let advertised = &config.advertise_peer;
    if let Some(missing) = own.iter().find(|u| !advertised.contains(u)) {
        let advertised = advertised.join(",");
        return Err(format!(
            "--initial-cluster has {name}={missing} but missing from --initial-advertise-peer-urls={advertised}"
        ));
    }
    if let Some(missing) = advertised.iter().find(|u| !own.contains(u)) {
        let own = own.join(",");
        return Err(format!(
            "--initial-advertise-peer-urls has {missing} but missing from --initial-cluster={name}={own}"
        ));
    }
    if config.existing {
        let identity = join_cluster(world, launch, config, &own)?;
        disk::join_empty(world, identity);
        return Ok(identity);
    }
    let cluster = Cluster::new(&config.token, &config.initial_cluster);
    let identity = StoredMember { cluster: cluster.id, member: member_id(&own, &config.token, None) };
    disk::start_empty(world, &launch.host, identity)?;
    world.etcd.clusters.entry(cluster.id).or_insert(cluster);
    Ok(identity)
}

/// Compares `--initial-cluster` with the member list of the running cluster, and returns the IDs of this member.
fn join_cluster(world: &World, launch: &Launch, config: &Config, own: &[String]) -> Result<StoredMember, String> {
    let mut others = config.initial_cluster.iter().filter(|(name, _)| *name != config.name);
    let cluster = others.find_map(|(_, url)| listening(world, launch, config, url));
    let cluster = cluster.and_then(|id| world.etcd.clusters.get(&id)).ok_or(
        "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs",
    )?;
    let wrong = |why: String| Err(format!("error validating peerURLs {}: {why}", go_members(cluster)));
    let names: BTreeSet<_> = config.initial_cluster.iter().map(|(name, _)| name).collect();
    if names.len() != cluster.members.len() {
        return wrong("member count is unequal".into());
    }
    let mut configured: Vec<&String> = config.initial_cluster.iter().map(|(_, url)| url).collect();
    configured.sort();
    let mut listed: Vec<&String> = cluster.members.values().flat_map(|m| &m.peer_urls).collect();
    listed.sort();
    if let Some((mine, theirs)) = configured.iter().zip(&listed).find(|(a, b)| a != b) {
        return wrong(format!(
            "unmatched member while checking PeerURLs ({mine:?}(resolved from {mine:?}) != {theirs:?}(resolved from {theirs:?}))"
        ));
    }
    let me = cluster.members.values().find(|m| m.peer_urls.iter().any(|u| own.contains(u)));
    me.map(|m| StoredMember { cluster: cluster.id, member: m.id }).ok_or_else(|| "member not found".to_owned())
}

/// Cluster of the member that answers at a peer URL, if both sides accept each other's certificate.
fn listening(world: &World, launch: &Launch, config: &Config, url: &str) -> Option<u64> {
    let (address, port) = resolved(world, url)?;
    let target = world.hosts.values().find(|h| h.address == address && h.power == Power::Up && h.lets_in(port))?;
    let (process, _) = world.etcd.listener(&target.name, port).filter(|(_, peer)| *peer)?;
    let me = world.hosts.get(&launch.host)?;
    let shown = me.files.read(&config.peer.cert).ok()?;
    let accepted = process.config.peer.ca.as_ref().is_none_or(|ca| is_signed_by(&shown, ca));
    let named = wrong_name(&shown, me.address, true).is_none();
    let served = target.files.read(&process.config.peer.cert).ok()?;
    let trusted = config.peer.ca.as_ref().is_none_or(|ca| is_signed_by(&served, ca));
    (accepted && named && trusted).then_some(process.cluster)
}

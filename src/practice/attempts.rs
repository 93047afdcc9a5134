//! Manual actions of an engineer on the simulated cluster: they prepare a drill, fix its fault, or make it worse.

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::Deserialize;

use super::{
    Fault, Practice,
    clock::{Clock, epoch_ms},
    etcd::{
        model,
        rules::{Asked, add, remove},
    },
    files::{Entry, Errno, Files, Kind},
    kube::{docker, process},
    units,
    world::World,
};
use crate::{
    cluster::{Cluster, HostName, url},
    pki::{CertInfo, PrivateKey, Reissue, reissue},
    remote::op::{Owner, UnitVerb},
};

/// Step size of [`Practice::pass`], in simulated time.
const STEP: Duration = Duration::from_millis(500);

/// Manual action.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Attempt {
    /// Fixes a fault as an engineer would: reissues the certificate, frees disk space, switches the host on.
    Fix { of: Fault },
    /// Causes a fault, as a mistake of the engineer would.
    Strike { of: Fault },
    /// `systemctl VERB` for the etcd unit.
    Etcd { host: String, verb: UnitVerb },
    /// `systemctl restart UNIT`.
    Unit { host: String, unit: String },
    /// `kubectl delete pod` for the Calico agent on a host. Its DaemonSet creates a new one.
    Agent { host: String },
    /// `docker restart` for the control plane containers on a master, so that they read their files again. Not etcd.
    StaticPods { host: String },
    /// `docker exec nginx-proxy nginx -s reload`: reads the mounted file again, which may still be the old one.
    ProxyReload { host: String },
    /// `docker restart nginx-proxy`.
    Proxy { host: String },
    /// `etcdctl member add`, as a voter with this address in its peer URL.
    MemberAdd { address: IpAddr },
    /// `etcdctl member remove` for the member with this address in its peer URL.
    MemberRemove { address: IpAddr },
    /// `banister restore` on the only master that is left.
    Restore { host: String },
    /// Renews the expired certificates below a directory on all hosts, with the CAs of the first master.
    Renew { below: PathBuf },
    /// Replaces text in a file, and keeps its owner and mode.
    Replace { host: String, path: PathBuf, from: String, to: String },
    /// Removes a file or a directory tree.
    Remove { host: String, path: PathBuf },
    /// `chown`. The owner is the name of both the user and the group.
    Owner { host: String, path: PathBuf, owner: String },
}

impl Practice {
    /// Advances simulated time at once, without waiting.
    pub fn pass(&self, time: Duration) {
        self.with(|world| {
            let end = world.clock.now() + time;
            while world.clock.now() < end {
                world.clock = Clock::from(world.clock.now() + STEP, world.clock.speed());
                world.settle();
            }
        });
    }

    /// Performs an action that the trainee chose.
    ///
    /// # Errors
    /// The message of etcd, systemd or the file system.
    pub fn attempt(&self, attempt: &Attempt) -> Result<(), String> {
        self.with(|world| attempt.run(world, &self.cluster))
    }

    /// Reads a text file, named `HOST:PATH`.
    pub fn read_text(&self, file: &str) -> Result<String, String> {
        let (host, path) = file.split_once(':').unwrap_or((file, ""));
        self.with(|w| w.hosts.get(&HostName::new(host)).and_then(|h| h.files.text(path)))
            .ok_or_else(|| format!("{file}: no such file, or no text"))
    }

    /// Writes a text file, named `HOST:PATH`. An existing file keeps its owner and mode; a new one belongs to root.
    pub fn write_text(&self, file: &str, text: &str) -> Result<(), String> {
        self.change(file, |files, path| {
            let old = files.entry(path).map(|e| (e.mode, e.owner.clone()));
            let (mode, owner) = old.unwrap_or_else(|| (0o644, Owner::root()));
            files.put(path, text.to_owned().into(), mode, owner)
        })
    }

    /// Removes a file, named `HOST:PATH`.
    pub fn remove_file(&self, file: &str) -> Result<(), String> {
        self.change(file, Files::remove)
    }

    fn change(&self, file: &str, change: impl Fn(&mut Files, &Path) -> Result<(), Errno>) -> Result<(), String> {
        let (host, path) = file.split_once(':').unwrap_or((file, ""));
        self.with(|w| {
            let host = w.hosts.get_mut(&HostName::new(host)).ok_or("no such host")?;
            change(&mut host.files, Path::new(path)).map_err(Errno::words)
        })
        .map_err(|why| format!("{file}: {why}"))
    }
}

impl Attempt {
    fn run(&self, world: &mut World, cluster: &Cluster) -> Result<(), String> {
        let now = world.clock.now();
        let cannot = |path: &Path, e: Errno| format!("{}: {}", path.display(), e.words());
        match self {
            Self::Fix { of } => of.fix(world, cluster),
            Self::Strike { of } => of.strike(world, cluster),
            Self::Etcd { host, verb: UnitVerb::Restart } => {
                systemctl(world, host, UnitVerb::Stop, &cluster.usual_layout().etcd.unit)?;
                // The other members notice the stop.
                world.settle();
                systemctl(world, host, UnitVerb::Start, &cluster.usual_layout().etcd.unit)?;
            }
            Self::Etcd { host, verb } => systemctl(world, host, *verb, &cluster.usual_layout().etcd.unit)?,
            Self::Unit { host, unit } => systemctl(world, host, UnitVerb::Restart, unit)?,
            Self::Agent { host } => {
                for store in world.kube.stores.values_mut() {
                    store.end_agents(now, |agent| agent.host.as_str() == host);
                }
            }
            Self::StaticPods { host } => process::restart(world, &HostName::new(host), |p| p.program() != "etcd"),
            Self::ProxyReload { host } => docker::reload(world, &HostName::new(host)),
            Self::Proxy { host } => docker::restart(world, &HostName::new(host)),
            Self::MemberAdd { address } => {
                let urls = [url(*address, cluster.ports.etcd_peer)];
                let etcd = world.etcd.clusters.values_mut().next().ok_or("etcd does not run")?;
                let asked = ask_leader(etcd, &world.etcd.processes, now)?;
                add(etcd, &urls, false, asked, 2).map_err(|status| status.message().to_owned())?;
            }
            Self::MemberRemove { address } => {
                let url = url(*address, cluster.ports.etcd_peer);
                let is_member = |m: &&model::Member| m.peer_urls.contains(&url);
                let mut clusters = world.etcd.clusters.values_mut();
                let found = clusters.find_map(|c| Some((c.members.values().find(is_member)?.id, c)));
                let (id, etcd) = found.ok_or("etcdserver: member not found")?;
                let asked = ask_leader(etcd, &world.etcd.processes, now)?;
                remove(etcd, id, asked).map_err(|status| status.message().to_owned())?;
            }
            Self::Restore { host } => {
                super::restored::restore(world, cluster, cluster.node(&HostName::new(host)).ok_or("no such host")?)?;
            }
            Self::Renew { below } => renew(world, cluster, below).ok_or("no master")?,
            Self::Replace { host, path, from, to } => {
                let files = files(world, host)?;
                let text = files.text(path).filter(|text| text.contains(from));
                let (Some(text), Some(mut entry)) = (text, files.entry(path).cloned()) else {
                    return Err(format!("{host}:{}: there is no {from} in it", path.display()));
                };
                entry.kind = Kind::File(text.replace(from, to).into());
                files.lay(path, entry);
            }
            Self::Remove { host, path } => files(world, host)?.remove(path).map_err(|e| cannot(path, e))?,
            Self::Owner { host, path, owner } => {
                let files = files(world, host)?;
                let mode = files.entry(path).map(|e| e.mode).ok_or("No such file or directory")?;
                files.set(path, mode, &Owner::both(owner)).map_err(|e| cannot(path, e))?;
            }
        }
        Ok(())
    }
}

fn renew(world: &mut World, cluster: &Cluster, below: &Path) -> Option<()> {
    let files = &world.hosts.get(&cluster.masters.keep.first()?.name)?.files;
    let with_key = |path: &PathBuf| {
        Some((files.read(path).ok()?, PrivateKey::from_pem(&files.read(&path.with_extension("key")).ok()?).ok()?))
    };
    let paths = files.below(&cluster.usual_layout().kube.pki).map(|(path, _)| path);
    let cas: Vec<_> = paths.filter(|path| path.to_string_lossy().ends_with("ca.crt")).filter_map(with_key).collect();
    let now = epoch_ms() / 1000;
    let sign = |cert: &[u8]| {
        let sans = &CertInfo::from_pem(cert).ok().filter(|old| !old.valid_at(now))?.sans;
        cas.iter().find_map(|(ca, ca_key)| {
            reissue(&Reissue { cert, ca, ca_key, sans, new_key: None, lifetime_days: None, now }).ok()
        })
    };
    for host in world.hosts.values_mut() {
        let all: Vec<_> = host.files.below(below).map(|(path, entry)| (path.clone(), entry.clone())).collect();
        for (path, entry) in all {
            let Kind::File(old) = &entry.kind else { continue };
            if let Some(new) = with_new_certificate(&String::from_utf8_lossy(old), &|cert| Some(sign(cert)?.pem)) {
                host.files.lay(&path, Entry { kind: Kind::File(new.into()), mtime: now, ..entry });
            }
        }
    }
    Some(())
}

/// A PEM file or a kubeconfig, with the certificate that `sign` returns for its own.
fn with_new_certificate(text: &str, sign: &dyn Fn(&[u8]) -> Option<String>) -> Option<String> {
    const END: &str = "-----END CERTIFICATE-----";
    if let Some(from) = text.find("-----BEGIN CERTIFICATE-----") {
        let old = text.get(from..text.find(END)? + END.len())?;
        return Some(text.replacen(old, sign(old.as_bytes())?.trim_end(), 1));
    }
    let kubeconfig: serde_json::Value = serde_yaml::from_str(text).ok()?;
    let old = kubeconfig["users"][0]["user"]["client-certificate-data"].as_str()?;
    let pem = String::from_utf8(STANDARD.decode(old).ok()?).ok()?;
    Some(text.replacen(old, &STANDARD.encode(with_new_certificate(&pem, sign)?), 1))
}

fn systemctl(world: &mut World, host: &str, verb: UnitVerb, unit: &str) -> Result<(), String> {
    let (status, stderr) = units::systemctl(world, &HostName::new(host), verb, unit);
    if status == 0 { Ok(()) } else { Err(stderr.trim().to_owned()) }
}

fn files<'a>(world: &'a mut World, host: &str) -> Result<&'a mut Files, String> {
    Ok(&mut world.hosts.get_mut(&HostName::new(host)).ok_or("no such host")?.files)
}

/// Request to the leader of etcd.
fn ask_leader(etcd: &model::Cluster, processes: &[model::Process], now: Duration) -> Result<Asked, String> {
    let version = processes.first().map(|p| p.version).ok_or("etcd does not run")?;
    Ok(Asked { at: etcd.leader.ok_or("etcdserver: no leader")?, version, now })
}

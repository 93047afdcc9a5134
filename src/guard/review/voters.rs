//! Rule 2: a member of etcd keeps its data, files and network, and a voter stops only if quorum holds and the question said so.

use std::path::{Path, PathBuf};

use super::Review;
use crate::{
    cluster::{EtcdLayout, EtcdPair, HostName, Installed, KubeLayout, Role, is_named_after, quorum},
    guard::{GuardError, Impact, MemberKey, Rule, Thing},
    inspect::{
        POD_PROGRAMS,
        kubeadm::{CONTROL_PLANE, PATCHES, manifest},
        read_running,
    },
    remote::{
        etcd::{Alarm, Member, Membership, wal::StoredMember},
        op::{Effect, Service},
        script::processes::Program,
    },
};

/// Units that end all containers when they stop.
const RUNTIMES: [&str; 3] = ["containerd", "docker", "crio"];

/// What an effect does to the etcd on its host.
enum Harm {
    /// It loses this file, or anything else that it needs for its next start.
    Loses(String),
    Stops,
    Restarts,
}

/// The files without which etcd cannot start as the same member.
fn needed(etcd: &EtcdLayout) -> Vec<PathBuf> {
    let mut paths = vec![etcd.data.join("member"), etcd.ca(), etcd.config.clone()];
    paths.extend([EtcdPair::Server, EtcdPair::Peer].into_iter().flat_map(|pair| [etcd.cert(pair), etcd.key(pair)]));
    paths.extend(etcd.config_file.clone());
    paths.extend(etcd.wal.clone());
    match etcd.manifest() {
        Some(manifest) => paths.push(manifest.clone()),
        None => paths.extend([etcd.unit_file.clone(), etcd.bin.join("etcd")]),
    }
    paths
}

/// Whether this is the manifest of another pod than kubeadm's. One such as kube-vip must stop before the apiserver does.
fn is_further_pod(kube: &KubeLayout, path: &Path) -> bool {
    kube.installed == Installed::Kubeadm
        && path.parent() == Some(kube.manifests.as_path())
        && POD_PROGRAMS.into_iter().all(|program| manifest(kube, program) != path)
}

pub(super) fn overlap(one: &Path, other: &Path) -> bool {
    one.starts_with(other) || other.starts_with(one)
}

fn other_healthy_voters(seen: &Membership, member: &Member, removed: &[u64]) -> usize {
    let others = seen.members.iter().filter(|m| !m.learner && m.id != member.id && !removed.contains(&m.id));
    others.filter(|m| m.in_quorum()).count()
}

fn fix_unhealthy(seen: &Membership) -> String {
    let down: Vec<_> = seen.members.iter().filter(|m| !m.learner && !m.in_quorum()).map(|m| m.name.as_str()).collect();
    if down.is_empty() {
        return tr!("add a master first: with one voter, etcd cannot tolerate a failure"
            | "add a master first: with {n} voters, etcd cannot tolerate a failure" % seen.voters().total);
    }
    tr!("fix {member} first (check its journal), then run again", member = down.join(", "))
}

impl Review<'_> {
    async fn membership(&mut self) -> Result<Membership, String> {
        if self.members.is_none() {
            self.members = Some(self.site.etcd.look().await.map_err(|error| error.to_string()));
        }
        self.members.clone().unwrap_or_else(|| Err(String::new()))
    }

    fn harm(&self, host: &HostName, effect: &Effect) -> Option<Harm> {
        let etcd = &self.site.cluster.layout(host).etcd;
        if let Some(path) = self.taken_away(host, effect) {
            let is_needed = needed(etcd).iter().any(|needed| overlap(needed, path));
            return is_needed.then(|| Harm::Loses(path.display().to_string()));
        }
        let in_pod = etcd.is_pod();
        let is_etcd = |service: &Service| match service {
            Service::Unit(unit) => !in_pod && *unit == etcd.unit,
            Service::Pod(program) => *program == Program::Etcd,
            Service::AllPods => in_pod,
            Service::Container(_) | Service::Balancer(_) => false,
            Service::Network | Service::Host => true,
        };
        let runs_pods = |unit: &String| {
            *unit == self.site.cluster.layout(host).kube.kubelet_unit() || RUNTIMES.contains(&unit.as_str())
        };
        match effect {
            Effect::Stops(Service::Unit(unit)) if in_pod && runs_pods(unit) => Some(Harm::Stops),
            Effect::Stops(service) if is_etcd(service) => Some(Harm::Stops),
            Effect::Restarts(service) if is_etcd(service) => Some(Harm::Restarts),
            Effect::RemovesUser(user) if !in_pod && *user == etcd.user => {
                Some(Harm::Loses(tr!("the user {user}", user)))
            }
            Effect::Renames if self.terms.is_undo => Some(Harm::Loses(trs!("its hostname").into())),
            Effect::Writes { path, .. } if Some(path) == etcd.manifest() => Some(Harm::Restarts),
            Effect::Restores { path, backup } if Some(path) == etcd.manifest() => {
                self.state(host, backup).sum.map(|_| Harm::Restarts)
            }
            _ => None,
        }
    }

    /// The member of a host: the one in its data directory, or else the one at its address. An error if the host has data,
    /// and the member list cannot be read.
    async fn member_on(&mut self, host: &HostName) -> Result<Result<Option<Member>, String>, GuardError> {
        let data = self.remote.on(host).etcd_data(&self.site.cluster.layout(host).etcd).await?;
        let stored = data.as_ref().and_then(|data| data.member);
        let seen = match self.membership().await {
            Ok(seen) => seen,
            Err(why) => return Ok(if data.is_some() { Err(why) } else { Ok(None) }),
        };
        let by_id = |m: &&Member| stored == Some(StoredMember { cluster: seen.cluster_id, member: m.id });
        // Steps prepare the host of a member that has not started. For an undo, another run or a person is joining it.
        let by_place = |m: &&Member| (m.started() || self.terms.is_undo) && self.host_of(m).as_ref() == Some(host);
        let by_name = |m: &&Member| data.is_some() && stored.is_none() && m.name == host.as_str();
        let mut staying = seen.members.iter().filter(|m| !self.judged.removed.contains(&m.id));
        let found = staying.clone().find(by_id).or_else(|| staying.find(|m| by_place(m) || by_name(m)));
        Ok(Ok(found.cloned()))
    }

    fn host_of(&self, member: &Member) -> Option<HostName> {
        let cluster = &self.site.cluster;
        let by_url = cluster.hosts().find(|node| member.peer_urls.contains(&cluster.peer_url(node)));
        member.host.clone().or_else(|| Some(by_url?.name.clone()))
    }

    pub(super) async fn check_voter(&mut self, host: &HostName, effect: &Effect) -> Result<(), GuardError> {
        self.note_stop(host, effect);
        let Some(harm) = self.harm(host, effect) else { return self.check_master(host, effect).await };
        if self.check_replaced(host, effect).await? {
            return Ok(());
        }
        let member = match self.member_on(host).await? {
            Ok(None) => return Ok(()),
            Ok(Some(member)) => member,
            // Without quorum, a restart can only help.
            Err(_) if matches!(harm, Harm::Restarts) => return Ok(()),
            Err(why) => {
                let found = tr!("{host} has etcd's data, and the member list cannot be read: {why}", host, why);
                self.refuse(Rule::WholeVoters.broken(Some(host), &found, trs!("fix etcd first, then run again")));
                return Ok(());
            }
        };
        let id = format!("{:x}", member.id);
        let found = match harm {
            Harm::Loses(what) => tr!("{host} is an etcd member, and would lose {what}", host, what),
            Harm::Stops | Harm::Restarts if member.learner => return Ok(()),
            Harm::Restarts if !member.in_quorum() => return Ok(()),
            Harm::Restarts if self.terms.stops_etcd.contains(host) && self.terms.announces_pause => {
                self.check_pause(member.id, &[]).await;
                return Ok(());
            }
            Harm::Stops | Harm::Restarts if self.terms.stops_etcd.contains(host) => {
                self.check_quorum_without(host, &member).await;
                return Ok(());
            }
            Harm::Stops | Harm::Restarts => tr!("{host} is a voter, and its etcd would stop", host),
        };
        self.refuse(Rule::WholeVoters.broken(Some(host), &found, self.how_to_remove(host, &id)));
        Ok(())
    }

    fn how_to_remove(&self, host: &HostName, id: &str) -> String {
        if self.site.cluster.node(host).is_some_and(|node| node.role == Role::Removed) {
            return tr!("check `etcdctl member list`; remove it with `etcdctl member remove {id}`, then run again", id);
        }
        tr!("keep {host} as it is, or remove it with `remove: true` in the cluster file and `banister apply`", host)
    }

    async fn check_quorum_without(&mut self, host: &HostName, member: &Member) {
        let Ok(seen) = self.membership().await else { return };
        let removed: Vec<_> = self.judged.removed.iter().copied().collect();
        let voters = seen.members.iter().filter(|m| !m.learner && !removed.contains(&m.id)).count();
        if other_healthy_voters(&seen, member, &removed) < quorum(voters) {
            let found =
                tr!("etcd would have no quorum while {host} is stopped: {now}", host, now = seen.voters().sentence());
            self.refuse(Rule::WholeVoters.broken(Some(host), &found, fix_unhealthy(&seen)));
        }
    }

    /// One or two voters have no quorum without each other. They pause only if all are healthy, and the question said so.
    /// While a full etcd has quorum, the `absent` ones need not be healthy: it refuses all writes anyway.
    pub(super) async fn check_pause(&mut self, id: u64, absent: &[u64]) {
        let seen = match self.membership().await {
            Ok(seen) => seen,
            Err(why) => {
                return self.refuse(Rule::WholeVoters.broken(None, &why, trs!("fix etcd first, then run again")));
            }
        };
        let Some(member) = seen.by_id(id).filter(|member| !member.learner) else { return };
        let voters = seen.voters();
        let is_full = voters.margin() >= 0 && seen.alarms.iter().any(Alarm::is_no_space);
        let is_fine = |m: &Member| m.learner || m.in_quorum() || (is_full && absent.contains(&m.id));
        let is_approved = self.terms.announces_pause && seen.members.iter().all(is_fine);
        if !is_approved && other_healthy_voters(&seen, member, &[]) < quorum(voters.total) {
            let found =
                tr!("etcd would have no quorum without {name}: {now}", name = member.name, now = voters.sentence());
            self.refuse(Rule::WholeVoters.broken(None, &found, fix_unhealthy(&seen)));
        }
    }

    /// Notes a removal for the impacts after it. Refuses it if the other voters have no quorum.
    pub(super) async fn check_removal(&mut self, key: &MemberKey) {
        let Ok(seen) = self.membership().await else { return };
        let Some(member) = key.find(&seen) else { return };
        let removed: Vec<_> = self.judged.removed.iter().copied().collect();
        let left = seen.members.iter().filter(|m| !m.learner && m.id != member.id && !removed.contains(&m.id)).count();
        // During an election, no member counts as healthy. The action waits for its end, and counts again.
        if !member.learner && seen.leader().is_some() && other_healthy_voters(&seen, member, &removed) < quorum(left) {
            let found = tr!(
                "etcd would have no quorum without {name}: {now}",
                name = member.name,
                now = seen.voters().sentence()
            );
            self.refuse(Rule::WholeVoters.broken(None, &found, fix_unhealthy(&seen)));
        }
        self.judged.removed.insert(member.id);
        self.judged.leaving.extend(self.host_of(member));
    }

    fn note_stop(&mut self, host: &HostName, effect: &Effect) {
        let kube = &self.site.cluster.layout(host).kube;
        let stops = match effect {
            Effect::Stops(Service::Unit(unit)) => {
                *unit == kube.kubelet_unit() || Some(unit) == kube.units.apiserver.as_ref()
            }
            Effect::Stops(service) => *service == Service::AllPods,
            _ => false,
        };
        if stops {
            self.judged.stopped.insert(host.clone());
        }
    }

    /// Whether a file is a copy of another member's certificate or key, which nothing on this host uses.
    fn is_spare_copy(&self, host: &HostName, path: &Path) -> bool {
        let cluster = &self.site.cluster;
        let etcd = &cluster.layout(host).etcd;
        path.starts_with(&etcd.pki)
            && etcd.files.all().all(|used| used != path)
            && cluster.etcd().all().any(|other| other.name != *host && is_named_after(path, &other.name))
    }

    /// An undo takes nothing from a master that serves, because another run or a person has finished adding it.
    async fn check_master(&mut self, host: &HostName, effect: &Effect) -> Result<(), GuardError> {
        if !self.terms.is_undo || self.judged.stopped.contains(host) || self.judged.leaving.contains(host) {
            return Ok(());
        }
        // The undo of a restore has its own rule, which refuses it if the apiserver is ready.
        let undoes_restore = |impact: &Impact| matches!(impact, Impact::ReplacesEtcd(crate::guard::Replacement::Undo { host: first, .. }) if first == host);
        if matches!(effect, Effect::Moves(_)) && self.terms.impacts.iter().any(undoes_restore) {
            return Ok(());
        }
        let is_of_balancer = |path: &Path| {
            let reloads = Effect::Restarts(Service::Balancer(path.to_owned()));
            self.terms.impacts.contains(&Impact::OnHost(host.clone(), reloads))
        };
        let kube = &self.site.cluster.layout(host).kube;
        // Only an upgrade reads a patch.
        let is_needed = |path: &&Path| {
            !path.starts_with(PATCHES)
                && !is_of_balancer(path)
                && !self.is_spare_copy(host, path)
                && !is_further_pod(kube, path)
        };
        let what = match self.taken_away(host, effect).filter(is_needed) {
            Some(path) if !Thing::file(host, path).is_live() => path.display().to_string(),
            None if *effect == Effect::Uninstalls => trs!("its packages").into(),
            _ => return Ok(()),
        };
        // Its apiserver may be down only because its etcd is.
        if !read_running(&self.remote, host).await?.iter().any(|c| CONTROL_PLANE.contains(&c.program)) {
            return Ok(());
        }
        if let Ok(Some(member)) = self.member_on(host).await? {
            let found = tr!("{host} is an active master, and would lose {what}", host, what);
            self.refuse(Rule::WholeVoters.broken(
                Some(host),
                &found,
                self.how_to_remove(host, &format!("{:x}", member.id)),
            ));
        } else if self.site.cluster.node(host).is_some_and(|node| node.role == Role::New)
            && let Err(why) = self.membership().await
        {
            let found = tr!("{host} runs a control plane, and the member list cannot be read: {why}", host, why);
            self.refuse(Rule::WholeVoters.broken(Some(host), &found, trs!("fix etcd first, then run again")));
        }
        Ok(())
    }
}

//! Reads the member list and the status of each member.

use std::{
    net::IpAddr,
    sync::atomic::Ordering,
    time::{Duration, Instant},
};

use etcd_client::{AlarmAction, AlarmType, Client};
use futures::{StreamExt as _, future::join_all, stream::FuturesUnordered};
use tonic::transport::Uri;

use super::{Alarm, Differing, EtcdApi, EtcdError, Member, MemberStatus, Membership, Refusal, Version};
use crate::{
    cluster::HostName,
    remote::{Route, Target, clean},
};

/// Key to read for the quorum check, the same as in etcdctl's health check. It need not exist.
pub(super) const HEALTH_KEY: &str = "health";

/// Pause before different member lists are read again: a change may have happened between the first reads.
const AGAIN: Duration = Duration::from_millis(500);

/// Time for a member that is removed, and has not answered the preflight check.
const STILL_DEAD: Duration = Duration::from_millis(100);

impl EtcdApi {
    /// Reads the member list from every existing master, and the status from each member. If the lists differ, reads
    /// them once more and returns the list that most masters agree on.
    ///
    /// Without quorum, the list is the one that a single member remembers. The members then have an error that says so,
    /// and none of them counts as healthy.
    pub async fn look(&self) -> Result<Membership, EtcdError> {
        self.check_certificate().await?;
        let mut asking: FuturesUnordered<_> = self.access.existing.iter().map(|host| self.list(host)).collect();
        let mut lists = Vec::<Listed>::new();
        let mut tried = Vec::new();
        while !lists.iter().any(Listed::has_quorum)
            && let Some(answer) = asking.next().await
        {
            match answer {
                Ok(listed) => lists.push(listed),
                Err(e) => tried.push(e),
            }
        }
        let Some(first) = lists.iter().find(|l| l.has_quorum()).or(lists.first()) else {
            // With TLS 1.3, a refusal looks like a lost connection.
            let refused = tried.iter().any(|e| matches!(e, EtcdError::Tls { .. } | EtcdError::Lost { .. }));
            self.refused.store(refused, Ordering::SeqCst);
            return Err(EtcdError::NoAnswer { tried });
        };
        // Ask the members while the other lists arrive, so that a slow master causes no extra delay.
        let others =
            asking.take_until(tokio::time::sleep(self.answer_within)).filter_map(|l| std::future::ready(l.ok()));
        let (seen, others) = tokio::join!(self.members(first), others.collect::<Vec<_>>());
        let seen = seen?;
        lists.extend(others);
        if compare(&lists).is_none_or(|(_, differing)| differing.is_empty()) {
            return Ok(seen);
        }
        tokio::time::sleep(AGAIN).await;
        let again = join_all(self.access.existing.iter().map(|host| self.list(host))).await;
        let mut again: Vec<_> = again.into_iter().filter_map(Result::ok).collect();
        // If a master does not answer the second time, its first list counts.
        lists.retain(|old| again.iter().all(|new| new.by != old.by));
        again.extend(lists);
        match compare(&again) {
            Some((most, differing)) => Ok(Membership { differing, ..self.members(most).await? }),
            None => Ok(seen),
        }
    }

    /// Returns the members of a list, each with its status.
    async fn members(&self, list: &Listed) -> Result<Membership, EtcdError> {
        let asked = self.route(&list.by)?;
        let members = join_all(list.members.iter().map(|m| self.member(m, &asked, list.no_quorum.as_deref()))).await;
        let alarms = self.alarms(&members, &asked, list.has_quorum()).await;
        let cluster_id = list.cluster_id;
        let asked = list.by.clone();
        Ok(Membership { cluster_id, asked, members, alarms, differing: Vec::new() })
    }

    /// Reads the member list from one host. A member before 3.5 answers from its own memory, and the client library
    /// asks later ones to do the same. So a linearizable read comes first: it shows that the member has contact with a
    /// quorum.
    async fn list(&self, host: &HostName) -> Result<Listed, EtcdError> {
        let route = self.route(host)?;
        let wait = self.answer_within;
        let read = self.ask(&route, trs!("a read"), wait, |mut c| async move { c.get(HEALTH_KEY, None).await }).await;
        let no_quorum = match read {
            // For this read, etcd checks permissions only after it has reached a quorum.
            Ok(_) | Err(EtcdError::Refused { reason: Refusal::NoPermission, .. }) => None,
            Err(e @ (EtcdError::Refused { .. } | EtcdError::Timeout { .. })) => Some(e.to_string()),
            Err(e) => return Err(e),
        };
        let list = self.ask(&route, "member list", wait, |mut c| async move { c.member_list().await }).await?;
        let cluster_id = list.header().map_or(0, etcd_client::ResponseHeader::cluster_id);
        Ok(Listed { by: host.clone(), cluster_id, members: list.members().to_vec(), no_quorum })
    }

    async fn member(&self, member: &etcd_client::Member, asked: &Route, no_quorum: Option<&str>) -> Member {
        let cleaned = |urls: &[String]| urls.iter().map(|u| clean::line(u)).collect::<Vec<_>>();
        let peer_urls = cleaned(member.peer_urls());
        let client_urls = cleaned(member.client_urls());
        let host = self.host_of(member.id(), &peer_urls, &client_urls).await;
        let name = clean::line(member.name());
        let status = if name.is_empty() {
            Err(trs!("has never started").to_owned())
        } else {
            match self.route_to(host.as_ref(), &client_urls, asked) {
                Ok(route) if self.access.dead.contains(&member.id()) => {
                    let status = crate::remote::timeout(STILL_DEAD, self.status(&route, no_quorum)).await;
                    status.ok().and_then(Result::ok).ok_or_else(|| trs!("no response").to_owned())
                }
                Ok(route) => {
                    let mut status = self.status(&route, no_quorum).await;
                    if status.is_err() && self.access.leaving.contains(&route.via) {
                        status = self.status(&Route { via: asked.via.clone(), ..route }, no_quorum).await.or(status);
                    }
                    status.map_err(|e| e.to_string())
                }
                Err(why) => Err(why),
            }
        };
        Member { id: member.id(), name, peer_urls, client_urls, learner: member.is_learner(), host, status }
    }

    /// Finds the host that a member runs on: the host with its peer address. If its peer URLs contain only names, finds
    /// the host with its client address, or else the host whose etcd has this id.
    async fn host_of(&self, id: u64, peer_urls: &[String], client_urls: &[String]) -> Option<HostName> {
        let host_at = |urls: &[String]| {
            urls.iter().filter_map(|u| address_of(u)).find_map(|(ip, _)| self.access.host_at(ip)).cloned()
        };
        if peer_urls.iter().any(|u| address_of(u).is_some()) {
            return host_at(peer_urls);
        }
        if let Some(host) = host_at(client_urls) {
            return Some(host);
        }
        let asking = self.access.addresses.keys().map(|host| async move {
            let route = self.route(host).ok()?;
            let status = self.ask(&route, "status", self.answer_within, |mut c| async move { c.status().await }).await;
            (status.ok()?.header()?.member_id() == id).then(|| host.clone())
        });
        join_all(asking).await.into_iter().flatten().next()
    }

    /// Connects from the member's own host if it is a known one, else from the host that gave the list.
    pub(super) fn route_to(
        &self,
        host: Option<&HostName>,
        client_urls: &[String],
        asked: &Route,
    ) -> Result<Route, String> {
        if let Some(host) = host {
            return self.route(host).map_err(|e| e.to_string());
        }
        let known = client_urls.iter().find_map(|url| address_of(url)).filter(|(ip, _)| !ip.is_loopback());
        let (address, port) =
            known.ok_or(trs!("it is not on a host in the cluster file, and its client URLs have no IP address"))?;
        Ok(Route { via: asked.via.clone(), target: Target { address, port } })
    }

    async fn status(&self, route: &Route, no_quorum: Option<&str>) -> Result<MemberStatus, EtcdError> {
        let asked = Instant::now();
        let status = self.ask(route, "status", self.answer_within, |mut c| async move { c.status().await }).await?;
        let errors = status.errors().iter().map(|e| clean::line(e.trim()));
        let errors = errors.chain(no_quorum.map(|why| tr!("no quorum: {why}", why))).collect();
        Ok(MemberStatus {
            version: clean::line(status.version()),
            leader: status.leader(),
            revision: status.header().map_or(0, etcd_client::ResponseHeader::revision),
            raft_index: status.raft_index(),
            db_size: status.db_size(),
            db_in_use: reported(status.raft_used_db_size()),
            quota: reported(status.db_size_quota()),
            errors,
            latency: asked.elapsed(),
        })
    }

    /// Returns the active alarms. Since 3.4, they are part of a member's status. A separate request goes through the
    /// raft log, so only older versions get one.
    async fn alarms(&self, members: &[Member], asked: &Route, quorum: bool) -> Vec<Alarm> {
        let statuses = || members.iter().filter_map(|m| m.status.as_ref().ok());
        let old = statuses().any(|s| Version::parse(&s.version).is_none_or(|v| !v.has_learners()));
        let mut alarms: Vec<_> = statuses().flat_map(|s| &s.errors).filter_map(|e| alarm_in(e)).collect();
        if old && quorum {
            let asking = |mut c: Client| async move { c.alarm(AlarmAction::Get, AlarmType::None, None).await };
            if let Ok(answer) = self.ask(asked, "alarm list", self.answer_within, asking).await {
                for alarm in answer.alarms() {
                    alarms.push(Alarm { member: alarm.member_id(), kind: alarm.alarm().as_str_name().into() });
                }
            }
        }
        alarms.sort();
        alarms.dedup();
        alarms
    }
}

/// A field that an older version lacks reads as 0.
fn reported(bytes: i64) -> Option<u64> {
    u64::try_from(bytes).ok().filter(|bytes| *bytes > 0)
}

/// Parses `memberID:10501334649042878790 alarm:NOSPACE`, the text format of protobuf.
pub(super) fn alarm_in(error: &str) -> Option<Alarm> {
    let field = |name: &str| error.split_whitespace().find_map(|word| word.strip_prefix(name));
    Some(Alarm { member: field("memberID:")?.parse().ok()?, kind: field("alarm:")?.to_owned() })
}

/// Parses the address and port of `https://10.10.33.37:2380`; returns `None` for a name.
fn address_of(url: &str) -> Option<(IpAddr, u16)> {
    let uri: Uri = url.parse().ok()?;
    let host = uri.host()?.trim_start_matches('[').trim_end_matches(']');
    Some((host.parse().ok()?, uri.port_u16()?))
}

// ---- differences between the member lists of the masters ----------------------------------------------------------

/// Member list of one master.
struct Listed {
    by: HostName,
    cluster_id: u64,
    members: Vec<etcd_client::Member>,
    /// Why the member that gave this list has no quorum; `None` if it has one.
    no_quorum: Option<String>,
}

/// Fields of a member that are the same in every list.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Entry<'a> {
    id: u64,
    peer_urls: Vec<&'a str>,
    learner: bool,
}

impl Listed {
    fn has_quorum(&self) -> bool {
        self.no_quorum.is_none()
    }

    fn entries(&self) -> Vec<Entry<'_>> {
        let mut entries = Vec::new();
        for member in &self.members {
            let mut peer_urls: Vec<_> = member.peer_urls().iter().map(String::as_str).collect();
            peer_urls.sort_unstable();
            entries.push(Entry { id: member.id(), peer_urls, learner: member.is_learner() });
        }
        entries.sort_unstable();
        entries
    }

    fn same(&self, other: &Self) -> bool {
        self.cluster_id == other.cluster_id && self.entries() == other.entries()
    }
}

/// Returns the list that most masters agree on (the first one if there are several), and each master with a different
/// list. A list from a member without quorum may be old, so it counts only if there are no others.
fn compare(lists: &[Listed]) -> Option<(&Listed, Vec<Differing>)> {
    let quorum = lists.iter().any(Listed::has_quorum);
    let counting: Vec<_> = lists.iter().filter(|l| l.has_quorum() == quorum).collect();
    let givers = |list: &&&Listed| counting.iter().filter(|l| l.same(list)).count();
    // `max_by_key` returns the last maximum, so this goes through the lists in reverse.
    let most = *counting.iter().rev().max_by_key(givers)?;
    let differing = counting.iter().filter(|l| !l.same(most)).map(|l| Differing {
        host: l.by.clone(),
        from: most.by.clone(),
        what: clean::line(&difference(l, most)),
    });
    Some((most, differing.collect()))
}

/// Describes the first difference.
fn difference(list: &Listed, most: &Listed) -> String {
    if list.cluster_id != most.cluster_id {
        return tr!("it belongs to a different etcd cluster ({id})", id = format_args!("{:x}", list.cluster_id));
    }
    let entries = list.entries();
    let usual = most.entries();
    let named = |e: &Entry<'_>| format!("{:x} ({})", e.id, e.peer_urls.join(", "));
    if let Some(missing) = usual.iter().find(|u| entries.iter().all(|e| e.id != u.id)) {
        return tr!("member {member} is missing", member = named(missing));
    }
    for entry in &entries {
        match usual.iter().find(|u| u.id == entry.id) {
            None => return tr!("it has an additional member, {member}", member = named(entry)),
            Some(other) if other.peer_urls != entry.peer_urls => {
                return tr!("member {member} is listed with different peer URLs", member = named(entry));
            }
            Some(other) if other.learner != entry.learner => {
                let role = if entry.learner { trs!("learner") } else { trs!("voter") };
                return tr!("member {member} is listed as a {role}", member = named(entry), role);
            }
            Some(_) => {}
        }
    }
    trs!("it lists a member twice").into()
}

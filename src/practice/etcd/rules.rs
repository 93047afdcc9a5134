//! Checks that etcd 3.3 to 3.5 make before a membership change, with their error messages.
//! Sources in etcd: `api/v3rpc/rpctypes/error.go`, `server.go` and `cluster.go`.

use std::time::Duration;

use tonic::Status;

use super::model::{Cluster, Member};
use crate::{cluster::quorum, remote::etcd::Version};

/// Time for which every voter must have been connected (`HealthInterval` in etcd).
const HEALTHY_FOR: Duration = Duration::from_secs(5);

/// Part of the leader's log that a learner needs before its promotion.
const READY: f64 = 0.9;

fn precondition(words: &str) -> Status {
    Status::failed_precondition(words)
}

fn not_enough_started() -> Status {
    precondition("etcdserver: re-configuration failed due to not enough started members")
}

fn unhealthy() -> Status {
    Status::unavailable("etcdserver: unhealthy cluster")
}

fn no_member() -> Status {
    Status::not_found("etcdserver: member not found")
}

/// Member that handles a request, and the time of the request.
#[derive(Debug, Clone, Copy)]
pub struct Asked {
    /// Member ID.
    pub at: u64,
    pub version: Version,
    pub now: Duration,
}

impl Asked {
    /// Whether this member has been connected to another one for long enough.
    fn long_connected(self, cluster: &Cluster, to: u64) -> bool {
        to == self.at || cluster.linked_since(self.at, to).is_some_and(|since| since + HEALTHY_FOR <= self.now)
    }
}

/// Checks a URL like `types.NewURLs` in etcd: a known scheme, host and port, and no path.
fn is_url(text: &str) -> bool {
    let Some((scheme, rest)) = text.split_once("://") else { return false };
    let Some((host, port)) = rest.rsplit_once(':') else { return false };
    let is_host = !host.is_empty() && !host.contains('/') && (host.starts_with('[') || !host.contains(':'));
    matches!(scheme, "http" | "https" | "unix" | "unixs") && is_host && port.parse::<u16>().is_ok()
}

/// Number of voters that have started, and of all voters, without the member `except`.
fn started(cluster: &Cluster, except: Option<u64>) -> (usize, usize) {
    let voters: Vec<_> = cluster.voters().filter(|m| Some(m.id) != except).collect();
    (voters.iter().filter(|m| !m.name.is_empty()).count(), voters.len())
}

/// `MemberAdd`. Before 3.4, etcd ignores the field for learners and adds a voter.
pub fn add(cluster: &mut Cluster, urls: &[String], learner: bool, asked: Asked, second: i64) -> Result<Member, Status> {
    let learner = learner && asked.version.has_learners();
    if urls.is_empty() || !urls.iter().all(|u| is_url(u)) {
        return Err(Status::invalid_argument("etcdserver: given member URLs are invalid"));
    }
    let (running, voters) = started(cluster, None);
    // etcd accepts a second member for a single one, for example after a restore from a backup.
    let lone = running == 1 && voters == 1;
    if !learner && !lone && running < quorum(voters + 1) {
        return Err(not_enough_started());
    }
    if !cluster.voters().all(|m| asked.long_connected(cluster, m.id)) {
        return Err(unhealthy());
    }
    let member = Member { learner, ..Member::new(urls.to_vec(), &cluster.token, Some(second)) };
    if cluster.removed.contains(&member.id) {
        return Err(no_member());
    }
    if cluster.members.contains_key(&member.id) {
        return Err(precondition("etcdserver: member ID already exist"));
    }
    if cluster.members.values().any(|m| m.peer_urls.iter().any(|u| urls.contains(u))) {
        return Err(precondition("etcdserver: Peer URLs already exists"));
    }
    if learner && cluster.members.values().any(|m| m.learner) {
        return Err(precondition("etcdserver: too many learner members in cluster"));
    }
    cluster.members.insert(member.id, member.clone());
    cluster.index += 1;
    Ok(member)
}

/// `MemberRemove`.
pub fn remove(cluster: &mut Cluster, id: u64, asked: Asked) -> Result<(), Status> {
    if !cluster.members.get(&id).ok_or_else(no_member)?.learner {
        let (running, voters) = started(cluster, Some(id));
        if voters == 0 || running < quorum(voters) {
            return Err(not_enough_started());
        }
        // Removing a member that is down does not reduce the number of active members.
        let up = id == asked.at || cluster.linked_since(asked.at, id).is_some();
        let active = cluster.voters().filter(|m| asked.long_connected(cluster, m.id)).count();
        if up && active.saturating_sub(1) < quorum(voters) {
            return Err(unhealthy());
        }
    }
    cluster.members.remove(&id);
    cluster.removed.insert(id);
    cluster.index += 1;
    cluster.leader = cluster.leader.filter(|leader| *leader != id);
    Ok(())
}

/// `MemberUpdate`. Open connections stay open.
pub fn update(cluster: &mut Cluster, id: u64, urls: &[String]) -> Result<(), Status> {
    if urls.is_empty() || !urls.iter().all(|url| is_url(url)) {
        return Err(Status::invalid_argument("etcdserver: given member URLs are invalid"));
    }
    if cluster.members.values().any(|other| other.id != id && other.peer_urls.iter().any(|url| urls.contains(url))) {
        return Err(precondition("etcdserver: Peer URLs already exists"));
    }
    cluster.members.get_mut(&id).ok_or_else(no_member)?.peer_urls = urls.to_vec();
    cluster.index += 1;
    Ok(())
}

/// `MemberPromote`. `progress` is the part of the leader's log that the member has.
pub fn promote(cluster: &mut Cluster, id: u64, progress: f64, asked: Asked) -> Result<(), Status> {
    if !asked.version.has_learners() {
        return Err(Status::unimplemented("unknown method MemberPromote for service etcdserverpb.Cluster"));
    }
    let (running, voters) = started(cluster, None);
    let member = cluster.members.get_mut(&id).ok_or_else(no_member)?;
    if !member.learner {
        return Err(precondition("etcdserver: can only promote a learner member"));
    }
    if progress < READY {
        return Err(precondition("etcdserver: can only promote a learner member which is in sync with leader"));
    }
    // The learner counts as started.
    if running + 1 < quorum(voters + 1) {
        return Err(not_enough_started());
    }
    member.learner = false;
    cluster.index += 1;
    Ok(())
}

/// `MoveLeader`, which only the leader accepts.
pub fn move_leader(cluster: &mut Cluster, to: u64, asked: Asked) -> Result<(), Status> {
    if cluster.leader != Some(asked.at) {
        return Err(precondition("etcdserver: not leader"));
    }
    if !cluster.voters().any(|m| m.id == to) || !cluster.linked(asked.at, to) {
        return Err(precondition("etcdserver: bad leader transferee"));
    }
    cluster.leader = Some(to);
    cluster.term += 1;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{super::links::Link, *};
    use crate::practice::etcd::model::pair;

    const NOW: Duration = Duration::from_secs(100);

    /// Three started members that have been connected for a long time, and a request to the first one, which leads.
    fn three(version: Version) -> (Cluster, Vec<u64>, Asked) {
        let urls: Vec<_> = (1..=3).map(|n| (format!("m{n}"), format!("https://10.0.0.{n}:2380"))).collect();
        let mut cluster = Cluster::new("t", &urls);
        let ids: Vec<u64> = cluster.members.keys().copied().collect();
        cluster.members.values_mut().for_each(|m| m.name = "m".into());
        for (a, b) in [(0, 1), (0, 2), (1, 2)] {
            connect(&mut cluster, ids[a], ids[b], 0);
        }
        cluster.leader = Some(ids[0]);
        let asked = Asked { at: ids[0], version, now: NOW };
        (cluster, ids, asked)
    }

    fn connect(cluster: &mut Cluster, a: u64, b: u64, since: u64) {
        cluster.links.insert(pair(a, b), Link { since: Some(Duration::from_secs(since)), again: Duration::ZERO });
    }

    /// Adds a member at `10.0.0.{n}`.
    fn add_at(cluster: &mut Cluster, n: u8, learner: bool, asked: Asked) -> Result<Member, String> {
        let urls = [format!("https://10.0.0.{n}:2380")];
        let second = cluster.index.cast_signed();
        add(cluster, &urls, learner, asked, second).map_err(|e| e.message().into())
    }

    const UNHEALTHY: &str = "etcdserver: unhealthy cluster";

    #[test]
    fn a_second_voter_before_the_first_runs_is_refused() {
        let (mut cluster, ids, at) = three(Version(3, 4, 23));
        add_at(&mut cluster, 4, false, at).unwrap();
        // Three of five members run, which is enough. But the new member was never connected.
        assert_eq!(add_at(&mut cluster, 5, false, at).unwrap_err(), UNHEALTHY);
        cluster.members.get_mut(&ids[1]).unwrap().name.clear();
        let refused = add_at(&mut cluster, 5, false, at).unwrap_err();
        assert_eq!(refused, "etcdserver: re-configuration failed due to not enough started members");
    }

    #[test]
    fn a_peer_url_has_a_known_scheme_and_a_port() {
        assert!(is_url("https://10.0.0.1:2380") && is_url("http://[::1]:2380"));
        let port = ["nowhere", "http://nowhere", "https://:2380", "https://10.0.0.1:2380/x"];
        for wrong in port.into_iter().chain(["ftp://10.0.0.1:2380", "http://ftp://10.0.0.1:2380"]) {
            assert!(!is_url(wrong), "{wrong}");
        }
    }

    #[test]
    fn one_learner_at_a_time_and_none_before_3_4() {
        let (mut cluster, _, at) = three(Version(3, 4, 23));
        assert!(add_at(&mut cluster, 4, true, at).unwrap().learner);
        let refused = add_at(&mut cluster, 5, true, at).unwrap_err();
        assert_eq!(refused, "etcdserver: too many learner members in cluster");
        assert_eq!(add_at(&mut cluster, 4, true, at).unwrap_err(), "etcdserver: Peer URLs already exists");
        let (mut old, _, at) = three(Version(3, 3, 25));
        let added = add_at(&mut old, 4, true, at).unwrap();
        assert!(!added.learner, "3.3 adds a voter");
        assert_eq!(promote(&mut old, added.id, 1.0, at).unwrap_err().code(), tonic::Code::Unimplemented);
    }

    #[test]
    fn a_learner_is_promoted_at_nine_tenths() {
        let (mut cluster, _, at) = three(Version(3, 4, 23));
        let id = add_at(&mut cluster, 4, true, at).unwrap().id;
        let mut refused = |id, progress| promote(&mut cluster, id, progress, at).map_err(|e| e.message().to_owned());
        assert!(refused(id, 0.89).unwrap_err().contains("in sync with leader"));
        refused(id, 0.9).unwrap();
        assert_eq!(refused(id, 1.0).unwrap_err(), "etcdserver: can only promote a learner member");
        assert_eq!(refused(7, 1.0).unwrap_err(), "etcdserver: member not found");
    }

    #[test]
    fn a_connection_must_have_stood_for_five_seconds() {
        let (mut cluster, ids, at) = three(Version(3, 4, 23));
        connect(&mut cluster, ids[0], ids[1], 96);
        assert_eq!(add_at(&mut cluster, 4, true, at).unwrap_err(), UNHEALTHY);
        connect(&mut cluster, ids[0], ids[1], 95);
        add_at(&mut cluster, 4, true, at).unwrap();
    }

    #[test]
    fn a_removal_that_would_cost_quorum_is_refused() {
        let (mut cluster, ids, at) = three(Version(3, 4, 23));
        cluster.links.remove(&pair(ids[0], ids[2]));
        // One member is down. The other two are the quorum, so only the member that is down can be removed.
        assert_eq!(remove(&mut cluster, ids[1], at).unwrap_err().message(), UNHEALTHY);
        remove(&mut cluster, ids[2], at).unwrap();
        assert!(cluster.removed.contains(&ids[2]));
    }
}

//! Client for etcd's API: reads members and changes the membership. Connects to each member from its own host, with a
//! deadline for every call.

use std::{
    collections::{BTreeMap, HashMap},
    net::IpAddr,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use etcd_client::{Channel, Client, MemberAddOptions};
use hyper_util::rt::TokioIo;
use tonic::transport::{Endpoint, Uri};
use tower::service_fn;

use super::{
    EtcdError, Member, Membership, Version,
    error::{ConnectError, Refusal, broken, translate},
};
use crate::{
    cluster::{Cluster, EtcdPair, HostName, Node},
    remote::{
        Reader, RemoteError, Route, SharedRemote, locked, timeout,
        tls::{ClientFiles, TlsClient, TlsError, now},
    },
};

/// Deadline for an answer from a member.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// Deadline for a membership change: etcd itself gives up after 5 s and two election timeouts.
const CHANGE_WITHIN: Duration = Duration::from_secs(10);
/// The id of a new member depends on its addresses and the current second (`membership.NewMember`).
const SECOND: Duration = Duration::from_secs(1);

/// Creates a TLS client with a node's own CA file and one of its certificates.
pub async fn client_of(
    cluster: &Cluster,
    remote: &Reader,
    node: &Node,
    pair: EtcdPair,
) -> Result<TlsClient, RemoteError> {
    let etcd = &cluster.layout(node).etcd;
    let what = tr!("{pair} certificate and key in {pki}", pair, pki = etcd.pki.display());
    let ca = etcd.ca();
    let cert = etcd.cert(pair);
    let key = etcd.key(pair);
    let client = ClientFiles { host: node.name.clone(), what, ca, cert, key }.read(remote).await?;
    Ok(client.with_names(cluster.dns_names.clone()))
}

/// Settings for connections to the cluster's etcd.
#[derive(Clone)]
pub struct EtcdAccess {
    /// CA and client certificate.
    pub tls: TlsClient,
    pub client_port: u16,
    /// Existing masters; only these are asked for the member list.
    pub existing: Vec<HostName>,
    /// Addresses of all hosts that are members or will become members.
    pub addresses: BTreeMap<HostName, IpAddr>,
    /// Master that all connections come from. `None` means each member's own host.
    pub from: Option<HostName>,
    /// IDs of members to remove that did not answer the preflight check. They get little time after that.
    pub dead: Vec<u64>,
    /// Hosts in `addresses` that are removed. If one gives no status, a master that stays asks for it, too.
    pub leaving: Vec<HostName>,
}

impl EtcdAccess {
    pub(super) fn host_at(&self, address: IpAddr) -> Option<&HostName> {
        self.addresses.iter().find(|(_, a)| **a == address).map(|(host, _)| host)
    }
}

/// Client for etcd's API. Keeps its connections, and reconnects after a failure. Share it behind an `Arc`.
pub struct EtcdApi {
    pub(super) remote: Reader,
    pub(super) access: EtcdAccess,
    pub(super) answer_within: Duration,
    pub(super) change_within: Duration,
    /// [`EtcdAccess::tls`], or a later version of it.
    tls: Mutex<TlsClient>,
    /// Whether the members refused [`Self::tls`].
    pub(super) refused: AtomicBool,
    clients: Mutex<HashMap<Route, Client>>,
}

/// The part of an [`EtcdApi`] that can't change the membership. Steps have only this. Cheap to clone.
#[derive(Clone)]
pub struct EtcdLook(pub(super) Arc<EtcdApi>);

impl EtcdLook {
    /// Does not connect yet.
    pub fn new(remote: &Reader, access: EtcdAccess) -> Self {
        Self(Arc::new(EtcdApi::new(remote.remote.clone(), access)))
    }

    pub fn access(&self) -> &EtcdAccess {
        &self.0.access
    }

    /// See [`EtcdApi::look`].
    pub async fn look(&self) -> Result<Membership, EtcdError> {
        self.0.look().await
    }

    /// Like [`Self::look`], for a caller that needs only the list: without quorum, or with a dead member, it ends sooner.
    /// A slow member can then appear unhealthy.
    pub async fn glance(&self) -> Result<Membership, EtcdError> {
        let api = EtcdApi::new(self.0.remote.remote.clone(), self.0.access.clone());
        match (EtcdApi { answer_within: SECOND, ..api }).look().await {
            Err(_) => self.look().await,
            seen => seen,
        }
    }

    /// Like [`Self::look`], but the members in [`EtcdAccess::dead`] get the full time to answer.
    pub async fn look_patiently(&self) -> Result<Membership, EtcdError> {
        let access = EtcdAccess { dead: Vec::new(), ..self.0.access.clone() };
        Self::new(&self.0.remote, access).look().await
    }
}

impl From<Arc<EtcdApi>> for EtcdLook {
    fn from(api: Arc<EtcdApi>) -> Self {
        Self(api)
    }
}

fn leader_in(seen: &Membership) -> Option<&Member> {
    seen.members.iter().find(|m| Some(m.id) == seen.leader())
}

impl EtcdApi {
    /// Does not connect yet.
    pub fn new(remote: SharedRemote, access: EtcdAccess) -> Self {
        Self {
            remote: Reader::new(remote),
            tls: Mutex::new(access.tls.clone()),
            access,
            answer_within: ANSWER_WITHIN,
            change_within: CHANGE_WITHIN,
            refused: AtomicBool::default(),
            clients: Mutex::default(),
        }
    }

    /// Checks that the client certificate is valid. If it has expired or was refused, reads it again first, because a
    /// procedure may have renewed it.
    pub(super) async fn check_certificate(&self) -> Result<(), EtcdError> {
        let tls = || locked(&self.tls).clone();
        let check = || tls().identity().map_or(Ok(()), |own| own.check_valid_at(now()));
        if (self.refused.swap(false, Ordering::SeqCst) || check().is_err())
            && let Some(files) = tls().files
            && let Ok(renewed) = files.read(&self.remote).await
        {
            *locked(&self.tls) = renewed.with_names(self.access.tls.names.clone());
            // The open connections would reconnect with the old certificate.
            locked(&self.clients).clear();
        }
        check().map_err(EtcdError::Identity)
    }

    /// Adds a learner and returns its id. Sends nothing unless every member is known to run 3.4.0 or later: older
    /// members silently add a voter.
    pub async fn add_learner(&self, peer_url: &str) -> Result<u64, EtcdError> {
        let seen = self.look().await?;
        for member in &seen.members {
            let version = member.status.as_ref().ok().and_then(|s| Version::parse(&s.version));
            if !version.is_some_and(Version::has_learners) {
                let member = if member.started() { member.name.clone() } else { format!("member {:x}", member.id) };
                return Err(EtcdError::NoLearners { member, version });
            }
        }
        match self.add(&seen, peer_url, true).await? {
            (id, true) => Ok(id),
            (id, false) => Err(EtcdError::AddedAsVoter { id }),
        }
    }

    /// Adds a voter and returns its id. It counts for quorum immediately, even if it has not started.
    pub async fn add_voter(&self, peer_url: &str) -> Result<u64, EtcdError> {
        let seen = self.look().await?;
        self.add(&seen, peer_url, false).await.map(|(id, _)| id)
    }

    /// Returns the id of the new member, and whether it is a learner.
    async fn add(&self, seen: &Membership, peer_url: &str, learner: bool) -> Result<(u64, bool), EtcdError> {
        let what = "member add";
        let route = self.route_for(seen, leader_in(seen))?;
        let ask = || {
            let urls = [peer_url.to_owned()];
            let options = learner.then(|| MemberAddOptions::new().with_is_learner());
            self.ask(&route, what, self.change_within, |mut c| async move { c.member_add(urls, options).await })
        };
        let answer = match ask().await {
            // The same addresses were added and removed within this second, so the new id would be that of a removed
            // member.
            Err(EtcdError::Refused { reason: Refusal::NoSuchMember, .. }) => {
                tokio::time::sleep(SECOND).await;
                ask().await?
            }
            other => other?,
        };
        let member = answer.member().map(|m| (m.id(), m.is_learner()));
        member.ok_or_else(|| EtcdError::Unexpected { host: route.via, what, why: trs!("it contains no member").into() })
    }

    /// Promotes a learner to voter. After [`EtcdError::NotInSync`], wait and try again.
    ///
    /// Rejects a learner that has never started, because etcd before 3.4.24 and 3.5.7 would promote it.
    pub async fn promote(&self, id: u64) -> Result<(), EtcdError> {
        let seen = self.look().await?;
        let member = seen.members.iter().find(|m| m.id == id).ok_or(EtcdError::NoSuchMember { id })?;
        if !member.started() {
            return Err(EtcdError::NotStarted { id });
        }
        let route = self.route_for(&seen, leader_in(&seen))?;
        let wait = self.change_within;
        match self.ask(&route, "member promote", wait, |mut c| async move { c.member_promote(id).await }).await {
            Err(EtcdError::Refused { host, reason: Refusal::LearnerNotInSync, .. }) => {
                Err(EtcdError::NotInSync { host, id })
            }
            other => other.map(drop),
        }
    }

    /// Removes a member permanently: its data directory cannot be used again.
    pub async fn remove(&self, id: u64) -> Result<(), EtcdError> {
        let seen = self.look().await?;
        // Do not ask the member itself: it would stop before it can answer.
        let healthy = || seen.members.iter().find(|m| m.id != id && m.healthy());
        let route = self.route_for(&seen, leader_in(&seen).filter(|m| m.id != id).or_else(healthy))?;
        let wait = self.change_within;
        self.ask(&route, "member remove", wait, |mut c| async move { c.member_remove(id).await }).await.map(drop)
    }

    /// Gives a member new peer URLs. This needs quorum.
    pub async fn update(&self, id: u64, peer_urls: Vec<String>) -> Result<(), EtcdError> {
        let seen = self.look().await?;
        let route = self.route_for(&seen, leader_in(&seen))?;
        let call = |mut c: Client| async move { c.member_update(id, peer_urls).await };
        self.ask(&route, "member update", self.change_within, call).await.map(drop)
    }

    /// Moves the leadership to a voter. Only the leader can do this, so the request goes to the leader. Does nothing if
    /// `to` already leads.
    pub async fn move_leader(&self, to: u64) -> Result<(), EtcdError> {
        let seen = self.look().await?;
        let Some(leader) = seen.leader() else {
            return Err(EtcdError::NoLeader { why: trs!("the members disagree about the leader").into() });
        };
        if leader == to {
            return Ok(());
        }
        let asked = self.route(&seen.asked)?;
        let route = leader_in(&seen).and_then(|m| self.route_to(m.host.as_ref(), &m.client_urls, &asked).ok());
        let route = route.ok_or_else(|| EtcdError::NoLeader {
            why: tr!("the leader {leader} is not on a host in the cluster file", leader = format_args!("{leader:x}")),
        })?;
        let wait = self.change_within;
        self.ask(&route, "move-leader", wait, |mut c| async move { c.move_leader(to).await }).await.map(drop)
    }

    /// Client port of a member if its host is known, else of the member that gave the list: it forwards changes to the
    /// leader.
    fn route_for(&self, seen: &Membership, member: Option<&Member>) -> Result<Route, EtcdError> {
        self.route(member.and_then(|m| m.host.as_ref()).unwrap_or(&seen.asked))
    }

    /// Client port of exactly this member.
    pub(super) fn route_of(&self, seen: &Membership, member: &Member) -> Result<Route, EtcdError> {
        let route = self.route_to(member.host.as_ref(), &member.client_urls, &self.route(&seen.asked)?);
        route.map_err(|_| EtcdError::UnknownHost { host: HostName::new(&member.name) })
    }

    /// Client port of the host's own etcd.
    pub(super) fn route(&self, host: &HostName) -> Result<Route, EtcdError> {
        let address = self.access.addresses.get(host).ok_or_else(|| EtcdError::UnknownHost { host: host.clone() })?;
        Ok(Route::master(self.access.from.as_ref().unwrap_or(host), *address, self.access.client_port))
    }

    /// Makes one call with a deadline. Drops the connection unless etcd answered, so that the next call reconnects.
    pub(super) async fn ask<T, F>(
        &self,
        route: &Route,
        what: &'static str,
        deadline: Duration,
        call: impl FnOnce(Client) -> F + Send,
    ) -> Result<T, EtcdError>
    where
        F: Future<Output = Result<T, etcd_client::Error>> + Send,
    {
        // Connecting has its own deadline: no request has been sent yet, so nothing can have changed.
        let client = self.client(route).await?;
        let host = &route.via;
        tracing::debug!(%host, to = %route.target, what, "etcd request");
        let error = match timeout(deadline, call(client)).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(e)) => translate(host, what, &e),
            Err(_) => EtcdError::Timeout { host: host.clone(), what, seconds: deadline.as_secs() },
        };
        if !matches!(&error, EtcdError::Refused { reason, .. } if *reason != Refusal::Other) {
            locked(&self.clients).remove(route);
        }
        match error {
            EtcdError::Lost { host, what, why } => {
                let why = self.find_reason(route).await.unwrap_or(why);
                Err(EtcdError::Lost { host, what, why })
            }
            other => Err(other),
        }
    }

    /// Finds out why a connection failed. With TLS 1.3, a server that rejects our certificate only closes the HTTP/2
    /// connection, but a separate handshake shows the reason.
    async fn find_reason(&self, route: &Route) -> Option<String> {
        let probe = async {
            let stream = self.remote.dial(&route.via, route.target).await.ok()?;
            let tls = locked(&self.tls).clone();
            let served = tls.probe(stream, route.target.address).await.ok()?;
            (!served.good()).then(|| served.why_not())
        };
        timeout(self.answer_within, probe).await.ok().flatten()
    }

    async fn client(&self, route: &Route) -> Result<Client, EtcdError> {
        if let Some(client) = locked(&self.clients).get(route) {
            return Ok(client.clone());
        }
        let client = timeout(self.answer_within, self.connect(route)).await.unwrap_or_else(|_| {
            let why = TlsError::Timeout { during: trs!("connection setup"), seconds: self.answer_within.as_secs() };
            Err(EtcdError::Tls { host: route.via.clone(), why })
        })?;
        locked(&self.clients).insert(route.clone(), client.clone());
        Ok(client)
    }

    async fn connect(&self, route: &Route) -> Result<Client, EtcdError> {
        let host = &route.via;
        let what = trs!("connection setup");
        let remote = self.remote.clone();
        let tls = locked(&self.tls).clone();
        let to = route.clone();
        // The channel calls this again after a disconnect.
        let connector = service_fn(move |_: Uri| {
            let remote = remote.clone();
            let tls = tls.clone();
            let Route { via, target } = to.clone();
            async move {
                let stream = remote.dial(&via, target).await.map_err(|e| ConnectError(e.into()))?;
                let opened = tls.connect(stream, target.address, &[b"h2"]).await;
                opened.map(|(tls, _)| TokioIo::new(tls)).map_err(|why| ConnectError(EtcdError::Tls { host: via, why }))
            }
        });
        // `http`, because the stream already uses TLS and tonic would add its own.
        let endpoint = Endpoint::from_shared(format!("http://{}", route.target));
        let endpoint = endpoint.map_err(|e| broken(host, what, &e))?;
        let channel = endpoint.connect_with_connector(connector).await.map_err(|e| broken(host, what, &e))?;
        let client = Client::from_channel(Channel::Tonic(channel), None).await;
        client.map_err(|e| translate(host, what, &e))
    }
}

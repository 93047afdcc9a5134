//! A host to log in to, with its ssh settings, its sessions and the settings for its login shell.

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{
        Arc, Mutex as StdMutex,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use russh::{ChannelOpenFailure, keys::PublicKey};
use secrecy::SecretString;
use tokio::sync::{Mutex, OnceCell, OwnedSemaphorePermit, Semaphore, mpsc::UnboundedSender};

use crate::{
    cluster::{HostName, Node, SshSettings},
    remote::{Output, RemoteError, Target, locked},
};

use super::{
    ConnectState,
    ask::Questions,
    connect,
    exec::{self, Fault, Job},
    places::{PER_BASTION, Places},
    root_shell::RootShell,
    session::{NotOpened, Session},
    settings::{self, Environment, Resolved},
    tunnel::Tunnel,
};

/// Maximum number of parallel bulk streams per host. Each has its own session, so that none stalls another.
const BULK: usize = 3;
/// Maximum number of bastions in a row: more means a loop in the ssh settings.
const DEEPEST: usize = 8;

/// A host that could not be reached is not tried again for this time: a connection attempt can take much longer.
const JUST_NOW: Duration = Duration::from_secs(1);

/// State that all endpoints share.
pub(super) struct Shared {
    pub env: Environment,
    /// Settings of the cluster file for all hosts, also used for bastions.
    pub all: SshSettings,
    /// Hosts that get no password that was entered for others; see [`crate::cluster::Cluster::unconfirmed`].
    pub unconfirmed: Vec<Node>,
    pub questions: Questions,
    pub places: Places,
    /// Bastions, by the chain of hosts that leads to them.
    pub bastions: Mutex<HashMap<String, Arc<Endpoint>>>,
    /// The user's answers about unknown host keys in this run, by the name that the key is recorded under.
    pub verdicts: StdMutex<Vec<(String, PublicKey, bool)>>,
    pub progress: Option<UnboundedSender<(HostName, ConnectState)>>,
    /// Last reported state of each host, so that no state is reported twice.
    pub told: StdMutex<HashMap<HostName, ConnectState>>,
}

impl Shared {
    /// Names and addresses of the hosts that share a question with this one. `None` if it is confirmed.
    pub fn unconfirmed_with(&self, host: &HostName) -> Option<String> {
        /// As many as one can read in a prompt.
        const PER_QUESTION: usize = 8;
        let group = self.unconfirmed.chunks(PER_QUESTION).find(|group| group.iter().any(|node| node.name == *host))?;
        Some(group.iter().map(|node| format!("{} ({})", node.name, node.address)).collect::<Vec<_>>().join(", "))
    }

    /// Reports the state of a connection.
    pub fn tell(&self, host: &HostName, state: ConnectState) {
        let Some(progress) = &self.progress else { return };
        let before = locked(&self.told).insert(host.clone(), state.clone());
        if before.as_ref() != Some(&state) {
            // It is fine if nothing receives this.
            let _ = progress.send((host.clone(), state));
        }
    }

    /// Returns the user's answer about this key for this name.
    pub fn verdict(&self, name: &str, key: &PublicKey) -> Option<bool> {
        let all = locked(&self.verdicts);
        all.iter().find(|(n, k, _)| n == name && k.key_data() == key.key_data()).map(|(_, _, yes)| *yes)
    }
}

/// A session for one job, with the permit for one of its channels, or for one of the bulk sessions.
type Lease = (Arc<Session>, Option<OwnedSemaphorePermit>);

/// A host to log in to.
pub(super) struct Endpoint {
    /// Name in the cluster file or the ssh settings.
    pub name: HostName,
    /// The login password that this host has accepted.
    pub password: StdMutex<Option<SecretString>>,
    /// sshd has refused a tunnel.
    forbids_forwarding: AtomicBool,
    /// Address in the cluster file; `None` for a bastion.
    address: Option<IpAddr>,
    /// Settings from the cluster file.
    own: SshSettings,
    /// Bastion in front of this one.
    via: Option<Arc<Endpoint>>,
    /// Number of hosts that led to this bastion.
    hops: usize,
    /// Hosts of one group share the connections to their bastions.
    group: usize,
    resolved: OnceCell<Resolved>,
    root_shell: OnceCell<RootShell>,
    control: Mutex<Option<Arc<Session>>>,
    bulk_places: Arc<Semaphore>,
    bulk_idle: StdMutex<Vec<Arc<Session>>>,
    /// Last failed login, with its time.
    failure: StdMutex<Option<(Instant, RemoteError)>>,
}

/// Whether another attempt to log in would not change the result. Such an error is kept until the user asks for a new
/// attempt: otherwise every operation would ask the same question again, or cause another failed login.
fn is_refusal(error: &RemoteError) -> bool {
    use RemoteError::{Auth, ChangedHostKey, UnknownHostKey};
    matches!(error, Auth { .. } | UnknownHostKey { .. } | ChangedHostKey { .. })
}

impl Endpoint {
    pub fn new(name: HostName, address: Option<IpAddr>, own: SshSettings, via: Option<Arc<Self>>, hops: usize) -> Self {
        Self {
            name,
            password: StdMutex::default(),
            forbids_forwarding: AtomicBool::new(false),
            address,
            own,
            via,
            hops,
            group: 0,
            resolved: OnceCell::new(),
            root_shell: OnceCell::new(),
            control: Mutex::default(),
            bulk_places: Arc::new(Semaphore::new(BULK)),
            bulk_idle: StdMutex::default(),
            failure: StdMutex::default(),
        }
    }

    /// The same host at this place in the cluster file.
    pub fn at(self, place: usize) -> Self {
        Self { group: place / PER_BASTION, ..self }
    }

    /// Creates an error about this host that has no variant of its own.
    pub fn unexpected(&self, what: impl Into<String>, why: impl Into<String>) -> RemoteError {
        RemoteError::Unexpected { host: self.name.clone(), what: what.into(), why: why.into() }
    }

    pub fn late(&self, what: String, deadline: Duration) -> RemoteError {
        RemoteError::Timeout { host: self.name.clone(), what, seconds: deadline.as_secs() }
    }

    pub fn refused(&self, to: &Resolved, why: String, fix: String) -> RemoteError {
        RemoteError::Auth { host: self.name.clone(), user: to.user.clone(), why, fix }
    }

    /// The group of hosts that share a login password, and the question for it. A bastion has its own, and unconfirmed hosts get
    /// a password only after a question that names them.
    pub fn password_question(&self, shared: &Shared, to: &Resolved, prompt: &str) -> (String, String) {
        let user = &to.user;
        let own = format!("{user}@{}: {prompt}", self.name);
        match (self.address, shared.unconfirmed_with(&self.name)) {
            (None, _) => (format!("bastion {user} {}", to.address()), own),
            (_, None) => (format!("login {user}"), own),
            (_, Some(hosts)) => (
                format!("login {user} {hosts}"),
                tr!("{user} on the unconfirmed hosts {hosts}: {prompt}", user, hosts, prompt),
            ),
        }
    }

    /// Returns the ssh settings; resolves them at the first use.
    pub async fn resolved(&self, shared: &Shared) -> Result<&Resolved, RemoteError> {
        let resolve = || settings::resolve(&shared.env, self.name.as_str(), self.address, &self.own);
        self.resolved.get_or_try_init(resolve).await.map_err(|why| self.unexpected(trs!("SSH settings"), why))
    }

    /// Returns the bastion in front of this host, if there is one.
    pub async fn bastion(&self, shared: &Shared) -> Result<Option<Arc<Self>>, RemoteError> {
        if self.via.is_some() {
            return Ok(self.via.clone());
        }
        let jumps = &self.resolved(shared).await?.jumps;
        let unusable = |why: String| self.unexpected(trs!("SSH settings"), why);
        if !jumps.is_empty() && self.hops >= DEEPEST {
            return Err(unusable(trs!("ProxyJump forms a loop; fix it in your SSH config").into()));
        }
        let mut known = shared.bastions.lock().await;
        let mut chain = self.group.to_string();
        let mut via = None;
        for (before, text) in jumps.iter().enumerate() {
            let (host, mut own) = settings::parse_bastion(text, &shared.all)
                .ok_or_else(|| unusable(tr!("`{text}` is not a valid bastion; use [user@]host[:port]", text)))?;
            own.jump = (before > 0).then(|| jumps[..before].join(","));
            chain = format!("{chain},{text}");
            let hops = self.hops + 1 + before;
            let bastion = || Arc::new(Self::new(HostName::new(host), None, own, via.take(), hops));
            via = Some(known.entry(chain.clone()).or_insert_with(bastion).clone());
        }
        Ok(via)
    }

    /// Returns the control session; connects if necessary, once for all waiting callers.
    pub async fn session(&self, shared: &Shared) -> Result<Arc<Session>, RemoteError> {
        let asked = Instant::now();
        let mut control = self.control.lock().await;
        if let Some((at, error)) = &*locked(&self.failure)
            && (is_refusal(error) || *at + JUST_NOW >= asked)
        {
            return Err(error.clone());
        }
        if let Some(session) = control.as_ref().filter(|s| s.alive()) {
            return Ok(session.clone());
        }
        *control = None;
        match connect::open(shared, self, true).await {
            Ok(session) => {
                // The first login is reported later, when the host also allows root access.
                if self.root_shell.initialized() {
                    shared.tell(&self.name, ConnectState::Up(session.facts.clone()));
                }
                Ok(control.insert(Arc::new(session)).clone())
            }
            Err(e) => {
                shared.tell(&self.name, ConnectState::Failed(e.clone()));
                *locked(&self.failure) = Some((Instant::now(), e.clone()));
                Err(e)
            }
        }
    }

    /// Allows a new attempt after a refused login.
    pub fn forget_refusal(&self) {
        *locked(&self.failure) = None;
    }

    async fn lease(&self, shared: &Shared, bulk: bool) -> Result<Lease, RemoteError> {
        let place = if bulk { self.bulk_places.clone().acquire_owned().await.ok() } else { None };
        // Also for a bulk job, so that a dead host causes one connection attempt, not one per stream.
        let control = self.session(shared).await?;
        if !bulk || control.is_only {
            let place = control.place().await;
            return Ok((control, place));
        }
        let idle = locked(&self.bulk_idle).pop();
        let session = match idle.filter(|s| s.alive()) {
            Some(session) => session,
            None => Arc::new(connect::open(shared, self, false).await?),
        };
        Ok((session, place))
    }

    /// Runs a job on the control session, or a bulk job on its own session. Reconnects once if the session was dead
    /// before the job began.
    pub async fn run(&self, shared: &Shared, what: &str, job: Job) -> Result<Output, RemoteError> {
        let mut replaced = 0;
        let bulk = job.still.is_some();
        let (session, _place, channel) = loop {
            let (session, place) = self.lease(shared, bulk).await?;
            match session.start(&job.command).await {
                Ok(channel) => break (session, place, channel),
                Err(e) if session.is_worth_replacing(&e, &mut replaced) => {}
                Err(e) => return Err(self.not_opened(what, &e)),
            }
        };
        let result = exec::run(channel, job).await;
        if bulk && !session.is_only && session.alive() {
            locked(&self.bulk_idle).push(session);
        }
        let host = self.name.clone();
        let what = what.to_owned();
        result.map_err(|fault| match fault {
            Fault::Lost => RemoteError::Lost { host, what },
            Fault::Still(limit) => RemoteError::Stalled { host, what, seconds: limit.as_secs() },
            Fault::Broken(why) => RemoteError::Unexpected { host, what, why },
        })
    }

    /// Opens a byte stream from this host to a port: a tunnel, or else a relay. The inner error says why the host did not
    /// connect.
    pub async fn dial(&self, shared: &Shared, to: Target, limit: usize) -> Result<Result<Tunnel, String>, RemoteError> {
        if !self.forbids_forwarding.load(Ordering::SeqCst) && self.session(shared).await?.confirms_tunnels() {
            match self.open_tunnel(shared, &to.address.to_string(), to.port, limit).await? {
                Err(NotOpened::Refused(ChannelOpenFailure::AdministrativelyProhibited, _)) => {
                    self.forbids_forwarding.store(true, Ordering::SeqCst);
                }
                // SELinux can forbid sshd a port.
                Err(NotOpened::Refused(_, words)) if words == "Permission denied" => {}
                Ok(tunnel) => return Ok(Ok(tunnel)),
                Err(error) => {
                    let why = connect::tunnel_words(&error);
                    return match error {
                        NotOpened::Refused(ChannelOpenFailure::ConnectFailed, _) => Ok(Err(why)),
                        NotOpened::Slow(_) if !to.address.is_loopback() => Ok(Err(why)),
                        _ => Err(self.unexpected(&tr!("connecting to {to}", to), why)),
                    };
                }
            }
        }
        self.open_relay(shared, to, limit).await
    }

    /// Opens a tunnel from this host to another address. Reconnects once if the session was dead. The inner error
    /// says why the host did not connect.
    pub async fn open_tunnel(
        &self,
        shared: &Shared,
        host: &str,
        port: u16,
        limit: usize,
    ) -> Result<Result<Tunnel, NotOpened>, RemoteError> {
        let session = self.session(shared).await?;
        let mut opened = session.open_tunnel(host, port, limit).await;
        if matches!(opened, Err(NotOpened::Gone)) {
            session.give_up();
            opened = self.session(shared).await?.open_tunnel(host, port, limit).await;
        }
        Ok(opened)
    }

    pub fn not_opened(&self, what: &str, why: &NotOpened) -> RemoteError {
        match why {
            NotOpened::Gone | NotOpened::Full => RemoteError::Unreachable {
                host: self.name.clone(),
                address: trs!("its SSH session").into(),
                why: trs!("the host closes the connection immediately").into(),
            },
            NotOpened::Refused(code, words) => {
                let why = tr!(
                    "sshd refused a new channel ({code} {words}); check MaxSessions in its sshd_config",
                    code = format_args!("{code:?}"),
                    words
                );
                self.unexpected(what, why)
            }
            NotOpened::Slow(deadline) => self.late(tr!("opening an SSH channel for \"{what}\"", what), *deadline),
        }
    }

    /// Logs in if necessary. Returns the settings to run scripts on this host; finds them out at the first use.
    pub async fn root_shell(&self, shared: &Shared) -> Result<&RootShell, RemoteError> {
        // The login has its own deadlines and may wait for the user, so it comes before the deadline of a script.
        self.session(shared).await?;
        let found = self.root_shell.get_or_try_init(|| self.find_root_shell(shared)).await;
        if let Some(refusal) = found.as_ref().err().filter(|e| is_refusal(e)) {
            *locked(&self.failure) = Some((Instant::now(), refusal.clone()));
        }
        found
    }
}

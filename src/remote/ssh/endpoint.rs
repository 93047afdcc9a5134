//! A host to log in to, with its ssh settings, its sessions and the settings for its login shell.

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex as StdMutex},
    time::{Duration, Instant},
};

use russh::keys::PublicKey;
use secrecy::SecretString;
use tokio::{
    sync::{Mutex, OnceCell, OwnedSemaphorePermit, Semaphore, mpsc::UnboundedSender},
    time::timeout,
};

use crate::{
    cluster::{HostName, Node, SshSettings},
    remote::{Output, RemoteError, clean, locked},
};

use super::{
    ConnectState,
    ask::Questions,
    connect,
    exec::{self, Fault, Job},
    root_shell::{self, Probed, Rights, RootShell},
    session::{NotOpened, OPEN, Session, Tunnel},
    settings::{self, Environment, Resolved},
};

/// Maximum number of parallel bulk streams per host. Each has its own session, so that none stalls another.
const BULK: usize = 3;
/// Maximum number of bastions in a row: more means a loop in the ssh settings.
const DEEPEST: usize = 8;
/// Deadline for the test script.
const PROBE_DEADLINE: Duration = Duration::from_secs(20);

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
    /// Limits the number of logins at a time.
    pub places: Semaphore,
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
    fn unconfirmed_with(&self, host: &HostName) -> Option<String> {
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
    /// The user's answers to prompts of this host, by prompt, so that a reconnect needs no second prompt.
    pub answers: Mutex<HashMap<String, SecretString>>,
    /// Address in the cluster file; `None` for a bastion.
    address: Option<IpAddr>,
    /// Settings from the cluster file.
    own: SshSettings,
    /// Bastion in front of this one.
    via: Option<Arc<Endpoint>>,
    /// Number of hosts that led to this bastion.
    hops: usize,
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
            answers: Mutex::default(),
            address,
            own,
            via,
            hops,
            resolved: OnceCell::new(),
            root_shell: OnceCell::new(),
            control: Mutex::default(),
            bulk_places: Arc::new(Semaphore::new(BULK)),
            bulk_idle: StdMutex::default(),
            failure: StdMutex::default(),
        }
    }

    /// Creates an error about this host that has no variant of its own.
    pub fn unexpected(&self, what: impl Into<String>, why: impl Into<String>) -> RemoteError {
        RemoteError::Unexpected { host: self.name.clone(), what: what.into(), why: why.into() }
    }

    fn late(&self, what: String, deadline: Duration) -> RemoteError {
        RemoteError::Timeout { host: self.name.clone(), what, seconds: deadline.as_secs() }
    }

    pub fn refused(&self, to: &Resolved, why: String, fix: String) -> RemoteError {
        RemoteError::Auth { host: self.name.clone(), user: to.user.clone(), why, fix }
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
        let mut chain = String::new();
        let mut via = None;
        for (before, text) in jumps.iter().enumerate() {
            let (host, own) = settings::parse_bastion(text, &shared.all)
                .ok_or_else(|| unusable(tr!("`{text}` is not a bastion; write [user@]host[:port]", text)))?;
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
        if !bulk {
            let session = self.session(shared).await?;
            let place = session.place().await;
            return Ok((session, place));
        }
        let place = self.bulk_places.clone().acquire_owned().await.ok();
        // Open the control session first, so that a dead host causes one connection attempt, not one per stream.
        self.session(shared).await?;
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
        let mut again = true;
        let bulk = job.still.is_some();
        let (session, _place, channel) = loop {
            let (session, place) = self.lease(shared, bulk).await?;
            match session.open_exec().await {
                Ok(channel) => break (session, place, channel),
                Err(NotOpened::Gone) if again => {
                    again = false;
                    session.give_up();
                }
                Err(e) => return Err(self.not_opened(what, &e)),
            }
        };
        let result = exec::run(channel, job).await;
        if bulk && session.alive() {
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

    /// Opens a byte stream from this host to another address. Reconnects once if the session was dead. The inner error
    /// says why the host did not connect.
    pub async fn open_tunnel(
        &self,
        shared: &Shared,
        host: &str,
        port: u16,
        limit: usize,
    ) -> Result<Result<Tunnel, String>, RemoteError> {
        let session = self.session(shared).await?;
        let mut opened = session.open_tunnel(host, port, limit).await;
        if matches!(opened, Err(NotOpened::Gone)) {
            session.give_up();
            opened = self.session(shared).await?.open_tunnel(host, port, limit).await;
        }
        Ok(opened.map_err(|e| connect::tunnel_words(&e)))
    }

    fn not_opened(&self, what: &str, why: &NotOpened) -> RemoteError {
        match why {
            NotOpened::Gone => RemoteError::Unreachable {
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
            NotOpened::Slow => self.late(tr!("opening an SSH channel for \"{what}\"", what), OPEN),
        }
    }

    /// Returns the settings to run scripts on this host; finds them out at the first use.
    pub async fn root_shell(&self, shared: &Shared) -> Result<&RootShell, RemoteError> {
        let found = self.root_shell.get_or_try_init(|| self.find_root_shell(shared)).await;
        if let Some(refusal) = found.as_ref().err().filter(|e| is_refusal(e)) {
            *locked(&self.failure) = Some((Instant::now(), refusal.clone()));
        }
        found
    }

    /// Runs the test script.
    async fn probe(&self, shared: &Shared, shell: &RootShell) -> Result<(Probed, Output), RemoteError> {
        let what = trs!("testing the login shell");
        let job = Job {
            command: shell.command(root_shell::PROBE).map_err(|why| self.unexpected(what, why))?,
            first: shell.preamble().into_iter().collect(),
            most: 1 << 20,
            ..Job::default()
        };
        let output = timeout(PROBE_DEADLINE, self.run(shared, what, job)).await;
        let output = output.map_err(|_| self.late(what.into(), PROBE_DEADLINE))??;
        Ok((root_shell::probed(&output.text()), output))
    }

    async fn find_root_shell(&self, shared: &Shared) -> Result<RootShell, RemoteError> {
        let to = self.resolved(shared).await?;
        if to.sudo {
            // Most often, this one test is enough.
            let shell = RootShell { rights: Rights::Sudo, ..RootShell::default() };
            if self.probe(shared, &shell).await?.0 == Probed::Clean(0) {
                return Ok(shell);
            }
        }
        let mut shell = RootShell::default();
        let (mut probed, mut output) = self.probe(shared, &shell).await?;
        if probed == Probed::Spoiled {
            shell.encoded = true;
            (probed, output) = self.probe(shared, &shell).await?;
        }
        match probed {
            Probed::Noisy(noise) => {
                let why = tr!(
                    "it prints `{noise}` before each command; remove that from {user}'s shell startup files",
                    noise = clean::tail(&clean::text(&noise), 2),
                    user = to.user
                );
                Err(self.unexpected(trs!("testing the login shell"), why))
            }
            Probed::Spoiled => {
                let why = tr!(
                    "the login shell does not run commands (it prints `{said}`)",
                    said = clean::tail(&clean::text(&format!("{}\n{}", output.text(), output.stderr)), 3)
                );
                let fix = tr!("give {user} a normal login shell", user = to.user);
                Err(self.refused(to, why, fix))
            }
            Probed::Clean(_) if to.sudo => {
                shell.rights = self.sudo(shared, to, shell.encoded).await?;
                Ok(shell)
            }
            Probed::Clean(0) => Ok(shell),
            Probed::Clean(_) => {
                let why = tr!("logged in, but {user} is not root", user = to.user);
                let fix = tr!("set `sudo: true` under ssh in the cluster file, or log in as root");
                Err(self.refused(to, why, fix))
            }
        }
    }

    async fn sudo(&self, shared: &Shared, to: &Resolved, encoded: bool) -> Result<Rights, RemoteError> {
        let (probed, output) = self.probe(shared, &RootShell { rights: Rights::Sudo, encoded }).await?;
        if probed == Probed::Clean(0) {
            return Ok(Rights::Sudo);
        }
        let mut said = clean::tail(&output.stderr, 2);
        let mut typed = 0;
        let mut refused = None;
        while typed < root_shell::ATTEMPTS {
            // Messages of sudo. If they are translated, asking for a password is the better guess.
            if ["not found", "sudoers", "must have a tty", "not allowed"].iter().any(|w| said.contains(w)) {
                break;
            }
            let again = if typed == 0 { "" } else { trs!("wrong, try again: ") };
            let group = shared.unconfirmed_with(&self.name);
            let prompt = match &group {
                None => tr!("{again}sudo password for {user} on {name}", again, user = to.user, name = self.name),
                Some(hosts) => tr!(
                    "{again}sudo password for {user} on the unconfirmed hosts {hosts}",
                    again,
                    user = to.user,
                    hosts
                ),
            };
            let scope = format!("{} {}", to.user, group.unwrap_or_default());
            let entered = &shared.env.entered;
            let Some((password, is_new)) =
                shared.questions.sudo_password(entered, &scope, refused.as_ref(), &prompt).await
            else {
                let why = tr!("sudo needs a password ({said}), but none was entered", said);
                let fix = tr!("allow NOPASSWD, or run banister in a terminal");
                return Err(self.refused(to, why, fix));
            };
            typed += usize::from(is_new);
            let shell = RootShell { rights: Rights::SudoTry(password.clone()), encoded };
            let (probed, output) = self.probe(shared, &shell).await?;
            if probed == Probed::Clean(0) {
                return Ok(Rights::SudoPassword(password));
            }
            said = clean::tail(&output.stderr, 2);
            refused = Some(password);
        }
        let why = tr!("sudo refused ({said})", said);
        let fix = tr!("allow {user} to run /bin/sh with sudo and without a terminal", user = to.user);
        Err(self.refused(to, why, fix))
    }
}

//! Logs in with the cluster file's own key (from the agent or its file), then with the user's keys, then with answers
//! from the user, such as a password. Records all attempts for the error message.

use std::time::Duration;

use russh::{
    AgentAuthError, MethodKind, MethodSet,
    client::{AuthResult, Handle},
    keys::{Algorithm, HashAlg, PublicKey, agent::client::AgentClient},
};
use tokio::time::{error::Elapsed, timeout};

use super::{
    ask::PATIENCE,
    candidates::{AGENT_LISTS, Candidate, Candidates, Holder, Signing},
    endpoint::{Endpoint, Shared},
    handler::Client,
    prompts::Answers,
    settings::Resolved,
    system,
};

/// Deadline for one step of a login; PAM modules may sleep or resolve names.
pub(super) const STEP: Duration = Duration::from_secs(20);
/// Maximum number of factors (partial successes) in a login.
const FACTORS: usize = 4;

/// Why a login failed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The host refused all methods. The text lists them.
    Refused(String),
    /// The host closed the connection while the user was typing. Another attempt can work, because passwords are
    /// remembered.
    Impatient,
    /// The keys were not enough, and the system's ssh has another method. The text lists what was tried.
    ForSsh(String),
}

/// Hash for a signature; `None` if the key type has only one.
#[derive(Clone, Copy)]
struct Hash(Option<HashAlg>);

/// A login that has worked.
pub(super) struct Done {
    /// Such as `key ~/.ssh/id_ed25519`.
    pub method: String,
    /// It needed an answer that is valid only once.
    pub one_time: bool,
}

/// One login on one connection.
pub(super) struct Login<'a> {
    pub handle: &'a mut Handle<Client>,
    pub shared: &'a Shared,
    pub endpoint: &'a Endpoint,
    pub to: &'a Resolved,
    pub tried: Vec<String>,
    /// Keys that this connection cannot use again: refused, or already accepted as one factor.
    spent: Vec<Candidate>,
    pub remaining: MethodSet,
    /// Hash for RSA keys. `None` until the host was asked; `Hash(None)` if it accepts only SHA-1.
    rsa: Option<Hash>,
    pub answers: Answers,
    /// The user was asked something in this exchange, so the host may have closed the connection in the meantime.
    pub asked: bool,
    /// A prompt got no answer or only wrong ones, so more prompts are useless.
    pub unanswered: bool,
}

impl<'a> Login<'a> {
    /// Expects a connection right after the handshake.
    pub fn new(handle: &'a mut Handle<Client>, shared: &'a Shared, endpoint: &'a Endpoint, to: &'a Resolved) -> Self {
        Self {
            handle,
            shared,
            endpoint,
            to,
            tried: Vec::new(),
            spent: Vec::new(),
            remaining: MethodSet::empty(),
            rsa: None,
            answers: Answers::default(),
            asked: false,
            unanswered: false,
        }
    }

    pub async fn run(mut self) -> Result<Done, Stop> {
        let none = self.handle.authenticate_none(self.to.user.clone());
        let none = timeout(STEP, none).await;
        if self.judge(none)?.is_some() {
            return Ok(Done { method: trs!("none (the host requires no authentication)").into(), one_time: false });
        }
        let mut candidates = Candidates::list(self.to, &self.shared.env.entered.keys).await;
        self.tried.append(&mut candidates.notes);
        let mut factors = Vec::new();
        for _ in 0..FACTORS {
            let Some((how, done)) = self.factor(&candidates).await? else { break };
            factors.push(how.clone());
            if done {
                return Ok(Done { method: factors.join(" and "), one_time: self.answers.one_time });
            }
            self.tried.push(tr!("{how}: accepted, but the host requires one more method", how));
        }
        Err(Stop::Refused(self.why()))
    }

    fn why(&self) -> String {
        let tried = if self.tried.is_empty() { trs!("no key found").into() } else { self.tried.join("; ") };
        let accepts: Vec<&str> = self.remaining.iter().map(Into::into).collect();
        tr!(
            "{tried}; the host accepts {accepts}",
            tried,
            accepts = if accepts.is_empty() { trs!("no other method").into() } else { accepts.join(", ") }
        )
    }

    /// Returns `Some(true)` after a login, `Some(false)` after one accepted factor, `None` after a refusal, and an
    /// error if more attempts are useless.
    pub fn judge<E>(&mut self, result: Result<Result<AuthResult, E>, Elapsed>) -> Result<Option<bool>, Stop> {
        match result {
            Err(_) => {
                self.tried.push(tr!("no response within {deadline} s", deadline = STEP.as_secs()));
                Err(Stop::Refused(self.why()))
            }
            Ok(Ok(AuthResult::Success)) => Ok(Some(true)),
            Ok(Ok(AuthResult::Failure { remaining_methods, partial_success })) if !remaining_methods.is_empty() => {
                self.remaining = remaining_methods;
                Ok(partial_success.then_some(false))
            }
            Ok(_) => Err(self.closed()),
        }
    }

    fn closed(&mut self) -> Stop {
        if self.asked {
            return Stop::Impatient;
        }
        self.tried.push(
            trs!(
                "the host closed the connection (if too many keys were offered, set the right one as \
                 `ssh.identity_file`)"
            )
            .into(),
        );
        Stop::Refused(self.why())
    }

    /// Returns an accepted factor, and whether it completes the login.
    async fn factor(&mut self, candidates: &Candidates) -> Result<Option<(String, bool)>, Stop> {
        if self.may_use(MethodKind::PublicKey) {
            for candidate in &candidates.all {
                if !self.spent.iter().any(|spent| spent.is_like(candidate))
                    && let Some(done) = self.offer(candidate).await?
                {
                    return Ok(Some((candidate.label.clone(), done)));
                }
            }
        }
        if self.to.has_client && self.ssh_can_do_more(candidates.has_unknown_format).await {
            return Err(Stop::ForSsh(self.why()));
        }
        for method in [MethodKind::KeyboardInteractive, MethodKind::Password] {
            if self.may_use(method)
                && !self.unanswered
                && let Some(done) = self.ask(method).await?
            {
                return Ok(Some((String::from(&method), done)));
            }
        }
        Ok(None)
    }

    fn may_use(&self, method: MethodKind) -> bool {
        self.remaining.contains(&method) && self.to.methods.contains(&(&method).into())
    }

    /// Whether the system's ssh may log in without a password. It is not tried otherwise: a host counts each failed login.
    async fn ssh_can_do_more(&mut self, has_unknown_format: bool) -> bool {
        let only_sha1 = self.rsa.is_some_and(|hash| hash.0.is_none());
        let has_key = has_unknown_format || only_sha1 || self.to.smart_card;
        system::open_master(self.to).is_some()
            || (has_key && self.may_use(MethodKind::PublicKey))
            || self.may_use(MethodKind::HostBased)
            || (self.may_use(MethodKind::GssapiWithMic) && system::has_ticket().await)
    }

    /// Returns the result of [`Self::judge`], or `None` if the key cannot be used.
    async fn offer(&mut self, candidate: &Candidate) -> Result<Option<bool>, Stop> {
        let label = &candidate.label;
        let judged = match (&candidate.holder, &candidate.public) {
            (Holder::File { locked: true, .. }, Some(public)) if !self.is_wanted(candidate, public).await? => None,
            (Holder::File { path, locked }, _) => {
                // This may wait until the user types a passphrase, and the host may close the connection before that.
                self.asked |= locked;
                let key = match self.shared.env.entered.keys.unlock(path, &self.shared.questions).await {
                    Ok(key) => key,
                    Err(why) => {
                        self.asked = false;
                        self.tried.push(format!("{label} {why}"));
                        return Ok(None);
                    }
                };
                let public = key.public_key().clone();
                let Some(hash) = self.hash_for(label, &public).await? else { return Ok(None) };
                let result = timeout(STEP, self.request(candidate, public, hash, &mut Signing::Key(key))).await;
                self.judge(result)?
            }
            (Holder::Agent(identity), _) => {
                let public = identity.public_key().into_owned();
                let (Some(hash), Some(path)) = (self.hash_for(label, &public).await?, &self.to.agent) else {
                    return Ok(None);
                };
                // Uses a new connection, because an agent answers one session at a time.
                let Ok(Ok(mut agent)) = timeout(AGENT_LISTS, AgentClient::connect_uds(path)).await else {
                    self.tried.push(tr!("{label}: the agent does not respond", label));
                    return Ok(None);
                };
                if let Some(binding) = self.handle.agent_session_binding() {
                    // Only agents with destination constraints need this. Others refuse it, but sign anyway.
                    let _ = timeout(AGENT_LISTS, agent.bind_session(binding, false)).await;
                }
                // The agent may ask the user to confirm, or to touch a security key.
                let mut signing = Signing::Agent(agent, identity.clone());
                match timeout(PATIENCE, self.request(candidate, public, hash, &mut signing)).await {
                    Ok(Err(e)) if !self.handle.is_closed() => {
                        self.tried.push(tr!("{label}: the agent did not sign ({e})", label, e));
                        return Ok(None);
                    }
                    other => self.judge(other)?,
                }
            }
        };
        self.asked = false;
        if judged.is_none() {
            self.tried.push(tr!("{label}: refused", label));
        }
        self.spent.push(candidate.clone());
        Ok(judged)
    }

    /// Offers the certificate or the key, and signs if the host accepts it.
    async fn request(
        &mut self,
        candidate: &Candidate,
        public: PublicKey,
        Hash(hash): Hash,
        signing: &mut Signing,
    ) -> Result<AuthResult, AgentAuthError> {
        let user = self.to.user.clone();
        match candidate.certificate.clone() {
            Some(certificate) => self.handle.authenticate_certificate_with(user, certificate, hash, signing).await,
            None => self.handle.authenticate_publickey_with(user, public, hash, signing).await,
        }
    }

    /// Whether the host would accept this key. Checked before the user is asked for the passphrase.
    async fn is_wanted(&mut self, candidate: &Candidate, public: &PublicKey) -> Result<bool, Stop> {
        let Some(hash) = self.hash_for(&candidate.label, public).await? else { return Ok(false) };
        let mut test = Signing::Test { wanted: false };
        let result = timeout(STEP, self.request(candidate, public.clone(), hash, &mut test)).await;
        if matches!(test, Signing::Test { wanted: true }) {
            return Ok(true);
        }
        self.judge(result).map(|_| false)
    }

    /// Hash to sign with. If the host accepts only SHA-1, returns `None` and records that.
    async fn hash_for(&mut self, label: &str, key: &PublicKey) -> Result<Option<Hash>, Stop> {
        if !matches!(key.algorithm(), Algorithm::Rsa { .. }) {
            return Ok(Some(Hash(None)));
        }
        if self.rsa.is_none() {
            self.rsa = match timeout(STEP, self.handle.best_supported_rsa_hash()).await {
                Ok(Ok(Some(best))) => Some(Hash(best)),
                // The host does not say, but every sshd since 7.2 accepts SHA-2.
                Ok(Ok(None)) => Some(Hash(Some(HashAlg::Sha256))),
                _ => return Err(self.closed()),
            };
        }
        let secure = self.rsa.filter(|hash| hash.0.is_some());
        if secure.is_none() {
            let why = trs!("the host accepts RSA keys only with SHA-1, which is not secure; use an ed25519 key");
            self.tried.push(format!("{label}: {why}"));
        }
        Ok(secure)
    }
}

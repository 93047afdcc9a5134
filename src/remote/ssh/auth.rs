//! Logs in with the cluster file's own key (from the agent or its file), then with the user's keys, then with answers
//! from the user, such as a password. Records all attempts for the error message.

use std::{path::PathBuf, time::Duration};

use russh::{
    MethodKind, MethodSet, SendError, Signer,
    client::{AuthResult, Handle, KeyboardInteractiveAuthResponse as Interactive},
    keys::{
        Algorithm, HashAlg, PrivateKeyWithHashAlg, PublicKey,
        agent::{AgentIdentity, client::AgentClient},
    },
};
use secrecy::{ExposeSecret, SecretString};
use tokio::{
    net::UnixStream,
    time::{error::Elapsed, timeout},
};

use crate::remote::clean;

use super::{
    endpoint::{Endpoint, Shared},
    handler::Client,
    settings::Resolved,
};

/// Deadline for one step of a login; PAM modules may sleep or resolve names.
const STEP: Duration = Duration::from_secs(20);
/// Deadline for a signature of the agent: it may ask the user to confirm, or to touch a security key.
const AGENT_SIGNS: Duration = Duration::from_mins(1);
/// Deadline for the agent's list of keys.
const AGENT_LISTS: Duration = Duration::from_secs(5);
/// Maximum number of factors (partial successes) in a login.
const FACTORS: usize = 4;
/// Maximum number of attempts to answer a prompt.
const ANSWERS: usize = 3;
/// Maximum number of requests in one keyboard-interactive exchange.
const MAX_EXCHANGES: usize = 16;
const PASSWORD: &str = "password:";

/// Why a login failed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Stop {
    /// The host refused all methods. The text lists them.
    Refused(String),
    /// The host closed the connection while the user was typing. Another attempt can work, because the answers are
    /// remembered.
    Impatient,
}

/// Hash for a signature; `None` if the key type has only one.
#[derive(Clone, Copy)]
struct Hash(Option<HashAlg>);

/// A key to try.
struct Candidate {
    label: String,
    public: Option<PublicKey>,
    locked: bool,
    /// `None` for a key in the agent.
    file: Option<PathBuf>,
}

/// One login on one connection.
pub(super) struct Login<'a> {
    handle: &'a mut Handle<Client>,
    shared: &'a Shared,
    endpoint: &'a Endpoint,
    to: &'a Resolved,
    tried: Vec<String>,
    /// Keys that this connection cannot use again: refused, or already accepted as one factor.
    spent: Vec<PublicKey>,
    remaining: MethodSet,
    /// Hash for RSA keys. `None` until the host was asked; `Hash(None)` if it accepts only SHA-1.
    rsa: Option<Hash>,
    /// The user was asked something in this exchange, so the host may have closed the connection in the meantime.
    asked: bool,
    /// A prompt got no answer or only wrong ones, so more prompts are useless.
    unanswered: bool,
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
            asked: false,
            unanswered: false,
        }
    }

    /// Logs in; returns the method that worked, such as `key ~/.ssh/id_ed25519`.
    pub async fn run(mut self) -> Result<String, Stop> {
        let none = self.handle.authenticate_none(self.to.user.clone());
        let none = timeout(STEP, none).await;
        if self.judge(none)?.is_some() {
            return Ok(trs!("none (the host requires no authentication)").into());
        }
        let candidates = self.candidates().await;
        let mut factors = Vec::new();
        for _ in 0..FACTORS {
            let Some((how, done)) = self.factor(&candidates).await? else { break };
            factors.push(how.clone());
            if done {
                return Ok(factors.join(" and "));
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
    fn judge<E>(&mut self, result: Result<Result<AuthResult, E>, Elapsed>) -> Result<Option<bool>, Stop> {
        match result {
            Err(_) => {
                self.tried.push(tr!("no answer within {deadline} s", deadline = STEP.as_secs()));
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
            trs!("the host closed the connection (if it got too many keys, set the right one as `ssh.identity_file`)")
                .into(),
        );
        Stop::Refused(self.why())
    }

    /// Returns an accepted factor, and whether it completes the login.
    async fn factor(&mut self, candidates: &[Candidate]) -> Result<Option<(String, bool)>, Stop> {
        if self.remaining.contains(&MethodKind::PublicKey) {
            for candidate in candidates {
                if candidate.public.as_ref().is_some_and(|k| self.spent.iter().any(|s| s.key_data() == k.key_data())) {
                    continue;
                }
                if let Some(done) = self.offer(candidate).await? {
                    return Ok(Some((candidate.label.clone(), done)));
                }
            }
        }
        for method in [MethodKind::KeyboardInteractive, MethodKind::Password] {
            if self.remaining.contains(&method)
                && !self.unanswered
                && let Some(done) = self.ask(method).await?
            {
                return Ok(Some((String::from(&method), done)));
            }
        }
        Ok(None)
    }

    // ---- keys ----------------------------------------------------------------------------------------------------

    async fn candidates(&mut self) -> Vec<Candidate> {
        let agent = self.agent_keys().await;
        let is_held = |key: &PublicKey| agent.iter().any(|(held, _)| held.key_data() == key.key_data());
        let through_agent = |label: &str, key: PublicKey| {
            let label = tr!("key {label} (agent)", label);
            Candidate { label, public: Some(key), locked: false, file: None }
        };
        let mut all = Vec::new();
        let mut files = Vec::new();
        let own = self.to.identity.iter().map(|p| (p, true));
        for (path, named) in own.chain(self.to.identities.iter().map(|p| (p, false))) {
            let label = path.display().to_string();
            match self.shared.env.entered.keys.check(path).await {
                Ok(None) if named => self.tried.push(tr!("key {label}: no such file", label)),
                Ok(None) => {}
                Err(why) => self.tried.push(tr!("key {label} {why}", label, why)),
                Ok(Some(key)) => {
                    if let Some(public) = key.public.clone().filter(is_held) {
                        all.push(through_agent(&label, public));
                    }
                    if key.private {
                        let label = tr!("key {label}", label);
                        let file = Some(path.clone());
                        let list = if named { &mut all } else { &mut files };
                        list.push(Candidate { label, public: key.public, locked: key.locked, file });
                    }
                }
            }
        }
        if !self.to.identities_only {
            all.extend(agent.iter().map(|(key, comment)| through_agent(comment, key.clone())));
        }
        all.extend(files);
        all
    }

    async fn agent_keys(&mut self) -> Vec<(PublicKey, String)> {
        let Some(path) = &self.to.agent else { return Vec::new() };
        let listed = timeout(AGENT_LISTS, async { AgentClient::connect_uds(path).await?.request_identities().await });
        let why = match listed.await {
            Ok(Ok(all)) => {
                let key = |identity: AgentIdentity| match identity {
                    AgentIdentity::PublicKey { key, comment } => Some((key, clean::line(&comment))),
                    AgentIdentity::Certificate { .. } => None,
                };
                return all.into_iter().filter_map(key).collect();
            }
            Ok(Err(e)) => tr!("agent: {e}", e),
            Err(_) => tr!("agent: no answer within {deadline} s", deadline = AGENT_LISTS.as_secs()),
        };
        self.tried.push(why);
        Vec::new()
    }

    /// Returns the result of [`Self::judge`], or `None` if the key cannot be used.
    async fn offer(&mut self, candidate: &Candidate) -> Result<Option<bool>, Stop> {
        let wanted = match &candidate.public {
            Some(public) if candidate.locked => self.is_wanted(&candidate.label, public).await?,
            _ => true,
        };
        let judged = match &candidate.file {
            _ if !wanted => None,
            None => self.offer_agents(&candidate.label, candidate.public.as_ref()).await?,
            Some(path) => {
                // This may wait until the user types a passphrase, and the host may close the connection before that.
                self.asked |= candidate.locked;
                let key = match self.shared.env.entered.keys.unlock(path, &self.shared.questions).await {
                    Ok(key) => key,
                    Err(why) => {
                        self.asked = false;
                        self.tried.push(format!("{} {why}", candidate.label));
                        return Ok(None);
                    }
                };
                let Some(Hash(hash)) = self.hash_for(&candidate.label, key.public_key()).await? else {
                    return Ok(None);
                };
                let key = PrivateKeyWithHashAlg::new(key, hash);
                let result = timeout(STEP, self.handle.authenticate_publickey(self.to.user.clone(), key)).await;
                let judged = self.judge(result)?;
                self.asked = false;
                judged
            }
        };
        if judged.is_none() {
            self.tried.push(tr!("{label}: refused", label = candidate.label));
        }
        self.spent.extend(candidate.public.clone());
        Ok(judged)
    }

    async fn offer_agents(&mut self, label: &str, public: Option<&PublicKey>) -> Result<Option<bool>, Stop> {
        let (Some(path), Some(public)) = (&self.to.agent, public) else { return Ok(None) };
        let Some(Hash(hash)) = self.hash_for(label, public).await? else { return Ok(None) };
        // Uses a new connection, because an agent answers one session at a time.
        let Ok(Ok(mut agent)) = timeout(AGENT_LISTS, AgentClient::<UnixStream>::connect_uds(path)).await else {
            self.tried.push(tr!("{label}: the agent does not answer", label));
            return Ok(None);
        };
        if let Some(binding) = self.handle.agent_session_binding() {
            // Only agents with destination constraints need this. Others refuse it, but sign anyway.
            let _ = timeout(AGENT_LISTS, agent.bind_session(binding, false)).await;
        }
        let user = self.to.user.clone();
        let signing = self.handle.authenticate_publickey_with(user, public.clone(), hash, &mut agent);
        match timeout(AGENT_SIGNS, signing).await {
            Ok(Err(e)) if !self.handle.is_closed() => {
                self.tried.push(tr!("{label}: the agent did not sign ({e})", label, e));
                Ok(None)
            }
            other => self.judge(other),
        }
    }

    /// Whether the host would accept this key. Checked before the user is asked for the passphrase.
    async fn is_wanted(&mut self, label: &str, public: &PublicKey) -> Result<bool, Stop> {
        let Some(Hash(hash)) = self.hash_for(label, public).await? else { return Ok(false) };
        let mut probe = Probe { wanted: false };
        let asked = self.handle.authenticate_publickey_with(self.to.user.clone(), public.clone(), hash, &mut probe);
        let result = timeout(STEP, asked).await;
        if probe.wanted {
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

    // ---- answers from the user --------------------------------------------------------------------------------------

    /// Logs in with answers from the user: first with the remembered ones, then with new ones.
    async fn ask(&mut self, method: MethodKind) -> Result<Option<bool>, Stop> {
        let by_password = method == MethodKind::Password;
        let (none, wrong) = if by_password {
            (trs!("password: none entered"), trs!("password: wrong"))
        } else {
            (trs!("keyboard-interactive: no answer entered"), trs!("keyboard-interactive: wrong answers"))
        };
        let mut remembered = {
            let answers = self.endpoint.answers.lock().await;
            if by_password { answers.contains_key(PASSWORD) } else { !answers.is_empty() }
        };
        for _ in 0..ANSWERS + usize::from(remembered) {
            let (answered, judged) =
                if by_password { self.password(remembered).await? } else { self.conversation(remembered).await? };
            remembered = false;
            self.asked = false;
            if judged.is_some() {
                return Ok(judged);
            }
            if !answered {
                self.tried.push(none.into());
                self.unanswered = true;
                return Ok(None);
            }
            if !self.remaining.contains(&method) {
                break;
            }
        }
        self.endpoint.answers.lock().await.clear();
        self.tried.push(wrong.into());
        self.unanswered = true;
        Ok(None)
    }

    /// Runs one exchange of prompts and answers. The first result is whether every prompt got an answer.
    async fn conversation(&mut self, remembered: bool) -> Result<(bool, Option<bool>), Stop> {
        let mut answered = true;
        let start = self.handle.authenticate_keyboard_interactive_start(self.to.user.clone(), None::<String>);
        let mut reply = timeout(STEP, start).await;
        for _ in 0..MAX_EXCHANGES {
            let result = match reply {
                Ok(Ok(Interactive::InfoRequest { prompts, instructions, .. })) => {
                    // Every request needs a reply, even if it has no prompts or the user does not answer.
                    let mut answers = Vec::with_capacity(prompts.len());
                    for prompt in prompts {
                        let answer =
                            if answered { self.answer(&prompt.prompt, &instructions, remembered).await } else { None };
                        answered &= answer.is_some();
                        answers.push(answer.map(|a| a.expose_secret().to_owned()).unwrap_or_default());
                    }
                    reply = timeout(STEP, self.handle.authenticate_keyboard_interactive_respond(answers)).await;
                    continue;
                }
                Ok(Ok(Interactive::Success)) => Ok(Ok(AuthResult::Success)),
                Ok(Ok(Interactive::Failure { remaining_methods, partial_success })) => {
                    Ok(Ok(AuthResult::Failure { remaining_methods, partial_success }))
                }
                Ok(Err(e)) => Ok(Err(e)),
                Err(late) => Err(late),
            };
            return Ok((answered, self.judge(result)?));
        }
        Ok((answered, None))
    }

    /// The same for a password prompt.
    async fn password(&mut self, remembered: bool) -> Result<(bool, Option<bool>), Stop> {
        let Some(password) = self.answer(PASSWORD, "", remembered).await else { return Ok((false, None)) };
        let user = self.to.user.clone();
        let result = timeout(STEP, self.handle.authenticate_password(user, password.expose_secret())).await;
        Ok((true, self.judge(result)?))
    }

    /// Returns an earlier answer, or asks the user. Remembers the answer immediately, because the host may close the
    /// connection before it gets it.
    async fn answer(&mut self, prompt: &str, instructions: &str, replay: bool) -> Option<SecretString> {
        if replay && let Some(known) = self.endpoint.answers.lock().await.get(prompt).cloned() {
            return Some(known);
        }
        self.asked = true;
        let text = format!("{}@{}: {instructions} {prompt}", self.to.user, self.endpoint.name);
        let given = self.shared.questions.secret(&text.split_whitespace().collect::<Vec<_>>().join(" ")).await?;
        self.endpoint.answers.lock().await.insert(prompt.to_owned(), given.clone());
        Some(given)
    }
}

/// A signer that never signs. It only finds out whether the host asks for a signature.
struct Probe {
    wanted: bool,
}

impl Signer for Probe {
    type Error = SendError;

    async fn auth_sign(&mut self, _: &AgentIdentity, _: Option<HashAlg>, _: Vec<u8>) -> Result<Vec<u8>, SendError> {
        self.wanted = true;
        Err(SendError {})
    }
}

//! Lists the keys and certificates to try, in their order, and signs with them.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use russh::{
    AgentAuthError, SendError, Signer,
    keys::{
        Certificate, HashAlg, PrivateKey, PublicKey,
        agent::{AgentIdentity, client::AgentClient},
        signature::Signer as _,
        ssh_encoding::Encode as _,
        ssh_key::{Signature, private::KeypairData},
    },
};
use tokio::{net::UnixStream, time::timeout};

use super::{keys::KeyFiles, settings::Resolved};
use crate::remote::clean;

/// Deadline for the agent's list of keys.
pub(super) const AGENT_LISTS: Duration = Duration::from_secs(5);

/// A key to try.
#[derive(Clone)]
pub(super) struct Candidate {
    pub label: String,
    /// `None` if it is unknown without the passphrase.
    pub public: Option<PublicKey>,
    /// Offered instead of the public key.
    pub certificate: Option<Certificate>,
    pub holder: Holder,
}

/// Where the private key is.
#[derive(Clone)]
pub(super) enum Holder {
    Agent(Box<AgentIdentity>),
    File { path: PathBuf, locked: bool },
}

impl Candidate {
    /// Whether a host cannot tell the two apart.
    pub fn is_like(&self, other: &Self) -> bool {
        let keys = self.public.as_ref().zip(other.public.as_ref());
        keys.is_some_and(|(a, b)| a.key_data() == b.key_data())
            && self.certificate.as_ref().map(Certificate::nonce) == other.certificate.as_ref().map(Certificate::nonce)
    }

    fn in_agent(name: &str, identity: &AgentIdentity) -> Self {
        let (label, certificate) = match identity {
            AgentIdentity::PublicKey { .. } => (tr!("key {label} (agent)", label = name), None),
            AgentIdentity::Certificate { certificate, .. } => {
                (tr!("certificate {label} (agent)", label = name), Some(certificate.clone()))
            }
        };
        let public = Some(identity.public_key().into_owned());
        Self { label, public, certificate, holder: Holder::Agent(Box::new(identity.clone())) }
    }
}

#[derive(Default)]
pub(super) struct Candidates {
    pub all: Vec<Candidate>,
    /// Why others cannot be used.
    pub notes: Vec<String>,
    /// One of them is a key file that ssh may be able to use.
    pub has_unknown_format: bool,
}

impl Candidates {
    /// First the cluster file's key, then the user's named keys that the agent has, the agent's other keys, and the user's key
    /// files. The certificates of a key come before it.
    pub async fn list(to: &Resolved, keys: &KeyFiles) -> Self {
        let mut found = Self::default();
        let agent = found.agent_keys(to).await;
        let mut first = Vec::new();
        let mut files = Vec::new();
        let own = to.identity.iter().map(|path| (path, true));
        let paths: Vec<_> = own.chain(to.identities.iter().map(|path| (path, false))).collect();
        for &(path, named) in &paths {
            let label = path.display().to_string();
            match keys.check(path).await {
                Ok(None) if named => found.notes.push(tr!("key {label}: no such file", label)),
                Ok(None) => {}
                Err(why) => {
                    found.has_unknown_format = true;
                    found.notes.push(tr!("key {label} {why}", label, why));
                }
                Ok(Some(key)) => {
                    let is_it = |held: &&AgentIdentity| {
                        key.public.as_ref().is_some_and(|public| public.key_data() == held.public_key().key_data())
                    };
                    first.extend(agent.iter().filter(is_it).map(|held| Candidate::in_agent(&label, held)));
                    if key.private {
                        let holder = Holder::File { path: path.clone(), locked: key.locked };
                        let label = tr!("key {label}", label);
                        let list = if named { &mut first } else { &mut files };
                        list.push(Candidate { label, public: key.public, certificate: None, holder });
                    }
                }
            }
        }
        if !to.identities_only {
            first.extend(agent.iter().map(|held| Candidate::in_agent(&clean::line(held.comment()), held)));
        }
        let beside = paths.iter().map(|(path, _)| {
            let key = path.display().to_string();
            PathBuf::from(format!("{}-cert.pub", key.trim_end_matches(".pub")))
        });
        let mut certificates = Vec::new();
        for path in to.certificates.iter().cloned().chain(beside).collect::<Vec<_>>() {
            certificates.extend(found.read_certificate(&path).await);
        }
        for key in first.into_iter().chain(files) {
            let fits = |certificate: &Certificate| {
                key.public.as_ref().is_some_and(|k| k.key_data() == certificate.public_key())
            };
            for (label, certificate) in certificates.iter().filter(|(_, certificate)| fits(certificate)) {
                found.all.push(Candidate {
                    label: label.clone(),
                    certificate: Some(certificate.clone()),
                    ..key.clone()
                });
            }
            found.all.push(key);
        }
        found
    }

    /// Returns the label and the certificate.
    async fn read_certificate(&mut self, path: &Path) -> Option<(String, Certificate)> {
        let text = tokio::fs::read_to_string(path).await.ok()?;
        let label = tr!("certificate {path}", path = path.display());
        match Certificate::from_openssh(text.trim()) {
            Ok(certificate) if certificate.valid_before() > jiff::Timestamp::now().as_second().unsigned_abs() => {
                return Some((label, certificate));
            }
            Ok(_) => self.notes.push(tr!("{label}: expired; get a new one", label)),
            Err(e) => self.notes.push(format!("{label}: {e}")),
        }
        None
    }

    async fn agent_keys(&mut self, to: &Resolved) -> Vec<AgentIdentity> {
        let Some(path) = &to.agent else { return Vec::new() };
        let listed = timeout(AGENT_LISTS, async { AgentClient::connect_uds(path).await?.request_identities().await });
        self.notes.push(match listed.await {
            Ok(Ok(all)) => return all,
            Ok(Err(e)) => tr!("agent: {e}", e),
            Err(_) => tr!("agent: no response within {deadline} s", deadline = AGENT_LISTS.as_secs()),
        });
        Vec::new()
    }
}

/// Signs a login request.
pub(super) enum Signing {
    /// With the identity as the agent knows it, which may be without the certificate.
    Agent(AgentClient<UnixStream>, Box<AgentIdentity>),
    Key(Arc<PrivateKey>),
    /// Never signs. It only finds out whether the host asks for a signature.
    Test {
        wanted: bool,
    },
}

impl Signer for Signing {
    type Error = AgentAuthError;

    async fn auth_sign(
        &mut self,
        _: &AgentIdentity,
        hash: Option<HashAlg>,
        data: Vec<u8>,
    ) -> Result<Vec<u8>, Self::Error> {
        match self {
            Self::Agent(agent, identity) => agent.auth_sign(identity, hash, data).await,
            Self::Key(key) => signed(key, hash, data).ok_or(SendError {}.into()),
            Self::Test { wanted } => {
                *wanted = true;
                Err(SendError {}.into())
            }
        }
    }
}

/// Appends the signature. russh itself would sign for an RSA certificate with SHA-1.
fn signed(key: &PrivateKey, hash: Option<HashAlg>, mut data: Vec<u8>) -> Option<Vec<u8>> {
    let signature: Signature = match key.key_data() {
        KeypairData::Rsa(pair) => (pair, hash).try_sign(&data).ok()?,
        other => other.try_sign(&data).ok()?,
    };
    signature.encode_prefixed(&mut data).ok()?;
    Some(data)
}

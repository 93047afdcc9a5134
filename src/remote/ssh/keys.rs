//! Reads private key files in several formats, and asks for each passphrase once.

use std::{
    collections::HashMap,
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::Arc,
};

use russh::keys::{Algorithm, PrivateKey, PublicKey, decode_secret_key};
use secrecy::{ExposeSecret, SecretString};
use tokio::sync::Mutex;

use super::ask::Questions;

/// Maximum number of attempts to enter a passphrase.
const ATTEMPTS: usize = 3;

/// Content of a key file, before any passphrase. No `Debug`, because it contains private keys.
enum Form {
    /// A private key without a passphrase.
    Open(Arc<PrivateKey>),
    /// A private key that needs a passphrase, with the public key if the format shows it.
    Locked(Option<PublicKey>),
    /// Only a public key: the agent has the private key.
    PublicOnly(PublicKey),
}

/// Why a key file cannot be used, with a fix.
type Why = String;

/// Parses the text of a key file. Has no side effects, so that tests can check the error of every format.
fn form(text: &str) -> Result<Form, Why> {
    let head = text.trim_start();
    let has = |needle: &str| head.contains(needle);
    if ["ssh-", "ecdsa-", "sk-"].iter().any(|p| head.starts_with(p)) {
        return PublicKey::from_openssh(head.lines().next().unwrap_or_default().trim())
            .map(Form::PublicOnly)
            .map_err(|e| tr!("is a public key that cannot be read ({e}); use the private key file", e));
    }
    if has("-----BEGIN OPENSSH PRIVATE KEY-----") {
        let key = PrivateKey::from_openssh(head).map_err(|e| tr!("is damaged ({e}); restore it from a backup", e))?;
        return match key.algorithm() {
            Algorithm::SkEd25519 | Algorithm::SkEcdsaSha2NistP256 => {
                Err(trs!("is on a security key (FIDO); load it with `ssh-add`").into())
            }
            _ if key.is_encrypted() => Ok(Form::Locked(Some(key.public_key().clone()))),
            _ => Ok(Form::Open(Arc::new(key))),
        };
    }
    if has("-----BEGIN DSA PRIVATE KEY-----") {
        return Err(trs!("is a DSA key, which sshd no longer accepts; create one with `ssh-keygen -t ed25519`").into());
    }
    if has("Proc-Type: 4,ENCRYPTED") {
        // The decoder supports one cipher, and only for RSA. For others, its errors are misleading.
        let known = has("-----BEGIN RSA PRIVATE KEY-----") && has("DEK-Info: AES-128-CBC,");
        let why = trs!("uses an old PEM encryption that is not supported; convert it with `ssh-keygen -p -f FILE`");
        return if known { Ok(Form::Locked(None)) } else { Err(why.into()) };
    }
    let ppk = head.starts_with("PuTTY-User-Key-File-");
    if has("-----BEGIN ENCRYPTED PRIVATE KEY-----") || (ppk && !has("Encryption: none")) {
        return Ok(Form::Locked(None));
    }
    if !ppk && !has("PRIVATE KEY-----") {
        return Err(trs!("is not a private key; use the private key file").into());
    }
    decode_secret_key(head, None)
        .map(|key| Form::Open(Arc::new(key)))
        .map_err(|e| tr!("cannot be read ({e}); convert it with `ssh-keygen -p -f FILE`", e))
}

/// An unlocked key, or an error because the user did not enter the passphrase; `None` before the first use.
type Unlocked = Option<Result<Arc<PrivateKey>, Why>>;

/// All key files of this process, shared by all hosts.
#[derive(Default)]
pub(super) struct KeyFiles(Mutex<HashMap<PathBuf, Arc<Mutex<Unlocked>>>>);

/// Result of [`KeyFiles::check`].
#[derive(Debug)]
pub(super) struct Checked {
    /// `None` if it is unknown without the passphrase.
    pub public: Option<PublicKey>,
    /// Whether the file contains the private key.
    pub private: bool,
    /// Whether the key still needs its passphrase.
    pub locked: bool,
}

impl KeyFiles {
    /// Checks a key file without a passphrase. Takes the public key from the file, or from the `.pub` file next to it.
    /// Returns `Ok(None)` if the file does not exist.
    pub async fn check(&self, path: &Path) -> Result<Option<Checked>, Why> {
        let form = match self.unlocked(path).await {
            Some(key) => Form::Open(key),
            None => match read(path).await? {
                Some(text) => form(&text)?,
                None => return Ok(None),
            },
        };
        let (public, private, locked) = match form {
            Form::Open(key) => (Some(key.public_key().clone()), true, false),
            Form::PublicOnly(key) => (Some(key), false, false),
            Form::Locked(Some(key)) => (Some(key), true, true),
            Form::Locked(None) => {
                let beside = read(&PathBuf::from(format!("{}.pub", path.display()))).await.ok().flatten();
                (beside.and_then(|text| PublicKey::from_openssh(text.trim()).ok()), true, true)
            }
        };
        Ok(Some(Checked { public, private, locked }))
    }

    /// Returns the key if it is already unlocked. Does not wait for an open passphrase prompt.
    async fn unlocked(&self, path: &Path) -> Option<Arc<PrivateKey>> {
        let key = self.0.lock().await.get(path)?.clone();
        let unlocked = key.try_lock().ok()?.clone()?;
        unlocked.ok()
    }

    /// Returns the private key. Asks for its passphrase the first time; other callers wait for the same answer.
    pub async fn unlock(&self, path: &Path, questions: &Questions) -> Result<Arc<PrivateKey>, Why> {
        let key = self.0.lock().await.entry(path.to_owned()).or_default().clone();
        let mut unlocked = key.lock().await;
        if let Some(known) = &*unlocked {
            return known.clone();
        }
        let text = read(path).await?.ok_or(trs!("no longer exists; use an existing file"))?;
        let result = match form(&text)? {
            // The file can be replaced later.
            Form::Open(key) => return Ok(key),
            Form::PublicOnly(_) => return Err(trs!("is a public key; use the private key file").into()),
            Form::Locked(_) => {
                let key = ask(questions, path, &text).await?;
                key.ok_or(trs!("needs a passphrase, but none was entered; load the key with `ssh-add`").to_owned())
            }
        };
        *unlocked = Some(result.clone());
        result
    }

    /// Allows new prompts for passphrases that the user did not enter.
    pub async fn forget_refusals(&self) {
        for key in self.0.lock().await.values() {
            if let Ok(mut unlocked) = key.try_lock() {
                unlocked.take_if(|result| result.is_err());
            }
        }
    }
}

/// Asks for the passphrase of a key file; returns `None` without an answer.
async fn ask(questions: &Questions, path: &Path, text: &str) -> Result<Option<Arc<PrivateKey>>, Why> {
    for attempt in 0..ATTEMPTS {
        let again = if attempt == 0 { "" } else { trs!("wrong, try again: ") };
        let prompt = tr!("{again}passphrase for {path}", again, path = path.display());
        let Some(given) = questions.secret(&prompt).await else { return Ok(None) };
        let text = SecretString::from(text);
        let decode = move || decode_secret_key(text.expose_secret().trim_start(), Some(given.expose_secret())).ok();
        // Outside the async threads, because the key derivation is slow on purpose.
        if let Ok(Some(key)) = tokio::task::spawn_blocking(decode).await {
            return Ok(Some(Arc::new(key)));
        }
    }
    Err(tr!(
        "could not be decrypted after {attempts} passphrase attempts; load the key with `ssh-add`",
        attempts = ATTEMPTS
    ))
}

async fn read(path: &Path) -> Result<Option<String>, Why> {
    match tokio::fs::read(path).await {
        Ok(bytes) => String::from_utf8(bytes)
            .map(Some)
            .map_err(|_| trs!("is not a private key in text format; convert it with `ssh-keygen -p -f FILE`").into()),
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        Err(e) => Err(tr!("cannot be read ({e}); make it readable", e)),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::remote::Asker;

    /// Returns these passphrases one after the other, then no answer.
    struct Gives(Vec<&'static str>, AtomicUsize);

    #[async_trait::async_trait]
    impl Asker for Gives {
        async fn accept_host_keys(&self, _: &[crate::remote::UnknownKey]) -> bool {
            false
        }

        async fn secret(&self, _: &str) -> Option<SecretString> {
            self.0.get(self.1.fetch_add(1, Ordering::SeqCst)).map(|s| SecretString::from(*s))
        }
    }

    fn questions(passphrases: &[&'static str]) -> (Questions, Arc<Gives>) {
        let gives = Arc::new(Gives(passphrases.to_vec(), AtomicUsize::new(0)));
        (Questions::new(gives.clone()), gives)
    }

    fn fixture(name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/ssh").join(name)
    }

    #[tokio::test]
    async fn every_common_format_opens() {
        let keys = KeyFiles::default();
        let (questions, gives) = questions(&["fixture"; 9]);
        for (name, algorithm, asks) in [
            ("rsa-pkcs1.pem", "ssh-rsa", 0),
            ("ec-sec1.pem", "ecdsa-sha2-nistp256", 0),
            ("ed25519-pkcs8.pem", "ssh-ed25519", 0),
            ("ecdsa384-openssh", "ecdsa-sha2-nistp384", 0),
            ("ed25519-openssh-locked", "ssh-ed25519", 1),
            ("rsa-pkcs1-aes128.pem", "ssh-rsa", 2),
            ("rsa-pkcs8-encrypted.pem", "ssh-rsa", 3),
        ] {
            let key = keys.unlock(&fixture(name), &questions).await.unwrap_or_else(|why| panic!("{name} {why}"));
            assert_eq!(key.algorithm().as_str(), algorithm, "{name}");
            assert_eq!(gives.1.load(Ordering::SeqCst), asks, "{name}");
        }
    }

    #[tokio::test]
    async fn what_cannot_be_used_says_why_and_what_to_do() {
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| {
            std::fs::write(dir.path().join(name), text).unwrap();
            dir.path().join(name)
        };
        let keys = KeyFiles::default();
        for (path, words) in [
            (fixture("ec-sec1-aes128.pem"), "ssh-keygen -p"),
            (fixture("rsa-pkcs1-aes256.pem"), "ssh-keygen -p"),
            (write("dsa", "-----BEGIN DSA PRIVATE KEY-----\nAAAA\n-----END DSA PRIVATE KEY-----\n"), "ed25519"),
            (write("cert", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"), "is not a private key"),
            (
                write("half", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl\n-----END OPENSSH PRIVATE KEY-----\n"),
                "damaged",
            ),
            (dir.path().to_owned(), "cannot be read"),
        ] {
            let why = keys.check(&path).await.unwrap_err();
            assert!(why.contains(words), "{}: {why}", path.display());
        }
        assert!(keys.check(&dir.path().join("none")).await.unwrap().is_none());
    }

    #[tokio::test]
    async fn the_public_half_is_known_before_any_passphrase() {
        let keys = KeyFiles::default();
        let private = keys.check(&fixture("ed25519-openssh-locked")).await.unwrap().unwrap();
        assert!(private.locked && private.private && private.public.is_some());
        let public = keys.check(&fixture("rsa.pub")).await.unwrap().unwrap();
        assert!(!public.private && public.public.is_some(), "a .pub file names a key of the agent");
    }

    #[tokio::test]
    async fn a_wrong_passphrase_is_asked_again_and_a_missing_one_is_not() {
        let path = fixture("ed25519-openssh-locked");
        let (wrong, gives) = questions(&["wrong", "fixture"]);
        KeyFiles::default().unlock(&path, &wrong).await.unwrap();
        assert_eq!(gives.1.load(Ordering::SeqCst), 2);

        let keys = KeyFiles::default();
        let (none, gives) = questions(&[]);
        for _ in 0..3 {
            assert!(keys.unlock(&path, &none).await.unwrap_err().contains("ssh-add"));
        }
        assert_eq!(gives.1.load(Ordering::SeqCst), 1, "once for all hosts");
        keys.forget_refusals().await;
        assert!(keys.unlock(&path, &none).await.is_err());
        assert_eq!(gives.1.load(Ordering::SeqCst), 2, "a new try asks anew");
    }
}

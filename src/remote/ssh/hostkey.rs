//! Strict host key checks with several known-hosts files. Supports plain, hashed, wildcard and `[host]:port` entries,
//! `@revoked` and `@cert-authority`, distinguishes changed keys from unknown ones, and never treats an unreadable file as empty.

use std::{
    io::{ErrorKind, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

use hmac::{Hmac, KeyInit, Mac};
use russh::keys::{
    Algorithm, Certificate, EcdsaCurve, HashAlg, PublicKey,
    ssh_key::{
        certificate::CertType,
        known_hosts::{Entry, HostPatterns, Marker},
    },
};
use sha1::Sha1;

use super::revoked;

/// `SHA256:…`, as ssh shows it.
pub(super) fn fingerprint(key: &PublicKey) -> String {
    key.fingerprint(HashAlg::Sha256).to_string()
}

/// Position of a line in a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Place {
    pub file: PathBuf,
    /// Starts at 1.
    pub line: usize,
}

/// Result of a host key check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Verdict {
    /// The key is recorded for this host.
    Known,
    /// No key is recorded for this host.
    Unknown,
    /// Another key is recorded for this host, or this key is revoked.
    Changed(Place),
}

/// Known-hosts entries for one host.
#[derive(Debug, Clone, Default)]
pub(super) struct Records {
    keys: Vec<(Place, PublicKey)>,
    /// Number of keys from the operator's own files, which come first. The others are from the file that the cluster
    /// file names.
    own: usize,
    revoked: Vec<(Place, PublicKey)>,
    /// Keys of CAs for this host.
    authorities: Vec<PublicKey>,
    /// Keys that are recorded without the port. As in ssh, they confirm a key, but never contradict one.
    without_port: Vec<PublicKey>,
    /// The name that a certificate must have.
    host: String,
    /// A list of revoked keys that only `ssh-keygen` can read.
    pub binary_list: Option<PathBuf>,
    /// The operator's own files have an entry for this host.
    pub has_own: bool,
}

/// Name of a host in a known-hosts file: `host`, or `[host]:port` for a port other than 22.
pub(super) fn record_name(host: &str, port: u16) -> String {
    let host = host.to_lowercase();
    if port == 22 { host } else { format!("[{host}]:{port}") }
}

impl Records {
    /// Reads the entries for one host: first from the operator's own files, then from the one that the cluster file
    /// names. A missing file counts as empty; an unreadable one is an error.
    pub fn read(own: &[PathBuf], named: Option<&Path>, host: &str, port: u16) -> Result<Self, String> {
        let mut records = Self { host: host.to_lowercase(), ..Self::default() };
        let name = record_name(host, port);
        for file in own {
            records.add_file(file, &name)?;
        }
        records.own = records.keys.len();
        records.has_own = records.own > 0 || !records.authorities.is_empty();
        if let Some(file) = named {
            let authorities = records.authorities.len();
            records.add_file(file, &name)?;
            // The cluster file must not confirm a host that the operator knows by another key.
            if records.has_own {
                records.authorities.truncate(authorities);
            }
        }
        if port != 22 && records.keys.is_empty() {
            let plain = Self::read(own, None, host, 22)?;
            records.without_port = plain.keys.into_iter().map(|(_, key)| key).collect();
            records.authorities.extend(plain.authorities);
            records.revoked.extend(plain.revoked);
        }
        Ok(records)
    }

    /// Reads a list of revoked keys (`RevokedHostKeys`). As in ssh, no key is trusted if the list cannot be read.
    pub fn revoke(&mut self, file: &Path) -> Result<(), String> {
        let bytes = std::fs::read(file).map_err(|e| unreadable(file, &e))?;
        if bytes.starts_with(revoked::MAGIC) {
            self.binary_list = Some(file.to_owned());
            return Ok(());
        }
        let text = String::from_utf8_lossy(&bytes);
        for (number, line) in text.lines().enumerate().filter(|(_, l)| !l.trim().is_empty() && !l.starts_with('#')) {
            let key = PublicKey::from_openssh(line.trim()).map_err(|_| {
                tr!(
                    "{file} line {line}: not a public key; RevokedHostKeys must name a text file with one public key per line",
                    file = file.display(),
                    line = number + 1
                )
            })?;
            self.revoked.push((Place { file: file.to_owned(), line: number + 1 }, key));
        }
        Ok(())
    }

    fn add_file(&mut self, file: &Path, name: &str) -> Result<(), String> {
        match std::fs::read(file) {
            Ok(bytes) => self.add(file, &String::from_utf8_lossy(&bytes), name),
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(()),
            Err(e) => Err(unreadable(file, &e)),
        }
    }

    fn add(&mut self, file: &Path, text: &str, name: &str) -> Result<(), String> {
        for (number, raw) in text.lines().enumerate().filter(|(_, line)| can_name(line, name)) {
            // The parser accepts only single spaces.
            let line = raw.split_whitespace().collect::<Vec<_>>().join(" ");
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let place = Place { file: file.to_owned(), line: number + 1 };
            match line.parse::<Entry>() {
                Ok(entry) if matches(entry.host_patterns(), name) => match entry.marker() {
                    None => self.keys.push((place, entry.public_key().clone())),
                    Some(Marker::Revoked) => self.revoked.push((place, entry.public_key().clone())),
                    Some(Marker::CertAuthority) => self.authorities.push(entry.public_key().clone()),
                },
                // Other invalid lines can be skipped: they only fail to confirm a key. This one would fail to reject a
                // key.
                Err(_) if line.starts_with("@revoked") => {
                    return Err(tr!(
                        "{file} line {place}: cannot parse this revoked key; fix the line",
                        file = file.display(),
                        place = place.line
                    ));
                }
                Ok(_) | Err(_) => {}
            }
        }
        Ok(())
    }

    /// Checks a presented key. It counts as changed if any file has another key of the same type but not this one, or
    /// if only keys of other types are recorded: an attacker between the two hosts would present exactly such a key.
    pub fn verdict(&self, key: &PublicKey) -> Verdict {
        let same = |(_, k): &&(Place, PublicKey)| k.key_data() == key.key_data();
        let files = self.keys.chunk_by(|(a, _), (b, _)| a.file == b.file);
        let differs = files
            .filter(|file| !file.iter().any(|k| same(&k)))
            .find_map(|file| file.iter().find(|(_, k)| k.algorithm() == key.algorithm()));
        if let Some((place, _)) = self.revoked.iter().find(same).or(differs) {
            return Verdict::Changed(place.clone());
        }
        // The cluster file must not confirm a host that the operator knows by another key.
        let (own, named) = self.keys.split_at(self.own);
        let recorded = if own.is_empty() { named } else { own };
        match recorded.first() {
            None if self.without_port.iter().any(|k| k.key_data() == key.key_data()) => Verdict::Known,
            None => Verdict::Unknown,
            Some(_) if recorded.iter().any(|k| same(&k)) => Verdict::Known,
            Some((place, _)) => Verdict::Changed(place.clone()),
        }
    }

    /// Checks a presented certificate at the time `now`. As in ssh, one that no CA confirms counts as a plain key.
    pub fn verdict_on_certificate(&self, certificate: &Certificate, now: u64) -> Verdict {
        let keys = [certificate.public_key(), certificate.signature_key()];
        if let Some((place, _)) = self.revoked.iter().find(|(_, key)| keys.contains(&key.key_data())) {
            return Verdict::Changed(place.clone());
        }
        let authorities: Vec<_> = self.authorities.iter().map(|key| key.fingerprint(HashAlg::Sha256)).collect();
        let names = certificate.valid_principals();
        let is_valid = certificate.cert_type() == CertType::Host
            && certificate.critical_options().is_empty()
            && certificate.signature().algorithm() != (Algorithm::Rsa { hash: None })
            && (names.is_empty() || names.iter().any(|name| glob(name.as_bytes(), self.host.as_bytes())))
            && certificate.validate_at(now, &authorities).is_ok();
        if is_valid { Verdict::Known } else { self.verdict(&certificate.public_key().clone().into()) }
    }

    /// Types of certificates to ask for: none, unless a CA is recorded.
    pub fn certificate_algorithms(&self) -> Vec<Algorithm> {
        if self.authorities.is_empty() { Vec::new() } else { self.algorithms() }
    }

    /// Host key algorithms to ask for. Recorded ones come first, so that the host presents a key that is known.
    pub fn algorithms(&self) -> Vec<Algorithm> {
        let rank = |a: &Algorithm| {
            let mut recorded = self.keys.iter().map(|(_, key)| key).chain(&self.without_port);
            recorded.position(|k| match (k.algorithm(), a) {
                (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
                (recorded, a) => recorded == *a,
            })
        };
        let mut algorithms = OFFERED.to_vec();
        algorithms.sort_by_key(|a| rank(a).unwrap_or(usize::MAX));
        algorithms
    }
}

/// Strongest first; no SHA-1.
const OFFERED: [Algorithm; 6] = [
    Algorithm::Ed25519,
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP384 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP521 },
    Algorithm::Rsa { hash: Some(HashAlg::Sha512) },
    Algorithm::Rsa { hash: Some(HashAlg::Sha256) },
];

/// Whether a line is worth parsing: a file can have thousands, and is read for each host.
fn can_name(line: &str, name: &str) -> bool {
    let hosts = line.split_whitespace().next().unwrap_or_default();
    if hosts.starts_with('|') {
        return hosts.parse().is_ok_and(|hashed| matches(&hashed, name));
    }
    hosts.contains(['@', '*', '?']) || hosts.split(',').any(|host| host.eq_ignore_ascii_case(name) || !host.is_ascii())
}

fn matches(patterns: &HostPatterns, name: &str) -> bool {
    match patterns {
        HostPatterns::HashedName { salt, hash } => Hmac::<Sha1>::new_from_slice(salt)
            .is_ok_and(|mac| mac.chain_update(name.as_bytes()).verify_slice(hash).is_ok()),
        HostPatterns::Patterns(patterns) => {
            let hit = |p: &str| glob(p.to_lowercase().as_bytes(), name.as_bytes());
            patterns.iter().all(|p| !p.strip_prefix('!').is_some_and(hit))
                && patterns.iter().any(|p| !p.starts_with('!') && hit(p))
        }
    }
}

/// Matches `*` and `?`; all other characters are literal (brackets too), as in ssh.
fn glob(pattern: &[u8], text: &[u8]) -> bool {
    // Whether the part of the pattern so far matches the first `n` characters.
    let mut matched = vec![false; text.len() + 1];
    matched[0] = true;
    for p in pattern {
        if *p == b'*' {
            for n in 1..=text.len() {
                matched[n] |= matched[n - 1];
            }
        } else {
            for n in (1..=text.len()).rev() {
                matched[n] = matched[n - 1] && (*p == b'?' || *p == text[n - 1]);
            }
            matched[0] = false;
        }
    }
    matched[text.len()]
}

fn unreadable(file: &Path, error: &std::io::Error) -> String {
    tr!(
        "{file} cannot be read ({e}), so banister cannot check host keys; make it readable",
        file = file.display(),
        e = error
    )
}

/// Whether a host name is safe in a known-hosts file and elsewhere: no pattern, list, marker, option or space.
fn is_plain(host: &str) -> bool {
    let inner = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_' | ':' | '%');
    host.starts_with(|c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | ':')) && host.chars().all(inner)
}

pub(super) fn make_dir_of(file: &Path) -> std::io::Result<()> {
    file.parent().map_or(Ok(()), |dir| std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir))
}

/// Adds an accepted key at the end of banister's own known-hosts file (mode 0600, new directory 0700), in one write.
pub(super) fn learn(file: &Path, host: &str, port: u16, key: &PublicKey) -> Result<(), String> {
    if !is_plain(host) {
        return Err(tr!(
            "`{host}` is not a host name; fix `ssh.host`, or HostName and HostKeyAlias in your SSH config",
            host
        ));
    }
    let put = || -> std::io::Result<()> {
        make_dir_of(file)?;
        let bare = PublicKey::from(key.key_data().clone()).to_openssh().map_err(std::io::Error::other)?;
        let mut f = std::fs::OpenOptions::new().append(true).create(true).mode(0o600).open(file)?;
        // If the last line has no newline, the new entry must not continue it.
        let gap = if std::fs::read(file)?.last().is_none_or(|b| *b == b'\n') { "" } else { "\n" };
        f.write_all(format!("{gap}{} {}\n", record_name(host, port), bare.trim_end()).as_bytes())?;
        f.sync_all()
    };
    put().map_err(|e| {
        tr!("cannot save the accepted host key to {file} ({e}); make the file writable", file = file.display(), e)
    })
}

#[cfg(test)]
mod tests;

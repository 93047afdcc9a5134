//! Strict host key checks with several known-hosts files. Supports plain, hashed, wildcard and `[host]:port` entries
//! and `@revoked`, distinguishes changed keys from unknown ones, and never treats an unreadable file as empty.

use std::{
    io::{ErrorKind, Write},
    path::{Path, PathBuf},
};

use hmac::{Hmac, KeyInit, Mac};
use russh::keys::{
    Algorithm, EcdsaCurve, HashAlg, PublicKey,
    ssh_key::known_hosts::{Entry, HostPatterns, Marker},
};
use sha1::Sha1;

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
    authority: Option<Place>,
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
        let mut records = Self::default();
        let name = record_name(host, port);
        for file in own {
            records.add_file(file, &name)?;
        }
        records.own = records.keys.len();
        if let Some(file) = named {
            records.add_file(file, &name)?;
        }
        Ok(records)
    }

    /// Reads a list of revoked keys (`RevokedHostKeys`). As in ssh, no key is trusted if the list cannot be read.
    pub fn revoke(&mut self, file: &Path) -> Result<(), String> {
        let text = String::from_utf8_lossy(&std::fs::read(file).map_err(|e| unreadable(file, &e))?).into_owned();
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
        for (number, raw) in text.lines().enumerate() {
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
                    Some(Marker::CertAuthority) => self.authority = self.authority.take().or(Some(place)),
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
            None => Verdict::Unknown,
            Some(_) if recorded.iter().any(|k| same(&k)) => Verdict::Known,
            Some((place, _)) => Verdict::Changed(place.clone()),
        }
    }

    /// Line with `@cert-authority`, which is not supported, if this host has no other entry.
    pub fn only_authority(&self) -> Option<&Place> {
        if self.keys.is_empty() { self.authority.as_ref() } else { None }
    }

    /// Host key algorithms to ask for. Recorded ones come first, so that the host presents a key that is known.
    pub fn algorithms(&self) -> Vec<Algorithm> {
        let rank = |a: &Algorithm| {
            self.keys.iter().position(|(_, k)| match (k.algorithm(), a) {
                (Algorithm::Rsa { .. }, Algorithm::Rsa { .. }) => true,
                (recorded, a) => recorded == *a,
            })
        };
        let mut algorithms = OFFERED.to_vec();
        algorithms.sort_by_key(|a| rank(a).unwrap_or(usize::MAX));
        algorithms
    }
}

/// Strongest first; no SHA-1, no certificates.
const OFFERED: [Algorithm; 6] = [
    Algorithm::Ed25519,
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP384 },
    Algorithm::Ecdsa { curve: EcdsaCurve::NistP521 },
    Algorithm::Rsa { hash: Some(HashAlg::Sha512) },
    Algorithm::Rsa { hash: Some(HashAlg::Sha256) },
];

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

/// Adds an accepted key at the end of banister's own known-hosts file (mode 0600, new directory 0700), in one write.
pub(super) fn learn(file: &Path, host: &str, port: u16, key: &PublicKey) -> Result<(), String> {
    use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
    if !is_plain(host) {
        return Err(tr!(
            "`{host}` is not a host name; fix `ssh.host`, or HostName and HostKeyAlias in your SSH config",
            host
        ));
    }
    let put = || -> std::io::Result<()> {
        if let Some(parent) = file.parent() {
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(parent)?;
        }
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
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    const A: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIB9dG4kjRhQTtWTVzd2t27+t0DEHBPW7iOD23TUiYLio";
    const B: &str = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK2pr+Bfus1hvPof4Wb/plZCzSbqadHH0u+/f4ODtKnE";
    const EC: &str = "ecdsa-sha2-nistp256 AAAAE2VjZHNhLXNoYTItbmlzdHAyNTYAAAAIbmlzdHAyNTYAAABBBHwf2HMM5TRXvo2SQJjsNkiDD5KqiiNjrGVv3UUh+mMT5RHxiRtOnlqvjhQtBq0VpmpCV/PwUdhOig4vkbqAcEc=";
    /// Hashed name of another host.
    const HASHED: &str = "|1|lcY/In3lsGnkJikLENb0DM70B/I=|Qs4e9Nr7mM6avuEv02fw2uFnwQo=";

    fn key(text: &str) -> PublicKey {
        PublicKey::from_openssh(text).unwrap()
    }

    fn verdict(file: &str, host: &str, port: u16, presented: &str) -> Verdict {
        let mut r = Records::default();
        r.add(Path::new("kh"), file, &record_name(host, port)).unwrap();
        r.verdict(&key(presented))
    }

    fn changed(line: usize) -> Verdict {
        Verdict::Changed(Place { file: "kh".into(), line })
    }

    #[test]
    fn a_key_is_known_unknown_or_changed() {
        // Created like `ssh-keygen -H` does: HMAC-SHA1 of the name with a random salt.
        let salt = [7u8; 20];
        let hash = Hmac::<Sha1>::new_from_slice(&salt).unwrap().chain_update(b"[m1]:2222").finalize().into_bytes();
        let b64 = |b: &[u8]| base64::Engine::encode(&base64::engine::general_purpose::STANDARD, b);
        let hashed = format!("{HASHED} {B}\n|1|{}|{} {A}\n", b64(&salt), b64(&hash));
        let plain = format!("# comment\n\nm1,10.0.0.1   {A} ann@laptop\nm2 {B}\n");
        let revoked = format!("m1 {A}\n@revoked * {A}\n");
        let patterns = format!("10.0.0.*,!10.0.0.9,[*.lan]:2?2 {A}\n");
        for (file, host, port, presented, wanted) in [
            (&plain, "m1", 22, A, Verdict::Known),
            (&plain, "10.0.0.1", 22, A, Verdict::Known),
            (&plain, "M1", 22, A, Verdict::Known),
            (&plain, "m1", 22, B, changed(3)),
            (&plain, "m3", 22, A, Verdict::Unknown),
            (&plain, "m1", 2222, A, Verdict::Unknown),
            (&format!("[m1]:2222 {A}"), "m1", 2222, A, Verdict::Known),
            // If only a key of another type is recorded, an attacker may present this one.
            (&plain, "m1", 22, EC, changed(3)),
            (&format!("m1 {A}\nm1 {EC}\n"), "m1", 22, EC, Verdict::Known),
            (&revoked, "m1", 22, A, changed(2)),
            (&revoked, "m9", 22, A, changed(2)),
            (&revoked, "m9", 22, B, Verdict::Unknown),
            (&patterns, "10.0.0.1", 22, A, Verdict::Known),
            (&patterns, "10.0.0.9", 22, A, Verdict::Unknown),
            (&patterns, "a.lan", 212, A, Verdict::Known),
            (&hashed, "m1", 2222, A, Verdict::Known),
            (&hashed, "m1", 2222, B, changed(2)),
            (&hashed, "m1", 22, A, Verdict::Unknown),
        ] {
            assert_eq!(verdict(file, host, port, presented), wanted, "{host}:{port} in {file}");
        }
        assert!(glob(b"*a*b", b"xxaxxbxb") && !glob(b"*a*b", b"xxaxxbxc") && glob(b"**", b"") && !glob(b"?", b""));
    }

    #[test]
    fn only_an_invalid_revoked_key_is_an_error() {
        let mut r = Records::default();
        assert!(r.add(Path::new("kh"), "@revoked * ssh-ed25519 garbage\n", "m1").unwrap_err().contains("line 1"));
        assert!(r.add(Path::new("kh"), "m1 ssh-ed25519 garbage\n", "m1").is_ok());
    }

    #[test]
    fn recorded_types_are_asked_for_first_and_sha1_never() {
        let mut r = Records::default();
        r.add(Path::new("kh"), &format!("m1 {EC}\n"), "m1").unwrap();
        let asked = r.algorithms();
        assert_eq!(asked[0], Algorithm::Ecdsa { curve: EcdsaCurve::NistP256 });
        assert_eq!(asked.len(), OFFERED.len());
        assert!(!asked.contains(&Algorithm::Rsa { hash: None }));
    }

    #[test]
    fn an_authority_line_alone_is_noticed() {
        let mut r = Records::default();
        r.add(Path::new("kh"), &format!("@cert-authority *.lan {A}\n"), "m1.lan").unwrap();
        assert_eq!(r.only_authority().map(|p| p.line), Some(1));
        assert_eq!(r.verdict(&key(A)), Verdict::Unknown, "an authority's key is no host's key");
        r.add(Path::new("kh"), &format!("m1.lan {B}\n"), "m1.lan").unwrap();
        assert_eq!(r.only_authority(), None);
    }

    #[test]
    fn an_unreadable_file_is_an_error_and_a_missing_one_is_not() {
        let dir = tempfile::tempdir().unwrap();
        assert!(Records::read(&[dir.path().join("none")], None, "m1", 22).is_ok());
        // A directory cannot be read as a file, even by root.
        let why = Records::read(&[dir.path().to_owned()], None, "m1", 22).unwrap_err();
        assert!(why.contains("cannot be read"), "{why}");
    }

    #[test]
    fn the_cluster_files_list_never_outvotes_the_operators() {
        let dir = tempfile::tempdir().unwrap();
        let own = dir.path().join("own");
        let system = dir.path().join("system");
        let named = dir.path().join("named");
        let files = [own.clone(), system.clone()];
        let verdict = |presented: &str| Records::read(&files, Some(&named), "m1", 22).unwrap().verdict(&key(presented));
        let changed = |file: &Path| Verdict::Changed(Place { file: file.into(), line: 1 });
        std::fs::write(&named, format!("m1 {A}\n")).unwrap();
        assert_eq!(verdict(A), Verdict::Known, "it vouches for a host that nobody else knows");
        assert_eq!(verdict(B), changed(&named));
        std::fs::write(&own, format!("m1 {B}\n")).unwrap();
        assert_eq!(verdict(A), changed(&own));
        assert_eq!(verdict(B), changed(&named));
        std::fs::write(&named, format!("m1 {EC}\n")).unwrap();
        assert_eq!(verdict(EC), changed(&own), "another type does not get round it either");
        assert_eq!(verdict(B), Verdict::Known);
        std::fs::write(&system, format!("m1 {EC}\n")).unwrap();
        assert_eq!((verdict(B), verdict(EC)), (Verdict::Known, Verdict::Known), "each file may know one of its keys");
    }

    #[test]
    fn a_list_of_revoked_keys_counts_and_must_be_readable() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("revoked");
        let mut r = Records::default();
        r.add(Path::new("kh"), &format!("m1 {A}\n"), "m1").unwrap();
        assert!(r.revoke(&file).unwrap_err().contains("cannot be read"));
        std::fs::write(&file, format!("# lost\n\n{A} old@m1\n")).unwrap();
        r.revoke(&file).unwrap();
        assert_eq!(r.verdict(&key(A)), Verdict::Changed(Place { file: file.clone(), line: 3 }));
        std::fs::write(&file, b"SSHKRL\n\0\x01").unwrap();
        assert!(r.revoke(&file).unwrap_err().contains("line 1"));
    }

    #[test]
    fn learning_keeps_what_is_there() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("state/banister/known_hosts");
        learn(&file, "m1", 22, &key(A)).unwrap();
        assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(std::fs::metadata(file.parent().unwrap()).unwrap().permissions().mode() & 0o777, 0o700);
        std::fs::write(&file, format!("m0 {EC}")).unwrap();
        learn(&file, "fd00::1", 2222, &key(B)).unwrap();
        assert_eq!(std::fs::read_to_string(&file).unwrap(), format!("m0 {EC}\n[fd00::1]:2222 {B}\n"));
        let again = Records::read(&[file], None, "fd00::1", 2222).unwrap();
        assert_eq!(again.verdict(&key(B)), Verdict::Known);
    }

    #[test]
    fn only_a_plain_name_is_ever_written() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("known_hosts");
        for host in ["", "*", "m?", "m1,m2", "m1 m2", "m1\nm2", "!m1", "|1|a|b", "@revoked", "#m1", "-m1", "m1\t"] {
            for port in [22, 2222] {
                assert!(learn(&file, host, port, &key(A)).is_err(), "{host:?}");
            }
        }
        assert!(!file.exists());
    }
}

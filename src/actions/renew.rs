//! Renews certificates in place: new dates; the key, subject, names and usages stay the same.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
};

use futures::future::try_join_all;
use memchr::memmem;

use super::{
    Action, ActionContext, ActionError, ShortCommand, Shown,
    batch::{Job, in_parallel},
    fail,
    issue::{Ca, Signer},
    run::run_op,
};
use crate::{
    cluster::HostName,
    formats::{
        kubeconfig::{Kubeconfig, Pem, decode},
        kubeconfig_edit::with_certificate,
    },
    guard::Impact,
    pki::{CertInfo, Reissue, reissue},
    remote::{
        Content, FileState, Put, SecretBytes,
        op::{Effect, sha256_hex},
        short::{file, files},
    },
};

/// Number of hosts to change at the same time.
pub(super) const AT_ONCE: usize = crate::inspect::SIDE_BY_SIDE;

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// A certificate in a PEM file, which can also contain its key, or in a kubeconfig.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenewCert {
    pub host: HostName,
    pub file: FileState,
    /// The certificate that the plan has shown.
    pub replaces: CertInfo,
    pub ca: Ca,
    /// Backup path for the old file.
    pub backup: PathBuf,
    /// `None` keeps the lifetime.
    pub lifetime_days: Option<u32>,
    /// If there is one, nothing is signed.
    pub successor: Option<Successor>,
}

/// The renewed certificate in another file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Successor {
    pub host: HostName,
    pub path: PathBuf,
    pub cert: CertInfo,
}

/// Renews certificates on all hosts in parallel: old and new ones accept each other, and after they have expired, the API
/// is down until most of them are renewed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenewCerts(pub Vec<RenewCert>);

/// New certificates as PEM, by the fingerprints of the old ones.
type Renewals<'a> = BTreeMap<&'a str, String>;

impl RenewCerts {
    /// The first file with each certificate, by its fingerprint. The other files get copies.
    fn firsts(&self) -> BTreeMap<&str, &RenewCert> {
        self.0.iter().rev().map(|cert| (cert.replaces.fingerprint.as_str(), cert)).collect()
    }

    /// Signs each certificate once, before the first file is written.
    async fn sign(&self, cx: &ActionContext) -> Result<Renewals<'_>, ActionError> {
        let remote = &cx.reader();
        let firsts = self.firsts();
        let cas: BTreeSet<_> = firsts.values().filter(|cert| cert.successor.is_none()).map(|cert| &cert.ca).collect();
        let signers = try_join_all(cas.iter().map(|ca| ca.read(remote))).await?;
        let signers: BTreeMap<_, _> = cas.into_iter().zip(signers).collect();
        let mut renewals = Renewals::new();
        for (fingerprint, RenewCert { host, file, replaces, ca, lifetime_days, successor, .. }) in firsts {
            let pem = match successor {
                Some(successor) => successor.cert.to_pem(),
                None => sign_again(replaces.to_pem().as_bytes(), fingerprint, &signers[ca], *lifetime_days)
                    .map_err(|why| ActionError::Pki { what: format!("{host}:{}", file.path.display()), why })?,
            };
            renewals.insert(fingerprint, pem);
        }
        Ok(renewals)
    }
}

/// One line for each CA that signs these certificates of one host.
fn short(certs: &[RenewCert]) -> Vec<ShortCommand> {
    let mut by_ca: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for cert in certs {
        by_ca.entry(&cert.ca.key).or_default().insert(&cert.file.path);
    }
    let lines =
        by_ca.iter().map(|(ca, paths)| tr!("# re-issue {path}, signed with {ca}", path = files(paths), ca = file(ca)));
    lines.map(|line| ShortCommand::on(&certs[0].host, line)).collect()
}

impl Action for RenewCerts {
    fn impacts(&self) -> Vec<Impact> {
        let writes = |cert: &RenewCert| Effect::writes(&cert.file.path, Some(&cert.backup));
        self.0.iter().map(|cert| Impact::OnHost(cert.host.clone(), writes(cert))).collect()
    }

    fn shown(&self) -> Shown {
        let firsts = self.firsts();
        let line = |c: &RenewCert| {
            let path = c.file.path.display();
            let first = firsts[c.replaces.fingerprint.as_str()];
            let earlier = first.successor.as_ref().map(|successor| (&successor.host, &successor.path));
            if let Some((from, file)) = earlier.or((first != c).then_some((&first.host, &first.file.path))) {
                return tr!(
                    "#   {host}:{path}, the same as in {from}:{file}",
                    host = c.host,
                    path,
                    from,
                    file = file.display()
                );
            }
            let key = c.ca.key.display();
            tr!("#   {host}:{path}, signed with {ca}:{key}", host = c.host, path, ca = c.ca.host, key)
        };
        Shown {
            host: None,
            title: tr!("renew {n} certificate in place" | "renew {n} certificates in place" % self.0.len()),
            commands: tr!(
                "# banister does this in memory, then replaces each file (rollback copies in {backup}):\n{list}",
                backup = self.0.first().map(|c| c.backup.display().to_string()).unwrap_or_default(),
                list = self.0.iter().map(line).collect::<Vec<_>>().join("\n")
            ),
            short: ShortCommand::in_parallel(self.0.chunk_by(|a, b| a.host == b.host).map(short)),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let remote = &cx.reader();
        let renewals = &self.sign(cx).await?;
        // A host runs one change at a time, and refuses those that wait too long.
        let mut hosts = Vec::new();
        for certs in self.0.chunk_by(|a, b| a.host == b.host) {
            let host = &certs[0].host;
            let work = async move {
                let remote = remote.cached();
                let paths: Vec<_> = certs.iter().map(|cert| cert.file.path.clone()).collect();
                remote.on(host).prepare_secrets(paths).await;
                // A kubeconfig can have several.
                for of_file in certs.chunk_by(|a, b| a.file.path == b.file.path) {
                    let old = remote.on(host).need_secret(&of_file[0].file.path).await?;
                    renew_file(cx, of_file, &old, renewals).await?;
                }
                Ok(())
            };
            hosts.push(Job { name: host.to_string(), work });
        }
        in_parallel(cx, AT_ONCE, hosts).await
    }
}

/// Writes one file with all its `certs` renewed.
async fn renew_file(
    cx: &ActionContext,
    certs: &[RenewCert],
    old: &SecretBytes,
    renewals: &Renewals<'_>,
) -> Result<(), ActionError> {
    let RenewCert { host, file, backup, .. } = &certs[0];
    let name = format!("{host}:{}", file.path.display());
    if file.sha256 != Some(sha256_hex(old.expose())) {
        return fail(tr!("{name} has changed since this step was planned; run again", name));
    }
    let sign = |pem: &[u8]| {
        let fingerprint = CertInfo::from_pem(pem).map(|cert| cert.fingerprint).unwrap_or_default();
        match certs.iter().find(|cert| cert.replaces.fingerprint == fingerprint) {
            Some(_) => Ok(renewals[fingerprint.as_str()].clone()),
            None => Ok(String::from_utf8_lossy(pem).into_owned()),
        }
    };
    let new = renewed(old, sign).map_err(|why| ActionError::Pki { what: name, why })?;
    let write = Put::WriteFile {
        path: file.path.clone(),
        content: Content::Secret(new),
        mode: file.mode,
        owner: file.owner(),
        backup: Some(backup.clone()),
    };
    run_op(cx, host, &write.into()).await
}

/// Signs a certificate (PEM) with new dates, but only if it is the one with the fingerprint `shown`.
pub(super) fn sign_again(cert: &[u8], shown: &str, ca: &Signer, lifetime_days: Option<u32>) -> Result<String, String> {
    let old = CertInfo::from_pem(cert).map_err(|e| e.to_string())?;
    if old.fingerprint != shown {
        return Err(tr!("the certificate has changed since the plan was made; run again"));
    }
    let now = jiff::Timestamp::now().as_second();
    let wanted = Reissue { cert, ca: &ca.cert, ca_key: &ca.key, sans: &old.sans, new_key: None, lifetime_days, now };
    reissue(&wanted).map(|issued| issued.pem).map_err(|e| e.to_string())
}

/// PEM text with the certificate that `sign` returns for its first one. Its chain and its key stay. `None` if it has none.
fn renewed_pem(pem: &[u8], sign: impl Fn(&[u8]) -> Result<String, String>) -> Result<Option<SecretBytes>, String> {
    let Some(from) = memmem::find(pem, BEGIN.as_bytes()) else { return Ok(None) };
    let Some(to) = memmem::find(&pem[from..], END.as_bytes()).map(|at| from + at + END.len()) else { return Ok(None) };
    let new = sign(&pem[from..to])?;
    Ok(Some(SecretBytes::new([&pem[..from], new.trim_end().as_bytes(), &pem[to..]].concat())))
}

/// The file with the certificate that `sign` returns for the current one, in a kubeconfig for that of each user. Everything
/// else stays.
pub fn renewed(file: &SecretBytes, sign: impl Fn(&[u8]) -> Result<String, String>) -> Result<SecretBytes, String> {
    if let Some(new) = renewed_pem(file.expose(), &sign)? {
        return Ok(new);
    }
    let config = Kubeconfig::parse(file.expose())?;
    let mut seen = Vec::new();
    let mut edited: Option<SecretBytes> = None;
    for pem in config.client_certs() {
        let Pem::Inside(data) = pem else { continue };
        let Some(old) = decode(data).map(SecretBytes::new).filter(|old| !seen.contains(old)) else { continue };
        let Some(new) = renewed_pem(old.expose(), &sign)? else { continue };
        let text = String::from_utf8_lossy(edited.as_ref().unwrap_or(file).expose());
        let text = with_certificate(&text, old.expose(), new.expose()).ok_or_else(|| {
            tr!("its certificate is in a format that banister cannot edit; put `client-certificate-data` on a \
                 single line")
        })?;
        edited = Some(SecretBytes::new(text.into_bytes()));
        seen.push(old);
    }
    edited.ok_or_else(|| tr!("the file contains no certificate"))
}

#[cfg(test)]
mod tests {
    use base64::{Engine as _, engine::general_purpose::STANDARD};

    use super::*;
    use crate::pki::testing::fixture;

    fn with(file: &str) -> Result<String, String> {
        let sign = |old: &[u8]| {
            assert!(CertInfo::from_pem(old).is_ok());
            Ok(format!("{BEGIN}\nnew\n{END}\n"))
        };
        renewed(&SecretBytes::new(file.into()), sign).map(|new| String::from_utf8(new.expose().to_vec()).unwrap())
    }

    #[test]
    fn only_the_certificate_that_was_shown_is_signed() {
        let key = crate::pki::PrivateKey::from_pem(&fixture("ca.key")).unwrap();
        let ca = Signer { cert: fixture("ca.crt").into(), key };
        let shown = CertInfo::from_pem(&fixture("server.crt")).unwrap().fingerprint;
        sign_again(&fixture("server.crt"), &shown, &ca, None).unwrap();
        let refused = sign_again(&fixture("peer.crt"), &shown, &ca, None).unwrap_err();
        assert!(refused.contains("the certificate has changed"), "{refused}");
    }

    #[test]
    fn only_the_certificate_changes() {
        let cert = String::from_utf8(fixture("client.crt")).unwrap();
        let key = "-----BEGIN PRIVATE KEY-----\nx\n-----END PRIVATE KEY-----\n";
        let new = format!("{BEGIN}\nnew\n{END}\n");
        let cert = format!("{}\n", cert.trim_end());
        let chain = format!("{BEGIN}\nintermediate\n{END}\n");
        assert_eq!(with(&cert).unwrap(), new);
        assert_eq!(with(&format!("{cert}{chain}{key}")).unwrap(), format!("{new}{chain}{key}"));

        let config = |data: &str| {
            format!("# mine\nusers:\n- name: a\n  user: {{ client-key-data: eA==, client-certificate-data: {data} }}\n")
        };
        assert_eq!(with(&config(&STANDARD.encode(&cert))).unwrap(), config(&STANDARD.encode(&new)));
        assert!(with("users:\n- name: a\n  user: { token: x }\n").is_err());
    }
}

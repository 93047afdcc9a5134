//! Reissues a certificate in memory. The CA key is read from its host, used, and wiped from memory.

use std::path::{Path, PathBuf};

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, run::run_op};
use crate::{
    change::signing::{Like, Signer},
    cluster::HostName,
    guard::Impact,
    pki::{CertInfo, PrivateKey, San, day},
    remote::{
        Content, Op, Put, Reader, SecretBytes,
        op::{Effect, Owner},
        short::file,
    },
};

pub use crate::inspect::authorities::Ca;

impl Ca {
    /// Describes the lifetime of a certificate that it signs now. `None` is the lifetime of the certificate's template.
    pub fn describe_lifetime(&self, days: Option<u32>) -> String {
        let ca_to = day(self.expires);
        match days {
            Some(days) if jiff::Timestamp::now().as_second() + i64::from(days) * 86_400 > self.expires => {
                tr!("expires early, on {ca_to}, because its CA expires then", ca_to)
            }
            Some(days) => tr!("lifetime {days} days", days),
            None => tr!("same lifetime, but not beyond its CA's expiry on {ca_to}", ca_to),
        }
    }

    pub async fn read(&self, remote: &Reader) -> Result<Signer, ActionError> {
        let cert = remote.on(&self.host).need_bytes(&self.cert).await?;
        let key = remote.on(&self.host).need_secret(&self.key).await?;
        let key = PrivateKey::from_pem(key.expose()).map_err(|e| ActionError::Pki {
            what: format!("{}:{} ({})", self.host, self.key.display(), trs!("CA key")),
            why: e.to_string(),
        })?;
        Ok(Signer::new(cert, key))
    }
}

/// Key of the new certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ForKey {
    /// Current key. Only the certificate file changes, so certificate and key match at any time.
    Kept,
    /// New key of the same type (mode 0600).
    Fresh {
        path: PathBuf,
        /// `None` keeps that of the template.
        common_name: Option<String>,
        /// Backup path for the old key.
        backup: Option<PathBuf>,
    },
}

/// Reissues a certificate with other SANs from the same CA, and writes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IssueCert {
    pub ca: Ca,
    /// Host of the current certificate. The new one copies everything from it except SANs and dates.
    pub template_host: HostName,
    pub template: PathBuf,
    pub host: HostName,
    pub path: PathBuf,
    pub mode: u32,
    /// Owner of certificate and key.
    pub owner: Owner,
    /// Backup path for the old certificate.
    pub backup: Option<PathBuf>,
    /// All SANs of the new certificate, not only the added ones.
    pub sans: Vec<San>,
    /// `None` keeps the old lifetime.
    pub lifetime_days: Option<u32>,
    pub key: ForKey,
}

impl Action for IssueCert {
    fn impacts(&self) -> Vec<Impact> {
        let key = match &self.key {
            ForKey::Kept => None,
            ForKey::Fresh { path, backup, .. } => Some(Effect::writes(path, backup.as_deref())),
        };
        let effects = key.into_iter().chain([Effect::writes(&self.path, self.backup.as_deref())]);
        effects.map(|effect| Impact::OnHost(self.host.clone(), effect)).collect()
    }

    fn shown(&self) -> Shown {
        let names = self.sans.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let key = match &self.key {
            ForKey::Kept => trs!("same key").to_owned(),
            ForKey::Fresh { path, .. } => tr!("new key of the same type in {path}", path = path.display()),
        };
        Shown {
            host: Some(self.host.clone()),
            title: tr!("re-issue {path} with the existing CA", path = self.path.display()),
            commands: tr!(
                "# banister does this in memory:\n#   copy {template_host}:{template} ({key}; same subject and usages; {lifetime})\n#   sign it with {ca_host}:{ca_key}\n#   SANs: {names}\n#   verify it with the CA and the key, then replace the file ({mode} {owner}){backup}",
                template_host = self.template_host,
                template = self.template.display(),
                key,
                lifetime = self.ca.describe_lifetime(self.lifetime_days),
                ca_host = self.ca.host,
                ca_key = self.ca.key.display(),
                names,
                mode = format_args!("{:04o}", self.mode),
                owner = self.owner,
                backup = self
                    .backup
                    .as_ref()
                    .map(|b| tr!("; rollback copy: {path}", path = b.display()))
                    .unwrap_or_default()
            ) + &self
                .common_name()
                .map(|name| tr!("\n#   but change the subject to CN={name}", name))
                .unwrap_or_default(),
            short: vec![ShortCommand::on(&self.host, self.short())],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let pem = cx.reader().on(&self.template_host).need_bytes(&self.template).await?;
        let ca = self.ca.read(&cx.reader()).await?;
        let template = CertInfo::from_pem(&pem).map_err(|e| self.pki(trs!("current certificate"), &e.to_string()))?;
        let fresh = match self.key {
            ForKey::Kept => None,
            ForKey::Fresh { .. } => {
                Some(PrivateKey::generate_like(&template).map_err(|e| self.pki(trs!("new key"), &e.to_string()))?)
            }
        };
        let like = Like::new(&template, self.lifetime_days)
            .with_sans(&self.sans)
            .with_key(fresh.as_ref())
            .with_name(self.common_name());
        let issued = ca.sign(like).map_err(|e| self.pki(trs!("new certificate"), &e.to_string()))?;
        drop(ca);
        for note in &issued.notes {
            cx.say(note);
        }
        let write = |path: &Path, content, mode, backup| {
            Op::Put(Put::WriteFile { path: path.to_owned(), content, mode, owner: self.owner.clone(), backup })
        };
        if let (Some(key), ForKey::Fresh { path, backup, .. }) = (&fresh, &self.key) {
            let content = Content::Secret(SecretBytes::new(key.to_pem().to_vec()));
            run_op(cx, &self.host, &write(path, content, 0o600, backup.clone())).await?;
        }
        // Clients may know only the root, and need the chain.
        let chain = CertInfo::with_rest(&pem).map(|(_, chain)| chain).unwrap_or_default();
        let text = issued.pem + &chain.iter().map(CertInfo::to_pem).collect::<String>();
        run_op(cx, &self.host, &write(&self.path, Content::Text(text), self.mode, self.backup.clone())).await
    }
}

impl IssueCert {
    /// No `openssl` command keeps all other fields of the certificate in every version.
    fn short(&self) -> String {
        let path = file(&self.path);
        let ca = file(&self.ca.key);
        match self.key {
            ForKey::Kept => tr!("# re-issue {path}, signed with {ca}", path, ca),
            ForKey::Fresh { .. } => tr!("# issue {path} for a new key, signed with {ca}", path, ca),
        }
    }

    fn common_name(&self) -> Option<&str> {
        match &self.key {
            ForKey::Kept => None,
            ForKey::Fresh { common_name, .. } => common_name.as_deref(),
        }
    }

    fn pki(&self, what: &str, why: &str) -> ActionError {
        ActionError::Pki { what: format!("{}:{} ({what})", self.host, self.path.display()), why: why.to_owned() }
    }
}

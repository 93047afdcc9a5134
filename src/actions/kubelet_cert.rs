//! Gives a kubelet a certificate with a new key: on a new master, or because it has lost its own.

use std::path::PathBuf;

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, issue::Ca, run::run_op};
use crate::{
    change::signing::ForUser,
    cluster::HostName,
    formats::kubeconfig_edit::with_identity,
    guard::Impact,
    pki::{Client, San},
    remote::{
        Content, Put, SecretBytes,
        op::{Effect, Owner},
        short::file,
    },
};

const GROUP: &str = "system:nodes";

/// How certificate and key are stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Store {
    OneFile,
    WithKeyAt {
        key: PathBuf,
        backup: PathBuf,
    },
    /// In place of those in this text.
    InKubeconfig(SecretBytes),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IssueKubeletCert {
    pub host: HostName,
    /// Name of the node.
    pub node: String,
    pub path: PathBuf,
    pub backup: PathBuf,
    pub store: Store,
    /// Empty for a certificate that kubelet does not serve with.
    pub sans: Vec<San>,
    pub ca: Ca,
    pub lifetime_days: u32,
}

impl IssueKubeletCert {
    fn user(&self) -> String {
        format!("system:node:{}", self.node)
    }

    /// The files that it writes, each with its backup. A key comes before its certificate.
    fn files(&self) -> impl Iterator<Item = (&PathBuf, &PathBuf)> {
        let key = if let Store::WithKeyAt { key, backup } = &self.store { Some((key, backup)) } else { None };
        key.into_iter().chain([(&self.path, &self.backup)])
    }

    pub fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.files().map(|(path, _)| path)
    }

    /// Content of [`Self::files`]. `None` if the kubeconfig cannot be edited.
    fn contents(&self, Client { cert, key }: &Client) -> Option<Vec<SecretBytes>> {
        let (cert, key) = (cert.as_bytes(), key.as_bytes());
        let contents = match &self.store {
            Store::OneFile => vec![[cert, key].concat()],
            Store::WithKeyAt { .. } => vec![key.into(), cert.into()],
            Store::InKubeconfig(text) => {
                vec![with_identity(std::str::from_utf8(text.expose()).ok()?, cert, key)?.into()]
            }
        };
        Some(contents.into_iter().map(SecretBytes::new).collect())
    }
}

impl Action for IssueKubeletCert {
    fn impacts(&self) -> Vec<Impact> {
        self.files()
            .map(|(path, backup)| Impact::OnHost(self.host.clone(), Effect::writes(path, Some(backup))))
            .collect()
    }

    fn shown(&self) -> Shown {
        let sans: Vec<_> = self.sans.iter().map(ToString::to_string).collect();
        let sans = if sans.is_empty() {
            String::new()
        } else {
            tr!("\n#   it is also a server certificate for {names}", names = sans.join(", "))
        };
        Shown {
            host: Some(self.host.clone()),
            title: tr!("issue a new certificate for {user}", user = self.user()),
            commands: tr!(
                "# banister does this in memory:\n#   create a key (ECDSA P-256) and a client certificate for {subject}; {lifetime}\n#   sign it with {ca_host}:{ca_key}\n#   write both to {path} (0600 root:root)",
                subject = format!("O={GROUP}, CN={}", self.user()),
                lifetime = self.ca.describe_lifetime(Some(self.lifetime_days)),
                ca_host = self.ca.host,
                ca_key = self.ca.key.display(),
                path = self.paths().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ")
            ) + &sans,
            short: vec![ShortCommand::on(
                &self.host,
                tr!("# issue {path} for a new key, signed with {ca}", path = file(&self.path), ca = file(&self.ca.key)),
            )],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let ca = self.ca.read(&cx.reader()).await?;
        let failed = |why: String| ActionError::Pki { what: format!("{}:{}", self.host, self.path.display()), why };
        let request = ForUser { user: &self.user(), group: GROUP, sans: &self.sans, lifetime_days: self.lifetime_days };
        let client = ca.new_client(request).map_err(|e| failed(e.to_string()))?;
        let unusual = || {
            failed(tr!("its certificate and key are in a format that banister cannot edit; update this file manually"))
        };
        for ((path, backup), content) in
            self.files().zip(self.contents(&client).ok_or_else(unusual)?).collect::<Vec<_>>()
        {
            let write = Put::WriteFile {
                path: path.clone(),
                content: Content::Secret(content),
                mode: 0o600,
                owner: Owner::root(),
                backup: Some(backup.clone()),
            };
            run_op(cx, &self.host, &write.into()).await?;
        }
        Ok(())
    }
}

//! Gives a kubelet that has lost its client certificate a new one, with a new key.

use std::path::PathBuf;

use super::{Action, ActionContext, ActionError, Shown, issue::Ca, run::run_op};
use crate::{
    cluster::HostName,
    guard::Impact,
    pki::{NewClient, issue_client},
    remote::{
        Content, Put, SecretBytes,
        op::{Effect, Owner},
    },
};

const GROUP: &str = "system:nodes";

/// Writes certificate and key to one file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IssueKubeletCert {
    pub host: HostName,
    /// Name of the node.
    pub node: String,
    pub path: PathBuf,
    pub backup: PathBuf,
    pub ca: Ca,
    pub lifetime_days: u32,
}

impl IssueKubeletCert {
    fn user(&self) -> String {
        format!("system:node:{}", self.node)
    }
}

impl Action for IssueKubeletCert {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::OnHost(self.host.clone(), Effect::writes(&self.path, Some(&self.backup)))]
    }

    fn shown(&self) -> Shown {
        Shown {
            host: Some(self.host.clone()),
            title: tr!("issue a new certificate for {user}", user = self.user()),
            commands: tr!(
                "# banister does this in memory:\n#   create a key (ECDSA P-256) and a client certificate for {subject}, for {days} days\n#   sign it with {ca_host}:{ca_key}\n#   write both to {path} (0600 root:root)",
                subject = format!("O={GROUP}, CN={}", self.user()),
                days = self.lifetime_days,
                ca_host = self.ca.host,
                ca_key = self.ca.key.display(),
                path = self.path.display()
            ),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let ca = self.ca.read(&cx.reader()).await?;
        let pem = issue_client(&NewClient {
            user: &self.user(),
            group: GROUP,
            ca: &ca.cert,
            ca_key: &ca.key,
            lifetime_days: self.lifetime_days,
            now: jiff::Timestamp::now().as_second(),
        })
        .map_err(|e| ActionError::Pki { what: format!("{}:{}", self.host, self.path.display()), why: e.to_string() })?;
        let write = Put::WriteFile {
            path: self.path.clone(),
            content: Content::Secret(SecretBytes::new(pem.to_vec())),
            mode: 0o600,
            owner: Owner::root(),
            backup: Some(self.backup.clone()),
        };
        run_op(cx, &self.host, &write.into()).await
    }
}

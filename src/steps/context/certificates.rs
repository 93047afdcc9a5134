//! Chooses the CA for a certificate, and begins its edit.

use crate::{
    change::signing::Lifetime,
    inspect::authorities::{Authorities, Ca},
    pki::CertInfo,
    steps::prelude::*,
};

impl Ctx {
    /// The CAs on the hosts that belong to the cluster both before and after the run.
    fn authorities(&self) -> Authorities {
        let hosts = self.cluster.masters.keep.iter().chain(&self.cluster.etcd_hosts.keep);
        Authorities::on_hosts(&self.cluster, hosts.filter_map(|node| Some((node, self.observed.host(&node.name)?))))
    }

    /// The CA that has signed a certificate, preferably on the host `near`. It blocks if no host has the key.
    pub fn signer_of(&self, cert: &CertInfo, near: &HostName) -> Result<Ca> {
        self.authorities().signer_of(cert, near).cloned().ok_or_else(|| no_key(&cert.issuer))
    }

    /// The CA for a certificate of Kubernetes that does not exist yet.
    pub fn kubernetes_signer(&self, near: &HostName) -> Result<Ca> {
        let all = self.authorities();
        let found = all.of_kubernetes(near).ok_or_else(|| no_key(&self.layout(near).kube.ca().to_string_lossy()))?;
        found.signer.clone().ok_or_else(|| no_key(&found.cert.subject))
    }

    /// Begins a new certificate for a file, with the lifetime from the cluster file.
    pub fn edit_cert<'a>(
        &self,
        step: &About,
        host: &HostName,
        file: &FileState,
        previous: Previous<'a>,
        ca: Ca,
    ) -> CertEdit<'a> {
        CertEdit::new(host, file, previous, ca, self.backup_path(step.kind, &file.path))
            .with_lifetime(Lifetime::of(&self.cluster).when_edited())
    }
}

fn no_key(issuer: &str) -> ActionError {
    ActionError::Blocked(vec![Finding::block(
        None,
        tr!("no host that stays in the cluster has the key of the CA {issuer}", issuer),
        trs!("this change needs a new certificate from that CA"),
        trs!(
            "copy the key into the directory of the CA certificate on a master, or set \
             `layout.kubernetes.issue_dir` to the key's directory; if you use an external CA, request the \
             certificate from it. Then run again"
        ),
    )])
}

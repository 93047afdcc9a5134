//! Reads a kubeconfig on a master, as a secret.

use std::path::Path;

use super::KubeError;
use crate::{
    cluster::HostName,
    formats::kubeconfig::{self, Kubeconfig, Pem},
    remote::{
        Reader, SecretBytes,
        tls::{ClientIdentity, Roots, TlsClient},
    },
};

/// A TLS client, with a client certificate if there is one, and a token.
pub type Credential = (TlsClient, Option<SecretBytes>);

/// Reads a kubeconfig on a host, with the files that it names there. Returns the credential of the current context.
/// Without a current context, uses the only cluster and the only user of the file.
pub async fn read_kubeconfig(remote: &Reader, host: &HostName, path: &Path) -> Result<Credential, KubeError> {
    let reader = Sources { remote, host, path };
    let invalid = |why: &str| reader.error(path, why);
    let text = reader.secret(path).await?;
    let file = Kubeconfig::parse(text.expose()).map_err(|why| invalid(&why))?;
    let cluster = file.current_cluster();
    let cluster =
        cluster.ok_or_else(|| invalid(trs!("the cluster of the current context is missing; fix the file")))?;
    let user = file.current_user();
    let user = user.ok_or_else(|| invalid(trs!("the user of the current context is missing; fix the file")))?;
    let ca = reader.load(cluster.ca()).await?;
    let ca = ca.ok_or_else(|| {
        invalid(trs!("no certificate-authority, so banister cannot verify the apiserver; add the cluster CA"))
    })?;
    let tls = TlsClient::new(Roots::from_pem(ca.expose()).map_err(|e| invalid(&e.to_string()))?);
    // If both are set, kubectl uses the file.
    let token = match (&user.token_file, &user.token) {
        (Some(file), _) => reader.load(Some(Pem::File(file))).await?,
        (None, Some(token)) if !token.is_empty() => Some(SecretBytes::new(token.clone().into_bytes())),
        _ => None,
    };
    let cert = reader.load(user.cert()).await?;
    let key = reader.load(user.key()).await?;
    match (cert, key) {
        (Some(cert), Some(key)) => {
            let pair = ClientIdentity::from_pem(cert.expose(), &key).map_err(|e| invalid(&e.to_string()))?;
            Ok((tls.with_identity(pair), token))
        }
        _ if token.is_some() => Ok((tls, token)),
        _ => Err(invalid(trs!(
            "no token, and no client certificate with its key (banister does not run exec plugins); set `layout.kubernetes.admin_conf` to a kubeconfig that has one"
        ))),
    }
}

/// Reads the parts of the kubeconfig at `path`.
struct Sources<'a> {
    remote: &'a Reader,
    host: &'a HostName,
    path: &'a Path,
}

impl Sources<'_> {
    async fn load(&self, pem: Option<Pem<'_>>) -> Result<Option<SecretBytes>, KubeError> {
        match pem {
            Some(Pem::Inside(data)) => match kubeconfig::decode(data) {
                Some(bytes) => Ok(Some(SecretBytes::new(bytes))),
                None => Err(self.error(self.path, trs!("an embedded certificate or key is not base64; fix the file"))),
            },
            Some(Pem::File(file)) => self.secret(&kubeconfig::beside(self.path, file)).await.map(Some),
            None => Ok(None),
        }
    }

    async fn secret(&self, path: &Path) -> Result<SecretBytes, KubeError> {
        let found = self.remote.on(self.host).secret(path).await?;
        found.ok_or_else(|| self.error(path, trs!("file not found; restore it from a backup or another master")))
    }

    fn error(&self, path: &Path, why: &str) -> KubeError {
        KubeError::Config { place: format!("{}: {}", self.host, path.display()), why: why.to_owned() }
    }
}

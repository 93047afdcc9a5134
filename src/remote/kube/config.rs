//! Reads a kubeconfig on a master, as a secret.

use std::path::{Path, PathBuf};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::Deserialize;

use super::KubeError;
use crate::{
    cluster::HostName,
    formats::yaml::{self, YamlError},
    remote::{
        Reader, SecretBytes,
        tls::{ClientIdentity, Roots, TlsClient},
    },
};

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "kebab-case")]
struct File {
    current_context: String,
    clusters: Vec<Named<Cluster>>,
    users: Vec<Named<User>>,
    contexts: Vec<Named<Context>>,
}

#[derive(Deserialize)]
struct Named<T> {
    name: String,
    #[serde(alias = "cluster", alias = "user", alias = "context")]
    value: T,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Cluster {
    certificate_authority: Option<PathBuf>,
    certificate_authority_data: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct User {
    client_certificate: Option<PathBuf>,
    client_certificate_data: Option<String>,
    client_key: Option<PathBuf>,
    client_key_data: Option<String>,
    token: Option<String>,
    #[serde(rename = "tokenFile")]
    token_file: Option<PathBuf>,
}

#[derive(Deserialize)]
struct Context {
    cluster: String,
    user: String,
}

/// A TLS client, with a client certificate if there is one, and a token.
pub type Credential = (TlsClient, Option<SecretBytes>);

/// Reads a kubeconfig on a host, with the files that it names there. Returns the credential of the current context.
/// Without a current context, uses the only cluster and the only user of the file.
pub async fn read_kubeconfig(remote: &Reader, host: &HostName, path: &Path) -> Result<Credential, KubeError> {
    let reader = Sources { remote, host, path };
    let invalid = |why: &str| reader.error(path, why);
    let text = reader.secret(path).await?;
    let file: File = std::str::from_utf8(text.expose())
        .map_err(|_| YamlError::Line(1))
        .and_then(yaml::parse)
        .map_err(|e| invalid(&tr!("not a valid kubeconfig: {why}; compare it with another master's", why = e)))?;
    let context = file.contexts.iter().find(|c| c.name == file.current_context).or_else(|| single(&file.contexts));
    let (cluster, user) = match context {
        Some(c) => (named(&file.clusters, &c.value.cluster), named(&file.users, &c.value.user)),
        None => (single(&file.clusters).map(|c| &c.value), single(&file.users).map(|u| &u.value)),
    };
    let cluster =
        cluster.ok_or_else(|| invalid(trs!("the cluster of the current context is missing; fix the file")))?;
    let user = user.ok_or_else(|| invalid(trs!("the user of the current context is missing; fix the file")))?;
    let ca = reader.load(cluster.certificate_authority_data.as_ref(), cluster.certificate_authority.as_ref()).await?;
    let ca = ca.ok_or_else(|| {
        invalid(trs!("no certificate-authority, so banister cannot verify the apiserver; add the cluster CA"))
    })?;
    let tls = TlsClient::new(Roots::from_pem(ca.expose()).map_err(|e| invalid(&e.to_string()))?);
    // If both are set, kubectl uses the file.
    let token = match (&user.token_file, &user.token) {
        (Some(file), _) => reader.load(None, Some(file)).await?,
        (None, Some(token)) if !token.is_empty() => Some(SecretBytes::new(token.clone().into_bytes())),
        _ => None,
    };
    let cert = reader.load(user.client_certificate_data.as_ref(), user.client_certificate.as_ref()).await?;
    let key = reader.load(user.client_key_data.as_ref(), user.client_key.as_ref()).await?;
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
    /// Returns a value that the kubeconfig contains in base64, or the file that it names instead. A relative path starts
    /// at the directory of the kubeconfig.
    async fn load(&self, data: Option<&String>, file: Option<&PathBuf>) -> Result<Option<SecretBytes>, KubeError> {
        if let Some(text) = data.filter(|text| !text.is_empty()) {
            let plain = STANDARD.decode(text.split_whitespace().collect::<String>());
            let why = trs!("an embedded certificate or key is not base64; fix the file");
            return plain.map(|bytes| Some(SecretBytes::new(bytes))).map_err(|_| self.error(self.path, why));
        }
        let Some(file) = file else { return Ok(None) };
        self.secret(&self.path.parent().unwrap_or(Path::new("/")).join(file)).await.map(Some)
    }

    async fn secret(&self, path: &Path) -> Result<SecretBytes, KubeError> {
        let found = self.remote.on(self.host).secret(path).await?;
        found.ok_or_else(|| self.error(path, trs!("file not found; restore it from a backup or another master")))
    }

    fn error(&self, path: &Path, why: &str) -> KubeError {
        KubeError::Config { place: format!("{}: {}", self.host, path.display()), why: why.to_owned() }
    }
}

fn single<T>(list: &[T]) -> Option<&T> {
    if let [only] = list { Some(only) } else { None }
}

fn named<'a, T>(list: &'a [Named<T>], name: &str) -> Option<&'a T> {
    list.iter().find(|n| n.name == name).map(|n| &n.value)
}

//! Requests to one apiserver: [`KubeLook`] reads, and [`KubeApi`] also writes.

use std::{
    net::IpAddr,
    ops::Deref,
    path::PathBuf,
    sync::{Arc, Mutex},
    time::Duration,
};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Health, KubeError, Route, StoredObject, read_kubeconfig};
use crate::{
    cluster::HostName,
    remote::{
        Reader, SecretBytes, SharedRemote, locked,
        tls::{HttpConnection, HttpRequest, Method, TlsClient, TlsError},
    },
};

/// Deadline for a handshake, and again for an answer.
const DEADLINE: Duration = Duration::from_secs(8);

/// The apiserver itself ends a write after 34 s.
const WITH_WEBHOOKS: Duration = Duration::from_secs(40);

const MERGE_PATCH: &str = "application/merge-patch+json";
pub(super) const JSON: &str = "application/json";

/// Address of an apiserver, and the kubeconfig to use. Contains no secret, so that the run log can include it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiAt {
    /// The master to connect from; its kubeconfig is read.
    pub host: String,
    /// Address of the master; the certificate must be valid for it.
    pub address: IpAddr,
    pub port: u16,
    /// Path on that host.
    pub kubeconfig: PathBuf,
}

/// Content type and content of a request.
pub type Body<'a> = Option<(&'static str, &'a SecretBytes)>;

/// Client for one apiserver, with one credential, that can't change anything. Steps have only this. The only requests
/// besides GET are [`Self::fresh_token`], the dry runs and [`Self::allows`], which leave nothing behind.
/// Cheap to clone.
#[derive(Clone)]
pub struct KubeLook {
    remote: Reader,
    route: Route,
    tls: TlsClient,
    bearer: Option<SecretBytes>,
    /// The idle connections, if they are [reused](Self::reusing_connections).
    idle: Option<Arc<Mutex<Vec<HttpConnection>>>>,
}

impl KubeLook {
    /// Reads the kubeconfig on the master. Does not connect yet.
    pub async fn open(remote: &Reader, at: &ApiAt) -> Result<Self, KubeError> {
        let host = HostName::new(&at.host);
        let (tls, bearer) = read_kubeconfig(remote, &host, &at.kubeconfig).await?;
        Ok(Self::new(remote.clone(), Route::master(&host, at.address, at.port), tls, bearer))
    }

    /// Creates a client with credentials that were already read.
    pub fn new(remote: Reader, route: Route, tls: TlsClient, bearer: Option<SecretBytes>) -> Self {
        Self { remote, route, tls: tls.with_deadline(DEADLINE), bearer, idle: None }
    }

    /// For many requests in a row: they share their connections, and have the time that admission webhooks can take.
    #[must_use]
    pub fn reusing_connections(&self) -> Self {
        Self { tls: self.tls.clone().with_deadline(WITH_WEBHOOKS), idle: Some(Arc::default()), ..self.clone() }
    }

    /// Uses the same credential for another apiserver.
    #[must_use]
    pub fn at(&self, route: Route) -> Self {
        Self { route, idle: None, ..self.clone() }
    }

    /// Uses the same apiserver with only a token, without a client certificate.
    fn with_token(&self, token: SecretBytes) -> Self {
        Self { tls: self.tls.without_identity(), bearer: Some(token), idle: None, ..self.clone() }
    }

    pub fn route(&self) -> &Route {
        &self.route
    }

    /// Sends a request; returns the HTTP status and the body.
    pub(super) async fn send(
        &self,
        method: Method,
        path: &str,
        body: Body<'_>,
    ) -> Result<(u16, SecretBytes), KubeError> {
        let what = format!("{method} {path}");
        let changes = method != Method::GET;
        tracing::debug!(host = %self.route.via, what, "Kubernetes request");
        let path = &with_field_manager(&method, path);
        let request = HttpRequest { to: self.route.target, method, path, bearer: self.bearer.as_ref(), body };
        match self.exchange(request).await? {
            Ok((status, bytes)) => Ok((status, SecretBytes::new(bytes.to_vec()))),
            Err(error) => {
                let unknown = changes && matches!(error, TlsError::Closed { .. } | TlsError::Timeout { .. });
                Err(KubeError::Tls { at: self.route.via.to_string(), what, error: Box::new(error), unknown })
            }
        }
    }

    /// The outer error is that of the way to the host.
    async fn exchange(&self, request: HttpRequest<'_>) -> Result<Result<(u16, bytes::Bytes), TlsError>, KubeError> {
        let dial = || self.remote.dial(&self.route.via, self.route.target);
        let Some(idle) = &self.idle else { return Ok(self.tls.https_send(dial().await?, request).await) };
        let open = locked(idle).pop().filter(HttpConnection::is_open);
        let mut connection = match open {
            Some(connection) => connection,
            None => match self.tls.https_open(dial().await?, self.route.target).await {
                Ok(connection) => connection,
                Err(error) => return Ok(Err(error)),
            },
        };
        let answer = self.tls.https_send_on(&mut connection, request).await;
        locked(idle).extend(answer.is_ok().then_some(connection));
        Ok(answer)
    }

    /// Sends a stored object, and returns the API's version of it. An error about a Secret has no message, which could quote it.
    async fn send_stored(&self, method: Method, path: &str, object: &StoredObject) -> Result<SecretBytes, KubeError> {
        let (media_type, body) = object.encode();
        let mut answer = self.answer(method, path, Some((media_type, &body))).await;
        if let Err(KubeError::Refused { message, .. }) = &mut answer
            && object.is_secret()
        {
            *message = tr!("the message is hidden, because it could quote the Secret");
        }
        answer
    }

    /// The object that the API would create in this list. Nothing is stored.
    pub async fn dry_run_create(&self, list: &str, object: &StoredObject) -> Result<Value, KubeError> {
        self.read(list, &self.send_stored(Method::POST, &format!("{list}?dryRun=All"), object).await?)
    }

    /// The object that would replace the one at this path. Nothing is stored.
    pub async fn dry_run_replace(&self, path: &str, object: &StoredObject) -> Result<Value, KubeError> {
        self.read(path, &self.send_stored(Method::PUT, &format!("{path}?dryRun=All"), object).await?)
    }

    pub(super) async fn answer(&self, method: Method, path: &str, body: Body<'_>) -> Result<SecretBytes, KubeError> {
        let what = format!("{method} {path}");
        let (status, bytes) = self.send(method, path, body).await?;
        if (200..300).contains(&status) {
            return Ok(bytes);
        }
        Err(KubeError::refused(&self.route, &what, status, bytes.expose()))
    }

    pub(super) fn read(&self, path: &str, answer: &SecretBytes) -> Result<Value, KubeError> {
        // serde's message may quote the text, which may be secret, so report only the position.
        serde_json::from_slice(answer.expose()).map_err(|e| {
            self.unreadable(path, tr!("line {line}, column {column}", line = e.line(), column = e.column()))
        })
    }

    pub(super) fn unreadable(&self, path: &str, why: String) -> KubeError {
        KubeError::Answer { at: self.route.via.to_string(), what: path.to_owned(), why }
    }

    pub async fn get(&self, path: &str) -> Result<Value, KubeError> {
        let bytes = self.answer(Method::GET, path, None).await?;
        self.read(path, &bytes)
    }

    /// Like [`Self::get`], but returns `None` if the object does not exist.
    pub async fn find(&self, path: &str) -> Result<Option<Value>, KubeError> {
        absent(self.get(path).await)
    }

    /// Returns an object unparsed, for a backup; `None` if it does not exist.
    pub async fn raw(&self, path: &str) -> Result<Option<SecretBytes>, KubeError> {
        absent(self.answer(Method::GET, path, None).await)
    }

    /// Sends a new ConfigMap through admission without storing it. Only for Kubernetes 1.13 and later, which know dry runs.
    pub async fn dry_run_write(&self) -> Result<(), KubeError> {
        let map = br#"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"banister-dry-run"}}"#;
        let path = "/api/v1/namespaces/default/configmaps?dryRun=All&timeout=6s";
        self.answer(Method::POST, path, Some((JSON, &SecretBytes::new(map.into())))).await.map(drop)
    }

    /// The same for a pod, which has admission webhooks of its own.
    pub async fn dry_run_pod(&self) -> Result<(), KubeError> {
        let pod = br#"{"apiVersion":"v1","kind":"Pod","metadata":{"name":"banister-dry-run"},"spec":{"containers":[{"name":"a","image":"a"}]}}"#;
        let path = "/api/v1/namespaces/default/pods?dryRun=All&timeout=6s";
        self.answer(Method::POST, path, Some((JSON, &SecretBytes::new(pod.into())))).await.map(drop)
    }

    /// Asks whether the user in the `spec` of a `SubjectAccessReview` may make its request. The API stores no review.
    pub async fn allows(&self, spec: &Value) -> Result<bool, KubeError> {
        let path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
        let review =
            serde_json::json!({ "apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": spec });
        let answer = self.answer(Method::POST, path, Some((JSON, &super::bytes(&review)))).await?;
        Ok(self.read(path, &answer)?["status"]["allowed"] == true)
    }

    /// The HTTP status of a request without any credential, as kubelet sends for a probe.
    pub async fn anonymous_status(&self, path: &str) -> Result<u16, KubeError> {
        let anonymous = Self { tls: self.tls.without_identity(), bearer: None, idle: None, ..self.clone() };
        Ok(anonymous.send(Method::GET, path, None).await?.0)
    }

    /// Checks that the apiserver is ready for requests, which includes etcd. See [`Health::ask`].
    pub async fn ready(&self) -> Result<(), KubeError> {
        let get = |path| async move {
            self.send(Method::GET, path, None).await.map(|(status, body)| (status, body.expose().to_vec()))
        };
        let health = Health::ask(get).await?;
        if health.is_ok() {
            return Ok(());
        }
        let failed = health.failed().collect::<Vec<_>>().join("\n");
        let said = if failed.is_empty() { &health.body } else { &failed };
        Err(KubeError::refused(&self.route, &format!("GET {}", health.path), health.status, said.as_bytes()))
    }

    /// Checks that the apiserver accepts a token. Sends it over a verified connection, without other credentials. If
    /// RBAC forbids the request, the token itself is still valid.
    pub async fn takes_token(&self, token: SecretBytes) -> Result<(), KubeError> {
        let path = "/api/v1/";
        let (status, bytes) = self.with_token(token).send(Method::GET, path, None).await?;
        match status {
            200..300 | 403 => Ok(()),
            status => {
                let what = tr!("GET {path} with a token", path);
                Err(KubeError::refused(&self.route, &what, status, bytes.expose()))
            }
        }
    }
}

/// Gives each update of a ConfigMap or Secret its own field manager. The time in `managedFields` tells which pods have
/// outdated settings, but before Kubernetes 1.25, it stays the same when a manager changes a field that it already owns.
fn with_field_manager(method: &Method, path: &str) -> String {
    let is_update = [Method::PATCH, Method::PUT].contains(method);
    if is_update && !path.contains('?') && matches!(path.rsplit('/').nth(1), Some("configmaps" | "secrets")) {
        format!("{path}?fieldManager=banister-{}", jiff::Timestamp::now().as_microsecond())
    } else {
        path.to_owned()
    }
}

/// A [`KubeLook`] that can also change objects.
#[derive(Clone)]
pub struct KubeApi(KubeLook);

impl Deref for KubeApi {
    type Target = KubeLook;

    fn deref(&self) -> &KubeLook {
        &self.0
    }
}

impl KubeApi {
    /// See [`KubeLook::open`].
    pub async fn open(remote: &SharedRemote, at: &ApiAt) -> Result<Self, KubeError> {
        KubeLook::open(&Reader::new(remote.clone()), at).await.map(Self)
    }

    /// See [`KubeLook::new`].
    pub fn new(remote: SharedRemote, route: Route, tls: TlsClient, bearer: Option<SecretBytes>) -> Self {
        Self(KubeLook::new(Reader::new(remote), route, tls, bearer))
    }

    /// See [`KubeLook::at`].
    #[must_use]
    pub fn at(&self, route: Route) -> Self {
        Self(self.0.at(route))
    }

    /// See [`KubeLook::reusing_connections`].
    #[must_use]
    pub fn reusing_connections(&self) -> Self {
        Self(self.0.reusing_connections())
    }

    pub async fn create_stored(&self, list: &str, object: &StoredObject) -> Result<(), KubeError> {
        self.send_stored(Method::POST, list, object).await.map(drop)
    }

    pub async fn replace_stored(&self, path: &str, object: &StoredObject) -> Result<(), KubeError> {
        self.send_stored(Method::PUT, path, object).await.map(drop)
    }

    /// Sends any request; returns the HTTP status and the body.
    pub async fn send(&self, method: Method, path: &str, body: Body<'_>) -> Result<(u16, SecretBytes), KubeError> {
        self.0.send(method, path, body).await
    }

    /// Changes some fields of an object with a merge patch (RFC 7386); returns the changed object.
    pub async fn merge(&self, path: &str, fields: &SecretBytes) -> Result<Value, KubeError> {
        let bytes = self.answer(Method::PATCH, path, Some((MERGE_PATCH, fields))).await?;
        self.read(path, &bytes)
    }

    pub async fn put(&self, path: &str, object: &SecretBytes) -> Result<(), KubeError> {
        self.answer(Method::PUT, path, Some((JSON, object))).await.map(drop)
    }

    /// Creates an object; the answer may be secret.
    pub async fn post(&self, path: &str, object: &SecretBytes) -> Result<SecretBytes, KubeError> {
        self.answer(Method::POST, path, Some((JSON, object))).await
    }

    /// Deletes an object; succeeds if it does not exist.
    pub async fn delete(&self, path: &str) -> Result<(), KubeError> {
        absent(self.answer(Method::DELETE, path, None).await).map(drop)
    }
}

fn absent<T>(answer: Result<T, KubeError>) -> Result<Option<T>, KubeError> {
    match answer {
        Ok(value) => Ok(Some(value)),
        Err(KubeError::Refused { status: 404, .. }) => Ok(None),
        Err(e) => Err(e),
    }
}

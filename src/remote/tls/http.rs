//! Small HTTPS requests, such as health checks and calls of the Kubernetes API.

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
pub use hyper::Method;
use hyper::{
    Request,
    client::conn::http1,
    header::{ACCEPT, AUTHORIZATION, CONNECTION, CONTENT_TYPE, HOST, HeaderValue, USER_AGENT},
};
use hyper_util::rt::TokioIo;

use super::{ClientAuth, TlsClient, TlsError, error_chain, probe::settled, refusal};
use crate::remote::{BoxStream, SecretBytes, Target, clean};

/// Maximum size of an answer, in bytes.
const MAX_BODY: usize = 8 << 20;

/// A request; asks for a JSON answer.
pub struct HttpRequest<'a> {
    /// The server's certificate must be valid for this address.
    pub to: Target,
    pub method: Method,
    /// Path and query, such as `/healthz`.
    pub path: &'a str,
    /// Bearer token; only sent to a server with a valid certificate.
    pub bearer: Option<&'a SecretBytes>,
    /// Content type and content. The content may be secret, so it is never shown.
    pub body: Option<(&'static str, &'a SecretBytes)>,
}

impl TlsClient {
    /// Gets a path; returns the HTTP status and the body, at most 8 MiB. Clean the body before you show it.
    pub async fn https_get(&self, stream: BoxStream, to: Target, path: &str) -> Result<(u16, Bytes), TlsError> {
        self.https_send(stream, HttpRequest { to, method: Method::GET, path, bearer: None, body: None }).await
    }

    /// Sends a request; returns the HTTP status and the body, at most 8 MiB. Clean the body before you show it. After
    /// any error except [`TlsError::Refused`], a change may have happened.
    pub async fn https_send(&self, stream: BoxStream, request: HttpRequest<'_>) -> Result<(u16, Bytes), TlsError> {
        let address = request.to.address;
        let mut request = request.build()?;
        request.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        let (mut tls, asked) = self.connect(stream, address, &[b"http/1.1"]).await?;
        // Wait for a refusal of our certificate before sending the request. Otherwise the write could fail first, and
        // the reason would be lost.
        if asked && let ClientAuth::Refused(alert) = settled(&mut tls).await {
            return Err(TlsError::Refused { alert });
        }
        match tokio::time::timeout(self.deadline, exchange(TokioIo::new(tls), request)).await {
            Ok(answer) => answer,
            Err(_) => Err(self.late(trs!("the HTTPS request"))),
        }
    }
}

/// A connection for one request after the other.
pub struct HttpConnection(http1::SendRequest<Full<Bytes>>);

impl HttpConnection {
    pub fn is_open(&self) -> bool {
        !self.0.is_closed()
    }
}

impl TlsClient {
    pub async fn https_open(&self, stream: BoxStream, to: Target) -> Result<HttpConnection, TlsError> {
        let (tls, _) = self.connect(stream, to.address, &[b"http/1.1"]).await?;
        let (sender, connection) = http1::handshake(TokioIo::new(tls)).await.map_err(|e| failure(&e))?;
        // It ends when the sender is dropped, and its errors reach the requests.
        tokio::spawn(connection);
        Ok(HttpConnection(sender))
    }

    /// Like [`Self::https_send`], on a connection that stays open.
    pub async fn https_send_on(
        &self,
        connection: &mut HttpConnection,
        request: HttpRequest<'_>,
    ) -> Result<(u16, Bytes), TlsError> {
        let answer = tokio::time::timeout(self.deadline, ask(&mut connection.0, request.build()?)).await;
        answer.unwrap_or_else(|_| Err(self.late(trs!("the HTTPS request"))))
    }
}

async fn ask(
    sender: &mut http1::SendRequest<Full<Bytes>>,
    request: Request<Full<Bytes>>,
) -> Result<(u16, Bytes), TlsError> {
    sender.ready().await.map_err(|e| failure(&e))?;
    let response = sender.send_request(request).await.map_err(|e| failure(&e))?;
    let status = response.status().as_u16();
    let body = Limited::new(response.into_body(), MAX_BODY).collect().await.map_err(|e| failure(&*e))?;
    Ok((status, body.to_bytes()))
}

impl HttpRequest<'_> {
    fn build(self) -> Result<Request<Full<Bytes>>, TlsError> {
        let bad = |what: &str| TlsError::Http {
            why: tr!("{what} is not valid in a request; check it for unexpected characters", what),
        };
        let content = self.body.map(|(_, content)| Bytes::copy_from_slice(content.expose())).unwrap_or_default();
        let mut request = Request::builder()
            .method(self.method)
            .uri(self.path)
            .header(HOST, self.to.to_string())
            .header(ACCEPT, "application/json, */*")
            .header(USER_AGENT, concat!("banister/", env!("CARGO_PKG_VERSION")))
            .body(Full::new(content))
            .map_err(|_| bad(trs!("the path or the host")))?;
        if let Some((content_type, _)) = self.body {
            request.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
        }
        if let Some(token) = self.bearer {
            let line = [b"Bearer ", token.expose().trim_ascii()].concat();
            let mut value = HeaderValue::from_bytes(&line).map_err(|_| bad(trs!("the token")))?;
            value.set_sensitive(true);
            request.headers_mut().insert(AUTHORIZATION, value);
        }
        Ok(request)
    }
}

async fn exchange<I>(io: I, request: Request<Full<Bytes>>) -> Result<(u16, Bytes), TlsError>
where
    I: hyper::rt::Read + hyper::rt::Write + Unpin,
{
    let (mut sender, connection) = http1::handshake(io).await.map_err(|e| failure(&e))?;
    let answer = ask(&mut sender, request);
    // The connection only makes progress while it is polled. It may end before the answer is complete.
    let (answer, driven) = tokio::join!(answer, connection);
    match (answer, driven) {
        (Err(_), Err(e)) if refusal(&e).is_some() => Err(failure(&e)),
        (answer, _) => answer,
    }
}

fn failure(error: &(dyn std::error::Error + 'static)) -> TlsError {
    if let Some(refused) = refusal(error) {
        return refused;
    }
    if error.is::<LengthLimitError>() {
        return TlsError::TooLarge { limit: MAX_BODY };
    }
    match error.downcast_ref::<hyper::Error>() {
        Some(e) if e.is_incomplete_message() || e.is_canceled() || e.is_closed() => {
            TlsError::Closed { during: trs!("the HTTPS request") }
        }
        _ => {
            let why = error_chain(error).map(|e| clean::line(&e.to_string()));
            TlsError::Http { why: why.collect::<Vec<_>>().join(": ") }
        }
    }
}

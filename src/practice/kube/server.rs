//! Server side of the apiserver's port: TLS with the files that the apiserver has read, then HTTP.

use std::io;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Collected, Limited};
use hyper::{Request, Response, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use rustls::ServerConfig;
use tokio::{io::DuplexStream, sync::watch};
use tokio_rustls::TlsAcceptor;

use super::api::{self, Asked};
use crate::{
    cluster::HostName,
    practice::{
        hook,
        tls::{self, Callers},
        world::Shared,
    },
    remote::BoxStream,
};

/// Buffer size of a connection in each direction, in bytes.
const WIRE: usize = 64 << 10;

/// Maximum size of a request body, in bytes.
const MOST: usize = 3 << 20;

/// TLS configuration. It requests a client certificate, which is only verified when a request arrives.
pub fn config(cert: &[u8], key: &[u8]) -> Result<ServerConfig, String> {
    tls::config(cert, key, Callers::Asked, &[b"http/1.1"])
}

/// Connects to the apiserver with this process ID.
pub fn connect(shared: &Shared, host: &HostName, pid: u32, alive: watch::Receiver<()>) -> BoxStream {
    let (far, theirs) = tokio::io::duplex(WIRE);
    let served = Served { shared: shared.clone(), host: host.clone(), pid };
    tokio::spawn(served.serve(theirs));
    while_alive(Box::new(far), alive)
}

/// Forwards a stream until the process behind `alive` ends.
pub fn while_alive(mut far: BoxStream, mut alive: watch::Receiver<()>) -> BoxStream {
    let (ours, mut near) = tokio::io::duplex(WIRE);
    tokio::spawn(async move {
        tokio::select! {
            _ = tokio::io::copy_bidirectional(&mut near, &mut far) => {}
            () = async { while alive.changed().await.is_ok() {} } => {}
        }
    });
    Box::new(ours)
}

#[derive(Clone)]
struct Served {
    shared: Shared,
    host: HostName,
    pid: u32,
}

impl Served {
    async fn serve(self, stream: DuplexStream) {
        self.shared.awake(&self.host).await;
        let serving = {
            let world = self.shared.lock_to_read();
            let own = world.kube.processes.iter().find(|p| p.host == self.host && p.pid == self.pid);
            own.and_then(|p| p.api.as_ref()).map(|a| a.serving.clone())
        };
        let Some(serving) = serving else { return };
        let Ok(tls) = TlsAcceptor::from(serving).accept(stream).await else { return };
        let (_, session) = tls.get_ref();
        let cert = session.peer_certificates().and_then(|c| c.first()).map(|c| Bytes::copy_from_slice(c));
        let service = service_fn(move |request| self.clone().answer(request, cert.clone()));
        // An error only means that the client closed the connection.
        let _ = http1::Builder::new().serve_connection(TokioIo::new(tls), service).await;
    }

    async fn answer(self, request: Request<Incoming>, cert: Option<Bytes>) -> io::Result<Response<String>> {
        let (head, body) = request.into_parts();
        let body = Limited::new(body, MOST).collect().await.map(Collected::to_bytes).unwrap_or_default();
        self.shared.awake(&self.host).await;
        let asked = Asked {
            method: head.method.as_str(),
            path: head.uri.path(),
            query: head.uri.query().unwrap_or_default(),
            body: &body,
            cert: cert.as_deref(),
            bearer: head.headers.get("authorization").and_then(|v| v.to_str().ok()?.strip_prefix("Bearer ")),
        };
        let change = asked.changes().then(|| format!("{} {}", asked.method, asked.path));
        if let Some(change) = &change {
            self.shared.before(&self.host, change).await;
            // The hook may have frozen the host.
            self.shared.awake(&self.host).await;
        }
        let reply = api::answer(&mut self.shared.lock_to_read(), &self.host, self.pid, &asked);
        if let Some(change) = &change {
            self.shared.note_change();
            if self.shared.after(&self.host, change).await == hook::Reply::Lost {
                // The connection ends without an answer.
                return Err(io::ErrorKind::ConnectionReset.into());
            }
            self.shared.awake(&self.host).await;
        }
        let kind = if reply.json { "application/json" } else { "text/plain; charset=utf-8" };
        let response = Response::builder().status(reply.status).header("content-type", kind);
        response.body(reply.body).map_err(io::Error::other)
    }
}

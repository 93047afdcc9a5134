//! Server side of etcd's ports: TLS with the files of the host, then gRPC or plain HTTP.

use std::{convert::Infallible, net::IpAddr, sync::Arc};

use etcd_client::proto::{PbClusterServer, PbKvServer, PbMaintenanceServer};
use futures::stream;
use hyper::{Request, Response, StatusCode, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::TokioIo;
use rustls::ServerConfig;
use tokio::io::DuplexStream;
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tonic::transport::Server;

use super::{links::lacks, model::Process, services::At, words::log};
use crate::{
    practice::{
        kube::server::while_alive,
        memo,
        tls::{self, Callers},
        world::Shared,
    },
    remote::BoxStream,
};

/// Buffer size of a connection in each direction, in bytes.
const WIRE: usize = 64 << 10;

/// Connects to an etcd process. `peer` selects the peer port; `from` is the address of the client.
pub fn connect(shared: &Shared, process: &Process, peer: bool, from: IpAddr) -> BoxStream {
    let (far, theirs) = tokio::io::duplex(WIRE);
    let at = At { shared: shared.clone(), host: process.host.clone(), pid: process.pid };
    tokio::spawn(Served { at, peer, from }.serve(theirs));
    while_alive(Box::new(far), process.alive.subscribe())
}

/// Connection to one port of an etcd process.
#[derive(Clone)]
struct Served {
    at: At,
    peer: bool,
    from: IpAddr,
}

impl Served {
    async fn serve(self, stream: DuplexStream) {
        self.at.shared.awake(&self.at.host).await;
        let config = match self.config() {
            Ok(config) => config,
            Err(why) => return self.reject(&why),
        };
        match TlsAcceptor::from(Arc::new(config)).accept(stream).await {
            Ok(tls) => self.answer(tls).await,
            Err(e) => self.reject(&go_words(&e.to_string())),
        }
    }

    /// TLS configuration with the current certificate and key, but with the CA from the start of the process.
    fn config(&self) -> Result<ServerConfig, String> {
        let world = self.at.shared.lock_to_read();
        let closed = || "use of closed network connection".to_owned();
        let process = world.etcd.process(&self.at.host, self.at.pid).ok_or_else(closed)?;
        let host = world.hosts.get(&self.at.host).ok_or_else(closed)?;
        let pair = if self.peer { &process.config.peer } else { &process.config.client };
        let callers = pair.ca.as_deref().map_or(Callers::Unasked, |ca| Callers::Of(ca, host.clock.error.as_secs()));
        tls::config(&host.files.open(&pair.cert)?, &host.files.open(&pair.key)?, callers, &[b"h2", b"http/1.1"])
    }

    /// Logs a rejected connection in the journal of the process.
    fn reject(&self, why: &str) {
        let mut world = self.at.shared.lock();
        let process = world.etcd.process(&self.at.host, self.at.pid).cloned();
        if let Some(process) = process {
            log(&mut world, &process, |words| words.rejected(self.from, why));
        }
    }

    async fn answer(self, tls: TlsStream<DuplexStream>) {
        let (_, session) = tls.get_ref();
        // On the peer port, a client certificate with SANs must contain the address of the client.
        let caller = session.peer_certificates().and_then(|c| memo::cert_info_of_der(c.first()?));
        if self.peer
            && let Some(why) = caller.and_then(|c| lacks(&c, self.from, true))
        {
            return self.reject(&format!("tls: {why}"));
        }
        if session.alpn_protocol() == Some(b"h2") && !self.peer {
            // The server accepts no further connection, but serves this one until it closes.
            let serving = Server::builder()
                .add_service(PbKvServer::new(self.at.clone()))
                .add_service(PbClusterServer::new(self.at.clone()))
                .add_service(PbMaintenanceServer::new(self.at))
                .serve_with_incoming(stream::iter([Ok::<_, std::io::Error>(tls)]));
            let _ = serving.await;
            return;
        }
        let service = service_fn(move |request: Request<Incoming>| self.clone().http(request));
        // An error only means that the client closed the connection.
        let _ = http1::Builder::new().serve_connection(TokioIo::new(tls), service).await;
    }

    /// Answers a request without gRPC. banister only asks for the version and the metrics.
    async fn http(self, request: Request<Incoming>) -> Result<Response<String>, Infallible> {
        self.at.shared.awake(&self.at.host).await;
        let world = self.at.shared.lock_to_read();
        let process = world.etcd.process(&self.at.host, self.at.pid);
        let path = request.uri().path();
        let Some(Process { version, config, cluster, .. }) =
            process.filter(|_| ["/version", "/metrics"].contains(&path))
        else {
            let mut response = Response::new("404 page not found\n".to_owned());
            *response.status_mut() = StatusCode::NOT_FOUND;
            return Ok(response);
        };
        if path == "/metrics" {
            let elections = world.etcd.clusters.get(cluster).map_or(0, |cluster| cluster.term);
            return Ok(Response::new(metrics(config.quota, elections, world.clock.now().as_secs())));
        }
        let cluster = format!("{}.{}.0", version.0, version.1);
        Ok(Response::new(format!("{{\"etcdserver\":\"{version}\",\"etcdcluster\":\"{cluster}\"}}")))
    }
}

/// The simulated disk takes 1.5 ms for each sync, once a second.
pub fn metrics(quota: impl std::fmt::LowerExp, elections: u64, seconds: u64) -> String {
    let syncs = ["wal_fsync", "backend_commit"].map(|kind| {
        let name = format!("etcd_disk_{kind}_duration_seconds");
        format!("{name}_bucket{{le=\"0.002\"}} {seconds}\n{name}_sum {}e-4\n{name}_count {seconds}\n", seconds * 15)
    });
    format!(
        "etcd_server_quota_backend_bytes {quota:e}\netcd_server_leader_changes_seen_total {elections}\n{}",
        syncs.concat()
    )
}

/// Translates errors of rustls into the wording of Go.
fn go_words(why: &str) -> String {
    if why.contains("received fatal alert") {
        "remote error: tls: bad certificate".into()
    } else if why.contains("BadEncoding") {
        "tls: failed to verify client's certificate: x509: certificate signed by unknown authority".into()
    } else if why.contains("sent no certificates") || why.contains("NoCertificatesPresented") {
        "tls: client didn't provide a certificate".into()
    } else if why.contains("eof") || why.contains("Eof") {
        "EOF".into()
    } else {
        format!("tls: {why}")
    }
}
